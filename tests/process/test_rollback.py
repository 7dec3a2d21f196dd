"""Machines return from snapshots of their disks, or with each other's addresses. The cluster keeps
every confirmed write that a disk still has, and says for whom it waits."""

import glob
import os
import struct

from tests.lib.python.cluster import ELECTION_S
from tests.process import strays
from tests.process.strays import command_in, url_of, ways_in


def saved_position(node, member):
    """Return how far the log of `member` has got, according to the file that `node` has saved."""
    for path in glob.glob(node.data + "/raftexample-*-snap/positions"):
        with open(path, "rb") as f:
            return dict(struct.iter_unpack(">QQ", f.read()[:256])).get(member.id, 0)
    return 0


class Rollback(strays.Strays):
    def image_and_go_on(self, node, others):
        """Take an image of `node`, and write until the others have saved a later position of it.
        Returns the new keys."""
        self.image(node)
        keys = self.fill(node, "after-" + node.name, 3)
        later = node.status()["commit"]
        self.c.hurry_until(
            lambda: all(saved_position(other, node) >= later for other in others),
            "the others to save the position of " + node.name,
        )
        return keys

    def roll_back_two(self):
        """Leave three stopped nodes, of which the last has the newest data. Returns them, and its keys."""
        a, b, c = self.found()
        keys = self.image_and_go_on(a, [b, c]) | self.image_and_go_on(b, [c])
        self.wait_keys([c], keys)
        c.kill()
        self.set_back([a, b])
        return a, b, c, keys

    def test_write_that_only_one_other_member_has(self):
        a, b, c = self.found()
        self.lead(a)
        keys = self.image_and_go_on(a, [b, c])
        self.wait_keys([b], keys)
        b.kill()
        keys |= self.fill(a, "last", 1)
        c.kill()
        self.set_back([a])
        self.start([a, b])
        for node in (a, b):
            self.c.wait_reason(
                node, "db1 was rolled back, so it votes only once all members have shown their logs. Waiting for db3: "
            )
        self.start([c])
        self.wait_keys([a, b, c], keys)

    def test_machine_that_boots_much_later(self):
        a, b, c, keys = self.roll_back_two()
        self.start([a, c])
        self.c.wait_reason(c, "Waiting for db2: ")
        self.c.pass_time(100 * ELECTION_S)
        a.kill()  # it knows of the rollback after a restart, too
        self.start([a])
        self.c.wait_reason(a, "Waiting for db2: ")
        for command in ("status", "health"):
            self.assertIn("Waiting for db2: ", self.command(command, url_of(c))[1])
        self.c.hurry_until(
            lambda: "Only 1 of 3 voters can vote, and 1 is waiting." in self.command("status", url_of(c))[1],
            "status to count the node that waits",
        )
        self.start([b])
        self.wait_keys([a, b, c], keys)
        self.wait_voting([a, b, c])
        self.assertEqual([line for node in (a, b, c) for line in node.said("--in-place")], [])

    def test_machine_that_never_returns(self):
        a, _, c, keys = self.roll_back_two()
        self.start([a, c])
        self.c.wait_reason(c, "Waiting for db2: ")
        self.c.wait_reason(a, "Waiting for db2: ")
        self.assertIn("db2 does not run", self.refused("recover", c.data, "--in-place"))
        self.must(*command_in(self.refused("recover", a.data, "--in-place").partition("run on db3")[2]))
        self.wait_keys([a, c], keys)

    def test_way_that_loses_no_write_comes_first(self):
        """Two machines return from the same moment, and serve before the third has started."""
        a, b, c = self.found()
        self.lead(c)
        keys = self.fill(c, "early", 2)
        self.wait_keys([a, b], keys)
        for node in (a, b):
            node.kill()
            strays.copy_files(node.data, node.data + ".image")
        self.start([a, b])
        keys |= self.fill(c, "late", 3)
        c.kill()
        self.set_back([a, b])
        self.start([a, b])
        self.wait_keys([a, b], {"/k/early0", "/k/early1"})
        self.start([c])
        self.c.wait_reason(c, "Or keep the data of db")
        self.c.wait_reason(c, "(restart db3 with an empty directory)")
        first, _ = ways_in(c.waits_for())
        for node in (a, b):
            node.stop()
        self.must(*command_in(first))
        self.start([a, b])
        self.wait_keys([a, b, c], keys)

    def test_swapped_addresses(self):
        a, b, c = nodes = self.found()
        keys = self.fill(a, "kept", 1)

        def restart_with_data_of(order):
            for node in nodes:
                node.kill()
                os.rename(node.data, node.data + ".moving")
            for node, source in zip(nodes, order, strict=True):
                os.rename(source.data + ".moving", node.data)
            self.start(nodes)

        for order, back in (([b, a, c], [b, a, c]), ([b, c, a], [c, a, b])):
            restart_with_data_of(order)
            for node in nodes:
                self.c.wait_reason(node, "Give each machine its own address and volume again")
            self.assertIn("this directory is a copy of db2, or their addresses or volumes are swapped", a.waits_for())
            self.assertIn("raftexample recover %s/db" % self.c.dir, a.waits_for())
            said = self.command("status", url_of(c))[1]
            self.assertIn("its own address and volume", said)
            self.assertNotIn("no data", said)
            restart_with_data_of(back)
            self.wait_keys(nodes, keys)
