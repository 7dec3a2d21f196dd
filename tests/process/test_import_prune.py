"""raftexample import keeps a folder equal to a file: it skips unchanged keys, and --prune
deletes the keys that the file lacks. The tests compare the keys and the revision of a real
node before and after the command."""

import json
import os
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.folders import write_files
from tests.lib.python.importing import TTL, WithFolder, as_lines, lines_of, undo, undo_commands
from tests.lib.python.keys import b64, revision_of
from tests.lib.python.terminal import answer
from tests.lib.python.users import add_user, enable_users, user_env


class Unchanged(WithFolder):
    def exported(self):
        return {p["key"]: p for p in map(json.loads, run("export", self.url).stdout.splitlines())}

    def test_ten_thousand_keys_make_no_revision(self):
        pairs = {"/app/%d" % i: str(i) for i in range(10000)}
        self.fill(pairs)
        before = revision_of(self.node)
        for text, flags in ((lines_of(pairs), ["--yes"]), (run("export", self.url).stdout, [])):
            r = self.load(text, *flags)
            self.assertEqual(r.stdout, "10000 keys are set\n")
            self.assertIn("0 keys have changed, and 10000 were already up to date", r.stderr)
        r = self.prune(pairs, "/app/")
        self.assertEqual(r.stdout, "10000 keys are set\n0 keys are deleted\n")
        self.assertEqual(undo_commands(r.stderr), [])
        self.assertEqual(revision_of(self.node), before)

    def test_only_changes_and_ttls_are_written(self):
        self.fill({"/same": "1", "/empty": "", "/other": "0", "/gains": "1"})
        self.node.put("/keeps", b"1", headers=TTL)
        text = lines_of({"/same": "1", "/other": "1", "/empty": "", "/new": ""})
        text += as_lines({"key": key, "value": "1", "ttl": 3600} for key in ("/gains", "/keeps"))
        self.assertIn("left alone, because it has a lease: /keeps\n", self.load(text, "--dry-run").stderr)
        self.assertEqual(self.load(text).stdout, "6 keys are set\n")
        now = self.exported()
        self.assertEqual(
            {key: (p["version"], "ttl" in p) for key, p in now.items()},
            {
                "/same": (1, False),
                "/empty": (1, False),
                "/new": (1, False),
                "/other": (2, False),
                "/gains": (2, True),
                "/keeps": (1, True),
            },
        )

    def test_key_keeps_its_lease(self):
        self.node.put("/lock", b"me", headers=TTL)
        for value in ("me", "other"):
            for flag in ("--yes", "--dry-run"):
                self.check_refused(lines_of({"/a": "1", "/lock": value}), "/lock would lose its lease", flag)
        self.check_refused(as_lines([{"key": "/lock", "value": "other", "ttl": 5}]), "/lock would lose its lease")
        before = self.exported()["/lock"]
        self.assertIn("because they have a lease: 1", self.load(as_lines([{**before, "value": "earlier"}])).stdout)
        self.assertEqual(self.exported()["/lock"]["revision"], before["revision"])
        self.load(lines_of({"/lock": "other"}), "--missing")
        self.assertIn("ttl", self.exported()["/lock"])

    def test_last_line_of_a_key_wins(self):
        self.fill({"/a": "last"})
        self.load(lines_of({"/a": "first"}) + lines_of({"/a": "last"}))
        self.assertEqual(self.pairs(), {"/a": "last"})


class Prune(WithFolder):
    def test_dry_run_deletion_and_undo(self):
        """There are more keys than --max-txn-ops allows."""
        old = {"/app/%04d" % i: "old" for i in range(1300)}
        outside = {"/app": "1", "/application": "1", "/app0": "1"}
        new = {"/app/0001": "old", "/app/1200": "new", "/app/more": "new"}
        self.fill({**old, **outside})
        before = revision_of(self.node)
        plan = self.prune(new, "/app/", "--dry-run").stdout.splitlines()
        self.assertEqual(
            [line for line in plan if line.startswith("delete: ")], ["delete: " + key for key in old if key not in new]
        )
        self.assertEqual(plan[-1], "1298 keys would be deleted")
        self.check_refused(lines_of(new), "--yes to delete 1298 keys below /app/", "--prune", "/app/")
        self.assertEqual(revision_of(self.node), before)

        r = self.prune(new, "/app/", "--yes")
        self.assertEqual(r.stdout, "3 keys are set\n1298 keys are deleted\n")
        self.assertEqual(self.pairs(), {**new, **outside})
        self.assertEqual(len(undo_commands(r.stderr)), 1)
        self.node.put("/app/later", b"1")
        undo(r.stderr)
        self.assertEqual(self.pairs(), {**old, **outside, "/app/later": "1"})

    def test_wrong_files(self):
        self.fill({"/app/a": "1", "/app/b": "1"})
        good = lines_of({"/app/a": "2"})
        limited = json.dumps(
            {"header": {}, "more": True, "kvs": [{"key": b64(b"/app/a"), "mod_revision": 2, "value": b64(b"2")}]}
        )
        for text, reason in (
            ("", "the file is empty"),
            ("\n", "the file is empty"),
            ("[]", "the file is empty"),
            (lines_of({"/other/a": "1"}), "no key below /app/"),
            (good + good[:-5], "line 2"),
            (good + '{"key":"/app/b"}', "line 2"),
            (limited, "needs a complete file"),
        ):
            for flag in ("--yes", "--dry-run"):
                with self.subTest(text, flag=flag):
                    self.check_refused(text, reason, "--prune", "/app/", flag)
        self.assertIn("the file is empty", run("import", self.url, "-", "--prune", "/app/", "--yes").stderr)
        self.load(good, "--prune", "", "--yes", status=2)
        self.assertIn("only once", self.load(good, "--prune", "/app/", "--prune", "/b/", "--yes", status=2).stderr)
        names = json.dumps({"header": {}, "kvs": [{"key": b64(b"/app/a"), "mod_revision": 2}]})
        self.check_refused(names, "--keys-only", "--prune", "/app/", "--yes")

    def test_slash_alone(self):
        self.fill({"/a": "1", "/b": "1"})
        self.assertIn("--prune '/*'", self.prune({"/a": "1"}, "/", "--yes", status=2).stderr)
        self.assertEqual(self.pairs(), {"/a": "1", "/b": "1"})
        self.prune({"/a": "1"}, "/*", "--yes")
        self.assertEqual(self.pairs(), {"/a": "1"})

    def test_failed_write_deletes_nothing(self):
        self.fill({"/app/old": "1"})
        self.check_refused(lines_of({"/app/big": "x" * 5000000}), "--max-value-size", "--prune", "/app/", "--yes")

    def test_prefix_without_a_slash(self):
        self.fill({"/app/a": "1", "/app/b": "1", "app.a": "1", "app.b": "1"})
        self.prune({"/app/a": "1"}, "/app", "--yes")
        self.prune({"app.a": "1"}, "app.", "--yes")
        self.assertEqual(self.pairs(), {"/app/a": "1", "app.a": "1"})
        self.fill({"/application": "1"})
        for key in ("/app/a", "/app"):
            self.check_refused(lines_of({key: "2"}), "would also delete /application", "--prune", "/app", "--yes")

    def test_renamed_and_missing_keys(self):
        self.fill({"/a/x": "source", "/b/x": "mine", "/b/old": "1"})
        pairs = {"/a/x": "1", "/a/y": "1"}
        rename = ("--from", "/a/", "--to", "/b/", "--yes")
        self.check_refused(lines_of(pairs), "applies to the names after --to", "--prune", "/a/", *rename)
        self.prune(pairs, "/b/", "--missing", *rename)
        self.assertEqual(self.pairs(), {"/a/x": "source", "/b/x": "mine", "/b/y": "1"})

    def test_url_spellings(self):
        old = {"/ö 5%/a": "1", "/%C3%B6%205%25/a": "1", "/ö 5%25/b": "1", "/ö 6/a": "1"}
        for prefix in ("/ö 5%/", "/ö 5%", "/%C3%B6%205%25/"):
            with self.subTest(prefix):
                self.fill(old)
                r = self.prune({"/ö 5%/a": "1"}, prefix, "--yes")
                self.assertIn("2 keys are deleted", r.stdout)
                self.assertEqual(self.pairs(), {"/ö 5%/a": "1", "/ö 6/a": "1"})
                undo(r.stderr)
                self.assertEqual(self.pairs(), old)

    def test_undo_of_a_prefix_that_is_no_path(self):
        for prefix in ("/q?a b/", "-app/", "/a#b/"):
            with self.subTest(prefix):
                self.fill({prefix + "a": "1", prefix + "b": "1"})
                old = self.pairs()
                r = self.load(lines_of({prefix + "a": "2"}), "--prune=" + prefix, "--yes")
                self.assertNotIn(prefix + "b", self.pairs())
                undo(r.stderr)
                self.assertEqual(self.pairs(), old)

    def test_locks_stay(self):
        self.fill({"/app/old": "1"})
        self.node.put("/app/lock", b"me", headers=TTL)
        for flag in ("--dry-run", "--yes"):
            self.assertIn("because they have a TTL: 1", self.prune({"/app/a": "1"}, "/app/", flag).stdout)
        self.assertEqual(self.pairs(), {"/app/a": "1", "/app/lock": "me"})

    def test_question(self):
        """One question covers newer values and deletions."""
        self.fill({"/app/a": "exported"})
        self.save(run("export", self.url).stdout)
        for key in "abcd":
            self.node.put("/app/" + key, b"1")
        args = ("import", self.url, self.path, "--prune", "/app/")
        before = revision_of(self.node)
        out = answer("n\n", None, *args)
        self.assertIn("delete: /app/b\n", out)
        self.assertIn("written after the export, and delete 3 keys below /app/", out)
        self.assertEqual(revision_of(self.node), before)

        out = answer("y\n", None, *args)
        self.assertEqual(self.pairs(), {"/app/a": "exported"})
        undo(out)
        self.assertEqual(self.pairs(), {"/app/" + key: "1" for key in "abcd"})


class Rights(unittest.TestCase):
    def test_tls_and_a_user_with_a_prefix(self):
        with Cluster(1, {"bcrypt_cost": 4}, certs="certs") as c:
            add_user(c[1], "deploy", write=["/app/"])
            add_user(c[1], "writer", write_only=["/app/"])
            enable_users(c[1])
            connection = ("https://127.0.0.1:%d" % c[1].port, "--cacert", os.path.join(c.certs, "ca.pem"))

            def typed(*args, user="deploy", text="", status=0):
                r = run(*args, stdin=text, env=user_env(user))
                self.assertEqual(r.returncode, status, r.stderr)
                return r

            typed("import", *connection, "-", text=lines_of({"/app/a": "1", "/app/b": "1"}))
            before = typed("export", *connection, "/app/").stdout
            prune = ("import", *connection, "-", "--yes", "--prune")
            text = lines_of({"/app/a": "1"})
            for user, prefix in (("writer", "/app/"), ("deploy", "/*")):
                self.assertIn("could not be listed", typed(*prune, prefix, user=user, text=text, status=1).stderr)
            self.assertEqual(typed("export", *connection, "/app/").stdout, before)

            r = typed(*prune, "/app/", text=text)
            self.assertEqual(typed("export", *connection, "/app/").stdout, before.splitlines(True)[0])
            undo(r.stderr, **user_env("deploy"))
            self.assertEqual(typed("ls", *connection, "/app/").stdout, "/app/a\n/app/b\n")

            # A login that cannot see the old mode of a file still sets the new one.
            folder = os.path.join(c.dir, "files")
            write_files(folder, {"run": b"1"})
            for mode in 0o755, 0o644:
                os.chmod(folder + "/run", mode)
                typed("import", *connection, folder, "--to", "/app/", user="writer")
                self.assertEqual("executable" in typed("ls", *connection, "/app/").stdout, mode == 0o755)
