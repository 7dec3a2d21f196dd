package main

import (
	"bytes"
	"fmt"
	"strconv"
	"strings"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
)

// put writes a key of this case and returns the new revision.
func (t *T) put(key, value string) int64 {
	r, err := t.kv.Put(t.ctx, &pb.PutRequest{Key: t.key(key), Value: []byte(value)})
	t.ok(err)
	return r.Header.Revision
}

// putLease writes a key with a lease.
func (t *T) putLease(key, value string, lease int64) int64 {
	r, err := t.kv.Put(t.ctx, &pb.PutRequest{Key: t.key(key), Value: []byte(value), Lease: lease})
	t.ok(err)
	return r.Header.Revision
}

// del deletes a key and returns the revision.
func (t *T) del(key string) int64 {
	r, err := t.kv.DeleteRange(t.ctx, &pb.DeleteRangeRequest{Key: t.key(key)})
	t.ok(err)
	return r.Header.Revision
}

// get reads one key. It returns nil if the key does not exist.
func (t *T) get(key string) *mvccpb.KeyValue {
	r, err := t.kv.Range(t.ctx, &pb.RangeRequest{Key: t.key(key)})
	t.ok(err)
	if len(r.Kvs) == 0 {
		return nil
	}
	return r.Kvs[0]
}

// revision returns the store's current revision.
func (t *T) revision() int64 {
	r, err := t.kv.Range(t.ctx, &pb.RangeRequest{Key: t.key("none")})
	t.ok(err)
	return r.Header.Revision
}

// name returns a key without the prefix of this case.
func (t *T) name(key []byte) string {
	q := strconv.Quote(strings.TrimPrefix(string(key), t.prefix))
	return q[1 : len(q)-1]
}

// show formats key-value pairs as "key=value key=value".
func (t *T) show(kvs []*mvccpb.KeyValue) string {
	s := []string{}
	for _, kv := range kvs {
		s = append(s, t.name(kv.Key)+"="+string(kv.Value))
	}
	return strings.Join(s, " ")
}

// showRange formats a whole response as "key=value key=value; count 7, more".
func (t *T) showRange(r *pb.RangeResponse) string {
	s := fmt.Sprintf("%s; count %d", t.show(r.Kvs), r.Count)
	if r.More {
		s += ", more"
	}
	return s
}

func init() {
	add("range/binary-key-empty-value", func(t *T) {
		for _, k := range []string{"\x00", "nul\x00x", "\xff\xfe", "new\nline", " ", "ä"} {
			t.put(k, "")
			kv := t.get(k)
			if kv == nil || !bytes.Equal(kv.Key, t.key(k)) || len(kv.Value) != 0 {
				t.fail("get %q after a put with an empty value: got %v", k, kv)
			}
		}
	})
	add("range/pages-at-one-revision", func(t *T) {
		// A list in pages must be consistent although keys are added, changed and deleted between the pages.
		for i := 0; i < 9; i++ {
			t.put(fmt.Sprint("k", i), "old")
		}
		req := &pb.RangeRequest{Key: t.key(""), RangeEnd: t.end(""), Limit: 4}
		var got []*mvccpb.KeyValue
		for page := 0; ; page++ {
			r, err := t.kv.Range(t.ctx, req)
			t.ok(err)
			got = append(got, r.Kvs...)
			if !r.More {
				break
			}
			t.put(fmt.Sprintf("k%da", page*4+3), "new")
			t.put("k8", "new")
			t.del("k5")
			if req.Revision == 0 {
				req.Revision = r.Header.Revision
			}
			req.Key = append(r.Kvs[len(r.Kvs)-1].Key, 0)
		}
		t.want("pages", "k0=old k1=old k2=old k3=old k4=old k5=old k6=old k7=old k8=old", t.show(got))
	})
	add("range/large-answer", func(t *T) {
		for i := 0; i < 6; i++ {
			t.put(fmt.Sprint("k", i), strings.Repeat("x", 1<<20))
		}
		r, err := t.cli.Get(t.ctx, t.prefix, clientv3.WithPrefix())
		t.ok(err)
		t.want("number of keys of 1 MiB each", 6, len(r.Kvs))
	})
}

// Cases for Put.
func init() {
	add("put/at-the-same-moment", func(t *T) {
		// Each write must have its own revision, also when the server handles many at once.
		const writers, writes = 16, 10
		revs := make(chan int64, writers*writes)
		errs := make(chan error, writers)
		for i := 0; i < writers; i++ {
			key := t.key(fmt.Sprint("k", i%2))
			go func() {
				for j := 0; j < writes; j++ {
					r, err := t.kv.Put(t.ctx, &pb.PutRequest{Key: key, Value: []byte("x")})
					if err != nil {
						errs <- err
						return
					}
					revs <- r.Header.Revision
				}
				errs <- nil
			}()
		}
		for i := 0; i < writers; i++ {
			t.ok(<-errs)
		}
		seen := map[int64]bool{}
		for i := 0; i < writers*writes; i++ {
			rev := <-revs
			if seen[rev] {
				t.fail("two writes got the same revision %d", rev)
			}
			seen[rev] = true
		}
		t.want("version", int64(writers*writes/2), t.get("k0").Version)
	})
	add("put/largest-value", func(t *T) {
		value := bytes.Repeat([]byte{'v'}, 1572864-1024)
		_, err := t.kv.Put(t.ctx, &pb.PutRequest{Key: t.key("k"), Value: value})
		t.ok(err)
		if !bytes.Equal(t.get("k").Value, value) {
			t.fail("a value of %d bytes came back changed", len(value))
		}
	})
	add("put/many-large-ones-at-once", func(t *T) {
		const n = 50
		value := bytes.Repeat([]byte("v"), 1_400_000)
		errs := make(chan error, n)
		for i := 0; i < n; i++ {
			key := t.key(strconv.Itoa(i % 5))
			go func() {
				_, err := t.kv.Put(t.ctx, &pb.PutRequest{Key: key, Value: value})
				errs <- err
			}()
		}
		for i := 0; i < n; i++ {
			t.ok(<-errs)
		}
	})
	add("put/too-large-value", func(t *T) {
		_, err := t.kv.Put(t.ctx, &pb.PutRequest{Key: t.key("k"), Value: make([]byte, 1572864)})
		t.wantErr(rpctypes.ErrGRPCRequestTooLarge, err)
	})
	add("put/too-large-message", func(t *T) {
		_, err := t.kv.Put(t.ctx, &pb.PutRequest{Key: t.key("k"), Value: make([]byte, 2<<20)})
		t.want("code", codes.ResourceExhausted, status.Code(err))
		if m := status.Convert(err).Message(); !strings.HasPrefix(m, "grpc: received message larger than max") {
			t.fail("want grpc: received message larger than max..., got %q", m)
		}
		t.put("k", "1") // the connection still works
	})
	add("put/long-key", func(t *T) {
		key := strings.Repeat("k", 100000)
		t.put(key, "1")
		t.want("value", "1", string(t.get(key).Value))
	})
}
