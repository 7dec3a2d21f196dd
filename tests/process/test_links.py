"""The links between members: heartbeats, thin links, snapshots, and a silent name server."""

import re
import select
import threading
import unittest

import pytest

from tests.lib.python.clock import FEW_TICKS, TimedCluster
from tests.lib.python.cluster import ELECTION_S
from tests.lib.python.compiling import preloaded_library, preloading
from tests.lib.python.ports import free_port
from tests.lib.python.proxy import FakeServer
from tests.lib.python.raw_http import Conn, request_bytes
from tests.lib.python.relay import Relay
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

# A link heartbeat: type 8, to node 0 (docs/dev/formats.md).
HEARTBEAT = b"\x08\x08\x10\x00"
SNAPSHOTS = {"tick_ms": 1000, "election_ticks": 1000, "snapshot_count": 1, "snapshot_catchup_entries": 1}


def prepare():
    return preloaded_library("tests/lib/python/silent_names.c")


class Rationing(Relay):
    """If `allowance` is not None, only that many more bytes of a stream of messages pass to its reader."""

    PIECE_BYTES = 4096

    def __init__(self, to):
        super().__init__(to)
        self.allowance = None
        self.changed = threading.Condition()
        self.streams = set()

    def allow(self, allowance):
        with self.changed:
            self.allowance = allowance
            self.changed.notify_all()

    def to_server(self, link, data):
        if b"/stream/message/" in data[:100]:
            self.streams.add(link)
        super().to_server(link, data)

    def to_client(self, link, data):
        if link in self.streams:
            with self.changed:
                self.changed.wait_for(lambda: self.allowance != 0)
                if self.allowance is not None:
                    self.allowance = max(self.allowance - len(data), 0)
        super().to_client(link, data)


class FullDisk(FakeServer):
    """A peer port that lets each transfer begin, but refuses all data. It counts the snapshots."""

    def __init__(self):
        super().__init__(self.refuse)
        self.refused = 0

    def refuse(self, request):
        if request.command != "POST":
            request.reply(501)
        elif request.path.startswith("/raft/transfer/") and not request.body:
            request.reply(200, "0 0\n")
        else:
            self.refused += len(request.body) > 2000000
            request.reply(500)


class Links(unittest.TestCase):
    def test_heartbeats_do_not_depend_on_the_tick(self):
        """Heartbeats are sent regardless of the tick, because a stream is closed after
        5 s without a byte."""
        with TimedCluster(3, {"tick_ms": 10000, "level": 2}, start=False) as c:
            for node in c.nodes[:2]:
                node.start()
            # Read a stream as node 3 would, until four heartbeats have arrived.
            with Conn(c[1].peer_port) as link:
                link.send(
                    b"GET /raft/stream/message/3 HTTP/1.1\r\nHost: t\r\n"
                    b"X-Etcd-Cluster-Id: 1000\r\nX-Raft-To: 1\r\n"
                    b"X-Server-From: 3\r\nX-Server-Version: 3.4.23\r\n"
                    b"X-Min-Cluster-Version: 3.0.0\r\n\r\n"
                )
                got = b""
                while got.count(HEARTBEAT) < 4:
                    wait_for(lambda: select.select([link.sock], [], [], 0)[0] or c.pass_time(0.4, 100), "a heartbeat")
                    more = link.sock.recv(4096)
                    self.assertTrue(more, got)
                    got += more
            for node in c.nodes[:2]:
                self.assertFalse(node.said("timed out"), node.log())

    def test_large_write_on_a_thin_link(self):
        """The leader needs its only follower, whose responses wait for three election
        timeouts behind a forwarded write."""
        with TimedCluster(2, {**FEW_TICKS, "request_timeout": "600s"}, start=False) as c:
            relays = {node: self.enterContext(Rationing(node.peer_port)) for node in c.nodes}
            for node in c.nodes:
                node.urls = [relay.url for relay in relays.values()]
                node.start(listen_peers="127.0.0.1:%d" % node.peer_port)
            leader = c.hurry_until(c.leader, "a leader")
            follower = c.others(leader)[0]
            self.assertEqual(follower.put("/small", "v").status, 204)
            term, relay = leader.status()["term"], relays[follower]
            relay.allow(0)
            with follower.conn() as conn:
                conn.send(request_bytes("PUT", "/large", b"v" * 1000000))
                for _ in range(3 * ELECTION_S):
                    relay.allow(16384)
                    wait_for(lambda: relay.allowance == 0, "a part of the write")
                    c.pass_time(1)
                relay.allow(None)
                self.assertEqual(conn.response().status, 204)
            self.assertEqual(leader.status()["term"], term)
            self.assertFalse(leader.said("steps down"), leader.log())

    def join_at(self, c, url):
        """Add a member that needs a snapshot, at a URL that does not lead to it."""
        for i in range(3):
            self.assertEqual(c[1].put("/k%d" % i, "v" * 1000000).status, 204)
        new = c.add_node(2)
        new.urls[1] = url
        self.assertEqual(c[1].http("POST", "/2", url).status, 204)
        new.start(listen_peers="127.0.0.1:%d" % new.peer_port)
        wait_for(lambda: c[1].said("snapshot not delivered") or c.pass_time(1), "a failed snapshot")
        return new

    def test_refused_snapshots_become_rare(self):
        with TimedCluster(1, SNAPSHOTS) as c, FullDisk() as full:
            began = c.now()
            self.join_at(c, full.url)
            wait_for(lambda: full.refused >= 20 or c.pass_time(3), "20 snapshots")
            # From the eighth refusal on, each pause lasts 8 s.
            self.assertGreaterEqual(c.now() - began, 12 * 8)

    def test_snapshot_for_a_member_that_becomes_reachable(self):
        """A firewall blocks the leader's connections to a new member for a long time.
        The snapshot arrives soon after the firewall opens."""
        with TimedCluster(1, SNAPSHOTS) as c:
            relay = self.enterContext(Relay(free_port()))
            new = self.join_at(c, relay.url)
            c.pass_time(500)
            relay.to = new.peer_port
            c.pass_time(3)
            wait_for(lambda: new.applied() == c[1].applied(), "the snapshot")
            logged = re.findall(r"sending the snapshot at index (\d+)", c[1].log())
            self.assertEqual(max(map(logged.count, logged)), 1)

    def test_silent_name_server(self):
        with TimedCluster(2, FEW_TICKS, start=False) as c:
            node = c[1]
            node.urls[1] = "http://silent.test:%d" % c[2].peer_port
            node.start(env=preloading(prepare(), {})).stop()
            node.start(env=preloading(prepare(), {"TEST_SILENT": "1"}))
            node.wait_said("a lookup hangs")
            c.pass_time(90)
            c.hurry_until(lambda: node.said("resolve: the name server does not answer"), "the warning")
            c.pass_time(30)
            self.assertFalse(node.said("connect: timed out"), node.log())
            # The connections share one lookup, which leaves threads for other names.
            self.assertEqual(node.log().count("a lookup hangs"), 1)
            self.assertEqual(node.stop(), 0)
