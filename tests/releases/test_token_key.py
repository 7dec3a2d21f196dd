"""The last release has the key that signs tokens in its backups, so an upgrade replaces it."""

import subprocess
import unittest

import clock
from cluster import BINARY, Cluster, wait_for
from released import OLD, Releases, cluster_of
from token_key import content_of, enable_users, has_key_of, log_in

prepare = clock.prepare


def command(*args):
    subprocess.run([BINARY, *map(str, args)], check=True, capture_output=True)


def status(node, token):
    return node.get("/a", headers={"Authorization": token}).status


class TokenKey(Releases):
    def test_upgrade_and_restore(self):
        with cluster_of(OLD, {"bcrypt_cost": 4}) as c, Cluster(1, start=False) as copy:
            c.start()
            enable_users(c[1])
            old = log_in(c[1])
            backup = c.dir + "/old.backup"
            command("backup", "http://127.0.0.1:%d" % c[1].port, backup, "--token", old)
            self.assertTrue(has_key_of(old, content_of(backup)))

            command("restore", backup, "--id", 1, "--cluster", copy[1].url, "--data-dir", copy.data)
            copy.start()
            self.assertFalse(has_key_of(log_in(copy[1]), content_of(backup)))

            self.upgrade(c, c[1], c[2])
            for node in c.nodes:
                self.assertEqual(status(node, log_in(c[1])), 404)
            self.upgrade(c, c[3])
            for node in c.nodes:
                wait_for(lambda n=node: status(n, old) == 401, "the end of the old key")
            new = log_in(c[1])
            self.assertEqual([status(node, new) for node in c.nodes], [404] * 3)
            command("backup", "http://127.0.0.1:%d" % c[1].port, c.dir + "/new.backup", "--token", new)
            self.assertFalse(has_key_of(new, content_of(c.dir + "/new.backup")))


if __name__ == "__main__":
    unittest.main()
