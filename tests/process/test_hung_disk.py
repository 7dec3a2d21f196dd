"""Disks that do not respond for a while, as in clouds: every client gets a response,
another member becomes leader, and the node recovers without help."""

import errno
import json
import os
import pathlib
import ssl
from http.client import IncompleteRead

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.faulty_disk import WithShim
from tests.lib.python.keys import encoded
from tests.lib.python.raw_http import http, request_bytes
from tests.lib.python.tls import make_certificates, tls_context
from tests.lib.python.waiting import wait_for
from tests.lib.python.watches import Stream, of_etcd


class HungDisk(WithShim):
    def start(self, c):
        """Start each node with its own simulated disk."""
        self.disks = {}
        for node in c.nodes:
            env = self.env(c, "control%d" % node.id)
            self.disks[node] = self.disk
            node.start(env=env, wait=False)
        c.wait_ready()  # from now on, the nodes write nothing without a request
        self.assertEqual(c[1].put("/k", "v").status, 204)
        c.wait_caught_up()

    def hang(self, node):
        """Stop the disk, and wait until a write of the log hangs."""
        self.disks[node]["hangs"] = 1
        conn = node.conn()
        self.addCleanup(conn.close)
        conn.send(request_bytes("PUT", "/hang", b"x"))
        node.cluster.hurry_until(lambda: self.reason(node) == "the disk does not answer", "node %d to say so" % node.id)
        return conn

    def reason(self, node):
        return json.loads(node.page("/health").body).get("reason")

    def wait_s(self, node):
        """Return the duration of the current write from the metrics."""
        name = b"raftexample_disk_wait_seconds "
        (line,) = [line for line in node.page("/metrics").body.splitlines() if line.startswith(name)]
        return float(line[len(name) :])

    def returns(self, c, node):
        """The disk responds again. The node must recover without help, and catch up."""
        self.disks[node]["hangs"] = 0
        c.hurry_until(lambda: node.page("/health").status == 200, "a healthy node")
        node.wait_said("the disk answers again")
        wait_for(lambda: self.wait_s(node) == 0, "no write under way")
        wait_for(lambda: node.put("/back", "x").status == 204, "a write")
        c.wait_caught_up()

    def test_leader_hands_over(self):
        with TimedCluster(3, start=False) as c:
            self.start(c)
            old = c.wait_leader()
            waiting = self.hang(old)
            new = c.hurry_until(lambda: c.leader() not in (None, old) and c.leader(), "another leader")
            old.wait_said("handing leadership to %x" % new.id)
            self.assertEqual(new.put("/k", "new").status, 204)
            # The old leader has found the new one, and serves requests that need no
            # disk.
            wait_for(lambda: old.status()["leader"] == new.id, "the old one to follow")
            self.assertEqual(old.get_local("/k").status, 200)
            self.assertGreater(self.wait_s(old), 0)
            # The write was proposed before the node noticed the hung disk, and not
            # applied here.
            with c.hurried():
                self.assertEqual(waiting.response().status, 504)
                # New writes are refused while the disk hangs, and are not executed later.
                r = old.put("/refused", "x")
                self.assertEqual((r.status, b"disk" in r.body), (503, True), r)
            self.returns(c, old)
            self.assertEqual(old.get("/refused").status, 404)
            self.assertEqual(old.get("/k").body, b"new")

    def test_follower_keeps_answering(self):
        with TimedCluster(3, start=False) as c:
            self.start(c)
            leader = c.wait_leader()
            node = [n for n in c.nodes if n is not leader][0]
            self.hang(node)
            self.assertEqual(leader.put("/k", "new").status, 204)
            with c.hurried():
                self.assertEqual(node.put("/k", "x").status, 503)
            self.assertEqual(c.wait_leader(), leader)
            self.returns(c, node)

    def test_follower_sends_away_clients_that_wait_for_changes(self):
        with TimedCluster(3, start=False) as c:
            self.start(c)
            leader, node = c.wait_leader(), c.followers()[0]
            lock = json.dumps({"name": encoded("/l")})
            with Stream(leader, "POST", "/v3/lock/lock", lock) as holder:
                self.assertEqual(holder.begin(), 200)
            with (
                Stream(node, "GET", "/w/", headers={"Accept": "text/event-stream"}) as events,
                of_etcd(node) as watch,
                Stream(node, "POST", "/v3/lock/lock", lock) as waiter,
            ):
                self.assertEqual((events.begin(), watch.begin()), (200, 200))
                events.until(b"synced")
                watch.until(b"created")
                tickets = json.dumps({"key": encoded("/l/"), "range_end": encoded("/l0")})
                wait_for(lambda: b'"count":"2"' in node.http("POST", "/v3/kv/range", tickets).body, "two tickets")
                self.hang(node)
                with c.hurried():
                    self.assertEqual(waiter.begin(), 503)
                    watch.until(b"request timed out")
                    self.assertRaises(IncompleteRead, events.answer.read, 500)
                    self.assertEqual(leader.put("/k", "new").status, 204)
                    self.assertIn(b"disk", node.http("POST", "/v3/kv/range", tickets).body)
            self.returns(c, node)
            with of_etcd(node) as watch:
                watch.begin()
                watch.until(b"created")
                leader.put("/w/k", "v")
                watch.until(b"events")

    def test_all_disks_hang(self):
        with TimedCluster(3, start=False) as c:
            self.start(c)
            for node in c.nodes:
                self.disks[node]["hangs"] = 1
            for node in c.nodes:
                self.hang(node)
            for node in c.nodes:
                with c.hurried():
                    self.assertIn(node.put("/k", "x").status, (503, 504))
                self.assertEqual(node.get_local("/k").status, 200)
            for node in c.nodes:
                self.disks[node]["hangs"] = 0
            for node in c.nodes:
                self.returns(c, node)

    def test_one_node_serves_reads(self):
        with TimedCluster(1, start=False) as c:
            self.start(c)
            self.hang(c[1])
            self.assertEqual(c[1].get("/k").body, b"v")
            with c.hurried():
                self.assertEqual(c[1].put("/k", "x").status, 503)
            self.returns(c, c[1])

    def test_certificate_on_a_hung_disk(self):
        """A named pipe without a writer simulates a file on a hung disk."""
        with Cluster(1, start=False) as c:
            path = os.path.join(c.dir, "both.pem")
            old, new = (write_certificate(os.path.join(c.dir, name)) for name in ("old", "new"))
            os.rename(c.dir + "/old/both.pem", path)
            c[1].start(cert=path, key=path)
            c.wait_ready()
            os.mkfifo(path + ".pipe")
            os.rename(path + ".pipe", path)

            def find_reader():
                self.assertEqual(http(c[1].port, "GET", "/k", tls=old).status, 404)
                try:
                    return os.open(path, os.O_WRONLY | os.O_NONBLOCK)
                except OSError as e:
                    self.assertEqual(e.errno, errno.ENXIO)  # the node has not opened it
                    return None

            def has_new_certificate():
                try:
                    return http(c[1].port, "GET", "/k", tls=new).status == 404
                except ssl.SSLError:
                    return False

            pipe = wait_for(find_reader, "the node to read its certificate")
            os.rename(c.dir + "/new/both.pem", path)
            os.close(pipe)  # the disk responds, and the file has new content by now
            wait_for(has_new_certificate, "the new certificate")


def write_certificate(directory):
    """Write a certificate of a new CA and its key into both.pem. Returns the TLS context of a client."""
    make_certificates(directory)
    text = "".join(pathlib.Path(directory, name).read_text() for name in ("node.pem", "node.key"))
    pathlib.Path(directory, "both.pem").write_text(text)
    return tls_context(directory, has_cert=False)
