"""The header X-PeerURLs, which the Go raftexample accepts but never sends. This program
sends it, so that a node of either kind can respond to a member that it does not know
yet. The tests use a member that was added while a node was down, and a raw socket."""

import functools
import select
import socket
import unittest

from tests.foreign.interop.interop import MixedCluster
from tests.lib.python.raw_http import Conn, request_bytes
from tests.lib.python.waiting import wait_for

GOOD = {"X-Server-Version": "3.4.23", "X-Min-Cluster-Version": "3.0.0", "X-Etcd-Cluster-ID": "1000"}

STRANGER = 9
# A MsgPreVote of the stranger in term 1, which is over, so it is refused with a
# response.
PRE_VOTE = bytes([0x08, 17, 0x18, STRANGER, 0x20, 1, 0x28, 0, 0x30, 0, 0x10])


def taken_request(listener):
    """Accept one POST, respond with 204, and return its head and body."""
    conn, _ = listener.accept()
    with conn:
        data = b""
        conn.settimeout(30)
        while b"\r\n\r\n" not in data:
            data += conn.recv(65536)
        head, body = data.split(b"\r\n\r\n", 1)
        lines = head.decode().split("\r\n")
        fields = {line.split(":", 1)[0].lower(): line.split(":", 1)[1].strip() for line in lines[1:]}
        while len(body) < int(fields["content-length"]):
            body += conn.recv(65536)
        conn.sendall(b"HTTP/1.1 204 No Content\r\n\r\n")
    return lines[0], fields, body


class Urls(unittest.TestCase):
    def change(self, node, method, target, body=None, force=False):
        fields = {"X-Force": "true"} if force else None
        wait_for(lambda: node.http(method, target, body, fields).status in (204, 404), "%s %s" % (method, target))

    def is_answered(self, node, url, listener):
        """Send the stranger's message, and return whether the node connects to `url`
        within a second. A node does not repeat a response that it could not deliver."""
        with Conn(node.peer_port) as conn:
            conn.send(
                request_bytes(
                    "POST",
                    "/raft",
                    PRE_VOTE + bytes([node.id]),
                    dict(GOOD, **{"X-Server-From": "%x" % STRANGER, "X-PeerURLs": url}),
                )
            )
            self.assertEqual(conn.response().status, 204)
        return select.select([listener], [], [], 1)[0]

    def test_stranger_is_answered_where_it_says(self):
        with MixedCluster(("c", "go", "c")) as c:
            c[1].put_surely("/k", "v")
            for node in (c[1], c[2]):
                with self.subTest(node.kind), socket.create_server(("127.0.0.1", 0)) as listener:
                    url = "http://127.0.0.1:%d" % listener.getsockname()[1]
                    wait_for(functools.partial(self.is_answered, node, url, listener), "a connection")
                    line, fields, body = taken_request(listener)
                    self.assertEqual(line, "POST /raft HTTP/1.1")
                    self.assertEqual(fields["x-server-from"], "%x" % node.id)
                    self.assertEqual(body[:2], bytes([0x08, 18]))  # MsgPreVoteResp
                    self.assertEqual(fields.get("x-peerurls"), node.url if node.kind == "c" else None)
            c[1].put_surely("/k", "w")
            c.read_everywhere({"/k": "w"})

    def test_stranger_of_ours_with_go_nodes(self):
        """Go nodes refuse the streams of a C node until it is a member. The streams
        contain the header ten times per second, and a malformed header would make the
        Go nodes panic."""
        with MixedCluster(("go", "go", "go")) as c:
            c.wait_leader()
            stranger = c.add_node(4, "c").start()
            stranger.wait_said("error sender not found")
            c[1].put_surely("/k", "v")
            self.assertEqual(c[1].http("POST", "/4", stranger.url).status, 204)
            stranger.put_surely("/through-4", "x")
            c.read_everywhere({"/k": "v", "/through-4": "x"})
            for node in c.nodes:
                if node.kind == "go":
                    self.assertFalse(node.said("panic"), node.log())

    def test_member_that_came_while_a_node_was_away(self):
        """After all other members are removed, the two remaining ones have never met.
        Without the header they would wait for each other for ever. After two of the
        changes, there is no majority until the stopped member returns."""
        for away in ("go", "c"):
            with self.subTest(away), MixedCluster(("c", "c", away)) as c:
                c[1].put_surely("/before", "x")
                c.settle()
                c[3].kill()
                newer = c.add_node(4, "c")
                self.change(c[1], "POST", "/4", newer.url, force=True)
                newer.start()
                self.change(c[2], "DELETE", "/1")
                self.change(newer, "DELETE", "/2", force=True)
                wait_for(
                    lambda newer=newer: [m["id"] for m in newer.status()["members"]] == [3, 4], "the others to be gone"
                )
                for gone in (c[1], c[2]):
                    if gone.is_running():
                        gone.kill()  # waits for the stopped member
                c[3].start()
                newer.put_surely("/after", "x")
                c.read_everywhere({"/before": "x", "/after": "x"})
