"""Inject faults into real processes.

    python3 -m tests.faults.torture [--secs N] [--seed N] [KIND...]

In each kind of run, clients use a cluster of three nodes. The kinds share the time, and each
injects at least one fault:

    mixed       all faults of faults.py: kills, pauses, network cuts, disks, clocks, members
                that join and leave
    kills       the leader, any node, or all nodes are killed
    ext4, xfs   power cuts with a real file system
    full        disks fill up
    broken      disks break

At the end of each run the faults end, all nodes must become equal, every key is read on
every node, and the history must be linearizable (build/tests/linear). As a check of this
program, it must reject the history of a mixed run if local reads are included.
"""

import argparse
import contextlib
import functools
import os
import random
import shutil
import subprocess
import sys
import time
import traceback

from tests.faults.torture import disks
from tests.faults.torture.coordination import Coordination
from tests.faults.torture.faults import Nemesis
from tests.faults.torture.load import Links, Load
from tests.faults.torture.nodes import TortureCluster
from tests.lib.python import namespaces
from tests.lib.python.settings import ROOT
from tests.lib.python.waiting import rounds, wait_for

LINEAR = os.path.join(ROOT, "build", "tests", "linear")

# Elections, snapshots and compactions happen frequently. Requests end before their
# clients give up.
FLAGS = {
    "election_ticks": 10,
    "request_timeout": "3s",
    "snapshot_count": 1000,
    "snapshot_catchup_entries": 200,
    "history": "2m",
}

WARM_UP_ANSWERS = 500
RSS_SETTLE_SECONDS = 6  # a node returns memory to the system every 5 s
RSS_LOOKS = 20
RSS_LOOK_SECONDS = 0.2


def say(text):
    print("  " + text, flush=True)


class Finding(Exception):
    """A violation, described in its message."""


def judge(path):
    """Return the verdict on a history, and the explanation."""
    done = subprocess.run([LINEAR, path], capture_output=True, text=True)
    words = done.stdout.split()
    return words[-1] if words else "unread", done.stderr.replace(path + ": ", "").strip()


class Run:
    """A cluster under load, for a with statement. If its memory is to be compared,
    `seconds` is the duration of the run."""

    def __init__(self, nodes, seed, seconds=0):
        self.cluster = nodes
        self.seconds = seconds
        self.load = Load(nodes, seed)
        self.coordination = Coordination(nodes, Links, seed)
        self.record = self.load.record

    def __enter__(self):
        self.cluster.__enter__()
        try:
            for node in self.cluster.nodes:
                node.start()
            for node in self.cluster.nodes:
                self.cluster.wait_answering(node)
            self.warm_up()
        except BaseException:
            self.__exit__(*sys.exc_info())
            raise
        return self

    def __exit__(self, *why):
        self.load.halt.set()
        self.coordination.halt.set()
        self.cluster.__exit__(*why)

    def warm_up(self):
        began = time.monotonic()
        self.load.start(self.seconds)
        self.coordination.start()
        wait_for(lambda: self.record.n_answered() >= WARM_UP_ANSWERS, "answers to the clients")
        say("before the first fault: %d operations answered a second" % (WARM_UP_ANSWERS / (time.monotonic() - began)))

    def rss(self):
        """Return the memory of the largest node in bytes, under load. The median of
        several measurements is taken after the faults have ended, and the nodes have
        returned free memory."""
        time.sleep(RSS_SETTLE_SECONDS)
        looks = []
        for _ in range(RSS_LOOKS):
            looks.append(max(n.rss() for n in self.cluster.members() if n.is_running()))
            time.sleep(RSS_LOOK_SECONDS)
        return sorted(looks)[RSS_LOOKS // 2]

    def heal_and_read(self):
        """Wait until all nodes are equal, then read every key on every node."""
        began = time.monotonic()
        self.cluster.wait_leader()
        for node in self.cluster.members():
            self.cluster.wait_answering(node)
        say("all nodes answer again %.1f s after the last fault" % (time.monotonic() - began))
        self.load.stop()
        say(self.coordination.stop())
        began = time.monotonic()
        self.cluster.wait_caught_up(self.cluster.members())
        say("all nodes are equal %.1f s after the last write" % (time.monotonic() - began))
        reader = self.load.clients[0]
        for node in self.cluster.members():
            for key in sorted(self.load.keys):
                reader.get(node, key)
        say("%d keys read on each of %d nodes" % (len(self.load.keys), len(self.cluster.members())))

    def judge(self, must_see_stale=False):
        r = self.record
        say(
            "%d operations answered, %d refused (503), %d unknown (504, closed)"
            % (r.n_answered(), r.n_with(503), r.n_with(504, 0))
        )
        path = os.path.join(self.cluster.dir, "history.txt")
        local_path = os.path.join(self.cluster.dir, "history-local.txt")
        r.write_files(path, local_path)
        verdict, said = judge(path)
        say("judge: %s; %s" % (verdict, said.splitlines()[0] if said else ""))
        if verdict != "linearizable":
            kept = os.path.join(os.path.dirname(LINEAR), "torture-history.txt")
            shutil.copy(path, kept)
            raise Finding("the history is %s: %s; saved as %s" % (verdict, said, kept))
        odd = r.odd + self.coordination.odd
        if odd:
            raise Finding("%d responses that the API does not permit: %s" % (len(odd), odd[:5]))
        local = self.load.clients[-1]
        verdict = judge(local_path)[0]
        say("%d local reads never went back; taken for linearizable: %s" % (local.n, verdict))
        if must_see_stale and verdict != "not":
            raise Finding("the checker does not detect stale reads: their history was %s" % verdict)


def mixed(seconds, seed):
    with Run(
        TortureCluster(3, FLAGS), seed, seconds * (1 + (RSS_SETTLE_SECONDS + RSS_LOOKS * RSS_LOOK_SECONDS) / 60)
    ) as run:
        nemesis = Nemesis(run.cluster, seed)
        rss = []
        equal = []
        try:
            while seconds > 60 * len(rss):
                nemesis.run(min(60, seconds - 60 * len(rss)))
                began = time.monotonic()
                run.cluster.wait_caught_up(run.cluster.members())
                equal.append(time.monotonic() - began)
                rss.append(run.rss() / 1e6)
        finally:
            say("faults: " + ", ".join("%s %d" % item for item in sorted(nemesis.counts.items())))
        run.heal_and_read()
        say("faults ended after each minute: all nodes equal within %.1f s at worst" % max(equal))
        say("resident memory of the largest node, minute by minute: %s MB" % " ".join("%.1f" % mb for mb in rss))
        run.judge(must_see_stale=seconds >= 30)
        if nemesis.findings:
            raise Finding("\n".join(nemesis.findings[:5]))


class FirstWrite:
    """Measures the time from a moment to the response to the first write that was sent
    after it."""

    def __init__(self, record):
        self.times = []
        self.since = None
        record.on_write = self.written

    def begin(self):
        self.since = time.monotonic()

    def written(self, asked):
        since = self.since
        if since is not None and asked > since:
            self.since = None
            self.times.append(time.monotonic() - since)

    def __str__(self):
        t = sorted(self.times)
        return (
            "median %.2f s, 99 of 100 within %.2f s, worst %.2f s (%d times)"
            % (t[len(t) // 2], t[len(t) * 99 // 100], t[-1], len(t))
            if t
            else "never"
        )


def progress(run, writes):
    """Wait for a number of acknowledged writes. No node may end meanwhile."""
    goal = run.record.n_with(204) + writes

    def written():
        for node in run.cluster.members():
            if node.proc.poll() is not None and not node.busy:
                raise Finding("node %d ended with %d:\n%s" % (node.id, node.proc.returncode, node.log()[-2000:]))
        return run.record.n_with(204) >= goal

    wait_for(written, "%d more writes" % writes, 120)


def cycles(run, seconds, rng, strike):
    """Strike nodes under load, restart them, and wait for further writes. Returns the number of cycles."""
    first = FirstWrite(run.record)
    for i in rounds(seconds):
        leader = run.cluster.wait_leader()
        how = rng.randrange(4)
        victims = list(run.cluster.nodes) if how == 0 else [leader] if how < 3 else [rng.choice(run.cluster.nodes)]
        strike(victims)
        if victims == [leader]:
            first.begin()
            wait_for(lambda: first.since is None, "a write after cycle %d" % i, 120)
        for node in victims:
            node.start()
        progress(run, rng.randrange(30))
    say("first 204 after the leader's end: %s" % first)
    return i + 1


def kills(seconds, seed):
    with Run(TortureCluster(3, FLAGS), seed) as run:

        def kill(victims):
            for node in victims:
                node.kill()

        n = cycles(run, seconds, random.Random(seed), kill)
        say("%d cycles of kill -9" % n)
        run.heal_and_read()
        run.judge()


def cuts(kind, seconds, seed):
    with Run(disks.PowerCluster(kind, 3, FLAGS), seed) as run:
        rng = random.Random(seed)

        def cut(victims):
            run.cluster.cut_power(victims, rng.randrange(2))
            # Slow syncs make it more likely that a cut happens before one.
            for node in run.cluster.nodes:
                node.control["sync_delay_us"] = rng.choice((0, 10000, 30000))

        n = cycles(run, seconds, rng, cut)
        say(
            "%d power cuts on %s, %d times the log's end was torn"
            % (n, kind, run.cluster.n_said("not written completely"))
        )
        run.heal_and_read()
        run.judge()


def has_ended(node, why):
    """Return whether the node has ended. An end for another reason is a finding."""
    if node.is_running():
        return False
    if node.proc.returncode != 1 or why not in node.log():
        raise Finding("node %d ended with %d:\n%s" % (node.id, node.proc.returncode, node.log()[-2000:]))
    return True


def fulls(seconds, seed):
    """Fill a disk. The node must continue, or stop with the right message, and it is
    restarted on the full disk."""
    why = "No space left"
    rng = random.Random(seed)
    with Run(disks.PowerCluster("ext4", 3, dict(FLAGS, snapshot_count=200)), seed) as run:
        n = stopped = unstarted = 0
        run.load.fills_disks = run.coordination.fills_disks = True
        for _ in rounds(seconds):
            n += 1
            node = rng.choice(run.cluster.nodes)
            disk = run.cluster.disks[node.id]
            node.busy = True
            disk.fill()
            progress(run, 500)  # some snapshots fail meanwhile
            stopped += has_ended(node, why)
            run.cluster.cut_power([node])
            node.start()
            wait_for(
                lambda node=node: not node.is_running() or node.said("serves clients"),
                "node %d to start or to end" % node.id,
            )
            ended = has_ended(node, why)
            unstarted += ended
            disk.empty()
            if ended:
                node.start()
            run.cluster.wait_answering(node)
            node.busy = False
        say("%d full disks: %d times the node stopped, %d times it did not start" % (n, stopped, unstarted))
        run.heal_and_read()
        run.judge()


def breaks(seconds, seed):
    """Break a disk, so that every call fails with EIO. The node must stop."""
    rng = random.Random(seed)
    with Run(disks.PowerCluster("ext4", 3, FLAGS), seed) as run:
        n = 0
        for _ in rounds(seconds):
            n += 1
            node = rng.choice(run.cluster.nodes)
            node.busy = True
            run.cluster.break_disk(node)
            wait_for(lambda node=node: has_ended(node, "Input/output error"), "node %d to end" % node.id)
            progress(run, 50)
            run.cluster.mend_disk(node)
            node.start()
            run.cluster.wait_answering(node)
            node.busy = False
            progress(run, 50)
        say("%d broken disks: each time the node stopped, and came back" % n)
        run.heal_and_read()
        run.judge()


# Each kind of run has a function, its percentage of the time, and the file system that it needs.
KINDS = {
    "mixed": (mixed, 50, None),
    "kills": (kills, 20, None),
    "ext4": (functools.partial(cuts, "ext4"), 10, "ext4"),
    "xfs": (functools.partial(cuts, "xfs"), 10, "xfs"),
    "full": (fulls, 5, "ext4"),
    "broken": (breaks, 5, "ext4"),
}


def try_kind(kind, all_seconds, seed):
    """Return "passed", "failed" or "skipped"."""
    function, percentage, file_system = KINDS[kind]
    print("torture --secs %d --seed %d %s" % (all_seconds, seed, kind), flush=True)
    if why := file_system and disks.why_not(file_system):
        say("skipped: " + why)
        return "skipped"
    began = time.monotonic()
    try:
        function(all_seconds * percentage / 100, seed)
    except Exception as e:
        say("%s FAILED: %s" % (kind, e if isinstance(e, Finding) else traceback.format_exc()))
        return "failed"
    say("ok (%.0f s)" % (time.monotonic() - began))
    return "passed"


def main():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("kinds", nargs="*", choices=KINDS, metavar="KIND")
    p.add_argument("--secs", type=int, default=60, help="time for the faults of all six kinds (60)")
    p.add_argument("--seed", type=int, default=random.randrange(1 << 30))
    a = p.parse_args()
    # We hide our mounts. Otherwise a namespace that another test creates between a mount and a power
    # cut would keep the file system that was shut down, and the next mount of the image would return it.
    with namespaces.own_mounts() if os.geteuid() == 0 else contextlib.nullcontext():
        outcomes = [try_kind(kind, a.secs, a.seed) for kind in a.kinds or KINDS]
    passed, failed, skipped = map(outcomes.count, ("passed", "failed", "skipped"))
    print("%d passed, %d failed" % (passed, failed) + (", %d skipped" % skipped if skipped else ""))
    return 1 if failed else 0


sys.exit(main())
