"""A cluster whose members all have a feature uses it in the same way while a member is down."""

import unittest

from tests.lib.python.clock import FEW_TICKS, TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.features import add_user, name_of_new_key, wait_recorded


class MemberIsDown(unittest.TestCase):
    def lose_a_follower(self, c):
        """Stop a follower for good, and restart the others, so that only their disks can know
        its release. Return one of these."""
        wait_recorded(c)
        lost = c.followers()[0]
        lost.kill()
        others = c.others(lost)
        for node in others:
            self.assertEqual(node.stop(), 0)
        for node in others:
            node.start()
        c.wait_caught_up()
        return c.followers()[0]

    def test_features_stay_usable(self):
        with Cluster(3) as c:
            self.assertEqual(name_of_new_key(c[1], "/a/"), "ticket %2312")
            node = self.lose_a_follower(c)
            with self.subTest("names of keys"):
                self.assertEqual(name_of_new_key(node, "/b/"), "ticket %2312")
            with self.subTest("the first user"):
                self.assertEqual(add_user(node).status, 200)
            with self.subTest("alarms"):
                answer = node.call("maintenance/alarm", action="ACTIVATE", alarm="NOSPACE", memberID=node.id)
                self.assertEqual([a["alarm"] for a in answer["alarms"]], ["NOSPACE"])

    def test_features_do_not_wait_for_a_member_that_has_never_started(self):
        with TimedCluster(3, FEW_TICKS, start=False) as c:
            for node in (c[1], c[2]):
                node.start()
            c.force_founding()
            c.wait_caught_up()
            self.assertEqual(name_of_new_key(c[1], "/a/"), "ticket %2312")
            self.assertEqual(add_user(c[1]).status, 200)

    def test_limit_of_the_smallest_member_still_counts(self):
        with Cluster(3, start=False) as c:
            c[3].start(max_data="6MiB")
            for node in (c[1], c[2]):
                node.start()
            c.wait_ready()
            wait_recorded(c)
            for node in c.nodes:
                node.kill()
            for node in (c[1], c[2]):
                node.start()
            c.wait_caught_up()
            for i in range(12):
                r = c[1].put("/k%d" % i, b"x" * 2**19)
                if r.status != 204:
                    break
            self.assertEqual(r.status, 507)
            self.assertIn(b"by --max-data of member 3", r.body)
