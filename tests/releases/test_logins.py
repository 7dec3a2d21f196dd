"""The log gets no login while a member runs the last release, which could not apply it."""

import os
import subprocess

import clock
from cluster import BINARY
from released import OLD, Releases, cluster_of
from secret import Secret

prepare = clock.prepare


class Logins(Releases):
    def test_user_add_waits_for_the_last_member(self):
        with cluster_of(OLD) as c:
            secret = Secret(os.path.join(c.dir, "secret"))
            flags = {"secret": secret.path, "insecure": True}

            def add_user():
                return subprocess.run([BINARY, "user", "add", "localhost:%d" % c[1].port, "shop", "--write", "/shop/",
                                       "--secret", secret.path], cwd=c.dir, capture_output=True, text=True, timeout=60)

            c.start()
            self.upgrade(c, c[1], c[2], **flags)
            self.assertIn("member 3 runs an older release", add_user().stderr)
            self.assertFalse(os.path.exists(os.path.join(c.dir, "shop.pem")))
            for node in c.nodes:
                self.assertEqual(node.call("auth/status")["authRevision"], "1")

            self.upgrade(c, c[3], **flags)
            c.hurry_until(lambda: add_user().returncode == 0, "the login")
            for node in c.nodes:
                self.assertEqual(node.call("auth/user/list")["users"], ["shop"])
