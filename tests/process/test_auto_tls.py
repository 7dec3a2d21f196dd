"""TLS with certificates that the nodes generate."""

import os
import ssl
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import etcdctl
from tests.lib.python.raw_http import http
from tests.lib.python.tls import strict_context
from tests.lib.python.waiting import wait_for


def auto_cluster(n, **flags):
    """Create a cluster that is not started. Its nodes generate certificates at their
    start."""
    c = Cluster(n, flags=dict(auto_tls=True, peer_auto_tls=True, **flags), start=False)
    c.tls = ssl.create_default_context()
    c.tls.check_hostname = False
    c.tls.verify_mode = ssl.CERT_NONE
    for node in c.nodes:
        node.urls = [m.url for m in c.nodes]
    return c


def files(c, port):
    """Return the content of the certificate and of the key."""
    directory = os.path.join(c.data, "fixtures", port)
    contents = {}
    for name in os.listdir(directory):
        path = os.path.join(directory, name)
        assert os.stat(path).st_mode & 0o777 == 0o600, path
        with open(path, encoding="ascii") as f:
            contents[name] = f.read()
    return contents


class AutoTls(unittest.TestCase):
    def test_cluster(self):
        """Three nodes with one data directory start at the same time."""
        with auto_cluster(3) as c:
            c.start()
            leader = c.wait_leader()
            self.assertEqual(leader.put("/a", "1").status, 204)
            for node in c.nodes:
                self.assertEqual(node.get("/a").body, b"1")
            self.assertEqual(sorted(os.listdir(os.path.join(c.data, "fixtures"))), ["client", "peer"])
            before = files(c, "client")
            self.assertEqual(sorted(before), ["cert.pem", "key.pem"])
            leader.stop()
            leader.start()
            wait_for(lambda: leader.get("/a").body == b"1", "the node that was away")
            self.assertEqual(files(c, "client"), before)

    def test_new_member(self):
        """A new node requests the members at either port, although it does not know the
        certificate."""
        with auto_cluster(1) as c:
            c.start()
            for node_id, port in ((2, c[1].port), (3, c[1].peer_port)):
                node = c.add_node(node_id)
                node.start(join="https://127.0.0.1:%d" % port)
                wait_for(lambda n=node: n.put("/a", "1").status == 204, "a write")

    def test_clients_that_check(self):
        with auto_cluster(1) as c:
            c.start()
            node, cert = c.nodes[0], os.path.join(c.data, "fixtures", "client", "cert.pem")
            with self.assertRaises(ssl.SSLError):
                http(node.port, "GET", "/health", tls=ssl.create_default_context())
            self.assertEqual(http(node.port, "GET", "/health", tls=strict_context(cert)).status, 200)
            for host in ("127.0.0.1", "localhost"):
                url = "https://%s:%d" % (host, node.port)
                out = subprocess.run(
                    ["curl", "-sS", "--cacert", cert, url + "/health"], capture_output=True, check=True, text=True
                )
                self.assertIn('"health":"true"', out.stdout)
                # Go resolves localhost only with /etc/hosts.
                if host == "127.0.0.1":
                    out = etcdctl(url, "--cacert", cert, "put", "a", "b")
                    self.assertEqual(out.stdout, "OK\n")

    def test_member_with_a_ca_takes_no_such_certificate(self):
        with Cluster(1, certs="certs") as strict:
            member = strict.nodes[0]
            with auto_cluster(1) as c:
                c.nodes[0].start(wait=False, join=member.url)
                c.nodes[0].wait_said("the server requires a certificate")
