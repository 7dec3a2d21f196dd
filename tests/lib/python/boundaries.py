"""Read the streaming responses of etcd's API in the pieces in which the server sends them.

Some real clients parse each HTTP chunk or WebSocket frame separately, so each piece must be a
whole response. Most libraries join the pieces before a test can see them. Our readers do not,
and fail if a piece is not a whole response. They also work against etcd itself.
"""

import base64
import collections
import json
import socket
import struct

from tests.faults.greedy import wire
from tests.lib.python.raw_http import http
from tests.lib.python.settings import PATIENCE

# A server needs this flag for the scenes below.
FLAGS = ["--max-txn-ops=10000"]

# Nearly the largest value that fits into etcd's default limit for a request.
VALUE_MAX = 1572864 - 256

# What we compare of a watch response.
Shape = collections.namedtuple("Shape", "events is_fragment")


def call(port, path, message):
    """Make a call at the JSON gateway, and return the response."""
    r = http(port, "POST", "/v3/" + path, wire.to_json(message), timeout=60 * PATIENCE)
    assert r.status == 200, r
    return json.loads(r.body)


class Stream:
    """A connection with one call. `next` returns the next response."""

    def __init__(self, port):
        self.sock = socket.create_connection(("127.0.0.1", port), 60 * PATIENCE)
        self.file = self.sock.makefile("rb")

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.file.close()
        self.sock.close()

    def read(self, n):
        data = self.file.read(n)
        assert len(data) == n, "the stream has ended"
        return data

    def begin(self, method, path, fields, body=b""):
        """Send a request of HTTP/1.1, and skip the head of the response."""
        lines = [
            f"{method} /v3/{path} HTTP/1.1",
            "Host: 127.0.0.1",
            "User-Agent: test",
            *(f"{name}: {value}" for name, value in fields.items()),
        ]
        self.sock.sendall("\r\n".join(lines + ["", ""]).encode() + body)
        status = self.file.readline()
        assert status.split()[1] in (b"200", b"101"), status
        while self.file.readline().strip():
            pass

    def next(self):
        return json.loads(self.next_piece())["result"]

    def next_shape(self):
        r = self.next()
        return Shape(len(r.get("events", [])), r.get("fragment", False))


class Chunks(Stream):
    """The JSON gateway over HTTP/1.1."""

    def __init__(self, port, path, request):
        super().__init__(port)
        body = wire.to_json(request)
        self.begin("POST", path, {"Content-Length": len(body)}, body)

    def next_piece(self):
        """etcd sends the newline after a large response as a chunk of its own. We skip it."""
        while True:
            data = self.read(int(self.file.readline(), 16))
            assert data and self.read(2) == b"\r\n"
            if data != b"\n":
                return data


class Frames(Stream):
    """The JSON gateway over a WebSocket."""

    def __init__(self, port, path, request):
        super().__init__(port)
        self.begin("GET", path, wire.UPGRADE)
        self.sock.sendall(wire.websocket_text(wire.to_json(request)))

    def next_piece(self):
        first, n = self.read(2)
        assert first == 0x81, f"the frame is not a whole text: {first:#x}"
        if n >= 126:
            n = int.from_bytes(self.read(2 if n == 126 else 8), "big")
        return self.read(n)


class Http2(Stream):
    """A call over HTTP/2. Its frames hold at most 16 KiB, so no client can rely on them."""

    def __init__(self, port, path, fields, body):
        super().__init__(port)
        self.data = bytearray()
        self.sock.sendall(
            wire.preface(wire.WINDOW_MAX)
            + wire.frame(wire.HEADERS, wire.END_HEADERS, 1, wire.header_block("POST", path, fields))
            + wire.frame(wire.DATA, wire.END_STREAM, 1, body)
        )

    def read_frame(self):
        """Add the next frame to self.data if it has data."""
        first, flags, _ = wire.FRAME_HEAD.unpack(self.read(wire.FRAME_HEAD.size))
        kind, payload = first & 255, self.read(first >> 8)
        assert kind not in (wire.RST_STREAM, wire.GOAWAY), payload
        if kind == wire.DATA:
            self.data += payload
        elif kind == wire.SETTINGS and not flags & wire.ACK:
            self.sock.sendall(wire.frame(wire.SETTINGS, wire.ACK, 0))

    def take(self, n):
        while len(self.data) < n:
            self.read_frame()
        taken = bytes(self.data[:n])
        del self.data[:n]
        return taken


class Lines(Http2):
    """The JSON gateway over HTTP/2. etcd offers this only with TLS."""

    def __init__(self, port, path, request):
        super().__init__(port, "/v3/" + path, {"User-Agent": "test"}, wire.to_json(request))

    def next_piece(self):
        searched = 0
        while (end := self.data.find(b"\n", searched)) < 0:
            searched = len(self.data)
            self.read_frame()
        return self.take(end + 1)


class Messages(Http2):
    """gRPC."""

    METHODS = {"watch": "/etcdserverpb.Watch/Watch"}

    def __init__(self, port, path, request):
        super().__init__(
            port, self.METHODS[path], {"content-type": "application/grpc", "te": "trailers"}, wire.to_grpc(request)
        )

    def next(self):
        return wire.Decoded(self.take(struct.unpack(">xI", self.take(5))[0]))

    def next_shape(self):
        r = self.next()
        return Shape(len(r.strings.get(11, [])), bool(r.numbers.get(7)))


# --- watches ---------------------------------------------------------------------


def folder(name):
    return {"1 key": name + b"/", "2 range_end": name + b"0"}


def watch(route, port, name, fragment=False, start=0):
    """Watch a folder with previous values, and return the stream once the watcher exists."""
    stream = route(
        port,
        "watch",
        {"1 create_request": folder(name) | {"3 start_revision": start, "6 prev_kv": True, "8 fragment": fragment}},
    )
    assert stream.next_shape() == Shape(0, False)
    return stream


def read_shapes(stream, n_events):
    """Return the shapes of the responses that contain the next events."""
    shapes = []
    while sum(s.events for s in shapes) < n_events:
        shapes.append(stream.next_shape())
    return shapes


def put(port, key, size):
    """Write a value of `size` bytes, and return the revision."""
    return int(call(port, "kv/put", {"1 key": key, "2 value": b"v" * size})["header"]["revision"])


def put_many(port, name, n, size):
    call(
        port,
        "kv/txn",
        {"2 success": [{"2 request_put": {"1 key": b"%s/%05d" % (name, i), "2 value": b"v" * size}} for i in range(n)]},
    )


def delete(port, name):
    call(port, "kv/deleterange", folder(name))


# A scene writes to a folder. After each revision, it yields the number of events.


def values_up_to_the_limit(port, name):
    """The last event has two values of the largest size."""
    for size in (0, 1, 2000, 4097, 49152, 65536, 262145, 1 << 20, VALUE_MAX, VALUE_MAX):
        put(port, name + b"/k", size)
        yield 1


def revisions_of_10000_events(port, name):
    for _ in range(2):
        put_many(port, name, 10000, 20)
        yield 10000
    delete(port, name)
    yield 10000


def deletion_of_several_mb(port, name):
    """Small values, which a node copies, alternate with large ones, which it lends."""
    for i in range(12):
        put(port, b"%s/%02d" % (name, i), 900000 if i % 2 else 30000)
        yield 1
    delete(port, name)
    yield 12


def play(scene, port, routes):
    """Watch a scene on all routes at once. Returns the shapes of the responses, by the route
    and by whether the watcher accepts fragments."""
    name = scene.__name__.encode()
    streams = {(route, fragment): watch(route, port, name, fragment) for route in routes for fragment in (False, True)}
    shapes = {key: [] for key in streams}
    try:
        for n_events in scene(port, name):
            for key, stream in streams.items():
                shapes[key] += read_shapes(stream, n_events)
    finally:
        for stream in streams.values():
            stream.__exit__()
    return shapes


# --- other streams ---------------------------------------------------------------


def observed_sizes(port, sizes):
    """Proclaim values of these sizes in an election. Returns the sizes that an observer gets."""
    lease = int(call(port, "lease/grant", {"1 TTL": 600})["ID"])
    leader = call(port, "election/campaign", {"1 name": b"office", "2 lease": lease})["leader"]
    leader = {
        "1 name": b"office",
        "2 key": base64.b64decode(leader["key"]),
        "3 rev": int(leader["rev"]),
        "4 lease": lease,
    }
    seen = []
    with Chunks(port, "election/observe", {"1 name": b"office"}) as stream:
        stream.next()
        for size in sizes:
            call(port, "election/proclaim", {"1 leader": leader, "2 value": b"v" * size})
            seen.append(len(base64.b64decode(stream.next()["kv"]["value"])))
    return seen


def blob_sizes(port):
    """Return the size of each blob of a snapshot, up to the checksum."""
    sizes = []
    with Chunks(port, "maintenance/snapshot", {}) as stream:
        while not sizes or sizes[-1] != 32:
            sizes.append(len(base64.b64decode(stream.next()["blob"])))
    return sizes
