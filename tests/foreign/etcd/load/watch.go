package main

import (
	"context"
	"encoding/binary"
	"fmt"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	writers          = 8
	watchConnections = 4
)

// write puts values that begin with the current time, until the context ends.
func write(ctx context.Context, c *clientv3.Client, key string) error {
	value := make([]byte, max(*size, 8))
	for ctx.Err() == nil {
		binary.LittleEndian.PutUint64(value, uint64(time.Now().UnixNano()))
		if _, err := c.Put(ctx, key, string(value)); err != nil && ctx.Err() == nil {
			return err
		}
	}
	return nil
}

// read returns the time of each event in microseconds, from before its write was sent.
func read(ctx context.Context, events clientv3.WatchChan) (times []int64, err error) {
	for r := range events {
		if ctx.Err() != nil {
			break
		}
		if err := r.Err(); err != nil {
			return nil, err
		}
		now := time.Now().UnixNano()
		for _, e := range r.Events {
			times = append(times, (now-int64(binary.LittleEndian.Uint64(e.Kv.Value)))/1000)
		}
	}
	return times, nil
}

// watch lets all clients watch the same keys, while other connections write them as fast as possible.
func watch(endpoints []string) (any, error) {
	links, err := connectAll(1+watchConnections, endpoints)
	if err != nil {
		return nil, err
	}
	until, cancel := context.WithCancel(context.Background())
	defer cancel()
	group, ctx := errgroup.WithContext(until)
	var all []int64
	var mutex sync.Mutex
	watched := *prefix + "watched/"
	for i := range *clients {
		c := links[1+i%watchConnections]
		events := c.Watch(clientv3.WithRequireLeader(ctx), watched, clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		if created := <-events; created.Err() != nil {
			return nil, created.Err()
		}
		group.Go(func() error {
			times, err := read(ctx, events)
			mutex.Lock()
			defer mutex.Unlock()
			all = append(all, times...)
			return err
		})
	}
	start := time.Now()
	for i := range writers {
		group.Go(func() error { return write(ctx, links[0], fmt.Sprint(watched, i)) })
	}
	select {
	case <-ctx.Done(): // a client has failed
	case <-time.After(time.Duration(*seconds * float64(time.Second))):
	}
	took := time.Since(start)
	cancel()
	if err := group.Wait(); err != nil {
		return nil, err
	}
	return summary(all, took)
}
