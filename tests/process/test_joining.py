"""A node that joins does not have the state of its cluster until it has caught up.
Before that, every request must get a refusal with the reason, and never an empty list
or an old revision."""

import json
import shutil
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import ELECTION_S, Cluster
from tests.lib.python.proxy import FakeServer
from tests.lib.python.raw_http import Closed, KeepAlive
from tests.lib.python.waiting import wait_for

ETCDCTL = shutil.which("etcdctl")
KEY = '{"key": "L2s="}'  # /k

REQUESTS = [
    ("GET", "/k", None, {}),
    ("GET", "/k", None, {"X-Consistency": "local"}),
    ("HEAD", "/k", None, {}),
    ("PUT", "/k", "v", {}),
    ("DELETE", "/k", None, {}),
    ("GET", "/", None, {"Accept": "application/x-ndjson"}),
    ("GET", "/", None, {"Accept": "application/x-ndjson", "X-Consistency": "local"}),
    ("GET", "/", None, {"Accept": "text/html"}),
    ("GET", "/", None, {"Accept": "application/vnd.raftexample.cluster+json"}),
    ("GET", "/k", None, {"Accept": "application/json, text/event-stream"}),
    ("POST", "/9", "http://127.0.0.1:9", {}),
    ("POST", "/v3/kv/range", KEY, {}),
    ("POST", "/v3/kv/range", '{"key": "L2s=", "serializable": true}', {}),
    ("POST", "/v3/cluster/member/list", "{}", {}),
    ("POST", "/v3/maintenance/status", "{}", {}),
    ("POST", "/v3/maintenance/hash", "{}", {}),
    ("POST", "/v3/maintenance/snapshot", "{}", {}),
    ("POST", "/v3/watch", '{"create_request": %s}' % KEY, {}),
    ("POST", "/v3/lease/leases", "{}", {}),
    ("POST", "/v3/auth/status", "{}", {}),
]


class Joining(unittest.TestCase):
    def check_refusals(self, node, why):
        """All requests to a node that waits for `why` are refused with this reason."""
        with node.cluster.hurried(), ThreadPoolExecutor(len(REQUESTS)) as pool:
            node.wait(lambda: why in node.page("/health").body.decode(), why)
            responses = list(pool.map(lambda request: node.http(*request), REQUESTS))
        for (method, target, _, fields), r in zip(REQUESTS, responses, strict=True):
            with self.subTest(method, target=target, fields=fields):
                self.assertEqual(r.status, 503)
                if method != "HEAD":
                    self.assertIn(why, r.body.decode())
        for path in ("/status", "/members"):
            r = node.page(path)
            self.assertEqual((r.status, json.loads(r.body)["healthy"]), (503, False))
            self.assertIn(why, json.loads(r.body)["reason"])
        for ask in (node.get, node.page):
            self.assertEqual(
                [ask(path).status for path in ("/livez", "/metrics", "/version", "/health", "/readyz")],
                [200, 200, 200, 503, 503],
            )
            self.assertIn(why, ask("/health").body.decode())
        for args in (
            ["member", "list"],
            ["get", "--consistency=s", "/k"],
            ["endpoint", "status"],
            ["lease", "list"],
            ["alarm", "list"],
        ):
            # etcdctl prints each refusal, and repeats its request until its time limit.
            with (
                node.cluster.hurried(),
                subprocess.Popen(
                    [
                        ETCDCTL,
                        "--endpoints",
                        "127.0.0.1:%d" % node.port,
                        "--dial-timeout=60s",
                        "--command-timeout=60s",
                        *args,
                    ],
                    env={"ETCDCTL_API": "3"},
                    stdout=subprocess.PIPE,
                    stderr=subprocess.STDOUT,
                    text=True,
                ) as p,
            ):
                is_told = any("joins a cluster" in line for line in p.stdout)
                p.kill()
            self.assertTrue(is_told, args)

    def first_answers(self, node):
        """Return all successful responses of a node until it is ready, at least one."""
        answers = []

        def is_ready():
            try:
                for target in ("/v3/cluster/member/list", "/v3/maintenance/status"):
                    r = node.http("POST", target, "{}")
                    if r.status == 200:
                        answers.append(json.loads(r.body))
                return node.get("/readyz").status == 200 and answers
            except OSError, Closed:
                return False

        wait_for(is_ready, "the new member")
        return answers

    def check_answers(self, answers, before, n_members):
        self.assertGreater(len(answers), 0)
        for a in answers:
            self.assertEqual(a["header"]["cluster_id"], before["cluster_id"])
            self.assertGreaterEqual(int(a["header"].get("revision", before["revision"])), int(before["revision"]))
            self.assertEqual(len(a.get("members", range(n_members))), n_members)

    def test_new_member(self):
        with TimedCluster(1) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            for i in range(300):
                c[1].put("/%d" % i, "v")
            header = json.loads(c[1].http("POST", "/v3/kv/range", KEY).body)["header"]
            new = c.add_node(2)
            new.start(join=True)
            self.check_refusals(new, "is it a member there?")
            self.assertEqual(c[1].http("POST", "/2", new.url).status, 204)
            self.check_answers(self.first_answers(new), header, 2)
            self.assertEqual(new.get("/k").body, b"v")

    def test_requests_for_keys_wait(self):
        """Requests for keys wait until the node is ready, so that a script may start a
        member and use it at once. They also outlast a lost proposal of the new member."""
        with Cluster(1, {"request_timeout": "%ds" % (3 * ELECTION_S)}) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            new = c.add_node(2)
            self.assertEqual(c[1].http("POST", "/2", new.url).status, 204)
            new.start(join=True)
            self.assertEqual(new.http("POST", "/v3/kv/put", KEY).status, 200)
            new = c.add_node(3)
            self.assertEqual(c[1].http("POST", "/3", new.url).status, 204)
            new.start(join=True)
            self.assertEqual(new.get("/k").body, b"")

    def test_restart(self):
        """After a restart, responses are not older than those before, even while the
        node still reads its log."""
        with Cluster(1, {"snapshot_count": 1000000}) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            with KeepAlive(c[1]) as k:
                k.put_many(("/%d" % (i % 10), b"v") for i in range(8000))
            header = json.loads(c[1].http("POST", "/v3/kv/put", KEY).body)["header"]
            self.assertEqual(c[1].stop(), 0)
            c[1].start(wait=False)
            self.check_answers(self.first_answers(c[1]), header, 1)

    def test_member_that_has_lost_its_disk(self):
        """The member starts with its old id and an empty disk, while no other member is
        running that could refuse it."""
        with TimedCluster(3) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            header = json.loads(c[1].http("POST", "/v3/kv/range", KEY).body)["header"]
            for node in c.nodes:
                node.stop()
            shutil.rmtree(c[3].wal_dir)
            shutil.rmtree(c[3].snap_dir)
            c[3].start(join=True)
            self.check_refusals(c[3], "is it a member there?")
            c[3].stop()
            c[3].start(join=True)
            self.check_refusals(c[3], "is it a member there?")
            c[1].start()
            c[2].start()
            self.check_answers(self.first_answers(c[3]), header, 3)
            self.assertEqual(c[3].get("/k").body, b"v")

    def test_first_member_that_has_just_started(self):
        """The first member is still starting, so its member list is empty. Here the
        first response is replaced by such a list."""
        with Cluster(1) as c:
            first, node = c.wait_leader(), c.add_node(2)
            lists = []

            def respond(request):
                if request.command != "POST":
                    request.reply(501)
                    return
                r = first.http("POST", request.path, request.body)
                is_first = request.path == "/v3/cluster/member/list" and not lists
                lists.append(request.path)
                request.reply(r.status, "{}" if is_first else r.body)

            with FakeServer(respond) as just:
                node.urls, node.join = ["2=" + node.url], False
                node.start(join=just.url)

            def members():
                r = node.http("POST", "/v3/cluster/member/list", "{}")
                return r.status == 200 and json.loads(r.body)["members"]

            self.assertEqual([m.get("peerURLs") for m in wait_for(members, "the members")], [[first.url], [node.url]])
