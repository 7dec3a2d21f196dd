"""Answer a request as Amazon S3 would, according to its API reference. The server is in
bucket.py.

A client that only pleases a lenient mock may not work at all, so we refuse what Amazon refuses.
We act as a bucket with object lock, where each PUT needs a checksum.
"""

import base64
import calendar
import hashlib
import hmac
import os
import re
import time
from urllib.parse import parse_qsl, quote, quote_plus, unquote_plus, unquote_to_bytes, urlsplit
from xml.etree import ElementTree
from xml.sax.saxutils import escape

KEY, SECRET = "AKIDTEST", "not-for-any-log"

NAMESPACE = "http://s3.amazonaws.com/doc/2006-03-01/"
KEY_BYTES_MAX = 1024
PART_BYTES_MIN = 5 << 20
PARTS_MAX = 10000
SKEW_MAX_S = 900
ALWAYS_SIGNED = re.compile(r"host|content-md5|content-type|x-amz-.*")

# Values for Bucket.locked: why an object cannot be read.
KMS_DISABLED = (400, "KMS.DisabledException", "The key is disabled.")
CUSTOMER_KEY = (400, "InvalidRequest", "The object was stored using a form of Server Side Encryption.")


class Refusal(Exception):
    def __init__(self, status, code, message=""):
        self.status = status
        self.body = "<Error><Code>%s</Code>%s</Error>" % (code, element("Message", message) if message else "")


def require(condition, *refusal):
    if not condition:
        raise Refusal(*refusal)


def element(tag, text):
    """Like Amazon, write control characters as references, although XML 1.0 forbids them."""
    text = re.sub("[\0-\37]", lambda m: "&#x%x;" % ord(m[0]), escape(str(text), {'"': "&quot;"}))
    return "<%s>%s</%s>" % (tag, text, tag)


def document(tag, *content):
    return '<?xml version="1.0" encoding="UTF-8"?>\n<%s xmlns="%s">%s</%s>' % (tag, NAMESPACE, "".join(content), tag)


class Request:
    """One request to `bucket`. A host that ends in ".localhost" names the bucket, and otherwise
    the path does."""

    def __init__(self, bucket, method, target, headers, body):
        self.bucket, self.method, self.headers, self.body = bucket, method, headers, body
        self.url = urlsplit(target)
        self.query = dict(parse_qsl(self.url.query, keep_blank_values=True))
        is_in_host = headers["Host"].partition(":")[0].endswith(".localhost")
        self.key = unquote_plus(self.url.path[1:] if is_in_host else self.url.path[1:].partition("/")[2])
        self.operation = self.find_operation()

    def find_operation(self):
        if not self.key:
            operations = {"GET": "ListMultipartUploads" if "uploads" in self.query else "ListObjectsV2"}
        elif "uploads" in self.query:
            operations = {"POST": "CreateMultipartUpload"}
        elif "uploadId" in self.query:
            operations = {"PUT": "UploadPart", "POST": "CompleteMultipartUpload", "DELETE": "AbortMultipartUpload"}
        else:
            operations = {"PUT": "PutObject", "GET": "GetObject", "DELETE": "DeleteObject"}
        return operations.get(self.method)

    def execute(self):
        """Return the status, the body and the header fields of the response, or raise a Refusal."""
        self.check_signature()
        self.check_body()
        require(self.operation, 405, "MethodNotAllowed")
        require(not {self.method, self.operation} & self.bucket.denied, 403, "AccessDenied")
        require(len(self.key.encode()) <= KEY_BYTES_MAX, 400, "KeyTooLongError")
        with self.bucket.lock:
            return {
                "PutObject": self.put_object,
                "GetObject": self.get_object,
                "DeleteObject": self.delete_object,
                "ListObjectsV2": self.list_objects,
                "CreateMultipartUpload": self.create_upload,
                "UploadPart": self.upload_part,
                "CompleteMultipartUpload": self.complete_upload,
                "AbortMultipartUpload": self.abort_upload,
                "ListMultipartUploads": self.list_uploads,
            }[self.operation]()

    # --- authentication ---

    def canonical_form(self, names):
        """Amazon decodes the target and encodes it again in its own way. A client that escapes
        differently therefore gets another signature."""
        query = sorted((quote(name, safe=""), quote(value, safe="")) for name, value in self.query.items())
        return "\n".join(
            [
                self.method,
                quote(unquote_to_bytes(self.url.path)),
                "&".join(map("=".join, query)),
                *("%s:%s" % (name, " ".join(self.headers.get(name, "").split())) for name in names),
                "",
                ";".join(names),
                self.headers["x-amz-content-sha256"],
            ]
        )

    def check_signature(self):
        date = self.headers["x-amz-date"]
        require(self.headers["Authorization"] and date, 403, "AccessDenied")
        found = re.fullmatch(
            r"AWS4-HMAC-SHA256 Credential=([^/]+)/(%s/[^/]+/s3/aws4_request), ?"
            r"SignedHeaders=(\S+), ?Signature=(\w+)" % date[:8],
            self.headers["Authorization"],
        )
        require(found, 400, "AuthorizationHeaderMalformed")
        key_id, scope, names, signature = found.groups()
        names = sorted(names.split(";"))
        require(key_id == KEY, 403, "InvalidAccessKeyId")
        require(self.headers["x-amz-content-sha256"], 400, "InvalidRequest", "x-amz-content-sha256 is missing")
        require(
            abs(calendar.timegm(time.strptime(date, "%Y%m%dT%H%M%SZ")) - time.time()) <= SKEW_MAX_S,
            403,
            "RequestTimeTooSkewed",
        )
        unsigned = [
            name for name in map(str.lower, self.headers) if ALWAYS_SIGNED.fullmatch(name) and name not in names
        ]
        require(not unsigned, 403, "AccessDenied", "These fields are not signed: " + " ".join(unsigned))
        text = "\n".join(
            ["AWS4-HMAC-SHA256", date, scope, hashlib.sha256(self.canonical_form(names).encode()).hexdigest()]
        )
        key = ("AWS4" + SECRET).encode()
        for step in [*scope.split("/"), text]:
            key = hmac.digest(key, step.encode(), "sha256")
        require(key.hex() == signature, 403, "SignatureDoesNotMatch")

    def check_body(self):
        require(
            self.headers["x-amz-content-sha256"] in (hashlib.sha256(self.body).hexdigest(), "UNSIGNED-PAYLOAD"),
            400,
            "XAmzContentSHA256Mismatch",
        )
        if self.method == "PUT":
            require(self.headers["Content-Length"], 411, "MissingContentLength")
            require(self.headers["Content-MD5"], 400, "InvalidRequest", "Object lock requires a checksum")
        require(
            self.headers["Content-MD5"] in (None, base64.b64encode(hashlib.md5(self.body).digest()).decode()),
            400,
            "BadDigest",
        )

    # --- objects ---

    def new_etag(self, hashed, end=""):
        return '"%s%s"' % (hashlib.md5(os.urandom(16) if self.bucket.uses_kms else hashed).hexdigest(), end)

    def etag_of(self, key, content):
        """Tests also store objects directly. These get their ETag when it is first needed."""
        if self.bucket.etags.get(key, (None, None))[0] is not content:
            self.bucket.etags[key] = (content, self.new_etag(content))
        return self.bucket.etags[key][1]

    def store(self, content, etag):
        condition = self.headers["If-None-Match"]
        require(condition in (None, "*"), 501, "NotImplemented")
        require(not (condition and self.key in self.bucket.objects), 412, "PreconditionFailed")
        self.bucket.etags[self.key] = (content, etag)
        self.bucket.objects[self.key] = content

    def put_object(self):
        etag = self.new_etag(self.body)
        self.store(self.body, etag)
        return 200, "", {"ETag": etag}

    def get_object(self):
        content = self.bucket.objects.get(self.key)
        if content is None:
            # Without the right to list, a client must not learn which keys exist.
            require("ListObjectsV2" not in self.bucket.denied, 403, "AccessDenied")
            raise Refusal(404, "NoSuchKey")
        require(self.key not in self.bucket.frozen, 403, "InvalidObjectState")
        if self.key in self.bucket.locked:
            raise Refusal(*self.bucket.locked[self.key])
        fields = {"ETag": self.etag_of(self.key, content)}
        asked = re.fullmatch(r"bytes=(\d+)-(\d+)", self.headers.get("Range", ""))
        if not asked:
            return 200, content, fields
        first, last = int(asked[1]), min(int(asked[2]), len(content) - 1)
        require(first <= last, 416, "InvalidRange")
        return (
            206,
            content[first : last + 1],
            {**fields, "Content-Range": "bytes %d-%d/%d" % (first, last, len(content))},
        )

    def delete_object(self):
        self.bucket.objects.pop(self.key, None)
        self.bucket.etags.pop(self.key, None)
        return 204, "", {}

    def list_objects(self):
        require(self.query.get("list-type") == "2", 501, "NotImplemented")
        require(self.query.get("encoding-type", "url") == "url", 400, "InvalidArgument")
        require(self.query.get("continuation-token") != "", 400, "InvalidArgument")
        prefix = self.query.get("prefix", "")
        delimiter = None if self.bucket.ignores_delimiter else self.query.get("delimiter")
        after = base64.b64decode(self.query.get("continuation-token", "")).decode() or self.query.get("start-after", "")
        entries = {}  # the content of each object, and None for each folder
        for key, content in self.bucket.objects.copy().items():
            end = key.find(delimiter, len(prefix)) if delimiter else -1
            name = key if end < 0 else key[: end + len(delimiter)]
            if key.startswith(prefix) and name > after:
                entries[name] = content if end < 0 else None
        page = sorted(entries)[: min(int(self.query.get("max-keys", 1000)), self.bucket.page_size)]
        is_truncated = len(entries) > len(page)
        items = [element("IsTruncated", str(is_truncated).lower())]
        if is_truncated:
            items.append(element("NextContinuationToken", base64.b64encode(page[-1].encode()).decode()))
        if "encoding-type" in self.query:
            items.append(element("EncodingType", "url"))
        items += [self.list_entry(name, entries[name]) for name in page]
        return 200, document("ListBucketResult", *items), {}

    def list_entry(self, name, content):
        shown = quote_plus(name, safe="/") if "encoding-type" in self.query else name
        if content is None:
            return "<CommonPrefixes>%s</CommonPrefixes>" % element("Prefix", shown)
        return "<Contents>%s%s%s</Contents>" % (
            element("Key", shown),
            element("ETag", self.etag_of(name, content)),
            element("Size", len(content)),
        )

    # --- uploads in parts ---

    def create_upload(self):
        upload_id = base64.b64encode(b"\xfb\xff" + os.urandom(8)).decode()  # it needs escapes in a URL
        self.bucket.uploads[self.key, upload_id] = {}
        return 200, document("InitiateMultipartUploadResult", element("UploadId", upload_id)), {}

    def parts(self):
        require((self.key, self.query["uploadId"]) in self.bucket.uploads, 404, "NoSuchUpload")
        return self.bucket.uploads[self.key, self.query["uploadId"]]

    def upload_part(self):
        number = int(self.query.get("partNumber", 0))
        require(1 <= number <= PARTS_MAX, 400, "InvalidArgument")
        etag = self.new_etag(self.body)
        self.parts()[number] = (self.body, etag)
        return 200, "", {"ETag": etag}

    def listed_parts(self):
        """Return the number and the ETag of each part that the body names."""
        try:
            listed = [
                (int(part.findtext("{*}PartNumber")), part.findtext("{*}ETag"))
                for part in ElementTree.fromstring(self.body).findall("{*}Part")
            ]
        except ElementTree.ParseError, TypeError, ValueError:
            listed = []
        require(listed, 400, "MalformedXML")
        return listed

    def complete_upload(self):
        require("form-urlencoded" not in self.headers.get("Content-Type", ""), 400, "InvalidRequest")
        parts, listed = self.parts(), self.listed_parts()
        numbers = [number for number, _ in listed]
        require(numbers == sorted(set(numbers)), 400, "InvalidPartOrder")
        require(all(number in parts and parts[number][1] == etag for number, etag in listed), 400, "InvalidPart")
        pieces = [parts[number][0] for number in numbers]
        require(all(len(piece) >= PART_BYTES_MIN for piece in pieces[:-1]), 400, "EntityTooSmall")
        etag = self.new_etag(b"".join(hashlib.md5(piece).digest() for piece in pieces), "-%d" % len(pieces))
        self.store(b"".join(pieces), etag)
        self.abort_upload()
        # Amazon sends spaces for as long as it joins the parts.
        return 200, document("CompleteMultipartUploadResult", element("ETag", etag)).replace("\n", "\n   "), {}

    def abort_upload(self):
        self.parts()
        del self.bucket.uploads[self.key, self.query["uploadId"]]
        return 204, "", {}

    def list_uploads(self):
        found = sorted(pair for pair in self.bucket.uploads if pair[0].startswith(self.query.get("prefix", "")))
        items = [
            "<Upload>%s%s</Upload>" % (element("Key", key), element("UploadId", upload_id))
            for key, upload_id in found[:1000]
        ]
        return (
            200,
            document("ListMultipartUploadsResult", element("IsTruncated", str(len(found) > 1000).lower()), *items),
            {},
        )
