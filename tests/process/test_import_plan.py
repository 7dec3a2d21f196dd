"""raftexample import makes one plan, and carries it out in one transaction if it can.

A relay between the command and a real node lets a test act at an exact point of an import: just
before a part is written, or between the write and its response."""

import base64
import json
import signal

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.importing import TTL, WRITE, WithFolder, WithRelay, as_lines, lines_of, undo, undo_commands
from tests.lib.python.keys import b64
from tests.lib.python.terminal import at_terminal
from tests.lib.python.users import ALL_KEYS, add_user, enable_users, user_env


def version(value, n=3):
    return {"/app/%03d" % i: value for i in range(n)}


class OneTransaction(WithRelay):
    def test_thousand_keys_and_a_megabyte(self):
        self.start(max_txn_ops=1)
        old = version("old", 1500)
        self.fill(old)
        before = self.revision()
        said = self.deploy(version("x" * 1040, 1000))
        self.assertEqual(self.revision(), before + 1)
        self.assertEqual(self.pairs(), version("x" * 1040, 1000))
        self.assertNotIn("parts", said)
        undo(said)
        self.assertEqual(self.pairs(), old)

    def test_response_does_not_grow_with_the_keys(self):
        puts = [{"request_put": {"key": base64.b64encode(b"/%03d" % i).decode()}} for i in range(500)]
        r = json.loads(self.node.http("POST", WRITE, json.dumps({"success": puts}).encode()).body)
        self.assertEqual(sorted(r), ["header", "succeeded"])
        self.assertEqual(int(r["header"]["revision"]), self.revision())
        self.assertEqual(len(self.pairs()), 500)

    def test_any_change_since_the_plan_stops_it(self):
        """The import changes 000, keeps 001, deletes 002, and creates `new`."""
        for method, key in (
            ("PUT", "000"),
            ("DELETE", "000"),
            ("PUT", "001"),
            ("DELETE", "001"),
            ("PUT", "002"),
            ("DELETE", "002"),
            ("PUT", "new"),
            ("PUT", "stranger"),
        ):
            with self.subTest(method, key=key):
                self.prune(version("old"), "/app/", "--yes")
                before = self.revision()
                said = self.deploy(
                    {"/app/000": "new", "/app/001": "old", "/app/new": "new"},
                    status=1,
                    before=lambda n, method=method, key=key: self.node.http(
                        method, "/app/" + key, b"" if method == "PUT" else None
                    ),
                )
                self.assertIn("nothing was changed: another client has changed", said)
                self.assertEqual(self.revision(), before + 1)
                self.assertEqual(undo_commands(said), [])

    def test_locks_and_other_folders_do_not_stop_it(self):
        def others_write(_):
            self.node.put("/app/lock", b"me", headers=TTL)
            self.node.put("/other", b"1")

        others_write(0)
        self.deploy(version("new"), before=others_write)
        self.assertEqual(self.pairs(), {**version("new"), "/app/lock": "me", "/other": "1"})

    def test_lost_response(self):
        """The import finds its own write, even if it only deletes, or others have written since."""

        def lose(n):
            if n == 1:
                for key in ("/other", "/app/later", "/other"):
                    self.node.put(key, b"theirs")
                return "lose"

        for new in (version("new", 2), version("old", 1)):
            self.prune(version("old"), "/app/", "--yes")
            before = self.revision()
            said = self.deploy(new, after=lose)
            self.assertIn("--to %d --until %d " % (before, before + 1), said)
            undo(said)
            self.assertEqual(self.pairs(), {**version("old"), "/app/later": "theirs", "/other": "theirs"})

    def test_lost_refusal(self):
        self.fill(version("old"))
        said = self.deploy(
            version("new"),
            status=1,
            after=lambda n: "lose" if n == 1 else None,
            before=lambda n: n == 1 and self.node.put("/app/000", b"new"),
        )
        self.assertIn("nothing was changed", said)
        self.assertEqual(undo_commands(said), [])

    def test_undo_without_prune(self):
        self.fill({"/a/x": "old", "/tea": "old"})
        old = self.pairs()
        for keys in (["/tea"], ["/a/x", "/a/y"], ["/tea", "/teapot"], ["/a/x", "b"], ["/ä", "/ö"]):
            with self.subTest(keys):
                undo(self.load(lines_of(dict.fromkeys(keys, "new"))).stderr)
                self.assertEqual(self.pairs(), old)

    def test_undo_of_two_deployments(self):
        """The first undo is a later change for the second one, which must not pass for complete."""
        first = {"/app/both": "1", "/app/older": "1"}
        self.fill(first)
        older = self.prune({"/app/both": "2", "/app/older": "2"}, "/app/").stderr
        newer = self.prune({"/app/both": "3", "/app/older": "2", "/app/newer": "3"}, "/app/").stderr
        undo(newer)
        said = undo(older, status=1).stderr
        self.assertIn("1 key was not restored", said)
        self.assertIn("1 key was not restored", undo(older.replace(" --yes", " --yes --json"), status=1).stderr)
        self.assertEqual(self.pairs(), {"/app/both": "2", "/app/older": "1"})
        # The advice overwrites changes that nobody has seen yet, so it asks.
        self.assertIn("asks for confirmation", undo(said, status=1).stderr)
        undo(undo_commands(said)[0] + " --yes")
        self.assertEqual(self.pairs(), first)
        undo(older)


class Parts(WithRelay):
    has_pieces = False
    OLD, NEW = version("o" * 500, 30), version("n" * 500, 30)

    def setUp(self):
        self.start(max_value_size="1KiB")
        self.fill(self.OLD)

    def test_undo_leaves_out_other_writers(self):
        said = self.deploy(
            self.NEW, before=lambda n: self.node.put("/app/lock%d" % n, b"1", headers=TTL) if n > 1 else 0
        )
        self.assertRegex(said, r"this import has \d+ parts")
        locks = {key: "1" for key in self.pairs() if "lock" in key}
        self.assertEqual(len(undo_commands(said)), len(locks) + 1)
        undo(said)
        self.assertEqual(self.pairs(), {**self.OLD, **locks})

    def test_overlap_fails(self):
        """Another writer changes a key that we have yet to write, one that we have written, or a new one."""
        for key in ("/app/029", "/app/000", "/app/stranger"):
            with self.subTest(key):
                self.prune(self.OLD, "/app/", "--yes")
                said = self.deploy(
                    self.NEW, status=1, before=lambda n, key=key: n == 2 and self.node.put(key, b"theirs")
                )
                self.assertIn("another client has changed the keys", said)
                *newer, oldest = undo_commands(said)
                for command in newer:
                    undo(command)
                undo(oldest, status=1 if key == "/app/000" else 0)
                self.assertEqual(self.pairs(), {**self.OLD, key: "theirs"})

    def test_signals(self):
        for number in (signal.SIGHUP, signal.SIGINT, signal.SIGTERM):
            said = self.deploy(
                self.NEW, status=-number, after=lambda n, number=number: n == 2 and self.process.send_signal(number)
            )
            n_new = list(self.pairs().values()).count("n" * 500)
            self.assertIn("%d of 30 changes were written: interrupted" % n_new, said)
            undo(said)
            self.assertEqual(self.pairs(), self.OLD)

    def test_rewritten_file(self):
        self.deploy(self.NEW, before=lambda n: self.save(""))
        self.assertEqual(self.pairs(), self.NEW)

    def test_member_without_large_transactions(self):
        """We take such a server for etcd, which has no undo."""
        for ops in (1, 128):
            self.start(max_txn_ops=ops)
            self.fill(version("old", 140))
            said = self.deploy(version("new", 130), is_old=True)
            self.assertRegex(said, r"this import has \d+ parts")
            self.assertEqual(self.pairs(), version("new", 130))
            self.assertEqual(undo_commands(said), [])


class Checks(WithFolder):
    """What would stop a later part stops the import before its first write, and stops a dry run."""

    def setUp(self):
        pass

    def check(self, pairs, reason, *flags):
        for flag in ("--dry-run", "--yes"):
            self.check_refused(lines_of(pairs), reason, flag, *flags)

    def test_size(self):
        self.start(max_value_size="1KiB")
        self.check({**version("x" * 500, 30), "/z": "x" * 1025}, "/z, with a value of 1.0 KiB")

    def test_room(self):
        self.start(max_data="3MiB")
        self.check(version("x" * 900000, 3), "the import needs room for")
        self.fill(version("x" * 900000, 2))
        self.fill(version("y" * 900000, 2))

    def test_rights(self):
        c = self.enterContext(Cluster(1, {"max-value-size": "1KiB"}))
        deploy = add_user(c[1], "deploy", read=[ALL_KEYS], write=["/app/"])
        c[1].login = enable_users(c[1])
        url = "http://127.0.0.1:%d" % c[1].port
        for flag in ("--dry-run", "--yes"):
            r = run(
                "import", url, "-", flag, env=user_env("deploy"), stdin=lines_of({**version("x" * 500, 30), "/z": "1"})
            )
            self.assertEqual(r.returncode, 1, r.stderr)
            self.assertIn("permission denied", r.stderr)
        self.assertEqual(c[1].get("/app/000").status, 404)

        def put(key, size=1, **more):
            return {"requestPut": {"key": b64(key), "value": b64(b"x" * size), **more}}

        # The call that writes does not rely on a check before it.
        for operations, reason in (
            ([put(b"/z")], b"permission denied"),
            ([put(b"/app/b", 1025)], b"too large"),
            ([put(b"/app/%d" % i, 1000) for i in range(6)], b"too large"),
            ([put(b"/app/b", prev_kv=True)], b"cannot be decoded"),
            ([{"requestRange": {"key": b64(b"/app/b")}}], b"cannot be decoded"),
        ):
            body = json.dumps({"success": [put(b"/app/a"), *operations]}).encode()
            self.assertIn(reason, c[1].http("POST", WRITE, body, deploy).body)
        self.assertEqual(c[1].get("/app/a").status, 404)


class Showing(WithFolder):
    def test_diff_is_whole(self):
        def text(value):
            return "".join("line %d: %s\n" % (i, value) for i in range(100)) + "x" * 300 + value + "\n"

        self.fill({**version("old", 100), "/text": text("old")})
        self.save(lines_of({**version("new", 100), "/text": text("new")}))
        said = at_terminal("import", self.url, self.path, "--dry-run")[1].decode()
        self.assertEqual(said.count("old -> new"), 100)
        for line in text("new").splitlines():
            self.assertIn("+ %s\n" % line, said)

    def test_json_and_exit_code(self):
        self.fill(version("old"))
        text = lines_of({"/app/000": "new", "/app/001": "old"}) + as_lines([{"key": "/app/b", "value_base64": "/w=="}])
        flags = ("--prune", "/app/", "--json", "--exit-code")
        for flag in ("--dry-run", "--yes"):
            self.assertEqual(
                [json.loads(line) for line in self.load(text, *flags, flag, status=3).stdout.splitlines()],
                [
                    {"key": "/app/000", "action": "change", "before": "old", "value": "new"},
                    {"key": "/app/b", "action": "create", "value_base64": "/w=="},
                    {"key": "/app/002", "action": "delete", "before": "old"},
                ],
            )
        self.assertEqual(self.load(text, *flags, "--dry-run").stdout, "")

    def test_keys_far_apart(self):
        """With many foreign keys between its own, the import asks for its keys by name."""
        self.fill(version("old", 100))
        text = lines_of({"/app/000": "old", "/app/050a": "new", "/app/099": "new"})
        self.assertIn("1 new, 1 with another value, 1 unchanged", self.load(text, "--dry-run").stdout)
