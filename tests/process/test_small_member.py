"""A member with little memory and a slow disk, beside two large members, falls behind
while clients write large values. It stays alive, and catches up."""

import os
import unittest
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.faults.torture.nodes import Control
from tests.lib.python import faulty_disk
from tests.lib.python.cluster import Cluster, Node
from tests.lib.python.commands import command
from tests.lib.python.compiling import preloading

LIMIT = 200 << 20  # of which the stacks of the threads take a third
VALUE = b"v" * 1000000
WRITERS = 4
WRITES = 160


@pytest.mark.unsanitized
class SmallMember(unittest.TestCase):
    def test_slow_disk_does_not_fill_the_memory(self):
        limit = ["prlimit", "--data=%d" % LIMIT]
        with Cluster(3, start=False) as c:
            small = c[3]
            c[1].start(wait=False)
            c[2].start(wait=False)
            control = Control(os.path.join(c.dir, "control"))
            small.command = lambda **flags: limit + Node.command(small, **flags)
            small.start(env=preloading(faulty_disk.prepare(), {"TORTURE_CONTROL": control.path}))
            c.wait_ready()
            leader = c[1]
            command("move-leader", "127.0.0.1:%d" % leader.port, "1", program=leader.binary)
            control["hangs"] = 1
            with ThreadPoolExecutor(WRITERS) as pool:
                answers = set(pool.map(lambda i: leader.put("/k%d" % (i % WRITERS), VALUE).status, range(WRITES)))
            self.assertEqual(answers, {204})
            small.check()
            self.assertLess(small.rss(), 32 << 20)
            control.heal()
            c.wait_caught_up()
            self.assertEqual(small.get("/k0").body, VALUE)
