"""A cluster of release 0.5 changes to this release with --members, by one rolling restart,
while clients write. The variable EARLIER has the path of that release's program."""

import os
import unittest

import clock
from cluster import BINARY, Writer
from seated import Seat, SeatedCluster

prepare = clock.prepare

EARLIER = os.environ.get("EARLIER")


class EarlierSeat(Seat):
    """A node that has ids instead of --members while it runs the earlier release."""

    def command(self, **flags):
        args = super().command(**flags)
        if self.binary == EARLIER:
            at = args.index("--members")
            args[at:at + 2] = ["--id", str(self.id), "--cluster",
                               ",".join(n.url for n in self.cluster.listed)]
        return args


@unittest.skipUnless(EARLIER, "no program of release 0.5: make check-release-5 builds it in "
                     "a clone with history")
class ToMembers(unittest.TestCase):
    def go_on(self, c, writers):
        """Wait until all nodes are ready, and each writer has made progress."""
        c.wait_ready()
        before = [len(w.acked) for w in writers]
        c.hurry_until(lambda: all(len(w.acked) > n + 100 for w, n in zip(writers, before)),
                      "more writes")

    def test_rolling_restart_under_load(self):
        with SeatedCluster(0, {"snapshot_count": 500}, start=False) as c:
            c.nodes = c.listed = [EarlierSeat(c, i) for i in (1, 2, 3)]
            for node in c.nodes:
                node.binary = EARLIER
            c.start()
            self.assertEqual({n.status()["version"] for n in c.nodes}, {"0.5.0"})
            identity = c.hurry_until(lambda: c.nodes[0].status()["cluster"], "an identity")
            writers = [Writer(c, "w%d" % i) for i in range(4)]
            for w in writers:
                w.start()
            self.go_on(c, writers)
            for node in c.nodes:
                self.assertEqual(node.stop(), 0)
                node.binary = BINARY
                node.start()
                self.go_on(c, writers)
            self.assertEqual([(n.id, n.status()["seat"]) for n in c.nodes],
                             [(i, n.url) for i, n in enumerate(c.nodes, 1)])

            # From now on, the members heal.
            wiped = c.followers()[0]
            wiped.wipe()
            wiped.start()
            self.go_on(c, writers)
            self.assertGreater(wiped.id, 3)
            for w in writers:
                w.stop()
            c.wait_caught_up()
            for w in writers:
                w.check(c.nodes)
            self.assertEqual({n.status()["cluster"] for n in c.nodes}, {identity})
            print("    %d writes answered, %d refused, %d unknown" % (
                sum(len(w.acked) for w in writers), sum(len(w.refused) for w in writers),
                sum(w.unknown for w in writers)))


if __name__ == "__main__":
    unittest.main()
