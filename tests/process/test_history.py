"""The commands changes, undo, export and import on real clusters."""

import json
import os
import unittest
import unittest.mock

from tests.lib.python import clock
from tests.lib.python.archives import text_of
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, run
from tests.lib.python.keys import NDJSON, revision_of
from tests.lib.python.proxy import FakeServer, answer_as_member
from tests.lib.python.terminal import answer
from tests.lib.python.users import ALL_KEYS, add_user, basic, enable_users, user_env
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer


def keys_of(node, prefix="/"):
    """Return the values of all keys with a prefix, by key."""
    r = node.http("GET", prefix, headers=NDJSON)
    assert r.status == 200, r
    return {pair["key"]: pair["value"] for pair in map(json.loads, r.body.splitlines())}


def write_lines(path, pairs):
    with open(path, "w", encoding="utf-8") as f:
        for key, value in pairs.items():
            f.write(json.dumps({"key": key, "value": value}) + "\n")


class Undo(unittest.TestCase):
    def test_among_other_writes(self):
        """Restore a deleted prefix while other clients write. No other write may be
        lost."""
        with Cluster(3) as c:
            before = {"/data/%05d" % i: str(i) for i in range(20000)}
            before.update({"/config/%04d" % i: "c%d" % i for i in range(2000)})
            path = os.path.join(c.dir, "pairs")
            write_lines(path, before)
            self.assertIn("22000 keys", command("import", client_url(c[1]), path))
            writers = [Writer(c, "w%d" % i) for i in range(2)]
            for w in writers:
                w.start()
            revision = revision_of(c[1])
            # Delete a prefix as etcd's clients do: from /config/ to /config0.
            r = c[2].http("POST", "/v3/kv/deleterange", b'{"key":"L2NvbmZpZy8=","range_end":"L2NvbmZpZzA="}')
            self.assertEqual(json.loads(r.body)["deleted"], "2000")
            self.assertEqual(keys_of(c[3], "/config/"), {})
            out = command("undo", client_url(c[3]) + "/config/", "--to", revision, "--yes")
            self.assertIn("2000 keys are as they were at revision ", out)
            for w in writers:
                w.stop()
            for node in c.nodes:
                now = keys_of(node)
                self.assertEqual({k: v for k, v in now.items() if k in before}, before)
            for w in writers:
                self.assertGreater(len(w.acked), 0)
                w.check(c.nodes)

    def test_keys_of_etcd_clients(self):
        """Keys of etcd's clients may begin with any character. The prefix / selects
        only keys that begin with /."""
        with Cluster(1) as c:
            url = client_url(c[1])
            keys = ["noslash", "app/with blank", "/a"]
            path = os.path.join(c.dir, "pairs")
            write_lines(path, {key: "old" for key in keys})
            command("import", url, path)
            revision = revision_of(c[1])
            write_lines(path, {key: "new" for key in keys})
            command("import", url, path)
            for prefix, n in (("app/with b", 1), ("/*", 2)):
                self.assertIn("%d key" % n, command("undo", url, prefix, "--to", revision, "--prefix", "--yes"))
            lines = command("export", url).splitlines()
            self.assertEqual(
                {pair["key"]: pair["value"] for pair in map(json.loads, lines)}, {key: "old" for key in keys}
            )

    def test_question(self):
        """The command shows the changes and asks before it makes them. If a key changes
        meanwhile, nothing is undone."""
        with Cluster(1) as c:
            url = client_url(c[1])
            c[1].put("/a/1", b"old")
            revision = revision_of(c[1])
            c[1].put("/a/1", b"new")
            self.assertIn("no terminal", command("undo", url, "/a/", "--to", revision, status=1))
            for typed, meanwhile, text, after in (
                ("\n", None, "no keys were changed", b"new"),
                ("y\n", b"theirs", "review the changes", b"theirs"),
                ("y\n", None, "1 key is as it was at revision ", b"old"),
            ):
                with self.subTest(typed, meanwhile=meanwhile):
                    out = answer(
                        typed,
                        meanwhile and (lambda v=meanwhile: c[1].put("/a/1", v)),
                        "undo",
                        url,
                        "/a/",
                        "--to",
                        revision,
                    )
                    self.assertIn("restore 1 key as it was at revision %s? [y/N]" % revision, out)
                    self.assertIn(text, out)
                    self.assertEqual(c[1].get("/a/1").body, after)


class Clock(unittest.TestCase):
    """The member's clock shows a time in 2001."""

    def setUp(self):
        self.times = {"now": 1000000000}
        self.failures = []  # statuses for the next requests of the time; None closes the connection
        self.seen = []  # the fields of the other requests
        self.url = self.enterContext(FakeServer(self.respond)).url

    def respond(self, request):
        if request.path == "/times" and self.failures:
            if status := self.failures.pop():
                answer_as_member(request, status, "try later\n")
        elif request.path == "/times":
            answer_as_member(request, 200, json.dumps(dict(self.times, revision=1, oldest=0, rows=[[1, 2]])))
        elif request.command == "GET" and request.headers["X-Revision"] == "10m":
            answer_as_member(request, 409, "a clock was wrong\n")
        elif request.path == "/debug/vars":  # a command that has failed checks whether this is etcd
            answer_as_member(request, 200, '{"raft.status":{}}')
        else:
            self.seen.append(request.headers)
            answer_as_member(request, 200, "")

    def test_clock_of_the_cluster(self):
        """Ages are subtracted from the time of the cluster, not of this machine."""
        command("changes", self.url, "--since", "10m")
        self.assertEqual(self.seen[-1]["X-Since"], "2001-09-09T01:36:40Z")
        command("undo", self.url, "/*", "--to", "1h", "--yes")
        self.assertEqual(self.seen[-1]["X-Undo-To"], "2001-09-09T00:46:40Z")
        command("export", self.url, "--at", "2026-12-21T14:02Z")
        self.assertEqual(self.seen[-1]["X-Revision"], "2026-12-21T14:02:00Z")

    def test_failed_request_does_not_select_the_clock_of_this_machine(self):
        n = len(self.seen)
        for status in (None, 408, 429, 502, 503):
            with self.subTest(status):
                self.failures = [status]
                self.assertIn(self.url, command("undo", self.url, "/*", "--to", "1h", "--yes", status=1))
        self.assertEqual(len(self.seen), n)

    def test_uncertain_time(self):
        with unittest.mock.patch.dict(self.times, latest=1000000005):
            command("changes", self.url, "--since", "10m")
            self.assertEqual(self.seen[-1]["X-Since"], "2001-09-09T01:36:40Z")
            n = len(self.seen)
            for args in (("undo", self.url, "/*", "--to", "10m", "--yes"), ("export", self.url, "--at", "10m")):
                self.assertIn("the clocks of the members differ", command(*args, status=1))
            self.assertEqual(len(self.seen), n)


class Step(unittest.TestCase):
    def test_step_of_the_only_clock(self):
        """After a step of 2 s, only the moments just after a write are refused."""
        with clock.TimedCluster(1, back_s=7200) as c:
            url = client_url(c[1])
            self.assertEqual(c[1].put("/k", "good").status, 204)
            c.pass_time(3600, 3600000)
            self.assertEqual(c[1].put("/k", "later").status, 204)
            c.shared[clock.BACK_MS] -= 2000
            c.pass_time(3)

            def times():
                return json.loads(c[1].http("GET", "/times").body)

            wait_for(lambda: "uncertain" in times(), "the step to be in the log")
            second = times()["rows"][-1][0]
            self.assertEqual(times()["uncertain"][-1], [second, second + 2])
            self.assertIn('"good"', command("export", url, "--at", "30m"))
            self.assertIn('"good"', command("export", url, "--at", text_of(second)))
            self.assertIn("a clock was wrong", command("export", url, "--at", text_of(second + 1), status=1))


class Access(unittest.TestCase):
    def test_one_prefix(self):
        """A client that may write only one prefix can undo changes only there."""
        with Cluster(1, {"bcrypt_cost": 4}) as c:
            node = c[1]
            add_user(node, "mine", write=["/a/"])
            add_user(node, "reader", read=["/a/"])
            add_user(node, "writer", write_only=["/a/"])
            root = enable_users(node)
            for value in ("1", "2"):
                for key in ("/a/k", "/b/k"):
                    node.put(key, value.encode(), headers=root)
            for user, method, prefix, status in (
                ("mine", "GET", "/a/", 200),
                ("mine", "GET", "/b/", 403),
                ("mine", "GET", "/", 403),
                ("reader", "GET", "/a/", 200),
                ("writer", "GET", "/a/", 403),
                ("none", "GET", "/a/", 401),
                ("reader", "POST", "/a/", 403),
                ("writer", "POST", "/a/", 403),
                ("mine", "POST", "/b/", 403),
                ("mine", "POST", "/", 400),
                ("none", "POST", "/a/", 401),
                ("mine", "POST", "/a/", 200),
            ):
                with self.subTest(user, method=method, prefix=prefix):
                    r = node.http(
                        method,
                        prefix,
                        headers=dict(
                            NDJSON,
                            **basic(user),
                            **({"X-Since": "1"} if method == "GET" else {"X-Undo-To": "3"}),
                        ),
                    )
                    self.assertEqual(r.status, status)
            for key, value in (("/a/k", b"1"), ("/b/k", b"2")):
                self.assertEqual(node.get(key, headers=root).body, value)


class Authors(unittest.TestCase):
    """A script writes nonsense while others make good writes."""

    def setUp(self):
        self.c = c = self.enterContext(Cluster(1, start=False))
        self.archive = os.path.join(c.dir, "archive")
        c.nodes[0].start(archive=self.archive, bcrypt_cost=4)
        c.wait_ready()
        for name in ("deploy", "ben"):
            add_user(c[1], name, write=[ALL_KEYS])
        enable_users(c[1])
        wait_for(lambda: os.path.isdir(self.archive), "the directory of the archive")
        self.url = client_url(c[1])

    def put(self, who, key, value):
        r = self.c[1].put(key, value.encode(), headers=basic(who))
        self.assertEqual(r.status, 204)

    def run_as_ben(self, *args, status=0):
        return command(*args, env=user_env("ben"), status=status)

    def values(self):
        return {p["key"]: p["value"] for p in map(json.loads, self.run_as_ben("export", self.url).splitlines())}

    def test_undo(self):
        for i in range(300):
            self.put("ben", "/a/%03d" % i, "good")
        before = self.values()
        revision = json.loads(self.run_as_ben("export", self.url, "/a/299"))["revision"]
        for i in range(310):
            self.put("deploy", "/a/%03d" % i, "nonsense")
        self.put("ben", "/a/005", "better")
        self.put("ben", "/a/006", "better")
        self.put("deploy", "/a/006", "nonsense")
        self.put("ben", "/a/new", "good")
        args = ("undo", self.url, "/a/", "--to", revision)
        self.assertIn('their authors are "deploy", "ben"', self.run_as_ben(*args, "--by", "deplo", "--yes", status=1))
        out = self.run_as_ben(*args, "--by", "deploy", "--dry-run")
        self.assertRegex(out, r"\nkept: /a/005 was written by ben at 2\S* \S*\n299 keys would be")
        out = self.run_as_ben(*args, "--by=deploy", "--yes")
        self.assertIn("kept: /a/005 was written by ben at ", out)
        self.assertIn("the changes of deploy in 309 keys are undone", out)
        self.assertEqual(self.values(), dict(before, **{"/a/005": "better", "/a/006": "better", "/a/new": "good"}))

    def test_undo_from_archive(self):
        """The node has forgotten the moment, and the archive has it."""
        self.put("ben", "/first", "1")
        wait_for(lambda: run("export", self.archive).returncode == 0, "a base")
        for key in ("/a/1", "/a/2", "/a/3", "/a/4"):
            self.put("ben", key, "good")
        revision = json.loads(self.run_as_ben("export", self.url, "/a/4"))["revision"]
        for key in ("/a/1", "/a/2", "/a/3", "/a/5"):
            self.put("deploy", key, "nonsense")
        self.put("ben", "/a/2", "better")
        self.put("ben", "/a/3", "better")
        self.put("deploy", "/a/3", "nonsense")
        self.c[1].http("DELETE", "/a/4", headers=basic("deploy"))
        wait_for(lambda: self.c[1].status()["archive"]["revision"] == revision + 8, "archive")
        r = self.c[1].http("POST", "/v3/kv/compaction", b'{"revision":%d}' % (revision + 8), headers=basic("root"))
        self.assertEqual(r.status, 200)
        args = ("undo", self.url, "/a/", "--to", revision, "--by", "deploy", "--yes")
        self.assertIn("an archive may have it", self.run_as_ben(*args, status=1))
        self.assertIn("has no archive", self.run_as_ben(*args, "--from", self.c.dir, status=1))
        out = self.run_as_ben(*args, "--from", self.archive)
        self.assertIn("kept: /a/2 was written by ben at ", out)
        self.assertIn("the changes of deploy in 4 keys are undone", out)
        self.assertEqual(
            self.values(), {"/first": "1", "/a/1": "good", "/a/2": "better", "/a/3": "better", "/a/4": "good"}
        )


class Transfer(unittest.TestCase):
    def test_newer_values(self):
        """In a terminal, an import asks before it overwrites newer values."""
        with Cluster(1) as c:
            url = client_url(c[1])
            path = os.path.join(c.dir, "pairs")
            c[1].put("/a", b"1")
            c[1].put("/b", b"1")
            with open(path, "w", encoding="utf-8") as f:
                f.write(command("export", url))
            for _ in range(2):  # unchanged keys
                self.assertEqual(command("import", url, path), "2 keys are set\n")
            c[1].put("/a", b"2")
            c[1].http("DELETE", "/b")
            now = {"/a": "2"}
            self.assertEqual(
                command("import", url, path, "--dry-run"),
                "newer: /a\ncreate: /b\n"
                "2 keys would be set: 1 new, 1 with another value, 0 unchanged\n"
                "1 of them were written after the export\n",
            )
            self.assertEqual(keys_of(c[1]), now)
            self.assertIn("no keys were set", answer("n\n", None, "import", url, path))
            self.assertEqual(keys_of(c[1]), now)
            out = answer("y\n", lambda: c[1].put("/a", b"3"), "import", url, path)
            self.assertIn("nothing was changed: another client has changed the keys", out)
            self.assertEqual(keys_of(c[1]), {"/a": "3"})
            self.assertEqual(
                command("import", url, path, "--missing"), "1 keys are set\nskipped, because they already exist: 1\n"
            )
            self.assertEqual(keys_of(c[1]), {"/a": "3", "/b": "1"})
            command("import", url, path, "--yes")
            self.assertEqual(keys_of(c[1]), {"/a": "1", "/b": "1"})

    def test_forgotten_moment(self):
        """An export of a moment that the node has forgotten names the archive."""
        with Cluster(1) as c:
            for value in b"123":
                c[1].put("/a", bytes([value]))
            revision = revision_of(c[1])
            c[1].http("POST", "/v3/kv/compaction", b'{"revision":%s}' % revision.encode())
            self.assertIn("an archive may have it", command("export", client_url(c[1]), "--at", "2", status=1))

    def test_round_trip(self):
        """Exported values with any bytes can be imported under another name, with their
        remaining time."""
        with Cluster(1) as c:
            url = client_url(c[1])
            values = {
                "/a/text": "ü\n".encode(),
                "/a/bytes": bytes(range(256)),
                "/a/empty": b"",
                "/a/large": b"x" * 1000000,
            }
            for key, value in values.items():
                c[1].put(key, value)
            c[1].put("/a/timed", b"t", headers={"X-TTL": "500s"})
            lines = command("export", url, "/a/")
            p = run("import", url, "-", "--from", "/a/", "--to", "/b/", status=0, stdin=lines)
            self.assertEqual(p.stdout, "5 keys are set\n")
            for key, value in values.items():
                self.assertEqual(c[1].get(key.replace("/a/", "/b/")).body, value)
            timed = json.loads(c[1].http("GET", "/b/timed", headers=NDJSON).body)
            self.assertEqual(timed["ttl"], 500)

    def test_expired(self):
        """An expired key is not imported, so that a lock that was released does not
        return for ever."""
        with Cluster(1) as c:
            url = client_url(c[1])
            c[1].put("/a/lock", b"held", headers={"X-TTL": "500s"})
            c[1].put("/a/data", b"1")
            revision = revision_of(c[1])
            c[1].http("DELETE", "/a/lock")
            path = os.path.join(c.dir, "pairs")
            with open(path, "w", encoding="utf-8") as f:
                f.write(command("export", url, "/a/", "--at", revision))
            self.assertEqual(command("import", url, path), "1 keys are set\nskipped, because they have expired: 1\n")
            self.assertEqual(keys_of(c[1]), {"/a/data": "1"})
