"""A copy stays without a vote while release 0.3 leads, and can get a vote and lose it.
Members of release 0.3 refuse requests to add a copy, because they would add a voter."""

import subprocess
import unittest

import clock
from cluster import BINARY, wait_for
from released import RELEASED, Releases, cluster_of

prepare = clock.prepare


class Copies(Releases):
    def set_vote(self, node, member, votes=None, status=204):
        query = "" if votes is None else "?vote=" + votes
        r = node.http("POST", "/%d%s" % (member.id, query), member.url)
        self.assertEqual(r.status, status, r.body)

    def wait_roles(self, c, **expected):
        """Wait until all members report these roles."""
        def roles(node):
            return {"n%d" % m["id"]: m["role"] for m in node.status()["members"]}
        wait_for(lambda: all(roles(n).items() >= expected.items() for n in c.running()),
                 "the roles %s" % expected)

    def test_older_leader(self):
        with cluster_of(RELEASED["0.3"], {"level": 3, "snapshot_count": 20}) as c:
            c.start()
            c.wait_level(3)
            self.go_on_as(c, c[3], BINARY)
            self.assertIsNot(c.wait_leader(), c[3])
            copy, other = c.add_node(4), c.add_node(5)
            self.set_vote(c[1], copy, "false", 400)
            r = subprocess.run([BINARY, "member", "add", "--copy",
                                "http://127.0.0.1:%d" % c[1].port, "4", copy.url],
                               stderr=subprocess.PIPE, text=True, check=False)
            self.assertIn("without a vote: upgrade it", r.stderr)
            self.set_vote(c[3], copy, "false")
            copy.start()
            for i in range(50):  # enough for a snapshot
                self.assertEqual(copy.put("/a", str(i)).status, 204)
            # The leader gives the next new member a vote, but not the copy.
            self.set_vote(c[3], other)
            other.start()
            self.wait_roles(c, n4="learner", n5="voter")
            self.set_vote(c[3], copy, "true")
            self.wait_roles(c, n4="voter")
            c.wait_ready()
            leader = c.wait_leader()
            self.set_vote(c[3], leader, "false")
            self.set_vote(c[3], other, "false")
            self.wait_roles(c, **{"n%d" % leader.id: "learner", "n4": "voter", "n5": "learner"})
            self.assertEqual(leader.put("/a", "end").status, 204)
            c.wait_caught_up()


if __name__ == "__main__":
    unittest.main()
