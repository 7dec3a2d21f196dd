"""Run all tests of h2spec, with TLS and without, to check that a node's HTTP/2 conforms
to RFC 9113 and RFC 7541. h2spec is built with the versions of go.mod. The tests are
skipped if Go is missing, or the modules cannot be downloaded."""

import os
import shutil
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.settings import BINARY

HERE = os.path.dirname(os.path.abspath(__file__))
H2SPEC = os.path.join(os.path.dirname(os.path.abspath(BINARY)), "h2spec")


def go(*args):
    return subprocess.run(["go", *args], cwd=HERE, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)


def prepare():
    """Build h2spec. Returns None, or the reason why this is not possible."""
    if not shutil.which("go"):
        return "Go is missing"
    if not os.path.exists(H2SPEC):
        if go("mod", "download").returncode != 0:
            return "the modules of go.mod cannot be downloaded"
        built = go("build", "-o", H2SPEC, "github.com/summerwind/h2spec/cmd/h2spec")
        assert built.returncode == 0, built.stdout.decode()
    return None


class H2spec(unittest.TestCase):
    def setUp(self):
        if why := prepare():
            self.skipTest(why)

    def check(self, certs, *options):
        with Cluster(1, certs=certs) as c:
            r = subprocess.run(
                [H2SPEC, "--strict", "--timeout", "20", "--port", str(c.nodes[0].port), *options],
                stdout=subprocess.PIPE,
                stderr=subprocess.STDOUT,
            )
        text = r.stdout.decode()
        self.assertIn(" tests, ", text)
        self.assertEqual(r.returncode, 0, text[text.find("Failures:") :])

    def test_with_tls(self):
        self.check("certs", "--tls", "--insecure")

    def test_without_tls(self):
        self.check(None)
