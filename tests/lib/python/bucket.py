"""Serve a mock S3 bucket on a loopback port, for tests with real processes.

This file has the HTTP server, while s3_rules.py decides how S3 would answer each request. The
server can also act as STS, as the agent of EKS Pod Identity, and as an HTTP proxy in front of
the bucket.
"""

import json
import os
import ssl
import threading
import urllib.parse
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.lib.python.ports import free_port
from tests.lib.python.s3_rules import KEY, SECRET, Refusal, Request, require


def settings(endpoint):
    """Return variables that lead to `endpoint` only, whatever the environment has."""
    return {
        **{name: "" for name in os.environ if name.startswith("AWS_")},
        "AWS_ENDPOINT_URL": endpoint,
        "AWS_ENDPOINT_URL_STS": endpoint,
        "AWS_ACCESS_KEY_ID": KEY,
        "AWS_SECRET_ACCESS_KEY": SECRET,
        "AWS_SHARED_CREDENTIALS_FILE": os.devnull,
        "AWS_CONFIG_FILE": os.devnull,
        "http_proxy": "",
        "https_proxy": "",
        "no_proxy": "",
    }


class Handler(BaseHTTPRequestHandler):
    protocol_version = "HTTP/1.1"
    disable_nagle_algorithm = True

    def log_message(self, *_):
        pass

    def respond(self, status, body="", fields=None):
        body = body.encode() if isinstance(body, str) else body
        self.send_response(status)
        if status != 204:
            self.send_header("Content-Length", str(len(body)))
        for name, value in (fields or {}).items():
            self.send_header(name, value)
        self.end_headers()
        self.wfile.write(body)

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

    def assume_role(self):
        """Exchange a web identity token that begins with "WEB" for the keys."""
        form = dict(urllib.parse.parse_qsl(self.body.decode()))
        require(self.headers.get_content_type() == "application/x-www-form-urlencoded", 400, "MissingAction")
        require(
            (form.get("Action"), form.get("Version")) == ("AssumeRoleWithWebIdentity", "2011-06-15"),
            400,
            "InvalidAction",
        )
        require(form.get("RoleArn") and form.get("RoleSessionName"), 400, "ValidationError")
        require(form.get("WebIdentityToken", "").startswith("WEB"), 400, "InvalidIdentityToken")
        return 200, (
            "<Credentials><AccessKeyId>%s</AccessKeyId><SecretAccessKey>%s</SecretAccessKey>"
            "<SessionToken>a+b=</SessionToken></Credentials>" % (KEY, SECRET)
        )

    def serve_keys(self):
        """Exchange the token "POD" for the keys."""
        if self.headers["Authorization"] != "POD":
            return self.respond(400)
        self.respond(
            200,
            json.dumps(
                {"AccessKeyId": KEY, "SecretAccessKey": SECRET, "Token": "a+b=", "Expiration": "2100-01-01T00:00:00Z"}
            ),
        )

    def execute(self, request):
        if self.command == "POST" and self.path == "/":
            return self.assume_role()
        self.server.requests.append((self.command if request.key else "LIST", request.key))
        self.server.before(self)
        if self.server.refusal:
            raise Refusal(*self.server.refusal)
        return request.execute()

    def serve(self):
        if self.path == "/v1/credentials":
            return self.serve_keys()
        size = int(self.headers.get("Content-Length", 0))
        self.body = self.rfile.read(size)
        request = Request(self.server, self.command, self.path, self.headers, self.body)
        self.operation = request.operation
        if len(self.body) < size or request.url.netloc and not self.may_pass_proxy():
            return
        try:
            response = self.execute(request)
        except Refusal as refusal:
            response = refusal.status, refusal.body
        if self.server.loses_response(request):
            self.close_connection = True
        else:
            self.respond(*response)

    do_GET = do_PUT = do_POST = do_DELETE = serve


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
        self.locked = {}  # by key, a refusal such as s3_rules.KMS_DISABLED
        self.uploads = {}  # the parts of unfinished uploads, by key and id
        self.etags = {}  # content and ETag by key
        self.lock = threading.Lock()
        self.requests = []  # method or LIST, and key
        self.refusal = None  # status and code of all responses
        self.denied = set()  # methods, or operations such as "GetObject", that the policy forbids
        self.uses_kms = False  # ETags are then no MD5, and differ with each upload
        self.page_size = 1000
        self.ignores_delimiter = False  # as some stores do
        self.before = lambda handler: None  # may delay a request, or raise a Refusal
        self.loses_response = lambda request: False  # called after the execution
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
