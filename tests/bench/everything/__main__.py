"""Measure every command, and every kind of request through each interface.

Each row (table.py) runs on three nodes with a secret, in one or more stores (stores.py). etcd takes
part where it has a tool or a request for the same job. All contenders run a row in turn, before the
next row begins.

The exit status is 1 if a row fails, or if it needs more than twice the processor time of the
earlier build. Whichever rows run, it is also 1 if a command or a kind of request has no row.
"""

import argparse
import contextlib
import os
import re
import shutil
import sys
import tempfile
import time
import traceback

from tests.bench import draw, report
from tests.bench.contenders import EarlierSecret, Secret
from tests.bench.everything import moving, summary, table
from tests.bench.everything.stage import EtcdWithTools, Stage
from tests.bench.everything.stores import make_store
from tests.lib.python.ports import forget_ports
from tests.lib.python.settings import ROOT

# Rows that seem to have doubled are measured again this many times.
CONFIRMATIONS = 2


def options():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("--binary", default=os.path.join(ROOT, "build", "raftexample"))
    p.add_argument("--earlier", default="", help="another build of this program")
    p.add_argument("--without-etcd", action="store_true")
    p.add_argument(
        "--only", default="", metavar="REGEX|headline", help='select rows by "NAME, STORE", as in "^export.*large"'
    )
    p.add_argument("--list", action="store_true", help="only print the selected rows")
    p.add_argument("--draw-for", type=int, metavar="SECONDS", help="draw rows by SEED for this time in the first round")
    p.add_argument("--scale", type=float, default=1, help="factor for the numbers of keys and requests")
    p.add_argument("--rounds", type=int, default=1)
    p.add_argument(
        "--tools", default=os.path.join(ROOT, "build", "bench"), help="directory with `timed`, in which etcd is built"
    )
    p.add_argument(
        "--dir",
        default=os.path.join(ROOT, "build", "bench"),
        help="directory for everything.txt, and for the data during the run",
    )
    o = p.parse_args()
    if o.rounds < 1 or o.scale < 0.01:
        p.error("at least 1 round, and a scale of 0.01")
    o.dir, o.tools = os.path.abspath(o.dir), os.path.abspath(o.tools)
    return o


def say(words):
    print(words, file=sys.stderr, flush=True)


class Bench:
    def __init__(self, o, directory):
        self.o, self.directory = o, directory
        self.results = report.Results()
        self.failures = []
        self.contenders = []

    def choose(self, rows):
        wants_etcd = not self.o.without_etcd and any(row.has_etcd for row in rows)
        for contender in [Secret] + [EarlierSecret] * bool(self.o.earlier) + [EtcdWithTools] * wants_etcd:
            why = contender.missing(self.o)
            if why:
                sys.exit("%s cannot take part: %s" % (contender.name, why))
            self.contenders.append(contender)

    def measure(self, row, stage):
        """Run a row for one contender. Returns whether the stage can be used for further rows."""
        name = stage.contender.name
        try:
            figures = stage.run(row)
        except Exception as e:
            traceback.print_exc()
            self.failures.append("%s, %s: %r" % (row.label, name, e))
            return False
        self.results.add(row.label, name, figures)
        say("  %-52s %-14s %s" % (row.label, name, summary.progress(figures)))
        return True

    def run_in_store(self, rows, name, contenders):
        """`rows` may be a generator. Returns the rows that have run."""
        store, done = make_store(name, self.o.scale), []
        with contextlib.ExitStack() as stack:
            stages = [stack.enter_context(Stage(c, store, self.directory, self.o.tools)) for c in contenders]
            for row in rows:
                for stage in stages:
                    if row.suits(stage.contender) and not self.measure(row, stage):
                        stage.close()  # the next row gets a new cluster
                done.append(row)
                # Whoever goes first may leave the disk with work, so we take turns.
                stages.append(stages.pop(0))
        forget_ports()
        return done

    def run(self, rows, contenders, seconds=None):
        """Run all rows, or those that the seed draws for `seconds`. Returns the rows that have run."""
        return [
            row for name, found in table.by_store(rows, seconds) for row in self.run_in_store(found, name, contenders)
        ]

    def confirm(self, rows):
        """Measure the rows again that seem to have doubled. Each now runs alone on new nodes, so
        that it cannot pay for a snapshot that the rows before it have made due."""
        for _ in range(CONFIRMATIONS):
            for row in rows:
                if summary.has_doubled(self.results, row.label):
                    self.run([row], [Secret, EarlierSecret])


def main():
    o = options()
    try:
        rows = table.select(o.only)
    except re.error as e:
        sys.exit("--only: %s" % e)
    if not rows:
        sys.exit("no row matches --only: --list prints them")
    if o.list:
        return print(*(row.label for row in rows), sep="\n")

    # A user's own settings must not send the commands to another cluster.
    for name in [name for name in os.environ if name.startswith(("RAFTEXAMPLE_", "ETCD"))]:
        del os.environ[name]
    os.makedirs(o.dir, exist_ok=True)
    bench = Bench(o, tempfile.mkdtemp(prefix="everything-", dir=o.dir))
    start = time.monotonic()
    try:
        bench.choose(rows)
        prices = moving.measure(bench.directory)
        say("round 1 of %d" % o.rounds)
        drawn = bench.run(rows, bench.contenders, o.draw_for)
        for i in range(1, o.rounds):
            say("round %d of %d" % (i + 1, o.rounds))
            bench.run(drawn, bench.contenders)
        bench.confirm(drawn)
    finally:
        shutil.rmtree(bench.directory, ignore_errors=True)

    labels = [row.label for row in rows]
    failures = bench.failures + summary.regressions(bench.results, labels)
    failures += ["there is no row for " + name for name in table.without_row()]
    lines = ["scale %g, medians of %d rounds; took %d s" % (o.scale, o.rounds, time.monotonic() - start), ""]
    lines += ["%-14s %s" % (c.name, c.title) for c in bench.contenders]
    lines += ["", summary.LEGEND, "", *summary.table(bench.results, labels, prices), ""]
    lines += [draw.describe(len(drawn), len(rows))] if o.draw_for else []
    lines += ["FAILED: " + failure for failure in failures]
    with open(os.path.join(o.dir, "everything.txt"), "w") as f:
        print(*lines, sep="\n", file=f)
    print(*lines, sep="\n")
    return 1 if failures else 0


sys.exit(main())
