"""The model of the rights (tests/lib/python/rights.py) also predicts the responses of etcd
itself, so its rules for etcd's API are right."""

import tempfile
import unittest

from tests.lib.python import etcd
from tests.lib.python.rights import RandomUsers
from tests.lib.python.settings import time_for

prepare = etcd.newest


class RightsOfEtcd(unittest.TestCase):
    def test_random_requests(self):
        with tempfile.TemporaryDirectory() as d, etcd.Server(etcd.newest(), d) as server:
            users = RandomUsers(self, [server.port])
            users.run(time_for(10), users.by_etcd)
