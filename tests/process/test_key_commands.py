"""The commands get, put, del, ls and watch, compared with what the HTTP API and etcd's API
see."""

import base64
import json
import os
import shutil
import socket
import subprocess
import unittest
from urllib.parse import quote

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, raw_command, start_command
from tests.lib.python.keys import stored
from tests.lib.python.processes import Process
from tests.lib.python.relay import tamper
from tests.lib.python.settings import BINARY, PATIENCE
from tests.lib.python.terminal import at_terminal
from tests.lib.python.users import enable_users, token_of
from tests.lib.python.waiting import wait_for


def start_watch(test, c, *args, env=None):
    watch = Process(os.path.join(c.dir, "watch.log")).spawn([BINARY, "watch", *args], env=env)
    test.addCleanup(watch.kill)
    watch.wait(lambda: watch.said("watching for changes"), "the watch to begin")
    return watch


class OneMember(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(Cluster(1, {"max_value_size": "8MiB"}))
        self.node = self.c[1]
        self.url = client_url(self.node)

    def test_typed_names_are_those_of_etcdctl_and_curl(self):
        names = [
            "/a",
            "/my keys/a b",
            "/straße",
            "/a?b=c",
            "/a#b",
            "/50%",
            "/x y#z 5%",
            "/q?r s",
            "/a%2Fb",
            "/b%20c",
            "/1",
            "/health",
            "/times",
            "/",
            "/v1/kv/x?cas=0",
            "a",
            "app/ä b",
            "/" + "long" * 1000,
        ]
        for name in names:
            with self.subTest(name[:20]):
                command("get", self.url, name, status=1)
                command("put", self.url, name, "one")
                self.assertEqual(stored(self.node), {name.encode(): b"one"})
                self.assertEqual(raw_command("get", self.url, name), b"one")
                self.assertEqual(raw_command("ls", self.url, name), name.encode() + b"\n")
                if name[0] == "/" and name not in ("/q?r s", "/health", "/times"):  # no URL has these keys
                    path = quote(name, safe="/?=" if name == "/50%" or "#" in name else "/?=%")
                    self.assertEqual(self.node.get(path).body, b"one")
                command("del", self.url, name)
                self.assertEqual(stored(self.node), {})
                self.assertIn("there is no key", command("del", self.url, name, status=1))

    def test_keys_that_curl_has_created(self):
        for path, name in (
            ("/a%23b", "/a#b"),
            ("/50%25", "/50%"),
            ("/stra%c3%9fe", "/straße"),
            ("/my%20key", "/my%20key"),
            ("/q%20r?s%20t", "/q r?s t"),
        ):
            with self.subTest(path):
                self.node.put(path, "curl")
                self.assertEqual(raw_command("get", self.url, name), b"curl")
                command("put", self.url, name, "no", "--if-missing", status=1)
                command("put", self.url, name, "two")
                self.assertEqual(list(stored(self.node).values()), [b"two"])
                self.assertEqual(self.node.get(path).body, b"two")
                command("del", self.url, name)
                self.assertEqual(stored(self.node), {})

    def test_missing_slash_gets_a_hint(self):
        self.node.put("/a/b", "1")
        self.assertIn("use /a/b", command("get", self.url, "a/b", status=1))
        self.assertIn("use /a/", command("del", self.url, "a/", "--prefix", "--yes", status=1))
        self.assertIn("add --prefix", command("del", self.url, "/a/", status=1))

    def test_get_accepts_what_ls_prints(self):
        keys = [
            b"/a\nb",
            b"/a%0Ab",
            b"/\x1b[2J",
            b"/\xff",
            b"/nul\0",
            b"/\xc2\x9b",
            b"$'x'",
            b"-n",
            b"/it's\\x41\t",
            b"/my keys/a",
            b"/my%20keys/a",
            b"http://localhost:1/a",
            "“a”".encode(),
            "–a".encode(),
            b"user:7",
            b"localhost:1/a",
        ]
        for i, key in enumerate(keys):
            self.node.call("kv/put", key=key, value=b"%d" % i)
        lines = raw_command("ls", self.url).splitlines()
        self.assertEqual(
            [raw_command("get", line, env={"RAFTEXAMPLE_URL": self.url}) for line in lines],
            [b"%d" % keys.index(key) for key in sorted(keys)],
        )
        self.assertEqual(
            len([json.loads(line) for line in raw_command("ls", self.url, "--json").splitlines()]), len(keys)
        )

    def test_values_are_bytes(self):
        for key in ("/plain", "not plain"):
            for value in (b"\0", b"line\n", bytes(range(256)) * 20000):
                raw_command("put", self.url, key, stdin=value)
                self.assertEqual(raw_command("get", self.url, key), value)
            raw_command("put", self.url, key, "-", stdin=b"\xff")
            self.assertEqual(json.loads(raw_command("get", self.url, key, "--json"))["value_base64"], "/w==")
            raw_command("put", self.url, key, stdin=b"x" * (9 << 20), status=1)
            self.assertEqual(raw_command("get", self.url, key), b"\xff")

    def test_terminal_gets_no_control_characters(self):
        odd = "\x1b[2J\x9b\x7f\r"
        self.node.call("kv/put", key=("/k" + odd).encode(), value=b"v")
        self.node.put("/v", "a\tb\n" + odd)
        watch = start_watch(self, self.c, self.url)
        self.node.call("kv/put", key=("/w" + odd).encode(), value=odd.encode())
        watch.wait_said("  put  ")
        outputs = [watch.log().encode()] + [
            at_terminal(args[0], self.url, *args[1:])[1]
            for args in (
                ["get", "/v"],
                ["get", "/v", "--json"],
                ["ls"],
                ["ls", "--json"],
                ["get", "/x" + odd],
                ["put", "/x" + odd, "1"],
                ["del", "/x" + odd],
            )
        ]
        for said in outputs:
            self.assertIn(b"[2J", said)
            self.assertNotRegex(said.decode(), "[\x1b\x9b\x7f\r]")
        self.assertEqual(outputs[1], b"a\tb\n\\x1b[2J\\u009b\\x7f\\r\n")

    def test_conditions_and_ttl(self):
        for key in ("/plain", "/not plain"):
            command("put", self.url, key, "0", "--if-revision", 1, status=1)
            said = raw_command("put", self.url, key, "1", "--if-missing", "--ttl", "1h")
            self.assertIn("exists already", command("put", self.url, key, "2", "--if-missing", status=1))
            revision = json.loads(raw_command("get", self.url, key, "--json"))["revision"]
            self.assertIn(b"at revision %d\n" % revision, said)
            listed = self.node.get(quote(key), headers={"Accept": "application/x-ndjson"})
            self.assertEqual(json.loads(listed.body)["ttl"], 3600)
            command("put", self.url, key, "3", "--if-revision", revision, "--ttl", "1h")
            for args in (("put", self.url, key, "4"), ("del", self.url, key)):
                self.assertIn("does not have revision", command(*args, "--if-revision", revision, status=1))
            self.assertEqual(raw_command("get", self.url, key), b"3")
            command("del", self.url, key, "--if-revision", revision + 1)
        self.assertEqual(stored(self.node), {})

    def test_deletion_of_a_prefix(self):
        doomed = ["/ö 5%/a".encode(), b"/%C3%B6%205%25/b", "/ö 5%25/c".encode()]
        for key in doomed + ["/ö 5".encode(), b"other"]:
            self.node.call("kv/put", key=key, value=b"v")
        args = ("del", self.url, "--prefix", "/ö 5%")
        self.assertEqual(len(raw_command("ls", self.url, args[-1]).splitlines()), 3)
        self.assertIn("add --yes to delete 3 keys", raw_command(*args, stdin=b"y\n", status=1))
        status, said = at_terminal(*args, answer=lambda: b"n\n")
        self.assertEqual(status, 1)
        self.assertIn(b"delete 3 keys that begin with", said)

        def yes_after_a_write():
            self.node.call("kv/put", key="/ö 5%/new".encode(), value=b"v")
            return b"y\n"

        self.assertIn(b"none were deleted", at_terminal(*args, answer=yes_after_a_write)[1])
        self.assertEqual(len(stored(self.node)), 6)
        self.assertIn(b"4 keys are deleted", at_terminal(*args, answer=lambda: b"y\n")[1])
        self.assertIn(b"1 key is deleted", raw_command("del", self.url, "/*", "--prefix", "--yes"))
        self.assertEqual(list(stored(self.node)), [b"other"])

    def test_usage_errors(self):
        self.node.put("/a", "1")
        for name, *args in (
            ["get"],
            ["get", ""],
            ["put", "", "v"],
            ["put", "/a", "v", "--ttl", "soon"],
            ["put", "/a", "v", "--ttl", "0s"],
            ["put", "/a", "v", "--if-revision", "x"],
            ["put", "/a", "v", "--if-revision", "2", "--if-missing"],
            ["put", "/a", "v", "w"],
            ["del"],
            ["del", "", "--prefix", "--yes"],
            ["del", "/", "--prefix", "--yes", "--if-revision", "2"],
        ):
            command(name, self.url, *args, status=2)
        self.assertEqual(at_terminal("put", self.url, "/a")[0], 2)
        self.assertEqual(stored(self.node), {b"/a": b"1"})

    def test_peer_port(self):
        for name, *args in (
            ["get", "/a"],
            ["put", "/a", "1"],
            ["del", "/a"],
            ["ls"],
            ["ls", "/a"],
            ["watch"],
            ["watch", "/status"],
            ["status"],
        ):
            self.assertIn("not the peer URL", command(name, self.node.url, *args, status=1))

    def test_write_without_a_response_is_not_repeated(self):
        proxy = tamper(
            self, self.node, lambda request, _: b"" if request.startswith((b"PUT", b"POST /v3/kv/txn")) else None
        )
        for key in ("/plain", "/not plain"):
            self.assertIn("may have happened", command("put", proxy.url + "," + self.url, key, "v", status=1))
            self.assertEqual(json.loads(raw_command("get", self.url, key, "--json"))["version"], 1)

    def run_while_the_first_stops(self, command, *args):
        """Return the exit status and the output of a command whose first URL passes one health check,
        and then refuses connections."""
        with socket.create_server(("127.0.0.1", 0)) as listener:
            listener.settimeout(60 * PATIENCE)
            urls = "127.0.0.1:%d,%s" % (listener.getsockname()[1], self.url)
            process = start_command(command, urls, *args, text=False, stderr=subprocess.DEVNULL)
            check, _ = listener.accept()
        with process, check:
            self.assertIn(b"GET /health", check.recv(4096))
            check.sendall(b'HTTP/1.1 200 OK\r\nConnection: close\r\nContent-Length: 17\r\n\r\n{"health":"true"}')
            return process.wait(60 * PATIENCE), process.stdout.read().decode()

    def test_member_that_stops_after_it_was_chosen(self):
        """A refused connection has carried no request, so the next URL gets it. health
        must not report the answer of one member under the URL of another."""
        self.assertEqual(self.run_while_the_first_stops("put", "/chosen", "v")[0], 0)
        self.assertEqual(self.node.get("/chosen").body, b"v")
        status, said = self.run_while_the_first_stops("health")
        self.assertEqual(status, 0)
        self.assertIn(self.url + " is healthy", said)

    def test_watch_that_breaks_inside_a_revision(self):
        """The watch then continues at the URL that the member announces."""
        for key in ("/a/1", "/a/2", "/a/3"):
            self.node.put(key, "v")
        proxy = tamper(
            self,
            self.node,
            lambda _, response: response.partition(b'"/a/2"')[0] if b"event: delete" in response else None,
        )
        watch = start_watch(self, self.c, proxy.url, "/a/")
        command("del", self.url, "/a/", "--prefix", "--yes")
        self.node.put("/a/end", "v")
        watch.wait_said("/a/end")
        self.assertTrue(watch.said("continuing after revision"))
        self.assertEqual(
            [line.split()[1:] for line in watch.said("/a/")],
            [["delete", "/a/1"], ["delete", "/a/2"], ["delete", "/a/3"], ["put", "/a/end", "v"]],
        )

    def test_watch_fails_if_changes_are_lost(self):
        watch = start_watch(self, self.c, self.url, "/a")
        watch.pause()
        self.node.stop()
        self.node.start()
        for value in "123":
            revision = self.node.put("/a", value).headers["etag"].strip('"')
        self.node.call("kv/compaction", revision=revision, physical=True)
        watch.resume()
        self.assertEqual(watch.wait_exit(), 1)
        self.assertTrue(watch.said("are not stored"))
        self.assertFalse(watch.said("put"))

    def test_watch_does_not_begin_in_another_cluster(self):
        """Its URL leads elsewhere after it has read the revision. The member announces another."""

        def replace(request, response):
            if b"X-Limit" in request and b'"old"' in response:
                proxy.node = other[1]
                return response
            return None

        with Cluster(1) as other:
            self.node.put("/a", "old")
            for value in ("foreign", "foreign", "foreign"):
                other[1].put("/a", value)
            proxy = tamper(self, self.node, replace)
            watch = start_watch(self, self.c, proxy.url, "/a")
            self.node.put("/a", "ours")
            watch.wait_said("ours")
            self.assertIs(proxy.node, other[1])
            self.assertFalse(watch.said("foreign"))

    def test_watch_does_not_continue_in_another_cluster(self):
        """Its revisions have the same numbers, but belong to other changes."""
        self.node.put("/a", "old")
        watch = start_watch(self, self.c, self.url, "/a")
        watch.pause()
        self.node.stop()
        shutil.rmtree(self.c.data)
        self.node.start()
        for value in "123":
            self.node.put("/a", value)
        watch.resume()
        self.assertEqual(watch.wait_exit(), 1)
        self.assertTrue(watch.said("another cluster"))
        self.assertFalse(watch.said("put"))


class Clusters(unittest.TestCase):
    def test_watch_outlives_its_first_members(self):
        """It also notices that the new member's cluster is replaced."""
        with TimedCluster(1) as c:
            old, new = c[1], c.add_node(2)
            watch = start_watch(self, c, client_url(old), "/", env=c.clock_env())

            def write(node, key):
                command("put", client_url(node), key, "v")
                watch.wait_said(key)

            command("member", "add", client_url(old), 2, new.url)
            new.start()
            command("member", "promote", client_url(old), 2)
            wait_for(lambda: client_url(new).encode() in raw_command("member", "list", client_url(old)), "its URL")
            c.pass_time(5)  # the watch asks for the members after its next event
            write(old, "/first")
            write(old, "/second")
            command("member", "remove", client_url(new), 1)
            old.wait_exit()
            write(new, "/third")

            new.stop()
            shutil.rmtree(c.data)
            new.urls, new.join = ["2=" + new.url], False
            new.start()
            self.assertEqual(watch.wait_exit(), 1)
            self.assertTrue(watch.said("another cluster"))

    def test_watch_continues_at_other_members_with_tls_and_a_token(self):
        with Cluster(3, certs="certs") as c:
            enable_users(c[1])
            env = {"RAFTEXAMPLE_TOKEN": token_of(c[1], "root"), "RAFTEXAMPLE_CACERT": c.certs + "/ca.pem"}
            leader = c.wait_leader()
            first, second = c.others(leader)
            watch = start_watch(self, c, client_url(first), "/k/", "--json", env=env)
            keys = []

            def write(urls):
                for _ in range(3):
                    keys.append("/k/%d" % len(keys))
                    command("put", urls, keys[-1], "v", env=env)

            write(client_url(leader))
            first.kill()
            urls = client_url(first, second, leader)
            write(urls)
            watch.wait_said(keys[-1])
            self.assertEqual([json.loads(line)["key"] for line in watch.said('"event":"put"')], keys)
            self.assertEqual(raw_command("ls", urls, "/k/", env=env).decode().split(), keys)
            self.assertEqual(raw_command("get", urls, "/k/0", env=env), b"v")
            command("del", urls, "/k/0", env=env)
            self.assertIn(b"5 keys", raw_command("del", urls, "/k/", "--prefix", "--yes", env=env))
            self.assertIn(
                "does not accept the token", command("watch", urls, env={**env, "RAFTEXAMPLE_TOKEN": "x"}, status=1)
            )

    def test_user_with_the_right_for_one_folder(self):
        with Cluster(1) as c:
            node, url = c[1], client_url(c[1])
            for user in ("root", "anna"):
                node.call("auth/user/add", name=user, password="secret")
                node.call("auth/role/add", name=user)
                node.call("auth/user/grant", user=user, role=user)
            node.call(
                "auth/role/grant",
                name="anna",
                perm={
                    "permType": "READWRITE",
                    "key": base64.b64encode("/ä b/".encode()).decode(),
                    "range_end": base64.b64encode("/ä b0".encode()).decode(),
                },
            )
            node.put("/secret", "v")
            node.call("auth/enable")
            env = {"RAFTEXAMPLE_USER": "anna:secret"}
            watch = start_watch(self, c, url, "/ä b/", env=env)
            command("put", url, "/ä b/1", "v", "--ttl", "1h", env=env)
            command("put", url, "/ä b/2", "v", env=env)
            self.assertEqual(raw_command("get", url, "/ä b/1", env=env), b"v")
            self.assertIn("there is no key", command("get", url, "/ä b/3", env=env, status=1))
            self.assertEqual(raw_command("ls", url, "/ä b/", env=env).decode(), "/ä b/1\n/ä b/2\n")
            command("del", url, "/ä b/1", env=env)
            command("del", url, "/ä b/", "--prefix", "--yes", env=env)
            wait_for(lambda: len(watch.said("/ä b/")) == 4, "all changes")
            for name, *args in (["get"], ["put", "x"], ["del"], ["ls"], ["watch"]):
                self.assertIn("permission denied", command(name, url, "/secret", *args, env=env, status=1))
