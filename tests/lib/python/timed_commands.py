"""The bases of the tests of commands that run for long, such as lock, register and watch."""

import fcntl
import os
import unittest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS
from tests.lib.python.waiting import wait_for

# A start script whose descendants are hard to end: one ignores SIGTERM, one has a process
# group of its own, and one has left both its session and its parent.
STUBBORN = """exec 9>alive; flock -s 9; echo $$ >pid
sh -c 'trap "" TERM; touch deaf; sleep 100' &
timeout 100 sh -c 'trap "touch asked; exit" TERM; touch apart; sleep 100 & wait' &
(setsid sh -c 'trap "" TERM; touch away; sleep 100' &)
until [ -e deaf ] && [ -e apart ] && [ -e away ]; do sleep 0.01; done
touch started
"""

# Runs until the file `done` exists.
POLITE = "touch started; until [ -e done ]; do sleep 0.01; done"


class Locks(unittest.TestCase):
    """The commands have a clock that tests can move. The node keeps the real time, so no
    lease expires, and the next holder can only begin because a lock was freed."""

    def setUp(self):
        self.c = self.enterContext(Cluster(1))
        self.clock = self.enterContext(TimedCluster(0, start=False))
        self.node, self.url = self.c[1], client_url(self.c[1])
        self.n_started = 0

    def path(self, name):
        return os.path.join(self.c.dir, name)

    def touch(self, name):
        open(self.path(name), "w", encoding="utf-8").close()

    def read(self, name):
        with open(self.path(name), encoding="utf-8") as f:
            return f.read()

    def wait_file(self, name):
        wait_for(lambda: os.path.exists(self.path(name)), "the file " + name)

    def spawn(self, *args):
        self.n_started += 1
        process = Process(self.path("command%d.log" % self.n_started))
        # The new session has no terminal, wherever this test runs.
        process.spawn(["setsid", *args], self.c.dir, self.clock.clock_env())
        self.addCleanup(process.kill)
        return process

    def lock(self, script, key="/l", flags=()):
        """With ten times the default TTL, a slow machine does not run into a deadline."""
        return self.spawn(BINARY, "lock", self.url, key, "--ttl", "150s", *flags, "--", "sh", "-c", script)

    def hold(self, script=POLITE, **more):
        holder = self.lock(script, **more)
        self.wait_file("started")
        return holder

    def skips(self):
        """Assert that somebody else has the lock, and that we hear nothing of it."""
        self.assertEqual(command("lock", self.url, "/l", "--timeout", "0", "--", "true", status=124), "")

    def lease_of(self, key):
        return self.node.call("kv/range", key=key)["kvs"][0]["lease"]

    def is_job_alive(self):
        with open(self.path("alive"), encoding="utf-8") as f:
            try:
                fcntl.flock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False

    def pass_time(self, seconds):
        self.clock.pass_time(seconds, 1000 * seconds)

    def pass_time_until(self, condition, what):
        wait_for(lambda: condition() or self.pass_time(50), what)

    def wait_script_ended(self):
        wait_for(lambda: not os.path.exists("/proc/" + self.read("pid").strip()), "the script's end")

    def guard_of(self, holder):
        pid = holder.proc.pid
        for _ in ("the sweeper", "the guard"):
            with open("/proc/%d/task/%d/children" % (pid, pid), encoding="utf-8") as f:
                pid = int(f.read())
        return pid


class Commands(unittest.TestCase):
    """The commands have a clock that tests can move. Each test sets self.c to its cluster."""

    def setUp(self):
        self.clock = self.enterContext(TimedCluster(0, start=False))
        self.env = {**NO_SYSTEM_CAS, **self.clock.clock_env()}
        self.n_started = 0

    def path(self, name):
        return os.path.join(self.c.dir, name)

    def write(self, name, text):
        with open(os.open(self.path("new"), os.O_WRONLY | os.O_CREAT, 0o600), "w", encoding="utf-8") as f:
            f.write(text)
        os.rename(self.path("new"), self.path(name))

    def spawn(self, *args):
        self.n_started += 1
        process = Process(self.path("command%d.log" % self.n_started))
        process.spawn(["setsid", BINARY, *args], self.c.dir, self.env)
        self.addCleanup(process.kill)
        return process

    def watch(self, *args):
        watch = self.spawn("watch", *args)
        watch.wait_said("watching for changes")
        return watch

    def hold(self, *args):
        """Start a job whose lock is renewed every 200 s."""
        holder = self.spawn("lock", *args, "/l", "--ttl", "1000s", "--", "sh", "-c", POLITE)
        holder.wait(lambda: os.path.exists(self.path("started")), "the job")
        return holder

    def assert_job_ends_well(self, holder):
        self.write("done", "")
        self.assertEqual(holder.wait_exit(), 0, holder.log())

    def pass_time(self, seconds):
        self.clock.pass_time(seconds, round(1000 * seconds))

    def pass_time_until(self, condition, step_s=1):
        wait_for(lambda: condition() or self.pass_time(step_s), "the effect of the time")

    def wait_end(self, process, step_s=1):
        self.pass_time_until(lambda: not process.is_running(), step_s)
        return process.wait_exit()
