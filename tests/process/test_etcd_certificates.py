"""`raftexample etcd` judges the usages and the chains of certificates as etcd does."""

import tempfile
import unittest

from tests.lib.python import certificate_kinds as kinds
from tests.lib.python.settings import BINARY


class Certificates(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(tempfile.TemporaryDirectory())

    def test_kinds_at_both_ports(self):
        clients, peers = kinds.try_all([BINARY, "etcd"], self.dir)
        self.assertEqual(clients, kinds.ACCEPTED)
        # Unlike etcd, we do not take a client for a member just because both have the same CA.
        self.assertEqual(peers, kinds.ACCEPTED - {"only clientAuth"})

    def test_members_accept_each_other(self):
        """OpenSSL's own rules would refuse each of these certificates as that of a server."""
        names = "key usage nonRepudiation", "any purpose", "Netscape's type for clients"
        members = [
            kinds.Member(self.dir, "n%d" % i, kinds.make(self.dir, "n%d" % i, kinds.KINDS[name]))
            for i, name in enumerate(names)
        ]
        for member in members:
            member.start([BINARY, "etcd"], members)
            self.addCleanup(member.kill)
        for member in members:
            member.wait_ready()
            self.assertEqual(member.said("certificate:") + member.said("refuse"), [])
