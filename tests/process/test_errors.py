"""Errors of the client API in a whole cluster. test_http_table covers malformed
requests, test_tour all kinds of keys and values, the unit tests of httpapi single
responses."""

import base64
import json
import random
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.data_files import member_changes
from tests.lib.python.raw_http import Closed, KeepAlive, request_bytes
from tests.lib.python.waiting import wait_for


def random_request(rng, keys, key, value):
    """Return a request that reads or changes a key, and the status and body of its
    response. `keys` has the keys before the request, and is updated."""
    kind = rng.choice(("GET", "GET", "PUT", "PUT", "DELETE", "create", "etcd"))
    if kind == "GET":
        answer = (200, keys[key]) if key in keys else (404, None)
        return request_bytes("GET", key, close=False), answer
    if kind == "DELETE":
        answer = (204 if keys.pop(key, None) else 404, None)
        return request_bytes("DELETE", key, close=False), answer
    if kind == "create":
        answer = (412 if key in keys else 204, None)
        keys.setdefault(key, value)
        return request_bytes("PUT", key, value, {"If-None-Match": "*"}, close=False), answer
    keys[key] = value
    if kind == "PUT":
        return request_bytes("PUT", key, value, close=False), (204, None)
    body = json.dumps(
        {"key": base64.b64encode(key.encode()).decode(), "value": base64.b64encode(value).decode()}
    ).encode()
    return request_bytes("POST", "/v3/kv/put", body, close=False), (200, None)


class Api(unittest.TestCase):
    """The tests share three nodes, so they must not stop a node."""

    @classmethod
    def setUpClass(cls):
        cls.c = Cluster(3)

    @classmethod
    def tearDownClass(cls):
        cls.c.__exit__(None, None, None)

    def setUp(self):
        self.node = self.c[1]

    def test_put_and_get_on_every_node(self):
        self.assertEqual(self.node.put("/put", "value").status, 204)
        for node in self.c.nodes:
            r = node.get("/put")
            self.assertEqual((r.status, r.body), (200, b"value"))
            self.assertEqual(node.get("/missing").status, 404)
        r = self.node.get_local("/put")
        self.assertEqual((r.status, r.body), (200, b"value"))

    def test_put_respond_async(self):
        r = self.node.put("/async", "value", headers={"Prefer": "respond-async"})
        self.assertEqual(r.status, 202)
        for node in self.c.nodes:
            wait_for(lambda node=node: node.get("/async").body == b"value", "the value")

    def test_pipelined_writes_keep_their_order(self):
        with self.node.conn() as c:
            c.send(b"".join(request_bytes("PUT", "/same", b"%d" % i, close=False) for i in range(100)))
            for _i in range(100):
                self.assertEqual(c.response().status, 204)
        self.assertEqual(self.node.get("/same").body, b"99")

    def test_pipelined_requests_see_earlier_ones(self):
        """Random requests that are sent without waiting for responses have the same
        results as one after the other."""
        rng = random.Random(1)
        for node in self.c.nodes:
            keys = {}
            requests = []
            expected = []
            for i in range(1000):
                key = "/piped/%d/%d" % (node.id, rng.randrange(3))
                request, answer = random_request(rng, keys, key, b"%d" % i)
                requests.append(request)
                expected.append(answer)
            data = b"".join(requests)
            with node.conn() as c:
                while data:
                    n = rng.randrange(1, 3000)
                    c.send(data[:n])
                    data = data[n:]
                for request, (status, value) in zip(requests, expected, strict=True):
                    r = c.response()
                    self.assertEqual((r.status, r.body if value else None), (status, value), request)

    def test_keep_alive(self):
        with KeepAlive(self.node) as k:
            for i in range(100):
                self.assertEqual(k.put("/ka", b"%d" % i).status, 204)
                self.assertEqual(k.get("/ka").body, b"%d" % i)

    def test_post_of_a_member_with_its_url_changes_nothing(self):
        before = member_changes(self.node)
        for target in ("/2", "/0x2"):
            r = self.node.http("POST", target, " %s \n" % self.c[2].url)
            self.assertEqual(r.status, 204)
        self.assertEqual(member_changes(self.node), before)

    def test_delete_of_no_member(self):
        for target in ("/9", "/0xff", "/18446744073709551615"):
            self.assertEqual(self.node.http("DELETE", target).status, 404)

    def test_web_ui(self):
        pages = {path: self.node.page(path) for path in ("/health", "/status", "/members", "/version")}
        for path, r in pages.items():
            self.assertEqual(r.status, 200, path)
            json.loads(r.body)
        self.assertEqual(self.node.page("/none").status, 404)
        wait_for(
            lambda: any(sorted(n.status()["progress"]) == ["1", "2", "3"] for n in self.c.nodes),
            "the page of the leader",
        )


class Removal(unittest.TestCase):
    def test_the_only_voter_stays(self):
        with Cluster(1) as c:
            r = c[1].http("DELETE", "/1")
            self.assertEqual(r.status, 409)
            self.assertEqual(c[1].put("/k", "v").status, 204)

    def test_a_removed_id_is_gone(self):
        with Cluster(3) as c:
            self.assertEqual(c[1].http("DELETE", "/3").status, 204)
            self.assertEqual(c[3].wait_exit(), 0)
            for node in c.running():
                wait_for(lambda node=node: node.http("DELETE", "/3").status == 404, "404")
                r = node.http("POST", "/3", c[3].url)
                self.assertEqual(r.status, 410, r)

    def test_503_of_a_removed_node(self):
        with Cluster(3) as c:
            self.assertEqual(c[3].put("/k", "v").status, 204)
            later = c[3].conn()
            r = c[3].http("DELETE", "/3")
            self.assertEqual(r.status, 204)
            try:
                later.send(request_bytes("GET", "/k"))
                r = later.response()
                self.assertEqual(r.status, 503, r)
            except ConnectionError, Closed:
                pass  # it has exited already
            self.assertEqual(c[3].wait_exit(), 0)


class Shutdown(unittest.TestCase):
    def test_shutdown_without_a_majority(self):
        """A write that cannot be committed delays the exit of the node. The node still
        answers a request that was on its way, and then closes the connection."""
        with Cluster(3) as c:
            node = c[1]
            idle = node.conn()
            self.assertEqual(node.put("/k", "v").status, 204)
            c[2].kill()
            c[3].kill()
            waiting = node.conn()
            waiting.send(request_bytes("PUT", "/k", b"w"))
            wait_for(
                lambda: node.status()["pending_proposals"] > 0 or node.status()["role"] != "leader", "the write to wait"
            )
            node.signal(15)
            wait_for(lambda: node.said("SIGTERM") or not node.is_running(), "the signal to arrive")
            try:
                idle.send(request_bytes("GET", "/k", close=False, headers={"X-Consistency": "local"}))
                r = idle.response()
                self.assertEqual(r.status, 200, r)
                self.assertTrue(idle.is_closed())
            except ConnectionError, Closed:
                pass  # it has exited already
            try:
                self.assertIn(waiting.response().status, (503, 504))
            except ConnectionError, Closed:
                pass
            self.assertEqual(node.wait_exit(), 0)
