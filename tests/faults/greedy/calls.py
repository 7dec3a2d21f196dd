"""What clients request, in the form of each API."""

import functools
from dataclasses import dataclass, field

from tests.faults.greedy import wire
from tests.faults.greedy.definitions import METHODS
from tests.faults.greedy.wire import Message
from tests.lib.python.raw_http import request_bytes

# "http2" is the HTTP API over HTTP/2. "gateway" is etcd's API in JSON.
PLAIN = ["http", "http2"]
ETCD = ["grpc", "gateway"]
ALL = PLAIN + ETCD

KB, MB = 1000, 1000000
FOLDER = "/greedy/"  # has all keys of greedy clients


@dataclass
class Call:
    """A request. Each encoding is made once, however many clients send it."""

    # In etcd's API:
    rpc: str = ""
    message: Message = field(default_factory=dict)
    n_messages: int = 1  # how often a stream repeats the message
    metadata: dict[str, str] = field(default_factory=dict)

    # In the HTTP API:
    method: str = "GET"
    path: str = ""
    fields: dict[str, str] = field(default_factory=dict)
    body: bytes | None = None

    @property
    def is_stream(self) -> bool:
        return METHODS[self.rpc].takes_many

    @functools.cached_property
    def http(self) -> bytes:
        # request_bytes adds the length, and a Host unless we have one.
        fields = {name.title(): text for name, text in self.fields.items()}
        fields.pop("Content-Length", None)
        if self.body and fields.get("Transfer-Encoding") == "chunked":
            head = request_bytes(self.method, self.path, None, fields, close=False)
            return b"%s%x\r\n%s\r\n0\r\n\r\n" % (head, len(self.body), self.body)
        return bytes(request_bytes(self.method, self.path, self.body, fields, close=False))

    @functools.cached_property
    def http2(self) -> tuple[bytes, bytes]:
        length = {} if self.body is None else {"content-length": str(len(self.body))}
        return wire.header_block(self.method, self.path, self.fields | length), self.body or b""

    @functools.cached_property
    def grpc(self) -> tuple[bytes, bytes]:
        fields = {"content-type": "application/grpc", "te": "trailers"} | self.metadata
        return (
            wire.header_block("POST", f"/{METHODS[self.rpc].package}.{self.rpc}", fields),
            wire.to_grpc(self.message) * self.n_messages,
        )

    @functools.cached_property
    def gateway(self) -> bytes:
        # A node takes a client without a User-Agent for one of its own commands.
        method = METHODS[self.rpc]
        agent = {} if method.is_for_commands else {"user-agent": "greedy"}
        return bytes(
            request_bytes(
                "POST",
                "/v3/" + method.path,
                wire.to_json(self.message) * self.n_messages,
                agent | self.metadata,
                close=False,
            )
        )

    @functools.cached_property
    def websocket(self) -> tuple[bytes, bytes]:
        fields = {name.lower(): text for name, text in wire.UPGRADE.items()} | self.metadata
        return (
            request_bytes("GET", "/v3/" + METHODS[self.rpc].path, None, fields, close=False),
            wire.websocket_text(wire.to_json(self.message)) * self.n_messages,
        )


def keys(path: str) -> Message:
    """Return the fields for one key, or for all keys of a folder if `path` ends with a slash."""
    if path.endswith("/"):
        return {"1 key": path.encode(), "2 range_end": path[:-1].encode() + b"0"}
    return {"1 key": path.encode()}


def get(path: str, by_value: bool = False) -> Call:
    """Read a key or a folder. With `by_value`, etcd's API sorts the keys by their values."""
    order: Message = {"5 sort_order": 2, "6 sort_target": 4} if by_value else {}
    return Call(
        "KV/Range",
        {**keys(path), **order},
        path=path,
        fields={"Accept": "application/x-ndjson"} if path.endswith("/") else {},
    )


def count(folder: str) -> Call:
    return Call("KV/Range", keys(folder) | {"9 count_only": True})


def names(folder: str) -> Call:
    return Call("KV/Range", keys(folder) | {"8 keys_only": True})


def put(key: str, value: bytes, previous: bool = False, lease: int = 0) -> Call:
    """Only etcd's API has `previous` and `lease`."""
    return Call(
        "KV/Put",
        keys(key) | {"2 value": value, "3 lease": lease, "4 prev_kv": previous},
        method="PUT",
        path=key,
        body=value,
    )


def padded_read(size: int) -> Call:
    """Return a request of about `size` bytes that costs nothing but its upload. In the HTTP API,
    it is a call of the gateway."""
    message = keys("x" * size)
    return Call("KV/Range", message, method="POST", path="/v3/kv/range", body=wire.to_json(message))


def put_expiring(key: str, lease: int, ttl: int) -> Call:
    """Write a key with the lease `lease`. In the HTTP API, it gets a lease of its own."""
    return Call("KV/Put", keys(key) | {"3 lease": lease}, method="PUT", path=key, fields={"X-TTL": f"{ttl}s"}, body=b"")


def delete(folder: str, previous: bool = False) -> Call:
    return Call(
        "KV/DeleteRange",
        keys(folder) | {"3 prev_kv": previous},
        method="DELETE",
        path=folder,
        fields={"X-Recursive": "true"},
    )


def transaction(calls: list[Call]) -> Call:
    names = {"KV/Range": "1 request_range", "KV/Put": "2 request_put"}
    return Call("KV/Txn", {"2 success": [{names[c.rpc]: c.message} for c in calls]})


def watch(path: str, previous: bool = False, after: int = 0, count: int = 1) -> Call:
    """Watch the changes after the revision `after`, or from now on if it is 0. A stream of etcd's
    API creates `count` watches."""
    create = keys(path) | {"3 start_revision": after and after + 1, "6 prev_kv": previous}
    resume = {"Last-Event-ID": str(after)} if after else {}
    return Call(
        "Watch/Watch", {"1 create_request": create}, count, path=path, fields={"Accept": "text/event-stream"} | resume
    )


def changes(path: str, after: int) -> Call:
    return Call(path=path, fields={"X-Since": str(after)})


def undo(folder: str, revision: int) -> Call:
    return Call(method="POST", path=folder, fields={"X-Undo-To": str(revision)}, body=b"")


def lock(name: str, lease: int) -> Call:
    return Call("Lock/Lock", {"1 name": name.encode(), "2 lease": lease})


def unlock(key: bytes) -> Call:
    return Call("Lock/Unlock", {"1 key": key})


def grant(lease: int, ttl: int) -> Call:
    return Call("Lease/LeaseGrant", {"1 TTL": ttl, "2 ID": lease})


def keep_alive(lease: int, count: int = 1) -> Call:
    return Call("Lease/LeaseKeepAlive", {"1 ID": lease}, count)


def backup() -> Call:
    return Call("Maintenance/Snapshot")
