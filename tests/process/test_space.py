"""A cluster whose keys have reached the limit of --max-data: all members refuse
requests that add data, and accept all others."""

import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, etcdctl
from tests.lib.python.waiting import wait_for

VALUE = b"x" * 20000


class Space(unittest.TestCase):
    def fill(self, c):
        """Write keys until one is refused. Returns its number and the response."""
        for i in range(1000):
            r = c[i % 3 + 1].put("/k%d" % i, VALUE)
            if r.status == 507:
                return i, r
            self.assertEqual(r.status, 204)
        return self.fail("the node accepts more than --max-data")

    def agree(self, c):
        def same():
            seen = {(s["applied"], s["data_bytes"], s["data_limit"]) for s in (c[i].status() for i in (1, 2, 3))}
            return len(seen) == 1

        wait_for(same, "members that agree")

    def test_full_cluster(self):
        with Cluster(3, {"max_data": "2MiB"}, start=False) as c:
            c[1].start(wait=False)
            c[2].start(wait=False, max_data="1MiB")
            c[3].start(wait=False, max_data="3MiB")
            c.wait_ready()
            n, refused = self.fill(c)
            self.assertIn(b"--max-data of member 2", refused.body)
            self.agree(c)
            self.assertLessEqual(c[1].status()["data_bytes"], 1 << 20)
            for i in (1, 2, 3):
                node = c[i]
                self.assertEqual(node.put("/new", VALUE).status, 507)
                self.assertEqual(node.put("/new", VALUE, headers={"If-None-Match": "*"}).status, 507)
                self.assertEqual(node.put("/new", VALUE, headers={"X-TTL": "1h"}).status, 507)
                self.assertEqual(node.put("/k0", VALUE).status, 204)
                self.assertEqual(node.get("/k0").body, VALUE)
                self.assertEqual(node.page("/health").status, 200)
            self.alarm(c, "memberID:2 alarm:NOSPACE")
            c[2].kill()
            c[2].start(max_data="1MiB")
            self.agree(c)
            for i in range(n // 2):
                self.assertEqual(c[i % 3 + 1].http("DELETE", "/k%d" % i).status, 204)
            self.assertEqual(c[3].put("/new", VALUE).status, 204)
            self.agree(c)
            self.alarm(c, "")

    def alarm(self, c, want):
        run = etcdctl(client_url(c[3]), "alarm", "list", text=False)
        self.assertEqual(run.stdout.decode().strip(), want)
