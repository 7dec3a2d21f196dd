package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"golang.org/x/sync/errgroup"

	clientv3 "go.etcd.io/etcd/client/v3"
)

const (
	requestPause = 10 * time.Millisecond // of each client, after a response
	probePause   = 10 * time.Millisecond // between the writes that measure the failover
	keysAtOnce   = 8
	keyTime      = time.Second // then clients use new keys, because long histories of a key are slow to check
)

// killed is the result for one leader. Times are in milliseconds after its death.
type killed struct {
	At     string  `json:"at"`        // time of the kill, to find it in the logs of the nodes
	Next   float64 `json:"next_ms"`   // first response to a write that was sent after the kill
	Waited float64 `json:"waited_ms"` // response to the write that was sent immediately after the kill
}

type survived struct {
	Answered     int `json:"answered"`
	Unknown      int `json:"unknown"` // writes without a response
	Acknowledged int `json:"acknowledged"`
	Lost         int `json:"lost"`
}

// failover reads a line "PID ENDPOINT" for each leader to kill. It kills the process, sends writes to the endpoint,
// which belongs to another node, and prints the result as a line of JSON. Meanwhile clients use all endpoints. After
// the last line, every key is read again.
func failover(endpoints []string) (any, error) {
	h, err := newHistory(*path)
	if err != nil {
		return nil, err
	}
	links, err := connectAll(*clients, endpoints)
	if err != nil {
		return nil, err
	}
	stop, start := make(chan struct{}), time.Now()
	var users sync.WaitGroup
	for _, c := range links {
		users.Go(func() { h.use(c, start, stop) })
	}
	for err == nil {
		var pid int
		var endpoint string
		if n, _ := fmt.Scanln(&pid, &endpoint); n != 2 {
			break
		}
		err = h.kill(pid, endpoint)
	}
	if err != nil {
		return nil, err
	}
	close(stop)
	users.Wait()
	if err = errors.Join(h.readAll(endpoints), h.close()); err != nil {
		return nil, err
	}
	lost, err := h.lost(links[0])
	return survived{h.answered, h.unknown, len(h.acked), lost}, err
}

// use alternates randomly between writes and reads until stop is closed.
func (h *history) use(c *clientv3.Client, start time.Time, stop <-chan struct{}) {
	process := h.process()
	for {
		select {
		case <-stop:
			return
		case <-time.After(requestPause):
		}
		key := fmt.Sprintf("%s%d/%d", *prefix, time.Since(start)/keyTime, rand.IntN(keysAtOnce))
		// Ignore errors, because requests to a node that ends may fail. The history contains them.
		if rand.IntN(2) == 0 {
			_ = h.put(c, process, key)
		} else {
			_ = h.get(c, process, key)
		}
	}
}

// kill ends a process, and then starts a write every few milliseconds until one succeeds.
func (h *history) kill(pid int, endpoint string) error {
	c, err := connect(endpoint)
	if err != nil {
		return err
	}
	defer c.Close()
	if err := h.write(c); err != nil {
		return err
	}
	var probes errgroup.Group
	var first, next atomic.Int64 // time of the response in nanoseconds after the kill
	start := time.Now()
	probe := func(answered *atomic.Int64) {
		probes.Go(func() error {
			err := h.write(c)
			answered.Store(int64(time.Since(start)))
			next.CompareAndSwap(0, int64(time.Since(start)))
			return err
		})
	}
	if err := syscall.Kill(pid, syscall.SIGKILL); err != nil {
		return err
	}
	for probe(&first); next.Load() == 0; probe(new(atomic.Int64)) {
		time.Sleep(probePause)
	}
	if err := probes.Wait(); err != nil {
		return err
	}
	return json.NewEncoder(os.Stdout).Encode(killed{
		start.UTC().Format("15:04:05.000"), float64(next.Load()) / 1e6, float64(first.Load()) / 1e6,
	})
}

// write puts a new key, and retries until a put is acknowledged.
func (h *history) write(c *clientv3.Client) error {
	var err error
	for start := time.Now(); time.Since(start) < patience; time.Sleep(time.Millisecond) {
		process := h.process()
		if err = h.put(c, process, fmt.Sprint(*prefix, "probe/", process)); err == nil {
			return nil
		}
	}
	return fmt.Errorf("nobody can write any more: %w", err)
}

// readAll reads every key at every endpoint.
func (h *history) readAll(endpoints []string) error {
	group := errgroup.Group{}
	for _, endpoint := range endpoints {
		group.Go(func() error {
			c, err := connect(endpoint)
			if err != nil {
				return err
			}
			defer c.Close()
			process := h.process()
			for key := range h.keys {
				if err := h.get(c, process, key); err != nil {
					return err
				}
			}
			return nil
		})
	}
	return group.Wait()
}
