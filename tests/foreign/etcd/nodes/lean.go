// A client that sends the same requests as etcd's, with a fraction of its CPU time. At 13,000
// renewals per second etcd's client needs a whole core, which the members then lack.

package main

import (
	"bufio"
	"bytes"
	"encoding/binary"
	"errors"
	"io"
	"net"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	etcd "go.etcd.io/etcd/client/v3"
	"golang.org/x/net/http2"
	"golang.org/x/net/http2/hpack"
	"google.golang.org/grpc"
	"google.golang.org/protobuf/encoding/protowire"
	"google.golang.org/protobuf/proto"
)

const windowBytes = 1 << 30

var errLost = errors.New("no response")

// conn is a connection for calls of KV.Txn, each of which fits into one frame.
type conn struct {
	mu       sync.Mutex
	changed  *sync.Cond   // the window, the output or `isBroken` has changed
	out      bytes.Buffer // frames that are not sent yet
	framer   *http2.Framer
	head     bytes.Buffer
	encoder  *hpack.Encoder
	window   int
	stream   uint32
	calls    map[uint32]chan []byte
	isBroken bool
}

// serve runs a connection to `address`, which is in `place` until it breaks.
func serve(address string, place *atomic.Pointer[conn]) {
	socket, err := net.Dial("tcp", address)
	if err != nil {
		return
	}
	defer socket.Close()
	c := &conn{window: 65535, stream: 1, calls: map[uint32]chan []byte{}}
	c.changed, c.encoder = sync.NewCond(&c.mu), hpack.NewEncoder(&c.head)
	c.framer = http2.NewFramer(&c.out, bufio.NewReaderSize(socket, 1<<16))
	c.out.WriteString(http2.ClientPreface)
	c.framer.WriteSettings()
	c.framer.WriteWindowUpdate(0, windowBytes)
	go c.send(socket)
	for frame, err := c.framer.ReadFrame(); err == nil; frame, err = c.framer.ReadFrame() {
		c.take(frame)
		place.Store(c)
	}
	place.Store(nil)
	c.mu.Lock()
	defer c.mu.Unlock()
	c.isBroken = true
	for id := range c.calls {
		c.finish(id, nil)
	}
	c.changed.Broadcast()
}

func (c *conn) send(socket io.Writer) {
	for chunk := []byte{}; ; socket.Write(chunk) {
		c.mu.Lock()
		for c.out.Len() == 0 && !c.isBroken {
			c.changed.Wait()
		}
		chunk = append(chunk[:0], c.out.Next(c.out.Len())...)
		c.mu.Unlock()
		if len(chunk) == 0 {
			return
		}
	}
}

func (c *conn) finish(id uint32, response []byte) {
	if call := c.calls[id]; call != nil {
		delete(c.calls, id)
		call <- response
	}
}

// take processes a frame. A call that ends without a message has failed.
func (c *conn) take(frame http2.Frame) {
	c.mu.Lock()
	defer c.mu.Unlock()
	id := frame.Header().StreamID
	switch f := frame.(type) {
	case *http2.DataFrame:
		c.finish(id, bytes.Clone(f.Data()))
	case *http2.HeadersFrame:
		if f.StreamEnded() {
			c.finish(id, nil)
		}
	case *http2.RSTStreamFrame:
		c.finish(id, nil)
	case *http2.WindowUpdateFrame:
		if id == 0 {
			c.window += int(f.Increment)
			c.changed.Broadcast()
		}
	case *http2.SettingsFrame:
		if !f.IsAck() {
			c.framer.WriteSettingsAck()
			c.changed.Broadcast()
		}
	case *http2.PingFrame:
		c.framer.WritePing(true, f.Data)
		c.changed.Broadcast()
	}
}

// call sends a message, and returns the response without its prefix.
func (c *conn) call(message []byte) ([]byte, error) {
	body := append(binary.BigEndian.AppendUint32([]byte{0}, uint32(len(message))), message...)
	done := make(chan []byte, 1)
	c.mu.Lock()
	for c.window < len(body) && !c.isBroken {
		c.changed.Wait()
	}
	if c.isBroken {
		c.mu.Unlock()
		return nil, errLost
	}
	c.head.Reset()
	for _, f := range [][2]string{{":method", "POST"}, {":scheme", "http"},
		{":path", "/etcdserverpb.KV/Txn"}, {":authority", "etcd"},
		{"content-type", "application/grpc"}, {"te", "trailers"}} {
		c.encoder.WriteField(hpack.HeaderField{Name: f[0], Value: f[1]})
	}
	c.framer.WriteHeaders(http2.HeadersFrameParam{StreamID: c.stream,
		BlockFragment: c.head.Bytes(), EndHeaders: true})
	c.framer.WriteData(c.stream, true, body)
	c.calls[c.stream] = done
	c.stream += 2
	c.window -= len(body)
	c.changed.Broadcast()
	c.mu.Unlock()
	if response := <-done; len(response) > 5 {
		return response[5:], nil
	}
	return nil, errLost
}

// leanRenewer asks the connected members in turn, and redials each second.
func leanRenewer(urls []string) renewer {
	var turn atomic.Uint64
	conns := make([]atomic.Pointer[conn], len(urls))
	for i, url := range urls {
		go func() {
			for ; ; time.Sleep(time.Second) {
				serve(strings.TrimPrefix(url, "http://"), &conns[i])
			}
		}()
	}
	return func(key, value string, revision int64) (*pb.TxnResponse, error) {
		k := []byte(key)
		request, _ := proto.Marshal(&pb.TxnRequest{
			Compare: []*pb.Compare{{Key: k, Target: pb.Compare_MOD,
				TargetUnion: &pb.Compare_ModRevision{ModRevision: revision}}},
			Success: []*pb.RequestOp{{Request: &pb.RequestOp_RequestPut{
				RequestPut: &pb.PutRequest{Key: k, Value: []byte(value)}}}},
			Failure: []*pb.RequestOp{{Request: &pb.RequestOp_RequestRange{
				RequestRange: &pb.RangeRequest{Key: k}}}},
		})
		for range conns {
			if c := conns[turn.Add(1)%uint64(len(conns))].Load(); c != nil {
				var r pb.TxnResponse
				response, err := c.call(request)
				if err == nil {
					err = proto.Unmarshal(response, &r)
				}
				return &r, err
			}
		}
		return nil, errLost
	}
}

// counted is a WatchResponse, of which only the last event is decoded.
type counted struct {
	pb.WatchResponse
	n int64
}

type countingCodec struct{}

func (countingCodec) Name() string                  { return "proto" }
func (countingCodec) Marshal(v any) ([]byte, error) { return proto.Marshal(v.(proto.Message)) }

func (countingCodec) Unmarshal(data []byte, v any) error {
	const eventsField = 11
	var rest, last []byte
	for r := v.(*counted); len(data) > 0; {
		field, _, n := protowire.ConsumeField(data)
		if n < 0 {
			return protowire.ParseError(n)
		} else if field == eventsField {
			r.n, last = r.n+1, data[:n]
		} else {
			rest = append(rest, data[:n]...)
		}
		data = data[n:]
	}
	return proto.Unmarshal(append(rest, last...), &v.(*counted).WatchResponse)
}

// leanWatch counts events until the watch is cancelled. Like etcd's client, it continues at
// another member when its connection breaks.
func leanWatch(c *etcd.Client, events *atomic.Int64) {
	create := &pb.WatchCreateRequest{Key: []byte(leases), PrevKv: true,
		RangeEnd: []byte(etcd.GetPrefixRangeEnd(leases))}
	for ; ; time.Sleep(100 * time.Millisecond) {
		s, err := c.ActiveConnection().NewStream(ctx,
			&grpc.StreamDesc{ServerStreams: true, ClientStreams: true}, "/etcdserverpb.Watch/Watch",
			grpc.ForceCodec(countingCodec{}), grpc.MaxCallRecvMsgSize(windowBytes))
		if err == nil {
			err = s.SendMsg(&pb.WatchRequest{
				RequestUnion: &pb.WatchRequest_CreateRequest{CreateRequest: create}})
		}
		for err == nil {
			var r counted
			if err = s.RecvMsg(&r); r.Canceled {
				return
			} else if err == nil && r.n > 0 {
				events.Add(r.n)
				create.StartRevision = r.Events[0].Kv.ModRevision + 1
			}
		}
	}
}
