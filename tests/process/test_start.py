"""The start of a cluster: the first election, requests that arrive early, and the log."""

import json
import time
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import request_bytes
from tests.lib.python.waiting import wait_for

# The election timeout is 1,000 s, so a test that waited for one would fail.
NO_TIMEOUTS = {"tick_ms": 100, "election_ticks": 10000, "request_timeout": "60s"}
# The timers of the Procfile.
DEFAULTS = {"tick_ms": 100, "election_ticks": 10}


def pending(node):
    return (node.status() or {}).get("pending")


def wait_ready(nodes):
    wait_for(lambda: all(pending(n) == [] for n in nodes), "nothing to be pending")


class Election(unittest.TestCase):
    def test_no_election_timeout_passes(self):
        for n in (1, 2, 3, 5):
            with self.subTest(n=n), Cluster(n, NO_TIMEOUTS, start=False) as c:
                for term in (2, 3):  # a new cluster, and a restarted one
                    for node in c.nodes:
                        node.start(wait=False)
                    wait_ready(c.nodes)
                    self.assertEqual({node.status()["term"] for node in c.nodes}, {term})
                    for node in c.nodes:
                        node.pause()
                    for node in c.nodes:
                        node.kill()

    def test_a_majority_restarts_and_a_member_joins(self):
        with Cluster(3, NO_TIMEOUTS) as c:
            wait_ready(c.nodes)
            for node in c.nodes:
                node.kill()
            for node in c.nodes[1:]:
                node.start()
            self.assertEqual(c[3].put("/k", "v").status, 204)
            wait_for(lambda: pending(c[3]) == ["members"], "only a member to be missing")
            c[1].start()
            new = c.add_node(4)
            self.assertEqual(c[3].http("POST", "/4", new.url).status, 204)
            new.start()
            wait_ready(c.nodes)
            self.assertEqual([m["role"] for m in new.status()["members"]], ["voter"] * 4)


class EarlyRequests(unittest.TestCase):
    def answers(self, c, *requests):
        """Send the requests to the first node, and only then start the others."""
        c[1].start()
        wait_for(
            lambda: pending(c[1]) == ["members", "clocks", "leader", "level", "identity"],
            "the first node to wait for the others",
        )
        conns = [c[1].conn() for _ in requests]
        for conn, request in zip(conns, requests, strict=True):
            self.addCleanup(conn.close)
            conn.send(request_bytes(*request))
        for node in c.nodes[1:]:
            node.start(wait=False)
        return [conn.response() for conn in conns]

    def test_first_write_has_its_time_and_author(self):
        with Cluster(3, NO_TIMEOUTS, start=False, certs="certs") as c:
            c.flags["client_ca"] = c.flags["peer_ca"]  # the name in our certificate is the author
            since = {"X-Since": "10m"}
            put, early = self.answers(c, ("PUT", "/k", b"v"), ("GET", "/", None, since))
            self.assertEqual((put.status, early.status), (204, 200), early)
            changes = c[1].http("GET", "/", headers=since)
            self.assertEqual(changes.status, 200, changes)
            self.assertEqual(json.loads(changes.body.splitlines()[0])["by"], "raftexample node")

    def test_user_and_backup(self):
        with Cluster(3, NO_TIMEOUTS, start=False) as c:
            user = json.dumps({"name": "root", "password": "secret"}).encode()
            for r in self.answers(c, ("POST", "/v3/auth/user/add", user), ("POST", "/v3/maintenance/snapshot", b"{}")):
                self.assertEqual(r.status, 200, r)
                self.assertNotIn(b'"error"', r.body)

    def test_client_leaves_while_it_waits(self):
        with Cluster(3, NO_TIMEOUTS, start=False) as c:
            c[1].start()
            for target, body in (("/v3/maintenance/snapshot", b"{}"), ("/4", b"http://127.0.0.1:%d" % free_port())):
                with c[1].conn() as conn:
                    conn.send(request_bytes("POST", target, body))
                    self.assertIn("leader", pending(c[1]))
            self.assertEqual(c[1].stop(), 0)


def takes_http2(node):
    with node.conn() as conn:
        conn.send(b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n")
        return conn.sock.recv(1) == b"\0"  # the length of a frame, and no status line


class LongStart(unittest.TestCase):
    def test_grpc_is_refused_until_it_has_caught_up(self):
        with Cluster(3, NO_TIMEOUTS) as c:
            leader, node = c.wait_leader(), c.followers()[0]
            for i in range(65):
                self.assertEqual(node.put("/%d" % i, bytes(1 << 20)).status, 204)
            node.kill()
            self.assertEqual(leader.put("/last", "v").status, 204)
            for other in c.others(node):
                other.pause()
            # Without a leader, the node accepts gRPC from its first tick on.
            first_tick = time.monotonic() + 10
            node.start(wait=False, tick_ms=10000)
            node.wait(lambda: "log" not in (pending(node) or ["log"]), "the log to be applied")
            self.assertEqual(node.http("GET", "/livez").status, 200)
            self.assertTrue(not takes_http2(node) or time.monotonic() > first_tick)
            for other in c.others(node):
                other.resume()
            node.wait(lambda: takes_http2(node), "HTTP/2")
            self.assertEqual(node.get("/last").body, b"v")


class Log(unittest.TestCase):
    def test_three_lines_for_each_node(self):
        with Cluster(3, dict(NO_TIMEOUTS, log_level="info"), start=False) as c:
            for node in c.nodes:
                node.start()
            wait_ready(c.nodes)
            for node in c.nodes:
                node.wait_said("ready to serve")
                self.assertRegex(
                    node.log(),
                    r"\A"
                    r"\S+ info  node \d serves clients at .*: new, to create a cluster\n"
                    r"\S+ info  leader is 1 at term 2\n"
                    r"\S+ info  ready to serve client requests\n\Z",
                )

    def test_member_that_stays_away_is_reported(self):
        with Cluster(2, DEFAULTS, start=False) as c:
            c[1].start()
            c[1].wait_said("warn  peer 2: ")
            c[1].wait_said("waiting for member 2, which does not respond")
