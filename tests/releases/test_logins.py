"""A cluster with a secret is upgraded node by node. Its login files and passwords keep working, and the
commands of both releases can end them at any point."""

import json
import os
import re
import ssl
import time

from tests.lib.python import users
from tests.lib.python.commands import run
from tests.lib.python.raw_http import http
from tests.lib.python.released import OLD, Releases
from tests.lib.python.secret import Secret, SecretCluster, openssl
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

DAY_S = 86400
RELOADED = "reloaded the secret of the peer port"  # which follows the client port


class Logins(Releases):
    def setUp(self):
        c = self.c = self.enterContext(SecretCluster(3, {"bcrypt_cost": 4}, start=False))
        for node in c.nodes:
            node.binary = OLD
        c.start()
        self.first = c.nodes[0]
        self.must(OLD, self.first, "user", "add", "shop", "--write", "/shop/")
        self.must(OLD, self.first, "put", "/shop/a", "1", login="shop.pem")
        self.password = self.add_password(OLD, "anna")

    def command(self, program, node, *words, login=None):
        credentials = {"RAFTEXAMPLE_LOGIN": login} if login else {"RAFTEXAMPLE_SECRET": self.c.flags["secret"]}
        return run(*words, program=program, cwd=self.c.dir, env={"RAFTEXAMPLE_URL": node.client_url, **credentials})

    def must(self, *args, **more):
        done = self.command(*args, **more)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def add_password(self, program, name):
        said = self.must(program, self.first, "user", "add", name, "--read", "/shop/", "--password")
        return re.search("password: (.*)", said)[1]

    def statuses(self, headers=None, login=None):
        """Return the answers of all members to a client with this header, or with this login file."""
        tls = self.c.secret.context(login and os.path.join(self.c.dir, login))
        return {http(node.port, "GET", "/shop/a", headers=headers, tls=tls).status for node in self.c.nodes}

    def add_login(self, program, node, name, *flags):
        self.must(program, node, "user", "add", name, "--read", "/shop/", *flags)
        self.assertEqual(self.statuses(login=name + ".pem"), {200})

    def remove(self, program, node, name):
        self.must(program, node, "user", "remove", name)
        wait_for(lambda: self.statuses(login=name + ".pem") == {401}, "the refusal")

    def listed(self, name):
        found = json.loads(self.must(BINARY, self.first, "rights", "--json"))["users"]
        return next(user for user in found if user["name"] == name)

    def test_logins_during_an_upgrade(self):
        c = self.c
        token = self.first.call("auth/authenticate", name="anna", password=self.password)["token"]
        for words in (("rights", "--json"), ("user", "remove", "shop", "--file", "0" * 12)):
            self.assertIn("needs release 0.10", self.command(BINARY, self.first, *words).stderr)
        for node in c.nodes:
            for release in ("old", "new"):
                self.add_login(OLD, self.first, f"{release}-{node.name}")

        for node in c.nodes:
            self.upgrade(c, node)
            self.remove(OLD, node, "old-" + node.name)
            self.remove(BINARY, c.nodes[-1], "new-" + node.name)
            for member in c.nodes:
                for program in (OLD, BINARY):
                    self.assertEqual(self.must(program, member, "get", "/shop/a", login="shop.pem"), "1")
            self.assertEqual(self.statuses({"Authorization": token}), {200})
            self.assertEqual(self.statuses(users.basic("anna", self.password)), {200})
            if node is not c.nodes[-1]:
                refused = self.command(BINARY, node, "user", "add", "early", "--read", "/shop/")
                self.assertEqual(refused.returncode, 1)
                self.assertFalse(os.path.exists(c.dir + "/early.pem"))
                self.assertIn("needs release 0.10 on all members", refused.stderr)
                self.add_login(BINARY, c.nodes[-1], "during-" + node.name)

        self.add_login(OLD, self.first, "by-old-command")
        self.add_login(BINARY, self.first, "by-new-command")
        self.assertEqual(self.statuses(login=f"during-{self.first.name}.pem"), {200})

    def end_of(self, login):
        said = openssl("x509", "-in", os.path.join(self.c.dir, login), "-noout", "-enddate").decode()
        return ssl.cert_time_to_seconds(said.strip().removeprefix("notAfter="))

    def test_files_keep_their_dates(self):
        c = self.c
        self.add_login(OLD, self.first, "guest", "--for", "7d")
        self.upgrade(c, *c.nodes)
        for name, days in ("guest", 7), ("shop", 365):
            (file,) = self.listed(name)["files"]
            end = self.end_of(name + ".pem")
            self.assertEqual(file["expires"], time.strftime("%FT%TZ", time.gmtime(end)))
            self.assertAlmostEqual(end, c.now() + days * DAY_S, delta=DAY_S / 2)

        c.pass_time(self.end_of("guest.pem") - c.now() - 3600, step_ms=1000 * DAY_S)
        c.wait_ready()
        c.hurry_until(lambda: self.statuses(login="guest.pem") == {200}, "the login to work in its last hour")
        self.assertIn("raftexample user add guest --for 7d,", self.command(BINARY, self.first, "status").stdout)
        c.pass_time(3600, step_ms=3600_000)
        c.wait_ready()
        wait_for(lambda: self.statuses(login="guest.pem") == {401}, "the end of the login")
        self.assertEqual(self.statuses(login="shop.pem"), {200})
        self.remove(BINARY, self.first, "shop")
        refused = self.command(BINARY, self.first, "get", "/shop/a", login="shop.pem")
        self.assertIn("raftexample user add shop --for 365d\n", refused.stderr)

    def install_secret(self, *secrets):
        """Give the nodes and ourselves these secrets, of which the first signs."""
        c = self.c
        before = {node: len(node.said(RELOADED)) for node in c.nodes}
        with open(os.open(c.dir + "/next", os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
            f.writelines(secret.line for secret in secrets)
        os.replace(c.dir + "/next", c.flags["secret"])
        c.hurry_until(lambda: all(len(n.said(RELOADED)) > before[n] for n in c.nodes), "the new file")
        c.secret = secrets[0]
        c.tls, c.node_tls = (c.secret.context(c.secret.issue(kind)) for kind in ("root", "node"))
        c.wait_ready()

    def test_passwords_end_with_their_secret(self):
        """Release 0.9 has not recorded with which secret a password was set."""
        c = self.c
        users.add_user(self.first, "ben", read=["/shop/"])
        token = self.first.call("auth/authenticate", name="anna", password=self.password)["token"]
        of_old_release = users.basic("anna", self.password), users.basic("ben"), {"Authorization": token}
        self.upgrade(c, *c.nodes)

        old, new = c.secret, Secret(c.dir + "/new.secret")
        for secrets in (old, new), (new, old):
            self.install_secret(*secrets)
            for login in of_old_release:
                self.assertEqual(self.statuses(login), {200})
        carol = users.basic("carol", self.add_password(BINARY, "carol"))

        self.install_secret(new)
        for login in of_old_release:
            c.hurry_until(lambda login=login: self.statuses(login) == {401}, "the end of the login")
        self.assertEqual(self.listed("anna")["password"]["state"], "secret_dropped")
        self.assertEqual(self.statuses(carol), {200})
