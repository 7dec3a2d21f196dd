"""Clusters of three nodes of both kinds, with leaders of each kind."""

import unittest

from tests.foreign.interop.interop import MixedCluster, writer_to

VALUES = {"0B": b"", "1B": b"x", "1KiB": b"k" * 1024, "1MiB": bytes(range(32, 127)) * (1 << 20 >> 6)}
VALUES["1MiB"] = VALUES["1MiB"][: 1 << 20]
assert len(VALUES["1MiB"]) == 1 << 20

# The key is the request target as it was sent, neither decoded nor cut.
KEYS = ("/a%2Fb", "/k?a=b", "/k?", "/ключ".encode().decode("latin-1"), "//x", "/p%20q")


class Mixed(unittest.TestCase):
    def write_and_read(self, c, name):
        """Write through every node, and read on every node."""
        pairs = {}
        for node in c.running():
            for label, value in VALUES.items():
                key = "/%s/%d/%s" % (name, node.id, label)
                node.put_surely(key, value)
                pairs[key] = value
            for key in KEYS:
                value = "%s through %d" % (name, node.id)
                node.put_surely(key, value)
                pairs[key] = value
                c.read_everywhere({key: value})
        c.read_everywhere(pairs)

    def check_leaders_in_turn(self, kinds):
        with MixedCluster(kinds) as c:
            waiting = set(c.nodes)
            while waiting:
                lead = c.move_leader(lambda n: n in waiting)
                waiting.remove(lead)
                self.write_and_read(c, "led-by-%d" % lead.id)
            self.assertTrue(all(n.is_running() for n in c.nodes))

    def test_two_of_ours_and_a_go_node_lead_in_turn(self):
        self.check_leaders_in_turn(("c", "c", "go"))

    def test_two_go_nodes_and_one_of_ours_lead_in_turn(self):
        self.check_leaders_in_turn(("c", "go", "go"))

    def check_kill9(self, kinds):
        """Kill and restart each node while clients write to both kinds. At the end, all
        nodes have every write that C nodes have acknowledged."""
        with MixedCluster(kinds) as c:
            c.wait_leader()
            writer = writer_to(c, "c", "acked")
            asked = writer_to(c, "go", "asked")
            writer.start()
            asked.start()
            for node in c.nodes:
                others = [m for m in c.nodes if m is not node and m.kind == "c"]
                node.kill()
                if others:
                    # The remaining majority accepts writes.
                    writer.wait_more(5)
                node.start()
                writer.wait_more(5)
            writer.stop()
            asked.stop()
            c.settle()
            writer.check(c.running())
            # Deficiency 11: the status 204 of a Go node guarantees nothing. But if one
            # node has the write, all nodes must have it with the same value.
            lost = 0
            for key, value in asked.acked.items():
                found = [n.value(key) for n in c.running()]
                self.assertEqual(len(set(found)), 1, (key, found))
                self.assertIn(found[0], (None, value))
                lost += found[0] is None
            print(
                "    %s: %d of %d writes that a Go node answered with 204 are "
                "lost, none of %d of ours" % ("+".join(kinds), lost, len(asked.acked), len(writer.acked))
            )

    def test_kill9_of_each_with_one_go_node(self):
        self.check_kill9(("c", "c", "go"))

    def test_kill9_of_each_with_two_go_nodes(self):
        self.check_kill9(("c", "go", "go"))
