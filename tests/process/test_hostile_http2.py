"""Clients that break or abuse HTTP/2: other clients are served, and memory stays
bounded.

The frames are built by hand, because no client library sends such frames."""

import struct

import pytest

from tests.lib.python.cluster import Cluster
from tests.lib.python.http2_frames import (
    CONTINUATION,
    DATA,
    END_HEADERS,
    END_STREAM,
    HEADERS,
    PING,
    PREFACE,
    RST_STREAM,
    SETTINGS,
    WINDOW_UPDATE,
    field,
    frame,
)
from tests.lib.python.raw_http import Conn, KeepAlive
from tests.lib.python.serving import MiB, Serving

pytestmark = pytest.mark.slow


CALL = b"".join(
    field(n, v)
    for n, v in (
        (":method", "POST"),
        (":scheme", "http"),
        (":path", "/etcdserverpb.KV/Range"),
        ("content-type", "application/grpc"),
        ("te", "trailers"),
    )
)
REFUSED = b"".join(field(n, v) for n, v in ((":method", "BREW"), (":scheme", "http"), (":path", "/pot")))
# A request for all keys: key and range_end are one zero byte each.
EVERYTHING = b"\0" + struct.pack(">I", 6) + b"\x0a\x01\0\x12\x01\0"


def call(stream, message=EVERYTHING):
    return frame(HEADERS, CALL, END_HEADERS, stream) + frame(DATA, message, END_STREAM, stream)


class HostileHttp2(Serving):
    def send(self, node, parts, settings=b""):
        """Send without reading, until the node stops reading or closes the
        connection."""
        conn = Conn(node.port)
        self.addCleanup(conn.close)
        conn.sock.settimeout(1)
        try:
            conn.sock.sendall(PREFACE + frame(SETTINGS, settings))
            for part in parts:
                conn.sock.sendall(part)
        except TimeoutError, ConnectionError:
            pass
        return conn

    def fill(self, node, n_keys, size):
        """Write keys, and note the memory of the node afterwards."""
        with KeepAlive(node) as k:
            self.assertEqual(k.put_many(("/k%d" % i, b"x" * size) for i in range(n_keys)), n_keys)
        self.note_memory(node)

    def test_floods(self):
        floods = {
            "pings": (frame(PING, b"12345678") * 1000 for _ in range(300)),
            "settings": (frame(SETTINGS) * 1000 for _ in range(300)),
            "calls that are reset at once": (
                b"".join(
                    call(n) + frame(RST_STREAM, b"\0\0\0\x08", stream=n) for n in range(1 + 2000 * i, 2000 * (i + 1), 2)
                )
                for i in range(100)
            ),
            "heads without an end": (
                frame(HEADERS, CALL, 0, 1) if i == 0 else frame(CONTINUATION, field("x", "y" * 100) * 100, 0, 1)
                for i in range(2000)
            ),
            "bodies without an end": (
                frame(HEADERS, CALL, END_HEADERS, 2 * i + 1) + frame(DATA, b"\0\0\x10\0\0" + bytes(16000), 0, 2 * i + 1)
                for i in range(3000)
            ),
        }
        with Cluster(1) as c:
            self.check_serves(c)
            self.note_memory(c[1])
            for name, parts in floods.items():
                with self.subTest(name):
                    self.send(c[1], parts)
                    self.check_serves(c)
                    self.limit_memory(c[1], 48 * MiB)

    def test_refused_requests_without_an_end(self):
        """The client reads the responses to refused requests, but never ends the
        request bodies."""
        with Cluster(1) as c, Conn(c[1].port) as conn:
            self.check_serves(c)
            self.note_memory(c[1])
            conn.send(PREFACE + frame(SETTINGS) + frame(WINDOW_UPDATE, struct.pack(">I", 1 << 30)))
            for first in range(1, 200000, 2000):
                conn.send(
                    b"".join(
                        frame(HEADERS, REFUSED, END_HEADERS, n) + frame(DATA, bytes(100), 0, n)
                        for n in range(first, first + 2000, 2)
                    )
                )
                conn.send(frame(PING, b"%08d" % first))
                while b"%08d" % first not in conn.data:
                    conn.data = conn.data[-8:] + conn.sock.recv(65536)
            self.check_serves(c)
            self.limit_memory(c[1], 16 * MiB)

    def test_key_that_is_too_long(self):
        with Cluster(1) as c:
            put = b"".join(field(n, v) for n, v in ((":method", "PUT"), (":scheme", "http")))
            # A literal whose length does not fit into one byte (RFC 7541, 5.1).
            path = b"\0\x05:path" + b"\x7f" + bytes([(9000 - 127) % 128 + 128, (9000 - 127) // 128])
            with Conn(c[1].port) as conn:
                conn.send(
                    PREFACE + frame(SETTINGS) + frame(HEADERS, put + path + b"/" * 9000, END_HEADERS | END_STREAM, 1)
                )
                while b"the start line is too long" not in conn.data:
                    self.assertTrue(conn._more())
            self.check_serves(c)

    def test_data_behind_resets(self):
        """Responses to DATA frames after a reset wait behind a list that the client
        does not read."""
        with Cluster(1) as c:
            self.fill(c[1], 16, 1000000)
            most = struct.pack(">I", (1 << 31) - 1 - 65535)
            self.send(
                c[1],
                (
                    frame(WINDOW_UPDATE, most) + call(1) + frame(HEADERS, CALL, END_HEADERS, 3)
                    if i == 0
                    else (frame(RST_STREAM, b"\0\0\0\x08", stream=3) + frame(DATA, b"x", 0, 3)) * 1000
                    for i in range(2000)
                ),
                struct.pack(">H", 4) + most,
            )
            self.check_serves(c)
            self.limit_memory(c[1], 48 * MiB)

    def test_answers_that_nobody_takes(self):
        """The client uses windows of one byte, and requests responses of 8 MB each."""
        with Cluster(1) as c:
            self.fill(c[1], 1000, 8000)
            window = struct.pack(">HI", 4, 1)
            for _ in range(4):
                self.send(c[1], (call(2 * i + 1) for i in range(500)), window)
            self.check_serves(c)
            self.limit_memory(c[1], 160 * MiB)
