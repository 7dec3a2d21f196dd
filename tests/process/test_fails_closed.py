"""A mistake in the access rules, or a copy of the data, must not open a cluster."""

import glob
import json
import os
import pathlib
import ssl
import subprocess
import unittest

from tests.lib.python import token_key
from tests.lib.python.archives import bases_in
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command
from tests.lib.python.grpc_call import grpc
from tests.lib.python.keys import encoded
from tests.lib.python.raw_http import http
from tests.lib.python.settings import ROOT
from tests.lib.python.tls import tls_context
from tests.lib.python.token_key import content_of, has_key_of
from tests.lib.python.users import add_user, basic, enable_users, user_env
from tests.lib.python.waiting import wait_for

ADMIN, SHOP = basic("root"), basic("shop")
LOCAL = {"X-Consistency": "local"}
LACKS_LIST = b"because it has no list of revoked clients"


def write(path, *lines):
    pathlib.Path(path + ".new").write_text("".join(text + "\n" for text in lines), encoding="utf-8")
    os.rename(path + ".new", path)
    return path


def warnings_of(node):
    return {w["code"] for w in node.status()["warning_details"]}


def restart(node, **flags):
    node.stop()
    node.start(**flags)


class RulesOfMembers(unittest.TestCase):
    def wait_status(self, node, status):
        wait_for(lambda: node.get("/a").status == status, "status %d" % status)

    def revoke(self, c, name):
        """Let the cluster require certificates, revoke that of a new client, and return the text of the list."""
        c.flags["client_ca"] = c.flags["peer_ca"]
        for flag in ("--client", "--revoke"):
            subprocess.run([ROOT + "/scripts/certificates", c.certs, flag, name], check=True, stdout=subprocess.DEVNULL)
        return pathlib.Path(c.certs, "crl.pem").read_text(encoding="ascii")

    def test_list_of_revoked_clients(self):
        with TimedCluster(3, start=False, certs="certs") as c:
            text = self.revoke(c, "alice")
            crl = write(c.dir + "/crl.pem", text)
            c.start()
            self.assertEqual(c[1].put("/a", "1").status, 204)

            # A list is introduced by a rolling restart, in which two members always serve.
            restart(c[1], client_crl=crl)
            self.wait_status(c[1], 200)
            self.wait_status(c[2], 200)
            restart(c[2], client_crl=crl)
            self.wait_status(c[2], 200)
            wait_for(lambda: LACKS_LIST in c[3].get("/a").body, "the last member to refuse")
            self.assertEqual(c[3].put("/a", "2").status, 503)
            r = c[3].http("POST", "/v3/kv/range", json.dumps({"key": encoded("/a"), "serializable": True}))
            self.assertEqual(r.status, 503)
            self.assertIn("--client-crl", json.loads(r.body)["refusal"])
            self.assertIn("access_rules_missing", warnings_of(c[3]))

            # The member does not serve after a restart either, while it hears nobody.
            wait_for(lambda: os.path.exists(c[3].snap_dir + "/access-rules"), "the note")
            for node in (c[3], c[2], c[1]):
                node.kill()
            c[3].start()
            wait_for(lambda: LACKS_LIST in c[3].get("/a", headers=LOCAL).body, "the refusal")
            c[3].kill()

            # The spelling of the file does not matter, but its content does.
            own = write(c.dir + "/own", "# mine", text)
            for node, path in zip(c.nodes, (crl, crl, own), strict=True):
                node.start(client_crl=path)
            c.wait_ready()
            c.pass_time(15)
            self.assertNotIn("access_rules_differ", warnings_of(c[3]))
            write(own, self.revoke(c, "bob"))
            c.hurry_until(lambda: "access_rules_differ" in warnings_of(c[1]), "the warning")
            self.wait_status(c[3], 200)

            # It is removed by a rolling restart, too.
            restart(c[1])
            wait_for(lambda: LACKS_LIST in c[1].get("/a").body, "the first member to refuse")
            restart(c[2])
            for node in (c[1], c[2]):
                self.wait_status(node, 200)

    def test_request_before_the_first_hello(self):
        """A member that knows nothing of the others' list lets a request wait for a leader. The first hello ends it."""
        with Cluster(3, start=False, certs="certs") as c:
            crl = write(c.dir + "/crl.pem", self.revoke(c, "alice"))
            for node in c.nodes:
                node.start(client_crl=crl)
            c.wait_ready()
            self.assertEqual(c[1].put("/a", "1").status, 204)
            note = c[3].snap_dir + "/access-rules"
            wait_for(lambda: os.path.exists(note), "the note")
            for node in c.nodes:
                node.kill()
            os.remove(note)
            c[3].start()
            with c[3].conn() as conn:
                conn.send(b"GET /a HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
                for node in (c[1], c[2]):
                    node.start(client_crl=crl)
                self.assertEqual(conn.response().status, 503)
            c.wait_caught_up()
            self.assertIn(LACKS_LIST, c[3].get("/a", headers=LOCAL).body)

    def test_revoked_certificates(self):
        with Cluster(3, start=False, certs="certs") as c:

            def certificates(*args):
                subprocess.run([ROOT + "/scripts/certificates", c.certs, *args], check=True, stdout=subprocess.DEVNULL)

            def login(name):
                certificates("--client", name)
                context = tls_context(c.certs, has_cert=False)
                context.load_cert_chain("%s/%s/client.pem" % (c.certs, name), "%s/%s/client.key" % (c.certs, name))
                return context

            def status(node, context):
                try:
                    return http(node.port, "GET", "/a", tls=context).status
                except ssl.SSLError, OSError:
                    return None

            def install(before=""):
                return write(c.dir + "/crl.pem", before + pathlib.Path(c.certs, "crl.pem").read_text(encoding="ascii"))

            alice, bob, carol = map(login, ("alice", "bob", "carol"))
            certificates("--revoke", "alice")
            c.flags["client_ca"] = c.flags["peer_ca"]
            for node in (c[1], c[2]):
                node.start(client_crl=install())
            c[3].start()
            c[3].wait_said("no list of revoked clients")
            self.assertEqual(status(c[3], alice), 503)
            self.assertIn("access_rules_missing", warnings_of(c[3]))

            # A damaged list does not keep the certificates in an intact one alive.
            wait_for(lambda: status(c[1], bob) == 404, "a read")
            certificates("--revoke", "bob")
            install("-----BEGIN X509 CRL-----\nAAAA\n-----END X509 CRL-----\n")
            wait_for(lambda: "access_file_invalid" in warnings_of(c[1]), "the warning")
            self.assertEqual([status(c[1], context) for context in (alice, bob, carol)], [None, None, 404])


class Refusals(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        c = cls.enterClassContext(Cluster(1, {"bcrypt_cost": 4}))
        add_user(c[1], "shop", write=["/shop", "/shop/"])
        enable_users(c[1])
        cls.node = c[1]
        cls.url = "http://127.0.0.1:%d" % c[1].port

    def call(self, path, **fields):
        return self.node.http("POST", "/v3/" + path, json.dumps(fields), SHOP)

    def test_folder_has_no_neighbours(self):
        for key, status in (("/shop", 204), ("/shop/a", 204), ("/shopping", 403), ("/shop-b", 403)):
            self.assertEqual(self.node.put(key, "1", headers=ADMIN).status, 204)
            self.assertEqual(self.node.put(key, "2", headers=SHOP).status, status, key)
        for headers in ({"Accept": "application/x-ndjson"}, {"Accept": "text/event-stream"}):
            self.assertEqual(self.node.get("/shop", headers=SHOP | headers).status, 403)
        self.assertEqual(self.call("kv/range", key=encoded("/shop"), range_end=encoded("/shop0")).status, 403)
        self.assertEqual(self.call("kv/range", key=encoded("/shop/"), range_end=encoded("/shop0")).status, 200)
        names = self.node.get("/", headers=SHOP | {"Accept": "application/x-ndjson", "X-Delimiter": "/"})
        self.assertEqual(names.body, b'{"key":"/shop"}\n{"folder":"/shop/"}\n')
        undo = ("undo", self.url, "/shop", "--to", "2", "--dry-run")
        self.assertNotRegex(command(*undo, env=user_env("shop")), "/shopping|/shop-b")
        self.assertIn("permission denied", command(*undo, "--prefix", env=user_env("shop"), status=1))

    def test_lease_of_a_neighbour(self):
        for lease, key, status in ((1, "/shop", 200), (2, "/shopping", 403)):
            self.node.call("lease/grant", ADMIN, ID=lease, TTL=600)
            self.node.call("kv/put", ADMIN, key=key.encode(), lease=lease)
            r = self.call("lease/revoke", ID=lease)
            self.assertEqual(r.status, status)
            self.assertNotIn(b"/shopping", r.body)

    def test_refusal_names_who_and_what(self):
        said = "shop may not write /billing/vat: ask an administrator to run raftexample user grant shop --write /billing/vat"
        self.assertIn(said.encode(), self.node.put("/billing/vat", "19", headers=SHOP).body)
        self.assertIn(said, command("put", self.url, "/billing/vat", "19", env=user_env("shop"), status=1))
        answer = json.loads(
            self.call(
                "kv/txn", success=[{"request_put": {"key": encoded(key)}} for key in ("/shop/a", "/billing/vat")]
            ).body
        )
        self.assertEqual(answer["message"], "etcdserver: permission denied")
        self.assertIn(said, answer["refusal"])
        head = grpc(
            self.node.port, "etcdserverpb.KV/Put", b"\x0a\x0c/billing/vat", "Authorization: " + SHOP["Authorization"]
        )
        self.assertIn("grpc-message: etcdserver: permission denied\r\n", head)
        self.assertIn(said, head)
        self.assertIn(
            "shop may not call MemberRemove: log in as an administrator",
            json.loads(self.call("cluster/member/remove", ID=7).body)["refusal"],
        )

    def test_keys_stay_text(self):
        for key in ("/a\n\x1b[2Jb", "/user name is empty", "/" + "\x01" * 4000):
            said = command("put", self.url, key, "1", env=user_env("shop"), status=1)
            self.assertIn("shop may not write /", said)
            self.assertTrue(said.rstrip("\n").isprintable(), said)

    def test_log_has_a_bounded_rate(self):
        for _ in range(50):
            self.node.put("/billing/vat", "19", headers=SHOP)
        self.assertLess(len(self.node.wait_said("refused: shop may not")), 10)

    def test_decoding_is_bounded(self):
        def peak_mib():
            status = pathlib.Path("/proc/%d/status" % self.node.proc.pid).read_text(encoding="ascii")
            return int(status.split("VmHWM:")[1].split()[0]) // 1024

        tiny_fields = b"\x78\x00" * 1000000
        before = peak_mib()
        for method in (
            "etcdserverpb.Lease/LeaseGrant",
            "etcdserverpb.Watch/Watch",
            "etcdserverpb.KV/Txn",
            "etcdserverpb.Auth/Authenticate",
            "grpc.health.v1.Health/Check",
        ):
            self.assertIn(
                "user name is empty", grpc(self.node.port, method, tiny_fields[:100], size=len(tiny_fields)), method
            )
        for method in ("Lease/LeaseGrant", "Lease/LeaseKeepAlive", "Watch/Watch", "Maintenance/Alarm"):
            self.assertIn(
                "cannot be decoded",
                grpc(self.node.port, "etcdserverpb." + method, tiny_fields, "Authorization: " + ADMIN["Authorization"]),
                method,
            )
        urls = json.dumps({"peerURLs": [""] * 600000}, separators=(",", ":"))
        for headers, text in (({}, b"user name is empty"), (ADMIN, b"cannot be decoded")):
            self.assertIn(text, self.node.http("POST", "/v3/cluster/member/add", urls, headers).body)
        self.assertLess(peak_mib() - before, 40)
        self.assertIn("user name is empty", grpc(self.node.port, "etcdserverpb.KV/Put", b"\xff"))
        self.node.call(
            "kv/txn",
            SHOP,
            success=[{"request_put": {"key": b"/shop/%d" % i, "value": bytes(10000)}} for i in range(128)],
        )


class Copies(unittest.TestCase):
    def test_backup_has_no_key_for_tokens(self):
        with Cluster(1, {"bcrypt_cost": 4}) as c, Cluster(3, start=False) as copy:

            def status(node, token):
                return node.get("/a", headers={"Authorization": token}).status

            token_key.enable_users(c[1])
            token = token_key.log_in(c[1])
            backup, archive = c.dir + "/b.backup", c.dir + "/archive"
            command("backup", "http://127.0.0.1:%d" % c[1].port, backup, "--token", token)
            self.assertTrue(any(has_key_of(token, content_of(path)) for path in glob.glob(c[1].snap_dir + "/*.snap*")))
            self.assertFalse(has_key_of(token, content_of(backup)))

            restart(c[1], archive=archive)
            wait_for(lambda: bases_in(archive), "a backup in the archive")
            self.assertEqual(status(c[1], token), 404)
            c[1].call("auth/role/add", {"Authorization": token}, name="other")
            c[1].stop()
            for path in pathlib.Path(archive).rglob("*"):
                self.assertFalse(path.is_file() and has_key_of(token, content_of(path)), path)

            # Logins work even if one member of the restored cluster never starts.
            for node in (copy[1], copy[2]):
                command(
                    "restore",
                    backup,
                    "--id",
                    node.id,
                    "--cluster",
                    ",".join(node.urls),
                    "--data-dir",
                    copy.data,
                    "--old-logins",
                )
                node.start()
            copy.wait_leader()
            other = token_key.log_in(copy[1])
            wait_for(lambda: status(copy[2], other) == 404, "the token at the other member")
            self.assertEqual(status(copy[1], token), 401)
            c.start()
            self.assertEqual(status(c[1], other), 401)
