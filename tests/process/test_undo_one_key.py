"""A key is not a prefix: undo --exact leaves longer keys alone, and undo without it does not guess.
The node has TLS, and the commands have a user for only one prefix."""

import json
import os
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, keys_in, run
from tests.lib.python.terminal import answer
from tests.lib.python.users import add_user, basic, enable_users, token_of

REFUSAL = "may or may not include %s/teapot"


class OneKey(unittest.TestCase):
    """The tests share a node, and each has its own folder."""

    @classmethod
    def setUpClass(cls):
        c = cls.enterClassContext(Cluster(1, start=False, certs="certs"))
        cls.archive = os.path.join(c.dir, "archive")
        cls.backup = os.path.join(c.dir, "backup")
        c.nodes[0].start(archive=cls.archive, bcrypt_cost=4, auth_token_ttl="1h")
        c.wait_ready()
        add_user(c[1], "shop", write=["/shop/"])
        enable_users(c[1])
        cls.shop, cls.root = (token_of(c[1], name) for name in ("shop", "root"))
        cls.node = c[1]
        cls.url = client_url(c[1])
        cls.ca = c.certs + "/ca.pem"
        cls.env = {"RAFTEXAMPLE_TOKEN": cls.shop, "RAFTEXAMPLE_CACERT": cls.ca}

    def setUp(self):
        self.folder = "/shop/" + self._testMethodName
        self.tea = self.folder + "/tea"

    def command(self, name, *args, status=0):
        return run(name, self.url, *args, status=status, env=self.env)

    def put(self, name, value):
        """Write a key of the test's folder, and return the revision."""
        return self.command("put", self.folder + name, value).stdout.split()[-1]

    def values(self):
        lines = map(json.loads, self.command("export", self.folder + "/").stdout.splitlines())
        return {line["key"].removeprefix(self.folder): line["value"] for line in lines}

    def spoil_tea(self):
        """Write a good and then a wrong price. Returns the flags for each way back."""
        good = self.put("/tea", "9.90")
        backup = self.backup + good
        self.command("backup", backup, "--token", self.root)
        self.put("/teapot", "24.00")
        self.put("/tea", "0.00")
        return (
            ("--to", good),
            ("--to", good, "--by", "shop"),
            ("--from", backup),
            ("--to", good, "--from", self.archive),
        )

    def test_each_source(self):
        for source in self.spoil_tea():
            with self.subTest(source):
                self.put("/tea", "0.00")
                undo = ("undo", self.tea, *source)
                for mode in "--dry-run", "--yes":
                    self.assertIn(REFUSAL % self.folder, self.command(*undo, mode, status=1).stderr)
                self.assertIn("the name is empty", self.command("undo", "", *source, "--yes", status=2).stderr)
                self.assertEqual(self.values(), {"/tea": "0.00", "/teapot": "24.00"})
                both = self.command(*undo, "--prefix", "--dry-run", "--json")
                self.assertEqual(keys_in(both), [self.tea, self.tea + "pot"])
                done = self.command(*undo, "--exact", "--yes")
                self.assertIn("undo with --exact --to", done.stdout)
                self.assertEqual(self.values(), {"/tea": "9.90", "/teapot": "24.00"})

    def test_command_for_each_meaning(self):
        cluster, *_ = self.spoil_tea()
        self.put("/tea/green", "5.00")
        said = self.command("undo", self.tea, *cluster, "--yes", status=1).stderr
        lines = [line for line in said.splitlines() if line.startswith("  ")]
        results = (
            {"/tea": "9.90", "/tea/green": "5.00", "/teapot": "24.00"},
            {"/tea": "0.00", "/teapot": "24.00"},
            {"/tea": "9.90"},
        )
        for line, left in zip(lines, results, strict=True):
            self.put("/teapot", "24.00")
            self.put("/tea/green", "5.00")
            self.put("/tea", "0.00")
            run("-c", line, program="bash", status=0, env=self.env)
            self.assertEqual(self.values(), left)

    def test_refusal_replaces_the_question(self):
        cluster, *_ = self.spoil_tea()
        said = answer("n\n", None, "undo", self.url, self.tea, *cluster, "--token", self.shop, "--cacert", self.ca)
        self.assertIn(REFUSAL % self.folder, said)
        self.assertNotIn("[y/N]", said)
        self.assertIn("--token TOKEN ", said)

    def test_name_covers_its_key_and_its_folder(self):
        before = self.put("/first", "1")
        with_pot = self.put("/teapot", "24.00")
        self.put("/tea", "9.90")
        self.put("/tea/green", "5.00")
        self.command("undo", self.folder + "/te", "--to", before, "--yes", status=1)
        self.command("undo", self.tea, "--to", with_pot, "--yes")
        self.assertEqual(self.values(), {"/first": "1", "/teapot": "24.00"})

    def test_over_http(self):
        def undo(path, **more):
            fields = {**basic("shop"), "X-Undo-To": good, **more}
            return self.node.http("POST", path, headers=fields).status

        good = self.put("/tea", "9.90")
        self.put("/teapot", "24.00")
        self.put("/tea", "0.00")
        self.assertEqual(undo(self.tea), 409)
        self.assertEqual(undo("/", **{"X-Prefix": json.dumps({"key": self.tea}), "X-Longer-Names": "false"}), 409)
        self.assertEqual(self.values(), {"/tea": "0.00", "/teapot": "24.00"})
        self.assertEqual(undo(self.tea, **{"X-Longer-Names": "true"}), 200)
        self.assertEqual(self.values(), {"/tea": "9.90"})

    def test_name_is_taken_literally(self):
        names = ("/a b", "/a%20b", "/q?r s", "/e#f", "/", "/d\n")
        old = self.put("/first", "1")
        for name in names:
            line = json.dumps({"key": self.folder + name, "value": "new"})
            self.assertEqual(run("import", self.url, "-", stdin=line + "\n", env=self.env).returncode, 0)
        for name in names:
            undo = self.command("undo", self.folder + name, "--exact", "--to", old, "--yes", "--json")
            self.assertEqual(keys_in(undo), [self.folder + name])

    def test_name_that_is_no_key(self):
        for source in self.spoil_tea():
            with self.subTest(source):
                r = self.command("undo", self.folder + "/te", "--exact", *source, "--yes", status=1)
                self.assertIn("there is no key", r.stderr)
        everything = ("--exact", "--to", "1", "--yes", "--token", self.root)
        self.assertIn("there is no key /:", self.command("undo", "/", *everything, status=1).stderr)
        self.command("undo", "", *everything, status=2)
        self.assertEqual(self.values(), {"/tea": "0.00", "/teapot": "24.00"})
