"""Errors, warnings and log lines name a member by the id that commands accept. Members whose ids
agree in their low bits do not get each other's answers."""

import re
import unittest
from contextlib import ExitStack

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.data_files import dump
from tests.lib.python.raw_http import request_bytes

IDS = (0xCAD, 0xDAB, 0xFAB)
IN_HEX = re.compile(r"\b(%s)\b" % "|".join("%x" % i for i in IDS))


def start_with_ids(c, ids):
    for node, node_id in zip(c.nodes, ids, strict=True):
        node.id = node_id
    for node in c.nodes:
        node.urls = ["%d=%s" % (m.id, m.url) for m in c.nodes]
    c.start()
    c.wait_level(3)


class MemberIds(unittest.TestCase):
    def test_ids_are_decimal(self):
        with Cluster(start=False, flags={"log_level": "debug"}) as c:
            start_with_ids(c, IDS)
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

    def test_a_lock_is_not_granted_twice(self):
        """In each round, one member gets a write that succeeds, and the others get one that must fail."""
        with Cluster(start=False) as c, ExitStack() as stack:
            start_with_ids(c, (1 << 16 | 1, 1 << 32 | 1, 1 << 63 | 1))
            self.assertEqual(c.leader().put("/lock", "taken").status, 204)
            conns = [stack.enter_context(node.conn()) for node in c.nodes]
            for turn in range(60):
                keys = ["/free%d" % turn if i == turn % 3 else "/lock" for i in range(3)]
                for conn, key in zip(conns, keys, strict=True):
                    conn.send(request_bytes("PUT", key, b"x", {"If-None-Match": "*"}, close=False))
                self.assertEqual([conn.response().status == 412 for conn in conns], [key == "/lock" for key in keys])
            # Equal ids need unlucky timing, so also check their cause: each member counts in its own range.
            ids = re.findall(rb"\(request ([0-9a-f]{16})\)", dump(c.leader().wal_dir).stdout)
            self.assertGreaterEqual(len(ids), 180)
            self.assertEqual(len(set(ids)), len(ids))
            self.assertGreater(len({i[:4] for i in ids}), 1)
