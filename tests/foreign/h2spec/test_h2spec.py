"""Run all tests of h2spec, with TLS and without, to check that a node's HTTP/2 conforms
to RFC 9113 and RFC 7541. h2spec is built with the versions of go.mod."""

import os
import unittest

from tests.lib.python import golang
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import outcome


def prepare():
    return golang.program("github.com/summerwind/h2spec/cmd/h2spec", os.path.dirname(__file__))


class H2spec(unittest.TestCase):
    def check(self, certs, *options):
        with Cluster(1, certs=certs) as c:
            status, text = outcome(
                "--strict", "--timeout", 20, "--port", c[1].port, *options, program=prepare(), end=600
            )
        self.assertIn(" tests, ", text)
        self.assertEqual(status, 0, text[text.find("Failures:") :])

    def test_with_tls(self):
        self.check("certs", "--tls", "--insecure")

    def test_without_tls(self):
        self.check(None)
