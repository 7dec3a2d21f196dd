package main

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log"

	"github.com/go-zookeeper/zk"
	consulapi "github.com/hashicorp/consul/api"
	natsgo "github.com/nats-io/nats.go"
	"github.com/nats-io/nats.go/jetstream"
)

// store is a connection to a server that has another API than etcd's. Each client has its own connection.
type store interface {
	// put returns after a majority of the servers has synced the value.
	put(ctx context.Context, key string, value []byte) error
	// get returns the newest value that the server can provide.
	get(ctx context.Context, key string) ([]byte, error)
}

var stores = map[string]func(ctx context.Context, endpoint string) (store, error){
	"consul":    openConsul,
	"nats":      openNATS,
	"zookeeper": openZooKeeper,
}

// requestStore measures put, or range, which reads one key.
func requestStore(name, kind, endpoint string) (any, error) {
	open, isKnown := stores[name]
	if !isKnown || kind != "put" && kind != "range" {
		return nil, fmt.Errorf("there is no load %q for %q", kind, name)
	}
	value := bytes.Repeat([]byte("v"), *size)
	return run(func(ctx context.Context, _ int) (func(key string) error, error) {
		s, err := open(ctx, endpoint)
		return func(key string) error {
			if kind == "put" {
				return s.put(ctx, key, value)
			}
			found, err := s.get(ctx, key)
			if err == nil && len(found) != *size {
				err = fmt.Errorf("%s has %d bytes, not %d", key, len(found), *size)
			}
			return err
		}, err
	})
}

type consul struct{ kv *consulapi.KV }

func openConsul(_ context.Context, endpoint string) (store, error) {
	c, err := consulapi.NewClient(&consulapi.Config{Address: endpoint})
	if err != nil {
		return nil, err
	}
	return consul{c.KV()}, nil
}

func (s consul) put(ctx context.Context, key string, value []byte) error {
	_, err := s.kv.Put(&consulapi.KVPair{Key: key, Value: value}, new(consulapi.WriteOptions).WithContext(ctx))
	return err
}

func (s consul) get(ctx context.Context, key string) ([]byte, error) {
	pair, _, err := s.kv.Get(key, (&consulapi.QueryOptions{RequireConsistent: true}).WithContext(ctx))
	if err != nil || pair == nil {
		return nil, err
	}
	return pair.Value, nil
}

type nats struct{ kv jetstream.KeyValue }

// Name of the bucket, and configuration of its stream. Without AllowDirect, only the leader of the stream answers reads.
const bucket = "load"

var bucketStream = jetstream.StreamConfig{
	Name:              "KV_" + bucket,
	Subjects:          []string{"$KV." + bucket + ".>"},
	MaxMsgsPerSubject: 1,
	Discard:           jetstream.DiscardNew,
	Replicas:          3,
	DenyDelete:        true,
	AllowRollup:       true,
}

func openNATS(ctx context.Context, endpoint string) (store, error) {
	c, err := natsgo.Connect(endpoint)
	if err != nil {
		return nil, err
	}
	js, err := jetstream.New(c)
	if err != nil {
		return nil, err
	}
	kv, err := js.KeyValue(ctx, bucket)
	if errors.Is(err, jetstream.ErrBucketNotFound) {
		if _, err = js.CreateStream(ctx, bucketStream); err == nil {
			kv, err = js.KeyValue(ctx, bucket)
		}
	}
	return nats{kv}, err
}

func (s nats) put(ctx context.Context, key string, value []byte) error {
	_, err := s.kv.Put(ctx, key, value)
	return err
}

func (s nats) get(ctx context.Context, key string) ([]byte, error) {
	entry, err := s.kv.Get(ctx, key)
	if err != nil {
		return nil, err
	}
	return entry.Value(), nil
}

type zookeeper struct{ c *zk.Conn }

func openZooKeeper(_ context.Context, endpoint string) (store, error) {
	c, events, err := zk.Connect([]string{endpoint}, patience, zk.WithLogger(log.New(io.Discard, "", 0)))
	if err != nil {
		return nil, err
	}
	for e := range events {
		if e.State == zk.StateHasSession {
			break
		}
	}
	return zookeeper{c}, nil
}

func (s zookeeper) put(_ context.Context, key string, value []byte) error {
	_, err := s.c.Set("/"+key, value, -1)
	if errors.Is(err, zk.ErrNoNode) {
		_, err = s.c.Create("/"+key, value, 0, zk.WorldACL(zk.PermAll))
	}
	return err
}

// get sends a sync first, because a server answers reads from its own state.
func (s zookeeper) get(_ context.Context, key string) ([]byte, error) {
	if _, err := s.c.Sync("/" + key); err != nil {
		return nil, err
	}
	value, _, err := s.c.Get("/" + key)
	return value, err
}
