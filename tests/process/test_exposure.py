"""A port that other machines can reach has TLS and a login, unless the node has --insecure. A setting
that the node does not know stops its start."""

import json
import os
import pathlib
import tempfile
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.namespaces import can_have_hosts, with_hosts
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import http
from tests.lib.python.tls import make_certificates, tls_context
from tests.lib.python.users import PASSWORD, basic
from tests.lib.python.waiting import wait_for

FOREIGN = "192.0.2.1"  # addresses of TEST-NET-1 are never assigned
CLUSTER_PAGE = {"Accept": "application/vnd.raftexample.cluster+json"}


class Refusals(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.certs = cls.enterClassContext(tempfile.TemporaryDirectory())
        make_certificates(cls.certs)
        cls.cert, cls.key, cls.ca = (os.path.join(cls.certs, name) for name in ("node.pem", "node.key", "ca.pem"))

    def refused(self, *args, env=None, before=()):
        """Return the error of a node that must exit with status 2, and leave its directory empty."""
        with tempfile.TemporaryDirectory() as d:
            done = run(*args, before=before, env=env, cwd=d, end=30)
            self.assertEqual((done.returncode, os.listdir(d)), (2, []), done.stderr)
            return done.stderr

    def test_peer_port(self):
        url = "http://%s:1" % FOREIGN
        for args in (
            ["--cluster", url],
            ["--cluster", url, "--join"],
            ["--cluster", url, "--join", "http://127.0.0.1:1"],
            ["--cluster", "https://%s:1" % FOREIGN, "--peer-auto-tls"],
            ["--cluster", url, "--cert", self.cert, "--key", self.key, "--client-ca", self.ca],
            ["--members", "a=%s,b=http://127.0.0.1:1" % url, "--name", "a"],
            ["--listen-peers", "0.0.0.0"],
            ["--listen-peers", "::"],
            ["--listen-peers", "127.0.0.1,[2001:db8::1]:1,::1"],
        ):
            with self.subTest(args):
                self.assertRegex(self.refused(*args), "the peer port .* --secret .* --peer-ca.* --insecure")

    def test_client_port(self):
        for args in (
            ["--host", "0.0.0.0"],
            ["--host", "127.0.0.1,::ffff:" + FOREIGN],
            ["--host", "127.0.0.1,http://0.0.0.0:1", "--cert", self.cert, "--key", self.key],
            ["--host", "::", "--members", "a=http://127.0.0.1:1", "--name", "a"],
            ["--host", "0.0.0.0", "--insecure=false"],
        ):
            with self.subTest(args):
                self.assertRegex(self.refused(*args), "the client port .* --secret .* --cert.* --insecure")

    def test_flags_of_etcd(self):
        peers = "https://%s:1" % FOREIGN
        for args in (
            ["--listen-client-urls=http://0.0.0.0:1", "--advertise-client-urls=http://%s:1" % FOREIGN],
            ["--listen-client-http-urls=http://0.0.0.0:1"],
            ["--listen-peer-urls=http://0.0.0.0:1"],
            [
                "--listen-peer-urls=" + peers,
                "--initial-advertise-peer-urls=" + peers,
                "--initial-cluster=default=" + peers,
                "--peer-cert-file=" + self.cert,
                "--peer-key-file=" + self.key,
            ],
        ):
            with self.subTest(args):
                self.assertRegex(self.refused("etcd", *args), "RAFTEXAMPLE_SECRET .* RAFTEXAMPLE_INSECURE=true")

    def test_names(self):
        if os.geteuid() != 0 or not can_have_hosts():
            self.skipTest("needs root, for an /etc/hosts of the node's own")
        hosts = pathlib.Path(self.certs, "hosts")
        hosts.write_text(f"127.0.0.2 both\n{FOREIGN} both\n{FOREIGN} localhost\n127.0.1.1 own\n")
        for args in (
            ["--host", "both"],
            ["--host", "localhost"],
            ["--members", "a=http://own:1", "--name", "a"],
        ):  # would listen on all addresses
            with self.subTest(args):
                self.assertIn("is not on loopback", self.refused(*args, before=with_hosts(str(hosts))))

    def test_unknown_variables(self):
        for name, says in (
            ("RAFTEXAMPLE_SECRET_FILE", "did you mean RAFTEXAMPLE_SECRET?"),
            ("RAFTEXAMPLE_COLOR", "correct or remove this variable"),
        ):
            for args in ([], ["--members", "http://127.0.0.1:1"], ["etcd"]):
                with self.subTest((name, args)):
                    self.assertIn(says, self.refused(*args, env={name: "x"}))

    def test_token_file(self):
        """A node that ignored the setting would give every client all rights."""
        advice = "was removed.*give each client a user, and enable users"
        for args in ([], ["--members", "http://127.0.0.1:1"], ["etcd"]):
            with self.subTest(args):
                if args != ["etcd"]:  # with etcd's flags, there was only the variable
                    self.assertRegex(self.refused(*args, "--tokens", os.devnull), advice)
                self.assertRegex(self.refused(*args, env={"RAFTEXAMPLE_TOKENS": os.devnull}), advice)


class Logins(unittest.TestCase):
    """The node listens on 0.0.0.0 at its `port`, and on loopback at `self.local`. All clients come from
    127.0.0.1, as they would through a proxy."""

    def start(self, **flags):
        c = self.c = self.enterContext(Cluster(1, {"bcrypt_cost": 4}, start=False, certs="certs"))
        self.local, self.stranger = free_port(), tls_context(c.certs, has_cert=False)
        c[1].start(host="0.0.0.0,http://127.0.0.1:%d" % self.local, **flags)
        wait_for(lambda: http(self.local, "GET", "/health").status == 200, "a healthy node")

    def ask(self, method, path, body=None, headers=None):
        return http(self.c[1].port, method, path, body, headers, tls=self.stranger)

    def call_locally(self, path, **fields):
        self.assertEqual(http(self.local, "POST", "/v3/" + path, json.dumps(fields)).status, 200)

    def status_command(self, user):
        return run(
            "status",
            "https://127.0.0.1:%d" % self.c[1].port,
            "--cacert",
            self.c.flags["peer_ca"],
            env={"RAFTEXAMPLE_USER": user},
        )

    def test_port_opens_for_users_once_they_are_enabled(self):
        self.start()
        self.assertEqual(http(self.local, "PUT", "/k", "v").status, 204)
        for r in (
            self.ask("GET", "/k"),
            self.ask("GET", "/k", headers={"Authorization": "Bearer x"}),
            self.ask("POST", "/v3/auth/enable", "{}"),
        ):
            self.assertEqual(r.status, 401)
            self.assertIn(b"raftexample user add", r.body)

        self.call_locally("auth/user/add", name="root", password="pw")
        self.call_locally("auth/user/grant", user="root", role="root")
        self.call_locally("auth/enable")
        self.assertEqual(self.ask("GET", "/k").status, 401)
        self.assertIn("does not accept the user", self.status_command("root:wrong").stderr)
        self.assertEqual(self.status_command("root:pw").returncode, 0)
        token = json.loads(self.ask("POST", "/v3/auth/authenticate", '{"name":"root","password":"pw"}').body)["token"]
        for path in ("/k", "/times", "/debug/vars"):
            self.assertEqual(self.ask("GET", path, headers={"Authorization": token}).status, 200, path)

    def test_any_user_may_see_the_members(self):
        self.start()
        for name in ("root", "job"):
            self.call_locally("auth/user/add", name=name, password=PASSWORD)
        self.call_locally("auth/user/grant", user="root", role="root")
        self.call_locally("auth/enable")
        for name, status in (("job", 200), ("other", 401)):
            self.assertEqual(self.ask("GET", "/", headers={**CLUSTER_PAGE, **basic(name)}).status, status)
            self.assertEqual(self.ask("POST", "/v3/cluster/member/list", "{}", basic(name)).status, status)

    def test_insecure_needs_no_login(self):
        self.start(insecure=True)
        self.assertEqual(self.ask("PUT", "/k", "v").status, 204)

    def test_certificate_is_a_login(self):
        with Cluster(1, start=False, certs="certs") as c:
            c[1].start(host="0.0.0.0", listen_peers="0.0.0.0", client_ca=c.flags["peer_ca"], if_empty="found")
            wait_for(lambda: c[1].put("/k", "v").status == 204, "a write")

    def test_metrics_port_of_an_open_cluster(self):
        for flags, is_shown in (({}, False), ({"insecure": True}, True)):
            port = free_port()
            with self.subTest(flags), Cluster(1, {"listen_metrics": "0.0.0.0:%d" % port, **flags}) as c:
                self.assertEqual(c[1].put("/payroll/ann", "1").status, 204)
                text = b"".join(http(port, "GET", page).body for page in ("/status", "/status?minutes", "/metrics"))
                self.assertEqual((b"payroll" in text, b'"clients"' in text), (False, is_shown))
