package main

import (
	"context"
	"fmt"
	"sync"
	"sync/atomic"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
	"go.etcd.io/etcd/client/v3/concurrency"
	recipe "go.etcd.io/etcd/client/v3/experimental/recipes"
	"go.etcd.io/etcd/client/v3/leasing"
	"go.etcd.io/etcd/client/v3/mirror"
	"go.etcd.io/etcd/client/v3/namespace"
	"go.etcd.io/etcd/client/v3/ordering"
)

// Cases that use the API as programs do: the locks, elections, transactions, queues and caches of etcd's client.

// session makes a session (a lease that the client keeps alive) on a connection of its own.
func (t *T) session(opts ...concurrency.SessionOption) *concurrency.Session {
	s, err := concurrency.NewSession(t.newClient(), append([]concurrency.SessionOption{concurrency.WithTTL(10), concurrency.WithContext(t.ctx)}, opts...)...)
	t.ok(err)
	t.cleanup(func() { s.Close() })
	return s
}

// together runs f(0) to f(n-1) at the same time and ends the case on the first error.
func (t *T) together(n int, f func(i int) error) {
	errs := make(chan error, n)
	for i := 0; i < n; i++ {
		go func(i int) { errs <- f(i) }(i)
	}
	for i := 0; i < n; i++ {
		select {
		case err := <-errs:
			t.ok(err)
		case <-t.ctx.Done():
			t.fail("%d of %d clients did not finish", n-i, n)
		}
	}
}

// soon runs f with another client after 100 ms.
func (t *T) soon(f func(c *clientv3.Client)) {
	c := t.newClient()
	time.AfterFunc(100*time.Millisecond, func() { f(c) })
}

func init() {
	add("lock/one-owner-at-a-time", func(t *T) {
		var inside int32
		sessions := []*concurrency.Session{t.session(), t.session(), t.session(), t.session()}
		t.together(len(sessions), func(i int) error {
			m := concurrency.NewMutex(sessions[i], t.prefix+"lock")
			for j := 0; j < 8; j++ {
				if err := m.Lock(t.ctx); err != nil {
					return err
				}
				if atomic.AddInt32(&inside, 1) != 1 {
					return fmt.Errorf("two clients own the lock")
				}
				r, err := sessions[i].Client().Txn(t.ctx).If(m.IsOwner()).Then(clientv3.OpPut(t.prefix+"owner", fmt.Sprint(i))).Commit()
				if err != nil {
					return err
				}
				if !r.Succeeded {
					return fmt.Errorf("the owner's compare on its key failed")
				}
				atomic.AddInt32(&inside, -1)
				if err := m.Unlock(t.ctx); err != nil {
					return err
				}
			}
			return nil
		})
	})
	add("lock/given-up", func(t *T) {
		// A client that gives up waiting leaves the queue.
		a, b, c := concurrency.NewMutex(t.session(), t.prefix+"l"), concurrency.NewMutex(t.session(), t.prefix+"l"), concurrency.NewMutex(t.session(), t.prefix+"l")
		t.ok(a.Lock(t.ctx))
		ctx, cancel := context.WithTimeout(t.ctx, 100*time.Millisecond)
		defer cancel()
		t.want("error of the client that gave up", context.DeadlineExceeded, b.Lock(ctx))
		t.ok(a.Unlock(t.ctx))
		t.ok(c.Lock(t.ctx))
	})
	add("lock/freed-with-the-session", func(t *T) {
		s := t.session()
		t.ok(concurrency.NewMutex(s, t.prefix+"l").Lock(t.ctx))
		time.AfterFunc(100*time.Millisecond, func() { s.Close() }) // revokes the lease
		t.ok(concurrency.NewMutex(t.session(), t.prefix+"l").Lock(t.ctx))
	})
	addSlow("lock/freed-when-the-owner-dies", func(t *T) {
		s := t.session(concurrency.WithTTL(2))
		t.ok(concurrency.NewMutex(s, t.prefix+"l").Lock(t.ctx))
		s.Client().Close() // no more keep-alives
		t.ok(concurrency.NewMutex(t.session(), t.prefix+"l").Lock(t.ctx))
	})
	addSlow("lock/session-ends-with-its-lease", func(t *T) {
		s := t.session()
		_, err := t.cli.Revoke(t.ctx, s.Lease())
		t.ok(err)
		select {
		case <-s.Done():
		case <-t.ctx.Done():
			t.fail("the session does not notice that its lease was revoked")
		}
	})
	add("lock/readers-and-writers", func(t *T) {
		var readers, writers int32
		sessions := []*concurrency.Session{t.session(), t.session(), t.session()}
		t.together(len(sessions), func(i int) error {
			for j := 0; j < 4; j++ {
				l := recipe.NewRWMutex(sessions[i], t.prefix+"rw")
				if (i+j)%2 == 0 {
					if err := l.Lock(); err != nil {
						return err
					}
					if atomic.AddInt32(&writers, 1) != 1 || atomic.LoadInt32(&readers) != 0 {
						return fmt.Errorf("a writer is not alone")
					}
					atomic.AddInt32(&writers, -1)
					if err := l.Unlock(); err != nil {
						return err
					}
				} else {
					if err := l.RLock(); err != nil {
						return err
					}
					atomic.AddInt32(&readers, 1)
					if atomic.LoadInt32(&writers) != 0 {
						return fmt.Errorf("a reader beside a writer")
					}
					atomic.AddInt32(&readers, -1)
					if err := l.RUnlock(); err != nil {
						return err
					}
				}
			}
			return nil
		})
	})
	add("election/candidates-in-turn", func(t *T) {
		var leaders int32
		sessions := []*concurrency.Session{t.session(), t.session(), t.session()}
		t.together(len(sessions), func(i int) error {
			e := concurrency.NewElection(sessions[i], t.prefix+"e")
			if err := e.Campaign(t.ctx, fmt.Sprint(i)); err != nil {
				return err
			}
			if atomic.AddInt32(&leaders, 1) != 1 {
				return fmt.Errorf("two leaders")
			}
			if err := e.Proclaim(t.ctx, fmt.Sprint(i, " again")); err != nil {
				return err
			}
			r, err := e.Leader(t.ctx)
			if err != nil {
				return err
			}
			if got := string(r.Kvs[0].Value); got != fmt.Sprint(i, " again") {
				return fmt.Errorf("leader's value: want %d again, got %s", i, got)
			}
			atomic.AddInt32(&leaders, -1)
			return e.Resign(t.ctx)
		})
		_, err := concurrency.NewElection(sessions[0], t.prefix+"e").Leader(t.ctx)
		t.want("error without a leader", concurrency.ErrElectionNoLeader, err)
	})
	add("election/observer", func(t *T) {
		o := concurrency.NewElection(t.session(), t.prefix+"e").Observe(t.ctx)
		next := func(want string) {
			select {
			case r, open := <-o:
				if !open {
					t.fail("the observer's channel is closed")
				}
				t.want("value that the observer sees", want, string(r.Kvs[0].Value))
			case <-t.ctx.Done():
				t.fail("the observer does not see %q", want)
			}
		}
		a := concurrency.NewElection(t.session(), t.prefix+"e")
		t.ok(a.Campaign(t.ctx, "a1"))
		next("a1")
		t.ok(a.Proclaim(t.ctx, "a2"))
		next("a2")
		t.ok(a.Resign(t.ctx))
		b := concurrency.NewElection(t.session(), t.prefix+"e")
		t.ok(b.Campaign(t.ctx, "b1"))
		next("b1")
	})
	for name, level := range map[string]concurrency.Isolation{"serializable-snapshot": concurrency.SerializableSnapshot,
		"serializable": concurrency.Serializable, "repeatable-reads": concurrency.RepeatableReads} {
		level := level
		add("stm/"+name, func(t *T) {
			// Clients transfer money between accounts. The sum must not change.
			const accounts, start = 5, 100
			for i := 0; i < accounts; i++ {
				t.put(fmt.Sprint("a", i), fmt.Sprint(start))
			}
			clients := []*clientv3.Client{t.newClient(), t.newClient(), t.newClient()}
			t.together(len(clients), func(i int) error {
				for j := 0; j < 10; j++ {
					from, to := t.prefix+fmt.Sprint("a", (i+j)%accounts), t.prefix+fmt.Sprint("a", (i+2*j+1)%accounts)
					if from == to {
						continue
					}
					_, err := concurrency.NewSTM(clients[i], func(s concurrency.STM) error {
						a, b := 0, 0
						fmt.Sscan(s.Get(from), &a)
						fmt.Sscan(s.Get(to), &b)
						s.Put(from, fmt.Sprint(a-7))
						s.Put(to, fmt.Sprint(b+7))
						return nil
					}, concurrency.WithIsolation(level), concurrency.WithAbortContext(t.ctx))
					if err != nil {
						return err
					}
				}
				return nil
			})
			sum := 0
			for i := 0; i < accounts; i++ {
				n := 0
				fmt.Sscan(string(t.get(fmt.Sprint("a", i)).Value), &n)
				sum += n
			}
			t.want("sum of all accounts", accounts*start, sum)
		})
	}
	add("queue/first-in-first-out", func(t *T) {
		q := recipe.NewQueue(t.cli, t.prefix+"q")
		for _, v := range []string{"a", "b", "c"} {
			t.ok(q.Enqueue(v))
		}
		for _, want := range []string{"a", "b", "c"} {
			got, err := q.Dequeue()
			t.ok(err)
			t.want("item", want, got)
		}
		t.soon(func(c *clientv3.Client) { recipe.NewQueue(c, t.prefix+"q").Enqueue("late") })
		got, err := q.Dequeue() // blocks until there is an item
		t.ok(err)
		t.want("item", "late", got)
	})
	add("queue/several-consumers", func(t *T) {
		const items = 20
		for i := 0; i < items; i++ {
			t.ok(recipe.NewQueue(t.cli, t.prefix+"q").Enqueue(fmt.Sprint(i)))
		}
		var mu sync.Mutex
		seen := map[string]bool{}
		clients := []*clientv3.Client{t.newClient(), t.newClient(), t.newClient(), t.newClient()}
		t.together(len(clients), func(i int) error {
			q := recipe.NewQueue(clients[i], t.prefix+"q")
			for j := 0; j < items/len(clients); j++ {
				v, err := q.Dequeue()
				if err != nil {
					return err
				}
				mu.Lock()
				if seen[v] {
					err = fmt.Errorf("item %s was taken twice", v)
				}
				seen[v] = true
				mu.Unlock()
				if err != nil {
					return err
				}
			}
			return nil
		})
	})
	add("queue/priorities", func(t *T) {
		t.cleanup(func() { t.cli.Delete(t.ctx, "__"+t.prefix, clientv3.WithPrefix()) }) // this recipe also writes keys there
		q := recipe.NewPriorityQueue(t.cli, t.prefix+"q")
		t.ok(q.Enqueue("low", 5))
		t.ok(q.Enqueue("high", 1))
		t.ok(q.Enqueue("middle", 3))
		for _, want := range []string{"high", "middle", "low"} {
			got, err := q.Dequeue()
			t.ok(err)
			t.want("item", want, got)
		}
	})
	add("barrier/released", func(t *T) {
		// This recipe reads the key and then watches from header.revision on, where it expects the put of Hold. So it
		// hangs if header.revision is ahead of the last write, but also if another client writes in between. That is
		// why this case retries.
		for try := 0; try < 8; try++ {
			c := t.newClient()
			b := recipe.NewBarrier(c, t.prefix+fmt.Sprint("b", try))
			t.ok(b.Hold())
			done := make(chan error, 1)
			go func() { done <- b.Wait() }()
			time.Sleep(50 * time.Millisecond)
			if len(done) > 0 {
				t.fail("Wait returned before the barrier was released")
			}
			t.ok(recipe.NewBarrier(t.cli, t.prefix+fmt.Sprint("b", try)).Release())
			select {
			case err := <-done:
				t.ok(err)
				t.ok(b.Wait()) // not held: returns at once
				return
			case <-time.After(500 * time.Millisecond):
				c.Close()
			}
		}
		before := t.revision()
		time.Sleep(50 * time.Millisecond)
		if t.revision() == before {
			t.fail("want Wait to return after the barrier was released, but it hangs")
		}
	})
	add("barrier/enter-and-leave-together", func(t *T) {
		var entered, left int32
		sessions := []*concurrency.Session{t.session(), t.session(), t.session()}
		t.together(len(sessions), func(i int) error {
			b := recipe.NewDoubleBarrier(sessions[i], t.prefix+"b", len(sessions))
			atomic.AddInt32(&entered, 1)
			if err := b.Enter(); err != nil {
				return err
			}
			if atomic.LoadInt32(&entered) != 3 {
				return fmt.Errorf("a client entered before all were there")
			}
			atomic.AddInt32(&left, 1)
			if err := b.Leave(); err != nil {
				return err
			}
			if atomic.LoadInt32(&left) != 3 {
				return fmt.Errorf("a client left before all were ready")
			}
			return nil
		})
	})
	add("cache/leasing", func(t *T) {
		// Two clients cache keys. Each write first takes the cache lease of the key from the other client.
		a, closeA, err := leasing.NewKV(t.newClient(), t.prefix+"leases/")
		t.ok(err)
		defer closeA()
		b, closeB, err := leasing.NewKV(t.newClient(), t.prefix+"leases/")
		t.ok(err)
		defer closeB()
		k := t.prefix + "k"
		for i := 0; i < 3; i++ {
			for _, writer := range []clientv3.KV{a, b} {
				p, err := writer.Put(t.ctx, k, fmt.Sprint(i))
				t.ok(err)
				for _, reader := range []clientv3.KV{a, b, t.cli} {
					g, err := reader.Get(t.ctx, k)
					t.ok(err)
					t.want("value and mod_revision", fmt.Sprint(i, " ", p.Header.Revision), fmt.Sprint(string(g.Kvs[0].Value), " ", g.Kvs[0].ModRevision))
				}
			}
		}
		_, err = a.Delete(t.ctx, k)
		t.ok(err)
		g, err := b.Get(t.ctx, k)
		t.ok(err)
		t.want("keys after the deletion", 0, len(g.Kvs))
	})
	add("cache/revisions-do-not-go-back", func(t *T) {
		violation := func(clientv3.Op, clientv3.OpResponse, int64) error {
			return fmt.Errorf("an answer is older than the one before")
		}
		kv := ordering.NewKV(t.cli.KV, violation)
		for i := 0; i < 20; i++ {
			t.put("k", fmt.Sprint(i))
			_, err := kv.Get(t.ctx, t.prefix+"k")
			t.ok(err)
			_, err = kv.Txn(t.ctx).Then(clientv3.OpGet(t.prefix + "k")).Commit()
			t.ok(err)
		}
	})
	add("mirror/copy-and-follow", func(t *T) {
		for i := 0; i < 10; i++ {
			t.put(fmt.Sprint("k", i), "x")
		}
		s := mirror.NewSyncer(t.cli, t.prefix, 0)
		pages, errs := s.SyncBase(t.ctx)
		n := 0
		for r := range pages {
			n += len(r.Kvs)
		}
		t.ok(<-errs)
		t.want("number of keys copied", 10, n)
		updates := s.SyncUpdates(t.ctx)
		t.put("k10", "y")
		r := <-updates
		if len(r.Events) != 1 || string(r.Events[0].Kv.Value) != "y" {
			t.fail("want PUT k10=y, got %v", r)
		}
	})
	add("namespace/prefixed-client", func(t *T) {
		kv := namespace.NewKV(t.cli.KV, t.prefix)
		w := namespace.NewWatcher(t.cli.Watcher, t.prefix).Watch(t.ctx, "a", clientv3.WithPrefix(), clientv3.WithCreatedNotify())
		<-w
		_, err := kv.Txn(t.ctx).If(clientv3.Compare(clientv3.Version("a"), "=", 0)).Then(clientv3.OpPut("a", "1"), clientv3.OpGet("a")).Commit()
		t.ok(err)
		g, err := kv.Get(t.ctx, "a", clientv3.WithFromKey())
		t.ok(err)
		if len(g.Kvs) != 1 || string(g.Kvs[0].Key) != "a" {
			t.fail("want only the key a, got %v", g.Kvs)
		}
		r := <-w
		t.want("key of the event", "a", string(r.Events[0].Kv.Key))
	})
}
