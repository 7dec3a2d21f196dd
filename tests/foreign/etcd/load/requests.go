package main

import (
	"context"
	"fmt"
	"math/rand/v2"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
)

// kind prepares a client for one kind of load. The returned function sends one request for a key.
type kind func(ctx context.Context, c *clientv3.Client) (func(key string) error, error)

var kinds = map[string]kind{
	"put": func(ctx context.Context, c *clientv3.Client) (func(key string) error, error) {
		value := strings.Repeat("v", *size)
		return func(key string) error {
			_, err := c.Put(ctx, key, value)
			return err
		}, nil
	},
	"range": readKey(),
	"local": readKey(clientv3.WithSerializable()),
	// Transactions that alternately read and write.
	"txn": func(ctx context.Context, c *clientv3.Client) (func(key string) error, error) {
		value, isWrite := strings.Repeat("v", *size), false
		return func(key string) error {
			op := clientv3.OpGet(key)
			if isWrite = !isWrite; isWrite {
				op = clientv3.OpPut(key, value)
			}
			_, err := c.Txn(ctx).Then(op).Commit()
			return err
		}, nil
	},
	"keepalive": func(ctx context.Context, c *clientv3.Client) (func(key string) error, error) {
		lease, err := c.Grant(ctx, 600)
		return func(string) error {
			_, err := c.KeepAliveOnce(ctx, lease.ID)
			return err
		}, err
	},
	// Software transactions that read and write a key. They are repeated if another client writes the key in between.
	"stm": func(ctx context.Context, c *clientv3.Client) (func(key string) error, error) {
		value := strings.Repeat("v", *size)
		return func(key string) error {
			_, err := concurrency.NewSTM(c, func(s concurrency.STM) error {
				s.Get(key)
				s.Put(key, value)
				return nil
			}, concurrency.WithAbortContext(ctx))
			return err
		}, nil
	},
}

// readKey returns the kind of load that reads one key with these options.
func readKey(options ...clientv3.OpOption) kind {
	return func(ctx context.Context, c *clientv3.Client) (func(key string) error, error) {
		return func(key string) error {
			r, err := c.Get(ctx, key, options...)
			if err == nil && len(r.Kvs) != 1 {
				err = fmt.Errorf("%d keys were read, not 1", len(r.Kvs))
			}
			return err
		}, nil
	}
}

// request measures one kind of request to servers of etcd's API.
func request(begin kind, endpoints []string) (any, error) {
	links, err := connectAll(min(*clients, connections), endpoints)
	if err != nil {
		return nil, err
	}
	return run(func(ctx context.Context, i int) (func(key string) error, error) {
		return begin(ctx, links[i%len(links)])
	})
}

// run runs all clients concurrently. Each sends its next request as soon as it gets a response. begin prepares client i,
// and returns the function that sends one request for a key.
func run(begin func(ctx context.Context, i int) (func(key string) error, error)) (any, error) {
	group, ctx := errgroup.WithContext(context.Background())
	asks := make([]func(string) error, *clients)
	for i := range asks {
		var err error
		if asks[i], err = begin(ctx, i); err != nil {
			return nil, err
		}
	}
	var all []int64
	var mutex sync.Mutex
	var asked atomic.Int64 // number of requests of all clients
	start := time.Now()
	next := func() (number int, isOver bool) {
		number = int(asked.Add(1)) - 1
		if *once {
			return number, number >= *keys
		}
		return rand.IntN(*keys), time.Since(start).Seconds() > *seconds
	}
	for _, ask := range asks {
		group.Go(func() error {
			var times []int64
			for number, isOver := next(); !isOver; number, isOver = next() {
				began := time.Now()
				if err := ask(fmt.Sprint(*prefix, number)); err != nil {
					return err
				}
				times = append(times, time.Since(began).Microseconds())
			}
			mutex.Lock()
			defer mutex.Unlock()
			all = append(all, times...)
			return nil
		})
	}
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return summary(all, time.Since(start))
}
