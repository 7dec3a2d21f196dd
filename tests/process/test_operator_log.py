"""The log as an operator reads it: planned work causes no warning, an incident is told in
plain words, and members have the names that `status` shows."""

import re
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.waiting import wait_for

# With --members, a line must not refer to a member by its id.
NUMBERED = r"\b(member|members|peer|node|leader is|leadership to|in place of) \d+(?![\d.]*\.\d)"
TRANSPORT_WORDS = r"msgapp|message stream|posted message|probe"


def lines_of(c):
    """Stop all nodes, and return the lines of all their lives."""
    lines = []
    for node in c.running():
        node.stop()
    for node in c.nodes:
        with open(node.log_path) as f:
            lines += ["%s: %s" % (node, line) for line in f]
    return lines


def settle(c, condition, what):
    """Move the time until `condition` holds. We do not move it while a node loads its data, or
    while running nodes connect, because a busy machine would otherwise make these states last."""

    def is_loading(node):
        page = node.page("/status")
        return page is None or b"loading" in page.body

    def lacks_connection(node):
        page = node.page("/metrics")
        return page is None or re.search(rb"(?m)^etcd_network_active_peers\S* 0$", page.body)

    def is_starting():
        nodes = c.running()
        return any(map(is_loading, nodes)) or (nodes == c.nodes and any(map(lacks_connection, nodes)))

    with c.hurried(unless=is_starting):
        wait_for(condition, what)


def is_connected(c, nodes):
    """Return whether each of the nodes is ready, and has its connections to the others."""

    def n_peers(node):
        page = node.page("/metrics")
        return page and len(re.findall(rb"(?m)^etcd_network_active_peers\S* 1$", page.body))

    return c.leader() and all(node.is_ready() and n_peers(node) == len(nodes) - 1 for node in nodes)


class Reading(unittest.TestCase):
    def assert_no_line(self, lines, pattern):
        self.assertEqual([line for line in lines if re.search(pattern, line)], [], "".join(lines))


class PlannedWork(Reading):
    """A first start, a rolling restart, growing, move-leader and shrinking."""

    def assert_calm(self, lines):
        self.assert_no_line(lines, r"Z (warn|error) (?! ?open to )")
        self.assert_no_line(lines, TRANSPORT_WORDS)

    def test_fixed_ids(self):
        with Cluster(3) as c:

            def wait_connected():
                wait_for(lambda: is_connected(c, c.running()), "all connections")

            for node in c.nodes:
                wait_connected()
                self.assertEqual(node.stop(), 0)
                node.start()
            wait_connected()

            new = c.add_node(4)
            self.assertEqual(c[1].http("POST", "/4", new.url).status, 204)
            new.start().wait_said("member 4 votes now")
            wait_connected()
            command("move-leader", client_url(c[1]), 4)

            for leaving in (c[3], new):  # a follower, and the leader
                self.assertEqual(c[1].http("DELETE", "/%d" % leaving.id).status, 204)
                self.assertEqual(leaving.wait_exit(), 0)
                wait_connected()
            self.assert_calm(lines_of(c))

    def test_members(self):
        with SeatedCluster(3, start=False) as c:

            def wait_connected(nodes):
                settle(c, lambda: is_connected(c, nodes), "all connections")

            for node in c.nodes:
                node.start()
            wait_connected(c.nodes)
            first = list(c.nodes)
            for node in first:
                self.assertEqual(node.stop(), 0)
                node.start()
                wait_connected(c.nodes)
                self.assertEqual(node.said("new members"), [])

            new = c.add_seat()
            c.listed = list(c.nodes)
            new.start()
            for node in first:
                wait_connected(c.nodes)
                self.assertEqual(node.stop(), 0)
                node.start()
            settle(c, lambda: new.said("member db4 votes now"), "the vote")
            wait_connected(c.nodes)
            command("move-leader", client_url(new), "db4")
            first[0].wait_said("leader is db4 at term")

            c.listed = first
            for node in [new] + first:
                wait_connected(c.nodes)
                self.assertEqual(node.stop(), 0)
                node.start()
            settle(c, lambda: new.said("has left the cluster"), "db4 to leave")
            lines = lines_of(c)
            self.assert_calm(lines)
            self.assert_no_line(lines, NUMBERED)


class Incidents(Reading):
    def test_killed_leader(self):
        with SeatedCluster(3) as c:
            settle(c, lambda: is_connected(c, c.nodes), "all connections")
            old = c.wait_leader()
            witness = c.others(old)[0]
            old.kill()
            witness.wait_said("warn  peer %s: is lost" % old.name)
            settle(c, c.leader, "a leader")
            self.assertRegex(
                witness.wait_said("in place of " + old.name)[-1],
                r"leader is %s at term \d+, .*waited about [\d.]+ s" % c.leader().name,
            )

            c.hurry_until(lambda: witness.said("start its node"), "the lasting loss")
            self.assertRegex(
                witness.said("start its node")[0], r"warn  peer %s: no connection to %s for \d+ s" % (old.name, old.url)
            )
            old.wipe()
            old.start()
            c.wait_ready()
            witness.wait_said("member %s has come back without usable data" % old.name)
            old.wait_said("warn  %s has no data, although it was a member" % old.name)
            lines = lines_of(c)
            self.assert_no_line(lines, NUMBERED)
            self.assert_no_line(lines, TRANSPORT_WORDS)

    def test_wait_that_lasts_becomes_a_warning(self):
        with SeatedCluster(2, start=False) as c:
            node = c.nodes[0].start()
            c.hurry_until(lambda: node.said("warn  waiting for db2"), "the warning")
            self.assertIn("info  waiting for db2", node.said("waiting for db2")[0])
