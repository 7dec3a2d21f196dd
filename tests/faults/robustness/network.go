package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand"
	"net"
	"regexp"
	"strconv"
	"sync"
	"syscall"
	"time"
)

// network carries the connections between members. Each member has a relay, and the others know only the relay's
// address. So each direction of a link can be cut or delayed separately.
type network struct {
	mu     sync.Mutex
	places map[uint64]int // places of the members by id
	cut    map[link]bool
	delay  time.Duration // maximum delay
	healed chan struct{} // closed when all links work again
	relays []net.Listener
}

// link is one direction between the members at two places.
type link struct{ from, to int }

// stream is one direction of a connection.
type stream struct {
	dialer   uint64 // the member that made the connection
	acceptor int    // place of the member that accepted it
	isAnswer bool   // from the acceptor to the dialer
}

var senderHeader = regexp.MustCompile(`(?i)\r\nX-Server-From: ([0-9a-f]+)\r\n`)

func newNetwork() *network {
	return &network{places: map[uint64]int{}, healed: make(chan struct{})}
}

// listen waits while another program uses the port, because a second run may use it until its round ends.
func listen(ctx context.Context, port int) (net.Listener, error) {
	for {
		l, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
		if !errors.Is(err, syscall.EADDRINUSE) {
			return l, err
		}
		select {
		case <-ctx.Done():
			return nil, fmt.Errorf("%w: another program uses port %d", errNotJudged, port)
		case <-time.After(100 * time.Millisecond):
		}
	}
}

// relay forwards connections from one port to another, which belongs to the member at a place.
func (w *network) relay(ctx context.Context, place, port, to int) error {
	l, err := listen(ctx, port)
	if err != nil {
		return err
	}
	w.relays = append(w.relays, l)
	go func() {
		for {
			near, err := l.Accept()
			if err != nil {
				return // the listener is closed
			}
			go w.connect(near, place, fmt.Sprintf("127.0.0.1:%d", to))
		}
	}()
	return nil
}

func (w *network) connect(near net.Conn, place int, to string) {
	defer near.Close()
	head := make([]byte, 64<<10)
	n, err := near.Read(head) // a member sends the head of a request in one piece
	if err != nil {
		return
	}
	s := stream{acceptor: place}
	if m := senderHeader.FindSubmatch(head[:n]); m != nil {
		s.dialer, _ = strconv.ParseUint(string(m[1]), 16, 64)
	}
	w.wait(s)
	far, err := net.Dial("tcp", to)
	if err != nil {
		return // the member is not running
	}
	defer far.Close()
	if _, err := far.Write(head[:n]); err != nil {
		return
	}
	go w.pass(near, far, stream{s.dialer, s.acceptor, true})
	w.pass(far, near, s)
}

// pass copies a stream until one end is closed, and then closes the other one.
func (w *network) pass(to, from net.Conn, s stream) {
	defer to.Close()
	defer from.Close()
	piece := make([]byte, 64<<10)
	for {
		n, err := from.Read(piece)
		w.wait(s)
		if _, writeErr := to.Write(piece[:n]); err != nil || writeErr != nil {
			return
		}
	}
}

// wait blocks until the next piece of a stream may be delivered.
func (w *network) wait(s stream) {
	w.mu.Lock()
	dialer, isKnown := w.places[s.dialer]
	l := link{dialer, s.acceptor}
	if s.isAnswer {
		l = link{s.acceptor, dialer}
	}
	isCut, delay, healed := isKnown && w.cut[l], w.delay, w.healed
	w.mu.Unlock()
	if isCut {
		<-healed
	} else if delay > 0 {
		time.Sleep(time.Duration(rand.Int63n(int64(delay))))
	}
}

// know records the place of a member.
func (w *network) know(id uint64, place int) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.places[id] = place
}

// disturb cuts links, so that data on them waits. On other links, each piece is delayed by up to delay.
func (w *network) disturb(delay time.Duration, cut ...link) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delay, w.cut = delay, map[link]bool{}
	for _, l := range cut {
		w.cut[l] = true
	}
}

func (w *network) heal() {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.delay, w.cut = 0, nil
	close(w.healed)
	w.healed = make(chan struct{})
}

func (w *network) close() {
	for _, l := range w.relays {
		l.Close()
	}
	w.heal()
}
