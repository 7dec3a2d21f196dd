"""Peers and clients that break the protocol: the cluster keeps serving, memory stays
bounded, and the log has a few lines about them."""

import random
import socket
import struct

from tests.lib.python import clock
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.raw_http import Conn, KeepAlive, request_bytes
from tests.lib.python.serving import MiB, Serving
from tests.lib.python.settings import SEED
from tests.lib.python.waiting import wait_for


class Hostile(Serving):
    def test_garbage_on_the_peer_port(self):
        garbage = {
            "bytes": random.Random(SEED).randbytes(100000),
            "zeros": bytes(100000),
            "a long line": b"G" * 100000,
            "pipeline": b"POST /raft HTTP/1.1\r\nHost: t\r\nContent-Length: 9\r\n\r\ngarbage!!",
            "a whole identity, then garbage": b"POST /raft HTTP/1.1\r\nHost: t\r\nX-Etcd-Cluster-Id: 1000\r\n"
            b"X-Raft-To: 1\r\nX-Server-From: 2\r\nX-Server-Version: 3.4.23\r\n"
            b"X-Min-Cluster-Version: 3.0.0\r\nContent-Type: application/protobuf\r\n"
            b"Content-Length: 9\r\n\r\n\xff\xff\xff\xff\xff\xff\xff\xff\xff",
            "a length of 2^63": b"POST /raft/snapshot HTTP/1.1\r\nHost: t\r\nX-Etcd-Cluster-Id: 1000\r\n"
            b"X-Raft-To: 1\r\nX-Server-From: 2\r\nX-Server-Version: 3.4.23\r\n"
            b"X-Min-Cluster-Version: 3.0.0\r\nContent-Length: 20\r\n\r\n" + struct.pack(">Q", 1 << 63) + b"x" * 12,
            "another cluster": b"GET /raft/stream/message/2 HTTP/1.1\r\nHost: t\r\n"
            b"X-Etcd-Cluster-Id: dead\r\nX-Raft-To: 1\r\nX-Server-From: 2\r\n"
            b"X-Server-Version: 3.4.23\r\nX-Min-Cluster-Version: 3.0.0\r\n\r\n",
            "a stranger": b"GET /raft/stream/message/99 HTTP/1.1\r\nHost: t\r\n"
            b"X-Etcd-Cluster-Id: 1000\r\nX-Raft-To: 1\r\nX-Server-From: 99\r\n"
            b"X-Server-Version: 3.4.23\r\nX-Min-Cluster-Version: 3.0.0\r\n\r\n",
        }
        with Cluster(3) as c:
            self.check_serves(c)
            term = c.wait_leader().status()["term"]
            for node in c.nodes:
                self.note_memory(node)
            for _name, data in garbage.items():
                for node in c.nodes:
                    for _ in range(20):
                        with Conn(node.peer_port) as conn:
                            try:
                                conn.send(data)
                                conn.sock.shutdown(socket.SHUT_WR)
                                conn.is_closed(5)
                            except ConnectionError, OSError:
                                pass
                self.check_serves(c)
            self.assertEqual(c.wait_leader().status()["term"], term)
            for node in c.nodes:
                self.limit_memory(node, 32 * MiB)
                # There are warnings, but not for each of the 160 requests.
                warnings = node.wait_said(" warn ")
                self.assertLess(len(warnings), 80, "\n".join(warnings[:80]))

    def test_peer_that_accepts_and_never_answers(self):
        """Node 3 is a listener that never reads."""
        with TimedCluster(3, clock.FEW_TICKS, start=False) as c:
            with socket.socket() as s:
                s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                s.bind(("127.0.0.1", c[3].peer_port))
                s.listen(5)
                c[1].start(wait=False)
                c[2].start(wait=False)
                c[1].wait_listening()
                c[2].wait_listening()
                c.force_founding()
                self.note_memory(c[1])
                with KeepAlive(c[1]) as k:
                    self.assertEqual(k.put_many(("/k%d" % i, b"x" * 10000) for i in range(500)), 500)
                self.check_serves(c)
                self.limit_memory(c[1], 128 * MiB)

    def test_client_leaves_before_the_answer(self):
        with Cluster(3) as c:
            for i in range(300):
                with c.nodes[i % 3].conn() as conn:
                    conn.send(request_bytes("PUT", "/k%d" % i, b"v", close=False) * 5)
            self.check_serves(c)
            wait_for(lambda: all(n.status()["pending_proposals"] == 0 for n in c.nodes), "nothing pending")
