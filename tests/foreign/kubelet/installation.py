"""Watch an installation of the chart, and write to it through its service."""

import json
import urllib.request

from tests.foreign.kubelet.writer import Writer
from tests.lib.python.secret import Secret
from tests.lib.python.waiting import wait_for

NAME = "raftexample"
CLIENT_PORT, METRICS_PORT = 12380, 12381


def is_ready(pod):
    conditions = {c["type"]: c["status"] for c in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


def as_root(box):
    """Return a TLS context that logs in with the user's file cluster.secret."""
    secret = Secret(str(box.home / "cluster.secret"))
    return secret.context(secret.issue("root"))


class Installation:
    """An installation whose objects exist. Its writer runs until the test ends."""

    def __init__(self, node, namespace="default", tls=None):
        self.node, self.namespace, self.test = node, namespace, node.box.test
        service = node.get(f"/api/v1/namespaces/{namespace}/services/{NAME}")
        self.service_addresses = service["spec"]["clusterIPs"]
        self.writer = self.test.enterContext(
            Writer((self.service_addresses[0], CLIENT_PORT), f"{NAME}.{namespace}.svc", tls)
        )

    def pods(self):
        return self.node.get(f"/api/v1/namespaces/{self.namespace}/pods")["items"]

    def pod_ids(self):
        return {pod["metadata"]["uid"] for pod in self.pods()}

    def volumes(self):
        claims = self.node.get(f"/api/v1/namespaces/{self.namespace}/persistentvolumeclaims")["items"]
        return {claim["spec"]["volumeName"] for claim in claims}

    def status(self, pod):
        """Return the page /status of a pod, which is empty without a response."""
        direct = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        try:
            with direct.open(f"http://{pod['status']['podIP']}:{METRICS_PORT}/status", timeout=5) as page:
                return json.load(page)
        except OSError:
            return {}

    def is_settled(self, size):
        """Return whether `size` pods are up to date and ready, and are all the members."""
        state = self.node.get(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{NAME}")
        if state["status"].get("observedGeneration") != state["metadata"]["generation"]:
            return False
        pods = self.pods()
        return len(pods) == size and all(
            is_ready(pod)
            and pod["metadata"]["labels"]["controller-revision-hash"] == state["status"]["updateRevision"]
            and [m["role"] for m in self.status(pod).get("members", [])] == ["voter"] * size
            for pod in pods
        )

    def check(self, after, size=3):
        """Wait for a healthy cluster. No pod may have crashed, and each must have all
        confirmed writes."""
        wait_for(lambda: self.is_settled(size), f"{size} ready voters after: {after}", 180)
        self.node.kubectl("-n", self.namespace, "exec", NAME + "-0", "--", "/raftexample", "status", "--wait")
        self.writer.wait_for_writes()
        for pod in self.pods():
            what = f"{pod['metadata']['name']} after: {after}"
            self.test.assertEqual(self.writer.lost_writes((pod["status"]["podIP"], CLIENT_PORT)), [], what)
            self.test.assertEqual(pod["status"]["containerStatuses"][0]["restartCount"], 0, what)
        print(f"    {after:48} {self.writer.n_confirmed:6} confirmed writes, none lost", flush=True)
