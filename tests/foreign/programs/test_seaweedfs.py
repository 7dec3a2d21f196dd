"""Run the test of SeaweedFS for its store in etcd, which contains names and attributes
of files, with a certificate and a login."""

import os
import tempfile
import unittest

from tests.foreign.programs.protected import PASSWORD, USER, Member
from tests.lib.python import golang
from tests.lib.python.commands import command


def prepare():
    return golang.program(".", os.path.join(os.path.dirname(__file__), "seaweedfs"), tests=True)


class SeaweedFS(unittest.TestCase):
    def test_store(self):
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
            env = {"WEED_" + name: value for name, value in settings.items()}
            self.assertIn("--- PASS: TestStore", command("-test.v", program=prepare(), cwd=d, env=env, end=120))
