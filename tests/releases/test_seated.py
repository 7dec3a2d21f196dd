"""Clusters with --members, which exists since release 0.6, are upgraded, founded and healed
while their nodes run different releases. No acknowledged write may be lost."""

import contextlib
import unittest

import clock
from cluster import BINARY, Writer
from released import Releases, since
from seated import SeatedCluster

prepare = clock.prepare


@contextlib.contextmanager
def cluster_under_load(*programs):
    """Yield a new cluster of these programs and its writer. Check the writes at the end."""
    with SeatedCluster(len(programs), {"snapshot_count": 200}, start=False) as c:
        for node, program in zip(c.nodes, programs):
            node.binary = program
        c.start()
        writer = Writer(c, "seated")
        writer.start()
        try:
            wait_for_writes(c, writer)
            yield c, writer
        finally:
            writer.stop()
        c.wait_caught_up()
        writer.check(c.nodes)


def wait_for_writes(c, writer):
    c.wait_ready()
    before = len(writer.acked)
    c.hurry_until(lambda: len(writer.acked) > before + 100, "more writes")


class Seated(Releases):
    def test_upgrade_and_back(self):
        for release, old in since("0.6").items():
            with self.subTest(release), cluster_under_load(old, old, old) as (c, writer):
                ids = [node.id for node in c.nodes]
                for program in (BINARY, old):
                    for node in c.nodes:
                        self.go_on_as(c, node, program)
                        wait_for_writes(c, writer)
                self.assertEqual([node.status()["id"] for node in c.nodes], ids)

    def test_wiped_node_is_replaced_by_a_leader_of_another_release(self):
        pairs = [pair for old in since("0.6").values() for pair in ((BINARY, old), (old, BINARY))]
        for one, others in pairs:
            with self.subTest(one), cluster_under_load(one, others, others) as (c, writer):
                highest_id = max(node.id for node in c.nodes)
                wiped = c.nodes[0]
                wiped.wipe()
                wiped.start()
                wait_for_writes(c, writer)
                self.assertGreater(wiped.id, highest_id)


if __name__ == "__main__":
    unittest.main()
