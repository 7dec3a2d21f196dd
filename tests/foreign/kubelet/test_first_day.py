"""Install and upgrade in the ways that are not blocks of docs/kubernetes.md."""

import gzip
import os
import re
import unittest

from tests.foreign.kubelet import images
from tests.foreign.kubelet.box import ADDRESS, Box
from tests.foreign.kubelet.installation import Installation, as_root
from tests.foreign.kubelet.names import BUCKET_HOST
from tests.foreign.kubelet.node import Node
from tests.foreign.kubelet.writer import MARK
from tests.lib.python import bucket
from tests.lib.python.released import OLD, OLD_COMMIT
from tests.lib.python.settings import ROOT
from tests.lib.python.waiting import wait_for

IMAGE = "registry.example/raftexample:1"
OLD_IMAGE = "registry.example/raftexample:old"
INIT = "until kubectl exec raftexample-0 -- raftexample init; do sleep 2; done"


def command_in(text, verb):
    """Return the first command of kubectl with `verb` that a text prints."""
    return re.search(rf"kubectl -n \S+ {verb} .*", text)[0]


class FirstDay(unittest.TestCase):
    def setUp(self):
        self.box = Box(self)
        self.node = Node(self.box)
        self.terminal = self.box.terminal()
        self.terminal.type(f"docker build -t {IMAGE} . && docker push {IMAGE}")
        self.terminal.type("raftexample secret cluster.secret")
        self.terminal.type("kubectl create secret generic raftexample --from-file=cluster.secret")
        self.tls = as_root(self.box)

    def set_bucket_secret(self, secret_key):
        self.terminal.type(
            "kubectl create secret generic bucket --dry-run=client -o yaml"
            f" --from-literal=AWS_ENDPOINT_URL={self.bucket.url.replace(ADDRESS, BUCKET_HOST)}"
            f" --from-literal=AWS_ACCESS_KEY_ID={bucket.KEY} --from-literal=AWS_SECRET_ACCESS_KEY={secret_key}"
            " | kubectl apply -f -"
        )

    def wait_for_archived_writes(self):
        wait_for(
            lambda: any(MARK.encode() in gzip.decompress(content) for content in self.bucket.objects.copy().values()),
            "writes in the archive",
        )

    def test_mistyped_bucket_key(self):
        """Apart from correcting the secret, type only what the notes and the log print."""
        self.bucket = self.enterContext(bucket.Bucket(host=ADDRESS))
        self.set_bucket_secret(bucket.SECRET + "x")
        notes = self.terminal.type(
            f"helm install raftexample deploy/chart --set image={IMAGE},secret=raftexample"
            " --set archive.url=s3://backups/config,archive.secret=bucket"
        )
        store = Installation(self.node, tls=self.tls)

        def log_with_advice():
            log = self.terminal.run(command_in(notes, "logs"))[1]
            return log if "restart all members together" in log else None

        log = wait_for(log_with_advice, "advice in the log", 120)
        self.assertRegex(log, "s3://backups/config.*SignatureDoesNotMatch: correct the secret key")
        self.assertNotIn(bucket.SECRET, log)
        self.assertEqual(store.writer.n_confirmed, 0)
        self.assertEqual(command_in(log, "delete"), command_in(notes, "delete"))

        self.set_bucket_secret(bucket.SECRET)
        self.terminal.type(command_in(log, "delete"))
        self.terminal.type(INIT)
        self.terminal.type(command_in(notes, "rollout"))
        store.check("a mistyped key was corrected")
        self.wait_for_archived_writes()

    def test_mistyped_name_of_a_secret(self):
        """The pods cannot start, and helm upgrade alone does not replace them."""
        self.bucket = self.enterContext(bucket.Bucket(host=ADDRESS))
        self.set_bucket_secret(bucket.SECRET)
        notes = self.terminal.type(
            f"helm install raftexample deploy/chart --set image={IMAGE},secret=raftexample"
            " --set archive.url=s3://backups/config,archive.secret=bukcet"
        )
        wait_for(
            lambda: 'secret "bukcet" not found' in self.terminal.run(command_in(notes, "describe"))[1],
            "the reason in the pod's events",
            120,
        )

        self.terminal.type("helm upgrade raftexample deploy/chart --reuse-values --set archive.secret=bucket")
        self.terminal.type(command_in(notes, "delete"))
        self.terminal.type(INIT)
        self.terminal.type(command_in(notes, "rollout"))
        Installation(self.node, tls=self.tls).check("a mistyped name was corrected")
        self.wait_for_archived_writes()

    def test_upgrade_of_the_last_release(self):
        """The old image has the program of that release, but linked dynamically."""
        self.assertTrue(OLD, "make check-kubelet builds the last release from the history of the repository")
        images.push_program(self.box, OLD_IMAGE, OLD, "/raftexample")
        os.mkdir(self.box.home / "old")
        self.terminal.type(f"git -C '{ROOT}' archive {OLD_COMMIT} deploy/chart | tar -x -C old")
        self.terminal.type(f"helm install raftexample old/deploy/chart --set image={OLD_IMAGE},secret=raftexample")
        self.terminal.type(INIT)
        store = Installation(self.node, tls=self.tls)
        store.check("the chart and the program of the last release")
        volumes, cluster = store.volumes(), store.status(store.pods()[0])["cluster"]

        for what, values in ("this chart, with the old program", ""), ("this image", "--set image=" + IMAGE):
            pods = store.pod_ids()
            self.terminal.type("helm upgrade raftexample deploy/chart --reuse-values " + values)
            store.check(what)
            self.assertEqual(store.volumes(), volumes)
            self.assertEqual({store.status(pod)["cluster"] for pod in store.pods()}, {cluster})
        self.assertEqual(store.pod_ids() & pods, set())

    def test_manifest_without_helm(self):
        self.terminal.type(f"sed 's|image: .*|image: {IMAGE}|' deploy/raftexample.yaml | kubectl apply -f -")
        self.terminal.type(INIT)
        Installation(self.node, tls=self.tls).check("kubectl apply")
