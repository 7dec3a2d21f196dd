"""Run clusters in which some members use an earlier release.

`make check-releases` builds the programs of these releases. The variable RELEASED lists the
releases to test, as in "0.1=PATH 0.2=PATH".
"""

import os
import re
import unittest

from clock import TimedCluster
from cluster import BINARY, wait_for

RELEASED = dict(word.split("=", 1) for word in os.environ.get("RELEASED", "").split())


def since(first):
    """Return the items of RELEASED from the release `first` on."""
    def numbers(release):
        return [int(n) for n in release.split(".")]
    return {release: program for release, program in RELEASED.items()
            if numbers(release) >= numbers(first)}


def runs_at_least(node, release):
    """Return whether the node runs this release or a later one."""
    return node.binary in (BINARY, *since(release).values())


def unconnected(node):
    """Return the ids of the members to which a node has no connection. Release 0.1 does
    not report any."""
    r = node.page("/metrics")
    found = re.findall(rb'^etcd_network_active_peers\{.*Remote="(\w+)"\} 0$',
                       r.body if r else b"", re.MULTILINE)
    return {int(member, 16) for member in found}


class MixedReleases(TimedCluster):
    """A cluster with members of earlier releases. These elect their first leader only
    after the election timeout, and their /status does not list what is pending."""

    def wait_leader(self):
        return self.leader() or self.hurry_until(self.leader, "a leader")

    def wait_ready(self):
        self.wait_leader()
        running = self.running()
        ids = {node.id for node in running}
        wait_for(lambda: not any(unconnected(node) & ids for node in running),
                 "connections between all nodes")
        wait_for(self.has_clocks, "the leader to read the clocks of a majority")

    def has_clocks(self):
        """Return whether the leader can record the times of writes. Releases up to 0.3 do
        not compare clocks."""
        lead = self.leader()
        st = lead and lead.status()
        return st and ("clocks" not in st or 2 * (len(st["clocks"]) + 1) > len(st["members"]))

    def wait_level(self, level):
        with self.hurried():
            wait_for(lambda: {(n.status() or {}).get("level") for n in self.running()} == {level},
                     "level %d" % level)
        self.wait_ready()


def cluster_of(program, flags=None):
    """Create a cluster of three nodes that run this program."""
    c = MixedReleases(3, flags, start=False)
    for node in c.nodes:
        node.binary = program
    return c


def has_history(node):
    """Return whether the node runs a release with the commands changes and undo, copies
    without a vote, and lists of keys that begin with any letter."""
    return runs_at_least(node, "0.4")


@unittest.skipUnless(RELEASED, "no program of an earlier release: "
                     "make check-releases builds them in a clone with history")
class Releases(unittest.TestCase):
    def go_on_as(self, c, node, program, **flags):
        """Restart a node with another program."""
        self.assertEqual(node.stop(), 0)
        node.binary = program
        node.start(**flags)
        c.wait_ready()
        c.wait_caught_up()

    def hand_over(self, c, node):
        c.wait_caught_up()
        leader = c.wait_leader()
        if leader is not node:
            leader.call("maintenance/transfer-leadership", targetID=node.id)
        wait_for(lambda: c.leader() is node, "the new leader")
