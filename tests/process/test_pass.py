"""A pass is what the web page gets for a password when there is no majority. It must open the state of the
cluster at the member that has issued it, and nothing else. For the page itself, see pages/test_page_outage.py."""

import contextlib
import itertools
import json
import re
import unittest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.keys import encoded
from tests.lib.python.raw_http import Conn, http, request_bytes
from tests.lib.python.secret import SecretCluster
from tests.lib.python.users import PASSWORD, add_user, basic, bearer, enable_users
from tests.lib.python.waiting import wait_for
from tests.process import test_open_routes as routes

PASS = {"Accept": "application/vnd.raftexample.pass+json"}
CLUSTER = {"Accept": "application/vnd.raftexample.cluster+json"}
IDENTITY = {"Accept": "application/vnd.raftexample.identity+json"}
QUEUE_MAX = 1024  # passwords that may wait for their check


def ask(node, method, path, headers, body=None):
    """Send a request without a client certificate, as a browser does."""
    return http(node.port, method, path, body, headers, tls=node.cluster.stranger)


class Asker(contextlib.ExitStack):
    """Like ask, but with one login, and on one connection until the node closes it. A TLS handshake
    costs far more than a request."""

    def __init__(self, node, login):
        super().__init__()
        self.node, self.login, self.conn = node, login, None

    def ask(self, method, path, headers):
        self.conn = self.conn or self.enter_context(Conn(self.node.port, tls=self.node.cluster.stranger))
        self.conn.send(request_bytes(method, path, None, headers | self.login, close=False))
        answer = self.conn.response(head=method == "HEAD")
        if answer.headers.get("connection") == "close":
            self.close()
            self.conn = None
        return answer


def pass_of(node, name):
    answer = ask(node, "GET", "/", PASS | basic(name))
    assert answer.status == 200, answer
    return {"Authorization": "Bearer " + json.loads(answer.body)["token"]}


class Passes(unittest.TestCase):
    def start(self, n, **flags):
        """Start a cluster with a key, and with an administrator, whose pass could do most harm."""
        cluster = self.enterContext(SecretCluster(n, {"bcrypt_cost": 4, **flags}))
        cluster.stranger = cluster.secret.context()
        node = cluster.nodes[0]
        self.assertEqual(node.put(routes.KEY, routes.VALUE).status, 204)
        add_user(node, "anna", is_admin=True)
        self.token = bearer(node, "anna")
        cluster.wait_caught_up()
        return cluster.nodes

    def opens_cluster(self, node, login):
        status = ask(node, "GET", "/", CLUSTER | login).status
        self.assertIn(status, (200, 401))
        return status == 200

    def assert_watch_is_refused(self, node, login):
        """As in etcd, any token opens the stream, and each watch in it is checked."""
        create = json.dumps({"create_request": {"key": encoded(routes.KEY), "start_revision": "1"}})
        with Conn(node.port, tls=node.cluster.stranger) as c, c.sock.makefile("rb") as lines:
            c.send(request_bytes("POST", "/v3/watch", create.encode(), login))
            result = json.loads(next(line for line in lines if b'"result"' in line))["result"]
        self.assertTrue(result["canceled"], result)
        self.assertIn("invalid auth token", result["cancel_reason"])

    def assert_opens_nothing_else(self, node, login):
        """Each route must answer the pass as it answers a token that is not valid."""
        holder = self.enterContext(Asker(node, login))
        forger = self.enterContext(Asker(node, {"Authorization": "Bearer 1.2.3"}))
        opened = set()
        for method, path, headers in routes.requests():
            # The health checks are public, and wait for a majority. A stream of watches never ends.
            if path.startswith(("/health", "/readyz", "/v3/watch")):
                continue
            answer = holder.ask(method, path, headers)
            self.assertNotRegex(answer.body, b"payroll|" + routes.VALUE.encode(), (method, path, headers))
            if answer.status != 401 and forger.ask(method, path, headers).status == 401:
                opened.add((method, path, headers.get("Accept")))
        self.assertEqual(opened, {("GET", "/", CLUSTER["Accept"]), ("GET", "/", IDENTITY["Accept"])})

        bare = {"Authorization": login["Authorization"].removeprefix("Bearer ")}
        as_password = basic("anna", bare["Authorization"])
        for sent in (login, bare, as_password):
            self.assertEqual(ask(node, "GET", routes.KEY, sent | {"X-Consistency": "local"}).status, 401)
            self.assertEqual(ask(node, "PUT", routes.KEY, sent, "changed").status, 401)
        for (service, name, path), sent in itertools.product(routes.calls(), (login, bare)):
            if name in ("Authenticate", "AuthStatus", "Check"):  # strangers may call these, too
                continue
            if name == "Watch":
                self.assert_watch_is_refused(node, sent)
                continue
            method = "/%s/%s" % (service, name)
            self.assertTrue(routes.grpc_is_refused(node.port, node.cluster.stranger, method, sent), method)
            if path:
                self.assertEqual(ask(node, "POST", "/v3/" + path, sent, "{}").status, 401, path)

    def test_opens_only_the_cluster_at_its_member(self):
        a, b, c = self.start(3)
        b.kill()
        c.kill()
        login = pass_of(a, "anna")
        self.assertEqual(
            json.loads(ask(a, "GET", "/", IDENTITY | login).body), {"kind": "pass", "name": "anna", "can_log_in": True}
        )
        self.assert_opens_nothing_else(a, login)

        b.start()
        c.start()
        a.cluster.wait_ready()
        wait_for(lambda: ask(a, "PUT", "/other", self.token, "v").status == 204, "a write")
        self.assert_opens_nothing_else(a, login)
        self.assertEqual([self.opens_cluster(node, login) for node in (a, b, c)], [True, False, False])
        self.assertEqual(a.get(routes.KEY).body.decode(), routes.VALUE)

    def test_only_a_right_password_gets_one(self):
        (node,) = self.start(1)
        for sent in ({}, basic("anna", "wrong"), basic("nobody"), self.token, {"Authorization": "Basic !"}):
            self.assertEqual(ask(node, "GET", "/", PASS | sent).status, 401, sent)
        self.assertEqual(node.get("/", headers=PASS).status, 401, "root's certificate")
        self.assertRegex(node.log(), r"login of \W?anna\W? failed: wrong password")
        login = pass_of(node, "anna")
        self.assertFalse(self.opens_cluster(node, {"Authorization": re.sub(".$", "x", login["Authorization"])}))
        self.assertNotIn(login["Authorization"].split()[1], node.log())

    def test_ends(self):
        (node,) = self.start(1, auth_token_ttl="60s")
        add_user(node, "ben")
        endings = {
            "logout": lambda login: self.assertEqual(ask(node, "DELETE", "/", PASS | login).status, 204),
            "unused": lambda _: node.cluster.pass_time(62),
            "new password": lambda _: node.call("auth/user/changepw", name="anna", password=PASSWORD),
            "restart": lambda _: (node.stop(), node.start(), node.cluster.wait_ready()),
            "removal": lambda _: node.call("auth/user/delete", name="anna"),
        }
        for name, end in endings.items():
            with self.subTest(name):
                login = pass_of(node, "anna")
                self.assertTrue(self.opens_cluster(node, login))
                end(login)
                self.assertFalse(self.opens_cluster(node, login))

    def test_guesses_wait_in_the_queue_of_all_passwords(self):
        cluster = self.enterContext(TimedCluster(1, {"bcrypt_cost": 4}))
        node = cluster[1]
        enable_users(node)
        node.stop()
        node.start(bcrypt_cost=20)  # the check of an unknown name now outlasts this test
        cluster.wait_ready()
        with contextlib.ExitStack() as stack:
            stack.callback(node.kill)
            for i in range(QUEUE_MAX + 1):
                guess = request_bytes("GET", "/", None, PASS | basic("nobody", str(i)))
                stack.enter_context(Conn(node.port)).send(guess)
            node.get("/livez")  # the node has read all guesses before it responds to this
            refused = node.get("/", headers=PASS | basic("nobody", "one more"))
            self.assertEqual((refused.status, refused.body), (503, b"too many clients are logging in: try again\n"))
            login = json.dumps({"name": "nobody", "password": "one more"})
            self.assertEqual(node.http("POST", "/v3/auth/authenticate", login).status, 429)
