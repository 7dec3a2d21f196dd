"""A cluster that is restored with another secret records that secret by itself. This must not affect a
later restore of the original from the same archive."""

import os
import re
import tempfile
import unittest

from tests.lib.python.commands import run
from tests.lib.python.raw_http import http
from tests.lib.python.secret import Secret, SecretCluster
from tests.lib.python.waiting import wait_for

RECORDS_SECRET = "the cluster trusts only"


class OtherSecret(unittest.TestCase):
    def setUp(self):
        self.archive = self.enterContext(tempfile.TemporaryDirectory())
        self.c = self.enterContext(SecretCluster(1, {"archive": self.archive}))
        self.node = self.c.listed[0]
        self.node.wait_said(RECORDS_SECRET)
        self.command("user", "add", "shop", "--write", "/k")
        (self.folder,) = (os.path.join(self.archive, name) for name in os.listdir(self.archive))

    def command(self, *words):
        done = self.node.run(*words)
        self.assertEqual(done.returncode, 0, done)
        return done.stdout.decode()

    def lose(self, node):
        wait_for(lambda: node.status()["archive"]["ok"], "a complete archive")
        self.assertEqual(node.stop(), 0)
        node.wipe()

    def use(self, secret):
        self.c.flags["secret"] = secret.path
        self.c.tls, self.c.node_tls = (secret.context(secret.issue(kind)) for kind in ("root", "node"))

    def restore(self, cluster, *words):
        run("restore", *words, *cluster.listed[0].command()[1:], status=0)
        cluster.start()

    def check_original_comes_back(self, value):
        self.restore(self.c, self.folder)
        reply = http(self.node.port, "GET", "/k", tls=self.c.secret.context(self.c.dir + "/shop.pem"))
        self.assertEqual((reply.status, reply.body), (200, value))

    def test_earlier_state_does_not_replace_the_original(self):
        at = re.search(r"revision (\d+)", self.command("put", "/k", "old"))[1]
        self.command("put", "/k", "new")
        self.lose(self.node)
        self.use(Secret(self.c.dir + "/new-secret"))
        self.restore(self.c, self.archive, "--at", at)
        self.node.wait_said(RECORDS_SECRET)
        self.lose(self.node)
        self.assertIn("several timelines", run("export", self.archive, "/k", status=1).stderr)
        self.use(self.c.secret)
        self.check_original_comes_back(b"new")

    def test_staging_cluster_ends_no_login_of_production(self):
        self.command("put", "/k", "old")
        wait_for(lambda: "old" in run("export", self.archive, "/k", status=None).stdout, "the archive to have the key")
        with SecretCluster(1, {"archive": self.archive, "cluster_name": "staging"}, start=False) as staging:
            self.restore(staging, self.archive)
            node = staging.listed[0]
            node.wait_said(RECORDS_SECRET)
            node.put("/k", "staging")
            self.lose(node)
        self.command("put", "/k", "new")
        self.lose(self.node)
        self.check_original_comes_back(b"new")
