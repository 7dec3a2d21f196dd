package main

import (
	"bytes"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"go.uber.org/zap"

	"go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"
)

const members = 3

type cluster struct {
	dir     string
	members []*member
	used    map[uint64]bool // ids, including those of removed members
	network *network
	admin   *clientv3.Client // client whose requests are not part of the history
}

// member is a process. Its place keeps its ports if another member takes it.
type member struct {
	place     int
	id        uint64
	clients   int // port for clients
	relay     int // port that the other members know
	peers     int // port that the relay connects to
	log       string
	command   []string
	cmd       *exec.Cmd
	ended     chan struct{}
	isRunning bool // should be running
	starts    int
}

func url(port int) string { return fmt.Sprintf("http://127.0.0.1:%d", port) }

// found starts members without data, with short delays between them. Their data and logs are in dir.
func found(ctx context.Context, dir string, r *rand.Rand) (*cluster, error) {
	ctx, cancel := context.WithTimeout(ctx, judgeTime+settleTime)
	defer cancel()
	c := &cluster{dir: dir, used: map[uint64]bool{}, network: newNetwork()}
	for i := range members {
		first := *port + 3*i
		m := &member{place: i, id: uint64(i + 1), clients: first, relay: first + 1, peers: first + 2}
		m.log = filepath.Join(dir, fmt.Sprintf("member-%d.log", i+1))
		c.members = append(c.members, m)
		if err := c.network.relay(ctx, i, m.relay, m.peers); err != nil {
			return c, err
		}
	}
	for _, m := range c.members {
		if err := errors.Join(c.prepare(m, true), m.start()); err != nil {
			return c, err
		}
		time.Sleep(time.Duration(r.Intn(500)) * time.Millisecond)
	}
	var err error
	c.admin, err = connect(c.endpoints()...)
	return c, err
}

func connect(endpoints ...string) (*clientv3.Client, error) {
	return clientv3.New(clientv3.Config{Endpoints: endpoints, Logger: zap.NewNop()})
}

func (c *cluster) endpoints() (list []string) {
	for _, m := range c.members {
		list = append(list, url(m.clients))
	}
	return list
}

// prepare creates the directory of a member without data, and sets the command for all of its starts.
func (c *cluster) prepare(m *member, isFounder bool) error {
	c.used[m.id] = true
	data := filepath.Join(c.dir, fmt.Sprintf("member-%d-id-%x", m.place+1, m.id))
	if *etcd != "" {
		m.command = slices.Concat([]string{*etcd}, c.etcdFlags(m, data, isFounder), flag.Args())
	} else {
		m.command = slices.Concat(flag.Args()[:1], c.flags(m, data, isFounder), flag.Args()[1:])
	}
	return os.Mkdir(data, 0o700)
}

// flags returns the flags of a node. They are chosen so that a member that is away for some seconds needs a snapshot,
// while after a shorter time the others still have the missing entries.
func (c *cluster) flags(m *member, data string, isFounder bool) []string {
	list := []string{}
	for _, o := range c.members {
		list = append(list, fmt.Sprintf("%d=%s", o.id, url(o.relay)))
	}
	flags := fmt.Sprintf("--id %d --cluster %s --listen-peers 127.0.0.1:%d --port %d --data-dir %s "+
		"--tick-ms 50 --snapshot-count 200 --snapshot-catchup-entries 200", m.id, strings.Join(list, ","), m.peers, m.clients, data)
	if !isFounder {
		flags += " --join"
	}
	return strings.Fields(flags)
}

func (c *cluster) etcdFlags(m *member, data string, isFounder bool) []string {
	list := []string{}
	for _, o := range c.members {
		list = append(list, fmt.Sprintf("%d=%s", o.place, url(o.relay)))
	}
	flags := fmt.Sprintf("--name %d --initial-cluster %s --initial-advertise-peer-urls %s --listen-peer-urls %s "+
		"--advertise-client-urls %s --listen-client-urls %[5]s --data-dir %s",
		m.place, strings.Join(list, ","), url(m.relay), url(m.peers), url(m.clients), data)
	if !isFounder {
		flags += " --initial-cluster-state existing"
	}
	return strings.Fields(flags)
}

func (m *member) start() error {
	log, err := os.OpenFile(m.log, os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	cmd, ended := exec.Command(m.command[0], m.command[1:]...), make(chan struct{})
	cmd.Stdout, cmd.Stderr = log, log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	if err := cmd.Start(); err != nil {
		return err
	}
	m.cmd, m.ended, m.isRunning = cmd, ended, true
	m.starts++
	go func() {
		_ = cmd.Wait()
		close(ended)
	}()
	return nil
}

// stop ends the process with a signal. It returns an error if the process had already ended.
func (m *member) stop(by os.Signal) error {
	select {
	case <-m.ended:
		return fmt.Errorf("a member ended by itself: %v, log %s", m.cmd.ProcessState, m.log)
	default:
	}
	return errors.Join(m.cmd.Process.Signal(by), m.waitEnd(by.String()))
}

// waitEnd waits until the process has ended, and kills it if this takes too long.
func (m *member) waitEnd(after string) error {
	m.isRunning = false
	select {
	case <-m.ended:
		return nil
	case <-time.After(settleTime):
		return errors.Join(fmt.Errorf("a member does not end after %s, log %s", after, m.log), m.cmd.Process.Kill())
	}
}

// end kills all members.
func (c *cluster) end() error {
	var errs []error
	for _, m := range c.members {
		if m.isRunning {
			errs = append(errs, m.stop(os.Kill))
		}
	}
	if c.admin != nil {
		c.admin.Close()
	}
	c.network.close()
	return errors.Join(errs...)
}

// lacksPort returns whether a member could not start because another program used its port.
func (c *cluster) lacksPort() bool {
	for _, m := range c.members {
		if log, _ := os.ReadFile(m.log); bytes.Contains(log, []byte("address already in use")) {
			return true
		}
	}
	return false
}

// leader waits until a member reports that it is the leader.
func (c *cluster) leader(ctx context.Context) (*member, error) {
	for i := 0; ctx.Err() == nil; i = (i + 1) % members {
		one, cancel := context.WithTimeout(ctx, 200*time.Millisecond)
		r, err := c.admin.Status(one, url(c.members[i].clients))
		cancel()
		if err == nil && r.Leader == r.Header.MemberId {
			return c.members[i], nil
		}
	}
	return nil, errors.New("no member has become the leader in time")
}

// list requests the members, and returns the one at a place. It returns nil if there is none, or no response.
func (c *cluster) list(ctx context.Context, place int) *etcdserverpb.Member {
	one, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	list, err := c.admin.MemberList(one)
	if err != nil {
		return nil
	}
	var found *etcdserverpb.Member
	for _, m := range list.Members {
		at := slices.IndexFunc(c.members, func(o *member) bool { return slices.Contains(m.PeerURLs, url(o.relay)) })
		if at >= 0 {
			c.members[at].id = m.ID
			c.network.know(m.ID, at)
		}
		if at == place {
			found = m
		}
	}
	return found
}
