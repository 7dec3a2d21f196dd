"""Members that join and leave, and every kind of key and value."""

import os
import unittest

from tests.lib.python.cluster import STEADY, Cluster
from tests.lib.python.waiting import wait_for


class Tour(unittest.TestCase):
    def test_member_joins_and_leaves(self):
        with Cluster(3, STEADY) as c:
            for i in range(20):
                self.assertEqual(c[1].put("/k%d" % i, "v%d" % i).status, 204)
            four = c.add_node(4)
            self.assertEqual(c[1].http("POST", "/4", four.url).status, 204)
            four.start()
            for i in range(20):
                wait_for(lambda i=i: four.get("/k%d" % i).body == b"v%d" % i, "node 4 to have the data")
            self.assertEqual(four.put("/from-four", "4").status, 204)
            self.assertEqual(c[2].get("/from-four").body, b"4")
            members = [m["id"] for m in four.status()["members"]]
            self.assertEqual(members, [1, 2, 3, 4])

            self.assertEqual(c[2].http("DELETE", "/4").status, 204)
            self.assertEqual(four.wait_exit(), 0)
            four.wait_said("removed")
            self.assertEqual(c[3].put("/after", "x").status, 204)

            # After a restart, the removed node logs its removal and does not cause an
            # election.
            term = c.wait_leader().status()["term"]
            four.start(wait=False)
            four.wait_exit()
            four.wait_said("removed")
            self.assertEqual(c.wait_leader().status()["term"], term)

    def test_removed_leader_leaves(self):
        with Cluster(3) as c:
            lead = c.wait_leader()
            others = [n for n in c.nodes if n is not lead]
            r = lead.http("DELETE", "/%d" % lead.id)
            self.assertEqual(r.status, 204)
            self.assertEqual(lead.wait_exit(), 0)
            wait_for(lambda: others[0].put("/k", "v").status == 204, "the others to go on")
            self.assertEqual(others[1].get("/k").body, b"v")

    def test_binary_values_survive_everything(self):
        """Values with all bytes, empty values and unusual keys survive in the log and
        in snapshots."""
        values = {
            "/all": bytes(range(256)),
            "/empty": b"",
            "/crlf": b"\r\n" * 5000,
            "/a?b=c&d": b"query",
            "/%00": b"percent",
            "//": b"slashes",
            "/../x": b"dots",
            "/\xff\xfe": b"not text",
            "/" + "k" * 8000: b"long key",
            "/big": os.urandom(1024 * 1024),
        }
        with Cluster(3, {"snapshot_count": 5, "snapshot_catchup_entries": 5}) as c:

            def check():
                for node in c.nodes:
                    for key, value in values.items():
                        r = node.get(key)
                        self.assertEqual(r.status, 200, (key[:20], r))
                        self.assertEqual(r.body, value, key[:20])
                        self.assertEqual(r.headers.get("content-type"), "application/octet-stream")
                        r = node.http("HEAD", key)
                        self.assertEqual(int(r.headers["content-length"]), len(value))

            for key, value in values.items():
                self.assertEqual(c[1].put(key, value).status, 204)
            check()
            for node in c.nodes:
                node.kill()
            c.start()
            check()
