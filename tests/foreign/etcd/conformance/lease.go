package main

import (
	"io"
	"sort"
	"strings"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
)

// grant creates a lease that is revoked at the end of the case, and returns its id.
func (t *T) grant(ttl int64) int64 {
	r, err := t.lease.LeaseGrant(t.ctx, &pb.LeaseGrantRequest{TTL: ttl})
	t.ok(err)
	t.cleanup(func() { t.lease.LeaseRevoke(t.ctx, &pb.LeaseRevokeRequest{ID: r.ID}) })
	return r.ID
}

// timeToLive requests the remaining time and the keys of a lease.
func (t *T) timeToLive(id int64) *pb.LeaseTimeToLiveResponse {
	r, err := t.lease.LeaseTimeToLive(t.ctx, &pb.LeaseTimeToLiveRequest{ID: id, Keys: true})
	t.ok(err)
	return r
}

// leaseKeys returns the keys of a lease in ascending order, separated by spaces. The response may have any order.
func (t *T) leaseKeys(id int64) string {
	keys := []string{}
	for _, k := range t.timeToLive(id).Keys {
		keys = append(keys, t.name(k))
	}
	sort.Strings(keys)
	return strings.Join(keys, " ")
}

// revoke ends a lease and returns the revision.
func (t *T) revoke(id int64) int64 {
	r, err := t.lease.LeaseRevoke(t.ctx, &pb.LeaseRevokeRequest{ID: id})
	t.ok(err)
	return r.Header.Revision
}

// freeID returns an id that no lease has.
func (t *T) freeID() int64 {
	id := t.grant(60)
	t.revoke(id)
	return id
}

func init() {
	add("lease/grant", func(t *T) {
		r, err := t.lease.LeaseGrant(t.ctx, &pb.LeaseGrantRequest{TTL: 10})
		t.ok(err)
		if r.ID <= 0 || r.TTL != 10 || r.Error != "" || r.Header == nil {
			t.fail("want a positive ID and TTL 10, got %v", r)
		}
		t.revoke(r.ID)
	})
	add("lease/grant-with-an-id", func(t *T) {
		for _, id := range []int64{t.freeID(), -t.freeID()} {
			req := &pb.LeaseGrantRequest{ID: id, TTL: 20}
			r, err := t.lease.LeaseGrant(t.ctx, req)
			t.ok(err)
			t.want("ID", id, r.ID)
			_, err = t.lease.LeaseGrant(t.ctx, req)
			t.wantErr(rpctypes.ErrGRPCLeaseExist, err)
			t.revoke(id)
			_, err = t.lease.LeaseGrant(t.ctx, req)
			t.ok(err)
			t.revoke(id)
		}
	})
	add("lease/smallest-ttl", func(t *T) {
		for _, ttl := range []int64{1, 0, -5} {
			r, err := t.lease.LeaseGrant(t.ctx, &pb.LeaseGrantRequest{TTL: ttl})
			t.ok(err)
			if r.TTL < 1 || r.TTL > 10 { // 2 with etcd's default election timeout
				t.fail("TTL %d: want it raised to the server's minimum of a few seconds, got %d", ttl, r.TTL)
			}
		}
	})
	add("lease/largest-ttl", func(t *T) {
		t.grant(9000000000)
		_, err := t.lease.LeaseGrant(t.ctx, &pb.LeaseGrantRequest{TTL: 9000000001})
		t.wantErr(rpctypes.ErrGRPCLeaseTTLTooLarge, err)
	})
	add("lease/time-to-live", func(t *T) {
		id := t.grant(100)
		t.putLease("l2", "", id)
		t.putLease("l1", "", id)
		r := t.timeToLive(id)
		if r.ID != id || r.GrantedTTL != 100 || r.TTL > 100 || r.TTL < 85 {
			t.fail("want ID %d, TTL up to 100, grantedTTL 100, got %v", id, r)
		}
		t.want("keys", "l1 l2", t.leaseKeys(id))
		r, err := t.lease.LeaseTimeToLive(t.ctx, &pb.LeaseTimeToLiveRequest{ID: id})
		t.ok(err)
		t.want("number of keys if not asked for", 0, len(r.Keys))
	})
	add("lease/time-to-live-of-an-unknown-lease", func(t *T) {
		for _, id := range []int64{t.freeID(), 0} {
			r := t.timeToLive(id)
			if r.TTL != -1 || r.GrantedTTL != 0 || len(r.Keys) != 0 {
				t.fail("want TTL -1, grantedTTL 0, no keys, got %v", r)
			}
		}
	})
	add("lease/list", func(t *T) {
		a, b := t.grant(60), t.grant(90)
		r, err := t.lease.LeaseLeases(t.ctx, &pb.LeaseLeasesRequest{})
		t.ok(err)
		found := 0
		for _, l := range r.Leases {
			if l.ID == a || l.ID == b {
				found++
			}
		}
		t.want("how many of two leases are listed", 2, found)
	})
	add("lease/keepalive-stream", func(t *T) {
		id := t.grant(30)
		s, err := t.lease.LeaseKeepAlive(t.ctx)
		t.ok(err)
		for _, c := range []struct{ id, ttl int64 }{{id, 30}, {t.freeID(), 0}, {0, 0}, {id, 30}} {
			t.ok(s.Send(&pb.LeaseKeepAliveRequest{ID: c.id}))
			r, err := s.Recv()
			t.ok(err)
			if r.ID != c.id || r.TTL != c.ttl {
				t.fail("keep-alive of lease %d: want TTL %d, got %v", c.id, c.ttl, r)
			}
		}
		t.ok(s.CloseSend())
		if _, err = s.Recv(); err != io.EOF {
			t.fail("stream closed by the client: want status OK, got %v", err)
		}
	})
	add("lease/keepalives-sent-at-once", func(t *T) {
		// There must be one response per request, in order.
		ids := []int64{t.grant(30), t.grant(40), t.grant(50)}
		s, err := t.lease.LeaseKeepAlive(t.ctx)
		t.ok(err)
		for i := 0; i < 30; i++ {
			t.ok(s.Send(&pb.LeaseKeepAliveRequest{ID: ids[i%3]}))
		}
		for i := 0; i < 30; i++ {
			r, err := s.Recv()
			t.ok(err)
			t.want("ID", ids[i%3], r.ID)
			t.want("TTL", int64(30+10*(i%3)), r.TTL)
		}
	})
	add("lease/keepalive-once-with-the-client", func(t *T) {
		id := t.grant(30)
		r, err := t.cli.KeepAliveOnce(t.ctx, clientv3.LeaseID(id))
		t.ok(err)
		t.want("TTL", int64(30), r.TTL)
		_, err = t.cli.KeepAliveOnce(t.ctx, clientv3.LeaseID(t.freeID()))
		t.want("error for an unknown lease", rpctypes.ErrLeaseNotFound, err)
	})
	add("lease/revoke", func(t *T) {
		id := t.grant(60)
		for _, k := range []string{"l3", "l1", "l2"} {
			t.putLease(k, "x", id)
		}
		w := t.newStream()
		w.create(&pb.WatchCreateRequest{Key: t.key(""), RangeEnd: t.end(""), PrevKv: true})
		rev := t.revoke(id)
		r := w.wantOne(0, "DELETE l1 (was x), DELETE l2 (was x), DELETE l3 (was x)")
		t.want("revision of the events", rev, r.Events[0].Kv.ModRevision)
		t.want("lease in prev_kv", id, r.Events[0].PrevKv.Lease)
		g, err := t.kv.Range(t.ctx, &pb.RangeRequest{Key: t.key(""), RangeEnd: t.end("")})
		t.ok(err)
		t.want("keys afterwards", "; count 0", t.showRange(g))
	})
	add("lease/many-keys", func(t *T) {
		id := t.grant(60)
		for i := 0; i < 4; i++ {
			puts := t.puts(128)
			for _, op := range puts {
				op.GetRequestPut().Lease = id
				op.GetRequestPut().Key = append(op.GetRequestPut().Key, byte('a'+i))
			}
			_, err := t.txn(nil, puts, nil)
			t.ok(err)
		}
		t.want("number of keys", 512, len(t.timeToLive(id).Keys))
		t.revoke(id)
		r, err := t.kv.Range(t.ctx, &pb.RangeRequest{Key: t.key(""), RangeEnd: t.end(""), CountOnly: true})
		t.ok(err)
		t.want("keys afterwards", int64(0), r.Count)
	})
}

// Cases that wait for leases to expire.
func init() {
	addSlow("lease/expires", func(t *T) {
		start := time.Now()
		r, err := t.lease.LeaseGrant(t.ctx, &pb.LeaseGrantRequest{TTL: 2})
		t.ok(err)
		t.putLease("b", "x", r.ID)
		t.putLease("a", "x", r.ID)
		w := t.newStream()
		w.create(&pb.WatchCreateRequest{Key: t.key(""), RangeEnd: t.end("")})
		w.wantOne(0, "DELETE a, DELETE b")
		// A lease must not end early. It may end late; only the time limit of the case bounds this.
		if age := time.Since(start); age < time.Duration(r.TTL)*time.Second {
			t.fail("a lease of %d s ended after %v", r.TTL, age)
		}
		t.want("TTL", int64(-1), t.timeToLive(r.ID).TTL)
		s, err := t.lease.LeaseKeepAlive(t.ctx)
		t.ok(err)
		t.ok(s.Send(&pb.LeaseKeepAliveRequest{ID: r.ID}))
		k, err := s.Recv()
		t.ok(err)
		t.want("TTL in the answer to a keep-alive", int64(0), k.TTL)
	})
	addSlow("lease/lives-while-kept-alive", func(t *T) {
		id := t.grant(2)
		t.putLease("k", "x", id)
		s, err := t.lease.LeaseKeepAlive(t.ctx)
		t.ok(err)
		for i := 0; i < 12; i++ { // 6 s
			t.ok(s.Send(&pb.LeaseKeepAliveRequest{ID: id}))
			r, err := s.Recv()
			t.ok(err)
			if r.TTL <= 0 {
				t.fail("the lease ended after %d keep-alives, 500 ms apart", i)
			}
			time.Sleep(500 * time.Millisecond)
		}
		if t.get("k") == nil {
			t.fail("the key is gone although its lease lives")
		}
	})
	addSlow("lease/client-keeps-alive", func(t *T) {
		cli := t.newClient()
		g, err := cli.Grant(t.ctx, 2)
		t.ok(err)
		_, err = cli.Put(t.ctx, t.prefix+"k", "x", clientv3.WithLease(g.ID))
		t.ok(err)
		answers, err := cli.KeepAlive(t.ctx, g.ID)
		t.ok(err)
		for i := 0; i < 5; i++ {
			r, open := <-answers
			if !open || r.TTL != g.TTL {
				t.fail("answer %d to the client's keep-alives: want TTL %d, got %v, channel open %v", i, g.TTL, r, open)
			}
		}
		if t.get("k") == nil {
			t.fail("the key is gone although its lease lives")
		}
		cli.Close() // ends the keep-alives, but not the lease
		if t.get("k") == nil {
			t.fail("the key went with its client's connection; it belongs to the lease")
		}
		for t.get("k") != nil {
			time.Sleep(100 * time.Millisecond)
		}
	})
	addSlow("lease/remaining-time-falls-and-is-renewed", func(t *T) {
		id := t.grant(100)
		time.Sleep(3 * time.Second)
		if ttl := t.timeToLive(id).TTL; ttl > 97 {
			t.fail("3 s after a grant of 100 s: want TTL 97 at most, got %d", ttl)
		}
		_, err := t.cli.KeepAliveOnce(t.ctx, clientv3.LeaseID(id))
		t.ok(err)
		if ttl := t.timeToLive(id).TTL; ttl < 98 {
			t.fail("after a keep-alive: want TTL 99 or 100, got %d", ttl)
		}
	})
	addSlow("lease/moved-key-outlives-the-first", func(t *T) {
		short, long := t.grant(2), t.grant(60)
		t.putLease("moved", "x", short)
		t.putLease("moved", "x", long)
		t.putLease("stays", "x", short)
		for t.get("stays") != nil {
			time.Sleep(100 * time.Millisecond)
		}
		if t.get("moved") == nil {
			t.fail("the key went with a lease that it had left")
		}
	})
}
