"""Limits for the resident memory and the latency of nodes with hostile or slow clients.

Most scenarios are tests of tests/process, which state their limits but measure
nothing. Run them on an idle machine, with a build without sanitizers:

    pytest -n 0 tests/bench/limits
"""

import statistics
import time

from tests.lib.python.cluster import Cluster
from tests.lib.python.raw_http import Conn, KeepAlive, request_bytes
from tests.lib.python.serving import MiB
from tests.lib.python.waiting import wait_for
from tests.process import test_hostile, test_hostile_http2, test_keys, test_many_clients, test_security, test_sigterm

SLOW_ROUNDS = (3, 30)  # minimum, maximum


class Measured:
    """Replaces the empty methods of serving.Serving."""

    def note_memory(self, node):
        node.noted_rss = node.rss()

    def limit_memory(self, node, allowed, within_s=0):
        def grown():
            return node.rss() - node.noted_rss

        if within_s:
            wait_for(lambda: grown() < allowed, "memory to be freed", within_s)
        print("    resident memory: %+.1f MiB of %.1f" % (grown() / MiB, allowed / MiB))
        self.assertLess(grown(), allowed)


def only(*names):
    """Return a decorator that removes the inherited tests of a class, except `names`."""

    def remove_others(cls):
        for name in dir(cls):
            if name.startswith("test_") and name not in (*names, *vars(cls)):
                setattr(cls, name, None)
        assert all(getattr(cls, name) for name in names)
        return cls

    return remove_others


class Hostile(Measured, test_hostile.Hostile):
    pass


class HostileHttp2(Measured, test_hostile_http2.HostileHttp2):
    pass


@only("test_slow_watch")
class Watches(Measured, test_keys.Faults):
    pass


@only("test_under_load", "test_without_majority")
class Sigterm(test_sigterm.Sigterm):
    exit_s = 5


@only("test_handshakes_that_go_nowhere")
class Tls(Measured, test_security.Tls):
    def test_idle_connections_are_small(self):
        """An idle connection keeps no memory of the requests that it has received."""
        with Cluster(1, certs="certs") as c:
            node = c.nodes[0]
            request = request_bytes("GET", "/health", headers={"X-%d" % i: "x" * 3900 for i in range(4)}, close=False)

            def connect(n):
                conns = [Conn(node.port, tls=c.tls) for _ in range(n)]
                for conn in conns:
                    conn.send(request)
                    self.assertEqual(conn.response().status, 200)
                return conns

            first = connect(50)
            before = node.rss()
            conns = connect(300)
            size = (node.rss() - before) // 300
            print("    %d KB a connection" % (size >> 10))
            self.assertLess(size, 28 << 10)
            for conn in first + conns:
                conn.close()


@only("test_connect_and_close_leaves_nothing", "test_1000_slow_clients", "test_client_that_reads_single_bytes")
class ManyClients(Measured, test_many_clients.ManyClients):
    def slowest_of(self, k, n=100):
        slowest = 0
        for i in range(n):
            begin = time.monotonic()
            self.assertEqual(k.put("/healthy", b"%d" % i).status, 204)
            slowest = max(slowest, time.monotonic() - begin)
        return slowest

    def test_latency_beside_slow_clients(self):
        """Measure in several rounds how much slow clients delay a healthy one, until
        the median is within the limit, because a single round depends too much on the
        machine."""
        for port in test_many_clients.PORTS:
            with self.subTest(port), Cluster(3) as c, KeepAlive(c[1]) as k:
                self.check_serves(c)
                self.note_memory(c[1])
                usual, beside = [], []
                while len(usual) < SLOW_ROUNDS[0] or statistics.median(beside) > 2 * statistics.median(usual):
                    self.assertLess(len(usual), SLOW_ROUNDS[1], (sorted(usual), sorted(beside)))
                    usual.append(self.slowest_of(k))
                    with self.slow_clients(c[1], port):
                        beside.append(self.slowest_of(k))
                print(
                    "    slowest of 100, median of %d: %.1f ms, without them: %.1f ms"
                    % (len(usual), statistics.median(beside) * 1000, statistics.median(usual) * 1000)
                )
                self.limit_memory(c[1], 16 * MiB)
