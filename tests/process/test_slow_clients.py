"""Slow clients are not refused: a slow reader gets the whole response, and a slow
sender is served. Responses that end too early are recognisable. The clients wait in
parallel, to save time."""

import concurrent.futures
import socket
import time
import unittest

import pytest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

VALUE = 1500000
RANGE = b'{"key":"L3Yv","range_end":"L3Yw"}'  # /v/ to /v0
TXN = b'{"success":[{"request_range":%s}]}' % RANGE
LIST = b" HTTP/1.%d\r\nHost: a\r\nAccept: application/x-ndjson\r\nConnection: close\r\n\r\n"
REQUESTS = {
    "value": b"GET /v/1 HTTP/1.1\r\nHost: a\r\nConnection: close\r\n\r\n",
    "list": b"GET /v/" + LIST % 1,
    "list over HTTP/1.0": b"GET /v/" + LIST % 0,
    "gateway": b"POST /v3/kv/range HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"
    b"Content-Length: %d\r\n\r\n%s" % (len(RANGE), RANGE),
    "transaction": b"POST /v3/kv/txn HTTP/1.1\r\nHost: a\r\nConnection: close\r\n"
    b"Content-Length: %d\r\n\r\n%s" % (len(TXN), TXN),
}


def dial(c, tls=False):
    """Open a connection with a small receive buffer."""
    s = socket.socket()
    s.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 32768)
    s.settimeout(60)
    s.connect(("127.0.0.1", c.nodes[0].port))
    return c.tls.wrap_socket(s, server_hostname="127.0.0.1") if tls else s


def read(s, request, pause=0.0):
    """Return the size of the response, with a pause before each 64 KB."""
    n = last = 0
    with s:
        s.sendall(request)
        while True:
            data = s.recv(65536)
            if not data:
                return n
            n += len(data)
            if n - last >= 65536:
                last = n
                time.sleep(pause)


class SlowClients(unittest.TestCase):
    def check_readers(self, c, tls):
        for i in range(3):
            self.assertEqual(c.nodes[0].put("/v/%d" % i, b"x" * VALUE).status, 204)
        with concurrent.futures.ThreadPoolExecutor() as pool:
            slow = {name: pool.submit(read, dial(c, tls), request, 0.1) for name, request in REQUESTS.items()}
            for name, request in REQUESTS.items():
                with self.subTest(name):
                    self.assertEqual(slow[name].result(), read(dial(c, tls), request))

    def test_readers(self):
        with Cluster(1) as c:
            self.check_readers(c, False)

    def test_readers_with_tls(self):
        with Cluster(1, certs="certs") as c:
            self.check_readers(c, True)

    def test_bodies(self):
        put = b"PUT /%s HTTP/1.1\r\nHost: a\r\nContent-Length: %d\r\n\r\n"
        kib = b"x" * 1024
        with TimedCluster(1) as c, dial(c) as served, dial(c) as stuck, dial(c) as refused:
            served.sendall(put % (b"slow", 10240))
            stuck.sendall(put % (b"stuck", 10240) + kib)
            refused.sendall(put % (b"large", 5 << 20))
            for _ in range(10):
                c.pass_time(5, 500)  # the limit is 30 s without progress
                served.sendall(kib)
                refused.sendall(kib * 512)
            self.assertEqual([s.recv(65536).split(b" ")[1] for s in (served, stuck, refused)], [b"204", b"408", b"413"])
            self.assertEqual(c[1].get("/slow").body, kib * 10)
            c[1].wait_said("refused with 408")

    def test_bodies_that_are_cut_short(self):
        """The client closes the connection, or only its sending side, in the middle of
        a body."""
        heads = {
            "/length": b"PUT /length HTTP/1.1\r\nHost: a\r\nContent-Length: 9\r\n\r\nabc",
            "/chunk": b"PUT /chunk HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n9\r\nabc",
            "/chunks": b"PUT /chunks HTTP/1.1\r\nHost: a\r\nTransfer-Encoding: chunked\r\n\r\n3\r\nabc\r\n",
            "/json": b"POST /v3/kv/put HTTP/1.1\r\nHost: a\r\nContent-Length: 99\r\n\r\n"
            b'{"key":"L2pzb24=","value":"YQ=="}',
        }
        with Cluster(1) as c:
            for key, request in heads.items():
                for half in (False, True):
                    with self.subTest(key=key, half=half), dial(c) as s:
                        s.sendall(request)
                        if half:
                            s.shutdown(socket.SHUT_WR)
                            self.assertNotIn(b" 20", s.recv(65536))
            for key in heads:
                self.assertEqual(c.nodes[0].get(key).status, 404)

    def test_reader_that_takes_nothing(self):
        """A client that stops reading has as much time as an idle connection. It can
        recognise that the list was cut off."""
        with TimedCluster(1) as c:
            node = c[1]
            for i in range(10):
                self.assertEqual(node.put("/v/%d" % i, b"x" * VALUE).status, 204)
            for pause, is_whole in ((150, True), (900, False)):  # the limit is 300 s
                with self.subTest(pause=pause), dial(c) as s:
                    s.sendall(REQUESTS["list"])
                    s.recv(1, socket.MSG_PEEK)
                    c.pass_time(pause, 1000)
                    data = b"".join(iter(lambda: s.recv(65536), b""))
                    self.assertEqual(data.endswith(b"\r\n0\r\n\r\n"), is_whole)

    def test_list_that_ends_too_early(self):
        """A list that ends too early is recognisable, even if the end of the connection
        marks the end of the response."""
        with Cluster(1) as c:
            for i in range(10):
                c.nodes[0].put("/v/%d" % i, b"x" * VALUE)
            lists = [dial(c), dial(c)]
            for minor, s in enumerate(lists):
                s.sendall(b"GET /v/" + LIST % minor)
                self.assertIn(b"200 OK", s.recv(4096))
            c.nodes[0].kill()
            with self.assertRaises(ConnectionResetError), lists[0] as s:
                while s.recv(65536):
                    pass
            end = b""
            with lists[1] as s:
                while data := s.recv(65536):
                    end = (end + data)[-5:]
            self.assertNotEqual(end, b"0\r\n\r\n")
            wait_for(lambda: not c.nodes[0].is_running(), "the end of the node")
