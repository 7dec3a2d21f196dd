"""A node that is far behind gets a snapshot from a leader of the other kind.

The Go program takes a snapshot every 10,000 entries, and keeps 10,000 entries before
it. So the beginning of its log is deleted only after 20,000 entries."""

import unittest

from tests.foreign.interop.interop import KeepAlive, MixedCluster, check_directory, wait_for

PAIRS = {"/key%d" % i: b"value %d" % i for i in range(10000)}

# Bytes that are not UTF-8, and what remains of them in a JSON string of Go.
BYTES = b"\xff\x00\x80"
AS_TEXT = "\ufffd\0\ufffd".encode()


class Snapshots(unittest.TestCase):
    def write(self, c, node, pairs):
        with KeepAlive(node) as k:
            n = k.put_many(pairs.items())
        self.assertEqual(n, len(pairs))

    def check_all_keys(self, node):
        wait_for(lambda: node.value("/last") == b"x", "the end at %r" % node)
        with KeepAlive(node) as k:
            for key, value in PAIRS.items():
                r = k.get(key)
                self.assertEqual((r.status, r.body), (200, value), key)

    def test_leader_of_ours_brings_a_go_node_back(self):
        with MixedCluster(("c", "c", "go"), {"snapshot_count": 2000, "snapshot_catchup_entries": 100}) as c:
            lead = c.move_leader(lambda n: n.kind == "c")
            lead.put_surely("/bytes", BYTES)
            c.settle()
            c[3].kill()
            self.write(c, lead, PAIRS)
            lead.put_surely("/last", "x")
            wait_for(lambda: lead.status()["first_index"] > 5000, "the log to be compacted")
            # Deficiency 2 does not apply here. At its start the node has no snapshot
            # yet. It opens its client port as soon as its last entry is known to be
            # committed, which the first heartbeat reports, before any snapshot is sent.
            c[3].start()
            self.check_all_keys(c[3])
            self.assertTrue(c[3].said("restored snapshot"), c[3].log()[-3000:])
            # Deficiency 12: the Go program keeps only text.
            self.assertEqual(c[3].value("/bytes"), AS_TEXT)
            self.assertEqual(lead.value("/bytes"), BYTES)
            # The node continues as a voter.
            other = [n for n in c.ours() if n is not lead][0]
            other.kill()
            lead.put_surely("/with-the-go-node", "x")
            other.start()
            c.settle()
            # A C node can take over the snapshot. The file is as the leader sent it,
            # including the bytes that the Go node could not represent.
            c[3].stop()
            self.assertGreater(check_directory(c[3].wal_dir, c[3].snap_dir), 10000)
            c[3].swap()
            c[3].start()
            self.check_all_keys(c[3])
            self.assertEqual(c[3].value("/bytes"), BYTES)

    def test_go_leader_brings_ours_back(self):
        with MixedCluster(("c", "go", "go")) as c:
            lead = c.move_leader(lambda n: n.kind == "go")
            c.settle()
            c[1].kill()
            c[2].put_surely("/bytes", BYTES)
            # The snapshot is so large that the receiver writes it to a file.
            large = {"/large%d" % i: b"%d" % i * 2000000 for i in range(3)}
            for key, value in large.items():
                lead.put_surely(key, value)
            self.write(c, lead, PAIRS)
            # Deficiency 3: the last entries before a snapshot may be missing in it.
            # These writes make sure that only keys are affected that the test does not
            # read. Their number depends on how many entries the leader applies at once.
            n = 0

            def compacted_twice():
                nonlocal n
                if len(lead.said("compacted log at index")) >= 2:
                    return True
                self.write(c, lead, {"/filler/%d" % i: b"x" for i in range(n, n + 2000)})
                n += 2000

            wait_for(compacted_twice, "the second snapshot")
            lead.put_surely("/last", "x")
            c[1].start()
            self.check_all_keys(c[1])
            wait_for(lambda: min(c[1].status()[k] for k in ("snapshot_index", "first_index")) > 20000, "its snapshot")
            # Deficiency 12: bytes that are not text are lost in the Go program's
            # snapshot, while the Go nodes still have them in memory.
            self.assertEqual(c[1].value("/bytes"), AS_TEXT)
            self.assertEqual(c[2].value("/bytes"), BYTES)
            for key, value in large.items():
                self.assertEqual(c[1].value(key), value)
            c[1].put_surely("/after", "x")
            c.read_everywhere({"/after": "x"})
            c[1].stop()
            self.assertGreater(check_directory(c[1].wal_dir, c[1].snap_dir), 10000)
            # The C node now has this snapshot on its disk, and must be able to start
            # from it.
            c[1].start()
            self.check_all_keys(c[1])
