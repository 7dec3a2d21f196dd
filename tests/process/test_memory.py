"""A node goes by the memory that is really in use, and by the limit that applies now. The limit is
that of a control group, or else ulimit -d."""

import os
import re
import resource
import signal
import tempfile
import unittest
from contextlib import closing, contextmanager

import pytest

from tests.faults.greedy.limits import Member, MiB, data_limit
from tests.lib.python.cluster import Cluster
from tests.lib.python.compiling import preloaded_library, preloading


def prepare():
    return preloaded_library("tests/process/leak.c")


def metric(node, name):
    return int(re.search(r"\nraftexample_memory_%s (\d+)" % name, node.page("/metrics").body.decode())[1])


@contextmanager
def small_node(memory, may_group=True):
    with (
        tempfile.TemporaryDirectory(dir=os.environ.get("TMPDIR", "/var/tmp")) as disk,
        Cluster(1, start=False) as c,
        closing(Member(c[1], memory, may_group, may_mount=False)) as member,
    ):
        # On a tmpfs, the files would get half of the memory.
        c[1].spawn(member.limiter() + c[1].command(data_dir=disk), env=preloading(prepare(), {}))
        c.wait_ready()
        yield c[1]


@pytest.mark.unsanitized
class Memory(unittest.TestCase):
    def test_leak_stops_growth_until_it_ends(self):
        with small_node(128 * MiB) as node:
            self.assertEqual(node.put("/old", b"1").status, 204)
            leaked = 0
            while metric(node, "pressure") < 2:
                leaked += 4 * MiB
                node.signal(signal.SIGRTMIN)
                node.wait(lambda leaked=leaked: metric(node, "resident_bytes") > leaked, "the leak to show")
            self.assertGreater(metric(node, "uncounted_bytes"), 100 * MiB)
            self.assertLess(metric(node, "resident_bytes"), 123 * MiB)
            refusal = node.put("/new", b"1")
            self.assertEqual(refusal.status, 507)
            self.assertIn(b"memory", refusal.body)
            self.assertEqual(node.put("/old", b"2").status, 204)
            self.assertEqual(node.get("/old").body, b"2")
            grants = [node.http("POST", "/v3/lease/grant", b'{"TTL":600}').status for _ in range(400)]
            self.assertEqual((grants[0], grants[-1]), (200, 429))
            node.wait_said("memory is short (of 128.0 MiB, the store takes ")

            node.signal(signal.SIGRTMAX)
            node.wait(lambda: node.put("/new", b"1").status == 204, "writes to work again")

    def test_limit_is_read_again(self):
        with small_node(256 * MiB, may_group=False) as node:
            self.assertEqual(round(node.status()["data_limit"] / MiB), 143)
            resource.prlimit(node.proc.pid, resource.RLIMIT_DATA, (data_limit(128 * MiB),) * 2)
            node.wait(lambda: round(node.status()["data_limit"] / MiB) == 60, "the lower limit")
