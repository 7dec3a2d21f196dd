"""Requests that could mean several things are refused, and each meaning stays within reach."""

import json
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, run


class NoGuessing(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        c = cls.enterClassContext(Cluster(1))
        c.wait_ready()
        cls.node = c[1]
        cls.url = client_url(c[1])

    def command(self, name, *args, status=0, **more):
        return run(name, self.url, *args, status=status, **more)

    def test_empty_input(self):
        self.command("put", "/a", "precious")
        for words in (), ("-",), ("--ttl", "1h"):
            self.assertIn("the input is empty", self.command("put", "/a", *words, stdin="", status=1).stderr)
        self.assertEqual(self.node.get("/a").body, b"precious")
        self.command("put", "/a", "")
        self.assertEqual(self.node.get("/a").body, b"")

    def test_url_with_an_empty_name(self):
        now = self.command("put", "/b", "1").stdout.split()[-1]
        r = run("undo", self.url + "/", "--to", now, "--yes")
        self.assertEqual(r.returncode, 2, r)
        self.assertIn("the name is empty", r.stderr)
        self.assertEqual(run("undo", self.url + "/", "/", "--to", now, "--dry-run").returncode, 0)

    def test_pages_win_over_keys(self):
        for path in (
            "/health",
            "/health?serializable=true",
            "/livez",
            "/readyz",
            "/readyz/non_learner",
            "/metrics",
            "/version",
            "/debug/vars",
            "/times",
        ):
            with self.subTest(path):
                self.assertEqual(self.node.put(path, "a value").status, 405)
                self.command("put", path, "a value")
                page = self.node.get(path)
                self.assertEqual(page.status, 200)
                self.assertNotEqual(page.body, b"a value")
                self.assertEqual(self.command("get", path).stdout, "a value")
                self.command("del", path)

    def test_key_with_the_name_of_an_option(self):
        key = "/lock?a=1&ttl=10"
        refusal = self.node.put(key, "v")
        self.assertEqual(refusal.status, 400)
        self.assertIn(b"X-TTL", refusal.body)
        self.assertIn(b"X-TTL", self.node.get(key).body)
        self.command("put", key, "v")
        self.assertEqual(self.node.http("DELETE", key).status, 400)
        self.assertEqual(self.node.get(key).body, b"v")
        self.command("del", key)

    def test_key_or_member(self):
        self.command("put", "/4711", "ticket")
        self.addCleanup(self.command, "del", "/4711")
        refusal = self.node.http("DELETE", "/3")
        self.assertEqual(refusal.status, 409)
        self.assertIn(b"raftexample del URL /3", refusal.body)
        self.assertIn(b"raftexample member remove URL 3", refusal.body)
        self.assertNotIn(b"4711", refusal.body)
        self.assertEqual(self.node.http("DELETE", "/3", headers={"X-Member": "true"}).status, 404)

    def test_short_history(self):
        for value in "123":
            oldest = self.command("put", "/config/old", value).stdout.split()[-1]
        self.assertEqual(self.node.http("POST", "/v3/kv/compaction", '{"revision":%s}' % oldest).status, 200)
        self.command("put", "/config/new", "1")
        # A script that polls with a revision must learn that it has missed changes.
        for since, status in ("2h", 0), ("1", 1):
            r = self.command("changes", "/config/", "--since", since, "--json", status=status)
            self.assertEqual(json.loads(r.stdout)["key"], "/config/new")
            self.assertIn("begins after revision " + oldest, r.stderr)
