"""Compare each kind of request that we make with the one that botocore makes for the same
operation: method, host, path, query, header fields, body and signature.

We cannot test against Amazon itself, but Amazon accepts what its own SDK sends. The real program
talks to the bucket of tests/lib/python, which records the requests. Each test says which calls
of the SDK they should amount to. normalize() lists the differences that we allow.

There is one more difference, which only shows with TLS. botocore may then leave a body that has a
checksum out of the signature (UNSIGNED-PAYLOAD). We always sign it, as botocore does here.
"""

import base64
import hashlib
import json
import os
import subprocess
import sys
import tempfile
import threading
import unittest
import urllib.parse

from tests.foreign.buckets.recording import Recording, prepare
from tests.lib.python.bucket import KEY, SECRET
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.s3_rules import Refusal
from tests.lib.python.waiting import wait_for

SDK = os.path.join(os.path.dirname(os.path.abspath(__file__)), "sdk.py")
FOLDER = "a b/ä&+=(1)*%41;,@!'/"
NAME = FOLDER + "f~$"
PART_BYTES = 8 << 20
FIRST_RANGE = "bytes=0-%d" % (PART_BYTES - 1)

# By default, newer versions send x-amz-checksum fields, which many stores reject. With these
# settings, which Amazon documents for that case, they send what older versions do.
NO_NEW_CHECKSUMS = {
    "AWS_REQUEST_CHECKSUM_CALCULATION": "when_required",
    "AWS_RESPONSE_CHECKSUM_VALIDATION": "when_required",
}

# botocore sends these fields without signing them, and we leave them out. User-Agent and the
# amz-sdk fields only go into Amazon's statistics. Expect saves sending a body that will be
# refused, but costs a round trip for each body that is not.
OPTIONAL_FIELDS = ("user-agent", "amz-sdk-invocation-id", "amz-sdk-request", "expect")


def normalize(method, url, fields, body):
    parts = urllib.parse.urlsplit(url)
    # The order of parameters is free, and "uploads" means "uploads=". We send the form that is
    # signed, and botocore converts to it. Escapes are compared as they are.
    query = sorted(pair.partition("=")[::2] for pair in parts.query.split("&"))
    fields = {name: value for name, value in fields.items() if name not in OPTIONAL_FIELDS}
    # HTTP libraries add Host later. A missing Content-Length means 0 [RFC 9112 6.3].
    fields = {"host": parts.netloc, "content-length": "0", **fields}
    return {
        "method": method,
        "path": parts.path,
        "query": query,
        "fields": fields,
        "body": body if len(body) < 1000 else hashlib.sha256(body).hexdigest(),
    }


def body_parameters(content):
    return {"Body": content.hex(), "ContentMD5": base64.b64encode(hashlib.md5(content).digest()).decode()}


class SameRequests(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.cluster.wait_level(3)

    def sdk_env(self):
        return {
            "PYTHONPATH": prepare(),
            "AWS_CONFIG_FILE": os.devnull,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
            "AWS_EC2_METADATA_DISABLED": "true",
            **NO_NEW_CHECKSUMS,
        }

    def setUp(self):
        self.bucket = self.enterContext(Recording())
        self.client = {"endpoint": self.bucket.url, "key": KEY, "secret": SECRET, "token": None, "style": "path"}

    def backup(self, name, *flags, cluster=None, status=0, **env):
        member = "127.0.0.1:%d" % (cluster or self.cluster)[1].port
        run("backup", member, "s3://bucket/" + name, *flags, status=status, env={**self.bucket.env, **env}, end=120)

    def expect(self, requests, *calls):
        """Check that `requests` are those of botocore for `calls`, which are pairs of an
        operation and its parameters."""
        self.assertEqual(len(requests), len(calls), [r.operation for r in requests])
        lines = []
        for request, (operation, parameters) in zip(requests, calls, strict=True):
            is_sts = operation == "AssumeRoleWithWebIdentity"
            lines.append(
                json.dumps(
                    {
                        **self.client,
                        "service": "sts" if is_sts else "s3",
                        "operation": operation,
                        "parameters": parameters if is_sts else {"Bucket": "bucket", **parameters},
                        "time": request.headers["x-amz-date"],
                    }
                )
            )
        r = subprocess.run(
            [sys.executable, SDK], input="\n".join(lines), capture_output=True, text=True, env=self.sdk_env()
        )
        self.assertEqual(r.returncode, 0, r.stderr)
        self.maxDiff = None
        for ours, theirs in zip(requests, map(json.loads, r.stdout.splitlines()), strict=True):
            fields = {name.lower(): value for name, value in ours.headers.items()}
            self.assertEqual(
                normalize(ours.method, ours.url.geturl(), fields, ours.body),
                normalize(theirs["method"], theirs["url"], theirs["fields"], bytes.fromhex(theirs["body"])),
            )

    def small_backup(self):
        """Return the calls that check the name of a small backup, and store it."""
        return [
            ("GetObject", {"Key": NAME, "Range": FIRST_RANGE}),
            ("PutObject", {"Key": NAME, **body_parameters(self.bucket.objects[NAME])}),
        ]

    def test_get_and_put(self):
        self.backup(NAME)
        self.expect(self.bucket.recorded, *self.small_backup())

    def test_bucket_in_the_name_of_the_host(self):
        """The bucket also acts as the proxy, so the name is never looked up."""
        self.client.update(endpoint="http://localhost:%d" % self.bucket.server_address[1], style="virtual")
        self.backup(
            NAME,
            AWS_ENDPOINT_URL=self.client["endpoint"],
            AWS_S3_ADDRESSING_STYLE="virtual",
            http_proxy=self.bucket.url,
        )
        self.expect(self.bucket.recorded, *self.small_backup())

    def test_web_identity_and_session_token(self):
        role = "arn:aws:iam::123456789012:role/a+b"
        with tempfile.NamedTemporaryFile("w") as token:
            print("WEB.a-b_c=", file=token, flush=True)
            self.backup(NAME, AWS_ACCESS_KEY_ID="", AWS_WEB_IDENTITY_TOKEN_FILE=token.name, AWS_ROLE_ARN=role)
        self.client["token"] = "a+b="
        login = {"RoleArn": role, "RoleSessionName": "raftexample", "WebIdentityToken": "WEB.a-b_c="}
        self.expect(self.bucket.recorded, ("AssumeRoleWithWebIdentity", login), *self.small_backup())

    def test_conditional_put_and_the_search_for_its_file(self):
        def lose_first_put(request):
            self.bucket.recorded.append(request)
            return len(self.bucket.recorded) == 2

        self.bucket.denied = {"GetObject", "ListObjectsV2"}
        self.bucket.loses_response = lose_first_put
        self.backup(NAME, status=1)
        get, (_, parameters) = self.small_backup()
        put = ("PutObject", {**parameters, "IfNoneMatch": "*"})
        self.expect(self.bucket.recorded, get, put, put, ("ListObjectsV2", {"Prefix": NAME, "MaxKeys": 1}), get)

    def test_upload_in_parts_and_its_abort(self):
        def refuse_completion(handler):
            if handler.operation == "CompleteMultipartUpload":
                uploads.update(self.bucket.uploads)
                raise Refusal(400, "InvalidPart")

        uploads = {}
        self.bucket.before = refuse_completion
        self.bucket.denied = {"GetObject"}
        with Cluster(1) as large:
            large.wait_level(3)
            for i in range(9):
                self.assertEqual(large[1].put("/%d" % i, os.urandom(1000000)).status, 204)
            self.backup(NAME, cluster=large, status=1)
        (((_, upload_id), parts),) = uploads.items()
        upload = {"Key": NAME, "UploadId": upload_id}
        listed = [{"PartNumber": n, "ETag": parts[n][1]} for n in (1, 2)]
        self.expect(
            self.bucket.recorded[1:],
            ("CreateMultipartUpload", {"Key": NAME}),
            *(("UploadPart", {**upload, "PartNumber": n, **body_parameters(parts[n][0])}) for n in (1, 2)),
            ("CompleteMultipartUpload", {**upload, "MultipartUpload": {"Parts": listed}, "IfNoneMatch": "*"}),
            ("AbortMultipartUpload", upload),
        )

    def requests_of(self, operation):
        return [r for r in self.bucket.recorded if r.operation == operation]

    def test_listing_in_pages_and_deletion(self):
        self.bucket.page_size = 1
        self.backup(FOLDER)
        (old,) = self.bucket.objects
        self.assertEqual(self.cluster[1].put("/k", "1").status, 204)
        self.backup(FOLDER, "--keep", "1")
        token = base64.b64encode(old.encode()).decode()
        self.expect(
            self.requests_of("ListObjectsV2") + self.requests_of("DeleteObject"),
            ("ListObjectsV2", {"Prefix": FOLDER}),
            ("ListObjectsV2", {"Prefix": FOLDER, "ContinuationToken": token}),
            ("DeleteObject", {"Key": old}),
        )

    def test_listings_of_an_archive(self):
        """While the listing of all files is slow, a node lists only the folders. If the store ignores
        the delimiter, the node skips the files of a folder with start-after. The names of its own
        folders are random, so we take the parameters from the requests."""

        def delay_full_listing(handler):
            if "start-after" in handler.path:
                has_skipped.set()
            elif handler.operation == "ListObjectsV2" and "delimiter" not in handler.path:
                has_skipped.wait(60)

        has_skipped = threading.Event()
        self.bucket.before = delay_full_listing
        self.bucket.objects = {FOLDER + "other/1": b"", FOLDER + "other/2": b""}
        self.bucket.page_size = 1
        self.bucket.ignores_delimiter = True
        with Cluster(1, start=False) as c:
            c[1].start(self.bucket.env, archive="s3://bucket/" + FOLDER)
            wait_for(lambda: has_skipped.is_set() and self.requests_of("ListMultipartUploads"), "the listings")
        names = {
            "prefix": "Prefix",
            "delimiter": "Delimiter",
            "start-after": "StartAfter",
            "continuation-token": "ContinuationToken",
        }
        requests = self.requests_of("ListObjectsV2") + self.requests_of("ListMultipartUploads")
        self.assertTrue(all(r.query["prefix"].startswith(FOLDER) for r in requests))
        self.expect(
            requests,
            *(
                (r.operation, {names[name]: value for name, value in r.query.items() if name in names})
                for r in requests
            ),
        )
