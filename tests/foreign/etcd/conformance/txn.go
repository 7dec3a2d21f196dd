package main

import (
	"fmt"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// txn sends a transaction: if compare holds, success is executed, otherwise failure.
func (t *T) txn(compare []*pb.Compare, success, failure []*pb.RequestOp) (*pb.TxnResponse, error) {
	return t.kv.Txn(t.ctx, &pb.TxnRequest{Compare: compare, Success: success, Failure: failure})
}

func ops(o ...*pb.RequestOp) []*pb.RequestOp { return o }

func (t *T) opRange(r *pb.RangeRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestRange{RequestRange: r}}
}
func (t *T) opPutRequest(r *pb.PutRequest) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestPut{RequestPut: r}}
}
func (t *T) opPut(key, value string) *pb.RequestOp {
	return t.opPutRequest(&pb.PutRequest{Key: t.key(key), Value: []byte(value)})
}
func (t *T) opDelete(key string) *pb.RequestOp {
	return &pb.RequestOp{Request: &pb.RequestOp_RequestDeleteRange{RequestDeleteRange: &pb.DeleteRangeRequest{Key: t.key(key)}}}
}
func (t *T) opTxn(compare []*pb.Compare, success, failure []*pb.RequestOp) *pb.RequestOp {
	r := &pb.TxnRequest{Compare: compare, Success: success, Failure: failure}
	return &pb.RequestOp{Request: &pb.RequestOp_RequestTxn{RequestTxn: r}}
}

// puts returns n puts to different keys.
func (t *T) puts(n int) []*pb.RequestOp {
	o := []*pb.RequestOp{}
	for i := 0; i < n; i++ {
		o = append(o, t.opPut(fmt.Sprintf("many%03d", i), "x"))
	}
	return o
}

func init() {
	add("txn/128-operations", func(t *T) {
		r, err := t.txn(nil, t.puts(128), nil)
		t.ok(err)
		t.want("number of responses", 128, len(r.Responses))
		g, err := t.kv.Range(t.ctx, &pb.RangeRequest{Key: t.key("many"), RangeEnd: t.end("many"), MinModRevision: r.Header.Revision, MaxModRevision: r.Header.Revision})
		t.ok(err)
		t.want("number of keys written at the transaction's revision", 128, len(g.Kvs))
	})
	add("txn/129-operations", func(t *T) {
		_, err := t.txn(nil, t.puts(129), nil)
		t.wantErr(rpctypes.ErrGRPCTooManyOps, err)
		_, err = t.txn(nil, nil, t.puts(129))
		t.wantErr(rpctypes.ErrGRPCTooManyOps, err)
	})
	add("txn/128-and-129-compares", func(t *T) {
		cmps := []*pb.Compare{}
		for len(cmps) < 129 {
			cmps = append(cmps, &pb.Compare{Key: t.key("none")})
		}
		r, err := t.txn(cmps[:128], nil, nil)
		t.ok(err)
		t.want("succeeded", true, r.Succeeded)
		_, err = t.txn(cmps, nil, nil)
		t.wantErr(rpctypes.ErrGRPCTooManyOps, err)
	})
	add("txn/nested-operations-count", func(t *T) {
		one := t.opTxn(nil, ops(t.opPut("x", "")), nil)
		two := t.opTxn(nil, ops(t.opPut("y", ""), t.opPut("z", "")), nil)
		_, err := t.txn(nil, append(t.puts(126), one), nil)
		t.ok(err)
		_, err = t.txn(nil, append(t.puts(127), one), nil)
		t.wantErr(rpctypes.ErrGRPCTooManyOps, err)
		_, err = t.txn(nil, append(t.puts(126), two), nil)
		t.wantErr(rpctypes.ErrGRPCTooManyOps, err)
	})
	add("txn/compare-and-swap-with-the-client", func(t *T) {
		// 8 clients increment a counter; each increment needs a successful compare.
		k := t.prefix + "counter"
		errs := make(chan error, 8)
		for i := 0; i < 8; i++ {
			go func() {
				for done := 0; done < 5; {
					g, err := t.cli.Get(t.ctx, k)
					if err != nil {
						errs <- err
						return
					}
					n, rev := 0, int64(0)
					if len(g.Kvs) > 0 {
						fmt.Sscan(string(g.Kvs[0].Value), &n)
						rev = g.Kvs[0].ModRevision
					}
					r, err := t.cli.Txn(t.ctx).If(clientv3.Compare(clientv3.ModRevision(k), "=", rev)).
						Then(clientv3.OpPut(k, fmt.Sprint(n+1))).Else(clientv3.OpGet(k)).Commit()
					if err != nil {
						errs <- err
						return
					}
					if r.Succeeded {
						done++
					}
				}
				errs <- nil
			}()
		}
		for i := 0; i < 8; i++ {
			t.ok(<-errs)
		}
		t.want("counter", "40", string(t.get("counter").Value))
	})
}
