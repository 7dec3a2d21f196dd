"""With --secret, one file gives the members their certificates."""

import json
import os
import tempfile
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.raw_http import Conn, request_bytes
from tests.lib.python.secret import Secret, SecretCluster
from tests.lib.python.settings import BINARY


class OneSecret(unittest.TestCase):
    def test_wiped_member_returns_with_only_the_secret(self):
        with SecretCluster(3) as c:
            first, _, last = c.listed
            self.assertEqual(first.run("put", "/a", "1").returncode, 0)
            last.wipe()
            last.start()
            c.wait_ready()
            self.assertEqual(last.get("/a").body, b"1")

    def test_store_is_empty_until_a_client_adds_a_user(self):
        """Each lone node creates root by itself, which is no write."""
        with SecretCluster(3, start=False) as c:
            first, unused, used = c.nodes
            for node in c.nodes:
                node.listing = [node]
                node.start(wait=False)
            c.wait_ready()
            self.assertEqual(first.run("user", "add", "app", "--write", "/app").returncode, 0)
            self.assertEqual(used.run("user", "add", "other", "--write", "/other").returncode, 0)
            for node in c.nodes:
                self.assertEqual(node.stop(), 0)
                node.listing = c.nodes
            first.start(wait=False)
            unused.start(wait=False)
            c.hurry_until(lambda: len((unused.status() or {}).get("members", [])) == 2, "the unused node to join")
            used.start(wait=False)
            c.wait_reason(used, "the files stay in place")

    def test_page_learns_that_a_new_member_needs_the_secret(self):
        with SecretCluster(1) as c:
            r = c.listed[0].get("/", headers={"Accept": "application/vnd.raftexample.cluster+json"})
            self.assertEqual(json.loads(r.body)["protection"], " --secret FILE")

    def test_node_with_another_secret_is_refused(self):
        with SecretCluster(3) as c:
            first, _, last = c.listed
            last.stop()
            last.start(secret=Secret(os.path.join(c.dir, "other")).path)
            for node in (first, last):
                node.wait_said("another secret")

    def test_node_with_fixed_id_joins_with_only_the_secret(self):
        with Cluster(1, start=False) as c:
            secret = Secret(os.path.join(c.dir, "secret"))
            c.flags["secret"] = secret.path
            first = c[1].start()
            second = c.add_node(2)
            second.join, second.urls = False, ["2=" + second.url]
            second.start(join="http://127.0.0.1:%d" % first.port)
            c.tls = secret.context(secret.issue("root"))
            self.assertEqual(second.put("/a", "1").status, 204)

    def test_request_that_waits_for_the_start_keeps_its_certificate(self):
        with Cluster(2, start=False) as c:
            secret = Secret(os.path.join(c.dir, "secret"))
            c.flags["secret"] = secret.path
            root = secret.context(secret.issue("root"))
            for node in c.nodes:
                node.start()
            for node in c.nodes:
                node.wait_said("users and roles enabled")
            for node in c.nodes:
                node.stop()
            with Conn(c[1].start().port, tls=root) as conn:
                conn.send(request_bytes("PUT", "/a", b"1"))
                c[2].start()
                self.assertEqual(conn.response().status, 204)

    def test_etcd_flags_take_the_secret_from_the_variable(self):
        with Cluster(1, start=False) as c:
            secret, node = Secret(os.path.join(c.dir, "secret")), c[1]
            env, peers = {"RAFTEXAMPLE_SECRET": secret.path}, "https://127.0.0.1:%d" % node.peer_port
            clients = "http://127.0.0.1:%d" % node.port
            flags = [
                "--data-dir",
                c.data,
                "--listen-peer-urls",
                peers,
                "--initial-advertise-peer-urls",
                peers,
                "--initial-cluster",
                "default=" + peers,
                "--listen-client-urls",
                clients,
                "--advertise-client-urls",
                clients,
            ]
            node.spawn([BINARY, "etcd", *flags], env=env)
            node.wait(lambda: run("etcd", "health", *flags, env=env).returncode == 0, "the node to be healthy")
            self.assertEqual(node.get("/a").status, 400)
            c.tls = secret.context(secret.issue("root"))
            self.assertEqual(node.put("/a", "1").status, 204)


class SecretFile(unittest.TestCase):
    def setUp(self):
        directory = tempfile.TemporaryDirectory()
        self.addCleanup(directory.cleanup)
        self.dir, self.path = directory.name, os.path.join(directory.name, "cluster.secret")
        self.made = run("secret", self.path)

    def test_command_writes_a_private_file_once(self):
        self.assertIn("--secret FILE", self.made.stdout)
        self.assertEqual(os.stat(self.path).st_mode & 0o777, 0o600)
        with open(self.path) as f:
            line = f.read()
        self.assertRegex(line, r"\A[0-9a-f]{64}\n\Z")
        self.assertNotIn(line.strip(), self.made.stdout + self.made.stderr)

        again = run("secret", self.path)
        self.assertEqual(again.returncode, 1)
        self.assertIn("already exists", again.stderr)
        with open(self.path) as f:
            self.assertEqual(f.read(), line)

    def test_node_refuses_what_contradicts_the_secret(self):
        for flags, why in (
            (["--secret", self.path, "--auto-tls"], "leave out --auto-tls"),
            (["--secret", self.path, "--peer-auto-tls"], "accepts members without the secret"),
            (["--secret", "/dev/stdin"], "cannot come from a pipe"),
        ):
            with self.subTest(flags):
                refused = run(*flags, cwd=self.dir, stdin="")
                self.assertEqual(refused.returncode, 2)
                self.assertIn(why, refused.stderr)
