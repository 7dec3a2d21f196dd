"""Type every command against a real etcd. It must either do its job, or say that the server
is etcd and what to use there. tests/foreign/interop repeats this with the newest etcd."""

import base64
import json
import os
import tempfile
import unittest

import pytest

from tests.lib.python import etcd
from tests.lib.python.command_help import help_of, names
from tests.lib.python.commands import run, start_command
from tests.lib.python.keys import encoded
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import http
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

PEER = "http://127.0.0.1:9"

# The commands that cannot work on etcd, with arguments after the URL. The member is called n1.
REFUSED = {
    "ls": ["", "/a", "/health --exit-code", "--folders", "--json"],
    "watch": ["", "/a --json", "/a -- true"],
    "changes": ["", "/a --since 1h", "--follow", "/version --since 1"],
    "blame": ["/a", "/a --at 2", "/missing"],
    "undo": ["/a --to 1 --yes", "/ --to 10m --dry-run", "/a --from state.db --yes"],
    "export": ["", "/version", "/a --at 2"],
    "status": ["", "--json", "--wait", "--may-restart n1"],
    "member add": ["4 " + PEER, "4 %s --copy" % PEER],
    "member remove": ["n1", "4", "8e9e05c52164694d --force"],
    "member demote": ["n1"],
    "member promote": ["n1", "4"],
    "member replace": ["n1 " + PEER, "n1 4 " + PEER],
    "rights": [""],
    "user add": ["shop --write /shop/ --secret secret"],
    "user grant": ["shop --read /prices/"],
    "user revoke": ["shop --read /prices/"],
}

# The commands that work on etcd, with the test that shows it.
WORKING = {
    "put": "test_keys",
    "get": "test_keys",
    "del": "test_keys",
    "import": "test_import",
    "backup": "test_backup",
    "health": "test_members",
    "member list": "test_members",
    "move-leader": "test_members",
    "lock": "test_lock",
    "init": "test_init",
    "user remove": "test_user_remove",
    "register": "test_register",
}


class Table(unittest.TestCase):
    def test_every_command_with_a_url_has_a_row(self):
        with_url = [name for name in names() if "\nURL is the client URL" in help_of(name)]
        self.assertEqual(sorted(with_url), sorted([*REFUSED, *WORKING]))
        for test in WORKING.values():
            self.assertTrue(hasattr(OnEtcd, test), test)


@pytest.mark.needs("etcd")
class OnEtcd(unittest.TestCase):
    def release(self):
        return etcd.Release("3.4", "etcd", "etcdctl", "etcdctl")

    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="raftexample-on-etcd-")
        self.addCleanup(folder.cleanup)
        self.dir = folder.name
        self.server = etcd.Server(self.release(), self.dir)
        self.addCleanup(self.server.kill)
        self.server.__enter__()
        self.url = "http://127.0.0.1:%d" % self.server.port

    def typed(self, name, *args, status=0, stdin="", env=None):
        """Run a command with the URL of etcd, and return its stdout and stderr."""
        return run(*name.split(), self.url, *args, status=status, env=env, cwd=self.dir, stdin=stdin, end=30).output

    def call(self, path, **request):
        r = http(self.server.port, "POST", "/v3/" + path, json.dumps(request))
        self.assertEqual(r.status, 200, r)
        return json.loads(r.body)

    def pairs(self):
        kvs = self.call("kv/range", key="AA==", range_end="AA==").get("kvs", [])
        return {base64.b64decode(kv["key"]).decode(): base64.b64decode(kv.get("value", "")).decode() for kv in kvs}

    def test_refusals(self):
        self.typed("put", "/a", "old")
        self.typed("backup", "state.db")
        self.typed("put", "/a", "new")
        run("secret", "secret", status=0, cwd=self.dir)
        for name, lines in REFUSED.items():
            for line in lines:
                with self.subTest(name, line=line):
                    text = self.typed(name, *line.split(), status=1)
                    self.assertRegex(
                        text.splitlines()[-1], "^raftexample %s: %s runs etcd, .*etcdctl " % (name, self.url)
                    )
                    self.assertNotRegex(text, "peer URL|no key|404|upgrade it")
        self.assertEqual(self.pairs(), {"/a": "new"})
        self.assertEqual(len(self.call("cluster/member/list")["members"]), 1)

    def test_init(self):
        self.assertIn("already exists", self.typed("init"))

    def test_user_remove(self):
        self.call("auth/user/add", name="shop", password="x")
        self.typed("user remove", "shop")
        self.assertNotIn("users", self.call("auth/user/list"))

    def test_lock(self):
        """The inner command finds the lock taken, and the outer one passes on its status."""
        text = self.typed(
            "lock",
            "/l",
            "--",
            os.path.abspath(BINARY),
            "lock",
            self.url,
            "/l",
            "--timeout",
            "100ms",
            "--",
            "true",
            status=124,
        )
        self.assertIn("/l is taken", text)
        self.assertEqual(self.pairs(), {})

    def test_register(self):
        with start_command("register", self.url, "/s/1", "a", stdout=None) as command:
            try:
                self.assertIn("is registered", command.stderr.readline())
                self.assertEqual(self.pairs(), {"/s/1": "a"})
            finally:
                command.terminate()
        self.assertEqual(self.pairs(), {})

    def test_keys(self):
        # etcd has pages at some of these paths. The last two are one key only for us.
        keys = ["/a", "plain", "/health", "/metrics", "/version", "/v3/kv/put", "//b", "/c d", "/c%20d"]
        for key in keys:
            self.typed("put", key, "of " + key)
        self.assertEqual(self.pairs(), {key: "of " + key for key in keys})
        for key in keys:
            self.assertEqual(self.typed("get", key), "of " + key)
        self.typed("put", "/large", stdin="x" * 1400000)
        self.assertEqual(len(self.pairs()["/large"]), 1400000)

        revision = json.loads(self.typed("get", "/a", "--json"))["revision"]
        self.typed("put", "/a", "x", "--if-missing", "--exit-code", status=3)
        self.typed("put", "/a", "x", "--if-revision", str(revision + 1), "--exit-code", status=3)
        self.typed("put", "/a", "x", "--if-revision", str(revision), "--ttl", "1h")
        lease = self.call("kv/range", key=encoded("/a"))["kvs"][0]["lease"]
        self.assertEqual(self.call("lease/timetolive", ID=lease)["grantedTTL"], "3600")
        self.typed("del", "/a", "--if-revision", str(revision), "--exit-code", status=3)
        self.typed("del", "/a")
        self.typed("get", "/a", "--exit-code", status=3)

        self.assertNotIn("undo", self.typed("del", "/c d", "--prefix", "--yes"))
        self.typed("del", "/c d", status=1)
        self.assertEqual([key for key in self.pairs() if key.startswith("/c")], ["/c%20d"])

    def test_import(self):
        pairs = {"/from/%d" % i: str(i) for i in range(300)}
        lines = "".join(json.dumps({"key": k, "value": v}) + "\n" for k, v in pairs.items())
        self.assertIn("300 keys would be set", self.typed("import", "-", "--dry-run", stdin=lines))
        self.typed("put", "/to/7", "kept")
        self.typed("import", "-", "--from", "/from/", "--to", "/to/", "--missing", stdin=lines)
        expected = {k.replace("from", "to"): v for k, v in pairs.items()}
        self.assertEqual(self.pairs(), {**expected, "/to/7": "kept"})
        for size in (1600000, 3000000):
            line = json.dumps({"key": "/large", "value": "x" * size})
            self.assertIn("larger --max-request-bytes", self.typed("import", "-", stdin=line, status=1))

    def test_prune(self):
        """On etcd, another spelling is another folder, and there is no undo."""

        def lines(keys):
            return "".join(json.dumps({"key": key, "value": "1"}) + "\n" for key in keys)

        self.typed("import", "-", stdin=lines(["/c d/%d" % i for i in range(300)] + ["/c%20d/1"]))
        self.typed("put", "/c d/lock", "me", "--ttl", "1h")
        prune = ("import", "-", "--prune", "/c d/", "--yes")
        self.assertIn("no key below", self.typed(*prune, stdin=lines(["/c%20d/1"]), status=1))
        self.assertNotIn("undo", self.typed(*prune, stdin=lines(["/c d/7"])))
        self.assertEqual(self.pairs(), {"/c d/7": "1", "/c d/lock": "me", "/c%20d/1": "1"})
        before = self.call("kv/range", key="AA==")["header"]["revision"]
        self.typed(*prune, stdin=lines(["/c d/7"]))
        self.assertEqual(self.call("kv/range", key="AA==")["header"]["revision"], before)

    def test_backup(self):
        self.typed("put", "/a", "saved")
        self.assertIn("checksum verified", self.typed("backup", "state.db"))
        exported = etcd.run(BINARY, "export", os.path.join(self.dir, "state.db"))
        self.assertEqual(json.loads(exported)["value"], "saved")
        os.mkdir(os.path.join(self.dir, "kept"))
        self.assertIn(
            "the backup is stored, but --keep does not work with etcd",
            self.typed("backup", "kept", "--keep", "1", status=1),
        )
        self.assertEqual(len(os.listdir(os.path.join(self.dir, "kept"))), 1)

    def start_second_member(self):
        """Add the voter n2 to etcd, and return its id once it serves clients."""
        url, peer = ("http://127.0.0.1:%d" % free_port() for _ in range(2))
        member = self.call("cluster/member/add", peerURLs=[peer])["member"]
        second = Process(os.path.join(self.dir, "n2.log"))
        second.spawn(
            [
                self.server.release.server,
                "--name=n2",
                "--data-dir=" + self.dir + "/n2",
                "--listen-client-urls=" + url,
                "--advertise-client-urls=" + url,
                "--listen-peer-urls=" + peer,
                "--initial-advertise-peer-urls=" + peer,
                "--initial-cluster=n1=%s,n2=%s" % (self.server.peer_url, peer),
                "--initial-cluster-state=existing",
            ]
        )
        self.addCleanup(second.kill)
        second.wait(lambda: second.said("ready to serve client requests"), "the second member")
        return member["ID"]

    def test_members(self):
        self.assertIn("is healthy", self.typed("health"))
        self.assertIn("is alive", self.typed("health", "--alive"))
        own = self.call("cluster/member/list")["members"][0]["ID"]
        listed = json.loads(self.typed("member list", "--json"))
        self.assertEqual((listed["id"], listed["role"], listed["client_url"]), (own, "leader", self.url))
        other = self.start_second_member()
        for word, leader in (("n2", other), (own, own), ("%x" % int(other), other)):
            self.assertIn("leads", self.typed("move-leader", word))
            wait_for(lambda leader=leader: self.call("maintenance/status").get("leader") == leader, "the leader")

    def test_logins(self):
        self.call("auth/user/add", name="root", password="word")
        self.call("auth/role/add", name="root")
        self.call("auth/user/grant", user="root", role="root")
        self.call("auth/enable")
        token = self.call("auth/authenticate", name="root", password="word")["token"]
        self.assertIn("requires a user and a password", self.typed("get", "/a", status=1))
        self.assertIn("refuses to log in", self.typed("get", "/a", status=1, env={"RAFTEXAMPLE_USER": "root:wrong"}))
        for i, env in enumerate(({"RAFTEXAMPLE_USER": "root:word"}, {"RAFTEXAMPLE_TOKEN": token})):
            self.typed("put", "/a", str(i), env=env)
            self.assertEqual(self.typed("get", "/a", env=env), str(i))
            self.typed("backup", "%d.db" % i, env=env)
            self.typed("member list", env=env)
            self.assertIn("runs etcd", self.typed("ls", status=1, env=env))
