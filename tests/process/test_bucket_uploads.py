"""Upload backups and an archive to a bucket that loses responses, or cannot use its keys."""

import os
import unittest

from tests.lib.python.bucket import Bucket
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.data_files import as_only_member
from tests.lib.python.s3_rules import CUSTOMER_KEY, KMS_DISABLED, Refusal
from tests.lib.python.waiting import wait_for

LAST_REQUESTS = ("PutObject", "CompleteMultipartUpload")


class Uploads(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.small = cls.enterClassContext(Cluster(1))
        cls.large = cls.enterClassContext(Cluster(1))  # its backup has two parts
        for cluster in (cls.small, cls.large):
            cluster.wait_level(3)
        for i in range(9):
            assert cls.large[1].put("/%d" % i, os.urandom(1000000)).status == 204

    def setUp(self):
        self.bucket = self.enterContext(Bucket())

    def command(self, *args, status=0, **env):
        return run(*args, status=status, env={**self.bucket.env, **env}, end=120).output

    def backup(self, cluster, **more):
        return self.command("backup", "127.0.0.1:%d" % cluster[1].port, "s3://b/f", **more)

    def backup_with_loss(self, cluster, **more):
        """Make a backup, and lose the response to the request that stores it."""
        lost = []

        def loses(request):
            is_lost = not lost and request.operation in LAST_REQUESTS
            if is_lost:
                lost.append(request)
            return is_lost

        self.bucket.objects.clear()
        self.bucket.loses_response = loses
        said = self.backup(cluster, **more)
        self.assertTrue(lost)
        self.assertEqual((list(self.bucket.objects), self.bucket.uploads), (["f"], {}))
        return said

    def test_bucket_refuses_an_unsigned_field(self):
        """All other tests rely on this rule of Amazon."""

        def add_field(handler):
            handler.headers["Content-Type"] = "text/plain"

        self.bucket.before = add_field
        self.assertIn("not signed: content-type", self.backup(self.small, status=1))

    def test_listing_proves_that_the_file_is_ours(self):
        self.bucket.denied = {"GetObject"}
        for cluster in (self.small, self.large):
            self.backup_with_loss(cluster)

    def test_content_proves_it_under_kms(self):
        self.bucket.uses_kms = True
        self.bucket.denied = {"ListObjectsV2"}
        for cluster in (self.small, self.large):
            self.backup_with_loss(cluster, TMPDIR="/nonexistent")

    def test_outcome_is_unknown_with_only_the_right_to_write(self):
        self.bucket.denied = {"GET", "DELETE"}
        for cluster in (self.small, self.large):
            said = self.backup_with_loss(cluster, status=1)
            self.assertIn("may have succeeded", said)
            self.assertNotRegex(said, "exists|discarded")

    def test_completion_that_fails_after_the_status_200(self):
        def fail_late(handler):
            if handler.operation == "CompleteMultipartUpload":
                raise Refusal(200, "InvalidPart", "A part is missing.")

        self.bucket.before = fail_late
        self.assertIn("responds 200 InvalidPart", self.backup(self.large, status=1))
        self.assertEqual((self.bucket.objects, self.bucket.uploads), ({}, {}))

    def test_locked_backup_is_explained_and_kept(self):
        self.bucket.objects["f"] = b"locked"
        with Cluster(1, start=False) as new:
            for lock, cause in (KMS_DISABLED, "KMS key"), (CUSTOMER_KEY, "SSE-C"):
                self.bucket.locked["f"] = lock
                self.assertIn(
                    cause,
                    self.command("restore", "s3://b/f", *as_only_member(new), status=1),
                )
                self.assertIn("already exists", self.backup(self.small, status=1))

    def test_archive_goes_on_when_each_first_response_is_lost(self):
        seen = set()

        def loses(request):
            is_first = (request.method, request.url) not in seen
            seen.add((request.method, request.url))
            return is_first and request.method != "GET"

        self.bucket.loses_response = loses
        with Cluster(1) as c:
            c.wait_level(3)
            for i in range(9):
                self.assertEqual(c[1].put("/%d" % i, os.urandom(1000000)).status, 204)
            c[1].stop()
            node = c[1].start(self.bucket.env, archive="s3://b/p")
            wait_for(lambda: node.status()["archive"]["ok"] and node.status()["archive"]["revision"] > 9, "the archive")
            self.assertNotRegex(node.log(), "NoSuchUpload|discarded|already exists")
        self.assertTrue([url for method, url in seen if method == "POST" and "uploadId" in url.query])
        self.assertIn('"/8"', self.command("export", "s3://b/p"))
