"""Change a running cluster with helm upgrade, in the ways that are not blocks of docs/kubernetes.md."""

import os

from tests.foreign.kubelet import images
from tests.foreign.kubelet.case import IMAGE, NEXT_IMAGE, Case
from tests.foreign.kubelet.installation import NAME, id_of, is_ready
from tests.foreign.kubelet.writer import MARK, Endpoint
from tests.lib.python.released import NO_HISTORY, OLD, OLD_COMMIT
from tests.lib.python.settings import ROOT
from tests.lib.python.waiting import wait_for

OLD_IMAGE = "registry.example/raftexample:old"


class HelmUpgrade(Case):
    def test_from_the_last_release(self):
        """The old image has the program of that release, but linked dynamically."""
        if not OLD:
            self.skipTest(NO_HISTORY)
        tls = self.create_secret()
        images.push_program(self.box, OLD_IMAGE, OLD, "/raftexample")
        os.mkdir(self.box.home / "old")
        self.terminal.type(f"git -C '{ROOT}' archive {OLD_COMMIT} deploy/chart | tar -x -C old")
        self.terminal.type(f"helm install raftexample old/deploy/chart --set image={OLD_IMAGE},secret=raftexample")
        self.begin(tls)
        volumes, cluster = self.store.volumes(), self.store.cluster_id()

        for what, values in ("this chart, with the old program", ""), ("this image", "--set image=" + IMAGE):
            pods = self.store.pod_ids()
            self.terminal.type("helm upgrade raftexample deploy/chart --reuse-values " + values)
            self.store.check(what)
            self.assertEqual((self.store.volumes(), self.store.cluster_id()), (volumes, cluster))
        self.assertEqual(self.store.pod_ids() & pods, set())

    def test_open_cluster_is_closed(self):
        self.install("insecure=true")
        self.begin(tls=None)
        self.assertIn("grow in two steps", self.upgrade("replicas=5", status=1))
        tls = self.create_secret()
        with self.accident("add the secret"), self.replacing_all_pods():
            self.upgrade("secret=" + NAME)
        self.store.service.tls = tls
        with self.accident("drop insecure"), self.replacing_all_pods():
            self.upgrade("insecure=false")
        for pod in self.store.pods():
            stranger = Endpoint(self.store.endpoint_of(pod).address, self.store.service.name)
            self.assertNotEqual(stranger.call("GET", f"/{MARK}/")[0], 200)

    def test_while_a_pod_is_down(self):
        """The node of pod 0 hangs. We follow the steps in the refusal, which replace that pod first.
        The kubelet would restart the node only after more than a minute."""
        tls = self.create_secret()
        self.install("secret=" + NAME)
        self.begin(tls)
        first, *others = self.store.pods()
        self.node.signal(first, "STOP")
        wait_for(lambda: not is_ready(self.store.pod(0)), "pod 0 to be down")

        self.upgrade("service.labels.team=shop")  # restarts no pod
        said = self.upgrade("image=" + NEXT_IMAGE, status=1)
        self.assertIn("would restart raftexample-2 while raftexample-0 is not ready", said)
        hold, delete, resume = (line for line in said.splitlines() if line.startswith("  kubectl"))
        self.terminal.type(hold)
        self.upgrade("image=" + NEXT_IMAGE)
        self.terminal.type(delete + " --grace-period=1")
        self.store.wait_gone([first])
        wait_for(lambda: self.store.has_voters(3), "pod 0 to be ready", 120)
        self.assertLessEqual(set(map(id_of, others)), self.store.pod_ids())

        self.store.writer.wait_more()
        with self.accident("update the other pods"):
            self.terminal.type(resume)
            self.store.wait_gone(others)
        self.assertEqual({pod["spec"]["containers"][0]["image"] for pod in self.store.pods()}, {NEXT_IMAGE})
