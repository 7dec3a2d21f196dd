"""Use C nodes with etcd's own clients: the Go client library and etcdctl. Responses to
single requests are compared with those of etcd (../etcd/compare). Other behaviour, such
as streams, limits and times, is checked by ../etcd/conformance."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest
import urllib.error
import urllib.request

from tests.foreign.interop.interop import MixedCluster
from tests.lib.python import etcd, golang
from tests.lib.python.commands import command, run, start_command
from tests.lib.python.settings import SEED, time_for
from tests.lib.python.waiting import wait_for


def prepare():
    etcd.newest()
    golang.program("./conformance")
    golang.program("./compare")


def cluster_of(n, **kw):
    return MixedCluster(("c",) * n, {"level": 3}, **kw)


def endpoints(nodes):
    return ",".join("127.0.0.1:%d" % n.port for n in nodes)


# Requests to the JSON gateway that etcd and a node must both accept, or both refuse.
RANGE = "/v3/kv/range"
TXN = "/v3/kv/txn"
JSON_REQUESTS = (
    [
        (TXN, b'{"success":[{"request_put":{"key":"YQ=="},"request_range":{"key":"YQ=="}}]}'),
        (TXN, b'{"success":[{"request_put":null,"request_range":{"key":"YQ=="}}]}'),
        (TXN, b'{"compare":[{"key":"YQ==","version":0,"value":"YQ=="}]}'),
        (TXN, b'{"success":[null]}'),
        (TXN, b'{"success":null}'),
        (TXN, b'{"success":{}}'),
        (RANGE, b'{"key":"YQ==","key":"YQ=="}'),
        (RANGE, b'{"key":null,"key":"YQ=="}'),
        (RANGE, b'{"key":"YQ==","range_end":"Yg==","rangeEnd":"Yg=="}'),
        (RANGE, b'{"key":"YQ==","new":1,"new":2}'),
        (RANGE, b'{"key":"YQ==","\xff":1}'),
        (RANGE, b'{"key":"YQ==","new":"\\ud800"}'),
        (RANGE, b'{"key":"YQ==",}'),
        (RANGE, b'\xef\xbb\xbf{"key":"YQ=="}'),
        ("/v3/auth/user/add", b'{"name":"m\xfcller","password":"x"}'),
        ("/v3/auth/user/add", b'{"name":"m\\u00fcller","password":"x"}'),
        ("/v3/auth/user/add", b'{"name":7,"password":"x"}'),
        ("/v3/lease/grant", b'{"TTL":"6e1","ID":7.0}'),
    ]
    + [
        (RANGE, b'{"key":"YQ==","limit":%s}' % v)
        for v in (
            b"99.0",
            b'"1e2"',
            b"1E+2",
            b"1.5",
            b"1.5e1",
            b"150e-1",
            b"155e-1",
            b"01",
            b'"01"',
            b"+1",
            b"-0",
            b"0e99999",
            b"1e99999",
            b"1.",
            b".5e1",
            b"1e",
            b'" 1"',
            b'"1x"',
            b'""',
            b'"\\u0031"',
            b"9223372036854775807.0",
            b"9223372036854775808",
            b"true",
            b"[1]",
            b"9.223372036854775807e18",
            b"null",
        )
    ]
    + [
        (RANGE, b'{"key":%s}' % v)
        for v in (b'"YQ"', b'"YQ="', b'"YR=="', b'"Y Q=="', b'"_-8="', b'"Y"', b'"YQ==YQ=="', b"7")
    ]
    + [(RANGE, b'{"key":"YQ==","sort_order":%s}' % v) for v in (b'"DESCEND"', b"1.0", b"7", b"null", b"true")]
)


def post(node, path, body):
    """Send a request to the JSON gateway. Returns its status."""
    request = urllib.request.Request("http://127.0.0.1:%d%s" % (node.port, path), body)
    try:
        with urllib.request.urlopen(request, timeout=10) as answer:
            return answer.status
    except urllib.error.HTTPError as e:
        return e.code


ETCDCTL = {"program": "etcdctl", "env": {"ETCDCTL_API": "3"}}


class Conformance(unittest.TestCase):
    def run_all(self, nodes):
        r = run(endpoints(nodes), program=golang.program("./conformance"), stderr=subprocess.STDOUT, end=600)
        lines = r.stdout.splitlines()
        self.assertEqual(r.returncode, 0, "\n".join(line for line in lines if not line.startswith("ok ")))
        # A smaller number would mean that some cases were not run.
        passed = int(re.match(r"(\d+) passed, 0 failed", lines[-1]).group(1))
        self.assertGreaterEqual(passed, 112)
        print("    " + lines[-1])

    def test_etcd_itself(self):
        """The newest release of etcd passes all cases, so their expectations are
        right."""
        with tempfile.TemporaryDirectory() as d:
            with etcd.Server(etcd.newest(), d) as server:
                self.run_all([server])

    def test_random_requests(self):
        """etcd and a node give the same responses to random requests."""
        with tempfile.TemporaryDirectory() as d, cluster_of(1) as c:
            with etcd.Server(etcd.newest(), d) as server:
                flags = [f"-seed={SEED}", f"-seconds={time_for(10)}"]
                both = endpoints([server, c[1]]).split(",")
                print(command(*flags, *both, program=golang.program("./compare"), end=time_for(600)))

    def test_json_requests(self):
        """etcd and a node accept and refuse the same JSON."""
        with tempfile.TemporaryDirectory() as d, cluster_of(1) as c:
            c.wait_leader()
            with etcd.Server(etcd.newest(), d) as server:
                for path, body in JSON_REQUESTS:
                    with self.subTest(path=path, body=body):
                        self.assertEqual(post(c[1], path, body), post(server, path, body))

    def test_one_node(self):
        with cluster_of(1) as c:
            self.run_all(c.nodes)

    def test_three_nodes(self):
        with cluster_of(3) as c:
            c.wait_leader()
            self.run_all(c.nodes)


@unittest.skipUnless(shutil.which("etcdctl"), "there is no etcdctl")
class Etcdctl(unittest.TestCase):
    def setUp(self):
        self.cluster = cluster_of(3)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.wait_leader()

    def flags(self, nodes=None):
        return ["--command-timeout=20s", "--endpoints=" + endpoints(nodes or self.cluster.nodes[:1])]

    def run_ctl(self, *args, nodes=None, **options):
        return run(*self.flags(nodes), *args, **ETCDCTL, end=120, **options)

    def ctl(self, *args, stdin="", nodes=None, status=0):
        """Run etcdctl and return its output. If `status` is not 0, return the last line
        of stderr, which is etcdctl's own message."""
        r = self.run_ctl(*args, nodes=nodes, stdin=stdin, status=status)
        return r.stdout if status == 0 else r.stderr.splitlines()[-1]

    def start(self, *args):
        """Start an etcdctl command that runs until it is stopped."""
        p = start_command(*self.flags(), *args, **ETCDCTL, stderr=None)
        self.addCleanup(p.stdout.close)
        self.addCleanup(p.wait)
        self.addCleanup(p.kill)
        return p

    def revision(self):
        out = self.ctl("get", "nothing", "-w", "json")
        return json.loads(out)["header"]["revision"]

    def test_keys(self):
        self.assertEqual(self.ctl("put", "/a", "1"), "OK\n")
        r = self.cluster[2].get("/a")  # the same key with curl
        self.assertEqual((r.status, r.body), (200, b"1"))
        self.assertEqual(self.cluster[3].put("/b", "2").status, 204)
        self.assertEqual(self.ctl("get", "/", "--prefix"), "/a\n1\n/b\n2\n")
        self.assertEqual(self.ctl("del", "/b", "--prev-kv"), "1\n/b\n2\n")
        self.assertEqual(self.ctl("get", "/b"), "")
        txn = 'value("/a") = "1"\n\nput /a 2\n\nget /a\n\n'
        self.assertEqual(self.ctl("txn", stdin=txn), "SUCCESS\n\nOK\n")
        self.assertEqual(self.ctl("txn", stdin=txn), "FAILURE\n\n/a\n2\n")
        now = self.revision()
        self.assertEqual(self.ctl("compaction", str(now)), "compacted revision %d\n" % now)
        self.assertEqual(
            self.ctl("get", "/a", "--rev=1", status=1), "Error: etcdserver: mvcc: required revision has been compacted"
        )

    def test_watch(self):
        first = self.revision() + 1
        self.ctl("put", "/w/1", "x")
        watch = self.start("watch", "--prefix", "/w/", "--rev=%d" % first)
        self.assertEqual([watch.stdout.readline() for _ in range(3)], ["PUT\n", "/w/1\n", "x\n"])
        self.ctl("del", "/w/1")
        self.assertEqual([watch.stdout.readline() for _ in range(2)], ["DELETE\n", "/w/1\n"])

    def test_leases(self):
        lease = re.match(r"lease ([0-9a-f]+) granted with TTL\(60s\)", self.ctl("lease", "grant", "60")).group(1)
        self.ctl("put", "--lease=" + lease, "/l", "1")
        self.assertIn("attached keys([/l])", self.ctl("lease", "timetolive", lease, "--keys"))
        self.assertEqual(self.ctl("lease", "list"), "found 1 leases\n%s\n" % lease)
        self.assertIn("keepalived with TTL(60)", self.ctl("lease", "keep-alive", "--once", lease))
        self.assertEqual(self.ctl("lease", "revoke", lease), "lease %s revoked\n" % lease)
        self.assertEqual(self.ctl("get", "/l"), "")

    def test_locks_and_elections(self):
        self.assertEqual(self.ctl("lock", "mine", "echo", "held"), "held\n")
        holder = self.start("elect", "office", "me")
        key = holder.stdout.readline()
        self.assertRegex(key, "^office/[0-9a-f]+\n$")
        self.assertEqual(holder.stdout.readline(), "me\n")
        observer = self.start("elect", "-l", "office")
        self.assertEqual([observer.stdout.readline() for _ in range(2)], [key, "me\n"])

    def test_members_and_endpoints(self):
        nodes = self.cluster.nodes
        members = [
            "%d, started, raftexample%d, %s, http://127.0.0.1:%d, false" % (n.id, n.id, n.url, n.port) for n in nodes
        ]
        wait_for(lambda: self.ctl("member", "list").splitlines() == members, "their names")
        for all_of_them in (dict(nodes=nodes), {}):
            # Without --cluster, etcdctl prints the lines to stderr.
            r = self.run_ctl("endpoint", "health", *([] if all_of_them else ["--cluster"]), **all_of_them)
            self.assertEqual(r.output.count("is healthy"), 3, r)
        status = json.loads(self.ctl("endpoint", "status", "-w", "json", nodes=nodes))
        leader = status[0]["Status"]["leader"]
        self.assertEqual({s["Status"]["leader"] for s in status}, {leader})
        other = leader % 3 + 1
        self.assertEqual(
            self.ctl("move-leader", "%x" % other, nodes=nodes),
            "Leadership transferred from %x to %x\n" % (leader, other),
        )
        hashes = self.ctl("endpoint", "hashkv", nodes=nodes).splitlines()
        self.assertEqual(len({line.split(", ")[1] for line in hashes}), 1, hashes)
        self.assertEqual(self.ctl("alarm", "list"), "")
        self.assertEqual(self.ctl("alarm", "disarm"), "")
        self.assertEqual(self.ctl("defrag", nodes=nodes).count("Finished"), 3)

    def test_member_joins(self):
        node = self.cluster.add_node(4, "c")
        self.assertRegex(
            self.ctl("member", "add", "raftexample4", "--learner", "--peer-urls=" + node.url), "^Member +4 added"
        )
        node.start()
        wait_for(lambda: node.applied() > 0, "the learner")

        wait_for(lambda: self.run_ctl("member", "promote", "4").returncode == 0, "the promotion")
        self.assertIn(
            "4, started, raftexample4, %s, http://127.0.0.1:%d, false" % (node.url, node.port),
            wait_for(
                lambda: ("4, started" in self.ctl("member", "list")) and self.ctl("member", "list"), "its client URL"
            ),
        )
        self.assertRegex(self.ctl("member", "remove", "4"), "^Member +4 removed")

    def test_check_and_mirror(self):
        self.assertIn("PASS: Approximate system memory used", self.ctl("check", "datascale", "--load=s"))
        with cluster_of(1) as mirror:
            self.ctl("put", "/m/1", "x")
            self.start("make-mirror", "--prefix", "/m/", "127.0.0.1:%d" % mirror[1].port)
            wait_for(lambda: mirror[1].get("/m/1").body == b"x", "the copy")
            self.ctl("put", "/m/2", "y")
            wait_for(lambda: mirror[1].get("/m/2").body == b"y", "the next one")

    def test_snapshot_and_restore(self):
        pairs = {"/r/%d" % i: "%d" % i for i in range(20)}
        for key, value in pairs.items():
            self.ctl("put", key, value)
        before = self.revision()
        with tempfile.TemporaryDirectory() as d:
            backup = os.path.join(d, "backup")
            self.ctl("snapshot", "save", backup)
            with cluster_of(3, start=False) as new:
                for node in new.nodes:
                    command(
                        "restore", backup, "--id", node.id, "--cluster", ",".join(node.urls), "--data-dir", new.data
                    )
                new.start()
                new.wait_leader()
                new.check_all(pairs)
                out = self.ctl("get", "/r/", "--prefix", "-w", "json", nodes=new.nodes)
                found = json.loads(out)
                self.assertEqual(found["count"], len(pairs))
                # The revision is higher than before, so that watchers and locks of the
                # old cluster never get a revision twice.
                self.assertGreater(found["header"]["revision"], before)
