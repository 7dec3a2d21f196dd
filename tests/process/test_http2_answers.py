"""Requests over HTTP/2 that are refused before their body has arrived: curl must
receive every response."""

import collections
import os
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.users import add_user, enable_users, token_of
from tests.lib.python.waiting import wait_for

TIMES = 10
LARGE = 2000000

# Token, method, path, size of the body, and expected status.
REQUESTS = (
    ("web", "PUT", "/other/a", 1, "403"),
    ("none", "PUT", "/web/a", 1, "401"),
    ("web", "BREW", "/web/a", 1, "405"),
    ("web", "PUT", "/other/a", LARGE, "403"),
    ("none", "PUT", "/web/a", LARGE, "401"),
    ("web", "PUT", "/web/a", LARGE, "413"),
    ("none", "POST", "/v3/kv/put", LARGE, "401"),
    ("web", "POST", "/v3/kv/put", LARGE, "400"),  # not JSON
    ("web", "POST", "/v3/none", LARGE, "404"),
)


class EarlyAnswers(unittest.TestCase):
    def check(self, certs, *options):
        with Cluster(1, {"bcrypt_cost": 4}, certs=certs) as c:
            node, body = c[1], os.path.join(c.dir, "body")
            add_user(node, "web", write=["/web/"])
            enable_users(node)
            tokens = {"web": token_of(node, "web"), "none": "unknown"}
            if certs is not None:
                options += ("--cacert", os.path.join(c.certs, "ca.pem"))
            for token, method, path, size, status in REQUESTS:
                with open(body, "wb") as f:
                    f.write(b"x" * size)
                command = [
                    "curl",
                    "-s",
                    "-o",
                    os.devnull,
                    "-w",
                    "%{http_version} %{http_code}",
                    "-m",
                    "60",
                    *options,
                    "--oauth2-bearer",
                    tokens[token],
                    "-X",
                    method,
                    "--data-binary",
                    "@" + body,
                    "%s://127.0.0.1:%d%s" % ("https" if certs else "http", node.port, path),
                ]
                with self.subTest(method=method, path=path, size=size, status=status):
                    got = collections.Counter(
                        subprocess.run(command, stdout=subprocess.PIPE).stdout.decode() for _ in range(TIMES)
                    )
                    self.assertEqual(got, {"2 " + status: TIMES})

    def test_with_tls(self):
        self.check("certs")

    def test_without_tls(self):
        self.check(None, "--http2-prior-knowledge")


class Sigterm(unittest.TestCase):
    def test_every_request_is_answered(self):
        """Every request gets a response, except for those that are not sent because the
        node no longer accepts connections."""
        with Cluster(1, certs="certs") as c:
            node = c.nodes[0]
            for _ in range(5):
                writers = [
                    subprocess.Popen(
                        [
                            "curl",
                            "-s",
                            "-Z",
                            "--parallel-max",
                            "20",
                            "-m",
                            "60",
                            "-o",
                            os.devnull,
                            "--cacert",
                            os.path.join(c.certs, "ca.pem"),
                            "-X",
                            "PUT",
                            "-d",
                            "x" * 10000,
                            "-w",
                            "%{size_request} %{http_code} %{errormsg}\n",
                            "https://127.0.0.1:%d/a[1-1000]" % node.port,
                        ],
                        stdout=subprocess.PIPE,
                        stderr=subprocess.DEVNULL,
                    )
                    for _ in range(3)
                ]
                first = node.applied()
                wait_for(lambda first=first: node.applied() > first + 100, "writes")
                self.assertEqual(node.stop(), 0)
                for w in writers:
                    for line in w.communicate()[0].decode().splitlines():
                        if not line.startswith("0 "):
                            self.assertIn(line.split(" ", 1)[1], ("204 ", "503 "))
                node.start()
                c.wait_leader()
