"""Directories that one program wrote are read with the packages of the other: both find
the same hard state, entries and snapshots. See also test_swaps and test_snapshots."""

import glob
import gzip
import os
import shutil
import tempfile
import unittest

from tests.foreign.interop.interop import KeepAlive, MixedCluster, check_directory, dump, wait_for
from tests.lib.python.settings import ROOT

SAMPLES = os.path.join(ROOT, "tests", "lib", "samples", "data")


class Directories(unittest.TestCase):
    def test_ours_with_snapshots_and_without_its_first_segment(self):
        with MixedCluster(("c",), {"snapshot_count": 20, "snapshot_catchup_entries": 5}) as c:
            node = c[1]
            wait_for(lambda: node.put("/k", "v").status == 204, "a leader")
            big = b"x" * (1 << 20)
            for _i in range(110):
                self.assertEqual(node.put("/big", big).status, 204)
            node.wait_snapshots()
            wait_for(lambda: not glob.glob(node.wal_dir + "/0000000000000000-*"), "the first segment to go")
            node.stop()
            segments = [line["file"] for line in dump(node.wal_dir) if line["kind"] == "segment"]
            self.assertGreater(segments[0], "0000000000000001")
            self.assertEqual(len(glob.glob(node.snap_dir + "/*.snap")), 2)
            self.assertGreater(check_directory(node.wal_dir, node.snap_dir), 10)

    def test_one_of_a_go_node_with_a_snapshot(self):
        with MixedCluster(("go",)) as c:
            node = c[1]
            node.put_surely("/first", "x")
            with KeepAlive(node) as k:
                k.put_many([("/k%d" % j, b"v") for j in range(2000)])
                # Deficiency 3: the last applied entries may be missing in the snapshot,
                # and after the next start. These writes make sure that only keys are
                # affected that no test reads.
                k.put_many([("/filler", b"%d" % j) for j in range(9000)])
            wait_for(lambda: glob.glob(node.snap_dir + "/*.snap"), "a snapshot")
            node.put_surely("/last", "x")
            node.kill()
            lines = dump(c.dir)
            self.assertEqual([line["kind"] for line in lines].count("start"), 1)
            self.assertGreater(lines[-1]["index"], 10000)
            self.assertGreater(check_directory(node.wal_dir, node.snap_dir), 11000)
            # A C node starts from this snapshot and has all keys.
            node.swap()
            node.start()
            c.check_all(dict({"/k%d" % j: "v" for j in range(2000)}, **{"/first": "x", "/last": "x"}))

    def refuses_directory(self, node):
        """Start the Go program on the node's directory. It must exit, and change nothing."""
        node.wait_snapshots()
        node.stop()
        before = dump(node.wal_dir)
        node.swap()
        node.start(wait=False)
        self.assertEqual(node.wait_exit(), 1)
        self.assertEqual(dump(node.wal_dir), before)
        node.swap()

    def test_go_program_refuses_a_directory_of_level_3(self):
        """It does not know .snap2 files, but must not take the directory for an empty one."""
        with MixedCluster(("c",), {"level": 3, "snapshot_count": 20}) as c:
            node = c[1]
            node.put_surely("/k", "v")
            self.refuses_directory(node)
            node.start()

            def has_lost_its_start():
                """The segment goes when both snapshots are past it, and only writes cause snapshots."""
                node.put_surely("/big", b"x" * (1 << 20))
                return not glob.glob(node.wal_dir + "/0000000000000000-*")

            wait_for(has_lost_its_start, "the first segment to go")
            self.refuses_directory(node)
            node.start()
            c.check_all({"/k": "v"})

    def test_samples_of_every_version(self):
        n = 0
        for path in sorted(glob.glob(SAMPLES + "/*/raftexample-[0-9]")):
            with self.subTest(path), tempfile.TemporaryDirectory() as copy:
                wal = os.path.join(copy, "raftexample-1")
                os.mkdir(wal)
                for name in os.listdir(path):
                    source = os.path.join(path, name)
                    with (gzip.open if name.endswith(".gz") else open)(source, "rb") as f:
                        with open(os.path.join(wal, name.replace(".gz", "")), "wb") as to:
                            shutil.copyfileobj(f, to)
                shutil.copytree(path + "-snap", wal + "-snap")
                self.assertGreater(check_directory(wal, wal + "-snap"), 20)
                n += 1
        self.assertEqual(n, 5)
