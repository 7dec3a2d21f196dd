"""A bucket of S3 in memory, served on a loopback port, for tests with real processes.

It has PUT, GET, DELETE and listings, but no uploads in parts, so files must be smaller than
8 MiB. It checks signatures. It can also act as STS, as the agent of EKS Pod Identity, and as the
HTTP proxy in front of itself.
"""

import hashlib
import hmac
import json
import os
import re
import ssl
import threading
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from xml.sax.saxutils import escape

from cluster import free_port

KEY, SECRET = "AKIDTEST", "not-for-any-log"


def settings(endpoint):
    """Return variables that lead to `endpoint` only, whatever the environment has."""
    return {**{name: "" for name in os.environ if name.startswith("AWS_")},
            "AWS_ENDPOINT_URL": endpoint, "AWS_ENDPOINT_URL_STS": endpoint,
            "AWS_ACCESS_KEY_ID": KEY, "AWS_SECRET_ACCESS_KEY": SECRET,
            "AWS_SHARED_CREDENTIALS_FILE": os.devnull, "AWS_CONFIG_FILE": os.devnull,
            "http_proxy": "", "https_proxy": "", "no_proxy": ""}


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def respond(self, status, body=""):
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        self.send_header("Content-Length", str(len(body)))
        self.send_header("ETag", '"1"')
        self.end_headers()
        self.wfile.write(body)

    def refuse(self, status, code):
        self.respond(status, "<Error><Code>%s</Code></Error>" % code)

    def is_signed(self, url, body):
        scope, names, signature = re.fullmatch(
            r"AWS4-HMAC-SHA256 Credential=%s/(\S+), SignedHeaders=(\S+), Signature=(\w+)" % KEY,
            self.headers["Authorization"]).groups()
        request = "\n".join([
            self.command, url.path,
            "&".join(sorted(url.query.split("&"), key=lambda pair: pair.split("=")[0])),
            *("%s:%s" % (name, self.headers[name]) for name in names.split(";")), "",
            names, hashlib.sha256(body).hexdigest()])
        text = "\n".join(["AWS4-HMAC-SHA256", self.headers["x-amz-date"], scope,
                          hashlib.sha256(request.encode()).hexdigest()])
        key = ("AWS4" + SECRET).encode()
        for step in [*scope.split("/"), text]:
            key = hmac.digest(key, step.encode(), "sha256")
        return key.hex() == signature

    def may_pass_proxy(self):
        self.server.proxied.append(self.command)
        if self.headers["Proxy-Authorization"] != self.server.proxy_login:
            self.respond(407)
        return self.headers["Proxy-Authorization"] == self.server.proxy_login

    def do_CONNECT(self):
        """Serve the tunnel with TLS. It leads to no other server."""
        if self.may_pass_proxy():
            self.wfile.write(b"HTTP/1.0 200 Connection established\r\n\r\n")
            with self.server.tls.wrap_socket(self.request, server_side=True) as tunnel:
                Handler(tunnel, self.client_address, self.server)
        self.close_connection = True

    def do_POST(self):
        """Exchange the web identity token "WEB" for the keys."""
        form = urllib.parse.parse_qs(self.rfile.read(int(self.headers["Content-Length"])).decode())
        if form["WebIdentityToken"] != ["WEB"] or form["Action"] != ["AssumeRoleWithWebIdentity"]:
            return self.refuse(400, "InvalidIdentityToken")
        self.respond(200, "<Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s"
                     "</SecretAccessKey><SessionToken>a+b=</SessionToken></Credentials>" % (KEY, SECRET))

    def serve_keys(self):
        """Exchange the token "POD" for the keys."""
        if self.headers["Authorization"] != "POD":
            return self.respond(400)
        self.respond(200, json.dumps({"AccessKeyId": KEY, "SecretAccessKey": SECRET, "Token": "a+b=",
                                      "Expiration": "2100-01-01T00:00:00Z"}))

    def list_page(self, prefix, after):
        found = sorted((name, len(content)) for name, content in self.server.objects.copy().items()
                       if name.startswith(prefix) and name > after)
        page = found[:1000]
        text = "".join("<Contents><Key>%s</Key><Size>%d</Size></Contents>" % (escape(name), size) for name, size in page)
        if len(found) > len(page):
            text += "<IsTruncated>true</IsTruncated><NextContinuationToken>%s</NextContinuationToken>" % escape(page[-1][0])
        self.respond(200, "<ListBucketResult>%s</ListBucketResult>" % text)

    def serve(self):
        if self.path == "/v1/credentials":
            return self.serve_keys()
        url = urllib.parse.urlsplit(self.path)
        query = dict(urllib.parse.parse_qsl(url.query))
        key = urllib.parse.unquote(url.path[1:].partition("/")[2])
        size = int(self.headers.get("Content-Length", 0))
        body = self.rfile.read(size)
        objects = self.server.objects
        if len(body) < size or url.netloc and not self.may_pass_proxy():
            return
        self.server.requests.append((self.command if key else "LIST", key))
        self.server.before(self)
        if self.server.refusal:
            self.refuse(*self.server.refusal)
        elif not self.is_signed(url, body):
            self.refuse(403, "SignatureDoesNotMatch")
        elif self.command in self.server.denied:
            self.refuse(403, "AccessDenied")
        elif self.headers["If-None-Match"] == "*" and key in objects:
            self.refuse(412, "PreconditionFailed")
        elif not key:
            self.list_page(query.get("prefix", ""), query.get("continuation-token") or query.get("start-after", ""))
        elif self.command == "PUT":
            objects[key] = body
            self.respond(200)
        elif self.command == "DELETE":
            objects.pop(key, None)
            self.respond(200)
        elif key in self.server.frozen:
            self.refuse(403, "InvalidObjectState")
        elif (content := objects.get(key)) is not None:
            self.respond(200, content)
        else:
            self.refuse(404, "NoSuchKey")

    do_GET = do_PUT = do_DELETE = serve


class Bucket(ThreadingHTTPServer):
    """A running server, for a with statement. Every name of a bucket leads to `objects`.
    Start programs with the variables `env`."""

    request_queue_size = 128  # a reader opens 32 connections at once

    def __init__(self, certs=None, host="127.0.0.1"):
        """`certs` is a directory of scripts/certificates, for tunnels of the proxy."""
        super().__init__((host, free_port()), Handler)
        self.url = "http://%s:%d" % self.server_address
        self.env = settings(self.url)
        self.objects = {}  # content by key
        self.frozen = set()  # keys that a lifecycle rule has moved to cold storage
        self.requests = []  # method or LIST, and key
        self.refusal = None  # status and code of all responses
        self.denied = set()  # methods that the policy forbids
        self.before = lambda request: None  # may delay the execution of a request
        self.proxy_login = None  # required value of Proxy-Authorization
        self.proxied = []  # methods of the requests that were addressed to the proxy
        if certs:
            self.tls = ssl.SSLContext(ssl.PROTOCOL_TLS_SERVER)
            self.tls.load_cert_chain(certs + "/node.pem", certs + "/node.key")
        threading.Thread(target=self.serve_forever, args=[0.02], daemon=True).start()

    def handle_error(self, *_):
        pass  # tests kill clients in the middle of requests

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()
