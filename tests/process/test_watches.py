"""Watches of both APIs survive pauses and restarts of their node, although other
clients write and compact meanwhile."""

import json
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.keys import encoded
from tests.lib.python.waiting import wait_for
from tests.lib.python.watches import Stream, of_etcd


class WebSocket:
    """A client of a WebSocket. The masks of its frames are zero."""

    def __init__(self, conn, path):
        self.conn = conn
        conn.send(
            b"GET %s HTTP/1.1\r\nHost: x\r\nConnection: Upgrade\r\n"
            b"Upgrade: websocket\r\nSec-WebSocket-Version: 13\r\n"
            b"Sec-WebSocket-Key: MDEyMzQ1Njc4OWFiY2RlZg==\r\n\r\n" % path.encode()
        )

    def send(self, opcode, payload=b""):
        self.conn.send(bytes([0x80 | opcode, 0x80 | len(payload)]) + bytes(4) + payload)

    def until(self, wanted):
        got = b""
        while wanted not in got:
            more = self.conn.sock.recv(65536)
            assert more, got
            got += more


class Watches(unittest.TestCase):
    def test_others_write_and_compact_while_the_node_pauses(self):
        n = 200
        with Cluster(3) as c:
            c[1].put("/w/k", "first")
            node, other = c.followers()
            wait_for(lambda: node.get_local("/w/k").body == b"first", "the first value")
            with of_etcd(node) as etcd, Stream(node, "GET", "/w/", headers={"Accept": "text/event-stream"}) as sse:
                self.assertEqual([etcd.begin(), sse.begin()], [200, 200])
                etcd.until(b"created")
                sse.until(b"synced")
                sse.until(b"data")
                node.pause()
                for i in range(n):
                    self.assertEqual(other.put("/w/k", "%d" % i).status, 204)
                last = other.call("kv/put", key=b"/w/k", value=b"last")
                other.call("kv/compaction", revision=last["header"]["revision"])
                node.resume()
                lines = sse.until(b'"value":"last"')
                self.assertEqual(lines.count(b"event: put\n"), n + 1)
                events = []
                while len(events) < n + 1:
                    events += json.loads(etcd.until(b"\n")[0])["result"]["events"]
                self.assertEqual(
                    [e["kv"]["value"] for e in events], [encoded("%d" % i) for i in range(n)] + [encoded("last")]
                )
                self.assertEqual(
                    [e["prev_kv"]["value"] for e in events],
                    [encoded("first")] + [e["kv"]["value"] for e in events[:-1]],
                )

    def test_websocket(self):
        with Cluster(1) as c, c[1].conn() as conn:
            w = WebSocket(conn, "/v3/watch")
            w.until(b"\r\n\r\n")
            w.send(1, json.dumps({"create_request": {"key": encoded("/w/k")}}).encode())
            w.until(b'"created":true}}')
            c[1].put("/w/k", "event")
            w.until(encoded("event").encode())
            w.send(8)
            w.until(b"\x88\x00")

    def test_a_member_that_starts_first(self):
        """The first member that starts has no leader until the others have started.
        Watches that require a leader wait for it."""
        with Cluster(3) as c:
            revision = c[1].call("kv/put", key=b"/w/k")["header"]["revision"]
            for node in c.nodes:
                node.kill()
            c[1].start()
            with of_etcd(c[1], **{"Grpc-Metadata-hasleader": "true"}) as w:
                c[2].start()
                c[3].start()
                self.assertEqual(w.begin(), 200)
                created = json.loads(w.until(b"created")[-1])["result"]
                self.assertGreaterEqual(int(created["header"]["revision"]), int(revision))
                c.wait_leader().put("/w/k", "again")
                w.until(encoded("again").encode())

    def test_a_quiet_watch_goes_on_after_a_restart_from_a_snapshot(self):
        """While the node restarts from a snapshot, the changes by other clients have
        already been removed from the history."""
        with Cluster(1, flags={"history": "1s", "snapshot-count": 100}) as c:
            node = c[1]
            revision = node.call("kv/put", key=b"/w/k")["header"]["revision"]

            def is_compacted():
                for i in range(30):
                    key = {"key": encoded("/busy/%d" % i)}
                    node.call("kv/put", **key)
                    node.call("kv/deleterange", **key)
                return (
                    node.http("GET", "/w/k", headers={"X-Revision": revision, "Accept": "application/x-ndjson"}).status
                    == 410
                )

            wait_for(is_compacted, "a compaction")
            wait_for(lambda: is_compacted() and node.said("snapshot saved"), "a snapshot")
            node.wait_snapshots()
            node.stop()
            node.start()
            with Stream(
                node,
                "POST",
                "/v3/watch",
                json.dumps(
                    {
                        "create_request": {
                            "key": encoded("/w/"),
                            "range_end": encoded("/w0"),
                            "start_revision": str(int(revision) + 1),
                        }
                    }
                ),
            ) as w:
                self.assertEqual(w.begin(), 200)
                w.until(b"created")
                node.put("/w/new", "event")
                w.until(encoded("event").encode())
