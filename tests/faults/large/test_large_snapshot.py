"""A snapshot that takes half a minute of processor time, and a gigabyte of space."""

import os
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.waiting import wait_for


class LargeSnapshot(unittest.TestCase):
    def test_joiner_takes_a_snapshot_larger_than_a_message(self):
        """The snapshot is larger than 512 MiB, the limit of a message in memory. Up to
        level 2, snapshots are JSON, which has six bytes for each zero byte."""
        with Cluster(1, {"snapshot_count": 50, "level": 2}) as c:
            with KeepAlive(c[1]) as k:
                k.put_many(("/k%d" % i, bytes(1500000)) for i in range(62))
            joined = c.add_node(2)
            c[1].http("POST", "/2", joined.url)
            joined.start()
            wait_for(
                lambda: joined.get_local("/k61").status == 200, "the snapshot", 300
            )  # more than 512 MiB are written twice
            self.assertEqual(joined.get_local("/k61").body, bytes(1500000))
            self.assertEqual(c[1].put("/after", "x").status, 204)
            size = max(os.path.getsize(os.path.join(joined.snap_dir, n)) for n in os.listdir(joined.snap_dir))
            self.assertGreater(size, 512 << 20)
