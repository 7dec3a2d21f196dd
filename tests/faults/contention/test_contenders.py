"""Eight contenders run jobs under one lock, while nodes, links, name servers and the command
`lock` fail, and while an operator deletes the lock and restores the cluster.

SEED chooses the faults and the jobs, but cannot repeat their exact timing.
"""

import base64
import collections
import concurrent.futures
import contextlib
import glob
import itertools
import json
import os
import pathlib
import random
import signal
import threading
import time
import unittest

from tests.faults.contention import record
from tests.faults.contention.guarded import PREFIX, Client, GuardedCluster, shim
from tests.faults.contention.named import SERVERS, NamedCluster, NameServers
from tests.lib.python.settings import PATIENCE, SEED, time_for
from tests.lib.python.waiting import rounds, wait_for

prepare = shim

SECONDS = time_for(45)
FAULTS_PER_ROUND = 25
FAULTS_AT_ONCE = 3
N_CONTENDERS = 8
KEY = PREFIX + "lock"

# A restore takes its revisions from the clock, and adds up to 9 s. Our locks have a short TTL, so
# they do not wait that long, and the fence only rises if two restores are further apart.
RESTORES_APART_S = 30

TTL_S = round(2 * PATIENCE)
TIMERS = {"tick_ms": round(30 * PATIENCE), "election_ticks": 10}

JOB = os.path.join(os.path.dirname(os.path.abspath(__file__)), "job")
MANNERS = ("plain", "deaf", "timeout", "timeout-deaf", "setsid", "setsid-deaf", "deaf-parent")

# The statuses of `lock`.
JOB_DONE = 7
LOCK_LOST = 125


class Contender(Client):
    """A loop around `raftexample lock`. Its jobs are named CONTENDER.NUMBER."""

    def __init__(self, cluster, number, key):
        # Half of the contenders are told of only one member.
        nodes = cluster.nodes if number % 2 else [cluster.nodes[number % 3]]
        super().__init__(cluster, "contender%d" % number, nodes, shares_partitions=number < 4)
        self.key = key
        self.record = pathlib.Path(cluster.path("record"))
        self.rng = random.Random("%d %s" % (SEED, self.name))
        self.job = None
        self.signals = set()  # those that we have sent to the current process
        self.statuses = collections.Counter()
        self.surprises = []
        self.is_over = False
        self.mutex = threading.Lock()  # keeps the loop from replacing the process
        self.thread = threading.Thread(target=self.loop, daemon=True)

    def loop(self):
        for number in itertools.count(1):
            steps = self.rng.choice((1, 2, 4, 4, 8, 8, 16, 30 * TTL_S))
            manners = self.rng.sample(MANNERS, self.rng.randint(0, 3))
            with self.mutex:
                if self.is_over:
                    return
                self.job = "%s.%d" % (self.name, number)
                self.signals = set()
                self.start("lock", self.key, "--ttl", "%ds" % TTL_S, "--", JOB, self.job, steps, *manners)
            self.note(self.proc.wait(), manners)

    def note(self, status, manners):
        expected = {JOB_DONE, LOCK_LOST}
        with self.mutex:
            for number in self.signals:
                expected |= {-number, 128 + number}
            # A job that ignores the SIGTERM is killed one TTL later.
            if signal.SIGTERM in self.signals and "deaf-parent" in manners:
                expected.add(128 + signal.SIGKILL)
        if status not in expected:
            self.surprises.append("%s: status %d: %s" % (self.job, status, self.log()))
        self.statuses[status] += 1

    def send(self, number):
        """Send a signal to the current `lock`, but not to its job. Returns the process."""
        with self.mutex:
            self.signals.add(number)
            self.signal(number)
            return self.proc

    def finish(self):
        with self.mutex:
            self.is_over = True
        self.send(signal.SIGTERM)


class Contest(contextlib.ExitStack):
    """The contenders of a cluster, one for each of `keys`, for a with statement."""

    def __init__(self, cluster, keys):
        super().__init__()
        self.cluster = cluster
        self.record = pathlib.Path(cluster.path("record"))
        self.record.touch()
        self.contenders = [Contender(cluster, number, key) for number, key in enumerate(keys)]

    def __enter__(self):
        self.callback(self.finish)
        for contender in self.contenders:
            contender.thread.start()
        wait_for(lambda: all(c.proc for c in self.contenders), "the contenders to start")
        return self

    def finish(self):
        for contender in self.contenders:
            contender.finish()
        wait_for(lambda: not any(c.thread.is_alive() for c in self.contenders), "the contenders to end on SIGTERM")

    def lines(self):
        return [record.parse(text) for text in self.cluster.lines_of("record")]

    def holder(self):
        """Wait until a job writes, and return its contender and the name of the job."""
        size = self.record.stat().st_size
        wait_for(lambda: self.record.stat().st_size > size, "a job to run")
        with self.record.open() as f:
            f.seek(size)
            job = f.readline().split(" ")[1]
        return next(c for c in self.contenders if job.startswith(c.name + ".")), job

    def wait_turns(self, n):
        """Wait until `n` different contenders have begun a new job."""
        known = {line.job for line in self.lines()}

        def newcomers():
            return {turn.job.partition(".")[0] for turn in record.turns(self.lines()) if turn.job not in known}

        wait_for(lambda: len(newcomers()) >= n, "%d contenders to get the lock" % n)

    def processes_left(self):
        """Return the processes of jobs that still exist. They have the cluster's
        directory as their working directory."""
        found = []
        for process in glob.glob("/proc/[0-9]*"):
            with contextlib.suppress(OSError):
                if os.path.samefile(process + "/cwd", self.cluster.dir):
                    command = pathlib.Path(process, "cmdline").read_text()
                    if JOB in command:
                        found.append(command)
        return found


class Faults:
    """The kinds of faults. Each is a method that returns when its fault is over, and
    several of them run at a time."""

    def __init__(self, contest, name_servers):
        self.contest = contest
        self.name_servers = name_servers
        self.next_restore = 0
        self.cluster = contest.cluster
        self.counts = collections.Counter()
        self.node_mutexes = {node: threading.Lock() for node in self.cluster.nodes}
        self.holder_mutex = threading.Lock()
        self.weights = {
            self.node_fault: 12,
            self.majority_fault: 1,
            self.holder_fault: 4,
            self.contender_fault: 3,
            self.deletion: 4,
            self.restore: 2,
            self.name_server_fault: 2,
        }

    def run(self, rng, n):
        """Begin `n` faults, about one a second, and wait until all of them are over."""
        with concurrent.futures.ThreadPoolExecutor(FAULTS_AT_ONCE) as pool:
            begun = []
            for fault in rng.choices(list(self.weights), list(self.weights.values()), k=n):
                begun.append(pool.submit(fault, random.Random(rng.random())))
                time.sleep(rng.uniform(0, 0.8 * TTL_S))
        self.counts.update(future.result() for future in begun)

    @contextlib.contextmanager
    def failed_node(self, node, kind):
        with self.node_mutexes[node]:
            if kind == "partition":
                with self.cluster.cut_off(node):
                    yield
            elif kind == "pause":
                node.pause()
                yield
                node.resume()
            else:
                node.kill()
                yield
                node.start(wait=True)

    def node_fault(self, rng):
        kind = rng.choice(("kill", "pause", "partition"))
        node = rng.choice(self.cluster.nodes)
        if rng.random() < 0.4:
            node = self.cluster.leader() or node
        with self.failed_node(node, kind):
            time.sleep(rng.uniform(0.05, 0.8) * TTL_S)
        return kind + " of a node"

    def majority_fault(self, rng):
        # Two of these faults could wait for each other's nodes, unless both take their
        # nodes in the same order.
        nodes = sorted(rng.sample(self.cluster.nodes, rng.choice((2, 2, 3))), key=lambda n: n.id)
        with contextlib.ExitStack() as stack:
            for node in nodes:
                stack.enter_context(self.failed_node(node, rng.choice(("kill", "pause", "partition"))))
            time.sleep(rng.uniform(0.3, 1.5) * TTL_S)
        return "loss of the majority"

    def hit(self, contender, rng):
        """Let one fault happen to a contender, and return its name. Most cuts and stops
        last longer than the TTL, so that another contender gets the lock meanwhile."""
        kind = rng.choice(("block", "refuse", "SIGKILL", "SIGTERM", "SIGSTOP"))
        seconds = rng.uniform(0.5, 2) * TTL_S
        if kind in ("block", "refuse"):
            with self.cluster.cut_off(contender, kind):
                time.sleep(seconds)
            return "partition"
        process = contender.send(signal.Signals[kind])
        if kind == "SIGSTOP":
            time.sleep(seconds)
            process.send_signal(signal.SIGCONT)
        return kind

    def holder_fault(self, rng):
        # A job that ends by itself proves nothing, so we ask it to stay during the fault.
        with self.holder_mutex:
            holder, job = self.contest.holder()
            stay = pathlib.Path(self.cluster.path(job + ".stay"))
            stay.touch()
            kind = self.hit(holder, rng)
            # After a kill the job stays for good, because we cannot tell when it has noticed.
            if kind != "SIGKILL":
                stay.unlink()
        return kind + " of the holder"

    def contender_fault(self, rng):
        return self.hit(rng.choice(self.contest.contenders), rng) + " of any contender"

    @contextlib.contextmanager
    def robbed_holder(self, rng):
        """Keep the current job running while its lock is taken away. Half of the holders are
        cut off, and cannot learn of it. Yields the words that say so."""
        holder, job = self.contest.holder()
        stay = pathlib.Path(self.cluster.path(job + ".stay"))
        stay.touch()
        is_cut_off = rng.random() < 0.5
        with self.cluster.cut_off(holder) if is_cut_off else contextlib.nullcontext():
            yield " with the holder cut off" if is_cut_off else ""
            time.sleep(TTL_S)
        stay.unlink()

    def delete(self, first, end):
        body = json.dumps(
            {"key": base64.b64encode(first.encode()).decode(), "range_end": base64.b64encode(end.encode()).decode()}
        )
        self.cluster.insist("POST", "/v3/kv/deleterange", body)

    def deletion(self, rng):
        what, first, end = rng.choice(
            (
                ("all keys", KEY, KEY + "0"),
                ("all keys", KEY, KEY + "0"),
                ("the name", KEY, ""),
                ("the queue", KEY + "/", KEY + "0"),
            )
        )
        with self.holder_mutex, self.robbed_holder(rng) as how:
            self.delete(first, end)
        return "deletion of " + what + how

    def restore(self, rng):
        if time.monotonic() < self.next_restore:
            return self.deletion(rng)
        self.next_restore = float("inf")
        with self.holder_mutex, contextlib.ExitStack() as stack:
            for node in self.cluster.nodes:
                stack.enter_context(self.node_mutexes[node])
            self.cluster.prepare_restore()
            # The backup must not know the holder, not even as a waiting client.
            self.delete(KEY + "/", KEY + "0")
            self.contest.wait_turns(1)
            with self.robbed_holder(rng) as how:
                self.cluster.switch_to_restored()
        self.next_restore = time.monotonic() + RESTORES_APART_S
        return "restore" + how

    def name_server_fault(self, rng):
        servers = rng.choice((SERVERS[:1], SERVERS))
        with self.name_servers.down(servers):
            time.sleep(rng.uniform(1, 4) * TTL_S)
        return "death of %d of 2 name servers" % len(servers)


class Contenders(unittest.TestCase):
    def test_jobs_never_overlap(self):
        rng = random.Random(SEED)
        with NameServers() as name_servers, NamedCluster(TIMERS) as cluster:
            with Contest(cluster, [KEY] * N_CONTENDERS) as contest:
                faults = Faults(contest, name_servers)
                for _ in rounds(SECONDS):
                    faults.run(rng, FAULTS_PER_ROUND)
                    self.assertEqual(record.violations(contest.lines())[:5], [])
                    contest.wait_turns(3)
                contest.wait_turns(N_CONTENDERS)
            wait_for(lambda: not contest.processes_left(), "the last job to end", end=10)
            lines = contest.lines()
            self.assertEqual(record.violations(lines)[:5], [])
            self.assertEqual([text for c in contest.contenders for text in c.surprises], [])
            self.assertTrue(name_servers.asked)

        statuses = sum((c.statuses for c in contest.contenders), collections.Counter())
        print(
            "    SEED=%d: %d faults, %d jobs, %d lines, no overlap"
            % (SEED, faults.counts.total(), len(record.turns(lines)), len(lines))
        )
        print("    faults:", dict(sorted(faults.counts.items())))
        print("    statuses of lock:", dict(sorted(statuses.items())))

    def test_holder_that_is_cut_off_loses_the_lock(self):
        """The partitions above would prove nothing if `lock` found a way around the relays."""
        with GuardedCluster(TIMERS) as cluster, Contest(cluster, [KEY] * 2) as contest:
            stay = pathlib.Path(cluster.path("every.stay"))
            stay.touch()
            holder, _ = contest.holder()
            with cluster.cut_off(holder):
                wait_for(lambda: holder.statuses[LOCK_LOST], "the holder to give up")
                stay.unlink()
                contest.wait_turns(1)
            self.assertEqual(record.violations(contest.lines()), [])

    def test_judge_finds_a_planted_overlap(self):
        """Two contenders use different locks, so nothing keeps their jobs apart."""
        with GuardedCluster(TIMERS) as cluster, Contest(cluster, [PREFIX + "one", PREFIX + "other"]) as contest:
            wait_for(
                lambda: any(text.startswith("overlap") for text in record.violations(contest.lines())), "an overlap"
            )

    def test_judge_finds_a_single_late_line_and_a_fence_that_does_not_rise(self):
        def judge(*texts):
            return [text.partition(":")[0] for text in record.violations([record.parse(text) for text in texts])]

        self.assertEqual(judge("5 a parent", "5 a child", "8 b parent"), [])
        self.assertEqual(judge("5 a parent", "8 b parent", "5 a child"), ["overlap"])
        self.assertEqual(judge("5 a parent", "5 b parent"), ["the fence did not rise"])
        self.assertEqual(judge("5 a parent", "4 b parent"), ["the fence did not rise"])
