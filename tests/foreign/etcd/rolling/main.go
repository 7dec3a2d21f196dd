// Rolling uses a cluster while its members are restarted, and reports each error that a program would see.
//
//	rolling [flags] ENDPOINT...
//
// The clients have the defaults of etcd's Go client, and connect to all endpoints. They write, watch, and keep leases alive
// until the standard input ends. The last line is JSON with the number of writes, events and responses for leases. The exit
// status is 1 if an error occurred.
package main

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"io"
	"os"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
	"go.uber.org/zap"
)

const (
	prefix       = "rolling/"
	pause        = 10 * time.Millisecond // between the writes of a writer
	stuck        = 30 * time.Second      // a call that takes longer is an error
	maxErrors    = 20                    // number of errors that are printed
	perConn      = 4                     // number of writers that share a connection
	leaseSeconds = 10
)

var (
	writers = flag.Int("writers", 40, "number of writers")
	leases  = flag.Int("leases", 10, "number of leases")
	ca      = flag.String("ca", "", "`file` with the CA of the members")
	user    = flag.String("user", "", "`NAME:PASSWORD`")
)

// run is the state that all clients share.
type run struct {
	endpoints []string
	isOver    atomic.Bool

	writes, events, renewals, errors atomic.Int64
}

// report prints an error of a client, with the time, so that it can be found in the logs of the members.
func (r *run) report(format string, args ...any) {
	if r.errors.Add(1) <= maxErrors {
		fmt.Println(time.Now().UTC().Format("15:04:05.000"), fmt.Sprintf(format, args...))
	}
}

func (r *run) connect() (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: r.endpoints, Logger: zap.NewNop()}
	config.Username, config.Password, _ = strings.Cut(*user, ":")
	if *ca != "" {
		var err error
		if config.TLS, err = (transport.TLSInfo{TrustedCAFile: *ca}).ClientConfig(); err != nil {
			return nil, err
		}
	}
	return clientv3.New(config)
}

// start starts all clients. They add themselves to `all`, and end when r.isOver is set.
func (r *run) start(ctx context.Context, all *sync.WaitGroup) error {
	var c *clientv3.Client
	for i := range *writers {
		if i%perConn == 0 {
			var err error
			if c, err = r.connect(); err != nil {
				return err
			}
		}
		w, err := newWriter(ctx, r, c, fmt.Sprintf("%s%d", prefix, i))
		if err != nil {
			return err
		}
		all.Go(w.write)
		all.Go(w.watch)
	}
	for i := range *leases {
		l, err := newLease(ctx, r, c, fmt.Sprintf("%sleased/%d", prefix, i))
		if err != nil {
			return err
		}
		all.Go(l.keep)
	}
	return nil
}

func main() {
	flag.Parse()
	r := &run{endpoints: flag.Args()}
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	var all sync.WaitGroup
	if err := r.start(ctx, &all); err != nil {
		fmt.Println("the clients cannot start:", err)
		os.Exit(2)
	}
	fmt.Println("started")
	_, _ = io.Copy(io.Discard, os.Stdin)
	r.isOver.Store(true)
	all.Wait()
	_ = json.NewEncoder(os.Stdout).Encode(map[string]int64{"writes": r.writes.Load(), "events": r.events.Load(),
		"renewals": r.renewals.Load(), "errors": r.errors.Load()})
	if r.errors.Load() > 0 {
		os.Exit(1)
	}
}
