"""Leaders of this release and of the last one take turns, and no lease expires early."""

from concurrent.futures import ThreadPoolExecutor

from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.released import OLD, Releases, cluster_of

TTL = 7200
RENEWED, FORGOTTEN = 7, 8  # ids of leases
CROWD = 25000


class Leases(Releases):
    def left(self, node, lease):
        return int(node.call("lease/timetolive", ID=lease)["TTL"])

    def put_with_ttl(self, node, n):
        """Write n keys with a TTL. The last one gets the highest id of a lease."""

        def put(numbers):
            with KeepAlive(node) as k:
                for i in numbers:
                    self.assertEqual(k.request("PUT", "/k%d" % i, b"x", {"X-TTL": "%ds" % TTL}).status, 204)

        with ThreadPoolExecutor(20) as pool:
            list(pool.map(put, (range(first, n - 1, 20) for first in range(20))))
        put([n - 1])

    def use_up_half(self, c):
        """Upgrade two nodes, and let node 1 log that half of both leases is left."""
        c.start()
        self.upgrade(c, c[1], c[2])
        self.hand_over(c, c[1])
        for lease in (RENEWED, FORGOTTEN):
            c[1].call("lease/grant", ID=lease, TTL=TTL)
            self.assertGreater(self.left(c[1], lease), TTL * 0.9)
        c.pass_time(TTL / 2, TTL * 500)
        c.pass_time(1)
        c.wait_ready()
        self.assertLess(self.left(c[1], FORGOTTEN), TTL * 0.6)

    def catch_up_by_snapshot(self, c, node):
        """Keep a follower down until the leader has dropped the entries that it needs."""
        leader = c.wait_leader()
        node.kill()
        behind = leader.applied()
        with KeepAlive(leader) as k:
            while leader.status()["first_index"] < behind + 10:
                k.put_many([("/a", b"1")] * 100)
        node.start()
        c.wait_caught_up()
        node.wait_said("restored from a snapshot")

    def test_leaders_of_both(self):
        with cluster_of(OLD) as c:
            self.use_up_half(c)
            c[1].call("lease/keepalive", ID=RENEWED)
            for node in (c[2], c[3], c[1]):
                self.hand_over(c, node)
                self.assertGreater(self.left(node, RENEWED), TTL * 0.9)
                self.assertAlmostEqual(self.left(node, FORGOTTEN), TTL / 2, delta=300)

    def test_renewal_after_a_snapshot(self):
        """The last release reads the remaining times from our snapshot. When it renews a lease, the next leader
        must not lose the renewal."""
        with cluster_of(OLD, {"snapshot_count": 20, "snapshot_catchup_entries": 1}) as c:
            self.use_up_half(c)
            self.catch_up_by_snapshot(c, c[3])
            self.hand_over(c, c[3])
            self.assertAlmostEqual(self.left(c[3], FORGOTTEN), TTL / 2, delta=300)
            c[3].call("lease/keepalive", ID=RENEWED)
            self.hand_over(c, c[1])
            self.assertGreater(self.left(c[1], RENEWED), TTL * 0.9)

    def test_a_snapshot_with_many_leases(self):
        """Both releases read all remaining times from the snapshot's preface."""
        with cluster_of(OLD, {"snapshot_count": 2000, "snapshot_catchup_entries": 1}) as c:
            c.start()
            self.upgrade(c, c[1], c[3])
            self.hand_over(c, c[1])
            c[3].kill()
            self.put_with_ttl(c[1], CROWD)
            last = c[1].call("kv/range", key=b"/k%d" % (CROWD - 1))["kvs"][0]["lease"]
            c.pass_time(TTL / 2, TTL * 500)
            c.pass_time(1)
            logged = c[1].applied() + CROWD // 1000
            with KeepAlive(c[1]) as k:
                while min(c[i].status()["snapshot_index"] for i in (1, 2)) < logged:
                    k.put_many([("/a", b"1")] * 500)
            c[3].start()
            self.hand_over(c, c[3])
            self.assertAlmostEqual(self.left(c[3], last), TTL / 2, delta=300)

            self.catch_up_by_snapshot(c, c[2])
            self.assertEqual(c[2].status()["leases"], CROWD)
            self.hand_over(c, c[2])
            self.assertAlmostEqual(self.left(c[2], last), TTL / 2, delta=300)
