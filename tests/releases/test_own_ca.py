"""A cluster with an own CA upgrades node by node."""

from tests.lib.python import clock
from tests.lib.python.certified import give_host
from tests.lib.python.released import OLD, Releases
from tests.lib.python.waiting import wait_for


class OwnCa(Releases):
    def test_each_node_has_its_own_certificate(self):
        with clock.TimedCluster(3, start=False, certs="certs") as c:
            flags = {node: give_host(c, node, node.id) for node in c.nodes}
            for node in c.nodes:
                node.binary, node.urls = OLD, [n.url for n in c.nodes]
                node.start(**flags[node])
            for node in c.nodes:
                self.upgrade(c, node, **flags[node])
                wait_for(lambda n=node: n.put("/a", str(n.id)).status == 204, "a write")
                self.assertEqual({other.get("/a").body for other in c.nodes}, {b"%d" % node.id})
            self.assertEqual([line for node in c.nodes for line in node.said("rejected connection")], [])
