"""A cluster of an earlier release reaches level 3 when all members run with --level 3,
and not before. After that, earlier programs refuse to open its directories, and do not
damage them."""

import os
import subprocess
import unittest

import clock
from cluster import BINARY, Writer
from released import RELEASED, Releases, cluster_of

prepare = clock.prepare

ABSENT = {"If-None-Match": "*"}


def files_of(directory):
    """Return path and content of each file. Zeros at the end are removed, because
    segments of the log are preallocated."""
    found = {}
    for parent, _, names in os.walk(directory):
        for name in names:
            path = os.path.join(parent, name)
            with open(path, "rb") as f:
                found[path] = f.read().rstrip(b"\0")
    return found


class Level3(Releases):
    def restart(self, c, writer, binary, **flags):
        """Restart each node in turn with another program, and yield after each."""
        for node in c.nodes:
            self.go_on_as(c, node, binary, **flags)
            before = len(writer.acked)
            c.hurry_until(lambda: len(writer.acked) > before + 50, "more writes")
            yield node

    def test_upgrade_member_by_member(self):
        with cluster_of(RELEASED["0.1"], {"snapshot_count": 200}) as c:
            c.start()
            self.assertEqual(c[1].put("/old", "1").status, 204)
            writer = Writer(c, "upgrade")
            writer.start()
            for _ in self.restart(c, writer, BINARY):
                pass
            c.wait_level(2)
            for node in self.restart(c, writer, BINARY, level=3):
                if node is c.nodes[-1]:
                    break
                r = node.put("/new", "1", headers=ABSENT)
                self.assertEqual(r.status, 501, r)
                self.assertIn(b"start it with --level 3", r.body)
            c.wait_level(3)
            writer.stop()
            c.wait_caught_up()
            writer.check(c.nodes)
            # All earlier keys count as one write.
            self.assertEqual(c[2].get("/old").headers["etag"], '"2"')
            self.assertEqual(c[2].put("/old", "2", headers={"If-Match": '"2"'}).status, 204)
            self.assertEqual(c[3].put("/new", "1", headers=ABSENT).status, 204)
            self.assertEqual(c[1].put("/new", "1", headers=ABSENT).status, 412)

    def test_earlier_program_harms_nothing(self):
        """An earlier program stops with an error. It writes only the seal that it adds
        to each log at the start."""
        with cluster_of(BINARY) as c:
            c.start()
            c.wait_level(3)
            for i in range(20):
                self.assertEqual(c[1].put("/k%d" % i, "v").status, 204)
            c[1].wait_snapshots()
            c.wait_caught_up()
            for node in c.nodes:
                self.assertEqual(node.stop(), 0)
            before = files_of(c.data)
            node = c[1]
            # Pass only flags that the earlier program supports.
            r = subprocess.run([RELEASED["0.1"]] + node.command()[1:9], cwd=c.dir,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, timeout=60, check=False)
            self.assertEqual(r.returncode, 1, r.stdout)
            self.assertIn(b"snapshot at index", r.stdout)
            after = files_of(c.data)
            self.assertEqual(sorted(before), sorted(after))
            for path, content in before.items():
                longest = len(content) + (40 if path.endswith(".wal") else 0)
                self.assertTrue(after[path].startswith(content), path)
                self.assertLessEqual(len(after[path]), longest, path)
            c.start()
            self.assertEqual(c[1].get("/k19").body, b"v")


if __name__ == "__main__":
    unittest.main()
