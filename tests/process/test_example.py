"""Check that examples/replicated_log.c keeps all acknowledged lines.

Clients append lines while a process is killed every second, one member is added, and
another is removed. Reads must contain all lines that were acknowledged before. At the
end, every member must have each of these lines once and in order.

A founder whose disk was lost must not help to elect a member that lacks a line.
"""

import os
import random
import shutil
import socket
import tempfile
import threading
import time
import unittest

import pytest

from tests.lib.python.compiling import compiled
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY, ROOT, SEED, time_for
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

SECONDS = time_for(20)
CLIENTS = 4
SOURCE = os.path.join(ROOT, "examples", "replicated_log.c")
LIBRARIES = os.path.join(os.path.dirname(BINARY), "etcdraft")
ARCHIVES = [os.path.join(LIBRARIES, name) for name in ("libetcdraft-store.a", "libetcdraft.a")]

rng = random.Random(SEED)


def prepare():
    """Build the example, and return its path. None if the libraries are missing."""
    if not all(map(os.path.exists, ARCHIVES)):
        return None
    return compiled(
        "replicated_log",
        [SOURCE, *ARCHIVES],
        "-std=gnu23",
        "-Wall",
        "-Wextra",
        "-Werror",
        "-I",
        os.path.join(LIBRARIES, "include"),
    )


class Member(Process):
    """A process of the example, with a directory that remains when it ends."""

    def __init__(self, program, work, port, founders=()):
        self.port = port
        self.args = [program, os.path.join(work, str(port)), str(port)]
        self.args += [str(f) for f in founders]
        super().__init__(self.args[1] + ".log")
        self.start()

    def start(self):
        self.spawn(self.args)

    def kill(self):
        self.check()
        super().kill()


def ask(port, line, timeout=2):
    """Send a request. Returns the response without its last line, or None if the
    outcome is unknown."""
    answer = b""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout) as s:
            s.settimeout(timeout)
            s.sendall(line.encode() + b"\n")
            while not answer.endswith((b"ok\n", b"again\n")):
                piece = s.recv(1 << 20)
                if not piece:
                    return None
                answer += piece
    except OSError:
        return None
    return answer[:-3].decode() if answer.endswith(b"ok\n") else None


class Client(threading.Thread):
    """Appends numbered lines, each once, and sometimes reads."""

    def __init__(self, name, group):
        super().__init__(daemon=True)
        self.name = name
        self.group = group
        self.acked = []
        self.n = 0
        self.n_reads = 0
        self.stale = []
        self.stopped = False

    def read(self):
        """Read from any member. The last acknowledged line must be there."""
        text = ask(rng.choice(self.group).port, "read")
        if text is not None:
            self.n_reads += 1
            if self.acked and self.acked[-1] + "\n" not in text:
                self.stale.append(self.acked[-1])

    def run(self):
        next_read = 0
        while not self.stopped:
            if time.monotonic() > next_read:
                self.read()
                next_read = time.monotonic() + 1
            line = "%s-%d" % (self.name, self.n)
            self.n += 1
            if ask(rng.choice(self.group).port, "append " + line) is not None:
                self.acked.append(line)


@pytest.mark.unsanitized
class Example(unittest.TestCase):
    def setUp(self):
        self.program = prepare()
        if self.program is None:
            self.skipTest("libetcdraft-store.a is missing: run make lib")
        self.work = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, self.work)
        ports = [free_port() for _ in range(3)]
        self.group = [Member(self.program, self.work, p, ports) for p in ports]
        self.addCleanup(lambda: [m.kill() for m in self.group])

    def kill_for(self, seconds):
        """Kill one process per second, and restart it after up to half a second."""
        end = time.monotonic() + seconds
        while time.monotonic() < end:
            victim = rng.choice(self.group)
            victim.kill()
            time.sleep(rng.uniform(0, 0.5))
            victim.start()
            time.sleep(0.5)

    def request(self, line):
        """Send a request to random members until one accepts it."""
        return wait_for(lambda: ask(rng.choice(self.group).port, line) is not None, line)

    def check(self, port, clients):
        text = wait_for(lambda: ask(port, "read", 30), "read from %d" % port)
        lines = text.splitlines()
        place = {line: i for i, line in enumerate(lines)}
        self.assertEqual(len(place), len(lines), "a line is there twice")
        for c in clients:
            lost = [line for line in c.acked if line not in place]
            self.assertEqual(lost, [], "member %d lost lines" % port)
            places = [place[line] for line in c.acked]
            self.assertEqual(places, sorted(places), "lines of %s" % c.name)
        return len(lines)

    def test_founder_without_its_disk_does_not_vote(self):
        a, b, c = self.group
        self.request("append first")
        c.kill()
        wait_for(lambda: ask(a.port, "append second") is not None, "the other two")
        a.kill()
        b.kill()
        shutil.rmtree(b.args[1])
        b.start()
        c.start()
        b.wait_said("its disk was lost")
        a.start()
        self.assertIn("second", wait_for(lambda: ask(c.port, "read"), "read"))

    def test_no_acknowledged_line_is_lost(self):
        clients = [Client("c%d" % i, self.group) for i in range(CLIENTS)]
        for c in clients:
            c.start()
        self.kill_for(SECONDS / 3)
        joiner = Member(self.program, self.work, free_port())
        self.request("add %d" % joiner.port)
        self.group.append(joiner)
        self.kill_for(SECONDS / 3)
        self.request("remove %d" % self.group[0].port)
        self.group.pop(0).kill()
        self.kill_for(SECONDS / 3)
        for c in clients:
            c.stopped = True
            c.join()
            self.assertEqual(c.stale, [], "stale reads")

        def same_count():
            """Compare again, because a line whose client has given up may still be
            added to the log."""
            counts = {self.check(m.port, clients) for m in self.group}
            return len(counts) == 1 and counts.pop()

        n_lines = wait_for(same_count, "the same lines on all members")
        acked = sum(len(c.acked) for c in clients)
        self.assertGreater(acked, 0)
        print(
            "    %d s, %d lines appended, %d of them acknowledged, %d in the log, "
            "%d reads" % (SECONDS, sum(c.n for c in clients), acked, n_lines, sum(c.n_reads for c in clients))
        )
