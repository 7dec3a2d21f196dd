"""A cluster whose peer port is not on loopback begins only with raftexample init. Most tests here
stay on loopback, and get the same behaviour from --if-empty wait."""

import contextlib
import json
import os
import shutil
import tempfile
import unittest

from tests.lib.python import machines
from tests.lib.python.clock import FEW_TICKS, TimedCluster
from tests.lib.python.cluster import ELECTION_S, Cluster
from tests.lib.python.commands import run
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

ALL_EMPTY = "all members are empty: mount their volumes, or run raftexample init for a new cluster"
CREATED = "created a new cluster\n"
EXISTS = "the cluster already exists, so nothing was changed\n"
WAIT = {"if_empty": "wait"}
REQUEST = {"Content-Type": "application/vnd.raftexample.init"}


def at(node):
    return "127.0.0.1:%d" % node.port


def start(nodes):
    for node in nodes:
        node.start()


class Case(unittest.TestCase):
    def assert_init(self, node, expected, *flags):
        with node.cluster.hurried():
            done = run("init", at(node), *flags)
        self.assertEqual((done.returncode, done.stdout), (0, expected), done.stderr)

    def assert_init_fails(self, node, text, *flags):
        done = run("init", at(node), "--timeout", "300ms", *flags)
        self.assertEqual((done.returncode, done.stdout), (1, ""))
        self.assertIn(text, done.stderr)

    def assert_all_wait(self, c):
        """Let much time pass. Then everybody must learn what the nodes are waiting for."""
        c.pass_time(5 * ELECTION_S)
        for node in c.nodes:
            c.hurry_until(lambda node=node: ALL_EMPTY.encode() in node.get("/k").body, "the reason")
            node.wait_said(ALL_EMPTY)
            for r in (
                node.get("/k"),
                node.get_local("/k"),
                node.put("/k", "new"),
                node.get("/"),
                node.get("/status"),
                node.get("/health"),
                node.http("POST", "/v3/kv/range", '{"key":"YQ=="}'),
            ):
                self.assertEqual(r.status, 503, r)
            self.assertEqual(json.loads(node.page("/status").body)["reason"], ALL_EMPTY)
        for words in (["status"], ["health"], ["get", "/k"], ["ls"]):
            done = run(words[0], at(c.nodes[0]), *words[1:])
            self.assertEqual(done.returncode, 1, words)
            self.assertIn(ALL_EMPTY, done.stdout + done.stderr, words)

    def check_life(self, c, directories):
        """Begin a cluster, and restart it without its volumes."""
        start(c.nodes)
        self.assert_init(c.nodes[-1], CREATED)
        self.assertEqual(c.nodes[-1].put("/k", "v").status, 204)
        self.assert_init(c.nodes[-1], EXISTS)

        for node in c.nodes:
            node.kill()
        for path in directories:
            os.rename(path, path + ".volume")
        start(c.nodes)
        self.assert_all_wait(c)

        for node in c.nodes:
            node.kill()
        for path in directories:
            os.rename(path, path + ".empty")
            os.rename(path + ".volume", path)
        start(c.nodes)
        self.assert_init(c.nodes[0], EXISTS)
        self.assertEqual(c.nodes[0].get("/k").body, b"v")

    def check_aborted(self, c, name):
        """A permission must not be left for the day on which the last node starts."""
        start(c.nodes[:-1])
        c.pass_time(ELECTION_S)
        wait_for(lambda: name in run("init", at(c.nodes[0]), "--timeout", "300ms").stderr, "the other nodes to connect")
        self.assert_init_fails(c.nodes[0], name)
        c.pass_time(4 * ELECTION_S)
        c.nodes[-1].start()
        self.assert_all_wait(c)


class WithMembers(Case):
    def test_life(self):
        with SeatedCluster(3, WAIT, start=False) as c:
            self.check_life(c, [node.data for node in c.nodes])

    def test_aborted(self):
        with SeatedCluster(2, WAIT, start=False) as c:
            self.check_aborted(c, "db2")

    def test_wiped_minority_heals_and_wiped_majority_is_not_replaced(self):
        with SeatedCluster(3) as c:
            self.assertEqual(c.nodes[0].put("/k", "v").status, 204)
            c.flags.update(WAIT)
            c.nodes[0].wipe()
            c.nodes[0].start()
            c.wait_ready()
            self.assertEqual(c.nodes[0].get("/k").body, b"v")

            for node in c.nodes[:2]:
                node.wipe()
            start(c.nodes[:2])
            c.wait_reason(c.nodes[0], "recover")
            self.assert_init_fails(c.nodes[0], "a member has data, so nothing was changed")

    def test_peer_url(self):
        with SeatedCluster(1, WAIT, start=False) as c:
            start(c.nodes)
            self.assertIn("use the client URL", run("init", c.nodes[0].url).stderr)

    def test_force_is_refused(self):
        with SeatedCluster(2, WAIT, start=False) as c:
            start(c.nodes[:1])
            self.assert_init_fails(c.nodes[0], "without the missing ones in --members", "--force")


class WithFixedIds(Case):
    def test_life(self):
        with TimedCluster(3, {**FEW_TICKS, **WAIT}, start=False) as c:
            self.check_life(c, [c.data])

    def test_aborted(self):
        with TimedCluster(3, {**FEW_TICKS, **WAIT}, start=False) as c:
            self.check_aborted(c, "member 3")

    def test_late_founder_needs_force_but_no_init(self):
        with TimedCluster(3, {**FEW_TICKS, **WAIT}, start=False) as c:
            start(c.nodes[:2])
            with c.hurried():
                self.assert_init_fails(c[1], "init --force")
            self.assert_init(c[1], CREATED, "--force")
            c[3].start()
            c.hurry_until(lambda: c[3].put("/k", "v").status == 204, "a write")
            self.assert_init(c[3], EXISTS, "--force")

    def test_empty_majority_waits_for_the_member_with_the_data(self):
        reason = "waiting for member 1, which does not respond, and may have data"
        with TimedCluster(3, FEW_TICKS) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            c.wait_caught_up()
            for node in c.nodes:
                node.kill()
            for node in c.nodes[1:]:
                shutil.rmtree(node.wal_dir)
                shutil.rmtree(node.snap_dir)
                node.start()
            c.pass_time(40 * ELECTION_S)
            for node in c.nodes[1:]:
                node.wait_said(reason)
                for r in (node.get("/k"), node.get_local("/k"), node.put("/k", "new")):
                    self.assertEqual(r.status, 503, r)
                    self.assertIn(reason.encode(), r.body)
                self.assertIn(reason, json.loads(node.page("/status").body)["reason"])
            done = run("status", at(c[2]))
            self.assertIn(reason, done.stdout + done.stderr)

            c[1].start()
            c.hurry_until(lambda: c[2].said("member 1 already has a cluster"), "the data to be seen")
            self.assert_init_fails(c[2], "a member has data, so nothing was changed", "--force")


@unittest.skipIf(machines.missing(), machines.missing())
class OffLoopback(unittest.TestCase):
    """The defaults, on a machine that is a network namespace."""

    PEER_URL, CLIENT_URL = "http://10.77.0.1:2380", "http://10.77.0.1:2379"

    @contextlib.contextmanager
    def node(self, *words):
        with tempfile.TemporaryDirectory() as d, machines.Machines(1, d) as net:
            m = net[1]
            m.spawn(m.command("env", "RAFTEXAMPLE_INSECURE=true", BINARY, *words, "--data-dir", d + "/data"))
            yield m

    def test_nodes_wait(self):
        for flags in (
            ["--members", self.PEER_URL],
            ["--cluster", self.PEER_URL],
            ["--members", self.PEER_URL, "--if-empty", "restore", "--archive", "ARCHIVE"],
        ):
            with (
                self.subTest(flags),
                tempfile.TemporaryDirectory() as archive,
                self.node("--port", "2379", *(archive if f == "ARCHIVE" else f for f in flags)) as m,
            ):
                m.wait_said(ALL_EMPTY)
                with self.assertRaisesRegex(AssertionError, "use http://"):
                    m.run(BINARY, "init", "10.77.0.1:2379")
                self.assertIn(CREATED, m.run(BINARY, "init", self.CLIENT_URL))

    def test_etcd_flags_ask_for_a_new_cluster(self):
        with self.node(
            "etcd",
            "--listen-peer-urls",
            self.PEER_URL,
            "--initial-advertise-peer-urls",
            self.PEER_URL,
            "--initial-cluster",
            "default=" + self.PEER_URL,
            "--listen-client-urls",
            self.CLIENT_URL,
            "--advertise-client-urls",
            self.CLIENT_URL,
        ) as m:
            m.wait(lambda: m.run(BINARY, "health", self.CLIENT_URL, check=False), "the cluster")


class Logins(Case):
    def test_secret(self):
        with SecretCluster(1, WAIT, start=False) as c:
            node = c.nodes[0].start()
            trust = ("--cacert", c.secret.ca)
            self.assert_init_fails(node, "answers 503: this node is empty", *trust)
            for kind in ("user", "node"):
                pem = c.secret.issue(kind, "root")
                self.assert_init_fails(node, "answers 503", *trust, "--cert", pem, "--key", pem)
            self.assert_init(node, CREATED, "--secret", c.secret.path)

    def test_web_site(self):
        with Cluster(1, {**WAIT, "origins": "http://listed.example"}, start=False) as c:
            start(c.nodes)
            for site, status in (("http://other.example", 403), ("http://listed.example", 503)):
                self.assertEqual(c[1].http("POST", "/", "", {**REQUEST, "Origin": site}).status, status)
            self.assertEqual(c[1].http("POST", "/", "", REQUEST).status, 202)


class Urls(Case):
    def test_settings_of_a_member_are_enough(self):
        with SecretCluster(1, WAIT, start=False) as c:
            node = c.nodes[0].start()
            settings = {
                "RAFTEXAMPLE_MEMBERS": node.url,
                "RAFTEXAMPLE_PORT": str(node.port),
                "RAFTEXAMPLE_SECRET": c.secret.path,
                "RAFTEXAMPLE_DATA_DIR": node.data,
            }
            path = os.path.join(c.dir, "settings")
            with open(path, "w", encoding="ascii") as f:
                f.writelines("%s=%s\n" % pair for pair in settings.items())
            other_cluster = {"RAFTEXAMPLE_URL": "127.0.0.1:1"}
            c.pass_time(ELECTION_S)
            for words in (["init"], ["put", "/a/k", "v"], ["health"], ["status"], ["export", "/a/"]):
                done = run(*words, "--env-file", path, env=other_cluster)
                self.assertEqual(done.returncode, 0, done)
            self.assertEqual(run("get", "/a/k", env=settings).stdout.strip(), "v")
            done = run("backup", os.path.join(c.dir, "backup"), "--node-settings", path)
            self.assertEqual(done.returncode, 0, done)
