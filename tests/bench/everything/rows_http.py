"""Rows for our HTTP API, and for the requests of the web pages."""

import json
import resource

from tests.bench.everything.interfaces import Http
from tests.bench.everything.moving import ANSWERED, STORED
from tests.bench.everything.row import row
from tests.bench.everything.rows_cluster import new_peer_url
from tests.bench.everything.rows_etcd import ALL_KEYS, FEW, numbers
from tests.bench.everything.rows_keys import KEY, delete_half
from tests.bench.everything.stores import KEYS, WORK
from tests.faults.greedy import wire
from tests.lib.python.raw_http import http

LIST = {"Accept": "application/x-ndjson"}
WATCH = {"Accept": "text/event-stream"}
LOCAL = {"X-Consistency": "local"}


def client(stage, user="app"):
    stage.main()
    return Http(stage, user)


# --- single keys -------------------------------------------------------------------


def put_keys(stage, headers, status=204):
    c, store, n = client(stage), stage.store, len(numbers(stage))
    with stage.measured(n, n * store.item_bytes, STORED):
        c.many("PUT", ((store.key(i, WORK), headers, store.value(i)) for i in range(n)), status)
    stage.cluster.wait(lambda: stage.count(WORK) == n, "all keys")


@row("http: put", "large random", writes=True, sends="PUT")
def put(stage):
    put_keys(stage, {})


@row("http: put if missing", "large", writes=True, sends="If-None-Match")
def put_if_missing(stage):
    put_keys(stage, {"If-None-Match": "*"})


@row("http: put with a TTL", "large", writes=True, sends="X-TTL")
def put_with_ttl(stage):
    put_keys(stage, {"X-TTL": "1h"})


@row("http: put without waiting", "large", writes=True, sends="Prefer")
def put_without_waiting(stage):
    put_keys(stage, {"Prefer": "respond-async"}, 202)


def get_keys(c, stage, method, headers):
    store, n = stage.store, len(numbers(stage))
    with stage.measured(n, n * store.item_bytes if method == "GET" else 0, ANSWERED):
        answers = c.many(method, ((store.key(i), headers, None) for i in range(n)))
    assert answers[-1].body == (store.value(n - 1) if method == "GET" else b"")


@row("http: get", "large random", sends="GET")
def get(stage):
    get_keys(client(stage), stage, "GET", {})


@row("http: head, local and with a condition", "large", sends="X-Consistency If-Match")
def head(stage):
    get_keys(client(stage), stage, "HEAD", LOCAL | {"If-Match": "*"})


@row("http: get at a revision", "large", sends="X-Revision")
def get_old(stage):
    get_keys(client(stage), stage, "GET", {"X-Revision": stage.revision()})


@row("http: delete", "large", writes=True, sends="DELETE")
def delete(stage):
    c, n = client(stage), len(numbers(stage))
    stage.fill(WORK, n)
    with stage.measured(n):
        c.many("DELETE", ((stage.store.key(i, WORK), {}, None) for i in range(n)), 204)
    assert stage.count(WORK) == 0


@row("http: get on a new connection")
def connect(stage):
    c = client(stage)
    with stage.measured(FEW):
        for _ in range(FEW):
            assert http(c.port, "GET", stage.store.key(0), tls=c.tls).status == 200


@row("http: get with a password", sends="Authorization")
def get_with_password(stage):
    c = client(stage, "root")
    stage.root.one("Auth/UserAdd", {1: b"reader", 2: b"password"})
    stage.root.one("Auth/UserGrantRole", {1: b"reader", 2: b"root"})
    request = (stage.store.key(0), {"Authorization": "Basic " + wire.base64_of(b"reader:password").decode()}, None)
    c.many("GET", [request])
    with stage.measured(len(numbers(stage))):
        c.many("GET", [request] * len(numbers(stage)))
    stage.root.one("Auth/UserDelete", {1: b"reader"})


@row("http: first large put after a buffer was cut")
def put_after_cut(stage):
    """A node with little memory and many connections shrinks their receive buffers
    (src/net/rcvbuf.h). If the kernel then drops packets, that shows in the elapsed time."""
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    # The stacks of threads count as data, so we make them small.
    limits = ["prlimit", "--data=%d" % (128 << 20), "--stack=%d" % (1 << 20)]
    stage.own_cluster(n_nodes=1, has_fixed_ids=True, launcher=limits)
    stage.put(KEY, b"")
    c = Http(stage, n_connections=0)
    conns = []
    for _ in range(300):
        c.conns = [c.connect()]
        c.many("GET", [(KEY, {}, None)])
        conns += c.conns
    with stage.measured(10):
        for conn in conns[:10]:
            c.conns = [conn]
            c.many("PUT", [(KEY, {}, bytes(64000))], 204)


# --- many keys ---------------------------------------------------------------------


def read_lines(stage, c, method, path, headers, n, moves=0, way=ANSWERED):
    with stage.measured(1, moves, way):
        lines = c.open(method, path, headers).read()
    assert lines.count(b"\n") == n, lines[-1000:]


@row("http: list", "large random")
def list_keys(stage):
    read_lines(stage, client(stage), "GET", KEYS, LIST, stage.store.n, stage.store.bytes)


@row("http: list in pages of 100", "large", sends="X-Limit X-After")
def list_pages(stage):
    c, store = client(stage), stage.store
    firsts = range(0, store.n - 100, 100)
    with stage.measured(len(firsts), 100 * len(firsts) * store.item_bytes, ANSWERED):
        pages = c.many("GET", ((KEYS, LIST | {"X-Limit": 100, "X-After": store.key(i).decode()}, None) for i in firsts))
    assert all(page.body.count(b"\n") == 100 for page in pages)


@row("http: changes", "large random", sends="X-Since X-Until")
def changes(stage):
    read_lines(
        stage,
        client(stage),
        "GET",
        KEYS,
        {"X-Since": 1, "X-Until": stage.revision(), "X-Position": "0-0"},
        stage.store.n,
        stage.store.bytes,
    )


def watch(stage, headers):
    c, n = client(stage), 0
    with stage.measured(1, stage.store.bytes, ANSWERED):
        events, end = c.open("GET", KEYS, WATCH | headers), b""
        while b"event: synced" not in end:
            piece = events.read1(1 << 20)
            assert piece, "the watch has ended"
            n, end = n + len(piece), end[-20:] + piece
    assert n > stage.store.bytes


@row("http: watch of all keys", "large random")
def watch_keys(stage):
    watch(stage, {})


@row("http: watch of past changes", "large", sends="Last-Event-ID")
def watch_changes(stage):
    watch(stage, {"Last-Event-ID": 1})


@row("http: watch of past changes, with positions", "large", sends="X-Position")
def watch_positions(stage):
    watch(stage, {"Last-Event-ID": 1, "X-Position": "0-0"})


@row("http: preview and delete a folder", "large", writes=True, sends="X-Recursive X-Dry-Run")
def delete_folder(stage):
    c, n = client(stage), stage.store.n // 4
    stage.fill(WORK, n)
    with stage.measured():
        for headers in ({"X-Dry-Run": "true"}, {}):
            c.open("DELETE", WORK, {"X-Recursive": "true"} | headers).read()
    assert stage.count(WORK) == 0


@row("http: undo of deletions", "large random", writes=True, sends="POST X-Undo-To X-Longer-Names")
def undo(stage):
    c, before = client(stage), stage.revision()
    read_lines(
        stage,
        c,
        "POST",
        KEYS,
        {"X-Undo-To": before, "X-Longer-Names": "true"},
        stage.store.n // 2,
        delete_half(stage),
        STORED,
    )


@row("http: undo by an author", "large", writes=True, sends="X-Undo-By")
def undo_by(stage):
    c, before, n = client(stage), stage.revision(), stage.store.n // 10
    stage.fill(WORK, n)
    read_lines(stage, c, "POST", WORK, {"X-Since": before, "X-Undo-By": "root"}, n)


@row("http: undo of one key", "large", writes=True, sends="X-Undo-Key-To")
def undo_keys(stage):
    c, before = client(stage), stage.revision()
    stage.fill(WORK, FEW)
    with stage.measured(FEW):
        c.many("POST", ((stage.store.key(i, WORK), {"X-Undo-Key-To": before}, None) for i in range(FEW)))
    assert stage.count(WORK) == 0


@row("http: add and remove a member", sends="X-Force X-Member")
def change_members(stage):
    stage.own_cluster(has_fixed_ids=True)
    c = Http(stage, "root", 1)
    with stage.measured(2):
        c.many("POST", [(b"/4?vote=false", {"X-Force": "true"}, new_peer_url().encode())], 204)
        c.many("DELETE", [(b"/4", {"X-Member": "true"}, None)], 204)


# --- built-in pages, and what the web pages ask ------------------------------------


def page_row(name, path, headers, expect, body=None, n=FEW, stores="large", **options):
    """Add a row that repeats one request of an administrator. Its answer must contain `expect`."""

    @row(name, stores, sends=" ".join(headers), **options)
    def repeat(stage):
        stage.main()
        c = Http(stage, "root", 1)
        with stage.measured(n):
            answers = c.many("POST" if body else "GET", [(path, headers, body and wire.to_json(body))] * n)
        assert expect in answers[-1].body, answers[-1]


IN_KEYS = {"X-Prefix": json.dumps({"key": KEYS.decode()})}
NAMES = ALL_KEYS | {"7 serializable": True, "8 keys_only": True, "3 limit": 500}
COUNT = {"1 request_range": ALL_KEYS | {"7 serializable": True, "9 count_only": True}}

page_row("http: /health", b"/health", {}, b"true")
page_row("http: /readyz", b"/readyz", {}, b"ok")
page_row("http: /version", b"/version", {}, b"etcdserver")
page_row("http: /debug/vars", b"/debug/vars", {}, b"raft")
page_row("http: /metrics", b"/metrics", {}, b"# TYPE")

page_row("page: HTML of the keys", b"/", {"Accept": "text/html"}, b"<script")
page_row("page: HTML of the cluster", b"/?cluster", {"Accept": "text/html"}, b"<script")
page_row(
    "page: who is logged in", b"/", {"Accept": "application/vnd.raftexample.identity+json"}, b"root", needs="secret"
)
# The page of release 0.8 has no verdict, so it is not the same job.
page_row(
    "page: state of the cluster",
    b"/",
    {"Accept": "application/vnd.raftexample.cluster+json"},
    b"verdict",
    stores="small large",
    needs="secret",
)
page_row("page: times of changes", b"/times", {"Accept": "application/json"}, b"oldest")
page_row("page: subfolders", b"/", LIST | IN_KEYS | {"X-Delimiter": "/"}, KEYS + b"0000/", n=20)
page_row("page: 500 names", b"/v3/kv/range", {}, b"kvs", NAMES)
page_row("page: count of 100 folders", b"/v3/kv/txn", {}, b"count", {"2 success": [COUNT] * 100}, n=20)
page_row(
    "page: search that finds nothing", b"/", LIST | LOCAL | IN_KEYS | {"X-Search": "a*zz", "X-Sizes": "true"}, b"", n=5
)
page_row("page: 200 changes", b"/", LIST | IN_KEYS | {"X-Since": 1, "X-Limit": 200}, KEYS, stores="large random", n=20)


@row("page: 100 versions of a key", writes=True, sends="X-Versions")
def versions(stage):
    c = client(stage)
    stage.root.many("KV/Put", ({1: KEY, 2: b"%d" % i} for i in range(100)))
    with stage.measured(FEW):
        answers = c.many("GET", [(KEY, LOCAL | {"X-Versions": 100}, None)] * FEW)
    assert answers[-1].body.count(b"\n") == 100


@row("page: preview of an undo", "large", writes=True)
def preview(stage):
    c, before, n = client(stage), stage.revision(), stage.store.n // 10
    stage.fill(WORK, n)
    read_lines(stage, c, "POST", WORK, {"X-Undo-To": before, "X-Dry-Run": "true"}, n, n * stage.store.item_bytes)
