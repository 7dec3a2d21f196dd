"""New clusters in which one machine has release 0.1. Without flags, that release
does not form a cluster with this one, and the logs contain the solution. With --level 2,
they form one cluster."""

import unittest

import clock
from cluster import BINARY
from released import RELEASED, Releases, cluster_of

prepare = clock.prepare


class Founding(Releases):
    def write(self, node, key):
        node.cluster.hurry_until(lambda: node.put(key, "v").status == 204,
                                 "a write at node %d" % node.id)

    def test_without_flags(self):
        with cluster_of(BINARY, clock.FEW_TICKS) as c:
            c[3].binary = RELEASED["0.1"]
            for node in reversed(c.nodes):
                node.start()
            for node in c.nodes[:2]:
                self.write(node, "/new%d" % node.id)
                with c.hurried():
                    node.wait_said("--level 2")
                self.assertEqual(node.said("member replace"), [])
            self.assertEqual(c[3].get_local("/new1").status, 404)
            # Upgrade the program and keep the directory, as the log suggests.
            c[3].stop()
            c[3].binary = BINARY
            c[3].start(level=3)
            self.write(c[3], "/again")
            self.assertEqual(c[3].get("/new1").status, 200)
            c.wait_caught_up()

    def test_with_the_flag(self):
        """--level 2 also works if it was missing at the first start."""
        with cluster_of(BINARY) as c:
            c[1].start()
            c[1].stop()
            c[2].binary = c[3].binary = RELEASED["0.1"]
            for node in c.nodes:
                node.start(**({"level": 2} if node is c[1] else {}))
            for node in c.nodes:
                self.write(node, "/k%d" % node.id)
            for node in c.nodes:
                self.assertEqual(c[1].get("/k%d" % node.id).status, 200)


if __name__ == "__main__":
    unittest.main()
