"""With an own CA, the peer port is only for the hosts of members. Each node here has an address
and a certificate of its own, and we change the members as the manual says."""

import unittest

from tests.lib.python import clock
from tests.lib.python.certified import give_host
from tests.lib.python.commands import client_url, command
from tests.lib.python.raw_http import Closed, http
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.waiting import wait_for

REFUSED = "it names no member's host"


class Members(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(SeatedCluster(3, start=False, certs="certs"))
        self.flags = {node: give_host(self.c, node, i) for i, node in enumerate(self.c.nodes, 1)}
        for node in self.c.nodes:
            self.start(node)
        self.c.wait_ready()

    def start(self, node):
        node.start(**self.flags[node])

    def new_seat(self):
        node = self.c.add_seat()
        self.flags[node] = give_host(self.c, node, len(self.c.nodes))
        return node

    def command(self, *words):
        command(*words, "--cacert", self.c.flags["peer_ca"], env={"RAFTEXAMPLE_URL": client_url(self.c.running()[0])})

    def test_replace(self):
        c = self.c
        self.assertEqual([line for node in c.nodes for line in node.said("rejected connection")], [])
        c.nodes[2].kill()
        new = self.new_seat()
        new.listing = [*c.nodes[:2], new]
        self.start(new)
        c.hurry_until(lambda: c.nodes[0].said(REFUSED), "the refusal")
        c.wait_reason(new, "if this machine is new")
        self.command("member", "replace", "db3", new.url)
        c.wait_ready()
        self.assertEqual(new.put("/a", "1").status, 204)

    def test_grow_while_a_member_is_down(self):
        """That member later finds a leader that is neither in its list nor in its log."""
        c = self.c
        absent, new = c.nodes[2], self.new_seat()
        absent.stop()
        new.listing = list(c.nodes)
        self.start(new)
        for node in c.nodes[:2]:
            node.stop()
            node.listing = new.listing
            self.start(node)
        c.wait_ready()
        c.hurry_until(lambda: [m["role"] for m in new.status()["members"]] == ["voter"] * 4, "its vote")
        self.command("move-leader", "db4")
        self.assertEqual(new.put("/a", "1").status, 204)
        self.start(absent)
        c.wait_ready()
        self.assertEqual(absent.get("/a").body, b"1")
        self.assertIs(c.wait_leader(), new)


class FixedIds(unittest.TestCase):
    def test_join_while_a_member_is_down(self):
        with clock.TimedCluster(3, start=False, certs="certs") as c:
            flags = {node: give_host(c, node, node.id) for node in c.nodes}
            for node in c.nodes:
                node.urls = [n.url for n in c.nodes]
            for node in c.nodes:
                node.start(**flags[node])
            leader = c.wait_leader()
            absent = c.followers()[0]
            absent.stop()
            url = "https://127.0.0.1:%d" % leader.port
            new = c.add_node(4)
            own = give_host(c, new, 4)
            new.urls = [n.url for n in c.nodes]
            with self.assertRaises((OSError, Closed)):
                http(leader.peer_port, "GET", "/status", tls=new.peer_context)
            new.join = False  # we give the flag a URL
            new.start(join=url, **own)
            wait_for(lambda: [m["role"] for m in leader.status()["members"]] == ["voter"] * 4, "its vote")
            command("move-leader", url, "4", "--cacert", c.flags["peer_ca"])
            self.assertEqual(new.put("/a", "1").status, 204)
            absent.start(**flags[absent])
            wait_for(lambda: absent.get("/a").body == b"1", "the absent member to catch up")
            self.assertIs(c.wait_leader(), new)
