package main

import (
	"bufio"
	"context"
	"fmt"
	"os"
	"sync"
	"time"

	clientv3 "go.etcd.io/etcd/client/v3"
)

// Time limit of a request.
const patience = 30 * time.Second

// history records requests and responses in the order of time. The file has the format of tests/lib/history_file.h.
type history struct {
	mutex     sync.Mutex
	file      *os.File
	lines     *bufio.Writer
	processes int
	values    int
	answered  int
	unknown   int
	acked     []ackedWrite
	keys      map[string]bool
}

type ackedWrite struct {
	revision   int64
	key, value string
}

func newHistory(path string) (*history, error) {
	file, err := os.Create(path)
	return &history{file: file, lines: bufio.NewWriter(file), keys: map[string]bool{}}, err
}

func (h *history) close() error {
	if err := h.lines.Flush(); err != nil {
		return err
	}
	return h.file.Close()
}

// process returns a new process number. A process has one request at a time.
func (h *history) process() int {
	h.mutex.Lock()
	defer h.mutex.Unlock()
	h.processes++
	return h.processes
}

func (h *history) put(c *clientv3.Client, process int, key string) error {
	h.mutex.Lock()
	h.values++
	value := fmt.Sprint("v", h.values)
	h.keys[key] = true
	fmt.Fprintln(h.lines, process, "invoke put", key, value)
	h.mutex.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	r, err := c.Put(ctx, key, value)

	h.mutex.Lock()
	defer h.mutex.Unlock()
	if err != nil {
		h.unknown++
		fmt.Fprintln(h.lines, process, "info")
		return err
	}
	h.answered++
	h.acked = append(h.acked, ackedWrite{r.Header.Revision, key, value})
	fmt.Fprintln(h.lines, process, "ok put")
	return nil
}

func (h *history) get(c *clientv3.Client, process int, key string) error {
	h.mutex.Lock()
	fmt.Fprintln(h.lines, process, "invoke get", key)
	h.mutex.Unlock()

	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	r, err := c.Get(ctx, key)

	h.mutex.Lock()
	defer h.mutex.Unlock()
	switch {
	case err != nil:
		fmt.Fprintln(h.lines, process, "fail")
		return err
	case len(r.Kvs) == 0:
		fmt.Fprintln(h.lines, process, "ok get nil")
	default:
		fmt.Fprintln(h.lines, process, "ok get", string(r.Kvs[0].Value))
	}
	h.answered++
	return nil
}

// lost counts the acknowledged writes that are missing in a watch from the first revision on.
func (h *history) lost(c *clientv3.Client) (int, error) {
	last, missing := int64(0), map[ackedWrite]bool{}
	for _, w := range h.acked {
		last, missing[w] = max(last, w.revision), true
	}
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	for r := range c.Watch(ctx, *prefix, clientv3.WithPrefix(), clientv3.WithRev(1)) {
		if err := r.Err(); err != nil {
			return 0, err
		}
		for _, e := range r.Events {
			delete(missing, ackedWrite{e.Kv.ModRevision, string(e.Kv.Key), string(e.Kv.Value)})
			if e.Kv.ModRevision >= last {
				return len(missing), nil
			}
		}
	}
	return len(missing), fmt.Errorf("the watch did not come to revision %d", last)
}
