"""Renew certificates and replace the CA while the cluster serves writes."""

import contextlib
import unittest

from tests.lib.python import clock
from tests.lib.python.certified import DAY_S, CertifiedCluster
from tests.lib.python.writer import Writer


class Renewal(unittest.TestCase):
    @contextlib.contextmanager
    def writing(self, c):
        with Writer(c, "w") as writer:
            yield
        self.assertTrue(writer.acked)
        self.assertEqual((writer.refused, writer.unknown), ({}, 0))
        writer.check(c.nodes)

    def test_old_certificate_of_one_node_expires_unnoticed(self):
        """The other nodes reload nothing, but must renew their connections, too."""
        with CertifiedCluster() as c:
            with c.days_ago(700):
                c.renew(c.nodes[:1])
            c.renew(c.nodes[1:])
            c.start()
            with c.undisturbed():
                with self.writing(c):
                    c.renew(c.nodes[:1])
                    c.wait_renewed()
                # Only the date changes, so that no connection times out.
                c.shared[clock.BACK_MS] -= 1000 * 200 * DAY_S
                c.pass_time(3)
                c.wait_renewed()
            self.assertEqual([line for n in c.nodes for line in n.said("renew it")], [])

    def test_ca_is_replaced_without_an_outage(self):
        with CertifiedCluster() as c:
            c.renew(c.nodes)
            c.start()
            with c.undisturbed(), self.writing(c):
                c.replace_ca()
                c.wait_renewed()
