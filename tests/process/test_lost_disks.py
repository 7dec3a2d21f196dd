"""Clusters with --members that have lost most or all of their disks: recover --in-place,
a restore, and --if-empty with an archive."""

import os
import shlex
import shutil
import signal
import subprocess
import unittest

from tests.lib.python.bucket import Bucket
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import outcome, start_command
from tests.lib.python.compiling import preloaded_library, preloading
from tests.lib.python.data_files import as_only_member
from tests.lib.python.lost_disks import check, command_of, data_of, lose_majority, put, recover, start, wait_ready, wipe
from tests.lib.python.waiting import wait_for

STOP_AT_RENAME = "tests/lib/python/stop_at_rename.c"


def prepare():
    preloaded_library(STOP_AT_RENAME)


class LostDisks(unittest.TestCase):
    def test_recover_in_place(self):
        with Cluster(3, start=False) as c:
            status, said = recover(c[1])
            self.assertEqual(status, 1)
            self.assertIn("no node with --members runs in", said)
            self.assertEqual(recover(c[1], "--id", "1")[0], 2)
            start(c.nodes)
            wait_ready(c.nodes)
            put(c[1], "/k")
            check(c.nodes, "/k")

            # The third machine is silent, and returns after the recovery.
            c[3].kill()
            self.assertIn("no node with --members runs in", recover(c[3])[1])
            wipe([c[2]])
            start([c[2]])
            self.assertIn("no usable data", recover(c[2])[1])
            wait_for(lambda: "--force" in recover(c[1])[1], "the advice to force it")
            status, said = recover(c[1], "--force")
            self.assertEqual(status, 0, said)
            self.assertIn("new cluster", said)
            wait_ready(c.nodes[:2])
            url = "127.0.0.1:%d" % c[1].port
            wait_for(
                lambda: outcome("status", url)[1].startswith("1 listed node is not a member yet"),
                "status to miss the third",
            )
            self.assertEqual(outcome("status", url)[0], 1)
            start([c[3]])
            c[3].wait_said("before-recover")
            self.assertIn("All 3 members are up", outcome("status", url, "--wait")[1])
            check(c.nodes, "/k")
            self.assertEqual(len(os.listdir(os.path.join(data_of(c[3]), "before-recover"))), 2)

    def test_recover_compares_the_survivor_with_the_archive(self):
        with Cluster(3, start=False) as c:
            archive = os.path.join(c.dir, "archive")
            start(c.nodes, archive=archive)
            wait_ready(c.nodes)
            put(c[1], "/early")
            c[1].stop()
            put(c[2], "/late")
            wait_for(lambda: "/late" in outcome("changes", archive)[1], "the archive")
            wipe(c.nodes[1:])
            start(c.nodes, archive=archive)
            c[1].wait_said("--in-place")
            self.assertRegex(recover(c[1])[1], r"survivor: revision \d+ at .* ago\nthe archive has more")

    def test_every_node_prints_the_command_that_works(self):
        """The survivor's directory is relative, and unlike those of the others."""
        with Cluster(3, start=False) as c:
            lose_majority(c)
            c[1].kill()
            os.rename(data_of(c[1]), os.path.join(c.dir, "Anna's data"))
            c[1].spawn(["Anna's data" if word == data_of(c[1]) else word for word in command_of(c[1])], cwd=c.dir)
            (advice,) = {node.wait_said("s data' --in-place")[0].partition("run on n1: ")[2] for node in c.nodes}
            status, said = outcome(*shlex.split(advice)[1:])
            self.assertEqual(status, 0, said)
            wait_ready(c.nodes)

    def test_restore_beside_a_waiting_node(self):
        """In a container, the end of the node would end the restore, too."""
        with Cluster(2, start=False) as c:
            backup = os.path.join(c.dir, "backup")
            start(c.nodes)
            wait_ready(c.nodes)
            put(c[1], "/k")
            self.assertEqual(outcome("backup", "127.0.0.1:%d" % c[1].port, backup)[0], 0)
            wipe(c.nodes)
            start(c.nodes, if_empty="wait")
            c[1].wait_said("raftexample init")
            args = ("restore", backup, "--id", "1", "--cluster", c[1].url, "--data-dir", data_of(c[1]))
            restore = start_command(
                *args, env=preloading(preloaded_library(STOP_AT_RENAME), {}), stdout=subprocess.DEVNULL, stderr=None
            )
            self.addCleanup(restore.kill)
            self.assertTrue(os.WIFSTOPPED(os.waitpid(restore.pid, os.WUNTRACED)[1]))
            c[1].wait_said("waiting for the restore")
            self.assertIn("another restore", outcome(*args)[1])
            restore.send_signal(signal.SIGCONT)
            self.assertEqual(restore.wait(), 0)
            wait_ready(c.nodes)
            check(c.nodes, "/k")

            # The other node has joined with a new id. It could not start again beside member 1.
            status, said = outcome("restore", backup, "--id", "1", "--cluster", c[2].url, "--data-dir", data_of(c[2]))
            self.assertEqual(status, 1, said)
            self.assertIn("needs only one restore", said)
            self.assertNotIn("raftexample-1", os.listdir(data_of(c[2])))

    def test_newest_of_the_machines_archives_is_restored(self):
        with Cluster(3, start=False) as c:
            first, *others = sorted(c.nodes, key=lambda node: node.url)

            def start_all():
                for node in c.nodes:
                    start([node], archive=data_of(node) + ".archive", if_empty="restore")
                wait_ready(c.nodes)

            def put_and_archive(key, nodes):
                put(nodes[0], key)
                for node in nodes:
                    wait_for(lambda node=node: key in outcome("export", data_of(node) + ".archive")[1], "the archive")

            start_all()
            put_and_archive("/early", c.nodes)
            first.stop()
            put_and_archive("/late", others)
            wipe(others)
            shutil.rmtree(data_of(first))
            start_all()
            check(c.nodes, "/late")

    def test_parent_is_archived_by_a_member_that_was_not_restored(self):
        with Cluster(2, start=False) as c:
            archive = os.path.join(c.dir, "archive")
            start(c.nodes, archive=archive)
            wait_ready(c.nodes)
            put(c[1], "/old")
            wait_for(lambda: "/old" in outcome("export", archive)[1], "the archive")
            wipe(c.nodes)
            status, said = outcome("restore", archive, "--id", "1", "--cluster", c[1].url, "--data-dir", data_of(c[1]))
            self.assertEqual(status, 0, said)
            start([c[1]])
            start([c[2]], archive=archive)
            wait_ready(c.nodes)
            put(c[1], "/new")
            wait_for(lambda: "/new" in outcome("export", archive)[1], "the last state, without a question")

    def test_archive_is_restored_only_on_request(self):
        """The archive is in a bucket. While that refuses, the nodes found no cluster."""
        archive = "s3://b/prod"
        with Bucket() as bucket, Cluster(2, start=False) as c:
            flags = {"env": bucket.env, "archive": archive}

            def command(*args):
                return outcome(*args, env=bucket.env)

            start(c.nodes, **flags)
            wait_ready(c.nodes)
            put(c[1], "/k")
            wait_for(lambda: "/k" in command("changes", archive)[1], "the archive")
            self.assertIn(
                "0 created and 1 deleted",
                command("undo", "127.0.0.1:%d" % c[1].port, "/*", "--to", "1", "--from", archive, "--dry-run")[1],
            )
            wipe(c.nodes)
            self.assertIn('"kept"', command("export", archive, "/k")[1])
            self.assertIn("raftexample restore s3://b/prod/", command("archive", archive, "--verify")[1])
            restore = ("restore", archive, *as_only_member(c))
            self.assertIn("has 1 keys", command(*restore)[1])

            bucket.refusal = (404, "NoSuchBucket")
            self.assertIn("NoSuchBucket", command("export", archive)[1])
            start(c.nodes, **flags)
            c[1].wait_said("NoSuchBucket")
            bucket.refusal = None
            c[1].wait_said("--if-empty restore")
            self.assertEqual(c[1].get("/k").status, 503)
            for node in c.nodes:
                node.stop()
            start(c.nodes, **flags, if_empty="restore")
            wait_ready(c.nodes)
            check(c.nodes, "/k")
