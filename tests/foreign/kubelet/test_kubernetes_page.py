"""Type every block of docs/kubernetes.md, from top to bottom, while a client writes. After
each section, all pods must vote, and must have every confirmed write.

The commands are typed as printed, except for the bucket's URL and keys. The only command
with a stand-in is `docker build` (bin/docker). podman executes `docker push`, and the kubelet
pulls the image from that registry. The bucket is that of bucket.py. The volumes are
directories (node.py), so Kubernetes accepts a larger claim, but no file system grows.
"""

import datetime
import gzip
import ipaddress
import re
import subprocess
import unittest

from tests.foreign.kubelet.box import ADDRESS, Box
from tests.foreign.kubelet.installation import Installation, as_root
from tests.foreign.kubelet.manual import Manual
from tests.foreign.kubelet.names import BUCKET_HOST
from tests.foreign.kubelet.node import Node
from tests.foreign.kubelet.writer import MARK, Endpoint
from tests.lib.python import bucket
from tests.lib.python.tls import strict_context, tls_context
from tests.lib.python.waiting import wait_for
from tests.process import printed

PAGE = printed.page("docs/kubernetes.md")
ARCHIVE = "Keep an archive in a bucket"
FROM_BACKUP = "From a backup, or to an earlier moment"
GZIP_MAGIC = b"\x1f\x8b"


def now():
    return datetime.datetime.now(datetime.UTC)


class KubernetesPage(unittest.TestCase):
    def setUp(self):
        self.box = self.enterContext(Box())
        self.node = Node(self.box)
        self.bucket = self.enterContext(bucket.Bucket(host=ADDRESS))
        self.manual = Manual(
            self.box.terminal(self),
            PAGE,
            {
                "https://s3.example": self.bucket.url.replace(ADDRESS, BUCKET_HOST),
                "my-key-id": bucket.KEY,
                "my-secret": bucket.SECRET,
            },
        )

    def test_every_block(self):
        self.install()
        self.give_out_logins()
        self.change_settings()
        self.restart_all_pods()
        self.scale()
        self.back_up()
        self.lose_a_volume()
        self.lose_the_majority()
        self.restore_from_the_archive()
        self.restore_from_a_backup()
        self.enlarge_volumes()
        self.install_with_tls()
        self.manual.check_all_typed()
        self.check_bucket_is_encrypted()
        print(f"    {self.manual.n_blocks} blocks")

    def type_and_replace_pods(self, heading):
        old = self.store.pod_ids()
        self.manual.type(heading)
        self.store.check(heading)
        self.assertEqual(self.store.pod_ids() & old, set())

    def type_and_await_deletion(self, heading, n_pods):
        """Type a block that deletes pods with --wait=false, and wait until they are gone."""
        old = self.store.pod_ids()
        self.manual.type(heading)
        wait_for(lambda: len(old - self.store.pod_ids()) == n_pods, f"{n_pods} pods to be gone", 120)

    def install(self):
        self.manual.type("Run on Kubernetes")
        self.manual.type("Run on Kubernetes")
        self.store = Installation(self, self.node, "default", as_root(self.box))
        self.writer = self.store.writer
        self.assertIn("leader", self.manual.type("Run on Kubernetes"))
        self.store.check("Run on Kubernetes")
        self.assertEqual([ipaddress.ip_address(a).version for a in self.store.service_addresses], [4, 6])
        self.writer.check(map(self.store.at, self.store.service_addresses))
        for url in ("https://raftexample:12380", "https://raftexample.default.svc.cluster.local:12380"):
            key, value = self.writer.acked.copy().popitem()
            self.assertIn(
                value.decode(), self.node.kubectl("exec", "raftexample-0", "--", "raftexample", "get", url, key)
            )

    def give_out_logins(self):
        self.manual.type("Give out login files")
        context = strict_context(self.box.home / "ca.pem")
        stranger = Endpoint(self.store.service.address, self.store.service.name, context)
        self.assertEqual(stranger.call("PUT", "/shop/title", "Welcome")[0], 401)
        context.load_cert_chain(self.box.home / "shop.pem")
        shop = Endpoint(self.store.service.address, self.store.service.name, context)
        self.assertEqual(shop.call("PUT", "/shop/title", "Welcome")[0], 204)
        self.assertEqual(shop.call("GET", f"/{MARK}/")[0], 403)

    def change_settings(self):
        self.type_and_replace_pods("Change settings")

    def restart_all_pods(self):
        """test_first_day.py runs the same commands on pods that really wait."""
        self.assertIn("leader", self.manual.type("No pod is ready"))
        self.assertIn("Events:", self.manual.type("No pod is ready"))
        self.type_and_await_deletion("No pod is ready", n_pods=3)
        self.store.check("No pod is ready")

    def scale(self):
        self.manual.type("Grow")
        self.store.check("Scale to 5", size=5)
        self.manual.type("Shrink")
        self.store.check("Scale to 3")
        self.assertEqual(len(self.store.volumes()), 3)

    def back_up(self):
        with self.writer.paused():
            self.in_backup = self.writer.acked.copy()
            self.manual.type("Back up")
        self.type_and_replace_pods(ARCHIVE)
        self.manual.type(ARCHIVE)
        self.check_bucket_is_encrypted()
        self.type_and_replace_pods(ARCHIVE)

    def decrypt(self, content):
        """Return the content of a file of age, without its compression."""
        plain = subprocess.run(
            ["age", "--decrypt", "--identity", self.box.home / "archive.key"],
            input=content,
            stdout=subprocess.PIPE,
            check=True,
        ).stdout
        return gzip.decompress(plain) if plain.startswith(GZIP_MAGIC) else plain

    def check_bucket_is_encrypted(self):
        """Check that age decrypts every object with the user's key, and that the writes
        appear only then. A search alone would pass without a key, because of compression."""
        objects = self.bucket.objects.copy()
        folders_with_writes = set()
        for name, content in objects.items():
            self.assertTrue(content.startswith(b"age-encryption.org/"), name)
            self.assertNotIn(MARK.encode(), name.encode() + content)
            if MARK.encode() in self.decrypt(content):
                folders_with_writes.add(name.split("/")[0])
        self.assertEqual(folders_with_writes, {"config", "daily"})
        print(f"    {len(objects)} objects in the bucket, all encrypted")

    def lose_a_volume(self):
        old = self.store.volumes()
        self.manual.type("A volume is lost")
        self.store.check("A volume is lost")
        self.assertEqual(len(self.store.volumes() - old), 1)

    def lose_the_majority(self):
        """The page warns that the survivor may lack the last writes. So the writer pauses
        from a moment when the survivor has them all until the other pods are gone."""
        old = self.store.volumes()
        with self.writer.paused():
            self.writer.check([self.store.endpoint_of(self.store.pod(0))])
            self.type_and_await_deletion("The majority is lost", n_pods=2)
        self.manual.type("The majority is lost")
        self.store.check("The majority is lost")
        self.assertEqual(len(self.store.volumes() - old), 2)

    def restore_from_the_archive(self):
        self.manual.type("From the archive")
        self.node.erase_volumes()
        self.manual.type("From the archive")
        self.store.check("From the archive")

    def restore_from_a_backup(self):
        """Go back to a moment in the archive, as the text below the steps describes, and
        then to the backup."""
        remove, start, restore = (self.manual.take(FROM_BACKUP) for _ in range(3))
        source = re.search(r"replace\s+`-`\s+with\s+`(s3://\S+ --at) '[^']+'`", PAGE)[1]
        moment, at_moment = self.mark_moment()
        to_moment = [
            command.replace("restore - --old-logins ", f"restore {source} '{moment}' ").replace("<cluster.backup", "")
            for command in restore
        ]
        self.go_back("To an earlier moment", remove, start + to_moment, at_moment)
        self.go_back("From a backup", remove, start + restore, self.in_backup)

    def mark_moment(self):
        """Return a time, and the writes that were confirmed until then. No write is closer
        to it than a second, and some follow."""
        with self.writer.paused():
            moment = now().replace(microsecond=0) + datetime.timedelta(seconds=2)
            wait_for(lambda: now() > moment + datetime.timedelta(seconds=2), "the moment to pass")
            expected = self.writer.acked.copy()
        self.writer.wait_more()
        return f"{moment:%Y-%m-%d %H:%M:%S}", expected

    def go_back(self, what, remove, restore, kept):
        """Restore an earlier state. It must have the writes `kept`, and no later one."""
        self.manual.type_all(remove)
        self.node.erase_volumes()
        with self.writer.paused():
            undone = self.writer.acked.keys() - kept.keys()
            self.writer.acked = kept.copy()
        self.manual.type_all(restore)
        self.store.check(what)
        self.assertTrue(undone)
        self.assertEqual(undone & self.store.service.stored().keys(), set())

    def enlarge_volumes(self):
        pods, volumes = self.store.pod_ids(), self.store.volumes()
        self.manual.type("Larger volumes")
        self.store.check("Larger volumes")
        self.assertEqual((self.store.pod_ids(), self.store.volumes()), (pods, volumes))
        for kind, path in (("pvc", ".spec"), ("statefulset", ".spec.volumeClaimTemplates[0].spec")):
            sizes = self.node.kubectl("get", kind, "-o", "jsonpath={.items[*]%s.resources.requests.storage}" % path)
            self.assertEqual(set(sizes.split()), {"16Gi"})

    def install_with_tls(self):
        self.manual.type("Your own CA")
        certs = self.box.home / "certs"
        shop = Installation(self, self.node, "shop", tls_context(certs))
        shop.check("TLS")
        stranger = Endpoint(shop.service.address, shop.service.name, tls_context(certs, has_cert=False))
        self.assertEqual(stranger.call("GET", f"/{MARK}/")[0], 0)
        self.store.check("TLS, in the first installation")
