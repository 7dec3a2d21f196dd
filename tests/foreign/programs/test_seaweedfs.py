"""Run the test of SeaweedFS for its store in etcd, which contains names and attributes
of files, with a certificate and a login."""

import functools
import os
import subprocess
import tempfile
import unittest

from tests.foreign.programs.protected import PASSWORD, USER, Member
from tests.lib.python import etcd, golang
from tests.lib.python.settings import PATIENCE

SOURCES = os.path.join(os.path.dirname(os.path.abspath(__file__)), "seaweedfs")
PROGRAM = os.path.join(os.path.dirname(etcd.BUILT), "seaweedfs")


def run_go(*args):
    return golang.run(["-C", SOURCES, *args], GOTOOLCHAIN="local")


@functools.cache
def prepare():
    """Build the program, the first time in minutes. Returns whether this is possible."""
    if run_go("list", "-deps", "-test", "."):
        return False
    why = run_go("vet", ".") or run_go("test", "-c", "-o", PROGRAM, ".")
    assert why is None, why
    return True


class SeaweedFS(unittest.TestCase):
    def test_store(self):
        if not prepare():
            self.skipTest("this needs Go 1.27, and SeaweedFS's modules")
        with tempfile.TemporaryDirectory() as d, Member(d) as member:
            settings = {
                "SERVERS": "127.0.0.1:%d" % member.port,
                "TIMEOUT": "30s",
                "USERNAME": USER,
                "PASSWORD": PASSWORD,
                "KEY_PREFIX": "seaweedfs.",
                "TLS_CA_FILE": member.ca,
                "TLS_CLIENT_CRT_FILE": member.cert,
                "TLS_CLIENT_KEY_FILE": member.key,
            }
            r = subprocess.run(
                [PROGRAM, "-test.v"],
                capture_output=True,
                text=True,
                cwd=d,
                timeout=120 * PATIENCE,
                check=False,
                env=dict(os.environ, **{"WEED_" + k: v for k, v in settings.items()}),
            )
        self.assertEqual(r.returncode, 0, r.stdout + r.stderr)
        self.assertIn("--- PASS: TestStore", r.stdout)
