"""raftexample view: look into an archive before a restore."""

import base64
import hashlib
import json
import os
import pathlib
import re
import shutil
import subprocess
import unittest

import pytest

from tests.lib.python import browser
from tests.lib.python.archives import View, bases_in, text_of, wait_archived
from tests.lib.python.bucket import Bucket
from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import command, run
from tests.lib.python.data_files import as_only_member
from tests.lib.python.keys import encoded
from tests.lib.python.raw_http import http
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

NDJSON = {"Accept": "application/x-ndjson"}
REFUSAL = "read-only view of an archive"


def sum_of(directory):
    """Return a checksum of all names, times and contents below a directory."""
    h = hashlib.sha256()
    for path, dirs, names in os.walk(directory):
        dirs.sort()
        h.update(b"%s %d" % (path.encode(), os.stat(path).st_mtime_ns))
        for name in sorted(names):
            with open(os.path.join(path, name), "rb") as f:
                h.update(b"%s %s" % (name.encode(), f.read()))
    return h.hexdigest()


def wait_bases(archive, n):
    """Wait until the archive has this number of backups of all keys."""
    wait_for(lambda: len(bases_in(archive)) == n, "%d bases" % n)


class Small(unittest.TestCase):
    """An archive of a cluster that was lost, and of the one that was restored from it."""

    @classmethod
    def setUpClass(cls):
        cls.cluster = c = cls.enterClassContext(TimedCluster(1, start=False, back_s=3600))
        cls.archive = os.path.join(c.dir, "archive")
        c.flags["archive"] = cls.archive
        c.start()
        wait_bases(cls.archive, 1)
        c[1].put("/a", "1")
        c[1].put("/gone", "x")
        cls.early = c.next_second()
        c[1].put("/a", "2")
        c[1].http("DELETE", "/gone")
        cls.middle = c.next_second()
        c[1].put("/a", "3")
        c[1].put("/new", "y")
        kept = wait_archived(c[1])
        c.next_second()
        c[1].put("/a", "lost")
        cls.lost = c.next_second()
        wait_archived(c[1])
        c.pass_time(3, 1000)
        c[1].kill()
        shutil.rmtree(c.data)
        os.mkdir(c.data)
        command("restore", cls.archive, "--at", kept, *as_only_member(c))
        c[1].start()
        wait_bases(cls.archive, 2)
        c[1].put("/a", "4")
        cls.late = c.next_second()
        c[1].put("/a", "5")
        wait_archived(c[1])
        c[1].stop()

    def view(self, *args):
        return View(self.cluster.dir, self.archive, *args)

    def test_moments(self):
        before = sum_of(self.archive)
        for shown, value in ((self.middle, b"2"), (self.late, b"4")):
            self.check_moments(shown, value)
        self.assertEqual(sum_of(self.archive), before)

    def check_moments(self, shown, value):
        """The view shows one moment, and has those before and after it."""
        with self.view("--at", text_of(shown)) as v:
            self.assertIn(text_of(shown), v.line)
            revision = int(re.search(r"revision (\d+)", v.line)[1])
            self.assertEqual(v.value("/a"), value)
            for second, a, gone, new in (
                (self.early, b"1", b"x", 404),
                (self.middle, b"2", 404, 404),
                (self.late, b"4", 404, b"y"),
            ):
                at = text_of(second)
                self.assertEqual([v.value(k, X_Revision=at) for k in ("/a", "/gone", "/new")], [a, gone, new])
            times = json.loads(v.http("GET", "/times").body)
            self.assertEqual(times["shown"], [shown, revision])
            self.assertEqual(v.value("/a", X_Revision=str(times["revision"])), b"5")
            answer = v.http("GET", "/a", headers={"X-Revision": "2099-01-01T00:00Z"})
            self.assertEqual((answer.status, answer.body), (400, b"the archive ends before this moment\n"))
            values = [
                json.loads(line).get("value")
                for line in v.http("GET", "/a", headers={**NDJSON, "X-Since": "1"}).body.splitlines()
            ]
            self.assertEqual(values, ["1", "2", "3", "4", "5"])

    def test_old_files_in_cold_storage(self):
        """The view says why it lacks the older history, and does not blame the archive."""
        with Bucket() as bucket:
            for path in pathlib.Path(self.archive).glob("*/*/*"):
                bucket.objects[str(path.relative_to(self.archive))] = path.read_bytes()
            changes = sorted((k for k in bucket.objects if "/changes-" in k), key=lambda k: k.split("/")[1:])
            bucket.frozen = {changes[1]}
            with View(self.cluster.dir, "s3://b", **bucket.env) as v:
                self.assertEqual(v.value("/a"), b"5")
                self.assertIn("InvalidObjectState", v.log())
                self.assertIn("are left out, because a file cannot be read", v.log())
                self.assertNotIn("missing", v.log())

    def test_agrees_with_export(self):
        """At each second, a view has the keys that export prints, or refuses. It refuses
        what export refuses, and the changes that the restore has left out."""

        def exported(source, second):
            r = run("export", source, "--at", text_of(second), "--token", v.token)
            return r.stdout if r.returncode == 0 else None

        with self.view() as v:
            url = "http://127.0.0.1:%d" % v.port
            for second in (self.early - 600, self.early, self.middle, self.late, self.late + 600):
                self.assertEqual(exported(url, second), exported(self.archive, second), second)
            self.assertIn('"lost"', exported(self.archive, self.lost))
            self.assertIsNone(exported(url, self.lost))
            command("changes", url, "--token", v.token)  # although the archive has ended an hour ago
        with self.view("--at", text_of(self.lost)) as v:
            self.assertEqual(v.value("/a"), b"lost")

    def test_others_get_nothing(self):
        with self.view() as v:
            for headers in ({}, {"Authorization": "Bearer " + "0" * len(v.token)}):
                self.assertEqual(http(v.port, "GET", "/a", headers=headers).status, 401)
                self.assertEqual(http(v.port, "GET", "/", headers=NDJSON | headers).status, 401)
                for method in ("kv/range", "watch"):
                    key = {"key": encoded("/a")}
                    answer = http(v.port, "POST", "/v3/" + method, json.dumps(key | {"create_request": key}), headers)
                    self.assertIn(answer.status, (400, 401))
                self.assertNotIn(b"/new", http(v.port, "GET", "/status", headers=headers).body)

    def test_printed_command(self):
        """The printed command restores the state that the view shows."""
        with self.view("--at", text_of(self.middle)) as v:
            line = re.search(r"raftexample (restore .*)", v.line)[1]
            shown = v.http("GET", "/", headers=NDJSON).body
        with SeatedCluster(1, start=False) as new:
            (node,) = new.listed
            subprocess.run(
                "%s %s --data-dir %s" % (BINARY, line.replace("URL,...", node.url), node.data),
                shell=True,
                check=True,
                stdout=subprocess.DEVNULL,
            )
            new.start()
            self.assertEqual(node.http("GET", "/", headers=NDJSON).body, shown)

    def test_calls_of_etcd(self):
        with self.view("--at", text_of(self.late)) as v:
            key = encoded("/a")
            status, answer = v.call("kv/range", key=key)
            self.assertEqual(base64.b64decode(answer["kvs"][0]["value"]), b"4")
            self.assertIn("revision %s," % answer["header"]["revision"], v.line)
            revision = answer["kvs"][0]["mod_revision"]
            _, answer = v.call(
                "kv/txn",
                success=[
                    {"request_range": {"key": key}},
                    {"request_range": {"key": key, "revision": str(int(revision) + 1)}},
                ],
            )
            self.assertEqual(
                [base64.b64decode(r["response_range"]["kvs"][0]["value"]) for r in answer["responses"]], [b"4", b"5"]
            )
            for method, message in (
                ("kv/put", {"key": key, "value": key}),
                ("kv/deleterange", {"key": key}),
                ("kv/txn", {"success": [{"request_put": {"key": key}}]}),
                ("kv/txn", {"compare": [{"key": key, "target": "MOD"}]}),
                ("kv/compaction", {"revision": revision}),
                ("lease/grant", {"TTL": 9}),
                ("lease/leases", {}),
                ("maintenance/snapshot", {}),
                ("cluster/member/add", {"peerURLs": ["http://127.0.0.1:1234"]}),
            ):
                status, answer = v.call(method, **message)
                self.assertEqual(status, 400, (method, answer))
                self.assertIn(REFUSAL, json.dumps(answer))

    def test_etcdctl(self):
        def etcdctl(*args):
            return run("--endpoints=127.0.0.1:%d" % v.port, "--user", "view:" + v.token, *args, program="etcdctl")

        with self.view("--at", text_of(self.middle)) as v:
            self.assertEqual(etcdctl("get", "/a").stdout, "/a\n2\n")
            self.assertEqual(etcdctl("get", "--rev=2", "/a").stdout, "/a\n1\n")
            refused = etcdctl("put", "/a", "x")
            self.assertNotEqual(refused.returncode, 0)
            self.assertIn(REFUSAL, refused.stderr)

    def test_writes(self):
        with self.view() as v:
            self.assertEqual(v.value("/a"), b"5")
            for method, path, headers in (
                ("PUT", "/a", {}),
                ("PUT", "/a", {"If-None-Match": "*"}),
                ("PUT", "/a", {"X-TTL": "5s"}),
                ("DELETE", "/a", {}),
                ("PUT", "/a", {"Prefer": "respond-async"}),
                ("DELETE", "/1", {}),
                ("POST", "/a", {"X-Undo-To": "2"}),
            ):
                answer = v.http(method, path, b"x" if method == "PUT" else None, headers)
                self.assertEqual(answer.status, 405, (method, path, headers))
                self.assertIn(REFUSAL, answer.body.decode())
            self.assertEqual(v.http("POST", "/2", b"http://127.0.0.1:1234").status, 405)
            answer = v.http("GET", "/", headers={"Accept": "text/event-stream"})
            self.assertEqual(answer.status, 400)
            self.assertIn(b"Last-Event-ID", answer.body)
            self.assertEqual(v.value("/a"), b"5")

    def test_refusals(self):
        """The view refuses what a restore refuses, and prints its own commands."""

        def refused(*args):
            r = run("view", *args, end=30)
            self.assertNotEqual(r.returncode, 0)
            return r.stderr

        with TimedCluster(1, start=False, back_s=3600) as other:
            both = os.path.join(other.dir, "both")
            shutil.copytree(self.archive, both)
            other.flags["archive"] = both
            other.start()
            wait_bases(both, 3)
            other[1].put("/b", "1")
            wait_archived(other[1])
            other[1].stop()
            text = refused(both)
            self.assertIn("several timelines that may be meant", text)
            commands = re.findall(r"^  (.* view .*)", text, re.M)
            self.assertEqual(len(commands), 2)  # the cluster that a restore has replaced is left out
            archives = [line.split()[2] for line in commands]
            values = []
            for archive in archives:
                with View(other.dir, archive) as v:
                    values.append((v.value("/a"), v.value("/b")))
            self.assertEqual(sorted(values, key=str), [(404, b"1"), (b"5", 404)])
        self.assertIn("does not have this moment", refused(self.archive, "--at", "2020-01-01"))
        self.assertIn("has no archive", refused(self.cluster.data))
        self.assertIn("is not a revision, or a time", refused(self.archive, "--at", "soon"))
        self.assertIn("is not a port", refused(self.archive, "--port", "0"))
        self.assertIn("usage:", refused())

    @pytest.mark.needs(browser.PROGRAM)
    def test_page(self):
        with self.view("--at", text_of(self.middle)) as v, browser.Browser() as b:

            def wait_text(selector, text):
                script = "document.querySelector('%s')?.textContent ?? ''" % selector
                wait_for(lambda: text in b.run(script), "%s to say %r" % (selector, text))

            b.open(v.link)
            wait_text("#verdict", REFUSAL)
            wait_text("#moment", "As it was at")
            self.assertNotIn(v.token, b.run("location.href"))
            wait_text("#changes", "→ 5")
            b.run("document.querySelector('#now').click()")
            wait_text("#moment", "Last state in the archive")
            b.run("document.querySelector('#new').click()")
            b.run("document.querySelector('#name').value = '/page'")
            b.run("document.querySelector('#save').click()")
            wait_text("#message", REFUSAL)

    @pytest.mark.needs(browser.PROGRAM)
    def test_page_asks_for_the_token(self):
        with self.view() as v, browser.Browser() as b:
            for place in ("/?cluster", "/"):
                b.open(v.url + place)
                if place != "/":
                    wait_for(lambda: b.run("document.querySelector('#log-in')?.checkVisibility()"), "the button")
                    b.run("document.querySelector('#log-in').click()")
                wait_for(lambda: b.run("document.querySelector('#login')?.innerText.includes('Token')"), "the form")
                self.assertNotRegex(b.run("document.querySelector('#login').innerText"), "User|Password")
            b.run("document.querySelector('#password').value = '%s'" % v.token)
            b.follow("#submit")
            wait_for(
                lambda: b.run("document.querySelector('#identity')?.textContent") == "Logged in with a token",
                "the login",
            )


class Large(unittest.TestCase):
    def test_state_of_a_large_archive(self):
        """The view of a large archive shows the requested state before and after it has
        read the other moments."""
        with TimedCluster(1, start=False, back_s=3600) as c:
            archive = os.path.join(c.dir, "archive")
            c.flags["archive"] = archive
            c.start()
            # Without a backup of all keys, moments before the first one are missing.
            wait_bases(archive, 1)
            for i in range(24):
                self.assertEqual(c[1].put("/large", os.urandom(1 << 20)).status, 204)
                c[1].put("/a", str(i))
            second = c.next_second()
            c[1].put("/a", "end")
            wait_archived(c[1])
            c[1].stop()
            with View(c.dir, archive, "--at", text_of(second)) as v:
                self.assertEqual(v.value("/a"), b"23")
                wait_for(lambda: len(json.loads(v.http("GET", "/times").body)["rows"]) > 0, "all moments")
                self.assertEqual(v.value("/a"), b"23")
                self.assertEqual(v.value("/a", X_Revision="3"), b"0")
                last = json.loads(v.http("GET", "/times").body)["revision"]
                self.assertEqual(v.value("/a", X_Revision=str(last)), b"end")
