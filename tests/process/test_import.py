"""raftexample import: the exports of other programs, the limits of members, and newer
values."""

import json
import os
import re
import subprocess

import pytest

from tests.lib.python import etcd
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, run
from tests.lib.python.importing import WithNode, as_lines
from tests.lib.python.keys import b64, delete_all, stored
from tests.lib.python.settings import ROOT
from tests.lib.python.terminal import answer, at_terminal
from tests.lib.python.users import ALL_KEYS, add_user, enable_users, token_of

CONSUL = os.path.join(ROOT, "tests", "lib", "samples", "exports", "consul-1.7.3.json")


class Formats(WithNode):
    def setUp(self):
        self.start()

    def check(self, text, expected, *warnings):
        """Import a text from a file and from a pipe."""
        for load in (self.load, lambda t: run("import", self.url, "-", stdin=t)):
            delete_all(self.node)
            r = load(text)
            self.assertEqual(r.stdout, "%d keys are set\n" % len(expected), r.stderr)
            self.assertEqual(stored(self.node), expected)
            self.assertEqual(r.stderr.splitlines()[0], "cluster: " + self.url)
            self.assertEqual(r.stderr.count("warning: "), len(warnings), r.stderr)
            for warning in warnings:
                self.assertIn(warning, r.stderr)

    def test_consul(self):
        with open(CONSUL, encoding="utf-8") as f:
            text = f.read()
        expected = {
            b"app/bytes": b"\xff\0\1",
            b"app/empty": b"",
            b"app/folder/": b"",
            b"app/greeting": b"hello",
            "app/straße <1>".encode(): b"two\nlines",
        }
        for form in (text, as_lines(json.loads(text))):
            self.check(form, expected, "1 keys have flags of Consul")

    @pytest.mark.needs("etcd")
    def test_etcdctl(self):
        with etcd.Server(etcd.Release("3.4", "etcd", "etcdctl", "etcdctl"), self.dir) as server:

            def ctl(*args):
                return etcd.run("etcdctl", "--endpoints=127.0.0.1:%d" % server.port, *args)

            def export(*flags):
                return ctl("get", "--prefix", "", "-w", "json", *flags)

            self.check(export(), {})
            expected = {b"/a": b"hello", b"/empty": b"", b"abcd": b"abcd", b"bytes\xff": b"\xfe\n"}
            for key, value in expected.items():
                ctl("put", os.fsdecode(key), os.fsdecode(value))
            text = export()
            document = json.loads(text)
            for form in (text, json.dumps(document, indent=2), json.dumps(document["kvs"]), as_lines(document["kvs"])):
                self.check(form, expected)
            self.check(export("--limit", 1), {b"/a": b"hello"}, "lacks some keys")
            self.assertIn("--keys-only", self.load(export("--keys-only"), "--yes", status=1).stderr)
            self.assertEqual(stored(self.node), {b"/a": b"hello"})
            ctl("put", "--lease", ctl("lease", "grant", 500).split()[1], "/lock", "me")
            self.check_leases(export(), expected, {b"/lock": b"me"})

    def check_leases(self, text, permanent, leased):
        """A lock must not become permanent by accident. The refusal has a command for each choice."""
        delete_all(self.node)
        said = self.load(text, "--yes", status=1).stderr
        self.assertEqual(stored(self.node), {})
        leave_out, keep = re.findall(r"jq '(.*?)'", said)
        for choice, expected in (leave_out, permanent), (keep, {**permanent, **leased}):
            edited = subprocess.run(["jq", choice], input=text, capture_output=True, text=True, check=True)
            self.check(edited.stdout, expected)

    def test_encodings(self):
        line = '{"key":"/stra\u00dfe","value":"\U0001f600"}\r\n'
        marked = "\ufeff" + line

        def load(data):
            delete_all(self.node)
            with open(self.path, "wb") as f:
                f.write(data)
            return run("import", self.url, self.path)

        for encoding in ("utf-8", "utf-16-le", "utf-16-be"):
            for text in (marked, marked + marked, *[line] * (encoding == "utf-8")):
                with self.subTest(encoding, text=text):
                    self.assertEqual(load(text.encode(encoding)).returncode, 0)
                    self.assertEqual(stored(self.node), {"/stra\u00dfe".encode(): "\U0001f600".encode()})
        halves = [marked.replace("\U0001f600", half).encode("utf-16-le", "surrogatepass") for half in "\ud83d\ude00"]
        for data in (
            *halves,
            marked.encode("utf-32-le"),
            marked.encode("utf-32-be"),
            line.encode("utf-16-le"),
            line.encode("utf-16-be"),
        ):
            with self.subTest(data):
                self.assertIn("save the file in UTF-8", load(data).stderr)
                self.assertEqual(stored(self.node), {})

    def test_own_lines(self):
        """Values are text, even if they look like base64."""
        objects = [{"key": "/a", "value": "abcd"}, {"key_base64": "/w==", "value_base64": "AA=="}]
        lines = as_lines(objects)
        for form in (
            lines,
            lines.replace("\n", "\r\n\r\n"),
            "\ufeff" + lines,
            json.dumps(objects),
            json.dumps(objects, indent=2),
            "[%s]\n[]\n%s" % tuple(lines.splitlines()),
        ):
            with self.subTest(form):
                self.check(form, {b"/a": b"abcd", b"\xff": b"\0"})
        self.check("", {})

    def test_refusals(self):
        """The message has the line and the reason, and nothing of the file is written."""
        good = '{"key":"/a","value":"1"}'
        for bad, reason in (
            ('{"key":"/b"}', '"value" is missing'),
            ('{"value":"1"}', '"key" is missing'),
            ('{"key":"","value":"1"}', "the key is empty"),
            ('{"key":"/b","value":5}', '"value" is not a string'),
            ('{"key":"/b","value_base64":"?"}', '"value_base64" is not base64'),
            ('{"key":"/b","value":"","value_base64":""}', '"value_base64" repeats'),
            ('{"key":"/b","value":"1","ttl":"5m"}', '"ttl" is not a whole number'),
            ('{"key":"/b","value":"1","ttl":99999999999}', '"ttl" is not a whole number, or is out'),
            ('{"key":"b","flags":0,"value":"a text"}', '"value" is not base64'),
            ('{"key":"/b.c","mod_revision":2}', '"key" or "value" is not base64'),
            ('{"key":"/b","value":"\\udcff"}', "invalid JSON: an invalid escape"),
            ('{"key":"/b","value":"1"', "invalid JSON: } or , is expected"),
            ("/b=1", "invalid JSON: a value is expected"),
            ('"/b"', "an object such as"),
        ):
            with self.subTest(bad):
                self.assertIn("line 3: " + reason, self.load("%s\n\n%s\n%s\n" % (good, bad, good), status=1).stderr)
        self.assertIn('line 2, item 2: "value" is missing', self.load('[%s,\n{"key":"/b"}]' % good, status=1).stderr)
        self.assertIn("line 2: invalid JSON: ] or , is expected", self.load("[%s\n" % good, status=1).stderr)
        self.assertIn(
            "line 1: its key does not begin with /x/", self.load(good, "--from", "/x/", "--to", "/y/", status=1).stderr
        )
        self.assertIn("No such file", run("import", self.url, self.path + "-none").stderr)
        self.assertEqual(stored(self.node), {})


class Limits(WithNode):
    def check_round_trip(self):
        """Each way to import writes back what export has written."""
        before = stored(self.node)
        text = run("export", self.url).stdout
        self.assertIn("%d unchanged" % len(before), self.load(text, "--dry-run").stdout)
        self.assertIn("already exist: %d" % len(before), self.load(text, "--missing").stdout)
        for flags in ([], ["--yes"], ["--missing"]):
            delete_all(self.node)
            self.assertIn("%d keys are set" % len(before), self.load(text, *flags).stdout)
            self.assertEqual(stored(self.node), before)
        self.node.put("/k/1", b"newer")
        self.assertIn("%d keys are set" % len(before), answer("y\n", None, "import", self.url, self.path))
        self.assertEqual(stored(self.node), before)

    def test_small_limits(self):
        for flags, size in (
            ({"max_value_size": "64KiB"}, 1000),
            ({"max_value_size": "64"}, 64),
            ({"max_txn_ops": 64}, 1),
            ({"max_txn_ops": 1}, 1),
        ):
            with self.subTest(flags):
                self.start(**flags)
                for i in range(110):
                    self.assertEqual(self.node.put("/k/%d" % i, bytes([i]) * size).status, 204)
                self.check_round_trip()

    def test_largest_values(self):
        self.start(max_value_size="1MiB")
        value = b"\0".ljust(1 << 20, b"x")
        for key in ("/k/1", "/k/stra%C3%9Fe%201"):
            self.assertEqual(self.node.put(key, value, headers={"X-TTL": "1h"}).status, 204)
        self.check_round_trip()
        self.assertEqual(run("export", self.url).stdout.count('"ttl":3600'), 2)

    def test_key_without_a_path(self):
        """A Put of etcd's API can have a few bytes more than an ordinary transaction."""
        self.start(max_value_size="1KiB")
        size = next(
            n
            for n in range(1024, 0, -1)
            if self.node.http(
                "POST", "/v3/kv/put", json.dumps({"key": b64(b"k"), "value": b64(b"x" * n)}).encode()
            ).status
            == 200
        )
        text = run("export", self.url).stdout
        delete_all(self.node)
        self.load(text)
        self.assertEqual(stored(self.node), {b"k": b"x" * size})

    def test_too_large(self):
        self.start(max_value_size="1KiB")
        for key in ("/big", "big"):
            for size, shown, enough in (1025, "1.0 KiB", "1MiB"), (3000000, "2.9 MiB", "3MiB"):
                self.assertIn(
                    "%s, with a value of %s, needs a larger --max-value-size, such as %s" % (key, shown, enough),
                    self.load(as_lines([{"key": key, "value": "x" * size}]), status=1).stderr,
                )

    def test_advised_size_is_enough(self):
        text = as_lines([{"key": "/big", "value": "x" * (1536 * 1024 + 1)}])
        self.start()
        self.start(max_value_size=re.search(r"such as (\w+)", self.load(text, status=1).stderr)[1])
        self.load(text)

    def test_large_current_values(self):
        self.start(max_value_size="4MiB")
        keys = ["/d/1", "/d/2"]
        for key in keys:
            self.node.put(key, b"x" * (4 << 20))
        self.assertIn(
            "2 with another value", self.load(as_lines({"key": k, "value": "x"} for k in keys), "--dry-run").stdout
        )


class Scripts(WithNode):
    def test_newer_values(self):
        """Without a terminal, all newer keys are listed without their values, and need --yes."""
        self.start()
        keys = ["/k/%02d" % i for i in range(60)]
        self.load(as_lines({"key": k, "value": "old"} for k in keys + ["/same"]))
        text = run("export", self.url).stdout
        self.load(as_lines({"key": k, "value": "secret"} for k in keys))
        r = self.load(text, status=1)
        self.assertEqual(re.findall("^newer: (.*)", r.stderr, re.M), keys)
        self.assertIn("--yes to overwrite 60 keys that were written after the export", r.stderr)
        self.assertEqual(list(stored(self.node).values()).count(b"secret"), 60)
        r = self.load(text, "--yes")
        self.assertEqual(r.stdout, "61 keys are set\n")
        self.assertNotIn("secret", r.stderr)
        self.assertEqual(set(stored(self.node).values()), {b"old"})

    def test_only_scripts_get_a_count_with_the_unchanged_keys(self):
        self.start()
        self.load(as_lines([{"key": "/a", "value": "1"}]))
        self.assertEqual(run("import", self.url, self.path).stdout, "1 keys are set\n")
        _, said = at_terminal("import", self.url, self.path)
        self.assertIn(b"0 keys have changed, and 1 were already up to date\n", said)
        self.assertNotIn(b"are set", said)

    def test_without_the_right_to_read(self):
        with Cluster(1) as c:
            add_user(c[1], "writer", write_only=[ALL_KEYS])
            enable_users(c[1])
            args = ("import", client_url(c[1]), "-", "--token", token_of(c[1], "writer"))
            exported = '{"key":"/a","value":"1","revision":2}'
            self.assertIn("--yes to overwrite keys that may be newer", run(*args, stdin=exported).stderr)
            for r in (run(*args, "--yes", stdin=exported), run(*args, stdin='{"key":"/a","value":"2"}')):
                self.assertEqual(r.stdout, "1 keys are set\n", r.stderr)
                self.assertIn("overwritten without a comparison", r.stderr)
