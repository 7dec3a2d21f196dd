"""Users and roles can be added when all members support them. A program of an earlier
release cannot read them, and must stop, because it would permit everything to
everybody."""

import json
import subprocess
import unittest

import clock
from cluster import BINARY, wait_for
from released import RELEASED, Releases, cluster_of

prepare = clock.prepare


def add_user(node, name):
    body = json.dumps({"name": name, "password": "word"})
    r = node.http("POST", "/v3/auth/user/add", body)
    return r.status, r.body.decode()


class Users(Releases):
    def test_upgrade(self):
        with cluster_of(RELEASED["0.2"], {"level": 3}) as c:
            c.start()
            c.wait_level(3)
            for node in c.nodes[1:]:
                self.go_on_as(c, node, BINARY)
            status, why = add_user(c[2], "root")
            self.assertGreaterEqual(status, 400, why)
            self.assertIn("member 1 runs an older release", why)
            # The log contains no entry that the earlier release cannot read.
            self.assertEqual(c[1].put("/a", "1").status, 204)
            c.wait_caught_up()
            self.go_on_as(c, c[1], BINARY)
            wait_for(lambda: add_user(c[2], "root")[0] == 200, "a user")
            c.wait_caught_up()
            c[1].wait_snapshots()
            self.assertEqual(c[1].stop(), 0)
            r = subprocess.run([RELEASED["0.2"]] + c[1].command()[1:], cwd=c.dir,
                               stdin=subprocess.DEVNULL, stdout=subprocess.PIPE,
                               stderr=subprocess.STDOUT, timeout=60, check=False)
            self.assertEqual(r.returncode, 1, r.stdout)
            c[1].start()


if __name__ == "__main__":
    unittest.main()
