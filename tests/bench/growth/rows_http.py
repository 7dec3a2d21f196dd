"""Rows for our HTTP API."""

import json

from tests.bench.calls import Http
from tests.bench.growth.table import APP, REPEATS, count_keys, fill, grant, key, put, put_all, row, write_versions
from tests.lib.python.ports import free_port
from tests.lib.python.waiting import wait_for

LIST = {"Accept": "application/x-ndjson"}
WATCH = {"Accept": "text/event-stream"}


def n_lines(*answers):
    return sum(answer.body.count(b"\n") for answer in answers)


def for_keys(n, headers):
    return ((key(i), headers) for i in range(n))


# --- many keys -------------------------------------------------------------------


@row(sends="PUT GET If-Match If-None-Match Prefer X-Consistency")
def http_keys_written_read_and_deleted(stage, n):
    with stage.measured():
        stage.http.many("PUT", for_keys(n, {"If-None-Match": "*"}), 204)
        stage.http.many("PUT", for_keys(n, {"Prefer": "respond-async"}), 202)
        stage.http.many("GET", for_keys(n, {"If-Match": "*"}))
        stage.http.many("HEAD", for_keys(n, {"X-Consistency": "local"}))
    assert count_keys(stage) == n


@row("open", "users", size=300, sends="DELETE")
def http_keys_deleted(stage, n):
    fill(stage, n)
    with stage.measured():
        stage.http.many("DELETE", for_keys(n, {}), 204)
    assert count_keys(stage) == 0


@row(sends="X-TTL")
def http_keys_that_expire(stage, n):
    with stage.measured():
        stage.http.many("PUT", for_keys(n, {"X-TTL": "1s"}), 204)
        wait_for(lambda: count_keys(stage) == 0, "the keys to expire")


@row(size=3000, sends="X-Prefix X-Delimiter X-Search X-Sizes X-Recursive X-Dry-Run")
def http_keys_listed(stage, n):
    fill(stage, n)
    with stage.measured():
        for headers in (
            {},
            {"X-Prefix": '{"key":"/app/"}'},
            {"X-Delimiter": "/"},
            {"X-Search": "app", "X-Sizes": "true"},
        ):
            assert n_lines(stage.http.one("GET", APP, LIST | headers)) == n
        folder = {"X-Recursive": "true"}
        assert n_lines(stage.http.one("DELETE", APP, folder | {"X-Dry-Run": "true"})) == n
        assert json.loads(stage.http.one("DELETE", APP, folder).body)["deleted"] == n


@row(sends="X-Limit X-After X-Revision")
def http_keys_in_pages(stage, n):
    old = fill(stage, n)
    with stage.measured():
        pages = stage.http.many(
            "GET", ((APP, LIST | {"X-Limit": 1, "X-After": key(i).decode(), "X-Revision": old}) for i in range(n))
        )
    assert n_lines(*pages) == n - 1


@row(size=3000)
def http_folders_listed(stage, n):
    put_all(stage, (put(key(i) + b"/a") for i in range(n)))
    with stage.measured():
        lists = stage.http.many("GET", [(APP, LIST | {"X-Delimiter": "/"})] * REPEATS)
    assert n_lines(*lists) == REPEATS * n


@row("open", "users", size=100)
def http_pages_among_keys(stage, n):
    fill(stage, 10 * n)
    with stage.measured():
        client = stage.client(Http, "root")
        for page in ("/health", "/livez", "/readyz", "/metrics", "/version", "/debug/vars", "/times"):
            client.many("GET", [(page, {})] * n)


@row("open", size=20, sends="X-Member")
def http_members_removed_among_numbers(stage, n):
    """Keys that are numbers make the node refuse DELETE /ID, unless it has X-Member."""
    put_all(stage, (put(b"/%d" % (1000000 + i)) for i in range(10 * n)))
    with stage.measured():
        for _ in range(n):
            url = b"http://127.0.0.1:%d" % free_port()
            member = stage.root.one("Cluster/MemberAdd", {1: url, 2: True}).messages(2)[0].numbers[1]
            stage.http.one("DELETE", b"/%d" % member, {}, 409)
            stage.http.one("DELETE", b"/%d" % member, {"X-Member": "true"}, 204)


@row("open", "users", sends="POST")
def http_calls_with_json(stage, n):
    with stage.measured():
        operations = [{"request_put": {"key": key(i)}} for i in range(n)]
        for _ in range(REPEATS):
            stage.leader.call("kv/txn", stage.http.login, success=operations)
        stage.kinds.add("POST")
    assert count_keys(stage) == n


# --- many changes ----------------------------------------------------------------


@row(sends="X-Versions X-Since X-Until")
def http_versions_listed(stage, n):
    revisions = write_versions(stage, n)
    period = {"X-Since": revisions[0] - 1, "X-Until": revisions[-1]}
    with stage.measured():
        for headers in ({"X-Versions": n}, period):
            assert n_lines(*stage.http.many("GET", [(key(0), headers)] * REPEATS)) == REPEATS * n


@row(sends="X-Position")
def http_changes_in_pages(stage, n):
    revisions = write_versions(stage, n)
    page = {"X-Limit": 1, "X-Position": "0-0"}
    with stage.measured():
        pages = stage.http.many("GET", ((APP, page | {"X-Since": r - 1}) for r in revisions))
    assert n_lines(*pages) == n


@row(sends="X-Undo-To")
def http_keys_of_a_lease_undone(stage, n):
    grant(stage, 1)
    old = put_all(stage, (put(key(i), 1) for i in range(n)))
    put_all(stage, ({2: {1: key(i), 2: b"wrong", 3: 1}} for i in range(n)))
    with stage.measured():
        assert n_lines(stage.http.one("POST", APP, {"X-Undo-To": old})) == n


@row(size=1000, sends="X-Undo-Key-To")
def http_keys_undone_one_by_one(stage, n):
    old = fill(stage, n)
    stage.etcd.many("KV/Put", ({1: key(i), 2: b"wrong"} for i in range(n)))
    with stage.measured():
        assert n_lines(*stage.http.many("POST", for_keys(n, {"X-Undo-Key-To": old}))) == n


@row("open", "users", sends="X-Longer-Names")
def http_keys_with_longer_names_undone(stage, n):
    old = put_all(stage, (put(APP + b"key%d" % i) for i in range(n)))
    put_all(stage, ({2: {1: APP + b"key%d" % i, 2: b"wrong"}} for i in range(n)))
    with stage.measured():
        headers = {"X-Undo-To": old, "X-Longer-Names": "true"}
        assert n_lines(stage.http.one("POST", APP + b"key", headers)) == n


@row("users", sends="X-Undo-By Authorization")
def http_changes_of_an_author_undone(stage, n):
    old = fill(stage, n)
    stage.etcd.many("KV/Put", ({1: key(i), 2: b"wrong"} for i in range(n)))
    with stage.measured():
        assert n_lines(stage.http.one("POST", APP, {"X-Since": old, "X-Undo-By": "app"})) == n


# --- many watchers -----------------------------------------------------------------


@row(size=300)
def http_watchers_of_different_keys(stage, n):
    with stage.measured():
        watchers = [stage.client(Http) for _ in range(n)]
        for i, watcher in enumerate(watchers):
            watcher.send("GET", [(key(i), WATCH)])
        for watcher in watchers:
            watcher.read_events(b"event: synced")
        stage.http.many("PUT", for_keys(n, {}), 204)
        for watcher in watchers:
            watcher.read_events(b"event: put")


@row(size=3000, sends="Last-Event-ID")
def http_keys_watched(stage, n):
    old = fill(stage, n)
    fill(stage, n)
    with stage.measured():
        for headers in ({}, {"Last-Event-ID": old}, {"Last-Event-ID": old, "X-Position": "0-0"}):
            watcher = stage.client(Http)
            watcher.send("GET", [(APP, WATCH | headers)])
            watcher.read_events(b"event: put", n)
