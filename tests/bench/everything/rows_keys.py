"""Rows for the commands that read and write keys, and for those about their history."""

import os

from tests.bench.everything.moving import READ, SAVE, WRITE
from tests.bench.everything.row import row
from tests.bench.everything.stores import KEYS, WORK

KEY = WORK + b"key"
REPEATS = 10
MEGABYTE = 1000000


@row("put", "small large", writes=True, etcd=True)
def put(stage):
    stage.main()
    stage.repeat("put", KEY, "value", etcd=("etcdctl", "put", KEY, "value"))
    assert stage.count(KEY) == 1


@row("put: as root", writes=True)
def put_as_root(stage):
    stage.main()
    stage.repeat("put", KEY, "value", user="root")
    assert stage.count(KEY) == 1


@row("put: 1 MB", "random", writes=True, etcd=True)
def put_large(stage):
    stage.main()
    stage.repeat(
        "put",
        KEY,
        "-",
        etcd=("etcdctl", "put", KEY),
        stdin=stage.new_path(os.urandom(MEGABYTE)),
        moves=MEGABYTE,
        way=WRITE,
    )
    assert stage.count(KEY) == 1


@row("get", "small large", etcd=True)
def get(stage):
    stage.main()
    key = stage.store.key(0)
    stage.repeat("get", key, etcd=("etcdctl", "get", key), expect=stage.store.value(0))


@row("get: 1 MB", "random", writes=True, etcd=True)
def get_large(stage):
    stage.main()
    value = os.urandom(MEGABYTE)
    stage.put(KEY, value)
    stage.repeat("get", KEY, etcd=("etcdctl", "get", KEY), expect=value, moves=MEGABYTE, way=SAVE)


@row("ls", "small large random", etcd=True)
def ls(stage):
    stage.main()
    last = stage.store.last_key
    stage.repeat(
        "ls",
        KEYS,
        etcd=("etcdctl", "get", "--prefix", "--keys-only", KEYS),
        n=3,
        expect=last,
        moves=stage.store.n * len(last),
        way=SAVE,
    )


@row("ls --folders", "large")
def ls_folders(stage):
    stage.main()
    stage.repeat("ls", KEYS, "--folders", n=3, expect=KEYS + b"0000/")


def has_printed(command, text):
    with open(command.out, "rb") as f:
        f.seek(max(0, os.path.getsize(command.out) - 50000))
        return text in f.read()


@row("watch: with the writes", "large random", writes=True, etcd=True)
def watch(stage):
    stage.main()
    store = stage.store
    n = store.n // 4
    with stage.measured(moves=n * store.item_bytes, way=WRITE._replace(connections=4, files=4)):
        watcher = stage.start("watch", WORK, etcd=("etcdctl", "watch", "--prefix", WORK))
        watcher.until(lambda: stage.put(KEY, b"first") or has_printed(watcher, KEY), "the first change")
        stage.fill(WORK, n)
        # We fill with several transactions at once, which etcd may apply in any order.
        stage.put(WORK + b"last", b"")
        watcher.until(lambda: has_printed(watcher, WORK + b"last"), "the last change")
    assert store.key(n - 1, WORK) in watcher.output()


@row("watch: until its command has run", "small large", needs="watch COMMAND")
def watch_command(stage):
    stage.main()
    with stage.measured():
        watcher = stage.start("watch", KEYS, "--", "echo", "done")
        watcher.until(lambda: has_printed(watcher, b"done"), "the command")


@row("del", "small large", writes=True, etcd=True)
def delete(stage):
    stage.main()
    stage.fill(WORK, REPEATS)
    with stage.measured(REPEATS):
        for key in (stage.store.key(i, WORK) for i in range(REPEATS)):
            stage.command("del", key, etcd=("etcdctl", "del", key))
    assert stage.count(WORK) == 0


@row("del --prefix", "large random", writes=True, etcd=True)
def delete_prefix(stage):
    stage.main()
    stage.fill(WORK)
    stage.once("del", WORK, "--prefix", "--yes", etcd=("etcdctl", "del", "--prefix", WORK))
    assert stage.count(WORK) == 0


@row("lock", "small large", writes=True, etcd=True)
def lock(stage):
    stage.main()
    stage.repeat("lock", KEY, "--", "echo", "done", etcd=("etcdctl", "lock", KEY, "echo", "done"), expect=b"done")


@row("lock --at-least", writes=True, needs="lock --at-least")
def lock_at_least(stage):
    stage.main()
    with stage.measured(REPEATS):
        for i in range(REPEATS):
            job = stage.command("lock", stage.store.key(i, WORK), "--at-least", "1h", "--", "echo", "done")
    assert b"done" in job.output() and stage.count(WORK) >= REPEATS


@row("register: until the key exists", writes=True, needs="register")
def register(stage):
    stage.main()
    events = stage.root.begin("Watch/Watch")
    stage.root.stream(events, [{1: {1: KEY}}])
    with stage.measured():
        stage.start("register", KEY, "10.0.0.1:80", "--check", "true")
        stage.root.wait_answers(events, 2)


@row("changes", "small large random")
def changes(stage):
    stage.main()
    stage.once("changes", KEYS, "--since", 1, expect=stage.store.last_key, moves=stage.store.bytes, way=SAVE)


@row("changes --json", "large random")
def changes_as_json(stage):
    stage.main()
    stage.once("changes", KEYS, "--since", 1, "--json", expect=stage.store.last_key, moves=stage.store.bytes, way=SAVE)


@row("blame: 200 versions of 500 lines", writes=True)
def blame(stage):
    stage.main()
    lines = [stage.store.value(i)[:40] + b" %d\n" % i for i in range(500)]
    for version in range(200):
        lines[version * 7 % len(lines)] = b"version %d\n" % version
        stage.put(KEY, b"".join(lines))
    stage.once("blame", KEY, expect=b"version 199", moves=200 * sum(map(len, lines)), way=READ)


def delete_half(stage):
    """Delete the first half of the store's keys. Returns their bytes."""
    stage.delete(KEYS, stage.store.key(stage.store.n // 2))
    return stage.store.bytes // 2


@row("undo: deletions", "small large random", writes=True)
def undo(stage):
    stage.main()
    before = stage.revision()
    stage.once("undo", KEYS, "--to", before, "--yes", moves=delete_half(stage), way=WRITE)
