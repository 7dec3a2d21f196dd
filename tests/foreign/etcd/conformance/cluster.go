package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"regexp"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	clientv3 "go.etcd.io/etcd/client/v3"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	healthpb "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/metadata"
	"google.golang.org/grpc/status"
)

// Cases for the services besides KV, Watch and Lease, and for HTTP and gRPC themselves.

// http sends a plain HTTP/1.1 request to the first endpoint and returns status and body.
func (t *T) http(method, path, body string) (int, string) {
	url := "http://" + strings.TrimPrefix(t.endpoints[0], "http://") + path
	req, err := http.NewRequestWithContext(t.ctx, method, url, strings.NewReader(body))
	t.ok(err)
	req.Close = true
	r, err := http.DefaultClient.Do(req)
	t.ok(err)
	defer r.Body.Close()
	b, err := io.ReadAll(r.Body)
	t.ok(err)
	return r.StatusCode, string(b)
}

// invoke calls a method by its path. The method need not exist.
func (t *T) invoke(method string, opts ...grpc.CallOption) error {
	return t.cli.ActiveConnection().Invoke(t.ctx, method, &pb.RangeRequest{Key: []byte("a")}, &pb.RangeResponse{}, opts...)
}

func init() {
	add("cluster/member-list", func(t *T) {
		r, err := t.cli.MemberList(t.ctx)
		t.ok(err)
		status, err := t.cli.Status(t.ctx, t.endpoints[0])
		t.ok(err)
		found := false
		for _, m := range r.Members {
			if m.ID == 0 || len(m.PeerURLs) == 0 {
				t.fail("want every member with an ID and peer URLs, got %v", m)
			}
			if m.ID == status.Header.MemberId {
				found = true
				if m.Name == "" || len(m.ClientURLs) == 0 {
					t.fail("the answering member: want a name and client URLs, got %v", m)
				}
			}
		}
		if !found {
			t.fail("want the answering member %x in the list, got %v", status.Header.MemberId, r.Members)
		}
	})
	add("cluster/endpoints-from-the-member-list", func(t *T) {
		t.ok(t.cli.Sync(t.ctx)) // the client now uses the URLs that the list names
		_, err := t.cli.Put(t.ctx, t.prefix+"k", "1")
		t.ok(err)
	})
	add("cluster/refused-member-changes", func(t *T) {
		_, err := t.cli.MemberRemove(t.ctx, 12345)
		t.want("removal of an unknown member", rpctypes.ErrMemberNotFound, err)
		_, err = t.cli.MemberUpdate(t.ctx, 12345, []string{"http://127.0.0.1:1"})
		t.want("update of an unknown member", rpctypes.ErrMemberNotFound, err)
		_, err = pb.NewClusterClient(t.cli.ActiveConnection()).MemberAdd(t.ctx, &pb.MemberAddRequest{PeerURLs: []string{"no url"}})
		t.wantErr(rpctypes.ErrGRPCMemberBadURLs, err)
	})
	add("cluster/status", func(t *T) {
		t.put("k", "1")
		r, err := t.cli.Status(t.ctx, t.endpoints[0])
		t.ok(err)
		if !regexp.MustCompile(`^\d+\.\d+\.\d+`).MatchString(r.Version) {
			t.fail("version: want three numbers with dots, got %q", r.Version)
		}
		if r.Leader == 0 || r.RaftIndex == 0 || r.RaftTerm == 0 || r.RaftAppliedIndex == 0 || r.DbSize == 0 {
			t.fail("want leader, raftIndex, raftTerm, raftAppliedIndex and dbSize set, got %v", r)
		}
		t.want("errors", 0, len(r.Errors))
	})
	add("cluster/no-alarms", func(t *T) {
		r, err := t.cli.AlarmList(t.ctx)
		t.ok(err)
		t.want("number of alarms", 0, len(r.Alarms))
	})
	add("cluster/deactivate-alarms-that-are-off", func(t *T) {
		c := pb.NewMaintenanceClient(t.cli.ActiveConnection())
		for _, alarm := range []pb.AlarmType{pb.AlarmType_NONE, pb.AlarmType_NOSPACE, pb.AlarmType_CORRUPT} {
			r, err := c.Alarm(t.ctx, &pb.AlarmRequest{Action: pb.AlarmRequest_DEACTIVATE, MemberID: 12345, Alarm: alarm})
			t.ok(err)
			t.want("number of alarms", 0, len(r.Alarms))
		}
	})
	add("cluster/hash-kv", func(t *T) {
		rev := t.put("k", "1")
		a, err := t.cli.HashKV(t.ctx, t.endpoints[0], rev)
		t.ok(err)
		t.put("k", "2")
		b, err := t.cli.HashKV(t.ctx, t.endpoints[0], rev)
		t.ok(err)
		t.want("hash of the same revision after another write", a.Hash, b.Hash)
	})
	add("cluster/snapshot", func(t *T) {
		t.put("k", strings.Repeat("x", 100000))
		r, err := t.cli.Snapshot(t.ctx)
		t.ok(err)
		defer r.Close()
		n, err := io.Copy(io.Discard, r)
		t.ok(err)
		if n%512 != 32 {
			t.fail("size of the snapshot: want a multiple of 512, and 32 bytes of checksum, got %d", n)
		}
	})
	add("cluster/defragment", func(t *T) {
		_, err := t.cli.Defragment(t.ctx, t.endpoints[0])
		t.ok(err)
		t.put("k", "1")
	})
	add("cluster/move-leader-to-nobody", func(t *T) {
		r, err := t.cli.Status(t.ctx, t.endpoints[0])
		t.ok(err)
		_, err = t.cli.MoveLeader(t.ctx, 12345)
		if r.Leader == r.Header.MemberId {
			t.want("error", rpctypes.ErrBadLeaderTransferee, err)
		} else {
			t.want("error", rpctypes.ErrNotLeader, err)
		}
	})
	add("cluster/move-leader-to-itself", func(t *T) {
		s, err := t.cli.Status(t.ctx, t.endpoints[0])
		t.ok(err)
		r, err := t.cli.MoveLeader(t.ctx, s.Leader)
		if s.Leader != s.Header.MemberId {
			t.want("error", rpctypes.ErrNotLeader, err)
			return
		}
		t.ok(err)
		if r.Header != nil {
			t.fail("want an answer without a header, got %v", r.Header)
		}
	})
	add("cluster/login-while-authentication-is-off", func(t *T) {
		_, err := pb.NewAuthClient(t.cli.ActiveConnection()).Authenticate(t.ctx, &pb.AuthenticateRequest{Name: "root", Password: "x"})
		t.wantErr(rpctypes.ErrGRPCAuthNotEnabled, err)
		conf := config(t.endpoints[:1])
		conf.Username, conf.Password = "root", "x"
		c, err := clientv3.New(conf)
		t.ok(err)
		defer c.Close()
		_, err = c.Put(t.ctx, t.prefix+"k", "1") // the client continues without a token
		t.ok(err)
	})
	add("cluster/grpc-health", func(t *T) {
		c := healthpb.NewHealthClient(t.cli.ActiveConnection())
		r, err := c.Check(t.ctx, &healthpb.HealthCheckRequest{})
		t.ok(err)
		t.want("status", healthpb.HealthCheckResponse_SERVING, r.Status)
		_, err = c.Check(t.ctx, &healthpb.HealthCheckRequest{Service: "nothing"})
		t.want("code for an unknown service", codes.NotFound, status.Code(err))
	})
	add("cluster/unknown-methods", func(t *T) {
		t.wantErr(status.Error(codes.Unimplemented, "unknown service nothing.Nothing"), t.invoke("/nothing.Nothing/Do"))
		t.wantErr(status.Error(codes.Unimplemented, "unknown method Nothing for service etcdserverpb.KV"), t.invoke("/etcdserverpb.KV/Nothing"))
		t.put("k", "1") // the connection still works
	})
	add("cluster/ignored-headers", func(t *T) {
		ctx := metadata.AppendToOutgoingContext(t.ctx, "hasleader", "true", "x-unknown", "1", "some-bin", "\x00\x01")
		_, err := t.kv.Range(ctx, &pb.RangeRequest{Key: t.key("k")})
		t.ok(err)
	})
	add("cluster/many-calls-on-one-connection", func(t *T) {
		var wg sync.WaitGroup
		errs := make(chan error, 1000)
		for i := 0; i < 1000; i++ {
			wg.Add(1)
			go func(i int) {
				defer wg.Done()
				var err error
				if i%2 == 0 {
					_, err = t.kv.Put(t.ctx, &pb.PutRequest{Key: t.key(fmt.Sprint(i % 10)), Value: []byte("x")})
				} else {
					_, err = t.kv.Range(t.ctx, &pb.RangeRequest{Key: t.key(""), RangeEnd: t.end("")})
				}
				errs <- err
			}(i)
		}
		wg.Wait()
		for i := 0; i < 1000; i++ {
			t.ok(<-errs)
		}
	})
	add("cluster/many-open-streams", func(t *T) {
		// A limit on concurrent streams would make the last calls hang.
		var last *stream
		for i := 0; i < 300; i++ {
			last = t.newStream()
		}
		last.create(t.one("k"))
		t.put("k", "1")
		last.wantOne(0, "PUT k=1")
	})
	add("cluster/canceled-calls", func(t *T) {
		// Calls that the client gives up must not harm the connection.
		var wg sync.WaitGroup
		for i := 0; i < 500; i++ {
			wg.Add(1)
			go func(i int) {
				defer wg.Done()
				ctx, cancel := context.WithTimeout(t.ctx, time.Duration(i*10)*time.Microsecond)
				defer cancel()
				t.kv.Range(ctx, &pb.RangeRequest{Key: t.key("k")})
			}(i)
		}
		wg.Wait()
		t.put("k", "1")
	})
	add("cluster/http-health", func(t *T) {
		code, body := t.http("GET", "/health", "")
		var r map[string]string
		if err := json.Unmarshal([]byte(body), &r); code != 200 || err != nil || r["health"] != "true" {
			t.fail(`want 200 {"health":"true"}, got %d %s`, code, body)
		}
	})
	add("cluster/http-version", func(t *T) {
		code, body := t.http("GET", "/version", "")
		var r map[string]string
		if err := json.Unmarshal([]byte(body), &r); code != 200 || err != nil || r["etcdserver"] == "" || r["etcdcluster"] == "" {
			t.fail("want 200 and a JSON object with etcdserver and etcdcluster, got %d %s", code, body)
		}
	})
	add("cluster/http-metrics", func(t *T) {
		code, body := t.http("GET", "/metrics", "")
		if code != 200 || !regexp.MustCompile(`(?m)^etcd_server_has_leader 1$`).MatchString(body) {
			t.fail("want 200 and the line etcd_server_has_leader 1, got %d and %d bytes", code, len(body))
		}
	})
	add("cluster/http-unknown-path", func(t *T) {
		code, _ := t.http("GET", "/nothing", "")
		t.want("status", 404, code)
	})
	add("cluster/json-gateway", func(t *T) {
		t.put("k", "value") // dmFsdWU= is "value" in base64
		q, err := json.Marshal(map[string][]byte{"key": t.key("k")})
		t.ok(err)
		code, body := t.http("POST", "/v3/kv/range", string(q))
		var r struct {
			Count string
			Kvs   []struct{ Value []byte }
		}
		if err := json.Unmarshal([]byte(body), &r); code != 200 || err != nil || r.Count != "1" || len(r.Kvs) != 1 || string(r.Kvs[0].Value) != "value" {
			t.fail(`want 200, "count":"1" and the value in base64, got %d %s`, code, body)
		}
	})
}

// readsDiverge returns whether the server is a cluster of original etcd. If a transaction writes, and also reads at a
// compacted or future revision, only the member that received it refuses it. The other members apply it, and the data
// of the members differ from then on (etcd issue 18667, seen in 3.4.23 and newer releases). Cases with such a
// transaction skip these clusters. The metrics of the Go runtime identify original etcd.
func (t *T) readsDiverge() bool {
	m, err := t.cli.MemberList(t.ctx)
	if err != nil || len(m.Members) == 1 {
		return false
	}
	_, metrics := t.http("GET", "/metrics", "")
	return strings.Contains(metrics, "\ngo_goroutines ")
}

// Cases for several endpoints, which must belong to different members.
func init() {
	each := func(t *T, f func(kv pb.KVClient, cli *clientv3.Client)) {
		for _, e := range t.endpoints {
			c := t.newClient(e)
			f(pb.NewKVClient(c.ActiveConnection()), c)
		}
	}
	addCluster("cluster/write-here-read-there", func(t *T) {
		for i := 0; i < 20; i++ {
			rev := t.put("k", fmt.Sprint(i))
			each(t, func(kv pb.KVClient, _ *clientv3.Client) {
				r, err := kv.Range(t.ctx, &pb.RangeRequest{Key: t.key("k")})
				t.ok(err)
				t.want("answer", fmt.Sprintf("k=%d; count 1", i), t.showRange(r))
				t.want("mod_revision", rev, r.Kvs[0].ModRevision)
			})
		}
	})
	addCluster("cluster/headers-of-the-members", func(t *T) {
		clusters, members := map[uint64]bool{}, map[uint64]bool{}
		each(t, func(kv pb.KVClient, _ *clientv3.Client) {
			r, err := kv.Range(t.ctx, &pb.RangeRequest{Key: t.key("k")})
			t.ok(err)
			clusters[r.Header.ClusterId], members[r.Header.MemberId] = true, true
		})
		t.want("number of cluster ids", 1, len(clusters))
		t.want("number of member ids", len(t.endpoints), len(members))
	})
	addCluster("cluster/leases-through-any-member", func(t *T) {
		id := t.grant(60)
		each(t, func(_ pb.KVClient, c *clientv3.Client) {
			r, err := c.KeepAliveOnce(t.ctx, clientv3.LeaseID(id))
			t.ok(err)
			t.want("TTL", int64(60), r.TTL)
			l, err := c.TimeToLive(t.ctx, clientv3.LeaseID(id))
			t.ok(err)
			t.want("granted TTL", int64(60), l.GrantedTTL)
		})
	})
	addCluster("cluster/watch-through-any-member", func(t *T) {
		var channels []clientv3.WatchChan
		each(t, func(_ pb.KVClient, c *clientv3.Client) {
			w := c.Watch(t.ctx, t.prefix+"k", clientv3.WithCreatedNotify())
			<-w
			channels = append(channels, w)
		})
		rev := t.put("k", "1")
		for _, w := range channels {
			r := <-w
			if len(r.Events) != 1 || r.Events[0].Kv.ModRevision != rev {
				t.fail("want one event at revision %d, got %v", rev, r)
			}
		}
	})
	addCluster("cluster/refused-transaction-changes-no-member", func(t *T) {
		if t.readsDiverge() {
			return
		}
		for _, rev := range []int64{1 << 40, t.revision() + 1} {
			_, err := t.txn(nil, ops(t.opPut("k", "1"), t.opRange(&pb.RangeRequest{Key: t.key("k"), Revision: rev})), nil)
			t.wantErr(rpctypes.ErrGRPCFutureRev, err)
		}
		rev := t.put("other", "1")
		each(t, func(kv pb.KVClient, _ *clientv3.Client) {
			r, err := kv.Range(t.ctx, &pb.RangeRequest{Key: t.key(""), RangeEnd: t.end("")})
			t.ok(err)
			t.want("answer", "other=1; count 1", t.showRange(r))
			t.want("mod_revision", rev, r.Kvs[0].ModRevision)
		})
	})
	addCluster("cluster/hashes-agree", func(t *T) {
		rev := t.put("k", "1")
		hashes := map[uint32]bool{}
		for _, e := range t.endpoints {
			c := t.newClient(e)
			_, err := c.Get(t.ctx, t.prefix+"k") // the member has now applied the write
			t.ok(err)
			r, err := c.HashKV(t.ctx, e, rev)
			t.ok(err)
			hashes[r.Hash] = true
		}
		t.want("number of different hashes", 1, len(hashes))
	})
}
