"""Run clusters in which some members use the last release.

`make check-last-release` builds the program of that release from the history of the repository. It
passes the path in the variable OLD_BINARY, and the release's commit in OLD_COMMIT.
"""

import os
import unittest

from clock import TimedCluster
from cluster import BINARY, wait_for

OLD = os.environ.get("OLD_BINARY")
OLD_COMMIT = os.environ.get("OLD_COMMIT")


def cluster_of(program, flags=None):
    """Create a cluster of three nodes that run this program, without starting them."""
    c = TimedCluster(3, flags, start=False)
    for node in c.nodes:
        node.binary = program
    return c


@unittest.skipUnless(OLD, "no program of the last release: make check-last-release builds it in a clone with history")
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
