"""Speak HTTP/1.1 over a plain socket, so that a test decides on each byte that it sends."""

import itertools
import socket

from tests.lib.python.settings import PATIENCE


class Closed(Exception):
    """The connection ended before the response was complete."""


class Response:
    def __init__(self, status, headers, body):
        self.status = status
        self.headers = headers  # lower-case names
        self.body = body

    def __repr__(self):
        return "<%d %r>" % (self.status, self.body[:200])


class Conn:
    """A connection that can send any bytes, and read responses."""

    def __init__(self, port, timeout=30, host="127.0.0.1", tls=None):
        self.sock = socket.create_connection((host, port), timeout * PATIENCE)
        if tls is not None:
            self.sock = tls.wrap_socket(self.sock, server_hostname=host)
        self.sock.settimeout(timeout * PATIENCE)
        self.data = b""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.sock.close()

    def send(self, data):
        self.sock.sendall(data)

    def _more(self):
        """Read some bytes. Returns False at the end of the stream."""
        try:
            got = self.sock.recv(65536)
        except ConnectionError:
            return False
        self.data += got
        return bool(got)

    def _line(self):
        while b"\n" not in self.data:
            if not self._more():
                raise Closed(self.data)
        line, self.data = self.data.split(b"\n", 1)
        return line.rstrip(b"\r")

    def _take(self, n):
        while len(self.data) < n:
            if not self._more():
                raise Closed(self.data)
        taken, self.data = self.data[:n], self.data[n:]
        return taken

    def response(self, head=False):
        """Return the next final response. 1xx responses before it are stored in
        `interim`."""
        self.interim = []
        while True:
            first = self._line()
            parts = first.split(b" ", 2)
            if len(parts) < 2 or not parts[0].startswith(b"HTTP/1."):
                raise AssertionError("not an HTTP response: %r" % first)
            status = int(parts[1])
            headers = {}
            while True:
                line = self._line()
                if not line:
                    break
                name, value = line.decode("latin-1").split(":", 1)
                headers[name.strip().lower()] = value.strip()
            if status >= 200:
                break
            self.interim.append(status)
        if head or status in (204, 304):
            body = b""
        elif "chunked" in headers.get("transfer-encoding", ""):
            body = b""
            while True:
                n = int(self._line().split(b";")[0], 16)
                body += self._take(n)
                self._line()
                if n == 0:
                    break
        elif "content-length" in headers:
            body = self._take(int(headers["content-length"]))
        else:
            while self._more():
                pass
            body, self.data = self.data, b""
        return Response(status, headers, body)

    def is_closed(self, end=10):
        """Return whether the other side closes the connection within `end` seconds."""
        self.sock.settimeout(end * PATIENCE)
        try:
            while self._more():
                pass
            return True
        except TimeoutError:
            return False


def request_bytes(method, target, body=None, headers=None, close=True):
    if isinstance(target, str):
        target = target.encode("latin-1")
    lines = [method.encode() + b" " + target + b" HTTP/1.1"]
    for name, value in {"Host": "127.0.0.1", **(headers or {})}.items():
        lines.append(("%s: %s" % (name, value)).encode("latin-1"))
    if body is not None:
        lines.append(b"Content-Length: %d" % len(body))
    if close:
        lines.append(b"Connection: close")
    return b"\r\n".join(lines) + b"\r\n\r\n" + (body or b"")


def http(port, method, target, body=None, headers=None, timeout=30, tls=None):
    """Send one request on a new connection, and return the response."""
    if isinstance(body, str):
        body = body.encode()
    with Conn(port, timeout, tls=tls) as c:
        try:
            c.send(request_bytes(method, target, body, headers))
        except ConnectionError:
            pass  # an early response may have arrived nevertheless
        return c.response(head=method == "HEAD")


class KeepAlive:
    """A connection to a node for many requests."""

    def __init__(self, node):
        self.conn = node.conn()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.conn.close()

    def request(self, method, target, body=None, headers=None):
        if isinstance(body, str):
            body = body.encode()
        self.conn.send(request_bytes(method, target, body, headers, close=False))
        return self.conn.response(head=method == "HEAD")

    def get(self, key):
        return self.request("GET", key)

    def put(self, key, value):
        return self.request("PUT", key, value)

    def _pipelined(self, requests):
        """Send requests in groups of 100, and return their responses."""
        requests, responses = iter(requests), []
        while part := list(itertools.islice(requests, 100)):
            self.conn.send(b"".join(request_bytes(*r, close=False) for r in part))
            responses += [self.conn.response() for _ in part]
        return responses

    def get_many(self, keys):
        return self._pipelined(("GET", key) for key in keys)

    def put_many(self, items):
        """Write pairs of key and value. Returns the number of 204 responses."""
        return sum(r.status == 204 for r in self._pipelined(("PUT", *item) for item in items))
