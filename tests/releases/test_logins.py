"""A cluster with a secret is upgraded node by node. Its logins keep working, and the commands of both
releases can give out and end further ones at any point."""

import re

from tests.lib.python.commands import run
from tests.lib.python.released import OLD, Releases
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for


class Logins(Releases):
    def command(self, program, node, *words, login=None):
        credentials = {"RAFTEXAMPLE_LOGIN": login} if login else {"RAFTEXAMPLE_SECRET": self.c.secret.path}
        return run(*words, program=program, cwd=self.c.dir, env={"RAFTEXAMPLE_URL": node.client_url, **credentials})

    def must(self, *args, **more):
        done = self.command(*args, **more)
        self.assertEqual(done.returncode, 0, done.stderr)
        return done.stdout

    def status_with(self, node, token):
        return node.get("/shop/a", headers={"Authorization": token}).status

    def check_new_login(self, program, node, name):
        self.must(program, node, "user", "add", name, "--read", "/shop/")
        for member in self.c.nodes:
            self.assertEqual(self.must(program, member, "get", "/shop/a", login=name + ".pem"), "1")
        self.must(program, node, "user", "remove", name)
        for member in self.c.nodes:
            wait_for(
                lambda member=member: (
                    self.command(program, member, "get", "/shop/a", login=name + ".pem").returncode == 1
                ),
                "the refusal",
            )

    def test_logins_during_an_upgrade(self):
        c = self.c = self.enterContext(SecretCluster(3, {"bcrypt_cost": 4}, start=False))
        for node in c.nodes:
            node.binary = OLD
        c.start()
        first = c.nodes[0]
        self.must(OLD, first, "user", "add", "shop", "--write", "/shop/")
        self.must(OLD, first, "put", "/shop/a", "1", login="shop.pem")
        password = re.search(
            "password: (.*)", self.must(OLD, first, "user", "add", "anna", "--read", "/shop/", "--password")
        )[1]
        token = first.call("auth/authenticate", name="anna", password=password)["token"]

        for node in c.nodes:
            self.upgrade(c, node)
            self.check_new_login(OLD, node, "old-" + node.name)
            self.check_new_login(BINARY, c.nodes[-1], "new-" + node.name)
            self.check_new_login(BINARY, node, "newer-" + node.name)
            for member in c.nodes:
                self.assertEqual(self.must(BINARY, member, "get", "/shop/a", login="shop.pem"), "1")
                self.assertEqual(self.status_with(member, token), 200)
