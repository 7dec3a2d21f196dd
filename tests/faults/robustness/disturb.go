package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand"
	"net/http"
	"os"
	"slices"
	"syscall"
	"time"
)

// disturbance is a fault or a change that a cluster must survive. It begins, lasts for a time and is undone.
type disturbance struct {
	name string
	do   func(ctx context.Context, c *cluster, m *member, lasts time.Duration) error
}

var disturbances = []disturbance{
	{"move", move},
	{"stop", func(_ context.Context, _ *cluster, m *member, lasts time.Duration) error {
		return m.restart(syscall.SIGTERM, lasts)
	}},
	{"kill", func(_ context.Context, _ *cluster, m *member, lasts time.Duration) error {
		return m.restart(os.Kill, lasts)
	}},
	{"pause", func(_ context.Context, _ *cluster, m *member, lasts time.Duration) error {
		err := m.cmd.Process.Signal(syscall.SIGSTOP)
		time.Sleep(lasts)
		return errors.Join(err, m.cmd.Process.Signal(syscall.SIGCONT))
	}},
	{"isolate", func(_ context.Context, c *cluster, m *member, lasts time.Duration) error {
		return c.cut(lasts, func(l link) bool { return l.from == m.place || l.to == m.place })
	}},
	{"mute", func(_ context.Context, c *cluster, m *member, lasts time.Duration) error {
		return c.cut(lasts, func(l link) bool { return l.from == m.place })
	}},
	{"deafen", func(_ context.Context, c *cluster, m *member, lasts time.Duration) error {
		return c.cut(lasts, func(l link) bool { return l.to == m.place })
	}},
	{"split", func(_ context.Context, c *cluster, m *member, lasts time.Duration) error {
		other := (m.place + 1) % members // the third member still reaches both
		return c.cut(lasts, func(l link) bool { return l == link{m.place, other} || l == link{other, m.place} })
	}},
	{"delay", func(_ context.Context, c *cluster, _ *member, lasts time.Duration) error {
		c.network.disturb(lasts / 10)
		time.Sleep(lasts)
		c.network.heal()
		return nil
	}},
	{"snapshot", returnBySnapshot},
	{"replace", func(ctx context.Context, c *cluster, m *member, _ time.Duration) error {
		return errors.Join(m.stop(os.Kill), c.replace(ctx, m)) // its disk is lost
	}},
	{"renew", func(ctx context.Context, c *cluster, m *member, _ time.Duration) error {
		return c.replace(ctx, m)
	}},
}

// disturb runs one of the disturbances, most often on the leader.
func (c *cluster) disturb(ctx context.Context, r *rand.Rand, kinds []disturbance) (string, error) {
	kind, step, isLeader := kinds[r.Intn(len(kinds))], 1+r.Intn(members-1), r.Intn(3) > 0
	lasts := time.Duration(r.Intn(1500)) * time.Millisecond
	m, err := c.leader(ctx)
	if err != nil {
		return kind.name, err
	}
	if !isLeader {
		m = c.members[(m.place+step)%members]
	}
	c.list(ctx, m.place)
	if err = kind.do(ctx, c, m, lasts); err != nil {
		err = fmt.Errorf("%s of member %x: %w", kind.name, m.id, err)
	}
	return kind.name, err
}

// move transfers the leadership to another member. This may fail, because the leader may have changed by itself.
func move(ctx context.Context, c *cluster, m *member, _ time.Duration) error {
	lead, err := c.leader(ctx)
	if err != nil {
		return err
	}
	if lead == m {
		m = c.members[(m.place+1)%members]
	}
	one, cancel := context.WithTimeout(ctx, 3*time.Second)
	defer cancel()
	c.admin.SetEndpoints(url(lead.clients))
	_, _ = c.admin.MoveLeader(one, m.id)
	c.admin.SetEndpoints(c.endpoints()...)
	return nil
}

func (m *member) restart(by os.Signal, after time.Duration) error {
	if err := m.stop(by); err != nil {
		return err
	}
	time.Sleep(after)
	return m.start()
}

func (c *cluster) cut(lasts time.Duration, isCut func(link) bool) error {
	links := []link{}
	for from := range members {
		for to := range members {
			if from != to && isCut(link{from, to}) {
				links = append(links, link{from, to})
			}
		}
	}
	c.network.disturb(0, links...)
	time.Sleep(lasts)
	c.network.heal()
	return nil
}

// returnBySnapshot keeps a member stopped until the others have deleted the entries that it lacks.
func returnBySnapshot(ctx context.Context, c *cluster, m *member, _ time.Duration) error {
	var before, now struct {
		First uint64 `json:"first_index"`
		Last  uint64 `json:"last_index"`
	}
	if err := m.stop(os.Kill); err != nil {
		return err
	}
	lead, err := c.leader(ctx)
	if err != nil {
		return err
	}
	for err = lead.status(ctx, &before); err == nil && now.First <= before.Last+1; time.Sleep(10 * time.Millisecond) {
		err = lead.status(ctx, &now)
	}
	received := m.snapshots()
	if err = errors.Join(err, m.start()); err != nil {
		return err
	}
	for ; m.snapshots() == received; time.Sleep(10 * time.Millisecond) {
		if ctx.Err() != nil {
			return errors.New("the member did not receive a snapshot in time")
		}
	}
	return nil
}

// status reads /status, which etcd does not have.
func (m *member) status(ctx context.Context, to any) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, url(m.peers)+"/status", nil)
	if err != nil {
		return err
	}
	answer, err := http.DefaultClient.Do(request)
	if err != nil {
		return err
	}
	defer answer.Body.Close()
	return json.NewDecoder(answer.Body).Decode(to)
}

// snapshots returns the number of snapshots that this member received from others.
func (m *member) snapshots() int {
	log, _ := os.ReadFile(m.log)
	return bytes.Count(log, []byte("restored from a snapshot at index"))
}

// replace removes a member, waits for its end, and starts a new one without data at its place. It returns when the new
// member is a voter.
func (c *cluster) replace(ctx context.Context, m *member) error {
	for old := m.id; m.id == old; c.list(ctx, m.place) {
		// Repeat both requests until they have succeeded. A change that was already made, perhaps without a response,
		// is refused.
		one, cancel := context.WithTimeout(ctx, 5*time.Second)
		_, _ = c.admin.MemberRemove(one, old)
		_, _ = c.admin.MemberAdd(one, []string{url(m.relay)})
		cancel()
		if time.Sleep(10 * time.Millisecond); ctx.Err() != nil {
			return errors.New("the member could not be removed and replaced in time")
		}
	}
	if err := m.waitEnd("its removal"); err != nil {
		return err
	}
	if c.used[m.id] {
		return fmt.Errorf("the new member gets the id %x, which a removed one had", m.id)
	}
	if err := errors.Join(c.prepare(m, false), m.start()); err != nil {
		return err
	}
	for now := c.list(ctx, m.place); now == nil || now.IsLearner; now = c.list(ctx, m.place) {
		if ctx.Err() != nil {
			return errors.New("the new member did not become a voter in time")
		}
		time.Sleep(20 * time.Millisecond)
	}
	return nil
}

// choose returns the disturbances with these names, or all of them.
func choose(names []string) ([]disturbance, error) {
	chosen := slices.Clone(disturbances)
	if len(names) > 0 {
		chosen = slices.DeleteFunc(chosen, func(d disturbance) bool { return !slices.Contains(names, d.name) })
		if len(chosen) != len(names) {
			return nil, fmt.Errorf("no such disturbance in %q", names)
		}
	}
	if *etcd != "" { // etcd rarely takes snapshots, and has no /status that reports them
		chosen = slices.DeleteFunc(chosen, func(d disturbance) bool { return d.name == "snapshot" })
	}
	return chosen, nil
}
