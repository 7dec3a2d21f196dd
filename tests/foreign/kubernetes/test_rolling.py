"""Restart the members one after the other, while programs use an API server of Kubernetes
that stores its objects in the cluster. No program may see an error. They are in rolling/main.go."""

import os
import unittest

from tests.foreign.kubernetes.api_server import TOKEN, ApiServer
from tests.lib.python import cached, golang
from tests.lib.python.cluster import Cluster
from tests.lib.python.rolling import restart_under


def prepare():
    cached.use_conda("kubernetes-server")
    return golang.program("./rolling", os.path.dirname(__file__))


class Rolling(unittest.TestCase):
    def test_api_server(self):
        clients = prepare()
        with Cluster(3, {"watch_progress_notify_interval": "5s"}) as c, ApiServer(c) as server:
            restart_under(c, clients, "https://127.0.0.1:%d" % server.port, server.ca, TOKEN)
            self.assertEqual(server.failed_requests(), [])
