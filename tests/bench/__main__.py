"""Compare this program with other servers, which run alternately on this machine.

    python3 -m tests.bench [--binary build/raftexample] [--earlier BINARY] [--tools build/bench]
                    [--judge build/tests/linear] [--dir build/bench] [--rounds 5]
                    [--secs 5] [--kills 5] [--draw-for SECONDS]
                    [--only REGEX|headline|etcd|peers|tls|login|manual|earlier]

In each round the contenders run in random order. Each is started with an empty
directory, filled, and measured row by row; see rows.py and contenders.py.
The medians of all rounds are printed as a table, followed by the targets. They are
also written to DIR as bench.txt and, with all rounds, bench.json.

  --earlier   also measure another build of this program
  --only      select rows by "ROW CONTENDER", as in "put/64/1/100 ours"; `headline`
              is a selection that takes a few minutes, `etcd` are all comparisons
              with etcd through its API, `peers` compares with other
              replicated stores, `tls` shows what TLS costs, `manual` has the rows of
              docs/performance.md, `login` compares with etcd on secure clusters, and
              `earlier` compares the main rows with --earlier
  --draw-for  measure only as many of these rows as fit into this time, drawn by SEED
  --kills     number of leaders that are killed in each round
  --dir       directory for the results, and for the data during the run

Contenders that are not installed are skipped with a message (scripts/tools bench).
The exit status is 0 if everything else was measured, and no row is far worse than with
--earlier. Targets and the figures of other servers are only reported.
"""

import argparse
import datetime
import fcntl
import json
import os
import platform
import random
import shutil
import signal
import subprocess
import sys
import time
import traceback

from tests.bench import failover, footprint, report, rows
from tests.bench.clients import Clients, Failed
from tests.bench.peers import ALL
from tests.lib.python import golang
from tests.lib.python.settings import ROOT

# Before the benchmark, the load of the processors is measured for this many seconds. If
# their busy share is larger than BUSY, the report contains a warning.
WATCH_SECS = 2
BUSY = 0.2


def options():
    p = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    p.add_argument("--binary", default=os.path.join(ROOT, "build", "raftexample"))
    p.add_argument("--earlier", default="")
    p.add_argument("--tools", default=os.path.join(ROOT, "build", "bench"))
    p.add_argument("--judge", default=os.path.join(ROOT, "build", "tests", "linear"))
    p.add_argument("--dir", default=os.path.join(ROOT, "build", "bench"))
    p.add_argument("--rounds", type=int, default=5)
    p.add_argument("--secs", type=int, default=5)
    p.add_argument("--kills", type=int, default=5)
    p.add_argument("--draw-for", type=int)
    p.add_argument("--only", default="")
    o = p.parse_args()
    if o.rounds < 1 or o.secs < 1 or o.kills < 1:
        p.error("at least 1 round, 1 second, 1 kill")
    o.dir, o.tools = os.path.abspath(o.dir), os.path.abspath(o.tools)
    return o


def say(words):
    print(words, file=sys.stderr, flush=True)


class Bench:
    def __init__(self, o):
        self.o = o
        self.plan = rows.Plan(o.only)
        self.data = os.path.join(o.dir, "data")
        self.results = report.Results()
        self.failures = []
        self.left_out = []
        self.clients = Clients(o.tools, self.data)
        self.failover = failover.Failover(self.clients, self.data, o.judge, o.kills)

    def leave_out(self, name, why):
        self.left_out.append("%s is left out: %s" % (name, why))
        say(self.left_out[-1])

    def choose(self):
        """Determine which contenders take part."""
        if any(rows.needs_go_client(what) for c in ALL for what in self.plan.all(c.name)):
            why = golang.build(self.clients.go_client, "./load")
            if why:
                self.leave_out("what Go clients measure", why)
                self.plan.has_go_client = False
        self.contenders = []
        for contender in ALL:
            if not self.plan.all(contender.name) or not contender.is_wanted(self.o):
                continue
            why = contender.missing(self.o)
            needs_wrk = any(map(rows.needs_wrk, self.plan.rows(contender.name)))
            if not why and needs_wrk and not shutil.which("wrk"):
                why = "there is no wrk to measure it with (package wrk)"
            if why:
                self.leave_out(contender.name, why)
                if contender.name == "ours":
                    self.failures.append("ours is what is to be measured")
            else:
                self.contenders.append(contender)

    def draw(self):
        secs_of_row = self.o.rounds * self.o.secs * len(self.contenders)
        say(self.plan.keep_drawn([c.name for c in self.contenders], max(1, self.o.draw_for // secs_of_row)))

    def count(self):
        """Return the number of measurements in a round."""
        return sum(len(self.plan.all(c.name)) for c in self.contenders)

    def minutes(self):
        """Estimate the duration in minutes."""
        secs = self.count() * (self.o.secs + 1) + 6 * len(self.contenders)
        for c in self.contenders:
            planned = self.plan.figures(c.name)
            # A failover of etcd takes longer.
            secs += (2 if c.name == "ours" else 8) * self.o.kills * sum(f.startswith("failover") for f in planned)
        return secs * self.o.rounds / 60

    def fail(self, what, error):
        if not isinstance(error, Failed):
            traceback.print_exc()
        self.failures.append("%s: %s" % (what, error))
        say("  %s FAILED: %s" % (what, error))

    def attempt(self, what, contender, measure, *arguments):
        """Run one measurement. An error is recorded, and the benchmark continues, so
        that hours of other measurements are not lost."""
        try:
            m = measure(*arguments)
        except Exception as e:
            self.fail("%s %s" % (what, contender), e)
            return
        self.results.add(what, contender, m)
        shown = [k for k in ("rate", "p50_ms", "p99_ms", "cpu_us", "rss_mb", "next_ms", "waited_ms") if k in m]
        say("  %-22s %-14s %s" % (what, contender, " ".join("%s=%s" % (k, report.figure_text(m[k])) for k in shown)))

    def measure_rows(self, contender):
        planned = self.plan.rows(contender.name)
        if not planned:
            return
        read = {row.size for row in planned if not row.op.startswith("put")}
        try:
            with contender(self.data) as c:
                self.clients.fill(c, sorted(read))
                for row in planned:
                    self.attempt(rows.name(row), c.name, self.clients.measure, c, row, self.o.secs)
        except Exception as e:
            self.fail(contender.name, e)

    def figure(self, name, contender):
        """Run a measurement that needs a cluster of its own."""
        if name in footprint.LOADS:
            return footprint.measure(self.clients, self.data, contender, footprint.LOADS[name])
        return self.failover.measure(contender, int(name.partition("-")[2]))

    def one_round(self):
        # Use a random order, because a contender may leave the disk with work that
        # slows the next one.
        for contender in random.sample(self.contenders, len(self.contenders)):
            self.measure_rows(contender)
            for name in self.plan.figures(contender.name):
                self.attempt(name, contender.name, self.figure, name, contender)

    def run(self):
        for i in range(self.o.rounds):
            say("round %d of %d" % (i + 1, self.o.rounds))
            self.one_round()


def output(*args):
    try:
        return subprocess.run(args, cwd=ROOT, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL).stdout.decode().strip()
    except OSError:
        return ""


def processor_times():
    """Return the total time and the idle time of all processors since boot."""
    with open("/proc/stat") as f:
        times = [int(t) for t in f.readline().split()[1:9]]
    return sum(times), times[3] + times[4]


def busy_share():
    """Return the share of processor time that other programs use. The load average
    would still include a build that has just ended."""
    total, idle = processor_times()
    time.sleep(WATCH_SECS)
    total_after, idle_after = processor_times()
    return 1 - (idle_after - idle) / (total_after - total)


def machine():
    cpu = [line.partition(":")[2].strip() for line in open("/proc/cpuinfo") if line.startswith("model name")]
    return {
        "cpu": cpu[0] if cpu else platform.machine(),
        "cores": os.cpu_count(),
        "kernel": platform.release(),
        "commit": output("git", "describe", "--always", "--dirty"),
        "date": datetime.datetime.now(datetime.UTC).isoformat()[:19],
        "busy_before": busy_share(),
    }


def write(bench, where, took):
    """Print the report, and write it to DIR with the figures of all rounds."""
    o, results = bench.o, bench.results
    lines = [
        "commit %(commit)s, %(cores)d cores (%(cpu)s), Linux %(kernel)s, %(date)s UTC" % where,
        "%d rounds of %d s, medians; took %d min; processors busy "
        "before: %d %%" % (o.rounds, o.secs, took / 60, 100 * where["busy_before"]),
        "",
    ]
    lines += ["%-14s %s" % (c.name, c.title) for c in bench.contenders]
    lines += bench.left_out + [""]
    if where["busy_before"] > BUSY:
        lines += ["THE MACHINE WAS BUSY WITH OTHER WORK: these figures say little.", ""]
    if results.names():
        lines += report.LEGEND.splitlines() + [""] + report.table(results) + [""]
    lines += report.other_figures(results) + [""]
    lines += report.beside_etcd(results) + report.beside_peers(results)
    lines += report.targets(results)
    lines += ["FAILED: " + f for f in bench.failures]
    with open(os.path.join(o.dir, "bench.txt"), "w") as f:
        f.write("\n".join(lines) + "\n")
    with open(os.path.join(o.dir, "bench.json"), "w") as f:
        json.dump(
            {
                "machine": where,
                "rounds": o.rounds,
                "seconds": o.secs,
                "only": o.only,
                "results": results.as_json(),
                "left_out": bench.left_out,
                "failures": bench.failures,
            },
            f,
            indent=1,
        )
        f.write("\n")
    print("\n".join(lines))
    print("written: bench.txt and bench.json in %s" % o.dir)


def main():
    o = options()
    # Exit normally, so that the servers are stopped.
    signal.signal(signal.SIGTERM, lambda *_: sys.exit(143))
    os.makedirs(o.dir, exist_ok=True)
    lock = open(os.path.join(o.dir, "lock"), "w")
    try:
        fcntl.flock(lock, fcntl.LOCK_EX | fcntl.LOCK_NB)
    except OSError:
        sys.exit("bench: another run uses " + o.dir)
    bench = Bench(o)
    shutil.rmtree(bench.data, ignore_errors=True)
    os.makedirs(bench.data)
    where = machine()
    start = time.monotonic()
    try:
        bench.choose()
        if o.draw_for and bench.contenders:
            bench.draw()
        if bench.count() == 0 and not bench.left_out:
            sys.exit("bench: there is nothing to measure")
        say("%d measurements in each of %d rounds: at least %d min" % (bench.count(), o.rounds, bench.minutes() + 1))
        bench.run()
    except KeyboardInterrupt:
        bench.failures.append("interrupted")
    finally:
        shutil.rmtree(bench.data, ignore_errors=True)
    bench.failures += report.regressions(bench.results)
    write(bench, where, time.monotonic() - start)
    return 1 if bench.failures else 0


sys.exit(main())
