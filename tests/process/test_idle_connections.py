"""Clients that keep idle connections open: at each port, these are closed to make room
for others, regardless of their protocol. Connections with a request stay open."""

import unittest

import pytest

from tests.lib.python import clock
from tests.lib.python.cluster import Cluster
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import Conn, http, request_bytes
from tests.lib.python.serving import FD_LIMIT, limit_descriptors
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

# With FD_LIMIT descriptors, a node accepts 8 clients, and 16 connections at its other
# ports.
N = 16
HEALTH = request_bytes("GET", "/health", close=False)
H2_PREFACE = b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n" + b"\0\0\0\4\0\0\0\0\0"
H2_GOAWAY = b"\0\0\x08\7\0\0\0\0\0"


def connect(port, tls, kind):
    conn = Conn(port, tls=tls)
    if kind == "used":
        conn.send(HEALTH)
        assert conn.response().status == 200
    elif kind == "http2":
        conn.send(H2_PREFACE)
    return conn


class IdleConnections(unittest.TestCase):
    def cluster(self, n, make=Cluster, **options):
        c = self.enterContext(make(n, start=False, **options))
        limit_descriptors(c[1], FD_LIMIT)
        c.start()
        return c

    def check_port(self, port, tls, kinds=("silent", "used")):
        for kind in kinds:
            with self.subTest(port=port, kind=kind):
                conns = [connect(port, tls, kind) for _ in range(N)]
                try:
                    self.assertEqual(http(port, "GET", "/health", tls=tls).status, 200)
                    # The first connection was closed properly to make room.
                    self.assertTrue(conns[0].is_closed())
                    self.assertEqual(H2_GOAWAY in conns[0].data, kind == "http2")
                finally:
                    for conn in conns:
                        conn.close()

    def test_each_port_answers(self):
        pages = free_port()
        c = self.cluster(1, flags={"listen_metrics": "127.0.0.1:%d" % pages})
        self.check_port(pages, None)
        self.check_port(c[1].peer_port, None)
        self.check_port(c[1].port, None, ("silent", "used", "http2"))

    def test_with_tls(self):
        c = self.cluster(1, certs="certs")
        self.check_port(c[1].peer_port, c.tls)
        self.check_port(c[1].port, c.tls, ("silent", "used", "http2"))
        # Connections that never begin a TLS handshake.
        conns = [Conn(c[1].port) for _ in range(N)]
        self.assertEqual(c[1].get("/health").status, 200)
        for conn in conns:
            conn.close()

    def test_handshake_deadline_keeps_the_order(self):
        """The time for a TLS handshake ends after 10 s. That does not count as using the connection."""
        c = self.cluster(1, clock.TimedCluster, certs="certs")
        first = self.enterContext(Conn(c[1].peer_port, tls=c.tls))
        c.pass_time(5, step_ms=1000)
        for _ in range(N - 1):
            self.enterContext(Conn(c[1].peer_port, tls=c.tls))
        c.pass_time(6, step_ms=1000)
        self.assertEqual(http(c[1].peer_port, "GET", "/health", tls=c.tls).status, 200)
        self.assertTrue(first.is_closed())

    def test_a_watch_is_not_idle(self):
        c = self.cluster(1)
        with c[1].conn() as watch:
            watch.send(request_bytes("GET", "/a", headers={"Accept": "text/event-stream"}))
            self.check_port(c[1].port, None)
            self.assertEqual(c[1].put("/a", "news").status, 204)
            wait_for(lambda: watch._more() and b"news" in watch.data, "the event")

    def test_members_find_their_way(self):
        """Streams between members stay open, and a restarted member gets new ones."""
        c = self.cluster(3)
        c.wait_caught_up()
        term = c[1].status()["term"]
        conns = [Conn(c[1].peer_port) for _ in range(2 * N)]
        wait_for(lambda: conns[0].is_closed(), "the first to make room")
        self.assertEqual(c.wait_leader().status()["term"], term)
        follower = next(n for n in c.followers() if n is not c[1])
        follower.kill()
        follower.start()
        c.wait_caught_up()
        for conn in conns:
            conn.close()
