package main

import (
	"math"
	"math/rand"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"google.golang.org/protobuf/proto"
)

// generator makes requests with few keys, values, leases and recent revisions, so that they affect each other. It leaves out:
//
//   - transactions that delete all keys from one on, and then put one that keeps its value or lease, because etcd panics
//   - a limit with a sort target but no order, because etcd sorts only the keys that it found first
//   - reads at negative revisions in a transaction, because etcd returns an error there, but the newest state elsewhere
type generator struct {
	*rand.Rand
	revision int64 // newest revision
	mayKeep  bool  // puts may keep value or lease; otherwise deletions may have no end
}

// oneIn returns true once in n times on average.
func (g *generator) oneIn(n int) bool { return g.Intn(n) == 0 }

func pick[T any](g *generator, from ...T) T { return from[g.Intn(len(from))] }

func (g *generator) key() []byte {
	if g.oneIn(60) {
		return nil
	}
	return []byte(pick(g, "a", "a\x00", "ab", "b", "b\x00", "c", "d", "\xff"))
}

func (g *generator) end() []byte {
	if g.oneIn(2) {
		return nil
	}
	return pick(g, []byte{0}, []byte{0, 0}, []byte("z"), g.key())
}

func (g *generator) value() []byte { return []byte(pick(g, "", "0", "1", "2", "\x00\xff")) }
func (g *generator) lease() int64  { return int64(g.Intn(4) + 1) }
func (g *generator) recent() int64 { return max(0, g.revision+1-int64(g.Intn(12))) }

// sometimes returns a recent revision, or mostly 0.
func (g *generator) sometimes() int64 {
	if g.oneIn(5) {
		return g.recent()
	}
	return 0
}

// bound returns a revision for a filter, which may be negative.
func (g *generator) bound() int64 {
	if g.oneIn(60) {
		return -1
	}
	return g.sometimes()
}

func (g *generator) read() *pb.RangeRequest {
	r := &pb.RangeRequest{
		Key: g.key(), RangeEnd: g.end(), Revision: g.sometimes(), KeysOnly: g.oneIn(6), CountOnly: g.oneIn(6), Serializable: g.oneIn(6),
		MinModRevision: g.bound(), MaxModRevision: g.bound(), MinCreateRevision: g.bound(), MaxCreateRevision: g.bound(),
	}
	if g.oneIn(3) {
		r.Limit = pick[int64](g, -1, 0, 1, 2, math.MaxInt64)
	}
	if g.oneIn(3) {
		r.SortTarget = pb.RangeRequest_SortTarget(g.Intn(5))
		r.SortOrder = pick(g, pb.RangeRequest_ASCEND, pb.RangeRequest_DESCEND)
		if r.Limit == 0 {
			r.SortOrder = pb.RangeRequest_SortOrder(g.Intn(3))
		}
	}
	if g.oneIn(60) { // one of the two values does not exist
		r.SortTarget, r.SortOrder = pick(g, 5, pb.RangeRequest_KEY), 3
	}
	return r
}

func (g *generator) put() *pb.PutRequest {
	p := &pb.PutRequest{Key: g.key(), Value: g.value(), PrevKv: g.oneIn(3)}
	if g.oneIn(4) {
		p.Lease = g.lease()
	}
	if g.mayKeep && g.oneIn(8) {
		p.IgnoreValue, p.Value = true, pick(g, nil, nil, nil, p.Value)
	}
	if g.mayKeep && g.oneIn(8) {
		p.IgnoreLease, p.Lease = true, pick(g, 0, 0, 0, p.Lease)
	}
	return p
}

func (g *generator) deletion() *pb.DeleteRangeRequest {
	d := &pb.DeleteRangeRequest{Key: g.key(), RangeEnd: g.end(), PrevKv: g.oneIn(2)}
	if g.mayKeep && string(d.RangeEnd) == "\x00" {
		d.RangeEnd = nil
	}
	return d
}

func (g *generator) compare() *pb.Compare {
	c := &pb.Compare{Key: g.key(), Result: pb.Compare_CompareResult(g.Intn(4)), Target: pb.Compare_CompareTarget(g.Intn(5))}
	if g.oneIn(3) {
		c.RangeEnd = g.end()
	}
	given := c.Target
	if g.oneIn(15) {
		given = pb.Compare_CompareTarget(g.Intn(6)) // the value may be that of another target, or missing
	}
	switch given {
	case pb.Compare_VERSION:
		c.TargetUnion = &pb.Compare_Version{Version: int64(g.Intn(3))}
	case pb.Compare_CREATE:
		c.TargetUnion = &pb.Compare_CreateRevision{CreateRevision: g.recent()}
	case pb.Compare_MOD:
		c.TargetUnion = &pb.Compare_ModRevision{ModRevision: g.recent()}
	case pb.Compare_VALUE:
		c.TargetUnion = &pb.Compare_Value{Value: g.value()}
	case pb.Compare_LEASE:
		c.TargetUnion = &pb.Compare_Lease{Lease: g.lease()}
	}
	return c
}

func (g *generator) operations(depth int) (ops []*pb.RequestOp) {
	for n := g.Intn(4); n > 0; n-- {
		op := &pb.RequestOp{}
		switch x := g.Intn(10); {
		case x < 4:
			op.Request = &pb.RequestOp_RequestRange{RequestRange: g.read()}
		case x < 7:
			op.Request = &pb.RequestOp_RequestPut{RequestPut: g.put()}
		case x < 8 || depth == 0:
			op.Request = &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: g.deletion()}
		case !g.oneIn(30): // otherwise the operation is empty
			op.Request = &pb.RequestOp_RequestTxn{RequestTxn: g.txn(depth - 1)}
		}
		ops = append(ops, op)
	}
	return ops
}

func (g *generator) txn(depth int) *pb.TxnRequest {
	t := &pb.TxnRequest{Success: g.operations(depth), Failure: g.operations(depth)}
	for n := g.Intn(3); n > 0; n-- {
		t.Compare = append(t.Compare, g.compare())
	}
	return t
}

func (g *generator) request() proto.Message {
	g.mayKeep = g.oneIn(2)
	switch x := g.Intn(40); {
	case x < 8:
		r := g.read()
		if g.oneIn(20) {
			r.Revision = -1
		}
		return r
	case x < 18:
		return g.put()
	case x < 20:
		return g.deletion()
	case x < 34:
		return g.txn(2)
	case x < 36:
		return &pb.LeaseGrantRequest{ID: g.lease(), TTL: 100000}
	case x < 38:
		return &pb.LeaseRevokeRequest{ID: g.lease()}
	case x < 39:
		return &pb.LeaseTimeToLiveRequest{ID: g.lease(), Keys: true}
	}
	return &pb.CompactionRequest{Revision: g.recent() - int64(g.Intn(20)), Physical: g.oneIn(2)}
}
