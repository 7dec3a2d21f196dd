"""Let a test move the clock of its cluster forward, so that it need not wait for timeouts.

We move the clock one tick at a time, and wait until all nodes have processed each step. If a
node gets no CPU time, it holds up the clock, so the others do not take it for dead. Real time
keeps passing as well. The part that runs inside the nodes is in clock.c.

Commands cannot hold up the clock. If it raced, a node's time limits would expire between two
requests of a command, but only on an idle machine. So hurried() slows down while a command runs.
"""

import contextlib
import glob
import mmap
import os
import pathlib
import threading
import time

from tests.lib.python.cluster import ELECTION_S, Cluster
from tests.lib.python.compiling import preloaded_library, preloading
from tests.lib.python.settings import BINARY, PATIENCE
from tests.lib.python.waiting import wait_for

NODES_MAX = 64
AHEAD_MS, BACK_MS, IS_MOVING, DONE_MS = range(4)  # fields of struct shared in clock.c

# Each tick is a step, so ticks are longer than in other tests. Tests that wait for many
# election timeouts use FEW_TICKS.
TICKS = {"tick_ms": 100, "election_ticks": 10 * ELECTION_S}
FEW_TICKS = {"tick_ms": 500, "election_ticks": 2 * ELECTION_S}

# While a command runs, the clock goes at most this many times as fast as real time.
SPEED_WITH_COMMAND = 10


def prepare():
    """Build the library, and return its path."""
    return preloaded_library("tests/lib/python/clock.c")


def children_of(task):
    """Return the processes that a thread has started. `task` is its directory in /proc."""
    try:
        return [int(pid) for pid in pathlib.Path(task, "children").read_text().split()]
    except OSError:
        return []  # it has ended


def is_command(pid):
    """Return whether a process is etcdctl, or our program with a command, rather than with flags."""
    try:
        program, first, *_ = os.fsdecode(pathlib.Path(f"/proc/{pid}/cmdline").read_bytes()).split("\0")
    except OSError, ValueError:
        return False  # it has ended
    name = os.path.basename(program)
    return name == "etcdctl" or (name in ("raftexample", os.path.basename(BINARY)) and first[:1].isalpha())


def is_command_running(nodes):
    """Look for a command among our descendants, apart from `nodes`. Tests start commands in many ways,
    also through shells, and here none of them can forget to say so."""
    servers = {node.proc.pid for node in nodes if node.proc is not None}
    pids = [pid for task in glob.glob("/proc/self/task/*") for pid in children_of(task) if pid not in servers]
    while pids:
        pid = pids.pop()
        if is_command(pid):
            return True
        pids += children_of(f"/proc/{pid}/task/{pid}")
    return False


class TimedCluster(Cluster):
    """A cluster whose nodes use the clock of the test. Their wall clock begins `back_s`
    seconds in the past, so that other programs do not see times in the future."""

    def __init__(self, n=3, flags=None, back_s=0, **options):
        self.back_s = back_s
        self.shared = None
        super().__init__(n, {**TICKS, **(flags or {})}, **options)

    def clock_env(self):
        """Return the variables with which a program uses this clock."""
        path = os.path.join(self.dir, "clock")
        if self.shared is None:
            with open(path, "w+b") as f:
                f.truncate(8 * (DONE_MS + NODES_MAX))
                self.shared = memoryview(mmap.mmap(f.fileno(), 0)).cast("q")
            self.shared[BACK_MS] = 1000 * self.back_s
        return preloading(prepare(), {"TEST_CLOCK": path})

    def env_of(self, node, env):
        return preloading(prepare(), {**self.clock_env(), **env, "TEST_CLOCK_NODE": str(self.nodes.index(node))})

    def now(self):
        """Return the wall clock of the nodes, like time.time()."""
        return time.time() + (self.shared[AHEAD_MS] - self.shared[BACK_MS]) / 1000

    def _step(self, ms, is_over):
        """Move the time, and wait until all running nodes have processed it."""
        self.shared[AHEAD_MS] += ms
        time.sleep(0.001)
        for i, node in enumerate(self.nodes):
            while (
                self.shared[DONE_MS + i] < self.shared[AHEAD_MS]
                and node.is_running()
                and not node.is_paused
                and not is_over()
            ):
                time.sleep(0.001)

    def pass_time(self, seconds, step_ms=None):
        """Let time pass. Steps that are longer than a tick are quicker. They count as one
        tick, so that only limits of the clock expire, such as those for clients."""
        step_ms = step_ms or self.flags["tick_ms"]
        deadline = time.monotonic() + 120 * PATIENCE

        def is_over():
            assert time.monotonic() < deadline, "a node does not run its event loop"

        self.shared[IS_MOVING] = True
        for left in range(round(1000 * seconds), 0, -step_ms):
            self._step(min(left, step_ms), is_over)
        self.shared[IS_MOVING] = False

    def next_second(self):
        """Move to the next second, and return it. All earlier writes are before it."""
        second = int(self.now()) + 1
        self.pass_time(second - self.now() + 0.002, 1000)
        return second

    @contextlib.contextmanager
    def hurried(self, pause_s=0, unless=lambda: False):
        """Let time pass as quickly as the nodes can follow, during a with statement.
        `pause_s` is real time between two ticks, which is longer while a command runs. No tick is added
        while `unless` holds."""
        end = threading.Event()
        tick_ms = self.flags["tick_ms"]
        # The clock also gains the real time of the pause.
        long_pause_s = max(pause_s, tick_ms / 1000 / (SPEED_WITH_COMMAND - 1))

        def move():
            while not end.wait(long_pause_s if is_command_running(self.nodes) else pause_s):
                if not unless():
                    self._step(tick_ms, end.is_set)

        mover = threading.Thread(target=move)
        self.shared[IS_MOVING] = True
        mover.start()
        try:
            yield
        finally:
            end.set()
            mover.join()
            self.shared[IS_MOVING] = False

    def force_founding(self):
        with self.hurried(pause_s=0.01):
            return super().force_founding()

    def hurry_until(self, condition, what):
        """Call wait_for for a condition that becomes true after a timeout."""
        with self.hurried():
            return wait_for(condition, what)
