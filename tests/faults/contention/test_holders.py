"""A holder keeps its lock and its job while the cluster has a majority. The TTL and the
timers are the defaults, and each holder is given the URL of only one member."""

import contextlib
import signal
import unittest

from tests.faults.contention.guarded import PREFIX, USUAL_TIMERS, Client, GuardedCluster, shim
from tests.lib.python import rolling
from tests.lib.python.waiting import wait_for

prepare = shim

DEFAULT_TTL = "15s"
TIMED_OUT = 124


class Holders(unittest.TestCase):
    def setUp(self):
        stack = contextlib.ExitStack()
        self.addCleanup(stack.close)
        self.cluster = stack.enter_context(GuardedCluster(USUAL_TIMERS))
        self.holders = []

    def add_holders(self):
        """Start a holder at each member, each with a lock of its own. Older holders may
        have moved to other members. The new ones make sure that the next fault hits the
        member that some holder uses, and the only one that it was told of."""
        for node in self.cluster.nodes:
            holder = Client(self.cluster, "holder%d" % len(self.holders), [node])
            holder.start("lock", PREFIX + holder.name, "--", "sh", "-c", "echo the job runs; exec sleep 1000")
            holder.wait(lambda h=holder: h.said("the job runs"), "the job")
            self.holders.append(holder)

    def outlast_the_ttl(self):
        """Wait until a new key with the holders' TTL has expired. By then, a lock that is
        no longer renewed would have expired, too."""
        self.cluster.insist("PUT", "/witness", "x", {"X-TTL": DEFAULT_TTL})
        wait_for(lambda: self.cluster.insist("GET", "/witness").status == 404, "the expiry")
        for holder in self.holders:
            holder.check()

    def test_holders_keep_their_locks(self):
        cluster = self.cluster

        self.add_holders()
        rolling.restart_all(cluster)
        self.outlast_the_ttl()

        self.add_holders()
        leader = cluster.wait_leader()
        leader.kill()
        self.outlast_the_ttl()
        leader.start(wait=True)
        cluster.wait_ready()

        self.add_holders()
        leader = cluster.wait_leader()
        leader.pause()
        self.outlast_the_ttl()
        leader.resume()
        cluster.wait_ready()

        # This leader still answers its clients, but can no longer renew anything.
        self.add_holders()
        leader = cluster.wait_leader()
        with cluster.cut_off(leader):
            self.outlast_the_ttl()
        cluster.wait_ready()

        self.add_holders()
        cluster.followers()[0].kill()
        self.outlast_the_ttl()

        rival = Client(cluster, "rival", cluster.nodes)
        for holder in self.holders:
            key = PREFIX + holder.name
            rival.start("lock", key, "--timeout", "1s", "--", "true")
            self.assertEqual(rival.wait_exit(), TIMED_OUT, rival.log())
            self.assertEqual(len(holder.said("the job runs")), 1)
            self.assertIn(holder.stop(), (-signal.SIGTERM, 128 + signal.SIGTERM), holder.log())
            rival.start("lock", key, "--", "true")
            self.assertEqual(rival.wait_exit(), 0, rival.log())
