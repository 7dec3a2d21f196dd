package main

import (
	"context"
	"fmt"
	"math"
	"math/rand"
	"time"

	"github.com/google/go-cmp/cmp"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/tests/v3/robustness/client"
	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
)

// kinds contains the load of most clients of a round: kinds of etcd's own tests, and those of this file.
var kinds = []struct {
	name string
	traffic.Traffic
}{
	{"etcd", traffic.EtcdPutDeleteLease},
	{"hasty", hasty{traffic.EtcdPut}},
	{"kubernetes", traffic.Kubernetes},
	{"lists", longLists{traffic.EtcdPut}},
}

// hasty clients have such short timeouts that many writes are given up while they are executed. Writes with a condition
// are repeated until there is a response. Each attempt has another value, so that watches show which of them was
// executed.
type hasty struct{ traffic.Traffic }

func (hasty) RunKeyValueLoop(ctx context.Context, c *client.RecordingClient, p traffic.RunTrafficLoopParam) {
	for !isOver(ctx, p.Finish) {
		key := p.KeyStore.GetKey()
		if rand.Intn(4) > 0 {
			_, _ = briefly(ctx, func(one context.Context) (*clientv3.PutResponse, error) {
				return c.Put(one, key, fmt.Sprint(p.IDs.NewRequestID()))
			})
			continue
		}
		old, err := briefly(ctx, func(one context.Context) (*clientv3.GetResponse, error) { return c.Get(one, key) })
		if err != nil {
			continue
		}
		revision := int64(0)
		if len(old.Kvs) > 0 {
			revision = old.Kvs[0].ModRevision
		}
		for isOpen := true; isOpen && !isOver(ctx, p.Finish); isOpen = err != nil {
			_, err = briefly(ctx, func(one context.Context) (*clientv3.TxnResponse, error) {
				return c.Txn(one).If(clientv3.Compare(clientv3.ModRevision(key), "=", revision)).
					Then(clientv3.OpPut(key, fmt.Sprint(p.IDs.NewRequestID()))).Commit()
			})
		}
	}
}

// RunWatchLoop does nothing, because so many writes can only be checked in time if there are few watches.
func (hasty) RunWatchLoop(context.Context, *client.RecordingClient, traffic.RunWatchLoopParam) {}

func briefly[R any](ctx context.Context, request func(context.Context) (R, error)) (R, error) {
	one, cancel := context.WithTimeout(ctx, time.Duration(500+rand.Intn(3000))*time.Microsecond)
	defer cancel()
	return request(one)
}

func isOver(ctx context.Context, finish <-chan struct{}) bool {
	select {
	case <-ctx.Done():
	case <-finish:
	default:
		return false
	}
	return true
}

// longLists reads lists that take a member several turns of its event loop, while other clients write.
type longLists struct{ traffic.Traffic }

const (
	longKeys = 1200
	pageKeys = 400
)

func longKey(i int) string { return fmt.Sprintf("long%04d", i) }

func (longLists) RunKeyValueLoop(ctx context.Context, c *client.RecordingClient, p traffic.RunTrafficLoopParam) {
	value := func() string { return fmt.Sprint(p.IDs.NewRequestID()) }
	for !isOver(ctx, p.Finish) {
		one, cancel := context.WithTimeout(ctx, time.Second)
		switch rand.Intn(16) {
		case 0:
			many := []clientv3.Op{}
			for i, first := 0, rand.Intn(longKeys-100); i < 100; i++ {
				many = append(many, clientv3.OpPut(longKey(first+i), value()))
			}
			_, _ = c.Txn(one).Then(many...).Commit()
		case 1:
			_, _ = c.Range(one, "long", "lonh", 0, 0, false)
		case 2:
			revision := int64(0)
			for from, more := "long", true; more; {
				page, err := c.Range(one, from, "lonh", revision, pageKeys, false)
				if more = err == nil && page.More; more {
					revision, from = page.Header.Revision, string(page.Kvs[len(page.Kvs)-1].Key)+"\x00"
				}
			}
		default:
			_, _ = c.Put(one, longKey(rand.Intn(longKeys)), value())
		}
		cancel()
		_ = p.QPSLimiter.Wait(ctx)
	}
}

// actor is a special client that runs in every round.
type actor interface {
	act(ctx context.Context)
}

// compactor compacts old revisions, but only those that a follower has received, because the order of the writes is
// taken from there.
type compactor struct {
	history     *history
	client      *client.RecordingClient
	tried, done int64
}

func (c *compactor) act(ctx context.Context) {
	switch rand.Intn(20) {
	case 0:
		if c.done > 0 {
			_, _ = c.client.Compact(ctx, c.done) // already compacted
		}
	case 1:
		_, _ = c.client.Compact(ctx, math.MaxInt32) // in the future
	case 2, 3, 4, 5:
		// Never repeat a revision without a response, because the model assumes that a compaction without a response
		// was lost.
		if more := c.history.newest() - c.tried; more > 0 {
			c.tried += 1 + rand.Int63n(more)
			if _, err := c.client.Compact(ctx, c.tried); err == nil {
				c.done = c.tried
			}
		}
	}
}

// lessee attaches keys to leases, and renews the leases for a time.
type lessee struct {
	history *history
	client  *client.RecordingClient
	renewer *clientv3.Client
	lease   clientv3.LeaseID
	ends    map[int64]time.Duration // earliest end of each lease, since the start
}

func (l *lessee) act(ctx context.Context) {
	now, ttl := time.Since(l.history.start), int64(0)
	switch kind := rand.Intn(10); {
	case l.lease == 0 || kind == 0:
		if r, err := l.client.LeaseGrant(ctx, 1); err == nil {
			l.lease, ttl = r.ID, r.TTL
		}
	case kind < 4:
		if r, err := l.renewer.KeepAliveOnce(ctx, l.lease); err == nil {
			ttl = r.TTL
		}
	default:
		key, value := fmt.Sprint("lease", rand.Intn(3)), fmt.Sprint(l.history.ids.NewRequestID())
		_, _ = l.client.PutWithLease(ctx, key, value, int64(l.lease))
	}
	if ttl > 0 {
		l.ends[int64(l.lease)] = now + time.Duration(ttl)*time.Second
	}
}

// staleReader reads the local state of one member after the other, without asking the leader.
type staleReader struct {
	history *history
	clients []*clientv3.Client
	turn    int
	reads   *model.AppendableHistory // each recorded as a read of the revision in its response
}

const firstKey, lastKey = "!", "~" // range of all clients' keys

func (s *staleReader) act(ctx context.Context) {
	s.turn = (s.turn + 1) % len(s.clients)
	called := time.Since(s.history.start)
	r, err := s.clients[s.turn].Get(ctx, firstKey, clientv3.WithRange(lastKey), clientv3.WithSerializable())
	if err == nil {
		s.reads.AppendRange(firstKey, lastKey, r.Header.Revision, 0, false, called, time.Since(s.history.start), r, nil)
	}
}

// judge compares the reads with the state of the store at their revisions.
func (s *staleReader) judge(replay *model.EtcdReplay) error {
	for _, read := range s.reads.Operations() {
		request, got := read.Input.(model.EtcdRequest), read.Output.(model.MaybeEtcdResponse)
		state, err := replay.StateForRevision(request.Range.Revision)
		if err != nil {
			return err
		}
		if _, want := state.Step(request); !model.Match(want, got) {
			fmt.Println(cmp.Diff(want, got))
			return fmt.Errorf("a stale read of revision %d has another content", request.Range.Revision)
		}
	}
	return nil
}
