"""Greedy clients: thousands of sockets in one loop.

A client counts the statuses of its answers, and discards their content. The node may let it
wait, refuse its requests or end its connection."""

import math
import re
import select
import socket
import ssl
import struct
import time
from collections import Counter, deque
from collections.abc import Iterable, Iterator
from dataclasses import dataclass

from tests.faults.greedy import wire
from tests.faults.greedy.calls import Call
from tests.lib.python.settings import PATIENCE

# How a client reads. A "windowless" client of HTTP/2 reads its socket, but never enlarges the
# windows of its streams, like a gRPC library whose caller has stopped reading.
PACES = ["fast", "slow", "never", "windowless"]

CHUNK = 256 << 10
TLS_RECORD = 16384
WOULD_BLOCK = (BlockingIOError, ssl.SSLWantReadError, ssl.SSLWantWriteError)
SLOW_BYTES, SLOW_PAUSE_S = 4096, 0.25
FAST_BYTES = 60 << 20  # fast readers of one behaviour stop reading after this amount

# A behaviour takes its next step when its clients have made no progress for this time. The
# clients stay connected. On a slow machine, more of their work therefore overlaps.
QUIET_S = 0.25 * PATIENCE
WRITE_QUIET_S = 2 * PATIENCE

Steps = Iterator[None]  # a generator that yields while it waits for the loop


def trusting_context() -> ssl.SSLContext:
    """Return a context that checks no certificate, which saves time with thousands of clients."""
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname = False
    context.verify_mode = ssl.CERT_NONE
    return context


class Loop:
    def __init__(self, tls: ssl.SSLContext | None) -> None:
        self.tls = tls
        self.poll = select.epoll()
        self.clients: dict[int, Client] = {}
        self.slow_due = 0.0

    def turn(self) -> None:
        for fd, events in self.poll.poll(0.01, 256):
            self.clients[fd].on_ready(events)
        if time.monotonic() > self.slow_due:
            for client in [c for c in self.clients.values() if c.pace == "slow"]:
                if not client.handshake_events:
                    client.read(SLOW_BYTES)
            self.slow_due = time.monotonic() + SLOW_PAUSE_S

    def disconnect(self) -> None:
        for client in list(self.clients.values()):
            client.close()

    def close(self) -> None:
        self.disconnect()
        self.poll.close()


class Crowd:
    """The clients of one behaviour."""

    def __init__(self, loop: Loop) -> None:
        self.loop = loop
        self.outcomes: Counter[str] = Counter()
        self.n_sent = self.n_received = 0  # bytes
        self.progress_at = 0.0
        # With the large segments of loopback, the kernel buffers megabytes for each connection.
        # Thousands of clients would use up the buffers of the whole machine, so by default ours
        # have the segments of Ethernet and small buffers.
        self.has_small_buffers = True

    def connect(self, port: int, api: str, pace: str) -> Client:
        kind = Http2Client if api in ("http2", "grpc") else Http1Client
        return kind(self, port, api, pace)

    def n_successes(self) -> int:
        return sum(self.outcomes[status] for status in ("200", "204", "grpc 0"))

    def is_quiet(self, seconds: float) -> bool:
        return time.monotonic() - self.progress_at > seconds

    def settle(self, most_s: float = math.inf) -> Steps:
        """Wait until the clients make no more progress, or for `most_s`."""
        self.progress_at = began = time.monotonic()
        while not self.is_quiet(QUIET_S) and time.monotonic() - began < most_s:
            yield

    def write(self, port: int, api: str, calls: Iterable[Call], depth: int, quiet_s: float = WRITE_QUIET_S) -> Steps:
        """Send calls, with at most `depth` unanswered ones. Give up if the node lets the client
        wait for `quiet_s`."""
        # A node executes the POST requests of a connection one at a time, which would take long.
        n = min(depth, 100) if api == "gateway" else 1
        lanes = [self.connect(port, api, "writer") for _ in range(n)]
        todo = iter(calls)
        call = next(todo, None)
        self.progress_at = time.monotonic()
        while (call or any(c.n_waiting for c in lanes)) and not self.is_quiet(quiet_s):
            for i in range(n):
                if call and lanes[i].is_closed:
                    lanes[i] = self.connect(port, api, "writer")
                while call and lanes[i].n_waiting < depth // n:
                    lanes[i].request(call)
                    call = next(todo, None)
            yield
        for client in lanes:
            if not client.n_waiting and not client.is_closed:
                client.close()


class Client:
    """A connection. `pace` is one of PACES, or "writer", which reads without a limit."""

    def __init__(self, crowd: Crowd, port: int, api: str, pace: str) -> None:
        self.crowd, self.api, self.pace = crowd, api, pace
        self.out: deque[memoryview] = deque()
        self.n_waiting = 0  # requests without a complete answer
        self.is_closed = False
        self.events = 0
        self.sock = socket.socket()
        self.sock.setblocking(False)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        # Close with a reset, which leaves no port in TIME_WAIT.
        self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
        if pace != "writer" and crowd.has_small_buffers:
            self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_MAXSEG, 1400)
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_RCVBUF, 16384)
            self.sock.setsockopt(socket.SOL_SOCKET, socket.SO_SNDBUF, 32768)
        self.handshake_events = 0  # what the handshake of TLS waits for
        if crowd.loop.tls:
            self.sock = crowd.loop.tls.wrap_socket(self.sock, do_handshake_on_connect=False)
            self.handshake_events = select.EPOLLOUT
        self.sock.connect_ex(("127.0.0.1", port))
        crowd.loop.clients[self.sock.fileno()] = self
        crowd.loop.poll.register(self.sock, 0)
        self.begin()
        self.update_events()

    def begin(self) -> None:
        raise NotImplementedError

    def request(self, call: Call, withheld: int = 0) -> None:
        """Queue a request. Its last `withheld` bytes are never sent."""
        raise NotImplementedError

    def on_input(self, data: bytes) -> None:
        raise NotImplementedError

    def on_output_sent(self) -> None:
        pass

    def reads_at_once(self) -> bool:
        return self.pace == "writer" or self.pace == "fast" and self.crowd.n_received < FAST_BYTES

    def update_events(self) -> None:
        events = select.EPOLLIN * self.reads_at_once() | select.EPOLLOUT * bool(self.out)
        events = self.handshake_events or events
        if events != self.events and not self.is_closed:
            self.events = events
            self.crowd.loop.poll.modify(self.sock, events)

    def send(self, data: bytes | memoryview) -> None:
        self.out.append(memoryview(data))
        self.update_events()

    def shake_hands(self) -> None:
        assert isinstance(self.sock, ssl.SSLSocket)
        self.crowd.progress_at = time.monotonic()
        try:
            self.sock.do_handshake()
            self.handshake_events = 0
        except ssl.SSLWantReadError:
            self.handshake_events = select.EPOLLIN
        except OSError:
            self.on_ended()
        self.update_events()

    def on_ready(self, events: int) -> None:
        if self.handshake_events:
            self.shake_hands()
            return
        if events & ~select.EPOLLOUT and self.read(CHUNK):
            self.crowd.progress_at = time.monotonic()
        if events & select.EPOLLOUT and not self.is_closed:
            self.write()
        self.update_events()

    def read(self, size: int) -> bool:
        """Return whether any bytes have arrived."""
        try:
            data = self.sock.recv(size)
        except WOULD_BLOCK:
            return False
        except OSError:
            data = b""
        if data:
            self.crowd.n_received += len(data)
            self.on_input(data)
        else:
            self.on_ended()
        return bool(data)

    def send_some(self) -> int:
        if not self.crowd.loop.tls:
            return self.sock.sendmsg([self.out[i] for i in range(min(len(self.out), 512))])
        record = bytearray()
        for part in self.out:
            record += part[: TLS_RECORD - len(record)]
            if len(record) == TLS_RECORD:
                break
        return self.sock.send(record)

    def write(self) -> None:
        try:
            n = self.send_some()
        except WOULD_BLOCK:
            return
        except OSError:
            self.on_ended()
            return
        self.crowd.n_sent += n
        self.crowd.progress_at = time.monotonic()
        while self.out and n >= len(self.out[0]):
            n -= len(self.out.popleft())
        if self.out:
            self.out[0] = self.out[0][n:]
        else:
            self.on_output_sent()

    def on_ended(self) -> None:
        self.crowd.outcomes["ended"] += 1
        self.close()

    def close(self) -> None:
        del self.crowd.loop.clients[self.sock.fileno()]
        self.sock.close()
        self.is_closed = True
        self.n_waiting = 0


class Http1Client(Client):
    """A client of the APIs "http", "gateway" and "websocket"."""

    LENGTH = re.compile(rb"\ncontent-length: *(\d+)", re.IGNORECASE)

    def begin(self) -> None:
        self.unread = b""  # an incomplete head, or size of a chunk
        self.n_skipped = 0  # bytes of a body or chunk that have yet to arrive
        self.is_chunked = False
        self.messages = b""  # sent when the node has accepted the WebSocket

    def request(self, call: Call, withheld: int = 0) -> None:
        self.n_waiting += 1
        if self.api == "websocket":
            data, self.messages = call.websocket
        else:
            data = call.http if self.api == "http" else call.gateway
        self.send(memoryview(data)[: len(data) - withheld])

    def reads_at_once(self) -> bool:
        return bool(self.messages) or super().reads_at_once()

    def on_input(self, data: bytes) -> None:
        data, at = self.unread + data, 0
        while at < len(data):
            if self.n_skipped:
                n = min(self.n_skipped, len(data) - at)
                self.n_skipped -= n
                at += n
            else:
                mark = b"\r\n" if self.is_chunked else b"\r\n\r\n"
                end = data.find(mark, at)
                if end < 0:
                    break
                (self.on_chunk if self.is_chunked else self.on_head)(data[at:end])
                at = end + len(mark)
            if not self.n_skipped and not self.is_chunked:
                self.n_waiting -= 1
        self.unread = data[at:]

    def on_head(self, head: bytes) -> None:
        status = head[9:12].decode()
        self.crowd.outcomes[status] += 1
        self.n_waiting += status == "100"  # the real answer follows
        length = self.LENGTH.search(head)
        self.is_chunked = b"chunked" in head
        if length:
            self.n_skipped = int(length[1])
        elif status not in ("100", "204", "304") and not self.is_chunked:
            self.n_skipped = 1 << 62  # the answer ends with the connection
        if status == "101":
            self.send(self.messages)
        self.messages = b""

    def on_chunk(self, size: bytes) -> None:
        self.n_skipped = int(size, 16) + 2
        self.is_chunked = self.n_skipped > 2


@dataclass
class Body:
    """The unsent part of a request over HTTP/2."""

    stream: int
    data: memoryview
    last_flags: int
    credit: int = 0  # window of the stream, minus the initial window
    is_queued: bool = True


class Http2Client(Client):
    """A client of the APIs "http2" and "grpc". It obeys flow control."""

    def begin(self) -> None:
        self.unread = b""
        self.next_stream = 1
        self.window = self.initial_window = wire.FIRST_WINDOW
        self.bodies: dict[int, Body] = {}
        self.queue: deque[Body] = deque()  # bodies whose streams may have a window
        self.open: set[int] = set()
        self.send(wire.preface(wire.FIRST_WINDOW if self.pace == "windowless" else wire.WINDOW_MAX))

    def reads_at_once(self) -> bool:
        """Even a client that ignores answers needs the frames that let it send its requests."""
        return self.pace == "windowless" or bool(self.bodies) or super().reads_at_once()

    def request(self, call: Call, withheld: int = 0) -> None:
        block, body = call.grpc if self.api == "grpc" else call.http2
        stream, self.next_stream = self.next_stream, self.next_stream + 2
        self.open.add(stream)
        self.n_waiting += 1
        if body:
            stays_open = withheld or self.api == "grpc" and call.is_stream
            self.bodies[stream] = Body(
                stream, memoryview(body)[: len(body) - withheld], 0 if stays_open else wire.END_STREAM
            )
            self.queue.append(self.bodies[stream])
        self.send(wire.frame(wire.HEADERS, wire.END_HEADERS | wire.END_STREAM * (not body), stream, block))

    def on_output_sent(self) -> None:
        """Queue the next frames of the bodies, which take turns."""
        frames, budget = [], CHUNK
        while self.queue and self.window > 0 and budget > 0:
            body = self.queue.popleft()
            n = min(len(body.data), wire.FRAME_MAX, self.window, self.initial_window + body.credit)
            body.is_queued = n > 0 and body.stream in self.bodies
            if not body.is_queued:
                continue
            part, body.data = body.data[:n], body.data[n:]
            frames.append(wire.frame(wire.DATA, 0 if body.data else body.last_flags, body.stream, part))
            body.credit, self.window, budget = body.credit - n, self.window - n, budget - n
            if body.data:
                self.queue.append(body)
            else:
                del self.bodies[body.stream]
        if frames:
            self.send(b"".join(frames))

    def on_input(self, data: bytes) -> None:
        frames, self.unread = wire.split_frames(self.unread + data)
        for kind, flags, stream, payload in frames:
            if kind != wire.DATA:
                self.on_frame(kind, flags, stream, bytes(payload))
            ends = kind == wire.RST_STREAM or kind <= wire.HEADERS and flags & wire.END_STREAM
            if ends and stream in self.open:
                self.open.remove(stream)
                self.bodies.pop(stream, None)
                self.n_waiting -= 1
        if not self.out:
            self.on_output_sent()

    def on_frame(self, kind: int, flags: int, stream: int, payload: bytes) -> None:
        if kind == wire.HEADERS:
            fields = wire.header_fields(payload)
            if "grpc-status" in fields:
                self.crowd.outcomes["grpc " + fields["grpc-status"]] += 1
            elif self.api == "http2":
                self.crowd.outcomes[fields[":status"]] += 1
        elif kind in (wire.RST_STREAM, wire.GOAWAY):
            code = payload[4:8] if kind == wire.GOAWAY else payload
            self.crowd.outcomes[f"reset {int.from_bytes(code, 'big')}"] += 1
        elif kind == wire.WINDOW_UPDATE and stream == 0:
            self.window += int.from_bytes(payload, "big")
        elif kind == wire.WINDOW_UPDATE and stream in self.bodies:
            self.bodies[stream].credit += int.from_bytes(payload, "big")
            self.wake(self.bodies[stream])
        elif kind == wire.SETTINGS and not flags & wire.ACK:
            settings = {name: n for name, n in struct.iter_unpack(">HI", payload)}
            self.initial_window = settings.get(wire.INITIAL_WINDOW_SIZE, self.initial_window)
            self.send(wire.frame(wire.SETTINGS, wire.ACK, 0))
            for body in self.bodies.values():
                self.wake(body)
        elif kind == wire.PING and not flags & wire.ACK:
            self.send(wire.frame(wire.PING, wire.ACK, 0, payload))

    def wake(self, body: Body) -> None:
        if not body.is_queued:
            body.is_queued = True
            self.queue.append(body)
