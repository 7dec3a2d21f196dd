"""Send the table of hostile HTTP to both ports of a node, over real sockets."""

import os
import subprocess
import unittest

import pytest

from tests.lib.python.cluster import Cluster
from tests.lib.python.settings import BINARY, PATIENCE

pytestmark = pytest.mark.slow

# The program of tests/http, which is built next to the server.
PROGRAM = os.path.join(os.path.dirname(BINARY), "tests", "check_http")


class HttpTable(unittest.TestCase):
    def check(self, what, port, node):
        p = subprocess.run([PROGRAM, what, str(port)], capture_output=True, text=True, timeout=600 * PATIENCE)
        print("    " + p.stdout.splitlines()[-2] if p.returncode == 0 else "")
        self.assertEqual(p.returncode, 0, p.stdout[-4000:] + p.stderr)
        self.assertTrue(node.is_running())
        self.assertLess(node.n_fds(), 64)

    def test_every_case_cut_everywhere(self):
        if not os.access(PROGRAM, os.X_OK):
            self.skipTest("%s is missing: run make tests" % PROGRAM)
        with Cluster(1, {"max_value_size": "64B", "client_timeout": "2s"}) as c:
            self.assertEqual(c[1].put("/k", b"v").status, 204)
            self.check("client", c[1].port, c[1])
            self.check("peer", c[1].peer_port, c[1])
            self.assertEqual(c[1].get("/k").status, 200)
