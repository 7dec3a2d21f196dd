"""Restart the members one after the other, while Go programs write, watch and keep leases
alive. No client may see an error. The test with curl is in
tests/process/test_sigterm.py."""

import json
import os
import unittest

from tests.lib.python import golang
from tests.lib.python.cluster import Cluster
from tests.lib.python.rolling import restart_under


def prepare():
    return golang.program("./rolling")


class Rolling(unittest.TestCase):
    """The clients of ../etcd/rolling, which use etcd's Go client with its defaults."""

    def restart(self, cluster, *flags):
        scheme = "https" if cluster.tls else "http"
        restart_under(
            cluster,
            prepare(),
            *flags,
            *("%s://127.0.0.1:%d" % (scheme, n.port) for n in cluster.nodes),
        )

    def test_plain(self):
        with Cluster(3) as c:
            self.restart(c)

    def test_tls_and_users(self):
        with Cluster(3, certs="certs") as c:
            for path, body in (
                ("user/add", {"name": "root", "password": "secret"}),
                ("user/grant", {"user": "root", "role": "root"}),
                ("enable", {}),
            ):
                r = c[1].http("POST", "/v3/auth/" + path, json.dumps(body))
                self.assertEqual(r.status, 200, r)
            self.restart(c, "-ca=" + os.path.join(c.certs, "ca.pem"), "-user=root:secret")
