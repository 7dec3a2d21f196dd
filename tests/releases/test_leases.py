"""Leaders of this release and of an earlier one take turns, and no lease expires early."""

import unittest
from concurrent.futures import ThreadPoolExecutor

import clock
from cluster import BINARY, KeepAlive
from released import Releases, cluster_of, since

prepare = clock.prepare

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
        c.wait_level(3)
        for node in (c[1], c[2]):
            self.go_on_as(c, node, BINARY)
        self.hand_over(c, c[1])
        for lease in (RENEWED, FORGOTTEN):
            c[1].call("lease/grant", ID=lease, TTL=TTL)
            self.assertGreater(self.left(c[1], lease), TTL * 0.9)
        c.pass_time(TTL / 2, TTL * 500)
        c.pass_time(1)
        c.wait_ready()
        self.assertLess(self.left(c[1], FORGOTTEN), TTL * 0.6)

    def test_leaders_of_both(self):
        for release, old in since("0.6").items():
            with self.subTest(release), cluster_of(old, {"level": 3}) as c:
                self.use_up_half(c)
                c[1].call("lease/keepalive", ID=RENEWED)
                for node in (c[2], c[3], c[1]):
                    self.hand_over(c, node)
                    self.assertGreater(self.left(node, RENEWED), TTL * 0.9)
                    self.assertAlmostEqual(self.left(node, FORGOTTEN), TTL / 2, delta=300)

    def test_renewal_after_a_downgrade(self):
        """Release 0.6 ignores the times in a snapshot, and so logs no renewal. Later releases
        read these times. With both, the next leader must not lose the renewal."""
        for release, old in since("0.6").items():
            with self.subTest(release), cluster_of(old, {"level": 3, "snapshot_count": 20}) as c:
                self.use_up_half(c)
                for i in range(60):
                    self.assertEqual(c[1].put("/a", "%d" % i).status, 204)
                c[2].wait_snapshots()
                self.go_on_as(c, c[2], old)
                self.hand_over(c, c[2])
                if release == "0.6":
                    self.assertGreater(self.left(c[2], FORGOTTEN), TTL * 0.9)
                else:
                    self.assertAlmostEqual(self.left(c[2], FORGOTTEN), TTL / 2, delta=300)
                c[2].call("lease/keepalive", ID=RENEWED)
                self.hand_over(c, c[1])
                self.assertGreater(self.left(c[1], RENEWED), TTL * 0.9)

    def test_a_snapshot_with_many_leases(self):
        """Its preface has more remaining times than its metadata. Release 0.7 skips the preface,
        when it starts and when it receives the snapshot."""
        flags = {"level": 3, "snapshot_count": 2000, "snapshot_catchup_entries": 1}
        with cluster_of(BINARY, flags) as c:
            c.start()
            c.wait_level(3)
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

            for old in since("0.7").values():
                self.go_on_as(c, c[2], old)
                self.assertEqual(c[2].status()["leases"], CROWD)
                c[2].kill()
                behind = c[3].applied()
                with KeepAlive(c[3]) as k:
                    while c[3].status()["first_index"] < behind + 10:
                        k.put_many([("/a", b"1")] * 500)
                c[2].start()
                c.wait_caught_up()
                c[2].wait_said("restored from a snapshot")
                self.assertEqual(c[2].status()["leases"], CROWD)


if __name__ == "__main__":
    unittest.main()
