"""What changes, export, blame and undo select and report, from a cluster and from its
archive alike."""

import base64
import hashlib
import json
import os
import subprocess
import unittest

from cluster import BINARY, PATIENCE, Cluster, wait_for
from test_commands import client_url


def run(*args, **kw):
    """Run a command, and return its exit status and both of its outputs."""
    return subprocess.run([BINARY, *map(str, args)], capture_output=True, text=True, check=False,
                          timeout=60 * PATIENCE, **{"input": "", **kw})


def keys_in(result):
    assert result.returncode == 0, result
    return [json.loads(line)["key"] for line in result.stdout.splitlines()]


class WithArchive(unittest.TestCase):
    """One member with an archive, and with the authors anna and ben."""

    def setUp(self):
        self.c = c = Cluster(1, start=False)
        self.addCleanup(c.__exit__, None, None, None)
        tokens = os.path.join(c.dir, "tokens")
        with open(tokens, "w", encoding="utf-8") as f:
            for name in ("anna", "ben"):
                f.write("%s:%s read,write\n" % (name, hashlib.sha256(name.encode()).hexdigest()))
        self.archive = os.path.join(c.dir, "archive")
        c.nodes[0].start(tokens=tokens, archive=self.archive)
        c.wait_ready()
        self.url = client_url(c[1])
        self.sources = (self.url, self.archive)
        self.undo_sources = ((), ("--from", self.archive))
        self.env = dict(os.environ, RAFTEXAMPLE_TOKEN="ben")
        self.put("/first", "1")
        wait_for(lambda: run("export", self.archive).returncode == 0, "a base")

    def put(self, key, value, by="anna"):
        """Set a key with exactly this name, or delete it. Returns the revision."""
        fields = {"key": key} if value is None else {"key": key, "value": value}
        r = self.c[1].http(
            "POST", "/v3/kv/" + ("deleterange" if value is None else "put"),
            json.dumps({k: base64.b64encode(v.encode()).decode() for k, v in fields.items()}).encode(),
            headers={"Authorization": "Bearer " + by})
        self.revision = int(json.loads(r.body)["header"]["revision"])
        return self.revision

    def wait_archived(self):
        wait_for(lambda: self.c[1].status()["archive"]["revision"] >= self.revision, "the archive")

    def command(self, *args):
        return run(*args, env=self.env)


class Prefixes(WithArchive):
    def test_spellings(self):
        """A path stands for all its spellings. Other prefixes are compared byte by byte."""
        spaces = ["/my keys/a", "/my%20keys/b"]
        letters = ["/stra%C3%9Fe/a", "/stra%c3%9fe/b", "/straße/c"]
        keys = sorted([*spaces, *letters, "/my+keys/c", "/a/b", "/a%2Fb", "x y", "x%20y"])
        for key in keys:
            old = self.put(key, "old")
        for key in keys:
            self.put(key, "new")
        self.wait_archived()
        for prefix, expected in (("/my keys/", spaces), ("/my%20keys/", spaces),
                                 ("/straße/", letters), ("/stra%C3%9Fe/", letters),
                                 ("/a%2f", ["/a%2Fb"]), ("x%20", ["x%20y"]), ("x ", ["x y"])):
            with self.subTest(prefix):
                for source in self.sources:
                    self.assertEqual(keys_in(self.command("export", source, prefix)), expected)
                    self.assertEqual(keys_in(self.command("changes", source, prefix, "--since", old,
                                                          "--json")), expected)
                for source in self.undo_sources:
                    self.assertEqual(keys_in(self.command("undo", self.url, prefix, "--to", old, *source,
                                                          "--dry-run", "--json")), expected)

    def test_same_lines(self):
        self.put("/a", "1")
        old = self.put("/b", "1")
        for key, value, by in (("/a", "2", "anna"), ("/b", None, "anna"), ("/c", "3", "anna"),
                               ("/d", "4", "anna"), ("/d", "5", "ben")):
            self.put(key, value, by)
        self.wait_archived()
        changes = [self.command("changes", s, "--since", old, "--json").stdout for s in self.sources]
        self.assertEqual(changes[0].count("\n"), 5)
        self.assertEqual(*changes)
        undos = [self.command("undo", self.url, "/", "--to", old, "--by", "anna", "--dry-run", "--json",
                              *s).stdout for s in self.undo_sources]
        self.assertEqual(undos[0].count("\n"), 4)
        self.assertEqual(*undos)


if __name__ == "__main__":
    unittest.main()
