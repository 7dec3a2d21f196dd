"""UNIX sockets, http:// and https:// at one address, and ports that the system
chooses."""

import json
import os
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import Closed, http
from tests.lib.python.settings import BINARY
from tests.lib.python.tls import make_certificates, tls_context
from tests.lib.python.waiting import wait_for


class Addresses(unittest.TestCase):
    def setUp(self):
        # The directory has a short name, because paths of sockets are limited.
        self.dir = tempfile.mkdtemp(prefix="re-")
        self.addCleanup(shutil.rmtree, self.dir)

    def start(self, *flags):
        node = Process(os.path.join(self.dir, "log%d" % len(os.listdir(self.dir))))
        node.spawn([BINARY, "etcd", "--log-format=console", "--election-timeout=10000", *flags], self.dir)
        self.addCleanup(node.kill)
        return node

    def wait_ready(self, node):
        node.wait(lambda: node.said("ready to serve client requests"), "a node")

    def curl(self, socket, url, *args):
        out = subprocess.run(
            ["curl", "-sS", "--unix-socket", os.path.join(self.dir, socket), url, *args],
            capture_output=True,
            check=True,
            text=True,
        )
        return out.stdout

    def test_cluster_on_unix_sockets(self):
        """Members and clients use UNIX sockets. One node is killed and restarts
        although its socket file still exists."""
        names = ("a", "b", "c")
        everybody = ",".join("%s=unix://%s.peer" % (n, n) for n in names)

        def flags(name):
            return [
                "--name",
                name,
                "--data-dir",
                name,
                "--initial-cluster",
                everybody,
                "--listen-peer-urls",
                "unix://%s.peer" % name,
                "--initial-advertise-peer-urls",
                "unix://%s.peer" % name,
                "--listen-client-urls",
                "unix://%s/%s.sock" % (self.dir, name),
                "--advertise-client-urls",
                "unix://%s/%s.sock" % (self.dir, name),
            ]

        nodes = [self.start(*flags(name)) for name in names]
        for node in nodes:
            self.wait_ready(node)
        self.curl("a.sock", "http://localhost/k", "-X", "PUT", "-d", "1")
        nodes[1].kill()
        self.assertTrue(os.path.exists(os.path.join(self.dir, "b.sock")))
        self.wait_ready(self.start(*flags("b")))
        self.assertEqual(self.curl("b.sock", "http://localhost/k"), "1")
        members = json.loads(self.curl("c.sock", "http://localhost/v3/cluster/member/list", "-d", "{}"))["members"]
        self.assertEqual([m["peerURLs"] for m in members], [["unix://%s.peer" % n] for n in names])
        # A member with a UNIX socket cannot be added later, because the log contains no
        # such URLs.
        self.assertIn("400", self.curl("c.sock", "http://localhost/4", "-i", "-d", "unix://d.peer"))

    def test_both_schemes_at_one_address(self):
        certs = os.path.join(self.dir, "certs")
        make_certificates(certs)
        port, metrics = free_port(), free_port()
        address = "127.0.0.1:%d" % port
        self.wait_ready(
            self.start(
                "--listen-client-urls=http://%s,https://%s" % (address, address),
                "--advertise-client-urls=https://" + address,
                "--listen-metrics-urls=https://127.0.0.1:%d" % metrics,
                "--listen-peer-urls=unix://p",
                "--initial-advertise-peer-urls=unix://p",
                "--cert-file=%s/node.pem" % certs,
                "--key-file=%s/node.key" % certs,
                "--trusted-ca-file=%s/ca.pem" % certs,
            )
        )
        tls = tls_context(certs)
        self.assertEqual(http(port, "GET", "/health").status, 200)
        self.assertEqual(http(port, "GET", "/health", tls=tls).status, 200)
        self.assertEqual(http(metrics, "GET", "/metrics", tls=tls).status, 200)
        self.assertEqual(http(metrics, "GET", "/metrics").status, 400)
        # Connections with TLS need a client certificate. Connections without TLS cannot
        # have one.
        with self.assertRaises((OSError, Closed)):
            http(port, "GET", "/health", tls=tls_context(certs, has_cert=False))

    def test_port_that_the_system_chooses(self):
        node = self.start(
            "--listen-client-urls=http://127.0.0.1:0",
            "--advertise-client-urls=http://0.0.0.0:0",
            "--listen-peer-urls=unix://p",
            "--initial-advertise-peer-urls=unix://p",
        )
        self.wait_ready(node)
        port = int(re.search(r"serves clients at 127\.0\.0\.1:(\d+)", node.log())[1])

        def urls():
            r = http(port, "POST", "/v3/cluster/member/list", "{}")
            return json.loads(r.body)["members"][0].get("clientURLs")

        wait_for(lambda: urls() == ["http://127.0.0.1:%d" % port], "its URL")


class Members(unittest.TestCase):
    def test_members_with_two_certificates(self):
        """Members use one certificate as servers, and another one for their own
        connections."""
        with Cluster(3, certs="certs", start=False) as c:
            scripts = os.path.join(os.path.dirname(__file__), "..", "..", "scripts")
            subprocess.run(
                [os.path.join(scripts, "certificates"), c.certs, "--client", "member"],
                check=True,
                stdout=subprocess.DEVNULL,
            )
            c.flags.update(
                peer_client_cert=os.path.join(c.certs, "member", "client.pem"),
                peer_client_key=os.path.join(c.certs, "member", "client.key"),
                peer_names="member,127.0.0.1",
            )
            c.start()
            self.assertEqual(c.wait_leader().put("/a", "1").status, 204)
            for node in c.nodes:
                self.assertEqual(node.get("/a").body, b"1")
