"""Clients for each interface of a node. All of them keep AT_ONCE requests in flight, so that their
costs can be compared.

GrpcApi, Gateway and WebSocket have the same functions, so that one row serves all three. They take
the messages of wire.py, whose fields have a number and a name."""

import base64
import json
import socket
import struct
from http.client import HTTPSConnection

from tests.bench.calls import TIMEOUT_S, batches
from tests.bench.kinds import gateway_paths
from tests.faults.greedy import wire
from tests.lib.python.raw_http import Conn, request_bytes

AT_ONCE = 32

PATHS = gateway_paths()


def path_of(stage, method):
    """Return the gateway's path for a method such as "KV/Put", and note that we send this kind."""
    kind = method.split("/")[1]
    stage.kinds.add(kind)
    return PATHS[kind].encode()


class Http:
    """A node runs the requests of one connection mostly one after the other, so each request in
    flight has a connection of its own."""

    def __init__(self, stage, user="app", n_connections=AT_ONCE):
        self.stage, self.tls = stage, stage.tls(user)
        self.port = stage.cluster.gateway_ports()[stage.leader]
        self.conns = [self.connect() for _ in range(n_connections)]

    def connect(self):
        conn = self.stage.closing(Conn(self.port, TIMEOUT_S, tls=self.tls))
        conn.sock.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
        return conn

    def many(self, method, requests, status=200):
        """Send requests, each of which is a path, a dict of headers and a body."""
        answers = []
        for batch in batches(requests, len(self.conns)):
            pairs = list(zip(self.conns[: len(batch)], batch, strict=True))
            for conn, (path, headers, body) in pairs:
                self.stage.kinds.update([method, *headers])
                conn.send(request_bytes(method, path, body, headers, close=False))
            for conn, (path, _, _) in pairs:
                answers.append(conn.response(head=method == "HEAD"))
                assert answers[-1].status == status, f"{method} {path}: {answers[-1]}"
        return answers

    def open(self, method, path, headers, body=None):
        """Send a request whose response is long or endless, and return that response as a file."""
        self.stage.kinds.update([method, *headers])
        conn = self.stage.closing(HTTPSConnection("127.0.0.1", self.port, timeout=TIMEOUT_S, context=self.tls))
        conn.request(method, path.decode(), body, headers)
        response = conn.getresponse()
        assert response.status == 200, f"{method} {path}: {response.status} {response.read()}"
        return response


class GrpcAnswer:
    def __init__(self, decoded):
        self.decoded = decoded

    def number(self, field):
        return self.decoded.numbers.get(int(field.split()[0]), 0)

    def strings(self, field):
        return self.decoded.strings.get(int(field.split()[0]), [])

    def bytes(self, field):
        return b"".join(self.strings(field))

    def count(self, field):
        return len(self.strings(field))

    def part(self, field):
        return GrpcAnswer(wire.Decoded(self.bytes(field)))


class JsonAnswer:
    def __init__(self, fields):
        self.fields = fields

    def number(self, field):
        return int(self.fields.get(field.split()[1], 0))

    def bytes(self, field):
        return base64.b64decode(self.fields.get(field.split()[1], ""))

    def count(self, field):
        return len(self.fields.get(field.split()[1], []))

    def part(self, field):
        return JsonAnswer(self.fields[field.split()[1]])


class GrpcApi:
    name = "grpc"

    def __init__(self, stage, user="app"):
        self.conn = stage.connect(user)

    def many(self, method, messages):
        """Make a call for each message, and return the answers."""
        return [*map(GrpcAnswer, self.conn.many(method, map(wire.to_protobuf, messages), at_once=AT_ONCE))]

    def long(self, method, message):
        """Make a call whose answer is long."""
        return self.many(method, [message])[0]

    def stream(self, method, messages):
        """Send all messages in one call, and yield its answers."""
        call = self.conn.begin(method)
        self.conn.send(call, map(wire.to_protobuf, messages), is_last=method not in WebSocket.METHODS)
        while True:
            self.conn.wait(lambda: call.answers or call.status)
            if not call.answers:
                return call.expect()
            answers, call.answers = call.answers, []
            yield from map(GrpcAnswer, answers)


class Gateway:
    name = "gateway"

    def __init__(self, stage, user="app"):
        self.stage, self.http = stage, Http(stage, user)

    def many(self, method, messages):
        path = path_of(self.stage, method)
        answers = self.http.many(
            "POST", ((path, {"Content-Type": "application/json"}, wire.to_json(message)) for message in messages)
        )
        return [JsonAnswer(json.loads(answer.body)) for answer in answers]

    def long(self, method, message):
        return JsonAnswer(json.load(self.http.open("POST", path_of(self.stage, method), {}, wire.to_json(message))))

    def stream(self, method, messages):
        for line in self.http.open("POST", path_of(self.stage, method), {}, b"\n".join(map(wire.to_json, messages))):
            yield JsonAnswer(json.loads(line)["result"])


class WebSocket:
    name = "websocket"
    METHODS = ("Watch/Watch", "Lease/LeaseKeepAlive")

    def __init__(self, stage, user="app"):
        self.stage = stage
        self.sock = Http(stage, user, 1).conns[0].sock

    def stream(self, method, messages):
        self.sock.sendall(request_bytes("GET", path_of(self.stage, method), None, wire.UPGRADE, close=False))
        with self.sock.makefile("rb", 1 << 16) as f:
            status = f.readline()
            assert status.startswith(b"HTTP/1.1 101"), status
            while f.readline().strip():
                pass
            for message in messages:
                self.sock.sendall(wire.websocket_text(wire.to_json(message)))
            while True:
                length = f.read(2)[1]
                if length >= 126:
                    size = struct.Struct(">H" if length == 126 else ">Q")
                    length = size.unpack(f.read(size.size))[0]
                yield JsonAnswer(json.loads(f.read(length))["result"])
