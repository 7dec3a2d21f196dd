"""A key with spaces and letters beyond ASCII is the same key for curl, Python, Go, browsers,
etcdctl and the commands, although each sends its name in another spelling."""

import json
import os
import subprocess
import threading
import unittest
import urllib.error
import urllib.parse
import urllib.request

import pytest
import requests

from tests.lib.python import browser, golang
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, etcdctl

KEY = "/stra\u00dfe/haus nr: 1"
FOLDER = "/stra\u00dfe/"
WITH_SLASH = "/my keys/\u00fc%2F"


def by_curl(node, key, value=None):
    """Use curl, which escapes letters itself, but does not accept spaces."""
    args = ["curl", "-sf", client_url(node) + key.replace(" ", "%20")]
    p = subprocess.run(
        args + ([] if value is None else ["-X", "PUT", "-d", value]),
        env=dict(os.environ, LC_ALL="C.UTF-8"),
        stdout=subprocess.PIPE,
        check=False,
    )
    return p.stdout.decode() if p.returncode == 0 else None


def by_url(node, target, value=None):
    request = urllib.request.Request(
        client_url(node) + target,
        method="GET" if value is None else "PUT",
        data=None if value is None else value.encode(),
    )
    try:
        with urllib.request.urlopen(request) as r:
            return r.read().decode()
    except urllib.error.HTTPError as e:
        e.close()
        return None


def quoted(key, safe="/"):
    return "%2F".join(urllib.parse.quote(part, safe=safe) for part in key.split("%2F"))


def by_python(node, key, value=None):
    return by_url(node, quoted(key), value)


def by_browser(node, key, value=None):
    """Use the spelling of JavaScript's encodeURI."""
    return by_url(node, quoted(key, "/;,?:@&=+$-_.!~*'()#"), value)


def by_requests(node, key, value=None):
    """Use the library requests, which escapes the URL itself."""
    r = requests.request("GET" if value is None else "PUT", client_url(node) + key, data=value)
    return r.text if r.ok else None


def by_go(node, key, value=None):
    parts = [part.replace("%2F", "/") for part in key.split("/")[1:]]
    p = subprocess.run(
        [golang.program("./request"), client_url(node), "GET" if value is None else "PUT", value or "", *parts],
        stdout=subprocess.PIPE,
        check=False,
    )
    return p.stdout.decode() if p.returncode == 0 else None


def by_etcdctl(node, key, value=None):
    words = ["get", "--print-value-only", key] if value is None else ["put", key, value]
    p = etcdctl(client_url(node), *words, text=False)
    return p.stdout.decode().rstrip("\n") or None


HTTP = [by_curl, by_python, by_browser]


def keys_of(node, folder=FOLDER):
    r = node.http("GET", urllib.parse.quote(folder), headers={"Accept": "application/x-ndjson"})
    return [json.loads(line)["key"] for line in r.body.splitlines()]


class OneKey(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.c = Cluster(3)

    @classmethod
    def tearDownClass(cls):
        cls.c.__exit__(None, None, None)

    def tearDown(self):
        for key in keys_of(self.c[1], "/"):
            self.c[1].http("DELETE", urllib.parse.quote(key, safe="/%:"))

    def test_each_reads_and_writes_what_another_has_written(self):
        for first in HTTP:
            for i, then in enumerate(HTTP):
                self.assertIsNotNone(first(self.c[1], KEY, "1"))
                self.assertEqual(then(self.c[2], KEY), "1")
                self.assertIsNotNone(then(self.c[3], KEY, str(i)))
                self.assertEqual(first(self.c[1], KEY), str(i))
                self.assertEqual(keys_of(self.c[1]), [KEY])
            self.c[1].http("DELETE", urllib.parse.quote(KEY))
            self.assertEqual(keys_of(self.c[1]), [])

    def test_etcdctl(self):
        for ask in HTTP:
            by_etcdctl(self.c[1], KEY, "etcd")
            self.assertEqual(ask(self.c[2], KEY), "etcd")
            self.assertIsNotNone(ask(self.c[3], KEY, ask.__name__))
            self.assertEqual(by_etcdctl(self.c[1], KEY), ask.__name__)
        self.assertEqual(keys_of(self.c[1]), [KEY])
        # A new key is stored with its letters.
        by_curl(self.c[1], FOLDER + "neu", "1")
        self.assertEqual(by_etcdctl(self.c[1], FOLDER + "neu"), "1")

    def test_commands_with_a_space(self):
        """The commands find a folder by its text, as it is stored now and as release 0.4
        has stored it."""
        self.c[1].http("POST", "/v3/kv/put", '{"key":"L2ElMjBiL2U=","value":"Mg=="}')  # /a%20b/e
        self.c[1].http("POST", "/v3/kv/put", '{"key":"L2EgYi9j","value":"Mg=="}')  # /a b/c
        for folder in ("/a b/", "/a%20b/"):
            out = command("export", client_url(self.c[2]), folder)
            self.assertEqual([json.loads(line)["key"] for line in out.splitlines()], ["/a b/c", "/a%20b/e"])
            self.assertEqual(command("changes", client_url(self.c[2]), folder).count("new: "), 2)

    def check_all(self, programs):
        """Let each program create the key, and all others find it. Then let each program
        change it."""
        for first in programs:
            name = first.__name__
            self.assertIsNotNone(first(self.c[1], WITH_SLASH, name), name)
            self.assertEqual(keys_of(self.c[1], "/"), [WITH_SLASH], name)
            for then in programs:
                self.assertEqual(then(self.c[2], WITH_SLASH), name, then.__name__)
            self.assertEqual(self.c[1].http("DELETE", quoted(WITH_SLASH)).status, 204)
        for program in programs:
            self.assertIsNotNone(program(self.c[3], WITH_SLASH, program.__name__))
            self.assertEqual(by_curl(self.c[1], WITH_SLASH), program.__name__)
            self.assertEqual(keys_of(self.c[1], "/"), [WITH_SLASH])

    def test_escaped_slash(self):
        """The slash at the end is a part of the name, and not a separator."""
        self.check_all([*HTTP, by_etcdctl, by_requests])

    @pytest.mark.needs(browser.PROGRAM)
    def test_escaped_slash_in_a_page(self):
        with browser.Browser() as b:
            b.open(client_url(self.c[1]) + "/version")

            def by_fetch(_, key, value=None):
                options = {} if value is None else {"method": "PUT", "body": value}
                return b.run(
                    "fetch(%s, %s).then((r) => r.ok ? r.text() : null)" % (json.dumps(key), json.dumps(options))
                )

            self.check_all([by_curl, by_etcdctl, by_fetch])

    @pytest.mark.needs("go")
    def test_escaped_slash_in_go(self):
        golang.program("./request")  # the first time, this compiles
        self.check_all([by_curl, by_etcdctl, by_go])

    def test_all_at_once(self):
        """Each round creates one key in three spellings, at three nodes."""
        for i in range(20):
            key = FOLDER + "\u00fc%d:" % i
            threads = [
                threading.Thread(target=ask, args=(node, key, "1"))
                for ask, node in zip(HTTP, self.c.nodes, strict=True)
            ]
            for t in threads:
                t.start()
            for t in threads:
                t.join()
            self.assertEqual(keys_of(self.c[1], key), [key])

    def test_commands(self):
        for name, ask in zip("abc", HTTP, strict=True):
            self.assertIsNotNone(ask(self.c[1], FOLDER + name, name))
        url = client_url(self.c[2]) + FOLDER
        out = command("export", url)
        self.assertEqual([json.loads(line)["value"] for line in out.splitlines()], list("abc"))
        self.assertEqual(command("changes", url, "--since", "1m").count(FOLDER + "c"), 1)
        revision = self.c[1].http("GET", "/none", headers={"Accept": "application/x-ndjson"})
        by_curl(self.c[1], FOLDER + "a", "x")
        command("undo", url, "--to", revision.headers["x-revision"], "--yes")
        self.assertEqual(by_python(self.c[1], FOLDER + "a"), "a")
