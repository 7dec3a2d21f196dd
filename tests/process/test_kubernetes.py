"""Requests of Kubernetes to its store that do not concern keys. The tests of its API
server are in tests/foreign/kubernetes, the static pod of kubeadm is in test_etcd_place.py."""

import json
import re
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command


class Kubernetes(unittest.TestCase):
    def test_one_release_is_announced(self):
        """kubeadm reads /version, an API server the status, and users call the program.
        All must report the same release."""
        with Cluster(1) as cluster:
            node = cluster[1]
            version = json.loads(node.get("/version").body)
            status = json.loads(node.http("POST", "/v3/maintenance/status", "{}").body)
            metrics = node.get("/metrics").body.decode()
        release = version["etcdserver"]
        self.assertEqual(status["version"], release)
        self.assertIn('etcd_server_version{server_version="%s"} 1\n' % release, metrics)
        said = command("etcd", "--version")
        self.assertIn("etcd Version: %s\n" % release, said)
        self.assertEqual(version["etcdcluster"], re.sub(r"\d+$", "0", release))
        # The first release with RangeStream, which API servers use.
        self.assertGreaterEqual([int(n) for n in release.split(".")], [3, 7, 0])
