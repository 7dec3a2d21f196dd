"""Nodes of two clusters that connect to each other exchange no data. This happens if a
machine was installed again, a --cluster line or a directory was copied, or a node was
started alone before its cluster."""

import json
import os
import shutil
import unittest

from tests.lib.python import clock
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster, Node
from tests.lib.python.commands import run
from tests.lib.python.data_files import as_only_member
from tests.lib.python.ports import free_port
from tests.lib.python.waiting import wait_for


def wait_level_2(cluster):
    """Wait until all nodes are at level 2 or above. Returns the id of the cluster."""

    def same():
        seen = [n.status() for n in cluster.running()]
        ids = {s and s["cluster"] for s in seen}
        return len(ids) == 1 and all(s["level"] >= 2 for s in seen) and ids.pop()

    return wait_for(same, "level 2")


def fill(node, key, n=20):
    for i in range(n):
        wait_for(lambda i=i: node.put("%s%d" % (key, i), key).status == 204, "a write")


class TwoClusters(unittest.TestCase):
    def check_apart(self, old, new):
        """Each cluster has only its own keys, and logs that there is another
        cluster."""
        for node, own, other in ((old, "/old", "/new"), (new, "/new", "/old")):
            self.assertTrue(node.is_running(), node.log()[-2000:])
            self.assertEqual(node.get(own + "0").status, 200)
            self.assertEqual(node.get(other + "0").status, 404)
            wait_for(
                lambda node=node: [line for line in node.log().splitlines() if "URL" in line and "--cluster" in line],
                "a line about it",
            )

    def test_machine_without_its_old_data(self):
        """The machine of node 1 was installed again and is a cluster of its own. The
        old members still list it."""
        with Cluster(3) as old, Cluster(1, start=False) as new:
            fill(old[2], "/old")
            old[1].stop()
            new[1].peer_port = old[1].peer_port
            new[1].urls = [new[1].url]
            new.start()
            fill(new[1], "/new")
            self.check_apart(old[2], new[1])

    def test_copied_cluster_line(self):
        """A new cluster of three lists a member of another cluster as its node 3. Its
        other two nodes are a majority, but do not found it before the URL is
        corrected."""
        with Cluster(3) as old, Cluster(3, start=False) as new:
            fill(old[3], "/old")
            right = new[1].urls
            for node in new.nodes[:2]:
                node.urls = [new[1].url, new[2].url, old[3].url]
                node.start(wait=False)
            for node in new.nodes[:2]:
                node.wait_said("For a new cluster, correct --cluster")
            for node in new.nodes[:2]:
                node.stop()
                node.urls = right
            new.start()
            fill(new[1], "/new")
            self.assertEqual(old[3].get("/new0").status, 404)
            self.assertEqual(new[1].get("/old0").status, 404)

    def test_one_node_is_scaled_to_three(self):
        """The new nodes are a majority of the list, but do not found a second cluster
        without the data of the first node."""
        with Cluster(3, start=False) as c:
            urls = c[1].urls
            c[1].urls = [c[1].url]
            c[1].start()
            fill(c[1], "/a", 1)
            for node in c.nodes[1:]:
                node.start(wait=False)
                node.wait_said("waiting, because member 1")
            c[1].stop()  # a restart of the first node does not end the waiting
            c[1].start()
            for node in c.nodes[1:]:
                node.stop()
                shutil.rmtree(node.wal_dir)  # as the log suggests
                shutil.rmtree(node.snap_dir)
                node.start(join=c[1].url)
                wait_for(lambda n=node: n.get("/a0").status == 200, "the data")
                node.stop()
                node.urls = urls
                node.start()

    def test_three_nodes_start_with_the_list_of_three(self):
        """The first node has data and refuses the list. The others wait for it."""
        with TimedCluster(3, clock.FEW_TICKS, start=False) as c:
            urls = c[1].urls
            c[1].urls = [c[1].url]
            c[1].start()
            fill(c[1], "/a", 1)
            c[1].stop()
            c[1].urls = urls
            for node in reversed(c.nodes):
                node.start(wait=node is not c[1])
            self.assertEqual(c[1].wait_exit(), 1)
            error = c[1].said(" error ")[0]
            self.assertIn("start this node with --cluster 1=%s (add" % c[1].url, error)
            for node in c.nodes[1:]:
                c.hurry_until(lambda node=node: node.said("waiting for member 1, which does not respond"), "the reason")
                self.assertEqual(node.http("GET", "/health").status, 503)
            c[1].urls = ["1=" + c[1].url]
            c[1].start()
            for node in c.nodes[1:]:
                with c.hurried():
                    node.wait_said("waiting, because member 1 already has a cluster")
                self.assertEqual(node.http("GET", "/health").status, 503)
            self.assertEqual(c[1].get("/a0").status, 200)
            for node in c.nodes[1:]:  # as the log suggests
                node.stop()
                shutil.rmtree(node.wal_dir)
                shutil.rmtree(node.snap_dir)
                node.start(join=c[1].url)
                wait_for(lambda n=node: n.get("/a0").status == 200, "the data")

    def test_majority_lost_its_data(self):
        """Two of three machines have lost their data, and a person forces a new cluster with
        the old list. The third keeps its data, and does not overwrite that of the new
        cluster."""
        with TimedCluster(3, clock.FEW_TICKS) as c:
            fill(c[1], "/old")
            c.wait_caught_up()
            for node in c.nodes:
                node.stop()
            for node in c.nodes[:2]:
                shutil.rmtree(node.wal_dir)
                shutil.rmtree(node.snap_dir)
                node.start()
            c.force_founding()
            fill(c[1], "/new")
            c[3].start()
            c[3].wait_said("is of another cluster")
            wait_for(
                lambda: c[1].said("is of another cluster") or c[2].said("is of another cluster"), "the others to see it"
            )
            self.assertEqual(c[3].get_local("/old0").status, 200)
            self.assertEqual(c[3].get_local("/new0").status, 404)
            self.assertEqual(c[1].get("/old0").status, 404)

    def test_copied_directory(self):
        """A copy of a follower's directory is started with the same list, while the
        follower is still connected."""
        with Cluster(3) as c:
            fill(c[1], "/old")
            source = c.followers()[0]
            copy = Node(c, source.id, free_port(), free_port())
            copy.log_path += ".copy"
            copy.urls = [copy.url if m is source else m.url for m in c.nodes]
            flags = {"data_dir": os.path.join(c.dir, "copy")}
            shutil.copytree(c.data, flags["data_dir"])
            command = copy.command

            def with_own_directory(**more):
                return command(**dict(flags, **more))

            copy.command = with_own_directory
            copy.start()
            copy.wait_said("a copy of the directory")
            self.assertEqual(copy.said("reading its"), [])
            fill(c[1], "/more")
            c.wait_caught_up()
            self.assertTrue(all(n.is_running() for n in c.nodes))
            copy.kill()

    def test_started_alone_before_its_cluster(self):
        with Cluster(3, start=False) as c:
            urls = c[1].urls
            c[1].urls = [c[1].url]
            c[1].start()
            fill(c[1], "/alone", 1)
            # After this, the log no longer begins with the first entry.
            c[1].wait_snapshots()
            c[1].stop()
            c[1].urls = urls
            for node in c.nodes:
                node.start(wait=False)
            self.assertEqual(c[1].wait_exit(), 1)
            c[1].wait_said("a cluster with one member, but this node was started with a list of 3")
            for path in (c[1].wal_dir, c[1].snap_dir):
                shutil.rmtree(path)
            c[1].start()
            c[2].wait_listening()
            fill(c[2], "/new", 1)
            wait_level_2(c)
            self.assertEqual(c[1].get("/new0").status, 200)

    def test_recovered_survivor_starts_with_its_old_flags(self):
        """Only the data of a node that has always been alone is refused."""
        for size in (3, 1):
            with self.subTest(size), Cluster(size) as old, Cluster(3, start=False) as c:
                fill(old[1], "/kept", 1)
                for node in old.nodes:
                    node.kill()
                run("recover", old[1].wal_dir, *as_only_member(c), status=0)
                c[1].start(wait=False)
                if size == 1:
                    self.assertEqual(c[1].wait_exit(), 1)
                    c[1].wait_said("list of 3 members. To keep the data")
                else:
                    c[1].wait_said("this node is the only member of its cluster")
                    c[1].wait_listening()
                    self.assertEqual(c[1].get("/kept0").status, 200)

    def test_level_1(self):
        """One member with --level 1 keeps the others at level 1, which they log."""
        with TimedCluster(3, clock.FEW_TICKS, start=False) as c:
            for node in c.nodes:
                node.start(level=1 if node.id == 2 else 2)
            c.hurry_until(c.leader, "a leader")
            fill(c[1], "/a", 1)
            # The leader logs the reason, unless it is this member itself.
            reason = "waits for member 2: it accepts only level 1"
            c.hurry_until(lambda: c.leader() is c[2] or c[1].said(reason) or c[3].said(reason), "the reason")
            self.assertEqual({n.status()["level"] for n in c.nodes}, {1})
            c[2].stop()
            c[2].start()
            wait_level_2(c)
            json.loads(c[1].page("/members").body)

    def test_founded_with_another_level(self):
        """The other members wait for it. Both sides log how to solve the problem."""
        for level in (1, 2):
            with self.subTest(level=level), TimedCluster(3, clock.FEW_TICKS, start=False) as c:
                c[2].start(level=level)
                c[1].start()
                c[3].start()
                c.hurry_until(
                    lambda: [
                        n for n in (c[1], c[3]) if n.said("start it with --level 3") and n.said("2 at " + c[2].url)
                    ],
                    "a line about node 2",
                )
                c[2].wait_said("start this node with --level 3")
                self.assertEqual([n.said("member replace") for n in c.nodes], [[], [], []])
                c[2].stop()
                c[2].start()
                c.hurry_until(c.leader, "a leader")
                fill(c[1], "/a", 1)
                wait_level_2(c)
                self.assertEqual(c[2].get("/a0").status, 200)
                self.assertEqual({n.status()["level"] for n in c.nodes}, {3})
