"""Members of one kind join a cluster of the other kind, and leave it again."""

import unittest

from tests.foreign.interop.interop import MixedCluster, wait_for


class Members(unittest.TestCase):
    def change(self, node, method, target, body=None):
        """Change the members. The status 204 of a C node means that the change is
        applied. That of a Go node only means that it has received the request, so
        callers must wait for the effect."""
        r = wait_for(lambda: (lambda r: r.status != 503 and r)(node.http(method, target, body)), "an answer")
        self.assertEqual(r.status, 204, r)

    def gone(self, node, words):
        """Wait until a removed node has ended. A Go node that learns of its removal
        from another node, by status 410, may exit with an error before it has applied
        the removal."""
        status = node.wait_exit()
        if node.kind == "go" and node.said("has been permanently removed"):
            self.assertIn(status, (0, 1), node.log()[-2000:])
        else:
            self.assertEqual(status, 0, node.log()[-2000:])
        self.assertTrue(node.said(words), node.log()[-2000:])

    def test_node_of_ours_joins_go_nodes(self):
        with MixedCluster(("go", "go", "go")) as c:
            pairs = {"/k%d" % i: "v%d" % i for i in range(50)}
            c[1].put_surely("/first", "x")
            for i, (key, value) in enumerate(pairs.items()):
                c[i % 3 + 1].put_surely(key, value)
            joiner = c.add_node(4, "c")
            self.change(c[1], "POST", "/4", joiner.url)
            joiner.start()
            c.read_everywhere(pairs)
            joiner.put_surely("/through-4", "x")
            pairs["/through-4"] = "x"
            c.read_everywhere(pairs)
            status = joiner.status()
            self.assertEqual([m["id"] for m in status["members"]], [1, 2, 3, 4])
            # Remove a Go node through a C node, and then the C node through a Go node.
            self.change(joiner, "DELETE", "/3")
            self.gone(c[3], "removed from the cluster")
            joiner.put_surely("/after", "x")
            self.change(c[1], "DELETE", "/4")
            self.gone(joiner, "removed")
            c[2].put_surely("/last", "x")
            c.read_everywhere(dict(pairs, **{"/after": "x", "/last": "x"}))

    def test_go_node_joins_ours(self):
        with MixedCluster(("c", "c", "c")) as c:
            pairs = {"/k%d" % i: "v%d" % i for i in range(50)}
            c.wait_leader()
            for i, (key, value) in enumerate(pairs.items()):
                c[i % 3 + 1].put_surely(key, value)
            joiner = c.add_node(4, "go")
            self.change(c[1], "POST", "/4", joiner.url)
            joiner.start()
            c.read_everywhere(pairs)
            joiner.put_surely("/through-4", "x")
            pairs["/through-4"] = "x"
            c.read_everywhere(pairs)
            # Remove members through a node of the other kind again. If the id is
            # unknown, a Go node ends itself and all other Go nodes (deficiency 10). A C
            # node checks the id before it proposes the removal.
            self.assertEqual(c[1].http("DELETE", "/9").status, 404)
            c.read_everywhere(pairs)
            self.change(joiner, "DELETE", "/3")
            self.gone(c[3], "removed")
            self.change(c[2], "DELETE", "/4")
            self.gone(joiner, "removed from the cluster")
            c[1].put_surely("/last", "x")
            c.read_everywhere(dict(pairs, **{"/last": "x"}))

    def test_go_leader_hands_over_before_it_is_removed(self):
        with MixedCluster(("c", "c", "go")) as c:
            c.move_leader(lambda n: n.kind == "go")
            c[1].put_surely("/first", "x")
            self.change(c[1], "DELETE", "/3")
            # The removed node is no longer the leader when the removal is applied.
            self.assertNotEqual(c[1].leader_and_term()[0], 3)
            self.gone(c[3], "removed from the cluster")
            c[2].put_surely("/last", "x")
            c.read_everywhere({"/first": "x", "/last": "x"})

    def test_bad_requests_through_ours_do_not_reach_go_nodes(self):
        """Deficiency 9: a bad URL ends every Go node permanently. A C node refuses it,
        which protects the Go nodes."""
        with MixedCluster(("c", "go", "go")) as c:
            c.wait_leader()
            for target, body, status in (
                ("/4", "nonsense", 400),
                ("/4", "", 400),
                ("/4", "http://127.0.0.1:1/path", 400),
                ("/2", c[1].url, 409),
                ("/x", c[1].url, 400),
            ):
                r = c[1].http("POST", target, body)
                self.assertEqual(r.status, status, (target, body, r))
            self.assertEqual(c[1].http("DELETE", "/7").status, 404)
            c[1].put_surely("/k", "v")
            c.read_everywhere({"/k": "v"})
            self.assertTrue(all(n.is_running() for n in c.nodes))

    def test_bad_requests_to_a_go_leader_kill_it_alone(self):
        """Deficiencies 9 and 10: a Go leader proposes bad requests, and crashes because
        of them at every start. C nodes ignore these entries."""
        for method, target, body in (("DELETE", "/9", None), ("POST", "/9", "nonsense")):
            with self.subTest(method), MixedCluster(("c", "go", "c")) as c:
                go = c.move_leader(lambda n: n.kind == "go")
                go.put_surely("/k", "v")
                go.may_panic.append("")
                self.assertEqual(go.http(method, target, body).status, 204)
                self.assertNotEqual(go.wait_exit(), 0)
                for node in c.ours():
                    node.put_surely("/after-%d" % node.id, "x")
                    wait_for(
                        lambda node=node: [
                            line for line in node.log().splitlines() if " warn " in line and "member" in line
                        ],
                        "a warning",
                    )
                c.read_everywhere({"/k": "v", "/after-1": "x", "/after-3": "x"})
                # A C node can use the directory of the crashed node.
                go.swap()
                go.start()
                c.read_everywhere({"/k": "v", "/after-1": "x", "/after-3": "x"})

    def test_leader_of_ours_refuses_a_bad_url_from_a_go_node(self):
        """A C leader refuses a bad URL, which protects the Go nodes (deficiency 9)."""
        with MixedCluster(("c", "go", "c")) as c:
            lead = c.move_leader(lambda n: n.kind == "c")
            c.settle()
            self.assertEqual(c[2].http("POST", "/9", "nonsense").status, 204)
            lead.wait_said("proposal of member 2 refused")
            c[2].put_surely("/k", "v")
            c.read_everywhere({"/k": "v"})
            self.assertTrue(all(n.is_running() for n in c.nodes))
