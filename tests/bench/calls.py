"""Clients of both APIs that send many requests at once, and fail if one is refused.

Each client adds the kinds of its requests to a set, so that a benchmark can tell which kinds
(kinds.py) no row has measured."""

import itertools
import socket
import struct

from tests.faults.greedy import wire
from tests.lib.python.raw_http import Conn, request_bytes
from tests.lib.python.settings import PATIENCE

AT_ONCE = 100  # requests that a client sends before it reads their answers
TIMEOUT_S = 120

SERVICES = {"Lock": "v3lockpb", "Election": "v3electionpb", "Health": "grpc.health.v1"}


def batches(items, size=AT_ONCE):
    items = iter(items)
    while batch := list(itertools.islice(items, size)):
        yield batch


def end_of(prefix):
    """Return the end of the range of all keys that begin with a prefix."""
    return prefix[:-1] + bytes([prefix[-1] + 1])


def encode(message):
    """Encode a protobuf message, which is a dict from the numbers of fields to their values. A
    list is a repeated field. Bytes are a message that is already encoded."""
    if isinstance(message, bytes):
        return message
    out = []
    for number, value in message.items():
        for item in value if isinstance(value, list) else (value,):
            if isinstance(item, int):
                out += [wire.varint(number << 3), wire.varint(item)]
            else:
                data = encode(item)
                out += [wire.varint(number << 3 | 2), wire.varint(len(data)), data]
    return b"".join(out)


class Call:
    """A call of gRPC. `status` is None until it has ended."""

    def __init__(self, method, number, window):
        self.method, self.number, self.window = method, number, window
        self.answers = []
        self.rest = bytearray()
        self.status = self.text = None

    def receive(self, data):
        self.rest += data
        at = 0
        while at + 5 <= len(self.rest):
            end = at + 5 + struct.unpack_from(">I", self.rest, at + 1)[0]
            if end > len(self.rest):
                break
            self.answers.append(wire.Decoded(bytes(self.rest[at + 5 : end])))
            at = end
        del self.rest[:at]

    def expect(self, status="0"):
        assert self.status == status, f"{self.method}: status {self.status}, {self.text}"


class Grpc:
    """One connection to etcd's API. With the context `tls`, it is encrypted."""

    def __init__(self, port, token, kinds, tls=None):
        self.token, self.kinds = token, kinds
        self.sock = socket.create_connection(("127.0.0.1", port), TIMEOUT_S * PATIENCE)
        self.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        if tls is not None:
            tls.set_alpn_protocols(["h2"])
            self.sock = tls.wrap_socket(self.sock, server_hostname="127.0.0.1")
        self.out = [wire.preface(wire.WINDOW_MAX)]
        self.rest = b""
        self.calls = {}
        self.heads = {}
        self.numbers = itertools.count(1, 2)
        self.window = wire.FIRST_WINDOW
        self.stream_window = None
        self.wait(lambda: self.stream_window)

    def close(self):
        self.sock.close()

    def flush(self):
        self.sock.sendall(b"".join(self.out))
        self.out = []

    def take_frame(self, kind, flags, number, payload):
        call = self.calls.get(number)
        if kind == wire.DATA and call:
            call.receive(payload)
        elif kind == wire.HEADERS and call and flags & wire.END_STREAM:
            fields = wire.header_fields(bytes(payload))
            call.status, call.text = fields["grpc-status"], fields.get("grpc-message")
            del self.calls[number]
        elif kind == wire.WINDOW_UPDATE and (call or number == 0):
            (call or self).window += int.from_bytes(payload, "big")
        elif kind == wire.SETTINGS and not flags & wire.ACK:
            settings = dict(struct.iter_unpack(">HI", payload))
            self.stream_window = settings.get(wire.INITIAL_WINDOW_SIZE, wire.FIRST_WINDOW)
            self.out.append(wire.frame(wire.SETTINGS, wire.ACK, 0))
        elif kind == wire.PING and not flags & wire.ACK:
            self.out.append(wire.frame(wire.PING, wire.ACK, 0, payload))
        else:
            assert kind != wire.GOAWAY and not (kind == wire.RST_STREAM and call), bytes(payload)

    def wait(self, condition):
        """Send what is queued, and read until the condition is true."""
        while not condition():
            self.flush()
            data = self.sock.recv(1 << 20)
            assert data, "the node has closed the connection"
            frames, self.rest = wire.split_frames(self.rest + data)
            for frame in frames:
                self.take_frame(*frame)

    def wait_answers(self, call, n):
        self.wait(lambda: len(call.answers) >= n or call.status)
        assert len(call.answers) >= n, f"{call.method}: status {call.status}, {call.text}"

    def begin(self, method, token=None):
        """Begin a call of a method such as "KV/Put"."""
        token = token or self.token
        if (method, token) not in self.heads:
            package = SERVICES.get(method.split("/")[0], "etcdserverpb")
            fields = {"content-type": "application/grpc", "te": "trailers"}
            self.heads[method, token] = wire.header_block(
                "POST", f"/{package}.{method}", fields | ({"token": token} if token else {})
            )
        call = Call(method, next(self.numbers), self.stream_window)
        self.calls[call.number] = call
        self.out.append(wire.frame(wire.HEADERS, wire.END_HEADERS, call.number, self.heads[method, token]))
        return call

    def send(self, call, messages, is_last=False):
        self.kinds.add(call.method.split("/")[1])
        data = b"".join(struct.pack(">BI", 0, len(m)) + m for m in map(encode, messages))
        while data:
            self.wait(lambda: min(self.window, call.window) > 0 or call.status)
            if call.status:
                return
            size = min(self.window, call.window, wire.FRAME_MAX, len(data))
            flags = wire.END_STREAM if is_last and size == len(data) else 0
            self.out.append(wire.frame(wire.DATA, flags, call.number, data[:size]))
            self.window -= size
            call.window -= size
            data = data[size:]

    def start(self, method, message, token=None):
        """Begin a call that has a single request."""
        call = self.begin(method, token)
        self.send(call, [message], is_last=True)
        return call

    def finish(self, calls, status="0"):
        """Wait for the end of calls, and return all their answers."""
        for call in calls:
            self.wait(lambda call=call: call.status)
            call.expect(status)
        return [answer for call in calls for answer in call.answers]

    def many(self, method, messages, status="0", at_once=AT_ONCE):
        return [
            answer
            for batch in batches(messages, at_once)
            for answer in self.finish([self.start(method, m) for m in batch], status)
        ]

    def one(self, method, message):
        return self.many(method, [message])[0]

    def stream(self, call, messages):
        """Send requests that have one answer each, and return the answers."""
        first = len(call.answers)
        for batch in batches(messages):
            n = len(call.answers) + len(batch)
            self.send(call, batch)
            self.wait_answers(call, n)
        return call.answers[first:]


class Http:
    """One connection to our HTTP API. With the context `tls`, it is encrypted."""

    def __init__(self, port, token, kinds, tls=None):
        self.conn, self.kinds = Conn(port, TIMEOUT_S, tls=tls), kinds
        self.login = {"Authorization": "Bearer " + token} if token else {}

    def close(self):
        self.conn.close()

    def send(self, method, requests):
        """Send requests, each of which is a path and a dict of headers."""
        data = []
        for path, headers in requests:
            headers = self.login | headers
            self.kinds.update([method, *headers])
            data.append(request_bytes(method, path, b"value" if method == "PUT" else None, headers, close=False))
        self.conn.send(b"".join(data))

    def many(self, method, requests, status=200):
        answers = []
        for batch in batches(requests):
            self.send(method, batch)
            for path, _ in batch:
                answers.append(self.conn.response(head=method == "HEAD"))
                assert answers[-1].status == status, f"{method} {path}: {answers[-1]}"
        return answers

    def one(self, method, path, headers, status=200):
        return self.many(method, [(path, headers)], status)[0]

    def read_events(self, text, n=1):
        """Read the stream of a watch until `text` has come n more times."""
        while n > 0:
            *found, self.conn.data = self.conn.data.split(text, n)
            n -= len(found)
            if n > 0:
                assert not self.conn.data.startswith((b"HTTP/1.1 4", b"HTTP/1.1 5")), self.conn.data
                data = self.conn.sock.recv(1 << 20)
                assert data, "the node has ended the watch"
                self.conn.data += data
