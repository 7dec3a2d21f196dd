package main

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	"go.uber.org/zap"
	"golang.org/x/time/rate"

	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/identity"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
)

// history contains the requests and responses of clients, from the first revision of a cluster on.
type history struct {
	start     time.Time
	ids       identity.Provider
	clients   *client.ClientSet
	marker    *client.RecordingClient
	followers []*follower
	last      int64 // last revision of the history

	compactor *compactor
	lessee    *lessee
	stale     *staleReader
}

// follower watches all keys at one member, from the first revision to the last one.
type follower struct {
	member    *member
	client    *client.RecordingClient
	seen      atomic.Int64
	compacted atomic.Bool // before it had received all changes
}

func (f *follower) run(ctx context.Context) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	for ctx.Err() == nil {
		watch, open := f.client.Watch(ctx, "", f.seen.Load()+1, true, true, true), true
		for open {
			select {
			case r, more := <-watch:
				open = more
				if n := len(r.Events); n > 0 {
					f.seen.Store(r.Events[n-1].Kv.ModRevision)
				}
				if r.CompactRevision > f.seen.Load() {
					f.seen.Store(r.CompactRevision)
					f.compacted.Store(true)
				}
			case <-tick.C:
				_ = f.client.RequestProgress(ctx) // fails while there is no connection
			}
		}
	}
}

// begin waits until the cluster responds, and starts a watch at each member.
func begin(ctx context.Context, c *cluster) (h *history, err error) {
	ids, start := identity.NewIDProvider(), time.Now()
	h = &history{start: start, ids: ids, clients: client.NewSet(ids, start)}
	if h.marker, err = h.clients.NewClient(c.endpoints()); err != nil {
		return h, err
	}
	for err = ctx.Err(); err == nil; err = ctx.Err() {
		if _, err := h.marker.Get(ctx, "mark"); err == nil {
			break // the model needs a read of the empty store
		}
	}
	if err = errors.Join(err, h.settle(ctx)); err != nil {
		return h, err
	}
	for _, m := range c.members {
		f := &follower{member: m}
		if f.client, err = h.clients.NewClient([]string{url(m.clients)}); err != nil {
			return h, err
		}
		f.seen.Store(1)
		h.followers = append(h.followers, f)
		go f.run(ctx)
	}
	return h, errors.Join(h.addActors(c.endpoints()), h.settle(ctx))
}

func (h *history) addActors(endpoints []string) (err error) {
	h.compactor = &compactor{history: h}
	h.lessee = &lessee{history: h, ends: map[int64]time.Duration{}}
	h.stale = &staleReader{history: h, reads: model.NewAppendableHistory(h.ids)}
	if h.compactor.client, err = h.clients.NewClient(endpoints); err != nil {
		return err
	}
	if h.lessee.client, err = h.clients.NewClient(endpoints); err != nil {
		return err
	}
	if h.lessee.renewer, err = connect(endpoints...); err != nil {
		return err
	}
	for _, one := range endpoints {
		c, err := connect(one)
		if err != nil {
			return err
		}
		h.stale.clients = append(h.stale.clients, c)
	}
	return nil
}

// settle writes a key, and waits until all followers have received it.
func (h *history) settle(ctx context.Context) error {
	for written := false; !written; {
		answer, err := h.marker.Put(ctx, "mark", fmt.Sprint(h.ids.NewRequestID()))
		if written = err == nil; written {
			h.last = answer.Header.Revision
		} else if ctx.Err() != nil {
			return fmt.Errorf("no write succeeds: %w", err)
		}
	}
	for _, f := range h.followers {
		for ; f.seen.Load() < h.last; time.Sleep(10 * time.Millisecond) {
			if ctx.Err() != nil {
				return fmt.Errorf("the watch at member %x has revision %d, but not %d", f.member.id, f.seen.Load(), h.last)
			}
		}
	}
	return nil
}

// use starts clients that read, write, watch and compact. The returned function stops them.
func (h *history) use(ctx context.Context, kind traffic.Traffic, endpoints []string) (func(), error) {
	var wg sync.WaitGroup
	finish := make(chan struct{})
	limit := rate.NewLimiter(200, 200)
	keys, storage := traffic.NewKeyStore(10, "key"), traffic.NewKubernetesStorage()
	one := min(*clients, len(endpoints)) // number of clients that use only one member
	write := traffic.KeyValue{MemberClientCount: one, ClusterClientCount: *clients - one}
	watch := traffic.Watch{
		MemberClientCount: one, ClusterClientCount: *clients - one, RevisionOffsetRange: traffic.Range{Min: -20, Max: 100},
	}
	err := traffic.SimulateKeyValueTraffic(ctx, &wg, &write, endpoints, h.clients, kind, traffic.RunTrafficLoopParam{
		QPSLimiter: limit, IDs: h.ids, LeaseIDStorage: identity.NewLeaseIDStorage(), KeyStore: keys, Storage: storage,
		NonUniqueRequestConcurrencyLimiter: traffic.NewConcurrencyLimiter(3), Finish: finish,
	})
	for ctx.Err() == nil && h.newest() <= -watch.RevisionOffsetRange.Min {
		time.Sleep(10 * time.Millisecond) // a watch from a revision below 1 would be meaningless
	}
	err = errors.Join(err, traffic.SimulateWatchTraffic(ctx, &wg, &watch, endpoints, h.clients, kind, traffic.RunWatchLoopParam{
		Config: watch, QPSLimiter: limit, KeyStore: keys, Storage: storage, Finish: finish, Logger: zap.NewNop(),
	}))
	for _, a := range []actor{h.compactor, h.lessee, h.stale} {
		wg.Add(1)
		go func() {
			defer wg.Done()
			tick := time.NewTicker(50 * time.Millisecond)
			defer tick.Stop()
			for {
				select {
				case <-finish:
					return
				case <-tick.C:
					one, cancel := context.WithTimeout(ctx, traffic.RequestTimeout)
					a.act(one)
					cancel()
				}
			}
		}()
	}
	return func() { close(finish); wg.Wait() }, err
}

// judgeFollowers returns an error if a compaction ended a watch without a reason. This may happen to a client that was
// not connected, and at a member that received a snapshot. All other members must send changes to their watches
// although they are compacted later.
func (h *history) judgeFollowers() error {
	for _, f := range h.followers {
		if f.compacted.Load() && f.member.starts == 1 && f.member.snapshots() == 0 {
			return fmt.Errorf("a compaction ended the watch at member %x, which was there all the time", f.member.id)
		}
	}
	return nil
}

// newest returns the last revision that any follower has received.
func (h *history) newest() (revision int64) {
	for _, f := range h.followers {
		revision = max(revision, f.seen.Load())
	}
	return revision
}
