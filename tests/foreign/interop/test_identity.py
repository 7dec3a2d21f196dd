"""Go nodes and the level of a cluster: they can take over its directories, take part in
it, and return the directories. While there are Go nodes, functions that they do not
support are refused."""

import unittest

from tests.foreign.interop.interop import MixedCluster, wait_for


class Identity(unittest.TestCase):
    def wait_level_2(self, nodes):
        def same():
            seen = [n.status() for n in nodes]
            return all(s and s["level"] == 2 for s in seen) and len({s["cluster"] for s in seen}) == 1

        wait_for(same, "level 2")

    def test_go_node_in_a_cluster_at_level_2(self):
        with MixedCluster(("c", "c", "c")) as c:
            c.wait_leader()
            self.wait_level_2(c.nodes)
            pairs = {}
            for node in c.nodes:
                for kind in ("go", "c"):
                    node.stop()
                    node.swap()
                    node.start()
                    key = "/%d/%s" % (node.id, kind)
                    node.put_surely(key, kind)
                    pairs[key] = kind
                    c.check_all(pairs)
            self.wait_level_2(c.nodes)

    def test_new_functions_say_what_keeps_them_away(self):
        """With --level 2, which Go members require, the functions of earlier releases
        still work."""
        with MixedCluster(("c", "go", "c")) as c:
            c[1].put_surely("/k", "v")
            for method, key, headers in (
                ("PUT", "/k", {"If-None-Match": "*"}),
                ("PUT", "/k", {"If-Match": '"2"'}),
                ("PUT", "/k", {"X-TTL": "30s"}),
                ("DELETE", "/k", {}),
                ("GET", "/", {"Accept": "application/x-ndjson"}),
                ("GET", "/", {"Accept": "text/event-stream"}),
            ):
                r = c[1].http(method, key, "x" if method == "PUT" else None, headers)
                self.assertEqual(r.status, 501, (method, headers, r))
                self.assertIn(b"start it with --level 3", r.body)
            r = c[1].get("/k")
            self.assertEqual((r.status, r.body, r.headers.get("etag")), (200, b"v", None))
            c.check_all({"/k": "v"})
