"""Run clusters in which some members use the last release.

`make last-release` builds the program of that release from the history of the repository.
"""

import os
import pathlib
import re
import subprocess
import unittest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.settings import BINARY, ROOT
from tests.lib.python.waiting import wait_for

OLD_COMMIT = re.search(r"^LAST_COMMIT +:= (\w+)", pathlib.Path(ROOT, "tests/tests.mk").read_text(), re.M)[1]
HAS_HISTORY = subprocess.run(["git", "cat-file", "-e", OLD_COMMIT], cwd=ROOT, capture_output=True).returncode == 0
NO_HISTORY = "the program of the last release can only be built in a clone with history"
OLD = os.path.join(ROOT, "build", "last-release", "raftexample") if HAS_HISTORY else None


def prepare():
    if OLD:
        subprocess.run(["make", "-s", f"-j{os.process_cpu_count()}", "last-release"], cwd=ROOT, check=True)


def cluster_of(program, flags=None):
    """Create a cluster of three nodes that run this program, without starting them."""
    c = TimedCluster(3, flags, start=False)
    for node in c.nodes:
        node.binary = program
    return c


@unittest.skipUnless(OLD, NO_HISTORY)
class Releases(unittest.TestCase):
    def upgrade(self, c, *nodes, **flags):
        """Restart these nodes with the present program, one after the other."""
        for node in nodes:
            self.assertEqual(node.stop(), 0)
            node.binary = BINARY
            node.start(**flags)
            c.wait_ready()
            c.wait_caught_up()

    def hand_over(self, c, node):
        c.wait_caught_up()
        leader = c.wait_leader()
        if leader is not node:
            leader.call("maintenance/transfer-leadership", targetID=node.id)
        wait_for(lambda: c.leader() is node, "the new leader")
