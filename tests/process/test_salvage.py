"""A single node whose log is damaged. The tests follow the advice of the node and of
`recover`, and type the commands that these print. `make sweep` tries damage in every place."""

import glob
import os
import re
import shlex
import shutil
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command
from tests.lib.python.data_files import as_only_member, damage, files_of
from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.waiting import wait_for


def write_keys(node, n):
    with KeepAlive(node) as k:
        for i in range(n):
            assert k.put("/k%03d" % i, "value %d" % i).status == 204


def lose_end(data_dir, key):
    """Zero the log from the entry that writes `key` on, as if that write was interrupted."""
    (path,) = glob.glob(os.path.join(data_dir, "raftexample-*", "*.wal"))
    with open(path, "r+b") as f:
        content = f.read()
        f.seek(content.index(key.encode()))
        f.write(bytes(len(content) - f.tell()))


def witnessed_commit(node):
    """Return the commit index in the lock file of the node's log, or 0."""
    with open(os.path.join(node.wal_dir, "lock")) as f:
        fields = f.read().split()
    return int(fields[4], 16) if fields else 0


def checksums(data_dir):
    return [sorted(files_of(os.path.join(data_dir, name)).values()) for name in ("raftexample-1", "raftexample-1-snap")]


def printed_command(text):
    """Return the only command in `text`, which is on an indented line."""
    (line,) = re.findall(r"^  (\S.*)$", text, re.M)
    return line


def run_printed(text, env=None):
    return command(*shlex.split(printed_command(text))[1:], env=env)


class Salvage(unittest.TestCase):
    def check_keys(self, node, n):
        """The node has the first `n` keys, and not the next one."""
        with KeepAlive(node) as k:
            for i in range(n):
                self.assertEqual(k.get("/k%03d" % i).body, b"value %d" % i)
            self.assertEqual(k.get("/k%03d" % n).status, 404)
            self.assertEqual(k.put("/after", "x").status, 204)

    def salvage_and_exchange(self, node, data_dir, offer, env=None):
        """Follow `offer`, and check that the damaged files are only moved."""
        self.assertIn("the intact part has 90 keys", offer)
        self.assertRegex(offer, r"revision 91 at \d{4}-")
        self.assertIn("which are in 10 entries", offer)
        self.assertIn("skipped: 1 record", offer)  # the commit index after the damage
        self.assertIn("a backup or an archive may have more", offer)
        self.assertNotIn("not alone", offer)
        before = checksums(data_dir)

        done = run_printed(offer, env)
        self.assertIn("has 90 keys", done)
        self.assertIn("which are in 10 entries", done)
        node.kill()
        subprocess.run(printed_command(done), shell=True, check=True)
        self.assertEqual(before, checksums(os.path.join(data_dir, "damaged")))

    def test_fixed_id(self):
        with Cluster(1) as c:
            node = c[1]
            write_keys(node, 100)
            node.kill()
            damage(c.data, "/k090")
            node.start(wait=False)
            self.assertEqual(node.wait_exit(), 1)
            advice = re.search(r"member replace.*try raftexample (recover .*)", node.log())

            self.salvage_and_exchange(node, c.data, command(*shlex.split(advice[1]), status=1))
            c.start()
            self.check_keys(node, 90)

    def test_members(self):
        with SeatedCluster(1) as c:
            node = c.nodes[0]
            write_keys(node, 100)
            node.kill()
            damage(node.data, "/k090")
            node.start(wait=False)
            c.wait_reason(node, "raftexample recover %s to see" % node.data)

            offer = command("recover", node.data, status=1)
            for flags in (["--in-place"], ["--in-place", "--salvage"]):
                self.assertEqual(
                    printed_command(command("recover", node.data, *flags, status=1)), printed_command(offer)
                )
            settings = {"RAFTEXAMPLE_MEMBERS": node.url, "RAFTEXAMPLE_DATA_DIR": node.data}
            self.assertEqual(
                printed_command(command("recover", node.data, env=settings, status=1)), printed_command(offer)
            )
            self.salvage_and_exchange(node, node.data, offer, env=settings)
            c.start()
            self.check_keys(node, 90)

    def test_lost_last_write_is_damage(self):
        for is_orderly in (True, False):
            with self.subTest(is_orderly=is_orderly), Cluster(1) as c:
                node = c[1]
                write_keys(node, 3)
                if is_orderly:
                    node.stop()
                else:
                    commit = node.status()["commit"]
                    wait_for(lambda node=node, commit=commit: witnessed_commit(node) == commit, "the witness")
                    node.kill()
                lose_end(c.data, "/k002")
                node.start(wait=False)
                self.assertEqual(node.wait_exit(), 1)
                self.assertRegex(node.log(), "but was synced up to.*try raftexample recover")

                offer = command(
                    "recover",
                    c.data,
                    "--id",
                    1,
                    "--cluster",
                    node.url,
                    "--data-dir",
                    os.path.join(c.dir, "new"),
                    status=1,
                )
                self.assertIn("the intact part has 2 keys", offer)
                self.assertIn("which are in at least 1 entry", offer)
                self.assertIn("has 2 keys", run_printed(offer))

    def test_crashed_member_knows_that_its_last_write_is_committed(self):
        """Otherwise it could not tell that another history lacks a confirmed write."""
        with Cluster(3) as c:
            node = c.leader()
            write_keys(node, 1)
            commit = node.status()["commit"]
            wait_for(lambda: witnessed_commit(node) >= commit, "the witness")
            for member in c.nodes:
                member.kill()
            node.start()
            self.assertGreaterEqual(node.status()["commit"], commit)

    def test_member_that_lost_its_last_write_heals(self):
        with SeatedCluster() as c:
            node = c.others(c.wait_leader())[0]
            write_keys(node, 3)
            self.assertEqual(node.stop(), 0)
            lose_end(node.data, "/k002")
            node.start()
            c.wait_ready()
            self.assertEqual(node.id, 4)
            self.check_keys(node, 3)

    def test_damage_before_the_snapshot_loses_nothing(self):
        with Cluster(1, {"snapshot_count": 30}) as c, Cluster(1, start=False) as new:
            write_keys(c[1], 100)
            wait_for(lambda: c[1].status()["snapshot_index"] > 30, "a snapshot with keys")
            c[1].wait_snapshots()
            c[1].kill()
            damage(c.data, "/k010")

            offer = command("recover", c.data, *as_only_member(new), status=1)
            self.assertIn("lost: nothing", offer)
            self.assertEqual(glob.glob(new.data + "/raftexample-*"), [])
            run_printed(offer)
            new.start()
            self.check_keys(new[1], 100)

    def test_lost_log_leaves_the_snapshot(self):
        with Cluster(1, {"snapshot_count": 30}) as c:
            write_keys(c[1], 100)
            wait_for(lambda: c[1].status()["snapshot_index"] > 30, "a snapshot with keys")
            c[1].wait_snapshots()
            c[1].kill()
            shutil.rmtree(c[1].wal_dir)
            offer = command(
                "recover", c.data, "--id", 1, "--cluster", c[1].url, "--data-dir", os.path.join(c.dir, "new"), status=1
            )
            self.assertIn("is missing: if the node had --wal-dir", offer)
            done = run_printed(offer)
            self.assertRegex(done, r"has \d\d+ keys")
            self.assertIn("not known where the log ended", done)

    def test_member_of_three_is_sent_to_the_others_first(self):
        with Cluster(3) as c:
            write_keys(c[1], 20)
            c[1].kill()
            path = os.path.join(c.dir, "copy")
            for folder in (c[1].wal_dir, c[1].snap_dir):
                shutil.copytree(folder, os.path.join(path, os.path.basename(folder)))
            damage(path, "/k010")
            self.assertRegex(command("recover", path, status=1), r"(?s)not alone.*member replace.*--salvage")

    def test_intact_files_need_no_salvage(self):
        with Cluster(1) as c:
            write_keys(c[1], 5)
            c[1].stop()
            self.assertIn("--id and --cluster are missing", command("recover", c.data, status=2))
            self.assertIn(
                "does not work with --in-place", command("recover", c.data, "--in-place", "--salvage", status=2)
            )
            done = command(
                "recover",
                c.data,
                "--salvage",
                "--id",
                1,
                "--cluster",
                c[1].url,
                "--data-dir",
                os.path.join(c.dir, "new"),
            )
            self.assertIn("has 5 keys", done)
            self.assertIn("lost: nothing", done)
