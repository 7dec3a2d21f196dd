"""Rows for the keys, leases, watches and locks of etcd's API. The numbers of the fields are
those of proto/etcd.proto."""

from tests.bench.calls import Grpc, batches
from tests.bench.growth.stage import PREFIXES
from tests.bench.growth.table import (
    ALL,
    APP,
    REPEATS,
    count_keys,
    fill,
    grant,
    key,
    put,
    put_all,
    revision,
    row,
    write_versions,
)
from tests.lib.python.ports import free_port
from tests.lib.python.waiting import wait_for

PERMISSION_DENIED = "7"

# --- many keys -------------------------------------------------------------------


@row(sends="Put Range DeleteRange")
def keys_written_read_and_deleted(stage, n):
    fill(stage, n)
    with stage.measured():
        stage.etcd.many("KV/Put", ({1: key(i), 2: b"new", 4: True} for i in range(n)))
        found = stage.etcd.many("KV/Range", ({1: key(i)} for i in range(n)))
        deleted = stage.etcd.many("KV/DeleteRange", ({1: key(i)} for i in range(n)))
    assert sum(a.numbers[4] for a in found) == sum(a.numbers[2] for a in deleted) == n


@row(size=3000, sends="RangeStream")
def keys_in_whole_ranges(stage, n):
    fill(stage, n)
    with stage.measured():
        plain = stage.etcd.one("KV/Range", ALL)
        by_revision = stage.etcd.one("KV/Range", ALL | {5: 2, 6: 3})
        parts = stage.etcd.many("KV/RangeStream", [ALL])
        deleted = stage.etcd.one("KV/DeleteRange", ALL | {3: True})
    assert len(plain.strings[2]) == len(by_revision.strings[2]) == len(deleted.strings[3]) == n
    assert sum(len(a.messages(1)[0].strings.get(2, [])) for a in parts) == n


@row()
def keys_in_pages(stage, n):
    """Each answer counts the keys up to the end of the range."""
    old = fill(stage, n)
    stage.etcd.one("KV/Put", {1: key(0)})
    with stage.measured():
        pages = stage.etcd.many("KV/Range", (ALL | {1: key(i), 3: 1, 4: old} for i in range(n)))
    assert sum(a.numbers[4] for a in pages) == n * (n + 1) // 2


@row()
def deleted_keys_before_a_range(stage, n):
    fill(stage, n)
    stage.etcd.one("KV/DeleteRange", ALL)
    stage.etcd.one("KV/Put", {1: APP + b"last"})
    with stage.measured():
        found = stage.etcd.many("KV/Range", [ALL | {3: 1}] * n)
    assert sum(len(a.strings[2]) for a in found) == n


@row(size=3000, sends="Hash HashKV Defragment BackupStored Snapshot OwnSnapshot")
def keys_hashed_and_saved(stage, n):
    fill(stage, n)
    with stage.measured():
        for method in ("Hash", "HashKV", "Defragment", "BackupStored"):
            stage.root.one("Maintenance/" + method, {})
        for method in ("Snapshot", "OwnSnapshot"):
            parts = stage.root.many("Maintenance/" + method, [{}])
            assert sum(len(blob) for a in parts for blob in a.strings.get(3, [])) > n


@row("open", "users", size=300, sends="Status Alarm MemberList AuthStatus Check")
def status_among_keys_and_leases(stage, n):
    put_all(stage, (put(key(i), lease) for i, lease in enumerate(grant(stage, n))))
    with stage.measured():
        for method in (
            "Maintenance/Status",
            "Maintenance/Alarm",
            "Cluster/MemberList",
            "Auth/AuthStatus",
            "Health/Check",
        ):
            assert len(stage.etcd.many(method, [{}] * n)) == n


@row("open", "users", size=8000)
def keys_and_leases_at_a_start(stage, n):
    put_all(stage, (put(key(i), lease) for i, lease in enumerate(grant(stage, n))))
    with stage.measured():
        stage.restart()
        assert count_keys(stage) == n


@row("open", "users", size=20, sends="MemberAdd MemberUpdate MemberRemove")
def former_members(stage, n):
    with stage.measured():
        for _ in range(n):
            first, second = (b"http://127.0.0.1:%d" % free_port() for _ in range(2))
            added = stage.root.one("Cluster/MemberAdd", {1: first, 2: True})
            member = added.messages(2)[0].numbers[1]
            stage.root.one("Cluster/MemberUpdate", {1: member, 2: second})
            assert len(stage.root.one("Cluster/MemberRemove", {1: member}).strings[2]) == 1


# --- many versions of a key --------------------------------------------------------


@row()
def versions_read(stage, n):
    revisions = write_versions(stage, n)
    with stage.measured():
        found = stage.etcd.many("KV/Range", ({1: key(0), 4: r} for r in revisions))
    assert [a.messages(2)[0].numbers[3] for a in found] == revisions


@row(sends="Compact")
def versions_compacted(stage, n):
    revisions = write_versions(stage, n)
    with stage.measured():
        assert len(stage.root.many("KV/Compact", ({1: r} for r in revisions))) == n


# --- many operations of a transaction ----------------------------------------------


def repeat_txn(stage, txn, n_answers):
    with stage.measured():
        answers = stage.etcd.many("KV/Txn", [txn] * REPEATS, at_once=1)
    assert all(len(a.strings[3]) == n_answers for a in answers)


@row(sends="Txn")
def operations_that_write(stage, n):
    conditions = [{1: 3, 3: key(i), 4: 1 << 30} for i in range(n)]
    operations = [put(key(i)) if i % 2 else {3: {1: key(i)}} for i in range(n)]
    repeat_txn(stage, {1: conditions, 2: operations}, n)


@row(sends="CheckLargeTxn LargeTxn")
def operations_of_an_import(stage, n):
    txn = {1: [{1: 3, 3: key(i), 4: 1 << 30} for i in range(n)], 2: [put(key(i)) for i in range(n)]}
    with stage.measured():
        stage.etcd.many("KV/CheckLargeTxn", [txn] * REPEATS, at_once=1)
        answers = stage.etcd.many("KV/LargeTxn", [txn] * REPEATS, at_once=1)
    assert all(a.numbers[2] for a in answers)


@row(sends="TxnPart")
def parts_of_an_import(stage, n):
    keys = sorted(key(i) for i in range(5 * n))
    batches = [keys[at : at + 500] for at in range(0, len(keys), 500)]
    parts = [{1: 7, 2: i, 3: {2: [put(k) for k in batch]}} for i, batch in enumerate(batches)]
    with stage.measured():
        answers = stage.etcd.many("KV/TxnPart", [*parts, {1: 7, 2: len(parts), 4: True}], at_once=1)
    assert all(a.numbers[2] for a in answers)


@row()
def operations_that_read(stage, n):
    """A long response takes two passes over the keys, and a short one only one. With these values,
    the responses of both sizes are long."""
    put_all(stage, ({2: {1: key(i), 2: b"x" * 300}} for i in range(n)))
    repeat_txn(stage, {2: [{1: {1: key(i)}} for i in range(n)]}, n)


@row(size=300)
def operations_that_read_between_writes(stage, n):
    operations = [{1: {1: key(i - 1)}} if i % 2 else {2: {1: key(i), 4: True}} for i in range(n)]
    repeat_txn(stage, {2: operations}, n)


@row(size=500)
def nested_transactions_side_by_side(stage, n):
    inner = [{4: {2: [put(key(i)), {3: {1: key(n + i)}}], 3: [put(key(i))]}} for i in range(n)]
    repeat_txn(stage, {2: inner}, n)


@row(size=12)
def nested_transactions_in_each_other(stage, n):
    txn = {}
    for level in range(n):
        puts = [put(key(50 * level + i)) for i in range(50)]
        txn = {2: [*puts, {4: txn}], 3: puts[:1]}
    repeat_txn(stage, txn, 51)


# --- many leases -----------------------------------------------------------------


def renew(stage, leases):
    answers = stage.etcd.stream(stage.etcd.begin("Lease/LeaseKeepAlive"), ({1: i} for i in leases))
    assert [a.numbers[3] for a in answers] == [900] * len(leases)


@row(sends="LeaseGrant LeaseRevoke")
def leases_granted_and_revoked(stage, n):
    with stage.measured():
        leases = grant(stage, n)
        stage.etcd.many("KV/Put", ({1: key(i), 3: i} for i in leases))
        stage.etcd.many("Lease/LeaseRevoke", ({1: i} for i in leases))
    assert count_keys(stage) == 0


@row(size=2000, sends="LeaseKeepAlive")
def leases_renewed_at_once(stage, n):
    """The client does not wait for answers, so all renewals are at the node together."""
    leases = grant(stage, n)
    with stage.measured():
        call = stage.etcd.begin("Lease/LeaseKeepAlive")
        stage.etcd.send(call, [{1: i} for i in leases], is_last=True)
        assert [a.numbers[3] for a in stage.etcd.finish([call])] == [900] * n


@row(sends="LeaseTimeToLive LeaseLeases")
def leases_asked_for(stage, n):
    leases = grant(stage, n)
    put_all(stage, (put(key(i), i) for i in leases))
    with stage.measured():
        times = stage.etcd.many("Lease/LeaseTimeToLive", ({1: i, 2: True} for i in leases))
        lists = stage.etcd.many("Lease/LeaseLeases", [{}] * REPEATS)
    assert sum(len(a.strings[5]) for a in times) == len(lists[-1].strings[2]) == n


# --- many keys of a lease ----------------------------------------------------------


def leased_key(i):
    return PREFIXES[i % 2] + b"%d" % i


def fill_lease(stage, n):
    grant(stage, 1)
    put_all(stage, (put(leased_key(i), 1) for i in range(n)))


def keys_of(stage, lease):
    return len(stage.etcd.one("Lease/LeaseTimeToLive", {1: lease, 2: True}).strings[5])


@row()
def keys_of_a_lease_attached(stage, n):
    grant(stage, 1)
    with stage.measured():
        stage.etcd.many("KV/Put", ({1: leased_key(i), 3: 1} for i in range(n)))
    assert keys_of(stage, 1) == n


@row(size=500)
def keys_of_a_lease_in_transactions(stage, n):
    fill_lease(stage, n)
    repeat_txn(stage, {2: [put(leased_key(i), 1) for i in range(n)]}, n)
    assert keys_of(stage, 1) == n


@row()
def keys_of_a_lease_renewed_and_revoked(stage, n):
    fill_lease(stage, n)
    with stage.measured():
        renew(stage, [1] * n)
        assert keys_of(stage, 1) == n
        stage.etcd.one("Lease/LeaseRevoke", {1: 1})
    assert count_keys(stage) == 0


@row("users")
def keys_of_a_lease_of_another_client(stage, n):
    """This is the one row whose requests must be refused."""
    fill_lease(stage, n // 2)
    put_all(stage, [put(b"/secret", 1), *(put(leased_key(n + i), 1) for i in range(n // 2))])
    with stage.measured():
        stage.etcd.many("KV/Put", ({1: key(i), 3: 1} for i in range(n)), PERMISSION_DENIED)


@row("open", "users", size=2)
def keys_of_many_large_leases(stage, n):
    leases = grant(stage, n)
    put_all(stage, (put(key(i), 1 + i % n) for i in range(2000 * n)))
    with stage.measured():
        assert [keys_of(stage, lease) for lease in leases] == [2000] * n


# --- many watchers -----------------------------------------------------------------


def watch(stage, requests):
    """Create watchers in one stream of a connection of its own."""
    client = stage.client(Grpc)
    call = client.begin("Watch/Watch")
    created = client.stream(call, ({1: request} for request in requests))
    assert all(a.numbers.get(3) and not a.numbers.get(4) for a in created)
    call.answers.clear()
    return client, call, [a.numbers.get(2, 0) for a in created]


def wait_events(client, call, n):
    while n > 0:
        client.wait_answers(call, 1)
        n -= sum(len(a.strings.get(11, [])) for a in call.answers)
        call.answers.clear()
    assert n == 0


def watch_and_write(stage, requests, n):
    with stage.measured():
        client, call, watchers = watch(stage, requests)
        stage.etcd.many("KV/Put", ({1: key(i)} for i in range(n)))
        wait_events(client, call, n)
        cancelled = client.stream(call, ({2: {1: watcher}} for watcher in watchers))
    assert sum(a.numbers[4] for a in cancelled) == n


@row(sends="Watch")
def watchers_of_different_keys(stage, n):
    watch_and_write(stage, ({1: key(i)} for i in range(n)), n)


@row()
def watchers_of_different_ranges(stage, n):
    watch_and_write(stage, ({1: key(i), 2: key(i) + b"/"} for i in range(n)), n)


@row()
def watchers_of_keys_that_change_together(stage, n):
    fill(stage, n)
    with stage.measured():
        client, call, _ = watch(stage, ({1: key(i)} for i in range(n)))
        stage.etcd.one("KV/DeleteRange", ALL)
        wait_events(client, call, n)


@row()
def watchers_of_one_key(stage, n):
    with stage.measured():
        client, call, _ = watch(stage, [{1: key(0)}] * n)
        write_versions(stage, 3)
        wait_events(client, call, 3 * n)


@row()
def watchers_that_begin_in_the_past(stage, n):
    """This is what clients do after they have lost their node."""
    first = revision(stage.etcd.one("KV/Range", ALL)) + 1
    fill(stage, n)
    with stage.measured():
        client = stage.client(Grpc)
        call = client.begin("Watch/Watch")
        for batch in batches(range(n)):
            client.send(call, [{1: {1: key(i), 3: first}} for i in batch])
            wait_events(client, call, len(batch))


@row()
def versions_watched(stage, n):
    revisions = write_versions(stage, n)
    with stage.measured():
        call = stage.etcd.begin("Watch/Watch")
        stage.etcd.send(call, [{1: ALL | {3: revisions[0], 6: True}}] * REPEATS)
        wait_events(stage.etcd, call, REPEATS * n)


# --- many locks and elections --------------------------------------------------------


@row(size=500, sends="Lock Unlock")
def locks_of_different_names(stage, n):
    leases = grant(stage, n)
    with stage.measured():
        held = stage.etcd.many("Lock/Lock", ({1: key(i), 2: i} for i in leases))
        stage.etcd.many("Lock/Unlock", ({1: a.strings[2][0]} for a in held))
    assert len(held) == n and count_keys(stage) == 0


@row(size=300, sends="Campaign Proclaim Leader Observe Resign")
def elections_of_different_names(stage, n):
    leases = grant(stage, n)
    with stage.measured():
        won = stage.etcd.many("Election/Campaign", ({1: key(i), 2: i} for i in leases))
        stage.etcd.many("Election/Proclaim", ({1: a.strings[2][0], 2: b"x"} for a in won))
        stage.etcd.many("Election/Leader", ({1: key(i)} for i in leases))
        for batch in batches(leases):
            client = stage.client(Grpc)
            for call in [client.start("Election/Observe", {1: key(i)}) for i in batch]:
                client.wait_answers(call, 1)
        stage.etcd.many("Election/Resign", ({1: a.strings[2][0]} for a in won))
    assert len(won) == n and count_keys(stage) == 0


@row(size=200)
def clients_that_wait_for_one_lock(stage, n):
    leases = grant(stage, n)
    with stage.measured():
        waiting = []
        for batch in batches(leases):
            client = stage.client(Grpc)
            waiting.extend((client, client.start("Lock/Lock", {1: key(0), 2: i})) for i in batch)
            client.flush()
            wait_for(lambda: count_keys(stage) == len(waiting), "the keys of the lock")
        for client, call in waiting:
            stage.etcd.one("Lock/Unlock", {1: client.finish([call])[0].strings[2][0]})
    assert count_keys(stage) == 0
