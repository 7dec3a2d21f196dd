"""Rows for the commands that write or read exports, backups and archives."""

import os
import shutil

from tests.bench.calls import batches
from tests.bench.contenders import EarlierSecret
from tests.bench.everything.moving import COPY, SAVE, WRITE
from tests.bench.everything.row import row
from tests.bench.everything.rows_keys import delete_half
from tests.bench.everything.stores import KEYS, WORK
from tests.lib.python.ports import free_port

# The files in a folder that is imported or exported, and in a large deployment, at a scale of 1.
FILES = 5000
DEPLOYED_FILES = 100000


def backup(stage, directory):
    """For Stage.keep. Returns the path of a backup of the store."""
    path = os.path.join(directory, "backup.db")
    stage.main()
    stage.command("backup", path, etcd=("etcdctl", "snapshot", "save", path), user="root")
    stage.cluster = None
    return path


def stopped_node(stage, directory):
    """For Stage.keep. Fills a node that writes an archive, and stops it. The main cluster has no
    archive, because its uploads and rehearsals would disturb the other rows."""
    node = stage.own_cluster(n_nodes=1, has_fixed_ids=True, flags=["--archive", os.path.join(directory, "archive")])

    def wait_archived():
        revision = stage.revision()
        node.wait(lambda: node.status(0)["archive"]["revision"] >= revision, "the archive")

    stage.put(b"/first", b"")
    wait_archived()
    stage.fill(KEYS)
    wait_archived()
    node.processes.pop().stop()
    shutil.move(node.directory, os.path.join(directory, "data"))
    stage.cluster = None
    return directory


def archive(stage):
    return os.path.join(stage.keep(stopped_node), "archive")


# --- export and import -------------------------------------------------------------


@row("export", "small large random", etcd=True)
def export(stage):
    stage.main()
    done = stage.once(
        "export", KEYS, etcd=("etcdctl", "get", "--prefix", KEYS, "-w", "json"), moves=stage.store.bytes, way=SAVE
    )
    assert done.output().count(b'"key"') == stage.store.n


@row("export: a backup", "large random")
def export_backup(stage):
    stage.once("export", stage.keep(backup), expect=stage.store.last_key, moves=stage.store.bytes, way=COPY)


@row("export: an archive", "large random")
def export_archive(stage):
    stage.once("export", archive(stage), expect=stage.store.last_key, moves=stage.store.bytes, way=COPY)


@row("export: one key of an archive", "large")
def export_key_of_archive(stage):
    stage.once("export", archive(stage), stage.store.last_key, expect=stage.store.last_key)


def export_files(stage, n_before):
    stage.main()
    n, folder = stage.store.scaled(FILES), stage.new_path()
    stage.fill(WORK, n)
    for _ in range(n_before):
        stage.command("export", WORK, "--into", folder)
    stage.once("export", WORK, "--into", folder, moves=n * stage.store.item_bytes, way=SAVE)
    assert os.path.exists(stage.store.key(n - 1, folder.encode() + b"/"))


@row("export --into", "large random", writes=True, needs="export --into")
def export_into(stage):
    export_files(stage, 0)


@row("export --into: unchanged", "large", writes=True, needs="export --into")
def export_into_again(stage):
    export_files(stage, 1)


@row("import", "small large random", writes=True)
def import_new(stage):
    stage.main()
    store = stage.store
    stage.once("import", stage.new_path(store.export(WORK, store.n)), "--yes", moves=store.bytes, way=WRITE)
    assert stage.count(WORK) == store.n


@row("import: unchanged", "large random")
def import_unchanged(stage):
    stage.main()
    store, before = stage.store, stage.revision()
    stage.once("import", stage.new_path(store.export(KEYS, store.n)), "--yes", moves=store.bytes, way=SAVE)
    assert stage.revision() == before


@row("import --prune", "large", writes=True)
def import_prune(stage):
    """The file lacks a tenth of the keys."""
    stage.main()
    store = stage.store
    n = store.n * 9 // 10
    stage.fill(WORK)
    stage.once("import", stage.new_path(store.export(WORK, n)), "--prune", WORK, "--yes", moves=store.bytes, way=SAVE)
    assert stage.count(WORK) == n


def write_files(store, folder, n):
    for i in range(n):
        path = store.key(i, folder.encode() + b"/")
        os.makedirs(os.path.dirname(path), exist_ok=True)
        with open(path, "wb") as f:
            f.write(store.value(i))
    return folder


@row("import: a folder", "large random", writes=True, needs="import DIR")
def import_folder(stage):
    stage.main()
    store = stage.store
    n = store.scaled(FILES)
    folder = write_files(store, stage.new_path(), n)
    stage.once("import", folder, "--to", WORK, "--yes", moves=n * store.item_bytes, way=WRITE)
    assert stage.count(WORK) == n


def large_tree(stage, directory):
    """For Stage.keep. Returns a folder that is too large for one request."""
    return write_files(stage.store, directory, stage.store.scaled(DEPLOYED_FILES))


def change_deployment(stage, *words):
    """Measure a command that changes every key of a deployment."""
    before = stage.revision()
    stage.once(*words, "--yes", moves=stage.store.scaled(DEPLOYED_FILES) * stage.store.item_bytes, way=WRITE)
    # Release 0.9 needs several revisions.
    assert stage.revision() == before + 1 or stage.contender is EarlierSecret


@row("import: a deployment", "large", writes=True, needs="import DIR")
def deploy(stage):
    stage.main()
    change_deployment(stage, "import", stage.keep(large_tree), "--to", WORK)
    assert stage.count(WORK) == stage.store.scaled(DEPLOYED_FILES)


@row("undo: a deployment", "large", writes=True, needs="import DIR")
def undo_deployment(stage):
    """The deployment has given every key another value."""
    stage.main()
    store = stage.store
    n = store.scaled(DEPLOYED_FILES)
    old = ({2: {1: store.key(i, WORK), 2: store.value(i + 1)}} for i in range(n))
    stage.root.many("KV/Txn", ({2: batch} for batch in batches(old)), at_once=8)
    before = stage.revision()
    stage.command("import", stage.keep(large_tree), "--to", WORK, "--yes")
    change_deployment(stage, "undo", WORK, "--to", before)
    assert stage.command("get", store.key(n - 1, WORK)).output().startswith(store.value(n))


# --- backups and archives ----------------------------------------------------------


@row("backup", "small large random", etcd=True)
def take_backup(stage):
    stage.main()
    path = stage.new_path()
    stage.once(
        "backup", path, etcd=("etcdctl", "snapshot", "save", path), user="root", moves=stage.store.bytes, way=SAVE
    )
    assert os.path.getsize(path) > stage.store.bytes // 3


def make_member(stage, command, source, *flags):
    data = stage.new_path()
    stage.once(
        command,
        source,
        *flags,
        "--id",
        1,
        "--cluster",
        "http://127.0.0.1:%d" % free_port(),
        "--data-dir",
        data,
        etcd=("etcdutl", "snapshot", "restore", source, "--data-dir", data),
        moves=stage.store.bytes,
        way=COPY,
    )
    sizes = (os.path.getsize(os.path.join(folder, name)) for folder, _, names in os.walk(data) for name in names)
    assert sum(sizes) > stage.store.bytes // 3


@row("restore", "small large random", etcd=True)
def restore(stage):
    make_member(stage, "restore", stage.keep(backup), "--old-logins")


@row("restore: an archive", "large random")
def restore_archive(stage):
    make_member(stage, "restore", archive(stage))


@row("recover", "large random")
def recover(stage):
    make_member(stage, "recover", os.path.join(stage.keep(stopped_node), "data"))


@row("archive", "large")
def show_archive(stage):
    stage.once("archive", archive(stage), "--json", expect=b'"problems":[]')


@row("archive --verify", "large random")
def verify_archive(stage):
    stage.once("archive", archive(stage), "--verify", "--json", expect=b'"problems":[]')


@row("archive: a backup", "large random", etcd=True)
def verify_backup(stage):
    path = stage.keep(backup)
    stage.once(
        "archive",
        path,
        "--json",
        etcd=("etcdutl", "snapshot", "status", path, "-w", "json"),
        expect=b"%d" % stage.store.n,
    )


def view(stage, source):
    port = free_port()
    with stage.measured():
        viewer = stage.start("view", source, "--port", port)
        viewer.until(lambda: ":%d" % port in viewer.output().decode() + viewer.errors(), "its address")


@row("view: an archive, until it serves", "large")
def view_archive(stage):
    view(stage, archive(stage))


@row("view: a backup, until it serves", "large random")
def view_backup(stage):
    view(stage, stage.keep(backup))


@row("changes: of an archive", "large random")
def changes_of_archive(stage):
    stage.once(
        "changes", archive(stage), KEYS, "--since", 2, expect=stage.store.last_key, moves=stage.store.bytes, way=COPY
    )


@row("undo --from: a backup", "large random", writes=True)
def undo_from_backup(stage):
    path = stage.keep(backup)
    stage.main()
    stage.once("undo", KEYS, "--from", path, "--yes", moves=delete_half(stage), way=WRITE)
