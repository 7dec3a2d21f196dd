// Robustness runs the clients of etcd's robustness tests on a cluster of three, disturbs it meanwhile, and compares what the
// clients observed with etcd's own model.
//
//go:debug randseednop=0
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand"
	"os"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"

	"github.com/anishathalye/porcupine"
	"go.uber.org/zap"

	"go.etcd.io/etcd/tests/v3/robustness/model"
	"go.etcd.io/etcd/tests/v3/robustness/report"
	"go.etcd.io/etcd/tests/v3/robustness/traffic"
	"go.etcd.io/etcd/tests/v3/robustness/validate"
)

const (
	roundTime  = 5 * time.Second  // short, so that its history can be checked in time
	settleTime = 30 * time.Second // for a start, and for the recovery after a disturbance
	judgeTime  = 60 * time.Second // time limit for checking a history
	attempts   = 3                // rounds that we try, even after -seconds, until one is judged
)

var (
	seconds = flag.Int("seconds", 60, "start new rounds for this `time` in seconds")
	seed    = flag.Int64("seed", time.Now().Unix()%1e6, "`number` of the first round; each later round uses the next number")
	only    = flag.String("disturb", "", "`names` of disturbances, with spaces between them, instead of all")
	clients = flag.Int("clients", 8, "`number` of clients that read and write; as many others watch")
	port    = flag.Int("port", 23800, "the first of nine ports of 127.0.0.1")
	etcd    = flag.String("etcd", "", "test this `program`, a server of etcd, instead of raftexample")
)

var errNotJudged = errors.New("not judged")

func main() {
	flag.Usage = func() {
		fmt.Fprintln(flag.CommandLine.Output(), "usage: robustness [flags] PATH-OF-raftexample [its flags]")
		flag.PrintDefaults()
	}
	flag.Parse()
	disturbances, err := choose(strings.Fields(*only))
	if err == nil && *etcd == "" && flag.NArg() == 0 {
		err = errors.New("the path of raftexample is missing")
	}
	if err != nil {
		fmt.Fprintln(flag.CommandLine.Output(), err)
		flag.Usage()
		os.Exit(2)
	}
	ctx, cancel := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer cancel()
	out := os.Stdout // etcd's packages also print to os.Stdout, which is the log of the round

	var sum tally
	for start := time.Now(); time.Since(start) < time.Duration(*seconds)*time.Second || sum.needsAttempt(); *seed++ {
		dir := filepath.Join(os.TempDir(), fmt.Sprintf("robustness-%d-seed-%d", os.Getpid(), *seed))
		what, err := round(ctx, dir, disturbances)
		if ctx.Err() != nil {
			os.RemoveAll(dir)
			break
		}
		verdict := "ok"
		if err != nil {
			verdict = strings.ReplaceAll(err.Error(), "\n", "; ")
		}
		switch {
		case errors.Is(err, errNotJudged):
			sum.notJudged++
			os.RemoveAll(dir)
		case err != nil:
			sum.faults++
			verdict = fmt.Sprintf("FAULT: %s; see %s", verdict, dir)
		default:
			sum.ok++
			os.RemoveAll(dir)
		}
		fmt.Fprintf(out, "seed %d: %s: %s\n", *seed, what, verdict)
	}
	fmt.Fprintf(out, "%d rounds, %d faults, %d not judged\n", sum.judged()+sum.notJudged, sum.faults, sum.notJudged)
	if sum.judged() == 0 {
		fmt.Fprintln(out, "FAILED: no round was judged")
	}
	if !sum.passes() {
		os.Exit(1)
	}
}

// tally counts rounds by their verdicts.
type tally struct{ ok, faults, notJudged int }

func (t tally) judged() int { return t.ok + t.faults }

// needsAttempt reports whether we should go on although the time is up. One history that is too hard to check can use all of it.
func (t tally) needsAttempt() bool { return t.judged() == 0 && t.notJudged < attempts }

// passes reports whether the run succeeds. A run that has judged nothing has shown nothing, so it fails.
func (t tally) passes() bool { return t.ok > 0 && t.faults == 0 }

// round starts a cluster, uses and disturbs it, and checks the history. All files are in dir.
func round(ctx context.Context, dir string, disturbances []disturbance) (what string, err error) {
	if err = os.Mkdir(dir, 0o700); err != nil {
		return "", err
	}
	if os.Stdout, err = os.Create(filepath.Join(dir, "judge.log")); err != nil {
		return "", err
	}
	defer os.Stdout.Close()
	rand.Seed(*seed) //nolint:staticcheck // etcd's packages use this source of random numbers
	r := rand.New(rand.NewSource(*seed))

	kind := kinds[*seed%int64(len(kinds))]
	c, err := found(ctx, dir, r)
	if err != nil {
		return "start", errors.Join(err, c.end())
	}
	h, what, err := live(ctx, c, kind.Traffic, r, disturbances)
	what = kind.name + ", " + what
	err = errors.Join(err, c.end())
	if c.lacksPort() {
		return what, fmt.Errorf("%w: another program uses one of the ports", errNotJudged)
	}
	if err == nil {
		err = judge(h, dir)
	}
	if err != nil && !errors.Is(err, errNotJudged) {
		saved, _ := report.NewTestReport(zap.NewNop(), filepath.Join(dir, "history"), nil, nil)
		saved.SetClientReports(h.clients.Reports())
		err = errors.Join(err, saved.SaveEtcdData())
	}
	return what, err
}

// live runs a cluster with clients and disturbances. It returns the history and the names of the disturbances.
func live(ctx context.Context, c *cluster, kind traffic.Traffic, r *rand.Rand, disturbances []disturbance) (*history, string, error) {
	ctx, cancel := context.WithTimeout(ctx, roundTime+settleTime)
	defer cancel()
	h, err := begin(ctx, c)
	if err != nil {
		return h, "start", err
	}
	stop, err := h.use(ctx, kind, c.endpoints())
	all := []string{}
	for start := time.Now(); err == nil && time.Since(start) < roundTime; {
		time.Sleep(time.Duration(300+r.Intn(700)) * time.Millisecond)
		var one string
		one, err = c.disturb(ctx, r, disturbances)
		all = append(all, one)
	}
	stop()
	time.Sleep(time.Second) // requests that clients have given up may still be executed
	if err == nil {
		err = h.settle(ctx)
	}
	return h, strings.Join(all, " "), err
}

// persisted reads the requests from the logs of all members of a round.
func persisted(dir string) ([]model.EtcdRequest, error) {
	places, err := filepath.Glob(filepath.Join(dir, "member-*-id-*"))
	if err != nil {
		return nil, err
	}
	if *etcd != "" {
		return report.PersistedRequests(zap.NewExample(), places)
	}
	return readLogs(flag.Arg(0)+"-dump", places)
}

// judge compares the history with the model of etcd's packages.
func judge(h *history, dir string) error {
	reports := h.clients.Reports()
	log, err := persisted(dir)
	if err != nil {
		return err
	}
	record, err := newRecord(log, reports, h.lessee.ends)
	if err != nil {
		return err
	}
	if _, err := record.replay.StateForRevision(h.last); err != nil {
		return fmt.Errorf("the log lacks an acknowledged write: %w", err)
	}
	if err := h.stale.judge(record.replay); err != nil {
		return err
	}
	reports = record.complete(reports, h.ids.NewStreamID)
	result := validate.ValidateAndReturnVisualize(zap.NewExample(), validate.Config{}, reports, record.writes, judgeTime)
	switch order := result.Linearization; order.Status {
	case validate.Timeout, validate.DeadlineExceeded:
		return fmt.Errorf("%w: too many possible orders", errNotJudged)
	case validate.Failure:
		err = porcupine.VisualizePath(order.Model, order.Info, filepath.Join(dir, "history.html"))
	}
	return errors.Join(result.Error(), err, h.judgeFollowers())
}
