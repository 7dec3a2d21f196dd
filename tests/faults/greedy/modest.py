"""The modest client, which must get the right answer to every request.

It has the same address as the greedy clients, adds no key but that of a lock, and repeats no
request."""

import json
import select
import socket
import threading
import time
from collections import defaultdict
from collections.abc import Iterator
from contextlib import closing, contextmanager
from typing import Any

from tests.faults.greedy import calls, wire
from tests.faults.greedy.calls import Call
from tests.lib.python.cluster import Node
from tests.lib.python.raw_http import Closed

# Longest wait for an answer. It is shorter than the 30 s after which a node ends a stalled
# client, so an answer that has to wait for this counts as missing.
ANSWER_S = 20
LEASE_TTL = 3600
LOCKS_BYTES = 2000  # what the keys of all modest clients' locks count as data


class Wrong(Exception):
    """An answer is missing or wrong."""


def expect(got: object, wanted: object) -> None:
    if got != wanted:
        raise Wrong(f"got {got!r:.300}, not {wanted!r:.100}")


def status_of(node: Node) -> dict[str, Any]:
    status = node.status()
    if status is None:
        raise Wrong(f"member {node.id} does not serve /status")
    return dict(status)


class Http:
    """A connection of HTTP/1.1."""

    def __init__(self, node: Node) -> None:
        self.node = node
        self.conn = node.conn(ANSWER_S)

    def close(self) -> None:
        self.conn.close()

    def ask(self, call: Call, status: int) -> bytes:
        poll = select.poll()
        poll.register(self.conn.sock, select.POLLIN)
        if poll.poll(0):  # a node may close an idle connection
            self.close()
            self.conn = self.node.conn(ANSWER_S)
        self.conn.send(call.http)
        response = self.conn.response()
        if response.status != status:
            raise Wrong(f"got {response}")
        return bytes(response.body)


class EventStream:
    """A watch of the HTTP API. HTTP/1.0 has no chunks, so the stream consists of plain lines."""

    def __init__(self, node: Node, key: str) -> None:
        self.sock = node.conn(ANSWER_S).sock
        self.sock.sendall(calls.watch(key).http.replace(b"HTTP/1.1", b"HTTP/1.0"))
        self.lines = self.sock.makefile("rb")
        expect(self.lines.readline()[9:12], b"200")

    def close(self) -> None:
        self.lines.close()
        self.sock.close()

    def next(self) -> tuple[str, bytes]:
        """Return the name of the next event, and its value."""
        name = ""
        for line in self.lines:
            if line.startswith(b"event: "):
                name = line[7:].decode().strip()
            elif line.startswith(b"data: "):
                return name, json.loads(line[6:]).get("value", "").encode()
        raise Wrong("the event stream has ended")


class Grpc:
    """A connection of gRPC. Its requests are too small to use up a window."""

    def __init__(self, node: Node) -> None:
        self.sock = node.conn(ANSWER_S).sock
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        self.sock.sendall(wire.preface(wire.WINDOW_MAX))
        self.next_stream = 1
        self.unread = b""
        self.data: defaultdict[int, bytes] = defaultdict(bytes)
        self.ends: dict[int, str] = {}  # how each stream has ended

    def close(self) -> None:
        self.sock.close()

    def begin(self, call: Call) -> int:
        stream, self.next_stream = self.next_stream, self.next_stream + 2
        block, body = call.grpc
        flags = 0 if call.is_stream else wire.END_STREAM
        self.sock.sendall(
            wire.frame(wire.HEADERS, wire.END_HEADERS, stream, block) + wire.frame(wire.DATA, flags, stream, body)
        )
        return stream

    def send(self, stream: int, call: Call) -> None:
        self.sock.sendall(wire.frame(wire.DATA, 0, stream, call.grpc[1]))

    def read(self) -> None:
        data = self.sock.recv(65536)
        if not data:
            raise Wrong("the connection has ended")
        frames, self.unread = wire.split_frames(self.unread + data)
        for kind, flags, stream, payload in frames:
            if kind == wire.DATA:
                self.data[stream] += payload
            elif kind == wire.HEADERS and flags & wire.END_STREAM:
                fields = wire.header_fields(bytes(payload))
                self.ends[stream] = f"status {fields.get('grpc-status')} {fields.get('grpc-message', '')}".strip()
            elif kind == wire.RST_STREAM:
                self.ends.setdefault(stream, f"reset {int.from_bytes(payload, 'big')}")
            elif kind == wire.GOAWAY:
                raise Wrong(f"got GOAWAY {bytes(payload[4:])!r}")
            elif kind in (wire.SETTINGS, wire.PING) and not flags & wire.ACK:
                echo = payload if kind == wire.PING else b""
                self.sock.sendall(wire.frame(kind, wire.ACK, 0, echo))

    def next(self, stream: int) -> wire.Decoded:
        """Return the next message of a stream."""
        while len(self.data[stream]) < (end := 5 + int.from_bytes(self.data[stream][1:5], "big")):
            if stream in self.ends:
                raise Wrong("got " + self.ends[stream])
            self.read()
        message, self.data[stream] = self.data[stream][5:end], self.data[stream][end:]
        return wire.Decoded(message)

    def ask(self, call: Call) -> wire.Decoded:
        stream = self.begin(call)
        answer = self.next(stream)
        while stream not in self.ends:
            self.read()
        expect(self.ends.pop(stream), "status 0")
        return answer

    def get(self, key: str) -> list[bytes]:
        return [kv.strings[5][0] for kv in self.ask(calls.get(key)).messages(2)]

    def watch(self, key: str) -> int:
        stream = self.begin(calls.watch(key))
        answer = self.next(stream)
        expect({"created": answer.numbers.get(3), "refusal": answer.strings.get(6)}, {"created": 1, "refusal": None})
        return stream


class Modest(threading.Thread):
    """Uses one member in rounds, until it is stopped or an answer is wrong."""

    def __init__(self, node: Node, lease: int, pause_s: float) -> None:
        super().__init__(daemon=True)
        self.node, self.lease, self.pause_s = node, lease, pause_s
        self.member = member = node.id
        self.key = f"/modest/{member}"
        self.value = b"%08d" % 0
        self.n_rounds = 0
        self.slowest = (0.0, "")  # seconds and name of a step; only for the report
        self.fault = ""
        self.halt = threading.Event()
        self.http, self.grpc = Http(node), Grpc(node)
        self.http.ask(calls.put(self.key, self.value), 204)
        self.grpc.ask(calls.grant(lease, LEASE_TTL))
        self.events = EventStream(node, self.key)
        expect([self.events.next(), self.events.next()], [("put", self.value), ("synced", b"")])
        self.watch = self.grpc.watch(self.key)
        self.keepalives = self.grpc.begin(calls.keep_alive(lease))
        self.grpc.next(self.keepalives)
        self.round()

    @contextmanager
    def step(self, name: str) -> Iterator[None]:
        began = time.monotonic()
        try:
            yield
        except (Wrong, Closed, OSError) as e:
            raise Wrong(f"{name}: {e if isinstance(e, Wrong) else repr(e)}") from e
        self.slowest = max(self.slowest, (time.monotonic() - began, name))

    def next_value(self) -> Call:
        self.value = b"%08d" % (int(self.value) + 1)
        return calls.put(self.key, self.value)

    def check_watches(self) -> None:
        with self.step("event stream"):
            expect(self.events.next(), ("put", self.value))
        with self.step("gRPC Watch"):
            answer = self.grpc.next(self.watch)
            expect(
                {
                    "values": [e.messages(2)[0].strings[5][0] for e in answer.messages(11)],
                    "canceled": answer.numbers.get(4),
                },
                {"values": [self.value], "canceled": None},
            )

    def is_data_at_limit(self) -> bool:
        status = status_of(self.node)
        return bool(
            status["warning"].startswith("no room: the keys")
            or status["data_bytes"] + LOCKS_BYTES > status["data_limit"]
        )

    def take_lock(self) -> None:
        """Compete with the other modest clients for a lock. A lock is a new key, so the limit of
        the data may refuse it, but a lack of memory may not."""
        was_at_limit = self.is_data_at_limit()
        try:
            held = self.grpc.ask(calls.lock("/modest/lock", self.lease))
        except Wrong as e:
            if "space exceeded" in str(e) and (was_at_limit or self.is_data_at_limit()):
                return
            raise
        self.grpc.ask(calls.unlock(held.strings[2][0]))

    def round(self) -> None:
        with self.step("PUT"):
            self.http.ask(self.next_value(), 204)
        with self.step("gRPC Range"):
            expect(self.grpc.get(self.key), [self.value])
        self.check_watches()
        with self.step("gRPC Put"):
            self.grpc.ask(self.next_value())
        with self.step("GET"):
            expect(self.http.ask(calls.get(self.key), 200), self.value)
        self.check_watches()
        with self.step("gRPC LeaseKeepAlive"):
            self.grpc.send(self.keepalives, calls.keep_alive(self.lease))
            expect(self.grpc.next(self.keepalives).numbers, {2: self.lease, 3: LEASE_TTL})
        with self.step("gRPC Lock"):
            self.take_lock()
        with self.step("/health on a new connection"), closing(Http(self.node)) as http:
            http.ask(Call(path="/health"), 200)
        if self.n_rounds % 2:
            with self.step("new event stream"), closing(EventStream(self.node, self.key)) as events:
                expect(events.next(), ("put", self.value))
        else:
            with self.step("gRPC on a new connection"), closing(Grpc(self.node)) as grpc:
                expect(grpc.get(self.key), [self.value])
                grpc.watch(self.key)
        self.n_rounds += 1

    def run(self) -> None:
        try:
            while not self.halt.wait(self.pause_s):
                self.round()
        except Exception as e:  # an answer that cannot be decoded is a fault, too
            self.fault = f"the modest client of member {self.member}: {e if isinstance(e, Wrong) else repr(e)}"
        finally:
            self.http.close()
            self.grpc.close()
            self.events.close()
