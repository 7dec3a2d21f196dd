"""What changes, export, blame and undo select and report, from a cluster and from its
archive alike."""

import base64
import hashlib
import json
import os
import subprocess
import unittest

from cluster import BINARY, PATIENCE, Cluster, free_port, wait_for
from test_commands import client_url
from test_history import answer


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

    def test_single_keys(self):
        """blame and import --from also accept each spelling."""
        self.put("/my keys/a", "text")
        self.assertRegex(self.command("blame", self.url, "/my%20keys/a").stdout, "anna  1  text\n")
        self.assertIn("no such key", self.command("blame", self.url, "/my%20keys/b").stderr)
        run("import", self.url, "-", "--from", "/my%20keys/", "--to", "/copy/", env=self.env,
            input=self.command("export", self.url, "/my%20keys/").stdout)
        self.assertEqual(keys_in(self.command("export", self.url, "/copy/")), ["/copy/a"])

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


class Undo(WithArchive):
    def test_counts(self):
        """The dry run, the question and the result state how many keys are changed, created
        and deleted, also for keys that are not among the 50 shown."""
        for source in self.undo_sources:
            for by in ((), ("--by", "anna")):
                with self.subTest(source=source, by=by):
                    self.check_counts("/%d-%d/" % (len(source), len(by)), *source, *by)

    def check_counts(self, prefix, *flags):
        changed, created = ["%sa%d" % (prefix, i) for i in range(51)], [prefix + "y1", prefix + "y2"]
        for key in changed + created:
            old = self.put(key, "old")
        for key in changed + [prefix + "z%d" % i for i in range(3)]:
            self.put(key, "new")
        for key in created:
            self.put(key, None)
        self.wait_archived()
        args = ("undo", self.url, prefix, "--to", str(old), "--token", "ben", *flags)
        counts = "51 keys %s changed, 2 created and 3 deleted"
        self.assertIn(counts % "would be", run(*args, "--dry-run").stdout)
        as_json = run(*args, "--dry-run", "--json")
        self.assertEqual(len(keys_in(as_json)), 56)
        self.assertIn(counts % "would be", as_json.stderr)
        out = answer("y\n", None, *args)
        self.assertRegex(out, counts % "will be" + r": .* 56 keys.*\? \[y/N\]")
        self.assertIn(counts % "were", out)
        self.assertEqual(keys_in(self.command("export", self.url, prefix)), sorted(changed + created))

    def test_list_of_urls(self):
        old = self.put("/a", "old")
        urls = "http://127.0.0.1:%d,%s" % (free_port(), self.url)
        for source in self.undo_sources:
            self.put("/a", "new")
            self.wait_archived()
            r = self.command("undo", urls, "/a", "--to", old, "--yes", *source)
            self.assertIn("1 key was changed, 0 created and 0 deleted", r.stdout, r.stderr)


class Typos(WithArchive):
    def setUp(self):
        super().setUp()
        self.old = self.put("/config/a", "1")
        self.put("/config/a", "2")
        self.put("/config/b", "2", "ben")
        self.put("/gone/a", "1")
        self.put("/gone/a", None)
        self.wait_archived()

    def test_undo(self):
        """An undo that selects nothing fails, unless its prefix and its author exist."""
        for source in self.undo_sources:
            for words, status, text in (
                    (["/confg/"], 1, "no key begins with /confg/"),
                    (["config/"], 1, "use /config/"),
                    (["/confg/", "--by", "anna"], 1, "no key begins with /confg/"),
                    (["/config/", "--by", "ana"], 1, 'their authors are "anna", "ben"\n'),
                    (["/", "--by", "-"], 1, '"-" has not changed these keys'),
                    (["/first", "--by", "anna"], 1, "nor has anybody else"),
                    (["/first"], 0, "there is nothing to undo"),
                    (["/gone/"], 0, "there is nothing to undo"),
                    (["/gone/", "--by", "anna"], 0, "there is nothing to undo")):
                for mode in (["--dry-run"], ["--yes"], ["--yes", "--json"]):
                    with self.subTest(words, source=source, mode=mode):
                        r = self.command("undo", self.url, *words, "--to", self.old, *source, *mode)
                        self.assertEqual(r.returncode, status, r)
                        self.assertIn(text, r.stdout + r.stderr)

    def test_lists(self):
        """An empty list is explained on stderr. The status stays 0 for scripts."""
        for source in self.sources:
            for words, text in (
                    (["export", "/confg/"], "no key begins with /confg/"),
                    (["export", "config/"], "use /config/"),
                    (["changes", "/confg/", "--since", self.old], "no key begins with /confg/"),
                    (["changes", "/first", "--since", self.old], "no changes in this period")):
                with self.subTest(words, source=source):
                    r = self.command(words[0], source, *words[1:])
                    self.assertEqual((r.returncode, r.stdout), (0, ""))
                    self.assertIn(text, r.stderr)
            self.assertNotIn("no key", self.command("export", source, "/config/").stderr)


if __name__ == "__main__":
    unittest.main()
