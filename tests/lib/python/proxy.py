"""Serve HTTP on a loopback port with a function of the test: as a fake server, or as a proxy.

The function gets each request, and either calls its reply(), or passes it on with forward(). If it
does neither, the connection is closed without a response.
"""

import contextlib
import http.client
import threading
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer

from tests.lib.python.ports import free_port
from tests.lib.python.settings import PATIENCE

# These fields are about one connection, so a proxy does not pass them on.
HOP_BY_HOP = ("connection", "keep-alive", "transfer-encoding")


class Request(BaseHTTPRequestHandler):
    """A request with its `command`, `path`, `headers` and `body`. All may be changed before forward()."""

    def setup(self):
        super().setup()
        self.protocol_version = "HTTP/1.1" if self.server.keeps_alive else "HTTP/1.0"

    def serve(self):
        self.body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        self.has_length = False  # without it, only the end of the connection ends the response
        with contextlib.suppress(ConnectionError), contextlib.ExitStack() as self.upstream:
            self.server.respond(self)
        self.close_connection |= not self.has_length

    do_GET = do_HEAD = do_PUT = do_POST = do_DELETE = serve

    def log_message(self, *_):
        pass

    def begin(self, status, fields=()):
        """Send the head of a response. `fields` are pairs of name and value. Its body goes to self.wfile."""
        self.send_response_only(status)
        for name, value in fields:
            self.send_header(name, value)
            self.has_length |= name.lower() == "content-length"
        self.end_headers()

    def reply(self, status, body=b"", fields=()):
        """Send a whole response."""
        body = body.encode() if isinstance(body, str) else body
        others = [(name, value) for name, value in fields if name.lower() != "content-length"]
        self.begin(status, [*others, ("Content-Length", len(body))])
        self.wfile.write(body)

    def ask(self):
        """Send the request to the server behind the proxy. Returns its HTTPResponse, with the body unread."""
        server = http.client.HTTPConnection("127.0.0.1", self.server.to, timeout=60 * PATIENCE)
        self.upstream.callback(server.close)
        server.request(self.command, self.path, self.body or None, dict(passed_fields(self)))
        return server.getresponse()

    def pass_back(self, response, fields=()):
        """Send a response of ask() to the client as it arrives, with additional `fields`."""
        self.begin(response.status, [*passed_fields(response), *fields])
        while piece := response.read1(65536):
            self.wfile.write(piece)

    def forward(self, fields=()):
        self.pass_back(self.ask(), fields)


def passed_fields(message):
    """Return the fields of a request or a response that a proxy passes on."""
    return [(name, value) for name, value in message.headers.items() if name.lower() not in HOP_BY_HOP]


class FakeServer(ThreadingHTTPServer):
    """Calls `respond` with each Request during a with statement. Unless it `keeps_alive`, each connection
    ends after one response."""

    def __init__(self, respond, port=None, keeps_alive=False):
        self.respond = respond
        self.keeps_alive = keeps_alive
        self.port = port or free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        super().__init__(("127.0.0.1", self.port), Request)

    def __enter__(self):
        threading.Thread(target=self.serve_forever, args=[0.01], daemon=True).start()
        return self

    def __exit__(self, *_):
        self.shutdown()
        self.server_close()


class Proxy(FakeServer):
    """A FakeServer whose requests can be passed on to the loopback port `to`."""

    def __init__(self, to, respond=Request.forward, **options):
        super().__init__(respond, **options)
        self.to = to


def answer_as_member(request, status, text):
    """Reply with the type of content that a member would choose."""
    request.reply(status, text, [("Content-Type", "application/x-ndjson" if status == 200 else "text/plain")])
