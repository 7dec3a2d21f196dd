"""Heartbeats of the streams between members."""

import select
import unittest

import clock
from clock import TimedCluster
from cluster import Conn, wait_for

prepare = clock.prepare

# A link heartbeat: type 8, to node 0 (docs/formats.md).
HEARTBEAT = b"\x08\x08\x10\x00"


class Links(unittest.TestCase):
    def test_heartbeats_do_not_depend_on_the_tick(self):
        """Heartbeats are sent regardless of the tick, because a stream is closed after
        5 s without a byte."""
        with TimedCluster(3, {"tick_ms": 10000, "level": 2}, start=False) as c:
            for node in c.nodes[:2]:
                node.start()
            # Read a stream as node 3 would, until four heartbeats have arrived.
            with Conn(c[1].peer_port) as link:
                link.send(b"GET /raft/stream/message/3 HTTP/1.1\r\nHost: t\r\n"
                          b"X-Etcd-Cluster-Id: 1000\r\nX-Raft-To: 1\r\n"
                          b"X-Server-From: 3\r\nX-Server-Version: 3.4.23\r\n"
                          b"X-Min-Cluster-Version: 3.0.0\r\n\r\n")
                got = b""
                while got.count(HEARTBEAT) < 4:
                    wait_for(lambda: select.select([link.sock], [], [], 0)[0]
                             or c.pass_time(0.4, 100), "a heartbeat")
                    more = link.sock.recv(4096)
                    self.assertTrue(more, got)
                    got += more
            for node in c.nodes[:2]:
                self.assertFalse(node.said("timed out"), node.log())
