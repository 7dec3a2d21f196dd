"""With --secret, one file gives the members their certificates."""

import unittest

import clock
from secret import SecretCluster

prepare = clock.prepare


class OneSecret(unittest.TestCase):
    def test_wiped_member_returns_with_only_the_secret(self):
        with SecretCluster(3) as c:
            first, _, last = c.listed
            self.assertEqual(first.run("put", "/a", "1").returncode, 0)
            last.wipe()
            last.start()
            c.wait_ready()
            self.assertEqual(last.get("/a").body, b"1")
