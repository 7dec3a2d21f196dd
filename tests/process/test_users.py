"""Users and roles of etcd: with etcdctl as in its documentation, and for every other
kind of request at the client port."""

import json
import os
import subprocess
import tempfile
import time
import unittest

import jwt

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, etcdctl, run
from tests.lib.python.grpc_call import grpc
from tests.lib.python.keys import encoded
from tests.lib.python.ports import free_port, is_free
from tests.lib.python.raw_http import http, request_bytes
from tests.lib.python.settings import ROOT
from tests.lib.python.tls import tls_context
from tests.lib.python.users import add_user, basic, enable_users, grant
from tests.lib.python.waiting import wait_for


class Users(unittest.TestCase):
    def call(self, node, path, token=None, **fields):
        """Call the JSON gateway. Returns the status and the response."""
        headers = {"Authorization": token} if token else {}
        r = node.http("POST", "/v3/" + path, json.dumps(fields), headers)
        return r.status, json.loads(r.body)

    def set_up(self, c):
        """Add the users root, and ann, who may read and write /app/, and enable
        authentication."""
        self.assertEqual(c[1].put("/app/a", "1").status, 204)
        add_user(c[1], "ann", password="word")
        c[1].call("auth/role/add", name="app")
        grant(c[1], "app", "READWRITE", "/app/")
        c[1].call("auth/user/grant", user="ann", role="app")
        enable_users(c[1], "secret")

    def token(self, node, user, password):
        status, answer = self.call(node, "auth/authenticate", name=user, password=password)
        self.assertEqual(status, 200, answer)
        return answer["token"]

    def test_passwords_count_as_a_whole(self):
        """bcrypt uses only 72 bytes of a password, and stops at a 0 byte. Passwords
        that exceed this are refused instead of being cut."""
        with Cluster(1) as c:
            self.set_up(c)
            root = self.token(c[1], "root", "secret")
            for path in ("auth/user/add", "auth/user/changepw"):
                name = "bob" if path.endswith("add") else "ann"
                for password in ("word\0-and-more", "\0", "x" * 73, "\u00fc" * 37):
                    status, answer = self.call(c[1], path, root, name=name, password=password)
                    self.assertEqual((status, answer["code"]), (400, 3), (path, password))
                    self.assertIn("U+0000" if "\0" in password else "at most 72 bytes", answer["message"])
            status, answer = self.call(c[1], "auth/user/add", root, name="bob", password="\u00fc" * 36)
            self.assertEqual(status, 200, answer)
            for name, password in (("ann", "word"), ("bob", "\u00fc" * 36)):
                self.token(c[1], name, password)
                self.assertNotEqual(c[1].http("GET", "/app/a", None, basic(name, password)).status, 401)
                for wrong in (password + "\0", password + "\0x", password + "x", "\0" + password):
                    status, answer = self.call(c[1], "auth/authenticate", name=name, password=wrong)
                    self.assertEqual(status, 400, (name, wrong, answer))
                    self.assertEqual(c[1].http("GET", "/app/a", None, basic(name, wrong)).status, 401)

    def test_range_has_no_keys_by_their_escapes(self):
        """Escapes sort before letters, but the letters that they encode need not."""
        with Cluster(1, {"bcrypt_cost": 4}) as c:
            node = c[1]
            self.set_up(c)
            root, ann = self.token(node, "root", "secret"), basic("ann", "word")
            as_list = {"Accept": "application/x-ndjson"}
            for folder in ("/users/", "/%C3%BC/"):
                self.call(
                    node,
                    "auth/role/grant",
                    root,
                    name="app",
                    perm={"permType": "READWRITE", "key": encoded(folder), "range_end": encoded(folder + "n")},
                )
                self.assertEqual(node.put(folder + "andr%C3%A9", "1", headers=ann).status, 204)
                self.assertEqual(node.get(folder + "%C3", headers={**ann, **as_list}).status, 403)
                for name in ("%C3%A9mile/", "%c3%a9mile/", "%7Bx%7D/"):
                    for method, headers in (
                        ("GET", {}),
                        ("PUT", {}),
                        ("DELETE", {}),
                        ("GET", as_list),
                        ("GET", {**as_list, "X-Delimiter": "/"}),
                        ("DELETE", {"X-Recursive": "true"}),
                    ):
                        r = node.http(method, folder + name, None, {**ann, **headers})
                        self.assertEqual(r.status, 403, (method, folder + name, headers))

    def test_password_that_is_not_cached(self):
        """Each protocol of etcd's API waits for the check of a password."""
        watch = json.dumps({"create_request": {"key": encoded("/app/a")}}).encode()

        def by_json(headers):
            return node.http("POST", "/v3/lease/grant", '{"TTL":60}', headers).status == 200

        def is_watching(request):
            with node.conn() as conn:
                conn.send(request)
                got = b""
                while b'"created"' not in got:
                    more = conn.sock.recv(65536)
                    self.assertTrue(more, got)
                    got += more
                return b'"canceled"' not in got

        def by_stream(headers):
            return is_watching(request_bytes("POST", "/v3/watch", watch, headers))

        def by_websocket(headers):
            head = request_bytes(
                "GET",
                "/v3/watch",
                None,
                {
                    **headers,
                    "Connection": "Upgrade",
                    "Upgrade": "websocket",
                    "Sec-WebSocket-Version": "13",
                    "Sec-WebSocket-Key": encoded("k" * 16),
                },
            )
            return is_watching(head + bytes([0x81, 0x80 | len(watch)]) + bytes(4) + watch)

        def by_grpc(headers, value=b"\x01v"):
            put = b"\x0a\x06/app/a\x12" + value
            return "grpc-status: 0" in grpc(
                node.port, "etcdserverpb.KV/Put", put, "Authorization: " + headers["Authorization"]
            )

        def by_grpc_with_flow_control(headers):
            return by_grpc(headers, b"\x80\x80\x20" + bytes(1 << 19))

        with Cluster(1, {"bcrypt_cost": 8}) as c:
            node = c[1]
            self.set_up(c)
            root = self.token(node, "root", "secret")
            for works in (by_json, by_stream, by_websocket, by_grpc, by_grpc_with_flow_control):
                password = works.__name__
                with self.subTest(password):
                    self.call(node, "auth/user/changepw", root, name="ann", password=password)
                    with node.conn() as leaver:
                        leaver.send(request_bytes("POST", "/v3/watch", watch, basic("ann", "gone")))
                    self.assertFalse(works(basic("ann", "wrong")))
                    self.assertTrue(works(basic("ann", password)))

    def test_history(self):
        """A user can undo changes below the permitted prefix, with a password or a
        token, but no others."""
        with Cluster(1) as c:
            self.set_up(c)
            ann = basic("ann", "word")
            revision = c[1].http("GET", "/app/a", None, ann).headers["etag"].strip('"')
            for who in (ann, {"Authorization": "Bearer " + self.token(c[1], "ann", "word")}):
                self.assertEqual(c[1].put("/app/a", "2", headers=ann).status, 204)
                for prefix, status in (("/app", 403), ("/other/", 403), ("/app/", 200)):
                    r = c[1].http("POST", prefix, None, dict(who, **{"X-Undo-To": revision}))
                    self.assertEqual(r.status, status, (prefix, r))
                self.assertEqual(json.loads(r.body)["by"], "ann")
                self.assertEqual(c[1].http("GET", "/app/a", None, ann).body, b"1")
            lines = {"Accept": "application/x-ndjson", "X-Since": revision}
            for prefix, status in (("/app", 403), ("/app/", 200)):
                r = c[1].http("GET", prefix, None, dict(ann, **lines))
                self.assertEqual(r.status, status, (prefix, r))
            self.assertEqual([json.loads(line)["by"] for line in r.body.splitlines()], ["ann"] * 4)

    def test_undo_with_a_lease_of_others(self):
        """An undo must not attach a key to a lease that also has keys which the user may
        not write."""
        with Cluster(1) as c:
            wait_for(lambda: self.call(c[1], "lease/grant", ID=7, TTL=900)[0] == 200, "a lease")
            key = encoded("/app/x")
            self.call(c[1], "kv/put", key=key, value=encoded("1"), lease=7)
            revision = self.call(c[1], "kv/put", key=encoded("/y"), lease=7)[1]["header"]["revision"]
            self.call(c[1], "kv/put", key=key, value=encoded("2"))
            self.set_up(c)
            undo = {"X-Undo-To": revision}
            r = c[1].http("POST", "/app/x", None, dict(undo, **basic("ann", "word")))
            self.assertEqual(r.status, 403, r)
            self.assertIn(b"shared a lease with keys", r.body)
            root = self.token(c[1], "root", "secret")
            read = ("kv/range", root)
            self.assertNotIn("lease", self.call(c[1], *read, key=key)[1]["kvs"][0])
            r = c[1].http("POST", "/app/x", None, dict(undo, **basic("root", "secret")))
            self.assertEqual(r.status, 200, r)
            self.assertEqual(self.call(c[1], *read, key=key)[1]["kvs"][0]["lease"], "7")
            # The user may restore the value of a key that has this lease already.
            self.call(c[1], "kv/put", root, key=key, value=encoded("3"), ignore_lease=True)
            r = c[1].http("POST", "/app/x", None, dict(undo, **basic("ann", "word")))
            self.assertEqual(r.status, 200, r)
            kv = self.call(c[1], *read, key=key)[1]["kvs"][0]
            self.assertEqual((kv["value"], kv["lease"]), (encoded("1"), "7"))

    def test_list_of_rights(self):
        def rights(node, token):
            p = run("rights", client_url(node), env={"RAFTEXAMPLE_TOKEN": token} if token else {})
            return p.stdout or p.stderr

        users = (
            'user "ann"\n  role "app":\n    --write /app/\n  password: {0}\n'
            'user "root"\n  role "root": everything\n  password: {0}\n'
        )
        with Cluster(1) as c:
            self.assertIn("everybody who can connect", rights(c[1], None))
            self.set_up(c)
            root = self.token(c[1], "root", "secret")
            self.assertEqual(rights(c[1], root), "clients must log in as users:\n" + users.format("does not expire"))
            self.assertIn("requires a user and a password", rights(c[1], None))
            self.assertIn("ann may not list the rights", rights(c[1], self.token(c[1], "ann", "word")))
            self.assertEqual(self.call(c[1], "auth/disable", root)[0], 200)
            self.assertIn(
                "disabled, and only limit the login files that are listed:\n"
                + users.format("has no effect while users are disabled"),
                rights(c[1], None),
            )

    def test_list_of_rights_by_password(self):
        """Each password is checked, because no member has seen it before."""
        with Cluster(1) as c:
            self.set_up(c)
            accept = {"Accept": "application/vnd.raftexample.rights"}
            for user, password, status in (
                ("root", "word", 401),
                ("ann", "word", 403),
                ("root", "secret", 200),
                ("root", "secret", 200),
            ):
                r = c[1].http("GET", "/", headers={**accept, **basic(user, password)})
                self.assertEqual(r.status, status, (user, password, r.body))
            self.assertIn(b"ann", r.body)

    def test_join(self):
        """A new node does not log in, so an administrator has to add it."""
        with Cluster(1) as c:
            self.set_up(c)
            node = c.add_node(2)
            node.urls = ["2=" + node.url]
            node.join = False
            node.start(join="http://127.0.0.1:%d" % c[1].port, env={"RAFTEXAMPLE_USER": "root:secret"}, wait=False)
            self.assertEqual(node.wait_exit(), 1)
            node.wait_said("add this node with raftexample member add")

    def test_log(self):
        """Each member logs every change of users and roles. The member that a client has
        asked logs its failed logins. Passwords are not in the log."""
        with Cluster(3) as c:
            self.set_up(c)
            root = self.token(c[1], "root", "secret")
            for path, fields in (
                ("role/revoke", {"role": "app", "key": encoded("/app/"), "range_end": encoded("/app0")}),
                ("user/changepw", {"name": "ann", "password": "n3w"}),
                ("user/revoke", {"name": "ann", "role": "app"}),
                ("role/delete", {"role": "app"}),
                ("user/delete", {"name": "ann"}),
            ):
                self.assertEqual(self.call(c[1], "auth/" + path, root, **fields)[0], 200, path)
            for node in c.nodes:
                for line in (
                    'user "ann" added',
                    'role "app" added',
                    'role "app" may read and write "/app/" to "/app0"',
                    'user "ann" has got the role "app"',
                    "users and roles enabled",
                    'role "app" has lost the permission for "/app/" to "/app0", by "root"',
                    'user "ann" has a new password, by "root"',
                    'user "ann" has lost the role "app", by "root"',
                    'role "app" deleted, by "root"',
                    'user "ann" deleted, by "root"',
                ):
                    node.wait_said(line)
            c[2].http("GET", "/a", None, basic("root", "gu3ss"))
            self.assertEqual(self.call(c[3], "auth/authenticate", name="root", password="gu3ss")[0], 400)
            self.assertEqual(self.call(c[3], "auth/authenticate", name="gu3ss", password="x")[0], 400)
            self.assertEqual(self.call(c[3], "kv/range", "gu3ss", key=encoded("a"))[0], 401)
            for node in (c[2], c[3]):
                node.wait_said('login of "root" failed: wrong password')
            c[3].wait_said("login failed: no such user")
            c[3].wait_said("login failed: the token is unknown or has expired")
            for node in c.nodes:
                self.assertEqual([node.said(s) for s in ("secret", "n3w", "gu3ss", "$2b$")], [[]] * 4)

    def test_token_outlives_its_member(self):
        """A token that is in use counts at the other members when its member dies, even
        if it was issued long ago. It also counts at this member from the first moment after
        its restart, unlike a token that was not used."""
        with TimedCluster(3, {"auth_token_ttl": "80s"}) as c:
            self.set_up(c)
            token, unused = self.token(c[1], "ann", "word"), self.token(c[1], "root", "secret")
            for _ in range(60):
                self.assertEqual(self.call(c[1], "kv/range", token, key=encoded("/app/a"))[0], 200)
                c.pass_time(2, 200)

            def get(node, token, **fields):
                return node.http("GET", "/app/a", None, {"Authorization": token, **fields}).status

            c[1].kill()
            # Hurried time would end the member's wait for the others before they can answer.
            c.hurry_until(c.leader, "a leader")
            c[2].pause()
            c[3].pause()
            c[1].start()
            self.assertEqual(get(c[1], token, **{"X-Consistency": "local"}), 503)
            self.assertEqual(self.call(c[1], "watch", token, create_request={"key": "YQ=="})[0], 503)
            c[2].resume()
            c[3].resume()
            self.assertEqual([get(c[1], token), get(c[1], unused)], [200, 401])
            c[1].kill()
            wait_for(lambda: get(c[2], token) == 200, "member 2 to take the token")

    def test_logout(self):
        """It ends the token and its watch, but no other token, and it outlasts the log."""

        def get(token):
            return c[1].get("/app/a", headers={"Authorization": "Bearer " + token}).status

        with Cluster(1, {"bcrypt_cost": 4, "snapshot_count": 5}) as c:
            self.set_up(c)
            token, root = self.token(c[1], "ann", "word"), self.token(c[1], "root", "secret")
            with c[1].conn() as watch:
                watch.send(
                    request_bytes("GET", "/app/a", None, {"Authorization": token, "Accept": "text/event-stream"})
                )
                self.assertIn(b" 200 ", watch.sock.recv(4096))
                self.assertEqual(self.call(c[1], "auth/logout", token)[0], 200)
                while watch.sock.recv(4096):
                    pass
            again = self.token(c[1], "ann", "word")
            self.assertEqual([get(token), get(again), get(root)], [401, 200, 200])
            self.assertEqual(self.call(c[1], "kv/range", token, key=encoded("/app/a"))[0], 401)
            self.assertIn(b"can log out", c[1].http("POST", "/v3/auth/logout", "{}", basic("ann", "word")).body)

            snapshots = set(os.listdir(c[1].snap_dir))
            for _ in range(12):
                self.assertEqual(c[1].put("/app/a", "2", headers={"Authorization": again}).status, 204)
            wait_for(
                lambda: any(name.endswith(".snap2") for name in set(os.listdir(c[1].snap_dir)) - snapshots),
                "a snapshot",
            )
            c[1].stop()
            c[1].start()
            wait_for(lambda: get(again) == 200, "the restart")
            self.assertEqual(get(token), 401)

    def test_logout_that_a_member_has_missed(self):
        """The member accepts two requests while it is alone, and must refuse them when it has caught up."""
        with Cluster(3, {"bcrypt_cost": 4}) as c:
            self.set_up(c)
            leader = c.wait_leader()
            behind, other = (node for node in c.nodes if node is not leader)
            token = self.token(leader, "ann", "word")
            headers = {"Authorization": token}
            wait_for(lambda: behind.get("/app/a", headers=headers).status == 200, "the token")
            behind.stop()
            self.assertEqual(self.call(leader, "auth/logout", token)[0], 200)
            leader.pause()
            other.pause()
            behind.start(wait=False)
            wait_for(lambda: not is_free(behind.port), "the client port")
            local = {**headers, "X-Consistency": "local"}
            wait_for(lambda: behind.get("/app/a", headers=local).status == 200, "the member's own data")
            with behind.conn() as write, behind.conn() as read:
                write.send(request_bytes("PUT", "/app/a", b"2", headers))
                read.send(request_bytes("GET", "/app/a", None, headers))
                self.assertEqual(behind.get("/app/a", headers=local).status, 200)
                leader.resume()
                other.resume()
                self.assertLessEqual({write.response().status, read.response().status}, {401, 503})
            self.assertEqual(behind.get("/app/a", headers=headers).status, 401)
            self.assertEqual(leader.get("/app/a", headers=basic("ann", "word")).body, b"1")

    def test_http(self):
        """PUT, GET, lists, watches, changes of members and the gateway require the same
        permissions."""
        watch = {"Accept": "text/event-stream"}
        with Cluster(3) as c:
            early = c[2].conn()
            early.send(request_bytes("GET", "/app/", headers=watch, close=False))
            self.set_up(c)
            self.assertTrue(early.is_closed(), "the watch continues, although it began before users were enabled")
            early.close()
            ann, root = basic("ann", "word"), basic("root", "secret")
            wes = basic("wes", "word")
            token = self.token(c[1], "root", "secret")
            for path, fields in (
                ("auth/user/add", {"name": "wes", "password": "word"}),
                ("auth/role/add", {"name": "writer"}),
                ("auth/role/grant", {"name": "writer", "perm": {"permType": "WRITE", "key": encoded("/w")}}),
                ("auth/user/grant", {"user": "wes", "role": "writer"}),
            ):
                status, answer = self.call(c[1], path, token, **fields)
                self.assertEqual(status, 200, (path, answer))
            c.wait_caught_up()
            for node in c.nodes:
                bearer = {"Authorization": "Bearer " + self.token(node, "ann", "word")}
                for method, target, headers, status in (
                    ("PUT", "/app/a", {}, 401),
                    ("GET", "/app/a", {}, 401),
                    ("GET", "/app/a", {"X-Consistency": "local"}, 401),
                    ("GET", "/app/", watch, 401),
                    ("GET", "/app/", {"Accept": "application/x-ndjson"}, 401),
                    ("GET", "/app/", dict(ann, Accept="application/x-ndjson"), 200),
                    ("GET", "/ap", dict(ann, Accept="application/x-ndjson"), 403),
                    (
                        "GET",
                        "/a",
                        dict(ann, Accept="application/x-ndjson", **{"X-Delimiter": "/"}),
                        200,
                    ),  # contains /app/
                    ("GET", "/b", dict(ann, Accept="application/x-ndjson", **{"X-Delimiter": "/"}), 403),
                    ("PUT", "/app/a", basic("ann", "wrong"), 401),
                    ("PUT", "/app/a", basic("bob", "word"), 401),
                    ("PUT", "/app/a", ann, 204),
                    ("PUT", "/app/a", bearer, 204),
                    ("GET", "/app/a", bearer, 200),
                    ("GET", "/app/a", dict(ann, **{"X-Consistency": "local"}), 200),
                    ("PUT", "/b", ann, 403),
                    ("GET", "/b", bearer, 403),
                    ("PUT", "/b", root, 204),
                    ("PUT", "/w", wes, 204),
                    ("GET", "/w", wes, 403),
                    ("PUT", "/w", dict(wes, **{"If-None-Match": "*"}), 403),
                    ("PUT", "/app/a", dict(ann, **{"If-None-Match": "*"}), 412),
                    ("DELETE", "/7", {}, 401),
                    ("DELETE", "/7", ann, 403),
                    ("DELETE", "/7", root, 404),
                    ("GET", "/health", {}, 200),
                ):
                    with self.subTest(node=node.id, method=method, target=target, headers=headers):
                        body = "1" if method == "PUT" else None
                        self.assertEqual(node.http(method, target, body, headers).status, status)
            status, answer = self.call(c[2], "kv/range", key=encoded("/app/a"))
            self.assertEqual((status, answer["message"]), (400, "etcdserver: user name is empty"))
            status, answer = self.call(c[2], "kv/range", self.token(c[1], "ann", "word"), key=encoded("/app/a"))
            self.assertEqual((status, answer["count"]), (200, "1"))
            status, answer = self.call(c[2], "maintenance/snapshot", self.token(c[1], "ann", "word"))
            self.assertEqual(status, 403, answer)

    def test_restart_and_snapshot(self):
        """Users remain after a restart, and a member can receive them in a snapshot. No
        log contains a password."""
        with Cluster(3, {"snapshot_count": 50, "snapshot_catchup_entries": 10}) as c:
            self.set_up(c)
            root = basic("root", "secret")
            away = c.followers()[0]
            away.kill()
            rest = [n for n in c.nodes if n is not away]
            for i in range(120):
                self.assertEqual(rest[0].put("/k%d" % i, "1", headers=root).status, 204)
            away.start()
            c.wait_caught_up()
            self.assertEqual(away.get_local("/k1").status, 401)
            self.assertEqual(away.put("/k1", "2", headers=root).status, 204)
            for node in c.nodes:
                self.assertEqual(node.stop(), 0)
                self.assertNotIn("secret", node.log())
            for parent, _, names in os.walk(c.data):
                for name in names:
                    with open(os.path.join(parent, name), "rb") as f:
                        self.assertNotIn(b"secret", f.read(), name)
            c.start()
            self.assertEqual(c[1].put("/k1", "1").status, 401)
            self.assertEqual(c[1].put("/k1", "1", headers=root).status, 204)

    def test_certificates(self):
        """If a client sends no user name, the name in its certificate is used."""
        with Cluster(1, certs="certs") as c:
            node = c[1]
            node.stop()
            node.start(client_ca=c.flags["peer_ca"])
            self.set_up(c)
            status = {}
            for name in ("ann", "root", "bob"):
                subprocess.run(
                    [os.path.join(ROOT, "scripts", "certificates"), c.certs, "--client", name],
                    check=True,
                    stdout=subprocess.DEVNULL,
                )
                context = tls_context(c.certs, has_cert=False)
                context.load_cert_chain(
                    os.path.join(c.certs, name, "client.pem"), os.path.join(c.certs, name, "client.key")
                )
                status[name] = [http(node.port, "PUT", key, "1", tls=context).status for key in ("/app/a", "/b")]
                status[name] += [http(node.port, "PUT", "/b", "1", tls=context, headers=basic("root", "secret")).status]
            self.assertEqual(status, {"ann": [204, 403, 204], "root": [204, 204, 204], "bob": [401, 401, 204]})
            r = http(node.port, "POST", "/v3/kv/range", json.dumps({"key": encoded("/b")}), tls=context)
            self.assertEqual(json.loads(r.body)["message"], "etcdserver: permission denied")

    def test_lost_password(self):
        """The certificate of root can set a new password, also if the other clients use no
        TLS. The command is that of docs/troubleshooting.md."""
        with Cluster(1) as c, tempfile.TemporaryDirectory() as certs:
            self.set_up(c)
            for name in ([], ["--client", "root"]):
                subprocess.run(
                    [os.path.join(ROOT, "scripts", "certificates"), certs, *name], check=True, stdout=subprocess.DEVNULL
                )
            port = free_port()
            c[1].stop()
            c[1].start(
                host="http://127.0.0.1:%d,https://127.0.0.1:%d" % (c[1].port, port),
                cert=certs + "/node.pem",
                key=certs + "/node.key",
                client_ca=certs + "/ca.pem",
            )
            p = subprocess.run(
                [
                    "curl",
                    "-sS",
                    "-f",
                    "--cacert",
                    certs + "/ca.pem",
                    "--cert",
                    certs + "/root/client.pem",
                    "--key",
                    certs + "/root/client.key",
                    "-d",
                    '{"name":"root","password":"NEW"}',
                    "https://127.0.0.1:%d/v3/auth/user/changepw" % port,
                ],
                capture_output=True,
                timeout=60,
            )
            self.assertEqual(p.returncode, 0, p)
            self.token(c[1], "root", "NEW")

    def test_json_web_tokens(self):
        """PyJWT creates and reads the same tokens."""
        kinds = {"RS": ["RSA"], "PS": ["RSA"], "Ed": ["ED25519"], "ES": ["EC", "-pkeyopt", "ec_paramgen_curve:"]}
        with Cluster(1) as c:
            self.set_up(c)
            revision = int(self.call(c[1], "auth/status")[1]["authRevision"])
            for method in ("HS256", "RS256", "PS384", "ES256", "ES512", "EdDSA"):
                keys = []
                for name in ("right", "wrong"):
                    path = os.path.join(c.data, name)
                    if method[:2] == "HS":
                        with open(path, "w", encoding="ascii") as f:
                            f.write(name * 20)
                    else:
                        kind = list(kinds[method[:2]])
                        if method[:2] == "ES":
                            kind[-1] += "P-" + method[2:].replace("512", "521")
                        subprocess.run(
                            ["openssl", "genpkey", "-out", path, "-algorithm"] + kind, check=True, capture_output=True
                        )
                    with open(path, encoding="ascii") as f:
                        keys.append(f.read())
                c[1].stop()
                c[1].start(auth_token="jwt,sign-method=%s,priv-key=%s" % (method, os.path.join(c.data, "right")))
                c.wait_leader()
                claims = {"username": "ann", "revision": revision, "exp": time.time() + 3600}
                status = [
                    c[1]
                    .put(
                        "/app/a",
                        "1",
                        headers={
                            "Authorization": "Bearer " + jwt.encode(dict(claims, **more), jwt.Key.load(key, method))
                        },
                    )
                    .status
                    for more, key in (
                        ({}, keys[0]),
                        ({}, keys[1]),
                        ({"exp": 1}, keys[0]),
                        ({"revision": revision - 1}, keys[0]),
                    )
                ]
                self.assertEqual((method, status), (method, [204, 401, 401, 401]))
                token = self.token(c[1], "ann", "word")
                public = keys[0]
                if method[:2] != "HS":
                    public = subprocess.run(
                        ["openssl", "pkey", "-pubout", "-in", os.path.join(c.data, "right")],
                        check=True,
                        capture_output=True,
                        text=True,
                    ).stdout
                claims = jwt.decode(token, jwt.Key.load(public, method), [method])
                self.assertEqual((claims["username"], claims["revision"]), ("ann", revision))
            # A node that has only the public key accepts tokens, but creates none.
            with open(os.path.join(c.data, "public"), "w", encoding="ascii") as f:
                f.write(public)
            c[1].stop()
            c[1].start(auth_token="jwt,sign-method=%s,pub-key=%s" % (method, f.name))
            c.wait_leader()
            self.assertEqual(c[1].put("/app/a", "1", headers={"Authorization": "Bearer " + token}).status, 204)
            status, answer = self.call(c[1], "auth/authenticate", name="ann", password="word")
            self.assertEqual((status, "no private key" in answer["message"]), (400, True))

    def test_cost_of_passwords(self):
        """A node can stop while it computes a hash that would take days."""
        with Cluster(1, {"bcrypt_cost": 31}) as c:
            conn = c[1].conn()
            conn.send(request_bytes("POST", "/v3/auth/user/add", b'{"name":"root","password":"secret"}'))
            self.assertEqual(c[1].put("/a", "1").status, 204)
            self.assertEqual(c[1].stop(), 0)
            conn.close()
            c[1].wait_said("--bcrypt-cost 31: checking a password takes")
            c[1].start(bcrypt_cost=4)
            self.set_up(c)

    def etcdctl(self, c, *args, user=None):
        # The time for dialing includes the check of the password.
        limits = "--command-timeout=50s", "--dial-timeout=50s"
        r = etcdctl(client_url(*c.nodes), *limits, *(["--user=" + user] if user else []), *args, status=None)
        return r.returncode, r.stdout + r.stderr

    def test_etcdctl(self):
        root, ann = "root:secret", "ann:word"
        with Cluster(3) as c:
            for args, user, ok, text in (
                (["user", "add", "root:secret"], None, True, "User root created"),
                (["user", "add", "ann:word"], None, True, "User ann created"),
                (["user", "add", "ann:word"], None, False, "user name already exists"),
                (["user", "add", "cert", "--no-password"], None, True, "User cert created"),
                (["role", "add", "app"], None, True, "Role app created"),
                (
                    ["role", "grant-permission", "app", "--prefix=true", "readwrite", "/app/"],
                    None,
                    True,
                    "Role app updated",
                ),
                (["role", "grant-permission", "app", "read", "b", "d"], None, True, "updated"),
                (["role", "get", "app"], None, True, "[/app/, /app0) (prefix /app/)"),
                (["user", "grant-role", "ann", "app"], None, True, "granted to user ann"),
                (["user", "get", "ann"], None, True, "Roles: app"),
                (["user", "grant-role", "root", "root"], None, True, "granted to user root"),
                (["auth", "enable"], None, True, "Authentication Enabled"),
                (["put", "/app/a", "1"], None, False, "user name is empty"),
                (["put", "/app/a", "1"], "ann:wrong", False, "authentication failed"),
                (["put", "/app/a", "1"], ann, True, "OK"),
                (["put", "c", "1"], ann, False, "permission denied"),
                (["get", "b", "d"], ann, True, ""),
                (["get", "", "--prefix"], ann, False, "permission denied"),
                (["get", "", "--prefix"], root, True, "/app/a"),
                (["user", "list"], ann, False, "permission denied"),
                (["user", "list"], root, True, "ann\ncert\nroot\n"),
                (["role", "list"], root, True, "app\n"),
                (["role", "revoke-permission", "app", "b", "d"], root, True, "revoked"),
                (["get", "b", "d"], ann, False, "permission denied"),
                (["user", "delete", "root"], root, False, "invalid auth management"),
                (["user", "revoke-role", "ann", "app"], root, True, "revoked from user ann"),
                (["put", "/app/a", "1"], ann, False, "permission denied"),
                (["user", "delete", "ann"], root, True, "User ann deleted"),
                (["put", "/app/a", "1"], ann, False, "authentication failed"),
                (["role", "delete", "app"], root, True, "Role app deleted"),
                (["auth", "disable"], root, True, "Authentication Disabled"),
                (["put", "/app/a", "1"], None, True, "OK"),
            ):
                code, out = self.etcdctl(c, *args, user=user)
                self.assertEqual((code == 0, text in out), (ok, True), (args, out))
