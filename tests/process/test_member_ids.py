"""Errors, warnings and log lines name a member by the id that commands accept."""

import re
import unittest

from cluster import Cluster
from test_commands import client_url, command

IDS = (0xcad, 0xdab, 0xfab)
IN_HEX = re.compile(r"\b(%s)\b" % "|".join("%x" % i for i in IDS))


class MemberIds(unittest.TestCase):
    def test_ids_are_decimal(self):
        with Cluster(start=False, flags={"log_level": "debug"}) as c:
            for node, node_id in zip(c.nodes, IDS):
                node.id = node_id
            for node in c.nodes:
                node.urls = ["%d=%s" % (m.id, m.url) for m in c.nodes]
            c.start()
            c.wait_level(3)
            leader = c.leader()
            down, up = c.followers()
            c.wait_caught_up()
            down.kill()
            refusal = command("member", "remove", client_url(leader), up.id, status=1)
            self.assertIn("away: %d " % down.id, refusal)
            command("member", "remove", client_url(leader), down.id)
            leader.wait_said("member %d removed" % down.id)
            for node in c.nodes:
                self.assertIn("%d became follower" % node.id, node.log())
                lines = node.log().replace(c.dir, "").splitlines()
                self.assertEqual([line for line in lines if IN_HEX.search(line)], [])


if __name__ == "__main__":
    unittest.main()
