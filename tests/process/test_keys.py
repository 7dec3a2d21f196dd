"""Keys with conditions, expiry, lists and watches, as in docs/http-api.md. Python's own
HTTP client uses one node and three nodes, while nodes are killed."""

import base64
import http.client
import json
import os
import random
import re
import socket
import subprocess
import threading
import unittest

import pytest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.ports import free_port, is_free
from tests.lib.python.raw_http import Closed, KeepAlive
from tests.lib.python.serving import Serving
from tests.lib.python.settings import PATIENCE, SEED
from tests.lib.python.waiting import wait_for

NDJSON = {"Accept": "application/x-ndjson"}
EVENTS = {"Accept": "text/event-stream"}

rng = random.Random(SEED)


def parse_pair(line):
    """Return (key, value or None, the whole object) of a JSON line."""
    o = json.loads(line)

    def member(name):
        if name + "_base64" in o:
            return base64.b64decode(o[name + "_base64"], validate=True)
        return o[name].encode() if name in o else None

    return member("key"), member("value"), o


def revision(r):
    return int(r.headers["etag"].strip('"'))


class Watch:
    """A watch that continues at another node with the last id when its connection ends,
    as docs/http-api.md describes. All events are recorded."""

    def __init__(self, nodes, prefix, start=None):
        self.nodes = nodes
        self.prefix = prefix
        self.last_id = start
        self.events = []  # (name, id, data)
        self.n_connections = 0
        self.is_halted = False
        self.conn = None
        self.sock = None
        self.thread = threading.Thread(target=self.run, daemon=True)
        self.thread.start()

    def run(self):
        while not self.is_halted:
            node = self.nodes[self.n_connections % len(self.nodes)]
            self.n_connections += 1
            headers = dict(EVENTS)
            if self.last_id is not None:
                headers["Last-Event-ID"] = str(self.last_id)
            self.conn = http.client.HTTPConnection("127.0.0.1", node.port, timeout=60 * PATIENCE)
            try:
                self.conn.request("GET", self.prefix, headers=headers)
                self.sock = self.conn.sock  # gone after the response
                r = self.conn.getresponse()
                if r.status == 200:
                    self.read(r)
            except OSError, http.client.HTTPException, ValueError:
                pass
            self.conn.close()

    def read(self, r):
        event = {}
        while True:
            line = r.readline()
            if not line.endswith(b"\n"):
                return
            name, _, value = line.rstrip(b"\n").partition(b":")
            if name:
                event[name.decode()] = value.lstrip()
                continue
            number = int(event["id"]) if event.get("id") else None
            if "event" in event:
                self.events.append((event["event"].decode(), number, event.get("data")))
            if "id" in event:  # an empty id means: start again with the current pairs
                self.last_id = number
            event = {}

    def halt(self):
        self.is_halted = True
        if self.sock:
            try:
                self.sock.shutdown(socket.SHUT_RDWR)
            except OSError:
                pass
        self.thread.join(60 * PATIENCE)

    def names(self):
        return [e[0] for e in self.events]

    def state(self):
        """Return the pairs that result from the events alone."""
        pairs = {}
        for name, _, data in self.events:
            if name == "reset":
                pairs = {}
            elif name == "put":
                key, value, _ = parse_pair(data)
                pairs[key] = value
            elif name == "delete":
                pairs.pop(parse_pair(data)[0], None)
        return pairs


class Keys:
    """Tests on a cluster of `n` nodes. The tests share the cluster, so each uses keys
    of its own."""

    n = 0

    @classmethod
    def setUpClass(cls):
        cls.c = TimedCluster(cls.n)

    @classmethod
    def tearDownClass(cls):
        cls.c.__exit__(None, None, None)

    def request(self, method, key, body=None, **headers):
        """Send a request to a random node."""
        named = {k.replace("_", "-"): v for k, v in headers.items()}
        return rng.choice(self.c.nodes).http(method, key, body, named)

    def list(self, prefix, **headers):
        r = self.request("GET", prefix, **NDJSON, **headers)
        self.assertEqual(r.status, 200, r)
        return [parse_pair(line) for line in r.body.splitlines()], r

    def test_conditions(self):
        k = "/conditions"
        self.assertEqual(self.request("PUT", k, "a", If_Match="*").status, 412)
        r = self.request("PUT", k, "a", If_None_Match="*")
        self.assertEqual(r.status, 204)
        first = r.headers["etag"]
        r = self.request("PUT", k, "b", If_None_Match="*")
        self.assertEqual((r.status, r.headers["etag"]), (412, first))
        self.assertEqual(self.request("GET", k).headers["etag"], first)
        self.assertEqual(self.request("GET", k, If_None_Match=first).status, 304)
        self.assertEqual(self.request("HEAD", k, If_None_Match=first).status, 304)
        r = self.request("PUT", k, "b", If_Match=first)
        self.assertEqual(r.status, 204)
        self.assertGreater(revision(r), int(first.strip('"')))
        for method in ("PUT", "DELETE"):
            self.assertEqual(self.request(method, k, "c", If_Match=first).status, 412)
        self.assertEqual(self.request("GET", k, If_None_Match=first).body, b"b")
        second = r.headers["etag"]
        self.assertEqual(self.request("PUT", k, "c", If_None_Match=second).status, 412)
        self.assertEqual(self.request("PUT", k, "c", If_None_Match=first).status, 204)
        self.assertEqual(self.request("DELETE", k, If_Match="*").status, 204)
        r = self.request("DELETE", k, If_Match="*")
        self.assertEqual((r.status, "etag" in r.headers), (412, False))

    def test_deletion(self):
        k = "/deletion"
        self.assertEqual(self.request("DELETE", k).status, 404)
        self.request("PUT", k, "a")
        self.assertEqual(self.request("DELETE", k).status, 204)
        self.assertEqual(self.request("GET", k).status, 404)
        self.assertEqual(self.request("PUT", k, "", X_TTL="0s").status, 204)
        self.assertEqual(self.request("PUT", k, "a", If_None_Match="*").status, 204)

    def test_a_key_with_the_name_of_a_member(self):
        self.assertEqual(self.request("PUT", "/1", "a").status, 204)
        r = self.request("DELETE", "/1")
        self.assertEqual(r.status, 409)
        self.assertRegex(r.body, b"raftexample del URL /1.*raftexample member remove URL 1")
        self.assertEqual(self.request("GET", "/1").body, b"a")
        self.assertEqual(self.request("PUT", "/1", "", X_TTL="0s").status, 204)
        self.assertEqual(self.request("GET", "/1").status, 404)
        members = json.loads(self.c[1].page("/members").body)
        self.assertEqual(len(members["members"] if "members" in members else members), self.n)

    def test_login_expiry(self):
        self.assertEqual(self.request("PUT", "/ttl/a", "a", X_TTL="1s").status, 204)
        self.assertEqual(self.request("PUT", "/ttl/b", "b", X_TTL="1s").status, 204)
        self.assertEqual(self.request("PUT", "/ttl/b", "c").status, 204)
        self.assertEqual(self.request("PUT", "/ttl/c", "d", X_TTL="2h").status, 204)
        self.c.hurry_until(lambda: self.request("GET", "/ttl/a").status == 404, "the expiry")
        pairs, _ = self.list("/ttl/")
        self.assertEqual(
            [(k, v, o.get("ttl")) for k, v, o in pairs], [(b"/ttl/b", b"c", None), (b"/ttl/c", b"d", 7200)]
        )

    def test_every_kind_of_bytes(self):
        texts = [
            "",
            "\0",
            '"\\/\b\f\n\r\t',
            "\x7f\x80\xa0",
            "äöü €",
            "😀",
            "\u2028\u2029\ufeff\uffff",
            "a\r\n\r\ndata: x\n\n",
            "null",
            "{}",
        ]
        values = [t.encode() for t in texts] + [bytes(range(256))]
        for _ in range(100):
            values.append(bytes(rng.choices(b'a"\\\x00\xc3\xa4\xe2\x82\xac\xf0\x9f\x98\x80\xff', k=rng.randrange(12))))
        want = {}
        with KeepAlive(self.c[1]) as k:
            for i, v in enumerate(values):
                key = b"/bytes/%03d" % i
                self.assertEqual(k.put(key, v).status, 204)
                self.assertEqual(k.get(key).body, v)
                want[key] = v
        pairs, _ = self.list("/bytes/")
        self.assertEqual({k: v for k, v, _ in pairs}, want)
        w = Watch(self.c.nodes, "/bytes/")
        wait_for(lambda: "synced" in w.names(), "the state")
        w.halt()
        self.assertEqual(w.state(), want)

    def test_keys_as_people_type_them(self):
        keys = [
            "/typed",
            "/typed/",
            "/typed//",
            "/typed?x=1&y",
            "/typed/%20",
            "/typed/a+b",
            "/typed/ä",
            "/typed/'q'",
            '/typed/"',
            "/typed/\\",
            "/typed/{a}",
            "/typed/../b",
            "/typed/~",
            "/typed/*",
            "/typed/[1]",
            "/typed/" + "x" * 4000,
        ]
        for i, key in enumerate(keys):
            raw = key.encode()
            self.assertEqual(self.request("PUT", raw.decode("latin-1"), str(i)).status, 204, key)
        pairs, _ = self.list("/typed")
        self.assertEqual(
            {k.decode(): int(v) for k, v, _ in pairs}, {k.replace("%20", " "): i for i, k in enumerate(keys)}
        )
        self.assertEqual([k for k, _, _ in pairs], sorted(k for k, _, _ in pairs))
        for key in keys:
            self.assertEqual(self.request("DELETE", key.encode().decode("latin-1")).status, 204, key)
        self.assertEqual(self.list("/typed")[0], [])

    def test_pages_of_one_revision(self):
        with KeepAlive(self.c[1]) as k:
            k.put_many(("/pages/%02d" % i, b"old") for i in range(25))
        got = []
        headers = {"X_Limit": "10"}
        while True:
            pairs, r = self.list("/pages/", **headers)
            if not pairs:
                break
            got += pairs
            headers["X_After"] = pairs[-1][0].decode()
            headers["X_Revision"] = r.headers["x-revision"]
            # Later pages do not contain what is written between the pages.
            self.request("PUT", "/pages/%02d" % (len(got) + 1), "new")
            self.request("PUT", "/pages/new%d" % len(got), "new")
            self.request("DELETE", "/pages/24")
        self.assertEqual([(k, v) for k, v, _ in got], [(b"/pages/%02d" % i, b"old") for i in range(25)])
        future = str(int(headers["X_Revision"]) + 1000000)
        self.assertEqual(self.request("GET", "/", **NDJSON, X_Revision=future).status, 400)

    def test_folders(self):
        """Open folders one after the other, as users do when they browse."""
        want = {
            b"/shop/%s/%d" % (kind, i): b"%d" % i
            for kind in (b"hats", b"shirts/red", "b\xf6den".encode("latin-1"))
            for i in range(3)
        }
        want[b"/shop/open"] = b"yes"
        with KeepAlive(self.c[1]) as k:
            for key, value in want.items():
                self.assertEqual(k.put(key, value).status, 204)
        got, todo = {}, [(b"/shop/", len(want))]
        while todo:
            folder, n = todo.pop()
            r = self.request("GET", folder.decode("latin-1"), **NDJSON, X_Delimiter="/")
            self.assertEqual(r.status, 200, r)
            n_there = 0
            for line in r.body.splitlines():
                o = json.loads(line)
                if "keys" in o:
                    name = (
                        o["folder"].encode() if "folder" in o else base64.b64decode(o["folder_base64"], validate=True)
                    )
                    todo.append((name, o["keys"]))
                    n_there += o["keys"]
                else:
                    key, value, _ = parse_pair(line)
                    got[key] = value
                    n_there += 1
            self.assertEqual(n_there, n)
        self.assertEqual(got, want)

    def test_a_large_list(self):
        value = b"v" * 1000
        with KeepAlive(self.c[1]) as k:
            self.assertEqual(k.put_many(("/large/%05d" % i, value) for i in range(5000)), 5000)
        pairs, r = self.list("/large/")
        self.assertNotIn("content-length", r.headers)
        self.assertEqual([k for k, _, _ in pairs], [b"/large/%05d" % i for i in range(5000)])
        self.check_one_connection(self.c[1].port, value)

    def check_one_connection(self, port, value):
        """Python's client does not repeat a request if its connection has ended, so the
        connection must stay open."""
        conn = http.client.HTTPConnection("127.0.0.1", port)
        for prefix, n in (("/large/0000", 10), ("/large/", 5000), ("/large/0", 5000)):
            conn.request("GET", prefix, headers=NDJSON)
            self.assertEqual(conn.getresponse().read().count(b"\n"), n)
            sock = conn.sock
            conn.request("GET", "/large/00000")
            self.assertEqual(conn.getresponse().read(), value)
            self.assertIs(conn.sock, sock)
        conn.close()

    @pytest.mark.needs("nginx")
    def test_a_large_list_behind_nginx(self):
        """nginx either reuses its connections to the node, or opens one for each
        request."""
        value = b"v" * 1000
        with KeepAlive(self.c[1]) as k:
            self.assertEqual(k.put_many(("/large/%05d" % i, value) for i in range(5000)), 5000)
        for version in ("1.0", "1.1"):
            port = free_port()
            config = os.path.join(self.c.dir, "nginx-%s.conf" % version)
            with open(config, "w") as f:
                f.write(
                    """daemon off; master_process off; pid nginx.pid; error_log stderr;
                    events {}
                    http {
                        access_log off;
                        upstream nodes { server 127.0.0.1:%d; keepalive 1; }
                        server {
                            listen 127.0.0.1:%d;
                            location / {
                                proxy_pass http://nodes;
                                proxy_set_header Host localhost;
                                proxy_set_header Connection "";
                                proxy_http_version %s;
                            }
                        }
                    }"""
                    % (self.c[1].port, port, version)
                )
            proxy = subprocess.Popen(["nginx", "-p", self.c.dir, "-c", config], stderr=subprocess.DEVNULL)
            try:
                wait_for(lambda port=port: not is_free(port), "nginx")
                self.check_one_connection(port, value)
            finally:
                proxy.kill()  # without its master process, nginx can miss a SIGTERM
                proxy.wait()

    def test_counter(self):
        """Six clients increment a counter 50 times each. The result must be 300."""
        self.request("PUT", "/counter", "0")

        def count():
            with KeepAlive(rng.choice(self.c.nodes)) as k:
                left = 50
                while left > 0:
                    r = k.get("/counter")
                    r = k.request("PUT", "/counter", b"%d" % (int(r.body) + 1), {"If-Match": r.headers["etag"]})
                    left -= r.status == 204

        threads = [threading.Thread(target=count) for _ in range(6)]
        for t in threads:
            t.start()
        for t in threads:
            t.join()
        self.assertEqual(self.request("GET", "/counter").body, b"300")
        self.assertEqual(self.list("/counter")[0][0][2]["version"], 301)

    def test_watch(self):
        self.request("PUT", "/watch/a", "1")
        w = Watch(self.c.nodes, "/watch/")
        wait_for(lambda: w.events and w.names()[-1] == "synced", "the state")
        synced = w.last_id
        self.request("PUT", "/watch/a", "2")
        self.request("PUT", "/other", "x")
        self.request("DELETE", "/watch/a")
        self.request("PUT", "/watch/b", "3", X_TTL="1s")
        self.c.hurry_until(lambda: w.names().count("delete") == 2, "the expiry")
        w.halt()
        self.assertEqual(w.names(), ["put", "synced", "put", "delete", "put", "delete"])
        self.assertIsNone(w.events[0][1])
        ids = [e[1] for e in w.events[1:]]
        self.assertEqual(ids, sorted(set(ids)))
        for event, at, data in w.events[2:]:
            self.assertEqual(json.loads(data)["revision"], at, event)
        again = Watch(self.c.nodes, "/watch/", synced)
        wait_for(lambda: "synced" in again.names(), "the changes")
        again.halt()
        # The expiry is over, so the repeated event has no `ttl`.
        self.assertEqual(
            [(name, at, data.replace(b',"ttl":1', b"")) for name, at, data in again.events[:4] + w.events[2:]],
            again.events[:4] * 2,
        )


class OneNode(Keys, unittest.TestCase):
    n = 1


class ThreeNodes(Keys, unittest.TestCase):
    n = 3


class Faults(Serving):
    def test_watch_survives_the_death_of_each_node(self):
        """The watch misses no change and repeats none."""
        with Cluster(3) as c:
            w = Watch(c.nodes, "/w/")
            wait_for(lambda: "synced" in w.names(), "the empty state")
            halt = threading.Event()
            acked = []

            def write():
                i = 0
                while not halt.is_set():
                    i += 1
                    try:
                        r = rng.choice(c.running()).put("/w/%d" % (i % 7), b"%d" % i)
                    except OSError, Closed, IndexError:
                        continue
                    if r.status == 204:
                        acked.append((revision(r), i))

            writer = threading.Thread(target=write)
            writer.start()
            try:
                for node in c.nodes:
                    n = len(acked)
                    wait_for(lambda n=n: len(acked) > n + 50, "writes")
                    node.kill()
                    wait_for(lambda n=n: len(acked) > n + 100, "writes without a node")
                    node.start()
            finally:
                halt.set()
                writer.join()
            last = max(acked)[0]
            wait_for(lambda: (w.last_id or 0) >= last, "the last change")
            w.halt()
            self.assertNotIn("reset", w.names())
            self.assertGreater(w.n_connections, 1)
            seen = [(at, int(parse_pair(data)[1])) for name, at, data in w.events if name == "put"]
            self.assertEqual(seen, sorted(set(seen)))
            self.assertEqual(set(acked) - set(seen), set())
            # Each revision is one write, so no revision may be missing, whether its
            # write was acknowledged or not.
            self.assertEqual([at for at, _ in seen], list(range(seen[0][0], seen[0][0] + len(seen))))

    def test_slow_watch(self):
        """A slow watch does not use memory of the node, and finally receives the
        current state."""
        with Cluster(1, {"history_bytes": "2MiB"}) as c:
            with c[1].conn() as slow, KeepAlive(c[1]) as k:
                slow.send(b"GET /s HTTP/1.0\r\nAccept: text/event-stream\r\n\r\n")
                while b"synced" not in slow.data:
                    self.assertTrue(slow._more())
                k.put_many(("/s%d" % (i % 3), b"%06d" % i + b"x" * 50000) for i in range(300))
                self.note_memory(c[1])
                k.put_many(("/s%d" % (i % 3), b"%06d" % i + b"x" * 50000) for i in range(300, 1500))
                self.limit_memory(c[1], 20e6)
                while not re.search(
                    rb'event: put\n(id: \d+\n)?data: {"key":"/s2","value":"001499', slow.data[-400000:]
                ):
                    self.assertTrue(slow._more())
                self.assertIn(b"event: reset\n", slow.data)

    def test_expiry_after_the_death_of_the_leader(self):
        with TimedCluster(3) as c:
            lead = c.wait_leader()
            r = lead.put("/gone", "x", headers={"X-TTL": "2s"})
            self.assertEqual(r.status, 204)
            self.assertEqual(lead.put("/kept", "x", headers={"X-TTL": "1h"}).status, 204)
            lead.kill()
            other = c.running()[0]
            c.hurry_until(lambda: other.get("/gone").status == 404, "the expiry")
            self.assertEqual(other.get("/kept").status, 200)

    def test_history_is_forgotten(self):
        with Cluster(1, {"history_bytes": "1MiB"}) as c:
            node = c[1]
            first = revision(node.put("/h", "x"))

            def is_compacted():
                node.put("/h", b"x" * 200000)
                r = node.http("GET", "/h", headers=dict(NDJSON, **{"X-Revision": str(first)}))
                self.assertIn(r.status, (200, 410))
                return r.status == 410

            wait_for(is_compacted, "the compaction")
            w = Watch([node], "/h", first)
            wait_for(lambda: "synced" in w.names(), "the state")
            w.halt()
            self.assertEqual(w.names(), ["reset", "put", "synced"])
