// Load puts load on servers of etcd's API with etcd's Go client, and measures it. With -store, it puts and reads keys of
// another server with the client library of that server.
//
//	load [flags] KIND ENDPOINT...
//
// The last line is JSON: the number of requests, and their times in microseconds. requests.go contains the kinds of requests,
// watch.go measures events, failover.go measures the failover after a leader's death, stores.go uses the other servers.
package main

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"slices"
	"time"

	"go.uber.org/zap"

	"go.etcd.io/etcd/client/pkg/v3/transport"
	clientv3 "go.etcd.io/etcd/client/v3"
)

var (
	clients = flag.Int("clients", 1, "that wait for an answer before they ask again")
	seconds = flag.Float64("seconds", 5, "how long")
	size    = flag.Int("bytes", 100, "of a value")
	prefix  = flag.String("prefix", "", "of the keys")
	keys    = flag.Int("keys", 1000, "so many of them, chosen at random; those that are read have to be there")
	once    = flag.Bool("once", false, "ask for each key once, however long that takes")
	server  = flag.String("store", "etcd", "whose API to use: etcd, consul, nats or zookeeper; all but etcd have only put and range")
	ca      = flag.String("ca", "", "`file` with the CA of the servers, if they use TLS")
	cert    = flag.String("cert", "", "`file` with the client's certificate, if the servers ask for one")
	certKey = flag.String("key", "", "`file` with the key of that certificate")
	path    = flag.String("history", "", "`file` for what the clients of failover were told")
)

// Maximum number of connections. The clients share them.
const connections = 100

// result is printed as JSON.
type result struct {
	Count   int     `json:"count"`
	Seconds float64 `json:"seconds"`
	P50     int64   `json:"p50"`
	P99     int64   `json:"p99"`
	P999    int64   `json:"p999"`
	Max     int64   `json:"max"`
}

func summary(times []int64, took time.Duration) (result, error) {
	if len(times) == 0 {
		return result{}, errors.New("nothing was answered")
	}
	slices.Sort(times)
	at := func(share float64) int64 { return times[int(share*float64(len(times)-1))] }
	return result{len(times), took.Seconds(), at(0.5), at(0.99), at(0.999), at(1)}, nil
}

func connect(endpoints ...string) (*clientv3.Client, error) {
	config := clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()}
	if *ca != "" {
		var err error
		files := transport.TLSInfo{TrustedCAFile: *ca, CertFile: *cert, KeyFile: *certKey}
		if config.TLS, err = files.ClientConfig(); err != nil {
			return nil, err
		}
	}
	return clientv3.New(config)
}

// connectAll opens n connections.
func connectAll(n int, endpoints []string) (all []*clientv3.Client, err error) {
	for range n {
		c, err := connect(endpoints...)
		if err != nil {
			return nil, err
		}
		all = append(all, c)
	}
	return all, nil
}

func measure(kind string, endpoints []string) (any, error) {
	if *server != "etcd" {
		return requestStore(*server, kind, endpoints[0])
	}
	switch kind {
	case "watch":
		return watch(endpoints)
	case "failover":
		return failover(endpoints)
	}
	begin, isKnown := kinds[kind]
	if !isKnown {
		return nil, fmt.Errorf("there is no load %q", kind)
	}
	return request(begin, endpoints)
}

func main() {
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "usage: load [flags] put|range|local|txn|keepalive|stm|watch|failover ENDPOINT...")
		flag.PrintDefaults()
	}
	flag.Parse()
	if flag.NArg() < 2 {
		flag.Usage()
		os.Exit(2)
	}
	r, err := measure(flag.Arg(0), flag.Args()[1:])
	if err == nil {
		err = json.NewEncoder(os.Stdout).Encode(r)
	}
	if err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
