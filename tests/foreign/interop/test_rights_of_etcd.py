"""The model of the rights (tests/lib/python/rights.py) also predicts the responses of etcd
itself, so its rules for etcd's API are right."""

import os
import tempfile
import unittest

from tests.lib.python import etcd
from tests.lib.python.rights import RandomUsers

prepare = etcd.is_built


class RightsOfEtcd(unittest.TestCase):
    def test_random_requests(self):
        if not etcd.is_built():
            self.skipTest("this needs Go 1.27, and etcd's modules")
        with tempfile.TemporaryDirectory() as d, etcd.Server(etcd.newest(), d) as server:
            users = RandomUsers(self, [server.port])
            users.run(int(os.environ.get("RIGHTS_REQUESTS", "2000")), users.by_etcd)
