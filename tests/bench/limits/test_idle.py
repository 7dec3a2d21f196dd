"""Nodes poll while requests arrive, but use no processor time afterwards. They sleep until
the next tick or message.
"""

import glob
import re
import time
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.waiting import wait_for

IDLE_S = 2
USUAL_TICKS = {"tick_ms": 100, "election_ticks": 50}


def wake_ups(node):
    """Return how often the threads have blocked so far."""
    n = 0
    for path in glob.glob("/proc/%d/task/*/status" % node.proc.pid):
        with open(path) as f:
            n += int(re.search(r"^voluntary_ctxt_switches:\s*(\d+)", f.read(), re.M)[1])
    return n


def wakes_a_second(node):
    before = wake_ups(node)
    began = time.monotonic()
    time.sleep(1)
    return (wake_ups(node) - before) / (time.monotonic() - began)


class Idle(unittest.TestCase):
    def test_nodes_sleep_after_load(self):
        with Cluster(3) as c:
            with KeepAlive(c.wait_leader()) as k:
                for i in range(300):
                    self.assertEqual(k.put("/k", "%d" % i).status, 204)
                    self.assertEqual(k.get("/k").status, 200)
            before = [n.cpu_s() for n in c.nodes]
            time.sleep(IDLE_S)
            for node, cpu_s in zip(c.nodes, before, strict=True):
                self.assertLess(node.cpu_s() - cpu_s, IDLE_S / 10)

    # Ticks cause ten wake-ups per second. Heartbeats of three links and
    # probes are added.
    def test_followers_sleep_between_ticks(self):
        with Cluster(3, dict(USUAL_TICKS, heartbeat_ticks=10)) as c:
            leader = c.wait_leader()
            self.assertEqual(leader.put("/k", "v").status, 204)
            for node in c.nodes:
                if node is not leader:
                    wait_for(lambda node=node: wakes_a_second(node) < 19, "%s to sleep" % node)

    def test_a_node_alone_sleeps(self):
        with Cluster(1, USUAL_TICKS) as c:
            self.assertEqual(c.wait_leader().put("/k", "v").status, 204)
            wait_for(lambda: wakes_a_second(c.nodes[0]) < 15, "the node to sleep")
