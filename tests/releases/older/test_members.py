"""Names and client URLs of members are added to the log while some members still run an
earlier release. These continue to work, and the list is complete after all members are
upgraded."""

import json
import unittest

import clock
from cluster import BINARY, wait_for
from released import RELEASED, Releases, cluster_of

prepare = clock.prepare


def listed(node):
    """Return the ports in the client URLs by member id."""
    r = node.http("POST", "/v3/cluster/member/list", "{}")
    return {int(m["ID"]): m.get("clientURLs", [""])[0].rsplit(":", 1)[-1]
            for m in json.loads(r.body)["members"]}


class Members(Releases):
    def test_upgrade_and_back(self):
        with cluster_of(RELEASED["0.2"], {"level": 3, "snapshot_count": 20}) as c:
            c.start()
            c.wait_level(3)
            want = {n.id: str(n.port) for n in c.nodes}
            for node in c.nodes:
                self.go_on_as(c, node, BINARY)
                # Write enough for snapshots by the members of the earlier release.
                for i in range(50):
                    self.assertEqual(node.put("/a", str(i)).status, 204)
                c.wait_caught_up()
            wait_for(lambda: all(listed(n) == want for n in c.nodes), "the list")
            # The members first receive the names from each other. After a while, the
            # names are also in their logs.
            wait_for(lambda: all(self.is_named_without(c, n, want) for n in c.nodes[:1]), "the log")
            # Go back to the earlier release.
            for node in c.nodes:
                self.go_on_as(c, node, RELEASED["0.2"])
            self.assertEqual(c[1].put("/a", "end").status, 204)
            self.assertEqual(c[3].get("/a").body, b"end")

    def is_named_without(self, c, node, want):
        """Return whether `node` has all URLs when it starts while member 3 is
        stopped."""
        c[3].kill()
        self.go_on_as(c, node, BINARY)
        whole = listed(node) == want
        c[3].start()
        c.wait_leader()
        return whole


if __name__ == "__main__":
    unittest.main()
