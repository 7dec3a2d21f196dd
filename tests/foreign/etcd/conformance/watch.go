package main

import (
	"context"
	"fmt"
	"io"
	"math/rand"
	"net"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/metadata"
	"google.golang.org/protobuf/proto"
)

// A stream is one Watch call with any number of watchers.
type stream struct {
	t       *T
	rpc     pb.Watch_WatchClient
	arrived chan *pb.WatchResponse
	err     error               // why the stream ended; set before arrived is closed
	later   []*pb.WatchResponse // responses that arrived while the case waited for another one
	last    map[int64]int64     // watcher id -> revision of its last event
}

func (t *T) newStream(headers ...string) *stream {
	ctx, cancel := context.WithCancel(metadata.AppendToOutgoingContext(t.ctx, headers...))
	t.cleanup(cancel)
	rpc, err := t.watch.Watch(ctx)
	t.ok(err)
	s := &stream{t: t, rpc: rpc, arrived: make(chan *pb.WatchResponse, 10000), last: map[int64]int64{}}
	go func() {
		for {
			r, err := rpc.Recv()
			if err != nil {
				s.err = err
				close(s.arrived)
				return
			}
			s.arrived <- r
		}
	}()
	return s
}

// receive returns the next response for which want returns true. Other responses are kept for later calls.
func (s *stream) receive(what string, want func(*pb.WatchResponse) bool) *pb.WatchResponse {
	for i, r := range s.later {
		if want(r) {
			s.later = append(s.later[:i:i], s.later[i+1:]...)
			return r
		}
	}
	limit := time.After(5 * time.Second)
	for {
		select {
		case r, open := <-s.arrived:
			if !open {
				s.t.fail("want %s, but the watch stream ended: %v", what, s.err)
			}
			s.check(r)
			if want(r) {
				return r
			}
			s.later = append(s.later, r)
		case <-limit:
			s.t.fail("want %s, but it did not come within 5 s; other responses: %v", what, s.later)
		}
	}
}

// check applies the rules for every response.
func (s *stream) check(r *pb.WatchResponse) {
	if r.Header == nil {
		s.t.fail("watch response without a header: %v", r)
	}
	for i, ev := range r.Events {
		rev, last := ev.Kv.ModRevision, s.last[r.WatchId]
		if rev < last || rev == last && i == 0 {
			s.t.fail("watcher %d: want a revision after %d, got %v", r.WatchId, last, ev)
		}
		if !r.Fragment {
			s.last[r.WatchId] = rev
		}
		if r.Header.Revision < rev {
			s.t.fail("watcher %d: header.revision %d is lower than the event's: %v", r.WatchId, r.Header.Revision, ev)
		}
		if kv := ev.Kv; ev.Type == mvccpb.DELETE && (kv.CreateRevision != 0 || kv.Version != 0 || len(kv.Value) != 0 || kv.Lease != 0) {
			s.t.fail("a DELETE event has only key and mod_revision, got %v", ev)
		}
	}
}

func (s *stream) send(r *pb.WatchRequest) { s.t.ok(s.rpc.Send(r)) }

// tryCreate requests a watcher and returns the response, which may be a refusal.
func (s *stream) tryCreate(r *pb.WatchCreateRequest) *pb.WatchResponse {
	s.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: r}})
	return s.receive("the answer to a create request", func(r *pb.WatchResponse) bool { return r.Created })
}

// create requests a watcher, which must succeed, and returns its id.
func (s *stream) create(r *pb.WatchCreateRequest) int64 {
	a := s.tryCreate(r)
	if a.Canceled || a.CancelReason != "" || len(a.Events) != 0 {
		s.t.fail("want a new watcher, got %v", a)
	}
	return a.WatchId
}

func (s *stream) cancel(id int64) {
	s.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CancelRequest{CancelRequest: &pb.WatchCancelRequest{WatchId: id}}})
}

func (s *stream) progress() {
	s.send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_ProgressRequest{ProgressRequest: &pb.WatchProgressRequest{}}})
}

// showEvents formats events as "PUT k=new (was old), DELETE l".
func (t *T) showEvents(events []*mvccpb.Event) string {
	s := []string{}
	for _, ev := range events {
		e := ev.Type.String() + " " + t.name(ev.Kv.Key)
		if ev.Type == mvccpb.PUT {
			e += "=" + string(ev.Kv.Value)
		}
		if ev.PrevKv != nil {
			e += " (was " + string(ev.PrevKv.Value) + ")"
		}
		s = append(s, e)
	}
	return strings.Join(s, ", ")
}

// wantOne waits for the next response of a watcher, which must contain exactly these events.
func (s *stream) wantOne(id int64, events string) *pb.WatchResponse {
	r := s.receive(fmt.Sprintf("watcher %d to get %q", id, events), func(r *pb.WatchResponse) bool { return r.WatchId == id && !r.Created })
	s.t.want(fmt.Sprintf("events of watcher %d in one response", id), events, s.t.showEvents(r.Events))
	return r
}

// want waits for these events of a watcher, in one response or several.
func (s *stream) want(id int64, events string) []*mvccpb.Event {
	var got []*mvccpb.Event
	for n := strings.Count(events, ", ") + 1; len(got) < n; {
		r := s.receive(fmt.Sprintf("watcher %d to get %q after %q", id, events, s.t.showEvents(got)),
			func(r *pb.WatchResponse) bool { return r.WatchId == id && !r.Created })
		if r.Canceled {
			s.t.fail("watcher %d: want %q, got %v", id, events, r)
		}
		got = append(got, r.Events...)
	}
	s.t.want(fmt.Sprintf("events of watcher %d", id), events, s.t.showEvents(got))
	return got
}

// one and below return create requests for one key, and for all keys with a prefix.
func (t *T) one(key string) *pb.WatchCreateRequest { return &pb.WatchCreateRequest{Key: t.key(key)} }
func (t *T) below(prefix string) *pb.WatchCreateRequest {
	return &pb.WatchCreateRequest{Key: t.key(prefix), RangeEnd: t.end(prefix)}
}

// To check that something sends no event, the cases do it and then write a key that does send one. That event must be
// the next.

func init() {
	add("watch/create", func(t *T) {
		rev := t.put("k", "old")
		r := t.newStream().tryCreate(t.one("k"))
		if !r.Created || r.Canceled || r.WatchId != 0 || len(r.Events) != 0 || r.Header.Revision < rev {
			t.fail("want created, watch_id 0, no events and header.revision from %d, got %v", rev, r)
		}
	})
	add("watch/events", func(t *T) {
		t.put("k", "old")
		s := t.newStream()
		s.create(t.one("k"))
		t.put("k2", "other key")
		rev := t.put("k", "1")
		r := s.wantOne(0, "PUT k=1")
		ev := r.Events[0]
		if ev.Kv.ModRevision != rev || ev.Kv.Version != 2 || ev.Kv.CreateRevision >= rev {
			t.fail("want mod_revision %d, version 2 and a lower create_revision, got %v", rev, ev)
		}
		rev = t.del("k")
		r = s.wantOne(0, "DELETE k")
		t.want("revision of the deletion", rev, r.Events[0].Kv.ModRevision)
		t.put("k", "2")
		r = s.wantOne(0, "PUT k=2")
		t.want("create_revision of a new key", r.Events[0].Kv.ModRevision, r.Events[0].Kv.CreateRevision)
	})
	add("watch/history-then-live", func(t *T) {
		first := t.put("w1", "1")
		t.put("w1", "2")
		t.put("w2", "x")
		t.del("w1")
		t.put("w1", "3")
		s := t.newStream()
		req := t.below("w")
		req.StartRevision, req.PrevKv = first, true
		s.create(req)
		s.want(0, "PUT w1=1, PUT w1=2 (was 1), PUT w2=x, DELETE w1 (was 2), PUT w1=3")
		t.put("w1", "4")
		s.want(0, "PUT w1=4 (was 3)")
	})
	add("watch/transaction-in-one-response", func(t *T) {
		t.put("y1", "x")
		s := t.newStream()
		s.create(t.below("y"))
		s.create(t.one("y0"))
		_, err := t.txn(nil, ops(t.opPut("y3", "a"), t.opPut("y2", "b"), t.opDelete("y1"), t.opDelete("none"), t.opPut("y0", "c")), nil)
		t.ok(err)
		s.wantOne(0, "PUT y3=a, PUT y2=b, DELETE y1, PUT y0=c") // the order of the operations
		s.wantOne(1, "PUT y0=c")
	})
	add("watch/transaction-in-history", func(t *T) {
		rev := t.put("y", "0")
		for i := 1; i < 4; i++ {
			_, err := t.txn(nil, ops(t.opPut("z", fmt.Sprint(i)), t.opPut("y", fmt.Sprint(i))), nil)
			t.ok(err)
		}
		s := t.newStream()
		req := t.below("")
		req.StartRevision, req.PrevKv = rev+1, true
		s.create(req)
		s.want(0, "PUT z=1, PUT y=1 (was 0), PUT z=2 (was 1), PUT y=2 (was 1), PUT z=3 (was 2), PUT y=3 (was 2)")
	})
	add("watch/range-deletion", func(t *T) {
		for _, k := range []string{"c", "a", "b"} {
			t.put(k, k)
		}
		s := t.newStream()
		s.create(t.below(""))
		_, err := t.kv.DeleteRange(t.ctx, &pb.DeleteRangeRequest{Key: t.key(""), RangeEnd: t.end("")})
		t.ok(err)
		s.wantOne(0, "DELETE a, DELETE b, DELETE c")
	})
	add("watch/cancel", func(t *T) {
		s := t.newStream()
		s.create(t.one("k"))
		s.create(t.one("k"))
		s.cancel(0)
		r := s.receive("the answer to a cancel request", func(r *pb.WatchResponse) bool { return true })
		if !r.Canceled || r.Created || r.WatchId != 0 || r.CancelReason != "" || r.CompactRevision != 0 {
			t.fail("want canceled, watch_id 0, no reason, no compact_revision, got %v", r)
		}
		s.cancel(0)  // already canceled: no response
		s.cancel(77) // unknown: no response
		t.put("k", "1")
		r = s.receive("an event", func(r *pb.WatchResponse) bool { return true })
		t.want("next response", "watcher 1: PUT k=1", fmt.Sprintf("watcher %d: %s", r.WatchId, t.showEvents(r.Events)))
	})
	add("watch/chosen-ids", func(t *T) {
		s := t.newStream()
		with := func(id int64) *pb.WatchCreateRequest { r := t.one("k"); r.WatchId = id; return r }
		t.want("watch_id", int64(42), s.create(with(42)))
		r := s.tryCreate(with(42))
		if !r.Canceled || r.WatchId != -1 || r.CancelReason != "mvcc: duplicate watch ID provided on the WatchStream" {
			t.fail("id in use: want created, canceled, watch_id -1 and the reason, got %v", r)
		}
		t.want("first automatic id", int64(0), s.create(with(0)))
		t.want("watch_id", int64(1), s.create(with(1)))
		t.want("automatic id after 0 with 1 in use", int64(2), s.create(with(0)))
		t.put("k", "1")
		for _, id := range []int64{42, 0, 1, 2} {
			s.wantOne(id, "PUT k=1")
		}
	})
	add("watch/automatic-ids", func(t *T) {
		s := t.newStream()
		for want := int64(0); want < 5; want++ {
			id := s.create(t.one("k"))
			t.want("watch_id", want, id)
			s.cancel(id) // ids must not be reused
			s.receive("the cancellation", func(r *pb.WatchResponse) bool { return r.Canceled && r.WatchId == id })
		}
	})
	add("watch/empty-range", func(t *T) {
		s := t.newStream()
		for _, end := range []string{"a", "b"} {
			r := s.tryCreate(&pb.WatchCreateRequest{Key: t.key("b"), RangeEnd: t.key(end)})
			if !r.Canceled || r.WatchId != -1 || r.CancelReason != "mvcc: watcher range is empty" {
				t.fail("b..%s: want created, canceled, watch_id -1 and the reason, got %v", end, r)
			}
		}
		id := s.create(t.one("k")) // the stream still works
		t.put("k", "1")
		s.wantOne(id, "PUT k=1")
	})
	add("watch/filters", func(t *T) {
		s := t.newStream()
		for _, f := range [][]pb.WatchCreateRequest_FilterType{{pb.WatchCreateRequest_NOPUT}, {pb.WatchCreateRequest_NODELETE},
			{pb.WatchCreateRequest_NOPUT, pb.WatchCreateRequest_NODELETE}, {9}} {
			req := t.one("k")
			req.Filters = f
			s.create(req)
		}
		t.put("k", "1")
		t.del("k")
		t.put("k", "2")
		t.del("k")
		s.want(0, "DELETE k, DELETE k")
		s.want(1, "PUT k=1, PUT k=2")
		s.want(3, "PUT k=1, DELETE k, PUT k=2, DELETE k")
		s.create(t.one("other"))
		for _, r := range s.later {
			if r.WatchId == 2 {
				t.fail("NOPUT and NODELETE together: want nothing, got %v", r)
			}
		}
	})
	add("watch/filtered-history", func(t *T) {
		req := t.one("k")
		req.StartRevision = t.put("k", "1")
		req.Filters = []pb.WatchCreateRequest_FilterType{pb.WatchCreateRequest_NOPUT}
		t.del("k")
		t.put("k", "2")
		t.del("k")
		s := t.newStream()
		s.create(req)
		s.want(0, "DELETE k, DELETE k")
	})
	add("watch/from-a-future-revision", func(t *T) {
		s := t.newStream()
		req := t.one("k")
		req.StartRevision = t.revision() + 3
		s.create(req)
		for i := 0; ; i++ {
			if rev := t.put("k", fmt.Sprint(i)); rev >= req.StartRevision {
				s.wantOne(0, fmt.Sprint("PUT k=", i)) // the first write from start_revision on
				return
			}
		}
	})
	add("watch/from-the-current-and-next-revision", func(t *T) {
		rev := t.put("k", "1")
		s := t.newStream()
		current, next := t.one("k"), t.one("k")
		current.StartRevision, next.StartRevision = rev, rev+1
		s.create(current)
		s.create(next)
		s.wantOne(0, "PUT k=1")
		t.put("k", "2")
		s.wantOne(0, "PUT k=2")
		s.wantOne(1, "PUT k=2")
	})
	add("watch/everything", func(t *T) {
		s := t.newStream()
		s.create(&pb.WatchCreateRequest{RangeEnd: []byte{0}})
		t.put("k", "1")
		s.receive("an event of this case's key", func(r *pb.WatchResponse) bool {
			for _, ev := range r.Events {
				if string(ev.Kv.Key) == t.prefix+"k" {
					return true
				}
			}
			return false
		})
	})
	add("watch/empty-request", func(t *T) {
		s := t.newStream()
		s.send(&pb.WatchRequest{})
		t.want("watch_id", int64(0), s.create(t.one("k")))
	})
	add("watch/from-a-compacted-revision", func(t *T) {
		first := t.put("k", "1")
		t.put("k", "2")
		at := t.put("k", "3")
		_, err := t.kv.Compact(t.ctx, &pb.CompactionRequest{Revision: at})
		t.ok(err)
		s := t.newStream()
		req := t.one("k")
		req.StartRevision = first
		id := s.create(req)
		r := s.receive("a cancellation", func(r *pb.WatchResponse) bool { return true })
		if !r.Canceled || r.WatchId != id || r.CompactRevision != at || r.CancelReason != "" || len(r.Events) != 0 {
			t.fail("want canceled, watch_id %d, compact_revision %d, no reason, got %v", id, at, r)
		}
		t.want("next watch_id", id+1, s.create(t.one("k")))
	})
	add("watch/from-the-compaction-on", func(t *T) {
		t.put("k", "1")
		at := t.put("k", "2")
		t.put("k", "3")
		_, err := t.kv.Compact(t.ctx, &pb.CompactionRequest{Revision: at, Physical: true})
		t.ok(err)
		s := t.newStream()
		req := t.one("k")
		req.StartRevision, req.PrevKv = at, true
		s.create(req)
		s.want(0, "PUT k=2, PUT k=3 (was 2)") // the pair before the compacted revision is gone
	})
	add("watch/deletion-at-the-compaction", func(t *T) {
		t.put("k", "1")
		at := t.del("k")
		t.put("k", "2")
		_, err := t.kv.Compact(t.ctx, &pb.CompactionRequest{Revision: at, Physical: true})
		t.ok(err)
		s := t.newStream()
		req := t.one("k")
		req.StartRevision = at
		s.create(req)
		s.want(0, "DELETE k, PUT k=2")
	})
	add("watch/from-a-negative-revision", func(t *T) {
		at := t.put("k", "1")
		_, err := t.kv.Compact(t.ctx, &pb.CompactionRequest{Revision: at})
		t.ok(err)
		s := t.newStream()
		req := t.one("k")
		req.StartRevision = -1
		r := s.tryCreate(req)
		if !r.Canceled || r.WatchId != -1 || r.CancelReason != "etcdserver: mvcc: required revision has been compacted" {
			t.fail("want canceled, watch_id -1 and the reason ...required revision has been compacted, got %v", r)
		}
	})
	add("watch/compaction-leaves-live-watchers", func(t *T) {
		s := t.newStream()
		s.create(t.one("k"))
		t.put("k", "first")
		s.wantOne(0, "PUT k=first") // the watcher is live now; before that, a compaction may cancel it
		for i := 0; i < 5; i++ {
			rev := t.put("k", fmt.Sprint(i))
			_, err := t.kv.Compact(t.ctx, &pb.CompactionRequest{Revision: rev, Physical: true})
			t.ok(err)
			s.wantOne(0, fmt.Sprint("PUT k=", i))
		}
	})
	add("watch/long-history", func(t *T) {
		const writes = 1500
		first := t.put("k", "x")
		errs := make(chan error, 20)
		for i := 0; i < 20; i++ {
			go func() {
				var err error
				for j := 0; j < writes/20 && err == nil; j++ {
					_, err = t.kv.Put(t.ctx, &pb.PutRequest{Key: t.key("k")})
				}
				errs <- err
			}()
		}
		for i := 0; i < 20; i++ {
			t.ok(<-errs)
		}
		s := t.newStream()
		req := t.one("k")
		req.StartRevision = first
		s.create(req)
		for n := int64(0); n < writes+1; {
			r := s.receive("more events", func(r *pb.WatchResponse) bool { return true })
			if r.Canceled {
				t.fail("watcher from revision %d: want %d events, got %d and then %v", first, writes+1, n, r)
			}
			for _, ev := range r.Events {
				n++
				t.want("version", n, ev.Kv.Version)
			}
		}
	})
	add("watch/large-response", func(t *T) {
		first := t.revision() + 1
		for i := 0; i < 6; i++ {
			t.put(fmt.Sprint("k", i), strings.Repeat("x", 700*1024))
		}
		for _, fragment := range []bool{false, true} {
			s := t.newStream()
			req := t.below("k")
			req.StartRevision, req.Fragment = first, fragment
			s.create(req)
			events, parts := 0, 0
			for more := true; more || events < 6; {
				r := s.receive("more events", func(r *pb.WatchResponse) bool { return true })
				if more = r.Fragment; more {
					parts++
				}
				if more && !fragment {
					t.fail("fragment was not asked for")
				}
				if fragment && proto.Size(r) > 2<<20 {
					t.fail("want fragments of 2 MiB at most, got %d bytes with %d events", proto.Size(r), len(r.Events))
				}
				events += len(r.Events)
			}
			t.want("number of events", 6, events)
		}
	})
	add("watch/progress-on-request", func(t *T) {
		s := t.newStream()
		s.create(t.one("k"))
		s.create(t.one("l"))
		rev := t.put("k", "1")
		s.wantOne(0, "PUT k=1")
		for i := 0; i < 2; i++ {
			s.progress()
			s.progress()
		}
		for i := 0; i < 4; i++ {
			r := s.receive("an answer to a progress request", func(r *pb.WatchResponse) bool { return true })
			if r.WatchId != -1 || r.Created || r.Canceled || len(r.Events) != 0 || r.Header.Revision < rev {
				t.fail("want watch_id -1, no events and header.revision from %d, got %v", rev, r)
			}
		}
	})
	add("watch/progress-without-watchers", func(t *T) {
		// There must be no response to a progress request if there is no watcher, or only one that waits for a future
		// revision.
		s := t.newStream()
		s.progress()
		req := t.one("k")
		req.StartRevision = t.revision() + 1000000
		s.create(req)
		s.progress()
		s.create(t.one("k"))
		t.put("k", "1")
		s.wantOne(1, "PUT k=1")
		t.want("number of further responses", 0, len(s.later))
	})
	add("watch/half-closed-stream", func(t *T) {
		s := t.newStream()
		s.create(t.one("k"))
		t.ok(s.rpc.CloseSend())
		time.Sleep(50 * time.Millisecond)
		t.put("k", "1")
		s.wantOne(0, "PUT k=1")
	})
	add("watch/has-leader", func(t *T) {
		s := t.newStream("hasleader", "true") // refused only while there is no leader
		s.create(t.one("k"))
		t.put("k", "1")
		s.wantOne(0, "PUT k=1")
	})
	add("watch/many-watchers-on-one-stream", func(t *T) {
		const n = 200
		s := t.newStream()
		for i := 0; i < n; i++ {
			s.create(t.one(fmt.Sprint("k", i%2)))
		}
		t.put("k0", "1")
		t.put("k1", "1")
		for i := 0; i < n; i++ {
			s.wantOne(int64(i), fmt.Sprintf("PUT k%d=1", i%2))
		}
	})
	add("watch/streams-come-and-go", func(t *T) {
		for i := 0; i < 100; i++ {
			ctx, cancel := context.WithCancel(t.ctx)
			rpc, err := t.watch.Watch(ctx)
			t.ok(err)
			t.ok(rpc.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: t.one("k")}}))
			if i%2 == 0 {
				_, err = rpc.Recv()
				t.ok(err)
			}
			cancel()
			t.put("k", "x")
		}
		s := t.newStream()
		s.create(t.one("k"))
		t.put("k", "1")
		s.wantOne(0, "PUT k=1")
	})
	add("watch/under-concurrent-writes", func(t *T) {
		// Every write arrives once, in rising revisions (checked in receive), also with watchers that start in the middle.
		const writers, writes = 8, 25
		first := t.revision() + 1
		errs := make(chan error, writers)
		for i := 0; i < writers; i++ {
			key := t.key(fmt.Sprint("k", i))
			go func() {
				var err error
				for j := 0; j < writes && err == nil; j++ {
					_, err = t.kv.Put(t.ctx, &pb.PutRequest{Key: key})
				}
				errs <- err
			}()
		}
		s := t.newStream()
		for i := 0; i < 5; i++ {
			req := t.below("k")
			req.StartRevision = first
			s.create(req)
		}
		for i := 0; i < writers; i++ {
			t.ok(<-errs)
		}
		for id := int64(0); id < 5; id++ {
			version := map[string]int64{}
			for n := 0; n < writers*writes; {
				r := s.receive("more events", func(r *pb.WatchResponse) bool { return r.WatchId == id })
				if r.Canceled {
					t.fail("watcher %d from revision %d: want %d events, got %d and then %v", id, first, writers*writes, n, r)
				}
				for _, ev := range r.Events {
					n++
					version[string(ev.Kv.Key)]++
					t.want("version", version[string(ev.Kv.Key)], ev.Kv.Version)
				}
			}
		}
	})
}

// Cases that watch through etcd's client.
func init() {
	add("watch/client-options", func(t *T) {
		t.put("k1", "old")
		w := t.cli.Watch(t.ctx, t.prefix+"k", clientv3.WithPrefix(), clientv3.WithPrevKV(), clientv3.WithFilterDelete(), clientv3.WithCreatedNotify())
		r := <-w
		t.want("first response is the creation", true, r.Created)
		t.put("k1", "new")
		t.del("k1")
		t.put("k2", "x")
		var events []*mvccpb.Event
		for len(events) < 2 {
			r = <-w
			t.ok(r.Err())
			for _, ev := range r.Events {
				events = append(events, (*mvccpb.Event)(ev))
			}
		}
		t.want("events", "PUT k1=new (was old), PUT k2=x", t.showEvents(events))
	})
	add("watch/client-sees-compaction", func(t *T) {
		first := t.put("k", "1")
		at := t.put("k", "2")
		_, err := t.cli.Compact(t.ctx, at)
		t.ok(err)
		w := t.cli.Watch(t.ctx, t.prefix+"k", clientv3.WithRev(first))
		r := <-w
		t.want("error", rpctypes.ErrCompacted, r.Err())
		t.want("compact revision", at, r.CompactRevision)
		if _, open := <-w; open {
			t.fail("want the channel closed after the compaction")
		}
	})
	add("watch/client-requests-progress", func(t *T) {
		w := t.cli.Watch(t.ctx, t.prefix+"k", clientv3.WithCreatedNotify())
		<-w
		rev := t.put("other", "1")
		t.ok(t.cli.RequestProgress(t.ctx))
		r := <-w
		if !r.IsProgressNotify() || r.Header.Revision < rev {
			t.fail("want a progress response with revision %d or more, got %v", rev, r)
		}
	})
	add("watch/resumes-after-a-broken-connection", func(t *T) {
		// The client watches through a relay that breaks the connection repeatedly. No event may be lost or duplicated.
		relay := t.newRelay()
		cli := t.newClient(relay.address)
		w := cli.Watch(t.ctx, t.prefix+"k", clientv3.WithCreatedNotify())
		<-w
		idle := cli.Watch(t.ctx, t.prefix+"idle", clientv3.WithCreatedNotify()) // must resume without ever receiving an event
		<-idle
		next := 0
		for round := 0; round < 3; round++ {
			for i := 0; i < 5; i++ {
				if i == 2 {
					relay.breakAll()
				}
				t.put("k", fmt.Sprint(round*5+i))
			}
			for next < round*5+5 {
				select {
				case r, open := <-w:
					if !open || r.Err() != nil {
						t.fail("want event %d, but the watch ended: %v", next, r.Err())
					}
					for _, ev := range r.Events {
						t.want("event", fmt.Sprint(next), string(ev.Kv.Value))
						next++
					}
				case <-t.ctx.Done():
					t.fail("event %d did not come", next)
				}
			}
		}
		relay.breakAll()
		t.put("idle", "1")
		r := <-idle
		if len(r.Events) != 1 || string(r.Events[0].Kv.Value) != "1" {
			t.fail("want PUT idle=1 after the reconnect, got %v", r)
		}
	})
	addSlow("watch/slow-reader", func(t *T) {
		// A client that does not read for a while must get every event afterwards, and must not delay others.
		const writes = 400
		ctx, cancel := context.WithCancel(t.ctx)
		defer cancel()
		cli := t.newClient()
		rpc, err := pb.NewWatchClient(cli.ActiveConnection()).Watch(ctx)
		t.ok(err)
		t.ok(rpc.Send(&pb.WatchRequest{RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: t.one("k")}}))
		created, err := rpc.Recv()
		t.ok(err)
		t.want("created", true, created.Created)
		other := t.newStream()
		other.create(t.one("mark"))
		value := strings.Repeat("x", 20000)
		for i := 0; i < writes; i++ {
			t.put("k", value)
		}
		t.put("mark", "1")
		other.wantOne(0, "PUT mark=1")
		for n := int64(0); n < writes; {
			r, err := rpc.Recv()
			t.ok(err)
			if r.Canceled {
				t.fail("the watcher was canceled: %v", r)
			}
			for _, ev := range r.Events {
				n++
				t.want("version", n, ev.Kv.Version)
			}
		}
	})
	add("watch/without-key", func(t *T) {
		s := t.newStream()
		s.create(&pb.WatchCreateRequest{}) // watches only the key \0
		t.put("k", "1")
		_, err := t.kv.Put(t.ctx, &pb.PutRequest{Key: []byte{0}, Value: []byte("nul")})
		t.ok(err)
		s.wantOne(0, "PUT \\x00=nul")
		_, err = t.kv.DeleteRange(t.ctx, &pb.DeleteRangeRequest{Key: []byte{0}})
		t.ok(err)
	})
}

// relay forwards TCP connections to the first endpoint, and can break them. It listens on loopback, on a free port from
// 24700 to 24899.
type relay struct {
	address string
	mu      sync.Mutex
	conns   []net.Conn
}

func (t *T) newRelay() *relay {
	var l net.Listener
	var err error
	for try := 0; try < 50; try++ {
		if l, err = net.Listen("tcp", fmt.Sprint("127.0.0.1:", 24700+rand.Intn(200))); err == nil {
			break
		}
	}
	t.ok(err)
	t.cleanup(func() { l.Close() })
	server := strings.TrimPrefix(t.endpoints[0], "http://")
	r := &relay{address: l.Addr().String()}
	t.cleanup(r.breakAll)
	go func() {
		for {
			in, err := l.Accept()
			if err != nil {
				return
			}
			out, err := net.Dial("tcp", server)
			if err != nil {
				in.Close()
				continue
			}
			r.mu.Lock()
			r.conns = append(r.conns, in, out)
			r.mu.Unlock()
			go func() { io.Copy(in, out); in.Close() }()
			go func() { io.Copy(out, in); out.Close() }()
		}
	}()
	return r
}

// breakAll closes all connections. New ones are accepted.
func (r *relay) breakAll() {
	r.mu.Lock()
	defer r.mu.Unlock()
	for _, c := range r.conns {
		c.Close()
	}
	r.conns = nil
}
