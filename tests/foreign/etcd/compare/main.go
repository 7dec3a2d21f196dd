// Compare sends the same random requests to two new servers, etcd and a node. Both then have the same revisions, so their
// responses must be equal, except for the ids of cluster and member, and the term.
//
//	compare [-seed N] [-n REQUESTS] ENDPOINT ENDPOINT
//
// It prints the first requests with different responses, and exits with 1 if there are any. requests.go lists the requests
// that are left out.
package main

import (
	"bytes"
	"context"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/mvccpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/reflect/protoreflect"
)

const (
	differencesMax = 5               // after a write that succeeded on one server only, most responses differ
	requestsMin    = 5000            // we send so many even if that takes longer than -seconds
	runLimit       = 9 * time.Minute // beyond -seconds
)

// server has the services that are compared.
type server struct {
	pb.KVClient
	pb.LeaseClient
}

func connect(endpoint string) (server, error) {
	c, err := clientv3.New(clientv3.Config{Endpoints: []string{endpoint}, Logger: zap.NewNop()})
	if err != nil {
		return server{}, err
	}
	return server{pb.NewKVClient(c.ActiveConnection()), pb.NewLeaseClient(c.ActiveConnection())}, nil
}

// ask sends a request of any type.
func (s server) ask(ctx context.Context, request proto.Message) (proto.Message, error) {
	switch r := request.(type) {
	case *pb.RangeRequest:
		return s.Range(ctx, r)
	case *pb.PutRequest:
		return s.Put(ctx, r)
	case *pb.DeleteRangeRequest:
		return s.DeleteRange(ctx, r)
	case *pb.TxnRequest:
		return s.Txn(ctx, r)
	case *pb.CompactionRequest:
		return s.Compact(ctx, r)
	case *pb.LeaseGrantRequest:
		return s.LeaseGrant(ctx, r)
	case *pb.LeaseRevokeRequest:
		return s.LeaseRevoke(ctx, r)
	case *pb.LeaseTimeToLiveRequest:
		return s.LeaseTimeToLive(ctx, r)
	}
	panic("a request of an unknown type")
}

// clean removes from a response what may differ.
func clean(m protoreflect.Message) {
	switch x := m.Interface().(type) {
	case *pb.ResponseHeader:
		x.ClusterId, x.MemberId, x.RaftTerm = 0, 0, 0
	case *pb.LeaseTimeToLiveResponse:
		x.TTL = min(x.TTL, 1)
		slices.SortFunc(x.Keys, bytes.Compare)
	case *mvccpb.KeyValue:
		if len(x.Value) == 0 { // keys_only: since 3.7, etcd leaves out the lease
			x.Lease = 0
		}
	}
	m.Range(func(f protoreflect.FieldDescriptor, v protoreflect.Value) bool {
		if f.Message() != nil && f.IsList() {
			for i := 0; i < v.List().Len(); i++ {
				clean(v.List().Get(i).Message())
			}
		} else if f.Message() != nil {
			clean(v.Message())
		}
		return true
	})
}

// show formats a response or an error, so that equal ones have equal texts.
func show(m proto.Message, err error) string {
	if err != nil {
		return "error " + status.Convert(err).String()
	}
	clean(m.ProtoReflect())
	return fmt.Sprint(m)
}

func run(ctx context.Context, g *generator, end time.Time, servers [2]server) (i, differences int) {
	for ; (i < requestsMin || time.Now().Before(end)) && differences < differencesMax; i++ {
		request := g.request()
		var answers [2]string
		for s := range servers {
			m, err := servers[s].ask(ctx, request)
			answers[s] = show(m, err)
			if h, ok := m.(interface{ GetHeader() *pb.ResponseHeader }); ok && err == nil {
				g.revision = max(g.revision, h.GetHeader().GetRevision())
			}
			if c := status.Code(err); c == codes.Unavailable || c == codes.DeadlineExceeded {
				fmt.Printf("request %d ended server %d: %T %v\n", i, s+1, request, request)
				return i, differences + 1
			}
		}
		if answers[0] != answers[1] {
			differences++
			fmt.Printf("request %d: %T %v\n  1: %s\n  2: %s\n", i, request, request, answers[0], answers[1])
		}
	}
	return i, differences
}

func main() {
	seed := flag.Int64("seed", time.Now().UnixNano(), "of the requests")
	seconds := flag.Int("seconds", 10, "for how long to send requests")
	flag.Parse()
	if flag.NArg() != 2 {
		flag.Usage()
		os.Exit(2)
	}
	var servers [2]server
	for i := range servers {
		var err error
		if servers[i], err = connect(flag.Arg(i)); err != nil {
			fmt.Fprintln(os.Stderr, "compare:", err)
			os.Exit(2)
		}
	}
	end := time.Now().Add(time.Duration(*seconds) * time.Second)
	ctx, cancel := context.WithDeadline(context.Background(), end.Add(runLimit))
	defer cancel()
	n, differences := run(ctx, &generator{Rand: rand.New(rand.NewSource(*seed)), revision: 1}, end, servers)
	fmt.Printf("seed %d: %d requests, %d differences\n", *seed, n, differences)
	if differences > 0 {
		os.Exit(1)
	}
}
