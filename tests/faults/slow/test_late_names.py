"""The first name server is down. The resolver asks the second one after 5 s, for each search domain anew."""

import json
import os
import unittest

from tests.faults.slow.life import DEFAULT_TIMING, LONG_S, write
from tests.faults.slow.network import DEAD, Network
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command
from tests.lib.python.waiting import wait_for


class LateNames(unittest.TestCase):
    def test_joining_with_search_domains(self):
        """Each lookup takes 10 s, because the names are in the second domain."""
        names = {"one.b.test": ["127.0.0.1"], "two.b.test": ["127.0.0.1"]}
        with (
            Network(names, is_first_server_down=True, search=["a.test", "b.test"]) as network,
            Cluster(2, {**DEFAULT_TIMING, "listen_peers": "127.0.0.1"}, start=False) as c,
        ):
            one, two = c.nodes
            one.urls = ["http://one:%d" % one.peer_port]
            two.urls = ["2=http://two:%d" % two.peer_port]
            write(one.start(), "/k")

            # The command sends several requests, but looks up the name only once.
            network.asked.clear()
            command("member", "list", "http://one:%d" % one.port)
            self.assertEqual(network.asked.count("one.b.test"), 2)  # for IPv4 and for IPv6

            two.start(join=one.urls[0], wait=False)
            two.wait(two.is_ready, "the new member", LONG_S)
            self.assertEqual(two.get("/k").body, b"v")
            self.assertIn("looking up two took", one.log())

    def test_finding_itself_by_its_address(self):
        names = {"db1.test": [DEAD], "db2.test": ["127.0.0.1"], "db3.test": [DEAD]}
        with Network(names, is_first_server_down=True), Cluster(1, start=False) as c:
            node = c[1]
            members = ",".join("http://%s:%d" % (name, node.peer_port) for name in names)
            node.spawn(
                [
                    node.binary,
                    "--members",
                    members,
                    "--port",
                    str(node.port),
                    "--insecure",
                    "--data-dir",
                    os.path.join(c.dir, "seat"),
                ]
            )
            page = wait_for(lambda: node.check() or node.page("/status"), "the status", LONG_S)
            self.assertEqual(json.loads(page.body)["seat"], "http://db2.test:%d" % node.peer_port)
