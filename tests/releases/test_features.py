"""The log records the release of each member, and earlier releases can read such a log."""

import unittest

import clock
from cluster import BINARY, wait_for
from features import add_user, name_of_new_key, recorded_releases, wait_recorded
from released import Releases, cluster_of, since, unconnected

prepare = clock.prepare


class Features(Releases):
    def stop_third(self, c):
        self.assertEqual(c[3].stop(), 0)
        wait_for(lambda: 3 in unconnected(c[2]), "the end of the connection")

    def test_first_user_while_a_member_is_down(self):
        """Upgrade, stop a member, add a user, and downgrade. The member that stops is the only
        one that was not upgraded."""
        for release, old in since("0.6").items():
            with self.subTest(release), cluster_of(old) as c:
                c.start()
                c.wait_level(3)
                for node in (c[1], c[2]):
                    self.go_on_as(c, node, BINARY)
                self.hand_over(c, c[1])
                wait_recorded(c)
                self.assertEqual("0.%d" % recorded_releases(c[1])[3], release)
                self.stop_third(c)
                self.assertEqual(name_of_new_key(c[2], "/a/"), "ticket %2312")
                self.assertEqual(add_user(c[2]).status, 200)

                c[2].wait_snapshots()
                c[3].start()
                c.wait_ready()
                for node in (c[1], c[2]):
                    self.go_on_as(c, node, old)
                for node in c.nodes:
                    self.assertEqual(node.call("auth/user/list")["users"], ["anna"])

    def test_upgrade_from_a_snapshot_without_releases(self):
        """The leader has recorded the releases while node 2 ran the old program, which leaves
        them out of its snapshots."""
        for release, old in since("0.6").items():
            with self.subTest(release), cluster_of(old, {"snapshot_count": 20}) as c:
                c.start()
                c.wait_level(3)
                for node in (c[1], c[3]):
                    self.go_on_as(c, node, BINARY)
                self.hand_over(c, c[1])
                wait_recorded(c)
                for i in range(60):
                    self.assertEqual(c[1].put("/a", "%d" % i).status, 204)
                c[2].wait_snapshots()
                self.go_on_as(c, c[2], BINARY)
                self.stop_third(c)
                c.hurry_until(lambda: add_user(c[2]).status == 200, "the first user")

    def test_older_leader_rewrites_a_name(self):
        """The entry of that leader clears the member's release. The others then wait for the
        member, until a leader of this release has recorded it again."""
        for release, old in since("0.6").items():
            with self.subTest(release), cluster_of(BINARY) as c:
                c.start()
                wait_recorded(c)
                self.go_on_as(c, c[1], old)
                self.hand_over(c, c[1])
                self.go_on_as(c, c[3], BINARY, name="renamed")
                wait_for(lambda: recorded_releases(c[2])[3] is None, "the new name")
                c.wait_caught_up()
                self.stop_third(c)
                self.assertIn(b"member 3 is not connected, and its release is unknown",
                              add_user(c[2]).body)

                c[3].start()
                c.wait_ready()
                self.hand_over(c, c[2])
                wait_recorded(c)
                self.stop_third(c)
                self.assertEqual(add_user(c[2]).status, 200)


if __name__ == "__main__":
    unittest.main()
