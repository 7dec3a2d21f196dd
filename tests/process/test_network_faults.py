"""Firewalls that refuse connections, and machines that disappear: a leader that others
can reach stays leader, and a lost leader is replaced."""

import os
import tempfile
import unittest

import pytest

from tests.lib.python.machines import Machines, missing
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

REFUSALS = ("reject with tcp reset", "reject with icmp type port-unreachable", "reject with icmp type admin-prohibited")


@pytest.mark.needs("nft")
@unittest.skipIf(missing(), missing())
class NetworkFaults(unittest.TestCase):
    def setUp(self):
        self.dir = tempfile.TemporaryDirectory(prefix="raftexample-test-")
        self.addCleanup(self.dir.cleanup)

    def make(self, n):
        ms = Machines(n, self.dir.name)
        self.addCleanup(ms.__exit__)
        return ms

    def test_firewall_that_refuses_one_member(self):
        """One member cannot reach the leader and assumes that it is dead. The others
        can reach it."""
        for refusal in REFUSALS:
            with self.subTest(refusal), self.make(3) as ms:
                # The election timeout is 10 s, so that a busy machine causes no election.
                ms.start("--election-ticks", "100")
                leader = ms.wait_leader()
                misled, other = [m for m in ms.all if m is not leader]
                term = wait_for(lambda leader=leader: ms.status(leader), "its status")["term"]
                leader.filter("ip saddr %s tcp dport 2380 %s" % (misled.address, refusal))
                misled.filter("ip saddr %s tcp dport 2380 %s" % (leader.address, refusal))
                wait_for(lambda misled=misled: (ms.status(misled) or {}).get("leader") == 0, "the false alarm")
                self.assertEqual(ms.put(other, "a", "1"), "204")
                leader.filter(None)
                misled.filter(None)
                self.assertIs(ms.wait_leader(), leader)
                self.assertEqual(wait_for(lambda leader=leader: ms.status(leader), "its status")["term"], term)
                # The write may be lost on a connection that the firewall has broken.
                wait_for(lambda misled=misled: ms.put(misled, "a", "2") == "204", "a write")

    def test_machine_that_vanishes(self):
        ms = self.make(3)
        ms.start()
        leader = ms.wait_leader()
        others = [m for m in ms.all if m is not leader]
        leader.link(False)
        wait_for(lambda: ms.put(others[0], "a", "1") == "204", "a write")
        self.assertIsNot(ms.wait_leader(others), leader)
        leader.link(True)
        wait_for(lambda: ms.put(leader, "a", "2") == "204", "a write")

    def test_host_with_several_addresses(self):
        """One address of each host does not respond. This must not delay the detection
        that the leader's process has ended. The election timeout is too long to hide a
        delay."""

        def name_hosts(ms):
            path = os.path.join(self.dir.name, "hosts")
            with open(path, "w") as f:
                for m in ms.all:
                    m.host = "machine%d.test" % m.id
                    for address in ("10.77.0.%d" % (100 + m.id), m.address):
                        f.write("%s %s\n" % (address, m.host))
                    m.run("ip", "addr", "add", "10.77.0.%d/24" % (100 + m.id), "dev", "eth0")
            for m in ms.all:
                m.hosts = path
                m.filter("ip daddr 10.77.0.%d drop" % (100 + m.id))

        ms = self.make(3)
        name_hosts(ms)
        for m in ms.all:
            m.start(ms.all, "--election-ticks", "10000")
        leader = ms.wait_leader()
        others = [m for m in ms.all if m is not leader]
        self.assertEqual(ms.put(others[0], "a", "1"), "204")
        leader.kill()
        wait_for(lambda: ms.put(others[0], "a", "2") == "204", "a write")
        others[0].wait_said("has closed its connections")
