"""Many clients, slow clients and few file descriptors, at both ports. CONNECTS is the
number of connections that are opened and closed (default: 3000). From 20000 on, this also
tests timeouts of half a minute."""

import contextlib
import glob
import os
import socket
import struct

import pytest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.raw_http import Conn, KeepAlive
from tests.lib.python.serving import FD_LIMIT, MiB, Serving, limit_descriptors
from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer

pytestmark = pytest.mark.slow

CONNECTS = int(os.environ.get("CONNECTS") or "3000")
SLOW = 1000
PORTS = ("port", "peer_port")


def connections():
    """Return the local port of each established connection, by its name in /proc."""
    with open("/proc/net/tcp") as f:
        return {
            "socket:[%s]" % row[9]: int(row[1].partition(":")[2], 16) for row in map(str.split, f) if row[3] == "01"
        }


def n_unconnected_fds(node):
    """Count the descriptors of a node, except for established connections, because
    other members open further ones at any time."""
    established = connections()
    n = 0
    for link in glob.glob("/proc/%d/fd/*" % node.proc.pid):
        with contextlib.suppress(FileNotFoundError):  # closed in the meantime
            n += os.readlink(link) not in established
    return n


class ManyClients(Serving):
    def writer(self, c):
        """Return a writer for node 2, because the tests put their load on node 1."""
        return Writer(c, "w", 100, nodes=lambda: [c[2]], pause_s=0.01)

    def check_writer(self, w):
        """Writes may fail during an election."""
        self.assertLessEqual({outcome for (outcome,) in w.failures}, {503, 504})
        if w.failures:
            print("    %d writes were refused or are unknown" % len(w.failures))

    def come_and_go(self, port, n):
        for i in range(n):
            conn = Conn(port)
            if i % 3 == 0:
                conn.send(b"PUT /k HTTP/1.1\r\n")
            if i % 5 == 0:  # a reset instead of a normal end
                conn.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
            conn.close()

    def test_connect_and_close_leaves_nothing(self):
        for port in PORTS:
            with self.subTest(port), Cluster(3) as c:
                node = c[1]
                with self.writer(c) as w:
                    w.wait_more()
                    # After the first half, memory that the node keeps for reuse is
                    # allocated. The log still grows with each write.
                    self.come_and_go(getattr(node, port), CONNECTS // 2)
                    wait_for(lambda node=node: node.n_fds() < 64, "the first to be freed")
                    fds, written = n_unconnected_fds(node), len(w.acked)
                    self.note_memory(node)
                    self.come_and_go(getattr(node, port), CONNECTS // 2)
                    wait_for(lambda node=node, fds=fds: n_unconnected_fds(node) <= fds + 2, "all to be freed")
                    # A node keeps free memory for 5 s.
                    self.limit_memory(node, MiB + (len(w.acked) - written) * 1024, within_s=20)
                    w.wait_more()
                self.check_writer(w)
                self.check_serves(c)

    @contextlib.contextmanager
    def slow_clients(self, node, port):
        """Keep connections open on which each client begins something and does not end
        it."""
        begun = (
            b"",
            b"GET /sl",
            b"GET /slow HTTP/1.1\r\nHost: t\r\nA: b",
            b"PUT /slow HTTP/1.1\r\nHost: t\r\nContent-Length: 1000\r\n\r\nabc",
            b"PUT /slow HTTP/1.1\r\nHost: t\r\nTransfer-Encoding: chunked\r\n\r\n5\r\nab",
        )
        fds = n_unconnected_fds(node)
        with contextlib.ExitStack() as conns:
            for i in range(SLOW):
                conns.enter_context(Conn(getattr(node, port))).send(begun[i % len(begun)])
            yield
        wait_for(lambda: n_unconnected_fds(node) <= fds + 2, "all to be freed")

    def test_1000_slow_clients(self):
        for port in PORTS:
            with self.subTest(port), Cluster(3) as c, KeepAlive(c[1]) as k:
                node = c[1]
                self.check_serves(c)
                self.note_memory(node)
                with self.slow_clients(node, port):
                    for i in range(100):
                        self.assertEqual(k.put("/healthy", b"%d" % i).status, 204)
                    self.limit_memory(node, 16 * MiB)
                    with self.writer(c) as w:
                        w.wait_more()
                    self.check_writer(w)
                self.assertEqual(node.get("/slow").status, 404)
                self.check_serves(c)

    def test_few_descriptors(self):
        """Open 500 connections to a node with 64 descriptors. Connections beyond the
        limit wait, while the node keeps working and reconnects to its peers."""
        for port in PORTS:
            with self.subTest(port), Cluster(3, {"snapshot_count": 20}) as c:
                node = c[1]
                node.stop()
                limit_descriptors(node, FD_LIMIT)
                node.start()
                c.wait_caught_up()
                with self.writer(c) as w:
                    w.wait_more()
                    conns = [Conn(getattr(node, port), 30) for _ in range(500)]
                    try:
                        w.wait_more()
                        c[3].kill()
                        w.wait_more()
                        c[3].start()
                        self.wait_snapshots(node, 3)
                        w.wait_more()
                    finally:
                        for conn in conns:
                            conn.close()
                    w.wait_more()
                self.check_writer(w)
                self.assertTrue(node.is_running(), node.log()[-2000:])
                self.assertEqual(node.said(" error "), [])
                wait_for(lambda node=node: node.put("/late", "v").status == 204, "a slot")
                c.wait_caught_up()
                self.check_serves(c)

    def wait_snapshots(self, node, n):
        """Wait for snapshots, which also shows that the node can open files, and
        follows the others."""
        before = len(node.said("snapshot saved"))
        wait_for(lambda: len(node.said("snapshot saved")) >= before + n, "%d snapshots" % n, 60)

    def test_client_that_reads_single_bytes(self):
        """A client requests 1 MiB 1,000 times and reads nothing, or single bytes. The
        node must limit the memory of the responses, and close the connection."""
        for at_a_time in (0, 1):
            with self.subTest(at_a_time), TimedCluster(3) as c:
                node = c[1]
                self.assertEqual(node.put("/big", os.urandom(MiB)).status, 204)
                self.check_serves(c)
                fds = n_unconnected_fds(node)
                self.note_memory(node)
                conn = Conn(node.port)
                conn.sock.settimeout(0.5)
                try:
                    conn.send(b"GET /big HTTP/1.1\r\nHost: t\r\n\r\n" * 1000)
                except TimeoutError:
                    pass  # the node has stopped reading
                conn.sock.settimeout(30 * PATIENCE)
                for _ in range(50 * at_a_time):
                    self.assertEqual(len(conn.sock.recv(1)), 1)
                self.limit_memory(node, 16 * MiB)
                if at_a_time == 0:
                    c.pass_time(600, 1000)  # the limit is 300 s
                    wait_for(lambda node=node: node.port not in connections().values(), "it to be closed")
                conn.close()
                wait_for(lambda node=node, fds=fds: n_unconnected_fds(node) <= fds, "it to be freed")
                self.check_serves(c)

    def test_idle_connection_is_closed(self):
        with TimedCluster(1) as c:
            with KeepAlive(c[1]) as k:
                self.assertEqual(k.put("/k", "v").status, 204)
                c.pass_time(301, 1000)
                self.assertTrue(k.conn.is_closed(60))
