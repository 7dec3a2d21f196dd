"""What the tests share that install raftexample in other ways than docs/kubernetes.md prints."""

import contextlib
import time
import unittest

from tests.foreign.kubelet.box import Box
from tests.foreign.kubelet.installation import NAME, Installation, as_root
from tests.foreign.kubelet.node import Node
from tests.lib.python.settings import PATIENCE

IMAGE = "registry.example/raftexample:1"
NEXT_IMAGE = "registry.example/raftexample:2"  # the same program
INIT = "until kubectl exec raftexample-0 -- raftexample init; do sleep 2; done"
ELECTION_S = 2  # the longest election timeout with the default flags


class Case(unittest.TestCase):
    """Kubernetes takes long to start, so the tests of a class share it. Each has its own namespace."""

    @classmethod
    def setUpClass(cls):
        cls.box = cls.enterClassContext(Box())
        cls.node = Node(cls.box)
        cls.box.run("docker", "build", "-t", IMAGE, ".")
        for image in (IMAGE, NEXT_IMAGE):
            cls.box.run("docker", "push", IMAGE, image)
        cls.box.run("raftexample", "secret", "cluster.secret")

    def setUp(self):
        self.namespace = self._testMethodName.removeprefix("test_").replace("_", "-")
        self.node.kubectl("create", "namespace", self.namespace)
        self.node.use_namespace(self.namespace)
        self.addCleanup(self.node.kubectl, "delete", "statefulsets,pods", "--all", "--grace-period=1", "--wait=false")
        self.terminal = self.box.terminal(self)

    def create_secret(self):
        """Give Kubernetes the cluster's secret, and return a TLS context that logs in with it."""
        self.node.kubectl("create", "secret", "generic", NAME, "--from-file=cluster.secret")
        return as_root(self.box)

    def install(self, values):
        """Install the chart, and return its notes."""
        return self.box.run("helm", "install", NAME, "deploy/chart", "--set", f"image={IMAGE},{values}")

    def upgrade(self, values, status=0):
        return self.box.run("helm", "upgrade", NAME, "deploy/chart", "--reuse-values", "--set", values, status=status)

    def start_writing(self, tls):
        self.store = Installation(self, self.node, self.namespace, tls)

    def begin(self, tls):
        """Begin the cluster that was just installed."""
        self.start_writing(tls)
        self.terminal.type(INIT)
        self.store.check("the installation")

    @contextlib.contextmanager
    def accident(self, what, size=3, stops_writes=False):
        """After the with statement, the same cluster must heal. Unless the accident `stops_writes`,
        they may pause only for as long as an election takes."""
        cluster, began = self.store.cluster_id(), time.monotonic()
        yield
        self.store.check(what, size)
        self.assertEqual(self.store.cluster_id(), cluster)
        pause = self.store.writer.longest_pause(began)
        print(f"    healed in {time.monotonic() - began:.1f} s, and writes paused for {pause:.2f} s")
        if not stops_writes:
            with self.subTest(what):
                self.assertLessEqual(pause, ELECTION_S * PATIENCE, "writes have paused for too long")

    @contextlib.contextmanager
    def replacing_all_pods(self):
        """After the with statement, wait until the pods from before it are gone."""
        pods = self.store.pods()
        yield
        self.store.wait_gone(pods)
