"""A change of members that would stop all writes is refused, whichever API requests it.
The response contains the way to force it."""

import json
import unittest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import ELECTION_S, Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.waiting import wait_for


def remove_as_etcd(node, member):
    return node.http("POST", "/v3/cluster/member/remove", json.dumps({"ID": member.id}))


class Majority(unittest.TestCase):
    def lose_one(self, c, how="kill"):
        """Stop a follower. Returns the leader, the other follower, and the stopped
        one."""
        leader = c.wait_leader()
        c.wait_caught_up()
        left, away = c.others(leader)
        getattr(away, how)()
        return leader, left, away

    def expect_writes(self, node):
        self.assertEqual(node.put("/a", "1").status, 204)

    def test_refused_until_it_is_forced(self):
        with Cluster(3) as c:
            leader, left, away = self.lose_one(c)
            for node in (leader, left):
                r = wait_for(lambda n=node: n.http("DELETE", "/%d" % left.id), "an answer")
                self.assertEqual(r.status, 409, r)
                for words in (b"1 of 2 voters", b"away: %d (" % away.id, b"X-Force: true"):
                    self.assertIn(words, r.body)
                r = remove_as_etcd(node, left)
                self.assertEqual((r.status, json.loads(r.body)["code"]), (503, 14), r)
                self.assertEqual(json.loads(r.body)["message"], "etcdserver: unhealthy cluster")
                said = command("member", "remove", client_url(node), left.id, status=1)
                self.assertIn("--force", said)
                self.expect_writes(node)
            # The stopped member can be removed first, and then another one.
            command("member", "remove", client_url(left), away.id)
            command("member", "remove", client_url(left), left.id)
            self.expect_writes(leader)

    def test_forced(self):
        for flags, force in (
            ({}, lambda node, member: command("member", "remove", client_url(node), member.id, "--force")),
            (
                {},
                lambda node, member: self.assertEqual(
                    node.http("DELETE", "/%d" % member.id, headers={"X-Force": "true"}).status, 204
                ),
            ),
            (
                {"strict_reconfig_check=false": True},
                lambda node, member: self.assertEqual(remove_as_etcd(node, member).status, 200),
            ),
        ):
            with self.subTest(flags=flags), Cluster(3, flags) as c:
                _, left, away = self.lose_one(c)
                force(left, left)
                away.start()
                c.wait_leader()
                self.expect_writes(away)

    def test_process_that_hangs(self):
        """The process of the stopped member still exists, with its connections."""
        with TimedCluster(3) as c:
            leader, left, away = self.lose_one(c, "pause")
            c.pass_time(2 * ELECTION_S)
            self.assertEqual(remove_as_etcd(leader, left).status, 503)
            self.expect_writes(leader)
            away.resume()
