"""What changes, export, blame and undo select and report, from a cluster and from its
archive alike."""

import base64
import glob
import gzip
import json
import os
import shutil
import subprocess
import threading
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, keys_in, run, start_command
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.proxy import FakeServer, answer_as_member
from tests.lib.python.settings import BINARY, PATIENCE
from tests.lib.python.terminal import answer, shown_on
from tests.lib.python.users import ALL_KEYS, add_user, basic, enable_users, token_of, user_env
from tests.lib.python.waiting import wait_for

LINES = ("Content-Type", "application/x-ndjson")


class AbortedExport(unittest.TestCase):
    def export(self, status):
        """The node aborts a list in its second line, and answers a request for the rest with `status`."""

        def respond(request):
            is_rest = request.headers["X-After"] == '{"key_base64":"L2svYQ=="}' and request.headers["X-Revision"] == "7"
            body = b'{"key":"/k/b"}\n' if is_rest else b'{"key":"/k/a"}\n{"ke'
            fields = [LINES, ("X-Revision", 7), ("Transfer-Encoding", "chunked"), ("Connection", "close")]
            request.begin(status if is_rest else 200, fields)
            request.wfile.write(b"%x\r\n%s\r\n" % (len(body), body) + (b"0\r\n\r\n" if is_rest else b""))

        with FakeServer(respond, keeps_alive=True) as node:
            return run("export", node.url, "/k/")

    def test_continues_at_the_same_revision(self):
        self.assertEqual(keys_in(self.export(200)), ["/k/a", "/k/b"])

    def test_fails_if_the_revision_is_gone(self):
        result = self.export(410)
        self.assertNotEqual(result.returncode, 0)
        self.assertIn("the export is incomplete", result.stderr)


class WithArchive(unittest.TestCase):
    """One member with an archive, and with the authors anna and ben."""

    def setUp(self):
        self.c = c = self.enterContext(Cluster(1, start=False))
        self.archive = os.path.join(c.dir, "archive")
        c.nodes[0].start(archive=self.archive, bcrypt_cost=4)
        c.wait_ready()
        for name in ("anna", "ben"):
            add_user(c[1], name, write=[ALL_KEYS])
        enable_users(c[1])
        self.url = client_url(c[1])
        self.sources = (self.url, self.archive)
        self.undo_sources = ((), ("--from", self.archive))
        self.env = user_env("ben")
        self.put("/first", "1")
        wait_for(lambda: run("export", self.archive).returncode == 0, "a base")

    def put(self, key, value, by="anna"):
        """Set a key with exactly this name, or delete it. Returns the revision."""
        fields = {"key": key} if value is None else {"key": key, "value": value}
        r = self.c[1].http(
            "POST",
            "/v3/kv/" + ("deleterange" if value is None else "put"),
            json.dumps({k: base64.b64encode(v.encode()).decode() for k, v in fields.items()}).encode(),
            headers=basic(by),
        )
        self.revision = int(json.loads(r.body)["header"]["revision"])
        return self.revision

    def wait_archived(self):
        wait_for(lambda: self.c[1].status()["archive"]["revision"] >= self.revision, "the archive")

    def command(self, *args):
        return run(*args, env=self.env)


class Prefixes(WithArchive):
    def test_url_spellings(self):
        """A path stands for all its spellings. Other prefixes are compared byte by byte."""
        spaces = ["/my keys/a", "/my%20keys/b"]
        letters = ["/stra%C3%9Fe/a", "/stra%c3%9fe/b", "/straße/c"]
        keys = sorted([*spaces, *letters, "/my+keys/c", "/a/b", "/a%2Fb", "x y", "x%20y"])
        for key in keys:
            old = self.put(key, "old")
        for key in keys:
            self.put(key, "new")
        self.wait_archived()
        for prefix, expected in (
            ("/my keys/", spaces),
            ("/my%20keys/", spaces),
            ("/straße/", letters),
            ("/stra%C3%9Fe/", letters),
            ("/a%2f", ["/a%2Fb"]),
            ("x%20", ["x%20y"]),
            ("x ", ["x y"]),
        ):
            with self.subTest(prefix):
                for source in self.sources:
                    self.assertEqual(keys_in(self.command("export", source, prefix)), expected)
                    self.assertEqual(
                        keys_in(self.command("changes", source, prefix, "--since", old, "--json")), expected
                    )
                for source in self.undo_sources:
                    self.assertEqual(
                        keys_in(
                            self.command(
                                "undo", self.url, prefix, "--to", old, *source, "--prefix", "--dry-run", "--json"
                            )
                        ),
                        expected,
                    )

    def test_single_keys(self):
        """blame and import --from also accept each spelling."""
        self.put("/my keys/a", "text")
        self.assertRegex(self.command("blame", self.url, "/my%20keys/a").stdout, "anna  1  text\n")
        self.assertIn("no such key", self.command("blame", self.url, "/my%20keys/b").stderr)
        run(
            "import",
            self.url,
            "-",
            "--from",
            "/my%20keys/",
            "--to",
            "/copy/",
            env=self.env,
            stdin=self.command("export", self.url, "/my%20keys/").stdout,
        )
        self.assertEqual(keys_in(self.command("export", self.url, "/copy/")), ["/copy/a"])

    def test_same_lines(self):
        self.put("/a", "1")
        old = self.put("/b", "1")
        for key, value, by in (
            ("/a", "2", "anna"),
            ("/b", None, "anna"),
            ("/c", "3", "anna"),
            ("/d", "4", "anna"),
            ("/d", "5", "ben"),
        ):
            self.put(key, value, by)
        self.wait_archived()
        changes = [self.command("changes", s, "--since", old, "--json").stdout for s in self.sources]
        self.assertEqual(changes[0].count("\n"), 5)
        self.assertEqual(*changes)
        undos = [
            self.command("undo", self.url, "/*", "--to", old, "--by", "anna", "--dry-run", "--json", *s).stdout
            for s in self.undo_sources
        ]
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
        args = ("undo", self.url, prefix, "--to", str(old), "--token", token_of(self.c[1], "ben"), *flags)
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
                (["/*", "--by", "-"], 1, '"-" has not changed these keys'),
                (["/first", "--by", "anna"], 1, "nor has anybody else"),
                (["/first"], 0, "there is nothing to undo"),
                (["/gone/"], 0, "there is nothing to undo"),
                (["/gone/", "--by", "anna"], 0, "there is nothing to undo"),
            ):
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
                (["changes", "/first", "--since", self.old], "no changes in this period"),
                (["changes", "--by", "ana", "--since", self.old], 'their authors are "anna", "ben"'),
            ):
                with self.subTest(words, source=source):
                    r = self.command(words[0], source, *words[1:])
                    self.assertEqual((r.returncode, r.stdout), (0, ""))
                    self.assertIn(text, r.stderr)
            self.assertNotIn("no key", self.command("export", source, "/config/").stderr)


class Periods(WithArchive):
    def setUp(self):
        super().setUp()
        self.put("/p/a", "1")
        self.since = self.put("/p/b", "1")
        self.put("/p/a", "2")
        self.put("/p/b", "2")
        self.last = self.put("/p/c", "2", "ben")
        self.time = self.time_of_change()

        def is_next_second():
            self.put("/tick", "")
            return self.time_of_change() != self.time

        wait_for(is_next_second, "the next second")
        self.time = self.time_of_change()
        self.put("/p/b", "3")
        self.put("/p/d", "3", "ben")
        self.wait_archived()

    def time_of_change(self):
        return json.loads(self.command("changes", self.url, "--since", self.revision - 1, "--json").stdout)["time"]

    def test_until_and_by(self):
        """A revision in --until is the last one of the period, and a time is after it."""
        for source in self.sources:
            for flags, expected in (
                (["--until", self.last], "abc"),
                (["--until", self.time], "abc"),
                (["--by", "ben"], "cd"),
                (["--by", "anna", "--until", self.time], "ab"),
            ):
                with self.subTest(flags, source=source):
                    r = self.command("changes", source, "/p/", "--since", self.since, "--json", *flags)
                    self.assertEqual(keys_in(r), ["/p/" + name for name in expected])

    def test_undo_until(self):
        args = ("undo", self.url, "/p/", "--to", self.since)
        for source in self.undo_sources:
            for until in (self.last, self.time):
                for flags, deleted in (([], 1), (["--by", "anna"], 0)):
                    with self.subTest(flags, source=source, until=until):
                        out = self.command(*args, "--until", until, "--dry-run", *source, *flags).stdout
                        self.assertIn("kept: /p/b was written by anna", out)
                        self.assertIn("1 key would be changed, 0 created and %d deleted" % deleted, out)
            self.assertIn("still to come", self.command(*args, "--until", 9999, "--yes", *source).stderr)
        r = self.command(*args, "--until", self.time, "--yes", "--from", self.archive)
        self.assertIn("the changes of this period in 2 keys are undone", r.stdout)
        pairs = map(json.loads, self.command("export", self.url, "/p/").stdout.splitlines())
        self.assertEqual({p["key"]: p["value"] for p in pairs}, {"/p/a": "1", "/p/b": "3", "/p/d": "3"})

    def test_same_undo_after_it_was_taken_back(self):
        for source in self.undo_sources:
            undo = ("undo", self.url, "/p/", "--to", self.since, "--until", self.last, "--yes", *source)
            for _ in range(2):
                out = self.command(*undo).stdout
                self.assertIn("1 key was changed, 0 created and 1 deleted", out)
                self.assertIn("kept: /p/b was written by anna", out)
                back = self.command("undo", self.url, "/p/", "--to", out.split()[-1], "--yes")
                self.assertIn("1 key was changed, 1 created and 0 deleted", back.stdout)
                self.revision = self.put("/tick", "")
                self.wait_archived()

    def test_until_an_uncertain_time(self):
        """The copy of the archive records that the clock was wrong for all changes."""
        copy = shutil.copytree(self.archive, self.archive + "-copy", ignore=shutil.ignore_patterns("*.part"))
        doubt = {"revision": self.revision, "after": "2001-01-01T00:00:00Z", "until": "2099-01-01T00:00:00Z"}
        for path in glob.glob(copy + "/*/*/changes-*.gz"):
            with gzip.open(path) as f:
                head, lines = json.loads(f.readline()), f.read()
            head = json.dumps({**head, "corrections": [doubt]}, separators=(",", ":"))
            with open(path, "wb") as f:
                f.write(gzip.compress(head.encode() + b"\n") + gzip.compress(lines))
        for words in (["changes", copy, "--since"], ["undo", self.url, "/p/", "--yes", "--from", copy, "--to"]):
            r = self.command(*words, self.since, "--until", self.time)
            self.assertEqual((r.returncode, r.stdout), (1, ""))
            self.assertIn("give a revision instead of a time", r.stderr)

    def test_usage_errors(self):
        for words, text in (
            (["changes", self.archive, "--follow"], "needs the URL of a running cluster"),
            (["changes", self.url, "--follow", "--until", "1m"], "--follow has no end"),
            (["changes", self.url, "--until", "1h"], "--until 1h is before --since 10m"),
            (["changes", self.archive, "--since", 5, "--until", 4], "--until 4 is before --since 5"),
            (["changes", self.url, "--until", "10m\r\nX: y"], "--until"),
            (["changes", self.url, "--since", "yesterday"], "--since"),
            (["undo", self.url, "/*", "--to", "1m", "--until", "2m", "--yes"], "is before --to 1m"),
        ):
            with self.subTest(words):
                r = self.command(*words)
                self.assertEqual((r.returncode, r.stdout), (2, ""))
                self.assertIn(text, r.stderr)


class Output(WithArchive):
    def in_terminal(self, *args, **env):
        return shown_on("stdout", *args, env={**self.env, "NO_COLOR": "", **env})

    def test_colour(self):
        old = self.put("/a", "x\ny\n")
        self.put("/a", "x\nz\n")
        self.put("/first", None)
        self.wait_archived()
        for source in self.sources:
            args = ("changes", source, "--since", old)
            out = self.in_terminal(*args)
            self.assertIn("      x\r\n\033[31m    - y\033[m\r\n\033[32m    + z\033[m\r\n\033[31m2", out)
            for plain in (
                self.in_terminal(*args, NO_COLOR="1"),
                self.in_terminal(*args, TERM="dumb"),
                self.in_terminal(*args, "--json"),
                self.command(*args).stdout,
            ):
                self.assertIn("/first", plain)
                self.assertNotIn("\033", plain)

    def test_blame_as_json(self):
        first = self.put("/a", "x\ny\n")
        second = self.put("/a", 'x\n"z"\n', "ben")
        lines = map(json.loads, self.command("blame", self.url, "/a", "--json").stdout.splitlines())
        self.assertEqual(
            [(line["line"], line["text"], line["by"], line["revision"], "time" in line) for line in lines],
            [(1, "x", "anna", first, True), (2, '"z"', "ben", second, True)],
        )


class Follow(unittest.TestCase):
    def with_script(self, responses, *flags):
        """The member sends prepared responses: a revision, the revisions of its changes, and
        whether the response breaks off."""

        def respond(request):
            if request.command != "GET":
                request.reply(501)
            elif not responses:
                answer_as_member(request, 410, "the history does not go back to this moment\n")
            else:
                revision, changes, breaks_off = responses.pop(0)
                body = "".join('{"revision":%d,"key":"/%s","value":""}\n' % change for change in changes)
                request.begin(200, [LINES, ("X-Revision", revision), ("Content-Length", len(body) + breaks_off)])
                request.wfile.write(body.encode())

        with FakeServer(respond) as member:
            r = run("changes", member.url, "--since", 1, "--json", *flags)
        return r, "".join(json.loads(line)["key"] for line in r.stdout.splitlines())

    def test_response_breaks_off(self):
        """Each change is printed once. Changes that are no longer stored end the command."""
        changes = [(3, "b"), (3, "c"), (4, "d")]
        r, keys = self.with_script(
            [
                (2, [(2, "a")], False),
                (4, changes[:2], True),
                (4, changes[:1], True),
                (4, changes, False),
                (5, [(5, "e")], False),
            ],
            "--follow",
        )
        self.assertEqual((keys, r.returncode), ("/a/b/c/d/e", 1))
        self.assertIn("does not go back", r.stderr)

    def test_cluster_is_replaced(self):
        self.check_replaced_cluster(sees_outage=True)

    def test_cluster_is_replaced_between_two_requests(self):
        self.check_replaced_cluster(sees_outage=False)

    def check_replaced_cluster(self, sees_outage):
        """Its revisions have the same numbers, but belong to other changes."""
        with Cluster(1) as c:
            c.wait_level(3)
            c[1].put("/old", b"")
            follow = Process(c.dir + "/follow.log").spawn([BINARY, "changes", client_url(c[1]), "--follow"])
            self.addCleanup(follow.kill)
            follow.wait_said("/old")
            if sees_outage:
                c[1].stop()
                follow.wait_said("waiting for the cluster")
                follow.pause()
            else:
                follow.pause()
                c[1].stop()
            shutil.rmtree(c.data)
            c[1].start()
            for _ in range(3):
                c[1].put("/new", b"")
            follow.resume()
            self.assertEqual(follow.wait_exit(), 1)
            self.assertTrue(follow.said("another cluster"))
            self.assertFalse(follow.said("/new"))

    def test_member_fails(self):
        """The command continues at the next URL, and ends when its reader does."""
        with Cluster(3) as c:
            first, second = c.followers()
            second.put("/k/0", b"")
            with start_command(
                "changes",
                client_url(first) + "," + client_url(second),
                "/k/",
                "--follow",
                "--json",
                text=False,
                stderr=subprocess.DEVNULL,
            ) as p:
                limit = threading.Timer(60 * PATIENCE, p.kill)
                limit.start()
                self.addCleanup(limit.cancel)
                for i in range(4):
                    self.assertEqual(json.loads(p.stdout.readline())["key"], "/k/%d" % i)
                    if i == 1:
                        first.kill()
                    if i == 3:
                        p.stdout.close()
                    second.put("/other", b"")
                    second.put("/k/%d" % (i + 1), b"")
                self.assertEqual(p.wait(), 0)
