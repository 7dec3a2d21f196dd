"""Clusters with --members are upgraded, founded, healed and recovered while some of their nodes run the
last release. No acknowledged write may be lost."""

import contextlib
import itertools
import os
import pathlib
import re

from tests.lib.python.commands import run
from tests.lib.python.ports import free_port
from tests.lib.python.released import OLD, Releases
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import BINARY
from tests.lib.python.writer import Writer

FLAGS = {"snapshot_count": 200, "auto_move_leader=false": True}


@contextlib.contextmanager
def cluster_under_load(*programs):
    """Yield a new cluster of these programs and its writer. Check the writes at the end."""
    with SeatedCluster(len(programs), FLAGS, start=False) as c:
        for node, program in zip(c.nodes, programs, strict=True):
            node.binary = program
        c.start()
        with Writer(c, "seated") as writer:
            wait_for_writes(c, writer)
            yield c, writer
        c.wait_caught_up()
        writer.check(c.nodes)


def wait_for_writes(c, writer):
    c.wait_ready()
    before = len(writer.acked)
    c.hurry_until(lambda: len(writer.acked) > before + 100, "more writes")


def make_leader(c, node):
    def leads():
        run("move-leader", "127.0.0.1:%d" % node.port, node.id, end=30)
        return c.leader() is node

    node.wait(leads, node.name + " to lead")


def recovers(node):
    """Return whether the node accepts the command of its own release."""
    return run("recover", node.data, "--in-place", "--force", program=node.binary).returncode == 0


class Seated(Releases):
    def test_upgrade_under_load(self):
        """A node that could not read its directory would heal, so we check that the ids stay."""
        with cluster_under_load(OLD, OLD, OLD) as (c, writer):
            ids = [node.id for node in c.nodes]
            for node in c.nodes:
                self.upgrade(c, node)
                for leader in c.nodes[-1], c.nodes[0]:
                    make_leader(c, leader)
                    wait_for_writes(c, writer)
            self.assertEqual([node.status()["id"] for node in c.nodes], ids)

    def test_status_shows_waiting_nodes_of_both_releases(self):
        """A node of release 0.9 has no reason in its report, but must not pass for one that serves."""
        with SeatedCluster(3, FLAGS, start=False) as c:
            old, new, _ = c.nodes
            old.binary = OLD
            for node in old, new:
                node.start(wait=False)
            for node, program in itertools.product((old, new), (OLD, BINARY)):

                def shows_both(url="127.0.0.1:%d" % node.port, program=program):
                    said = run("status", url, program=program).stdout
                    return "All 2 nodes that answer are waiting" in said and said.count(" says: ") == 2

                node.wait(shows_both, "%s to show both nodes at %s" % (program, node.name))

    def test_status_of_a_mixed_cluster(self):
        with cluster_under_load(OLD, BINARY, BINARY) as (c, _):
            for node, program in itertools.product(c.nodes[:2], (OLD, BINARY)):
                url = "127.0.0.1:%d" % node.port
                said = run("status", url, "--wait", "--may-restart", "db3", program=program, status=0).stdout
                self.assertIn("Member db3 may be restarted now.", said)

    def test_wiped_node_is_replaced_by_a_leader_of_another_release(self):
        for one, others in (BINARY, OLD), (OLD, BINARY):
            with self.subTest(one), cluster_under_load(one, others, others) as (c, writer):
                self.heal(c, writer, c.nodes[0], one)

    def test_leader_that_is_too_old_is_not_joined(self):
        """We cannot afford to build release 0.8, so we change the version that the last release reports."""
        with SeatedCluster(3, FLAGS, start=False) as c:
            too_old = pathlib.Path(c.dir, "too-old")
            program = pathlib.Path(OLD).read_bytes()
            too_old.write_bytes(
                re.sub(rb'(?<={"raftexample":")[\d.]+', lambda old: b"0.8.".ljust(len(old[0]), b"0"), program)
            )
            too_old.chmod(0o700)
            for node in c.nodes:
                node.binary = str(too_old)
            c.start()
            wiped, *others = c.nodes
            ids = [node.id for node in c.nodes]
            wiped.wipe()
            wiped.binary = BINARY
            wiped.start(wait=False)
            c.wait_reason(wiped, "upgrade to 0.9 first, node by node, or stop all nodes and start the new release")
            self.assertCountEqual([member["id"] for member in others[0].status()["members"]], ids)
            self.assertEqual(list(pathlib.Path(wiped.data).glob("raftexample-*")), [])

    def heal(self, c, writer, node, program):
        """Wipe a node, and let it return with this program."""
        highest_id = max(n.id for n in c.nodes)
        node.wipe()
        node.binary = program
        node.start()
        wait_for_writes(c, writer)
        self.assertGreater(node.id, highest_id)

    def test_disks_are_lost_in_the_middle_of_an_upgrade(self):
        with cluster_under_load(OLD, OLD, OLD) as (c, writer):
            upgraded, outdated, wiped = c.nodes
            self.upgrade(c, upgraded)
            for leader, program in itertools.product((outdated, upgraded), (OLD, BINARY)):
                make_leader(c, leader)
                self.heal(c, writer, wiped, program)

            # Writes now need the vote of the healed node.
            self.assertEqual(outdated.stop(), 0)
            wait_for_writes(c, writer)
            outdated.binary = BINARY
            outdated.start()
            wait_for_writes(c, writer)

    def test_recovery_among_nodes_of_another_release(self):
        """One node has lost its disk. Another is away, and returns with the old cluster's data."""
        for one, others in (BINARY, OLD), (OLD, BINARY):
            with self.subTest(one), cluster_under_load(one, others, others) as (c, writer):
                survivor, wiped, absent = c.nodes
                make_leader(c, survivor)
                absent.kill()
                wait_for_writes(c, writer)
                wiped.wipe()
                wiped.start()
                c.hurry_until(lambda survivor=survivor: recovers(survivor), "the recovery")
                wait_for_writes(c, writer)
                absent.start()
                wait_for_writes(c, writer)
                self.assertEqual(len({node.status()["cluster"] for node in c.nodes}), 1)
                self.assertTrue(os.path.isdir(absent.data + "/before-recover"))

    def grow_onto_the_package(self, c, key):
        """Let the package's node of the last release run on a new machine, and then list it."""
        node = c.add_seat()
        node.spawn(
            [
                OLD,
                "--id",
                "1",
                "--cluster",
                "http://127.0.0.1:%d" % free_port(),
                "--port",
                str(node.port),
                "--data-dir",
                node.data,
            ]
        )
        node.wait_said("ready to serve")
        if key is not None:
            self.assertEqual(node.put(key, "x").status, 204)
        self.assertEqual(node.stop(), 0)
        node.listing = list(c.nodes)
        node.start(wait=False)
        return node

    def test_node_of_the_package_joins_unless_it_has_keys(self):
        with SeatedCluster(3, FLAGS) as c:
            first = c.nodes[0]
            self.assertEqual(first.put("/real", "1").status, 204)
            unused = self.grow_onto_the_package(c, None)
            c.hurry_until(lambda: unused.said("db4 is a non-voter"), "the unused node to join")
            self.assertEqual(unused.get("/real").body, b"1")
            used = self.grow_onto_the_package(c, "/own")
            c.wait_reason(used, "the files stay in place")
            self.assertEqual(first.put("/real", "2").status, 204)
