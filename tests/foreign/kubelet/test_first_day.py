"""Mistype something during the installation, and repair it with the commands that are printed."""

import gzip
import re

from tests.foreign.kubelet.box import ADDRESS
from tests.foreign.kubelet.case import INIT, Case
from tests.foreign.kubelet.names import BUCKET_HOST
from tests.foreign.kubelet.writer import MARK
from tests.lib.python import bucket
from tests.lib.python.waiting import wait_for

WITH_ARCHIVE = "secret=raftexample,archive.url=s3://backups/config"


def command_in(text, verb):
    """Return the first command of kubectl with `verb` that a text prints."""
    return re.search(rf"kubectl -n \S+ {verb} .*", text)[0]


class FirstDay(Case):
    def setUp(self):
        super().setUp()
        self.tls = self.create_secret()
        self.bucket = self.enterContext(bucket.Bucket(host=ADDRESS))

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
        self.set_bucket_secret(bucket.SECRET + "x")
        notes = self.install(WITH_ARCHIVE + ",archive.secret=bucket")
        self.start_writing(self.tls)

        def log_with_advice():
            log = self.terminal.run(command_in(notes, "logs"))[1]
            return log if "restart all members together" in log else None

        log = wait_for(log_with_advice, "advice in the log", 120)
        self.assertRegex(log, "s3://backups/config.*SignatureDoesNotMatch: correct the secret key")
        self.assertNotIn(bucket.SECRET, log)
        self.assertEqual(self.store.writer.acked, {})
        self.assertEqual(command_in(log, "delete"), command_in(notes, "delete"))

        self.set_bucket_secret(bucket.SECRET)
        self.terminal.type(command_in(log, "delete"))
        self.terminal.type(INIT)
        self.terminal.type(command_in(notes, "rollout"))
        self.store.check("a mistyped key was corrected")
        self.wait_for_archived_writes()

    def test_mistyped_name_of_a_secret(self):
        """The pods cannot start, and helm upgrade alone does not replace them."""
        self.set_bucket_secret(bucket.SECRET)
        notes = self.install(WITH_ARCHIVE + ",archive.secret=bukcet")
        self.start_writing(self.tls)
        wait_for(
            lambda: 'secret "bukcet" not found' in self.terminal.run(command_in(notes, "describe"))[1],
            "the reason in the pod's events",
            120,
        )

        self.upgrade("archive.secret=bucket")
        self.terminal.type(command_in(notes, "delete"))
        self.terminal.type(INIT)
        self.terminal.type(command_in(notes, "rollout"))
        self.store.check("a mistyped name was corrected")
        self.wait_for_archived_writes()
