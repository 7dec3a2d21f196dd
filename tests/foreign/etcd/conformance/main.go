// Conformance checks whether a server behaves as etcd's v3 API does.
//
// Each case is a function that sends requests and compares the responses. A case uses keys with a prefix of its own, so the
// program can run repeatedly on one server, also while other clients write to it. But its compactions remove history that
// another run may need.
//
//	conformance [-run REGEXP] [-v] ENDPOINT[,ENDPOINT...]
//
// For each case, it prints "ok NAME" or "FAIL NAME: what was expected, and what was received", and exits with 1 if any
// failed. All cases use the first endpoint. Further endpoints must belong to the same cluster, and are compared with it.
package main

import (
	"context"
	"flag"
	"fmt"
	"math"
	"math/rand"
	"os"
	"reflect"
	"regexp"
	"strings"
	"sync"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
	"google.golang.org/grpc"
	"google.golang.org/grpc/status"
)

const (
	caseLimit = 60 * time.Second // for one case
	runLimit  = 10 * time.Minute // for the whole program
)

// testCase is one named case.
type testCase struct {
	name string
	run  func(t *T)
}

// The cases, in the order in which they run. Slow cases mostly wait, for example for a lease to expire, so they run
// last and concurrently. Cluster cases need at least two endpoints.
var cases, slowCases, clusterCases []testCase

func add(name string, run func(t *T)) { cases = append(cases, testCase{name, run}) }
func addSlow(name string, run func(t *T)) {
	slowCases = append(slowCases, testCase{name, run})
}
func addCluster(name string, run func(t *T)) {
	clusterCases = append(clusterCases, testCase{name, run})
}

// T is the environment of a case.
type T struct {
	ctx       context.Context
	prefix    string   // prefix of every key of this case
	endpoints []string // from the command line; only cluster cases use more than the first

	cli   *clientv3.Client // etcd's own client
	kv    pb.KVClient      // the services on the same connection, for requests that the client cannot build
	lease pb.LeaseClient
	watch pb.WatchClient

	mu       sync.Mutex
	cleanups []func()
}

// failure is the panic value that ends a case.
type failure string

// fail ends the case. Call it only from the case's own goroutine.
func (t *T) fail(format string, args ...interface{}) { panic(failure(fmt.Sprintf(format, args...))) }

// ok ends the case if err is set.
func (t *T) ok(err error) {
	if err != nil {
		t.fail("want success, got error %q", err)
	}
}

// want fails unless the value is the expected one.
func (t *T) want(what string, want, got interface{}) {
	if !reflect.DeepEqual(want, got) {
		t.fail("%s: want %v, got %v", what, want, got)
	}
}

// wantErr compares code and text of an error, because clients recognise errors by their exact text.
func (t *T) wantErr(want, got error) {
	w, g := status.Convert(want), status.Convert(got)
	if got == nil {
		t.fail("want error %s %q, got success", w.Code(), w.Message())
	}
	if w.Code() != g.Code() || w.Message() != g.Message() {
		t.fail("want error %s %q, got %s %q", w.Code(), w.Message(), g.Code(), g.Message())
	}
}

// cleanup registers a function that runs at the end of the case. The last one registered runs first.
func (t *T) cleanup(f func()) {
	t.mu.Lock()
	t.cleanups = append(t.cleanups, f)
	t.mu.Unlock()
}

// key returns a key with the prefix of this case.
func (t *T) key(k string) []byte { return []byte(t.prefix + k) }

// end returns the range_end for all keys that begin with k.
func (t *T) end(k string) []byte { return []byte(clientv3.GetPrefixRangeEnd(t.prefix + k)) }

// newClient connects to the given endpoint, or to the first of the command line.
func (t *T) newClient(endpoint ...string) *clientv3.Client {
	if len(endpoint) == 0 {
		endpoint = t.endpoints[:1]
	}
	c, err := connect(endpoint)
	t.ok(err)
	t.cleanup(func() { c.Close() })
	return c
}

func connect(endpoints []string) (*clientv3.Client, error) { return clientv3.New(config(endpoints)) }

func config(endpoints []string) clientv3.Config {
	return clientv3.Config{
		Endpoints:   endpoints,
		DialTimeout: 3 * time.Second,
		DialOptions: []grpc.DialOption{
			grpc.WithBlock(),
			grpc.WithDefaultCallOptions(grpc.MaxCallRecvMsgSize(math.MaxInt32)),
		},
		LogConfig: &zap.Config{Level: zap.NewAtomicLevelAt(zap.PanicLevel), Encoding: "json"}, // the client logs every refused call
	}
}

// run executes one case and returns the failure, or "".
func run(c testCase, endpoints []string) string {
	ctx, cancel := context.WithTimeout(context.Background(), caseLimit)
	t := &T{ctx: ctx, endpoints: endpoints, prefix: fmt.Sprintf("conformance/%08x/%s/", rand.Uint32(), c.name)}
	result := make(chan string, 1)
	go func() {
		defer func() {
			r := recover()
			if f, failed := r.(failure); failed {
				result <- string(f)
			} else if r != nil {
				result <- fmt.Sprintf("the test program crashed on the answer: %v", r)
			} else {
				result <- ""
			}
		}()
		t.cli = t.newClient()
		conn := t.cli.ActiveConnection()
		t.kv, t.lease, t.watch = pb.NewKVClient(conn), pb.NewLeaseClient(conn), pb.NewWatchClient(conn)
		t.cleanup(func() { // delete all keys of the case
			ctx, cancel := context.WithTimeout(context.Background(), time.Second)
			t.kv.DeleteRange(ctx, &pb.DeleteRangeRequest{Key: t.key(""), RangeEnd: t.end("")})
			cancel()
		})
		c.run(t)
	}()
	var why string
	select {
	case why = <-result:
	case <-time.After(caseLimit + 500*time.Millisecond):
		why = fmt.Sprintf("not finished after %v", caseLimit)
	}
	done := make(chan struct{})
	go func() {
		t.mu.Lock()
		defer t.mu.Unlock()
		for i := len(t.cleanups) - 1; i >= 0; i-- {
			t.cleanups[i]()
		}
		close(done)
	}()
	select {
	case <-done:
	case <-time.After(2 * time.Second):
	}
	cancel()
	return why
}

// ping checks that the server responds at all.
func ping(endpoints []string) error {
	c, err := connect(endpoints[:1])
	if err != nil {
		return err
	}
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), 5*time.Second)
	defer cancel()
	_, err = c.Get(ctx, "conformance")
	return err
}

func main() {
	pattern := flag.String("run", "", "run only the cases whose name matches this regular expression")
	verbose := flag.Bool("v", false, "print the time that each case took")
	flag.Usage = func() {
		fmt.Fprintln(os.Stderr, "usage: conformance [-run REGEXP] [-v] ENDPOINT[,ENDPOINT...]")
		flag.PrintDefaults()
	}
	flag.Parse()
	selected, err := regexp.Compile(*pattern)
	if flag.NArg() != 1 || err != nil {
		flag.Usage()
		os.Exit(2)
	}
	endpoints := strings.Split(flag.Arg(0), ",")
	rand.Seed(time.Now().UnixNano())
	if err := ping(endpoints); err != nil {
		fmt.Fprintf(os.Stderr, "conformance: no answer from %v: %v\n", endpoints, err)
		os.Exit(2)
	}

	var mu sync.Mutex // guards the output and the counts
	passed, failed := 0, 0
	finish := func() {
		fmt.Printf("%d passed, %d failed\n", passed, failed)
		if failed > 0 {
			os.Exit(1)
		}
		os.Exit(0)
	}
	time.AfterFunc(runLimit, func() {
		mu.Lock()
		failed++
		fmt.Printf("FAIL conformance: not finished after %v\n", runLimit)
		finish()
	})
	one := func(c testCase) {
		if !selected.MatchString(c.name) {
			return
		}
		start := time.Now()
		why := run(c, endpoints)
		var gone error
		if why != "" {
			gone = ping(endpoints)
		}
		mu.Lock()
		defer mu.Unlock()
		note := ""
		if *verbose {
			note = fmt.Sprintf(" (%d ms)", time.Since(start).Milliseconds())
		}
		if why == "" {
			passed++
			fmt.Printf("ok %s%s\n", c.name, note)
		} else {
			failed++
			fmt.Printf("FAIL %s: %s%s\n", c.name, why, note)
		}
		if gone != nil {
			fmt.Printf("FAIL conformance: the server no longer answers (%v), so the remaining cases do not run\n", gone)
			finish()
		}
	}
	for _, c := range cases {
		one(c)
	}
	if len(endpoints) > 1 {
		for _, c := range clusterCases {
			one(c)
		}
	}
	var wg sync.WaitGroup
	for _, c := range slowCases {
		wg.Add(1)
		go func(c testCase) {
			defer wg.Done()
			one(c)
		}(c)
	}
	wg.Wait()
	mu.Lock()
	finish()
}
