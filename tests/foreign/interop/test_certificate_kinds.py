"""The real etcd accepts exactly the certificates that our table says, at both of its ports."""

import tempfile
import unittest

from tests.lib.python import certificate_kinds as kinds
from tests.lib.python import etcd

prepare = etcd.newest


class Table(unittest.TestCase):
    def test_table_is_true(self):
        with tempfile.TemporaryDirectory() as directory:
            clients, peers = kinds.try_all([etcd.newest().server], directory)
        self.assertEqual(clients, kinds.ACCEPTED)
        self.assertEqual(peers, kinds.ACCEPTED)
