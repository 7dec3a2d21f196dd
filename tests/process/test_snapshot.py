"""Snapshots between nodes: a node that was down for long catches up with a snapshot, and
old segments of the log are deleted.

DISK_WRITES is the number of writes in the disk test (default: 20000).
"""

import glob
import os
import shutil
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.waiting import wait_for

DISK_WRITES = int(os.environ.get("DISK_WRITES", "20000"))


def write(node, first, n, n_keys, size=0):
    with KeepAlive(node) as k:
        return k.put_many(("/k%d" % (i % n_keys), (b"%d " % i).ljust(size, b".")) for i in range(first, first + n))


def disk_bytes(*dirs):
    total = 0
    for d in dirs:
        for name in os.listdir(d):
            total += os.stat(os.path.join(d, name)).st_blocks * 512
    return total


class Snapshot(unittest.TestCase):
    def test_node_comes_back_through_a_snapshot(self):
        with Cluster(3, {"snapshot_count": 100, "snapshot_catchup_entries": 50}) as c:
            lead = c.wait_leader()
            gone = c.others(lead)[0]
            write(lead, 0, 50, 10)
            gone.kill()
            self.assertEqual(write(lead, 1000, 3000, 100), 3000)
            # Wait until the others have deleted the entries that the node lacks.
            wait_for(lambda: lead.status()["snapshot_index"] > 1000, "the log to be compacted")
            gone.start()
            c.wait_caught_up()
            gone.wait_said("restored from a snapshot")
            wait_for(lambda: gone.status()["snapshot_index"] > 1000, "its marker")
            for i in range(100):
                want = b"%d " % (3900 + i)
                self.assertEqual(gone.get_local("/k%d" % i).body, want)
            self.assertTrue(os.listdir(gone.snap_dir))

            # After a restart, the node still has the URLs of all members.
            gone.stop()
            gone.start()
            c.wait_caught_up()
            self.assertEqual(
                [m["url"] for m in gone.status().get("members", [])], [n.url for n in c.nodes] if c.has_pages() else []
            )
            self.assertEqual(gone.put("/last", "x").status, 204)

    def test_snapshot_of_another_history_is_refused(self):
        """Node 1 is set back to an old image, and continues with node 2, which was down.
        Node 3 then has the only copy of some writes."""
        with Cluster(3, {"snapshot_count": 100, "snapshot_catchup_entries": 10}) as c:
            self.assertEqual(c[1].put("/first", "x").status, 204)
            c.wait_caught_up()
            c[1].kill()
            c[2].kill()
            images = {
                d: shutil.copytree(d, os.path.join(c.dir, "image", os.path.basename(d)))
                for d in (c[1].wal_dir, c[1].snap_dir)
            }
            c[1].start()
            c.wait_leader()
            self.assertEqual(write(c[3], 0, 50, 10), 50)
            term = c[3].status()["term"]
            c[3].stop()
            c[1].kill()
            for d, image in images.items():
                shutil.rmtree(d)
                os.rename(image, d)

            c[1].start()
            c[2].start()
            # Histories can be told apart only by their terms.
            while (lead := c.wait_leader()).status()["term"] <= term:
                lead.kill()
                lead.start()
            self.assertEqual(write(lead, 1000, 500, 10), 500)
            wait_for(lambda: lead.status()["snapshot_index"] > 200, "the log to be compacted")
            snapshots = sorted(os.listdir(c[3].snap_dir))
            c[3].start(wait=False)
            self.assertEqual(c[3].wait_exit(), 1)
            self.assertIn("may have the only copy", c[3].said(" error ")[-1])
            self.assertEqual(sorted(os.listdir(c[3].snap_dir)), snapshots)

    def test_joiner_comes_through_a_snapshot(self):
        with Cluster(3, {"snapshot_count": 100, "snapshot_catchup_entries": 10}) as c:
            self.assertEqual(write(c[1], 0, 1000, 100), 1000)
            four = c.add_node(4)
            self.assertEqual(c[2].http("POST", "/4", four.url).status, 204)
            four.start()
            c.wait_caught_up()
            self.assertEqual(four.get("/k99").body, b"999 ")
            # The following snapshots contain the URL of node 4.
            self.assertEqual(write(c[1], 1000, 500, 100), 500)
            for node in c.nodes:
                node.kill()
            c.start()
            self.assertEqual(four.get("/k99").body, b"1499 ")
            self.assertEqual([m["id"] for m in c[1].status().get("members", [])], [1, 2, 3, 4] if c.has_pages() else [])

    def test_backup_by_hard_links_stays_whole(self):
        """Segments and snapshots are never changed after they are complete, only
        deleted, so a backup may consist of hard links."""
        with Cluster(1, {"snapshot_count": 20}) as c, KeepAlive(c[1]) as k:

            def has_a_finished_segment():
                k.put_many(("/k%d" % i, b"%07d" % i * 150000) for i in range(10))
                c[1].wait_snapshots()
                return len(glob.glob(c[1].wal_dir + "/*.wal")) > 1

            wait_for(has_a_finished_segment, "a second segment")
            backup = os.path.join(c.dir, "backup")
            subprocess.run(["cp", "-al", c.data, backup], check=True)
            newest = max(os.listdir(c[1].wal_dir), key=lambda n: (n.endswith(".wal"), n))
            old = {}
            for path in glob.glob(backup + "/*/" + "[0-9a-f]" * 16 + "-*"):
                # Ignore the last segment, and snapshots that are being written.
                if os.path.basename(path) != newest and not path.endswith(".tmp"):
                    with open(path, "rb") as f:
                        old[path] = f.read()
            self.assertGreaterEqual(len(old), 3)

            def are_gone():
                k.put_many(("/k%d" % i, b"x" * 1000000) for i in range(30))
                return not any(os.path.exists(p.replace(backup, c.data)) for p in old)

            wait_for(are_gone, "the files to be deleted")
            for path, content in old.items():
                with open(path, "rb") as f:
                    self.assertEqual(f.read(), content, path)

    def test_disk_use_and_restart(self):
        with Cluster(1, {"snapshot_count": 10000}) as c:
            done = 0
            while done < DISK_WRITES:
                n = min(10000, DISK_WRITES - done)
                self.assertEqual(write(c[1], done, n, 1000, 100), n)
                done += n
                c[1].wait_snapshots()
                used = disk_bytes(c[1].wal_dir, c[1].snap_dir)
                self.assertLess(used, 400e6)
            c[1].stop()
            c[1].start()
            wait_for(lambda: c[1].get("/k999").status == 200, "the data")
            print("    %d writes, %.0f MB on disk" % (DISK_WRITES, used / 1e6))
