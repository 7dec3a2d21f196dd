"""Watch an installation of the chart, and write to it through its service."""

import json

from tests.foreign.kubelet.writer import Endpoint, Writer
from tests.lib.python.secret import Secret
from tests.lib.python.waiting import wait_for

NAME = "raftexample"
CLIENT_PORT, METRICS_PORT = 12380, 12381


def name_of(pod):
    return pod["metadata"]["name"]


def id_of(pod):
    return pod["metadata"]["uid"]


def container_of(pod):
    (container,) = pod["status"]["containerStatuses"]
    return container


def is_ready(pod):
    conditions = {c["type"]: c["status"] for c in pod["status"].get("conditions", [])}
    return conditions.get("Ready") == "True" and "deletionTimestamp" not in pod["metadata"]


def as_root(box):
    """Return a TLS context that logs in with the user's file cluster.secret."""
    secret = Secret(str(box.home / "cluster.secret"))
    return secret.context(secret.issue("root"))


class Installation:
    """An installation whose objects exist. Its writer runs until `test` ends."""

    def __init__(self, test, node, namespace, tls):
        self.test, self.node, self.namespace = test, node, namespace
        self.service_addresses = self.get(f"services/{NAME}")["spec"]["clusterIPs"]
        self.service = Endpoint((self.service_addresses[0], CLIENT_PORT), f"{NAME}.{namespace}.svc", tls)
        self.writer = test.enterContext(Writer(self.service))
        self.killed = []  # the id of a pod, for each time that the test has killed its node

    def get(self, path):
        return self.node.get(f"/api/v1/namespaces/{self.namespace}/{path}")

    def kubectl(self, *words):
        return self.node.kubectl("-n", self.namespace, *words)

    def pods(self):
        return self.get("pods")["items"]

    def pod(self, number):
        return self.get(f"pods/{NAME}-{number}")

    def pod_ids(self):
        return set(map(id_of, self.pods()))

    def volumes(self):
        return {claim["spec"]["volumeName"] for claim in self.get("persistentvolumeclaims")["items"]}

    def volume_of(self, pod):
        claim = self.get("persistentvolumeclaims/data-" + name_of(pod))
        return self.node.volumes / claim["spec"]["volumeName"]

    def at(self, address):
        """Return the endpoint for clients at another address, with the login of the writer."""
        return Endpoint((address, CLIENT_PORT), self.service.name, self.service.tls)

    def endpoint_of(self, pod):
        return self.at(pod["status"]["podIP"])

    def status(self, pod):
        """Return the page /status of a pod, which is empty without a response."""
        address = pod["status"]["podIP"]
        status, body = Endpoint((address, METRICS_PORT), address).call("GET", "/status")
        return json.loads(body) if status == 200 else {}

    def leader(self):
        return next(pod for pod in self.pods() if self.status(pod)["role"] == "leader")

    def cluster_id(self):
        """Return the id of the cluster, on which all pods must agree."""
        (cluster,) = {self.status(pod)["cluster"] for pod in self.pods()}
        return cluster

    def members_for(self, pod):
        """Return the role of each member that a pod knows, by the name of the member's pod."""
        members = self.status(pod).get("members", [])
        return sorted((member["url"].split("//")[1].split(".")[0], member["role"]) for member in members)

    def has_voters(self, n):
        """Return whether the first `n` pods are ready, and are all the members."""
        names = [f"{NAME}-{number}" for number in range(n)]
        pods = [pod for pod in self.pods() if name_of(pod) in names and is_ready(pod)]
        return len(pods) == n and all(self.members_for(pod) == [(name, "voter") for name in names] for pod in pods)

    def is_updated(self, n):
        """Return whether there are `n` pods, and all have the latest settings."""
        state = self.node.get(f"/apis/apps/v1/namespaces/{self.namespace}/statefulsets/{NAME}")
        if state["status"].get("observedGeneration") != state["metadata"]["generation"]:
            return False
        revisions = [pod["metadata"]["labels"]["controller-revision-hash"] for pod in self.pods()]
        return revisions == [state["status"]["updateRevision"]] * n

    def wait_gone(self, pods):
        wait_for(lambda: self.pod_ids().isdisjoint(map(id_of, pods)), "pods to be gone", 120)

    def check_no_crash(self):
        for pod in self.pods():
            self.test.assertEqual(container_of(pod)["restartCount"], self.killed.count(id_of(pod)), name_of(pod))

    def check(self, after, size=3):
        """Wait for a healthy cluster. No pod may have crashed, and each must have all
        confirmed writes."""
        wait_for(lambda: self.is_updated(size) and self.has_voters(size), f"{size} ready voters after: {after}", 180)
        self.kubectl("exec", NAME + "-0", "--", "/raftexample", "status", "--wait")
        self.writer.wait_more()
        self.writer.check(map(self.endpoint_of, self.pods()))
        self.check_no_crash()
        self.test.assertEqual(self.node.server.failed_requests(), [])
        print(f"    {after:48} {len(self.writer.times):6} confirmed writes, none lost", flush=True)
