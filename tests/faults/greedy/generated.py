"""Greedy requests for everything that a client can send (definitions.py).

A *kind* is one method or field of etcd's API, or one header, query parameter or page of the HTTP
API. For a kind, we build requests that contain it, and draw the rest of them at random. All values
are chosen to cost a full store much: keys that exist, the widest range, the oldest revision, the
lease with the most keys, and as many operations as a transaction may have.

Switches, enumerations and nested messages need only their definition. Any other field, and each
header, has a row in a table below. Without one, its requests raise an error."""

import dataclasses
import json
import math
import random
from collections.abc import Callable, Sequence
from dataclasses import dataclass
from typing import Any, TypeVar

from tests.faults.greedy import calls
from tests.faults.greedy.ballast import LEASE, LEASE_TTL, Ballast
from tests.faults.greedy.calls import ETCD, FOLDER, PLAIN, Call
from tests.faults.greedy.definitions import ENUMS, HEADERS, MESSAGES, METHODS, PAGES, PARAMETERS, Field, paths_in
from tests.faults.greedy.wire import UPGRADE, Message, Value

T = TypeVar("T")
Path = tuple[Field, ...]

FUTURE = 1 << 40  # a revision that no store reaches
NO_MEMBER = 1 << 40  # changes of real members are for operators, and would stop the modest client
OPS_MAX = 127  # in a transaction, beside one comparison
HEADER_MAX = 8000  # bytes in the value of a header
LONG = Ballast.LARGE_SIZE  # bytes in a long field
LONG_VALUE = b"x" * LONG
NAME = FOLDER + "name"  # of a user, of a role, and of an election that has a leader
LEADER_KEY = f"{NAME}/{LEASE:x}"


@dataclass
class Store:
    """What the clients know of the store."""

    keys: list[str]
    value: bytes  # as large as the values of these keys
    revision: int
    past: int  # a revision after which some of the keys were overwritten
    leases: range  # these have no keys, unlike LEASE
    leader_revision: int  # at which LEADER_KEY was created


def preparation(leases: range) -> list[Call]:
    """Return the calls that create what requests refer to. They fail where it exists."""
    name: Message = {"1 name": NAME.encode()}
    return [
        *(calls.grant(lease, LEASE_TTL) for lease in [LEASE, *leases]),
        Call("Auth/RoleAdd", name),
        Call("Auth/UserAdd", name | {"3 options": {"1 no_password": True}}),
        Call("Election/Campaign", name | {"2 lease": LEASE}),
    ]


class Draft:
    """Makes the requests of one crowd. They are all alike, but go through the keys in turn."""

    def __init__(self, kind: str, store: Store, seed: str) -> None:
        self.store, self.random = store, random.Random(seed)
        self.picks: dict[str, Any] = {}
        self.n_taken = 0
        self.n_ops = 1  # in each request
        self.path: Path = ()  # from the request to `focus`
        self.focus: Field | None = None  # the field that the kind is about
        self.apis = PLAIN
        self.make = KINDS[kind]

    def call(self) -> Call:
        return self.make(self)

    def pick(self, what: str, options: Sequence[T]) -> T:
        """Draw an option. Later calls about the same thing return the same one."""
        if what not in self.picks:
            self.picks[what] = self.random.choice(options)
        choice: T = self.picks[what]
        return choice

    def number(self) -> int:
        self.n_taken += 1
        return self.n_taken

    def is_large(self) -> bool:
        """Return whether we use the largest values. Only one of them fits into a request."""
        is_wanted = self.focus is not None and self.focus.name == "value"
        return self.n_ops == 1 and self.pick("large", [True] if is_wanted else [False, False, True])

    def key(self) -> str:
        """Return the next of the keys that exist."""
        keys = Ballast.LARGE_KEYS if self.is_large() else self.store.keys
        return keys[self.number() % len(keys)]

    def value(self) -> bytes:
        """Return a value that a full store accepts for our keys, if it fits into the request."""
        return LONG_VALUE if self.is_large() else self.store.value[: LONG // self.n_ops]

    def past(self) -> int:
        """Return an old revision. Since revision 1, the whole store has been written."""
        return self.store.past if self.pick("since", ["lately", "ever"]) == "lately" else 1

    def is_long(self, field: Field) -> bool:
        return field == self.focus and self.pick("long", [False, True])

    def name(self, field: Field) -> str:
        """Return the name that exists, or a new one."""
        name = NAME if self.pick("known name", [False, True, True]) else f"{NAME}{self.number()}"
        return name.ljust(LONG // self.n_ops, "x") if self.is_long(field) else name


# --- fields of etcd's API --------------------------------------------------------


def first_key(d: Draft, field: Field) -> str:
    if d.is_long(field):
        return d.name(field)
    return Ballast.FOLDER if d.picks.get(f"{field.message}.range_end") else d.key()


# The value of a field, by its name or by MESSAGE.NAME.
VALUES: dict[str, Callable[[Draft, Field], int | str | bytes]] = {
    "key": first_key,
    "range_end": lambda d, _: Ballast.FOLDER[:-1] + "0",
    "value": lambda d, _: d.value(),
    "limit": lambda d, _: d.pick("limit", [49999, FUTURE]),  # on both sides of a limit for sorting
    "lease": lambda d, _: LEASE,
    "ID": lambda d, _: LEASE,
    "LeaseGrantRequest.ID": lambda d, _: d.random.getrandbits(62),
    "LeaderKey.key": lambda d, _: LEADER_KEY,
    "LeaderKey.rev": lambda d, _: d.store.leader_revision,
    "TTL": lambda d, _: d.pick("TTL", [1, LEASE_TTL]),
    "watch_id": lambda d, _: d.number(),
    "CompactionRequest.revision": lambda d, _: d.store.revision,
    "Compare.version": lambda d, _: 1,
    "fingerprint": lambda d, _: d.random.randbytes(32),
    "AuthLoginRemoveRequest.file": lambda d, _: d.random.randbytes(6),
    # Each call begins a transaction, which nobody continues.
    "TxnPartRequest.id": lambda d, _: d.random.getrandbits(62) + 1,
    "TxnPartRequest.number": lambda d, _: d.pick("number", [0, 0, 1]),
    "issuer": lambda d, _: "raftexample 00000000",
    "issued": lambda d, _: 1,
    "AuthLoginAddRequest.end": lambda d, _: 2**32,
    # Clients with the same lease would not wait for each other.
    **dict.fromkeys(
        ["LockRequest.lease", "CampaignRequest.lease"], lambda d, _: d.store.leases[d.number() % len(d.store.leases)]
    ),
    # These change what the cluster serves, so we ask only for what it refuses or does not mind.
    "AlarmRequest.action": lambda d, _: ENUMS["AlarmAction"][d.pick("do", ["GET", "DEACTIVATE"])],
    **dict.fromkeys(
        ["MemberRemoveRequest.ID", "MemberUpdateRequest.ID", "memberID", "targetID"], lambda d, _: NO_MEMBER
    ),
    **dict.fromkeys(["revision", "start_revision", "create_revision", "mod_revision"], lambda d, _: d.past()),
    **dict.fromkeys(["min_mod_revision", "min_create_revision"], lambda d, _: 1),
    **dict.fromkeys(["max_mod_revision", "max_create_revision"], lambda d, _: FUTURE),
    **dict.fromkeys(
        ["name", "user", "role", "password", "service", "peerURLs", "DowngradeRequest.version"], Draft.name
    ),
}

# Without these fields, a request would be refused or would do little.
NEEDED = {
    "key",
    "name",
    "user",
    "role",
    "password",
    "perm",
    "leader",
    "ID",
    "TTL",
    "targetID",
    "peerURLs",
    "PutRequest.value",
    "TxnPartRequest.id",
    "LockRequest.lease",
    "CampaignRequest.lease",
    "LeaderKey.lease",
    "LeaderKey.rev",
    "CompactionRequest.revision",
}

# A request must not have both fields of such a pair.
RIVALS = [{"ignore_value", "value"}, {"ignore_lease", "lease"}]

# Selects the branch `failure` of a transaction.
FAILING: Message = {"1 compare": [{"3 key": b"/none", "4 version": 1}]}


def fields_to_set(d: Draft, message: str, path: Path) -> list[Field]:
    """Return the first field of `path`, the needed ones, and a third of the others."""
    chosen = list(path[:1])
    for field in sorted(MESSAGES[message], key=lambda f: f.type != "bool"):  # switches win
        is_excluded = field in chosen or any(
            {field.name, other.name} in RIVALS or field.is_in_oneof and other.is_in_oneof for other in chosen
        )
        is_needed = bool({field.name, str(field)} & NEEDED) or field.is_in_oneof
        if not is_excluded and (is_needed or d.pick(str(field), [False, False, True])):
            chosen.append(field)
    d.picks.update({str(field): True for field in chosen if field.name == "range_end"})
    return chosen


def value_of(d: Draft, field: Field, rest: Path) -> Value:
    if field.type in MESSAGES:
        return message_of(d, field.type, rest)
    if make := VALUES.get(str(field)) or VALUES.get(field.name):
        value = make(d, field)
        return value.encode() if field.type == "bytes" and isinstance(value, str) else value
    if field.type in ENUMS:
        return d.pick(field.name, list(ENUMS[field.type].values()))
    if field.type == "bool":
        return True
    raise KeyError(f"{field} needs a costly value in VALUES of {__file__}")


def message_of(d: Draft, message: str, path: Path) -> Message:
    """Return a message in which `path` is set. Its repeated fields get all the operations."""
    if message == "TxnRequest":
        # A transaction runs only one branch, and its operations must not write the same key.
        fields, extra = list(path[:1]), FAILING if path and path[0].name == "failure" else {}
    else:
        fields, extra = fields_to_set(d, message, path), {}
    result = dict(extra)
    for field in fields:
        rest = path[1:] if (field,) == path[:1] else ()
        result[f"{field.number} {field.name}"] = (
            [value_of(d, field, rest) for _ in range(d.picks.get("repeats", 1))]
            if field.is_repeated
            else value_of(d, field, rest)
        )
    return result


def rpc_call(d: Draft, method: str, paths: Sequence[Path]) -> Call:
    """Return a call of `method` in which one of `paths` is set, or a longer path that begins so."""
    m = METHODS[method]
    if "field" not in d.picks:
        ends = [path for path in paths_in(m.request) if not MESSAGES.get(path[-1].type)]
        d.path = d.random.choice([end for end in ends for start in paths if end[: len(start)] == start] or [()])
        d.focus = d.path[-1] if d.path else None
        d.picks["field"] = ".".join([method, *(field.name for field in d.path)])
        if depth := sum(field.is_repeated for field in d.path):
            # The operations of nested transactions multiply. A key may be written only once.
            most = min(OPS_MAX // depth, int(len(d.store.keys) ** (1 / depth)))
            d.n_ops = d.pick("repeats", [math.ceil(most / 8), most, most]) ** depth
    has_api = {"grpc": not m.is_for_commands, "gateway": m.path, "websocket": m.takes_many}
    d.apis = [api for api in has_api if has_api[api]]
    message = message_of(d, m.request, d.path)
    may_repeat = m.takes_many and not d.picks.get("long")
    return Call(method, message, d.pick("messages", [1, 100]) if may_repeat else 1)


def field_call(d: Draft, field: Field) -> Call:
    """Return a call that sets a field. A put, for example, may also be part of a transaction."""
    ways = WAYS[field]
    method = d.pick("method", list(ways))
    return rpc_call(d, method, ways[method])


def ways_to_fields() -> dict[Field, dict[str, list[Path]]]:
    ways: dict[Field, dict[str, list[Path]]] = {}
    for method in METHODS.values():
        for path in paths_in(method.request):
            ways.setdefault(path[-1], {}).setdefault(method.name, []).append(path)
    return ways


WAYS = ways_to_fields()


# --- headers of the HTTP API -----------------------------------------------------


def with_header(call: Call, name: str, value: object) -> Call:
    others = {other: text for other, text in call.fields.items() if other.lower() != name}
    return dataclasses.replace(call, fields=others | {name: str(value)})


# The requests to which we add a header.
FORMS: dict[str, Callable[[Draft], Call]] = {
    "get": lambda d: calls.get(d.key()),
    "put": lambda d: calls.put(d.key(), d.value()),
    "delete": lambda d: Call(method="DELETE", path=d.key()),
    "list": lambda d: calls.get(Ballast.FOLDER),
    "search": lambda d: with_header(calls.get(Ballast.FOLDER), "x-search", "*"),
    "watch": lambda d: calls.watch(Ballast.FOLDER),
    "changes": lambda d: calls.changes(Ballast.FOLDER, d.past()),
    "undo": lambda d: calls.undo(Ballast.FOLDER, d.past()),
    "undo-some": lambda d: Call(
        method="POST",
        path=Ballast.FOLDER,
        body=b"",
        fields={"x-since": str(d.past()), "x-until": str(d.store.revision)},
    ),
    "undo-key": lambda d: Call(method="POST", path=d.key(), body=b""),
    "folder": lambda d: calls.delete(Ballast.FOLDER),
    "member": lambda d: Call(method="DELETE", path=f"/{NO_MEMBER}"),
    "page": lambda d: Call(path=d.pick("page", PAGES)),
    "rpc": lambda d: calls.put(d.key(), d.value()),
    "websocket": lambda d: calls.watch(Ballast.FOLDER, True, d.past()),
}
FORM_APIS = {"rpc": ETCD, "websocket": ["websocket"]}


def long_text(_: Draft) -> str:
    return "x" * HEADER_MAX


# For each header, the forms that it is for, and its value.
HEADER_VALUES: dict[str, tuple[str, Callable[[Draft], object]]] = {
    "accept": ("list page", lambda d: d.pick("type", ["application/x-ndjson", "text/event-stream", "text/html"])),
    "cache-control": ("watch", lambda d: "no-cache"),
    "connection": ("get put list", lambda d: "close"),
    "content-length": ("put", lambda d: len(d.value())),
    "expect": ("put", lambda d: "100-continue"),
    "grpc-encoding": ("rpc", lambda d: "identity"),
    "grpc-timeout": ("rpc", lambda d: d.pick("timeout", ["20m", "99H"])),
    "if-match": ("get put delete", lambda d: "*"),
    "if-none-match": ("get put delete", lambda d: f'"{FUTURE}"'),
    "last-event-id": ("watch", Draft.past),
    "prefer": ("put", lambda d: "respond-async"),
    "transfer-encoding": ("put", lambda d: "chunked"),
    "x-after": ("list search", lambda d: Ballast.FOLDER),
    "x-consistency": ("get list", lambda d: "local"),
    "x-delimiter": ("list", lambda d: d.pick("delimiter", "/:")),
    "x-dry-run": ("undo undo-some folder", lambda d: "true"),
    "x-force": ("member", lambda d: "true"),
    "x-limit": ("list search changes", lambda d: 1000000),
    "x-longer-names": ("undo undo-some", lambda d: "true"),
    "x-member": ("member", lambda d: "true"),
    "x-prefix": ("list watch changes undo folder", lambda d: json.dumps({"key": Ballast.FOLDER})),
    "x-recursive": ("folder", lambda d: "true"),
    "x-revision": ("get list undo folder", lambda d: d.store.past),
    "x-search": ("list", lambda d: " ".join(["*a*l*"] * 40)),
    "x-since": ("changes undo-some", Draft.past),
    "x-sizes": ("search", lambda d: "true"),
    "x-ttl": ("put", lambda d: d.pick("ttl", ["0s", "1s", "1h"])),
    "x-undo-by": ("undo-some", lambda d: "-"),
    "x-undo-key-to": ("undo-key", Draft.past),
    "x-undo-to": ("undo", Draft.past),
    "x-until": ("changes undo-some", lambda d: d.store.revision),
    "x-position": ("list watch", lambda d: "0-0"),
    "x-versions": ("get", lambda d: 100),
    **dict.fromkeys(["hasleader", "grpc-metadata-hasleader"], ("rpc", lambda d: "true")),
    **{
        name.lower(): ("websocket", lambda d, value=value: value)
        for name, value in UPGRADE.items()
        if name != "Connection"
    },
    # The value of these selects no work, so a node can only spend memory on keeping it.
    "sec-websocket-protocol": ("websocket", long_text),
    **dict.fromkeys(["authorization", "token"], ("rpc put watch", long_text)),
    **dict.fromkeys(
        [
            "accept-encoding",
            "accept-language",
            "access-control-request-method",
            "content-range",
            "content-type",
            "host",
            "origin",
            "sec-fetch-dest",
            "sec-fetch-mode",
            "sec-fetch-site",
            "user-agent",
            "x-etcd-cluster-id",
            "x-peerurls",
        ],
        ("put list watch", long_text),
    ),
}

ONLY_HTTP1 = {"connection", "host", "transfer-encoding"}

# A request with each query parameter.
TARGETS = {
    "cluster": Call(path="/?cluster", fields={"Accept": "text/html"}),
    "exclude": Call(path="/readyz?" + "&".join(["exclude=NOSPACE"] * 400)),
    "ordered": Call(path="/readyz?ordered"),
    "serializable": Call(path="/health?serializable=true"),
    "verbose": Call(path="/readyz?verbose"),
    "vote": Call(method="POST", path=f"/{NO_MEMBER}?vote=false", body=b"no URL"),
}


def header_call(d: Draft, name: str) -> Call:
    if name not in HEADER_VALUES:
        raise KeyError(f"{name} needs a costly value in HEADER_VALUES of {__file__}")
    forms, value = HEADER_VALUES[name]
    form = d.pick("form", forms.split())
    d.apis = ["http"] if name in ONLY_HTTP1 else FORM_APIS.get(form, PLAIN)
    call = FORMS[form](d)
    if form in FORM_APIS:
        return dataclasses.replace(call, metadata={name: str(value(d))})
    return with_header(call, name, value(d))


KINDS: dict[str, Callable[[Draft], Call]] = {
    **{name: lambda d, name=name: rpc_call(d, name, [()]) for name in METHODS},
    **{str(field): lambda d, field=field: field_call(d, field) for field in WAYS},
    **{name: lambda d, name=name: header_call(d, name) for name in [*HEADERS, *HEADER_VALUES]},
    **{f"?{name}": lambda d, name=name: TARGETS[name] for name in PARAMETERS},
    **{page: lambda d, page=page: Call(path=page) for page in PAGES},
}
