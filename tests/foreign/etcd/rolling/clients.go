package main

import (
	"context"
	"strconv"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// writer writes the numbers 1, 2, 3, ... to a key that no other client writes. The version of the key is the number of
// writes, so a write that is lost or executed twice is found.
type writer struct {
	r      *run
	c      *clientv3.Client
	ctx    context.Context
	key    string
	events clientv3.WatchChan
	last   chan int64 // number of writes, sent after the last one
}

func newWriter(ctx context.Context, r *run, c *clientv3.Client, key string) (*writer, error) {
	if _, err := c.Delete(ctx, key); err != nil {
		return nil, err
	}
	events := c.Watch(ctx, key, clientv3.WithCreatedNotify())
	if created := <-events; created.Err() != nil {
		return nil, created.Err()
	}
	return &writer{r, c, ctx, key, events, make(chan int64, 1)}, nil
}

// put writes the number n, alternately by a Put and by a transaction that requires the previous number.
func (w *writer) put(ctx context.Context, n int64) error {
	value := strconv.FormatInt(n, 10)
	if n%2 == 1 {
		r, err := w.c.Put(ctx, w.key, value, clientv3.WithPrevKV())
		if err == nil && n > 1 && r.PrevKv.GetVersion() != n-1 {
			w.r.report("put %s: version %d before write %d", w.key, r.PrevKv.GetVersion(), n)
		}
		return err
	}
	r, err := w.c.Txn(ctx).If(clientv3.Compare(clientv3.Version(w.key), "=", n-1)).Then(clientv3.OpPut(w.key, value)).Commit()
	if err == nil && !r.Succeeded {
		w.r.report("txn %s: another version before write %d", w.key, n)
	}
	return err
}

func (w *writer) write() {
	n := int64(0)
	for ; !w.r.isOver.Load(); time.Sleep(pause) {
		ctx, cancel := context.WithTimeout(w.ctx, stuck)
		begun := time.Now()
		if err := w.put(ctx, n+1); err != nil {
			w.r.report("write %d of %s: %v, after %v", n+1, w.key, err, time.Since(begun))
			cancel()
			break
		}
		n++
		w.r.writes.Add(1)
		r, err := w.c.Get(ctx, w.key)
		if err != nil {
			w.r.report("get %s: %v, after %v", w.key, err, time.Since(begun))
		} else if len(r.Kvs) != 1 || r.Kvs[0].Version != n {
			w.r.report("get %s: %v after write %d", w.key, r.Kvs, n)
		}
		cancel()
	}
	w.last <- n
}

// watch checks that each write is reported once, and in order.
func (w *writer) watch() {
	var seen, last int64 = 0, -1
	var late <-chan time.Time
	for seen != last {
		select {
		case last = <-w.last:
			late = time.After(stuck)
		case <-late:
			w.r.report("watch %s: %d of %d events", w.key, seen, last)
			return
		case r, isOpen := <-w.events:
			if !isOpen || r.Err() != nil {
				w.r.report("watch %s: ended after %d events: %v", w.key, seen, r.Err())
				return
			}
			for _, e := range r.Events {
				if seen++; e.Kv.Version != seen {
					w.r.report("watch %s: event of write %d instead of %d", w.key, e.Kv.Version, seen)
					return
				}
				w.r.events.Add(1)
			}
		}
	}
}

// lease is kept alive by the client library. Its key must remain.
type lease struct {
	r     *run
	c     *clientv3.Client
	ctx   context.Context
	key   string
	alive <-chan *clientv3.LeaseKeepAliveResponse
}

func newLease(ctx context.Context, r *run, c *clientv3.Client, key string) (*lease, error) {
	granted, err := c.Grant(ctx, leaseSeconds)
	if err != nil {
		return nil, err
	}
	if _, err := c.Put(ctx, key, "", clientv3.WithLease(granted.ID)); err != nil {
		return nil, err
	}
	alive, err := c.KeepAlive(ctx, granted.ID)
	return &lease{r, c, ctx, key, alive}, err
}

func (l *lease) keep() {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for !l.r.isOver.Load() {
		select {
		case _, isOpen := <-l.alive:
			if !isOpen {
				l.r.report("lease of %s: not kept alive", l.key)
				return
			}
			l.r.renewals.Add(1)
		case <-tick.C:
		}
	}
	r, err := l.c.Get(l.ctx, l.key)
	if err != nil || len(r.Kvs) != 1 {
		l.r.report("lease of %s: the key is gone: %v", l.key, err)
	}
}
