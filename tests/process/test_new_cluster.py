"""A new cluster accepts every call of both APIs as soon as /health of a member reports
success. This happens when any majority of the members was forced to begin, in any order,
with restarts in between, with and without TLS."""

import json
import shutil
import unittest

from tests.lib.python import clock
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.raw_http import request_bytes
from tests.lib.python.waiting import wait_for

KEY = {"key": "YQ=="}
# Name, request, and expected part of the response.
ETCD_CALLS = [
    ("watch", {"create_request": KEY}, b'"created":true'),
    ("lease/grant", {"TTL": "60"}, b'"TTL":"60"'),
    ("kv/put", dict(KEY, value="Yg=="), b'"revision":"'),
    ("kv/txn", {"success": [{"request_put": dict(KEY, value="Yw==")}]}, b'"succeeded":true'),
    ("kv/range", KEY, b'"count":"1"'),
    ("kv/deleterange", KEY, b'"deleted":"1"'),
]


def is_healthy(node):
    try:
        return node.http("GET", "/health").status == 200
    except OSError:
        return False


class NewCluster(unittest.TestCase):
    def check(self, node):
        """Every kind of call succeeds at the first attempt."""
        wait_for(lambda: is_healthy(node), "/health of node %d" % node.id)
        for name, request, answer in ETCD_CALLS:
            self.call(node, name, request, answer)
        for method, path, headers in (
            ("PUT", "/lock", {"If-None-Match": "*"}),
            ("PUT", "/alive", {"X-TTL": "30s"}),
            ("GET", "/", {"Accept": "application/x-ndjson"}),
            ("DELETE", "/lock", {}),
        ):
            r = node.http(method, path, b"1" if method == "PUT" else None, headers)
            self.assertIn(r.status, (200, 204), (method, path, r))
            if method == "PUT":
                self.assertTrue(r.headers["etag"])

    def call(self, node, name, request, answer):
        """Make a call, and read up to `answer`, because the response to a watch does
        not end."""
        with node.conn() as conn:
            conn.send(request_bytes("POST", "/v3/" + name, json.dumps(request).encode()))
            data = piece = conn.sock.recv(65536)
            while piece and answer not in data:
                piece = conn.sock.recv(65536)
                data += piece
            self.assertIn(answer, data, name)

    def check_no_stranger(self, c):
        for node in c.nodes:
            self.assertEqual([line for line in node.log().splitlines() if "member replace" in line], [])

    def test_majority(self):
        for n in (1, 2, 3, 5):
            certs = "certs" if n == 3 else None
            with self.subTest(n=n), TimedCluster(n, clock.FEW_TICKS, start=False, certs=certs) as c:
                there = c.nodes[-(n // 2 + 1) :]
                for node in there:
                    node.start()
                c.force_founding()
                for node in there:
                    self.check(node)
                for node in c.nodes:
                    if node not in there:
                        node.start()
                        self.check(node)
                self.check_no_stranger(c)

    def test_restarts_while_others_come(self):
        """The third node meets only the second one, which may not have received yet
        what the first one has committed."""
        with TimedCluster(3, clock.FEW_TICKS, start=False) as c:
            c[1].start()
            c[1].stop()
            c[1].start()
            c[2].start()
            c.force_founding()
            self.check(c[2])
            c[1].kill()
            c[3].start()
            self.check(c[3])
            c[1].start()
            self.check(c[1])
            wait_for(lambda: len({n.status()["cluster"] for n in c.nodes}) == 1, "one identity")
            self.check_no_stranger(c)

    def test_founded_again(self):
        """A member that returns with an empty disk is refused, because its vote could
        lose writes that it has acknowledged."""
        with Cluster(3) as c:
            for node in c.nodes:
                self.check(node)
            c[3].stop()
            shutil.rmtree(c[3].wal_dir)
            shutil.rmtree(c[3].snap_dir)
            c[3].start(wait=False)
            wait_for(lambda: c[3].said("If this node has lost its data") or not c[3].is_running(), "the reason")
            self.check(c[1])
            if c[3].is_running():
                self.assertFalse(is_healthy(c[3]))
