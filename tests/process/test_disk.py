"""Damaged directories and failing disks that make Go's raftexample lose data or never
start again. This program refuses to start, repairs and logs the damage, or stops."""

import errno
import glob
import hashlib
import json
import os
import shutil
import stat
import unittest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command
from tests.lib.python.faulty_disk import WithShim
from tests.lib.python.raw_http import Closed, KeepAlive
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.waiting import wait_for


def segments(node):
    return sorted(glob.glob(os.path.join(node.wal_dir, "*.wal")))


def used_bytes(path):
    """Return the size of a file without the zeros at its end, which are
    preallocated."""
    with open(path, "rb") as f:
        return len(f.read().rstrip(b"\0"))


def digest(directory):
    h = hashlib.sha256()
    for path in sorted(glob.glob(os.path.join(directory, "*"))):
        h.update(os.path.basename(path).encode())
        with open(path, "rb") as f:
            h.update(f.read())
    return h.hexdigest()


class Damage(unittest.TestCase):
    def one_node_with_100_keys(self, **flags):
        c = Cluster(1, flags)
        with KeepAlive(c[1]) as k:
            for i in range(100):  # one by one, so that each has its own sync
                self.assertEqual(k.put("/k%d" % i, "value %d" % i).status, 204)
        return c

    def check_all(self, node, n=100):
        with KeepAlive(node) as k:
            for i in range(n):
                self.assertEqual(k.get("/k%d" % i).body, b"value %d" % i)

    def refuses(self, node, *words):
        """The node exits with status 1 and a line that contains all the words, and
        changes no file."""
        before = digest(node.wal_dir) if os.path.isdir(node.wal_dir) else None
        node.start(wait=False)
        self.assertEqual(node.wait_exit(), 1)
        lines = [line for line in node.log().splitlines() if all(w in line for w in words)]
        self.assertTrue(lines, "%r not in:\n%s" % (words, node.log()))
        after = digest(node.wal_dir) if os.path.isdir(node.wal_dir) else None
        self.assertEqual(before, after, "something was changed on disk")

    def test_damage_in_mid_log_is_refused(self):
        """The damage is a hole or a flipped bit. `make sweep` tests all other kinds."""
        with self.one_node_with_100_keys() as c:
            node = c[1]
            node.kill()
            path = segments(node)[-1]
            at = used_bytes(path) // 2 // 512 * 512
            with open(path, "rb") as f:
                good = f.read()
            for bad in (bytes(512), bytes([good[at] ^ 0x10])):
                with open(path, "r+b") as f:
                    f.seek(at)
                    f.write(bad)
                self.refuses(node, os.path.basename(path), "offset", "member replace")
                with open(path, "wb") as f:
                    f.write(good)
            node.start()
            self.check_all(node)

    def test_file_cut_inside_its_last_record_starts(self):
        with self.one_node_with_100_keys() as c:
            node = c[1]
            node.kill()
            path = segments(node)[-1]
            os.truncate(path, used_bytes(path) - 5)
            # After a real interruption, the witness would not know of that write.
            os.truncate(os.path.join(node.wal_dir, "lock"), 0)
            node.start()
            self.check_all(node, 99)  # the damaged record contained the last key
            self.assertTrue(glob.glob(path + "*.broken"), os.listdir(node.wal_dir))
            wait_for(
                lambda: [line for line in node.said(os.path.basename(path)) if "offset" in line], "the line about it"
            )
            self.assertEqual(node.put("/after", "x").status, 204)
            node.kill()
            node.start()
            self.check_all(node, 99)
            self.assertEqual(node.get("/after").body, b"x")

    def test_missing_wal_directory_is_refused(self):
        with self.one_node_with_100_keys() as c:
            node = c[1]
            node.kill()
            shutil.rmtree(node.wal_dir)
            self.refuses(node, node.wal_dir)
            self.assertFalse(os.path.exists(node.wal_dir))

    def test_damaged_snapshot_falls_back(self):
        with self.one_node_with_100_keys(snapshot_count=30, snapshot_catchup_entries=1000) as c:
            node = c[1]

            # A snapshot file is valid only when the log has its marker, which is
            # written later. On a slow disk, one snapshot takes as long as many writes.
            def has_three():
                for i in range(30):
                    self.assertEqual(node.put("/more", "%d" % i).status, 204)
                return len(node.said("snapshot saved")) >= 3

            wait_for(has_three, "3 snapshots")
            node.wait_snapshots()
            last = node.status()["snapshot_index"]
            node.kill()
            (snap,) = glob.glob(os.path.join(node.snap_dir, "*-%016x.snap2" % last))
            with open(snap, "r+b") as f:
                f.seek(30)
                byte = f.read(1)[0]
                f.seek(30)
                f.write(bytes([byte ^ 1]))
            node.start()
            self.check_all(node)
            self.assertTrue(os.path.exists(snap + ".broken"))
            node.wait_said(os.path.basename(snap))


class Deleted(unittest.TestCase):
    """Files of a running node are deleted or moved."""

    def reason(self, node):
        return json.loads(node.page("/health").body).get("reason")

    def wait_noticed(self, node):
        node.cluster.hurry_until(lambda: "deleted or moved" in (self.reason(node) or ""), "its notice")
        node.wait_said("error")

    def test_moved_away_and_back(self):
        with TimedCluster(1) as c:
            node = c[1]
            self.assertEqual(node.put("/k", "1").status, 204)
            os.rename(node.wal_dir, node.wal_dir + ".old")
            os.mkdir(node.wal_dir)  # as an operator does to start with an empty log
            self.wait_noticed(node)
            self.assertEqual(node.put("/k", "2").status, 503)
            os.rmdir(node.wal_dir)
            os.rename(node.wal_dir + ".old", node.wal_dir)
            c.hurry_until(lambda: node.put("/k", "3").status == 204, "a write")
            node.kill()
            node.start()
            self.assertEqual(node.get("/k").body, b"3")

    def test_snapshots_are_made_again(self):
        with TimedCluster(1, dict(snapshot_count=5, snapshot_catchup_entries=0)) as c:
            node = c[1]
            for i in range(20):
                self.assertEqual(node.put("/k", "%d" % i).status, 204)
            node.wait_snapshots()
            shutil.rmtree(node.snap_dir)
            with c.hurried():
                node.wait_said("was deleted")
                wait_for(lambda: glob.glob(os.path.join(node.snap_dir, "*.snap2")), "another one")
            node.wait_snapshots()
            node.kill()
            node.start()
            self.assertEqual(node.get("/k").body, b"19")

    def test_another_member_leads(self):
        with TimedCluster(3) as c:
            old = c.wait_leader()
            self.assertEqual(old.put("/k", "1").status, 204)
            shutil.rmtree(old.wal_dir)
            new = c.hurry_until(lambda: c.leader() not in (None, old) and c.leader(), "a leader")
            wait_for(lambda: new.put("/k", "2").status == 204, "a write")
            self.assertEqual(old.put("/k", "3").status, 503)
            old.stop()


class BadSectors(WithShim):
    def break_newest(self, pattern):
        path = max(glob.glob(pattern))
        os.chmod(path, stat.S_ISVTX | 0o600)  # see pread in the library
        return os.path.basename(path)

    def test_seated_node_heals_if_its_disk_still_writes(self):
        with SeatedCluster() as c:
            env = self.env(c)
            node = c.others(c.wait_leader())[0]
            self.assertEqual(node.put("/k", "kept").status, 204)
            self.assertEqual(node.stop(), 0)
            name = self.break_newest(node.data + "/raftexample-*/*.wal")
            self.disk["write_errno"] = errno.EIO
            self.assertEqual(node.start(env=env, wait=False).wait_exit(), 1)
            self.disk.heal()
            node.start(env=env)
            c.wait_ready()
            self.assertEqual((node.id, node.get("/k").body), (4, b"kept"))
            self.assertTrue(glob.glob(node.data + "/aside/*/" + name))
            self.assertIn(name, node.log())
            self.assertNotRegex(node.log(), "member replace|start again")

    def test_start_uses_the_older_snapshot(self):
        with Cluster(1, dict(snapshot_count=5)) as c:
            node = c[1]
            wait_for(
                lambda: node.put("/k", "old").status == 204 and len(node.said("snapshot saved")) >= 3, "3 snapshots"
            )
            self.assertEqual(node.put("/k", "kept").status, 204)
            node.wait_snapshots()
            self.assertEqual(node.stop(), 0)
            name = self.break_newest(node.snap_dir + "/*.snap2")
            node.start(env=self.env(c))
            self.assertEqual(node.get("/k").body, b"kept")
            node.wait_said(name + " cannot be read")
            self.assertFalse(glob.glob(node.snap_dir + "/*.broken"))  # the error may pass

    def test_backup_succeeds_again_without_a_write(self):
        with TimedCluster(1, start=False) as c:
            node = c[1].start(env=self.env(c))
            backup = ("backup", "127.0.0.1:%d" % node.port)
            c.pass_time(2)  # the first ticks add entries, which would lead to a new snapshot
            self.assertEqual(node.put("/k", "v" * 500000).status, 204)
            command(*backup, c.dir + "/first")
            node.wait_snapshots()
            self.break_newest(node.snap_dir + "/*.snap2")
            n_saved = len(node.said("snapshot saved"))
            self.assertIn("cannot be read", command(*backup, c.dir + "/second", status=1))
            c.hurry_until(lambda: len(node.said("snapshot saved")) > n_saved, "another snapshot")
            self.assertTrue(node.said("is damaged"))
            command(*backup, c.dir + "/second")
            self.assertEqual(node.stop(), 0)
            self.assertEqual(len(glob.glob(node.snap_dir + "/*.snap2")), 2)  # one to fall back on


class Faults(WithShim):
    def stops(self, node, word):
        """Write until the node ends. No write may get 204, the exit status must be 1,
        and an error must be logged."""
        answers = []
        for i in range(20):
            try:
                answers.append(node.put("/bad%d" % i, "x", timeout=10).status)
            except OSError, Closed:
                pass
            if not node.is_running():
                break
        self.assertNotIn(204, answers)
        self.assertEqual(node.wait_exit(), 1)
        lines = [line for line in node.said("error") if node.wal_dir in line and word in line]
        self.assertTrue(lines, node.log())

    def check_case(self, call, error, word):
        with Cluster(1, start=False) as c:
            node = c[1].start(env=self.env(c))
            self.assertEqual(node.put("/k", "kept").status, 204)
            self.disk[call] = error
            self.stops(node, word)
            self.disk.heal()
            node.start()
            self.assertEqual(node.get("/k").body, b"kept")
            self.assertEqual(node.put("/k", "new").status, 204)

    def test_sync_that_fails_stops_the_node(self):
        self.check_case("sync_errno", errno.EIO, "sync")

    def test_full_disk_stops_the_node(self):
        self.check_case("write_errno", errno.ENOSPC, "No space left")

    def test_others_go_on_when_one_disk_fails(self):
        with Cluster(3, start=False) as c:
            env = self.env(c)
            bad = c[1].start(env=env, wait=False)
            c[2].start(wait=False)
            c[3].start(wait=False)
            c.wait_ready()
            self.assertEqual(c[1].put("/k", "v").status, 204)
            self.disk["sync_errno"] = errno.EIO
            self.assertEqual(wait_for(lambda: c[2].put("/k", "w").status == 204 and 204, "a write"), 204)
            self.assertEqual(bad.wait_exit(), 1)
            self.assertEqual(c[3].get("/k").body, b"w")
            self.disk.heal()
            bad.start()
            c.wait_caught_up()
            self.assertEqual(bad.get("/k").body, b"w")

    def test_full_disk_at_start_leaves_no_partial_files(self):
        with Cluster(1, start=False) as c:
            env = self.env(c)
            self.disk["write_errno"] = errno.ENOSPC
            c[1].start(env=env, wait=False)
            self.assertEqual(c[1].wait_exit(), 1)
            self.disk.heal()
            c[1].start()
            self.assertEqual(c[1].put("/k", "v").status, 204)
