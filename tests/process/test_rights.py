"""Random requests of clients with random rights, over HTTP, by etcd's API as JSON and gRPC,
for pages and for backups. Each response must be the one that the model in rights.py
predicts.

With SECS, each test goes on for so many seconds, as in .ci/run foreign/rights.
"""

import os
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.rights import RandomUsers

SECS = int(os.environ.get("SECS") or 0)


class Rights(unittest.TestCase):
    def test_users(self):
        with Cluster(3, {"bcrypt_cost": 4}) as c:
            RandomUsers(self, [node.port for node in c.nodes]).run(SECS)
