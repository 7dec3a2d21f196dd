"""Rows for etcd's API. Each runs through gRPC and through the JSON gateway, and those for streams
also through a WebSocket."""

import itertools

from tests.bench.calls import end_of
from tests.bench.everything.interfaces import Gateway, GrpcApi, WebSocket
from tests.bench.everything.moving import ANSWERED, STORED
from tests.bench.everything.row import row
from tests.bench.everything.rows_cluster import follower_id, new_peer_url
from tests.bench.everything.stores import KEYS, WORK

REQUESTS = 4000  # at a scale of 1
FEW = 200

ALL_KEYS = {"1 key": KEYS, "2 range_end": end_of(KEYS)}
ALL_WORK = {"1 key": WORK, "2 range_end": end_of(WORK)}
ALL_RIGHTS = {"1 permType": 2, "2 key": WORK, "3 range_end": end_of(WORK)}

CALLS = (GrpcApi, Gateway)
STREAMS = (GrpcApi, Gateway, WebSocket)


def api_row(name, stores="small", apis=CALLS, user="app", **options):
    """Add a function of a stage and a client to the table, once for each of `apis`."""

    def add(function):
        for api in apis:

            def run(stage, api=api):
                stage.main()
                function(stage, api(stage, user))

            row("%s: %s" % (api.name, name), stores, **options)(run)
        return function

    return add


def numbers(stage):
    return range(stage.store.scaled(REQUESTS))


# --- keys --------------------------------------------------------------------------


def put_of(stage, i):
    return {"1 key": stage.store.key(i, WORK), "2 value": stage.store.value(i)}


@api_row("put", "large random", writes=True, etcd=True, sends="Put")
def put(stage, api):
    n = len(numbers(stage))
    with stage.measured(n, n * stage.store.item_bytes, STORED):
        api.many("KV/Put", (put_of(stage, i) for i in range(n)))
    assert stage.count(WORK) == n


@api_row("range of one key", "large random", etcd=True, sends="Range")
def get(stage, api):
    n = len(numbers(stage))
    with stage.measured(n, n * stage.store.item_bytes, ANSWERED):
        answers = api.many("KV/Range", ({"1 key": stage.store.key(i)} for i in range(n)))
    assert sum(answer.count("2 kvs") for answer in answers) == n


@api_row("range of all keys", "large random", etcd=True)
def get_all(stage, api):
    with stage.measured(1, stage.store.bytes, ANSWERED):
        answer = api.long("KV/Range", ALL_KEYS)
    assert answer.count("2 kvs") == stage.store.n


@api_row("stream of all keys", "large random", [GrpcApi], sends="RangeStream")
def stream_all(stage, api):
    with stage.measured(1, stage.store.bytes, ANSWERED):
        parts = list(api.stream("KV/RangeStream", [ALL_KEYS]))
    assert sum(part.part("1 range_response").count("2 kvs") for part in parts) == stage.store.n


@api_row("delete", "large", writes=True, etcd=True, sends="DeleteRange")
def delete(stage, api):
    n = len(numbers(stage))
    stage.fill(WORK, n)
    with stage.measured(n):
        api.many("KV/DeleteRange", ({"1 key": stage.store.key(i, WORK)} for i in range(n)))
    assert stage.count(WORK) == 0


def transactions(stage, size):
    """Return transactions that each create `size` keys, if these do not exist."""
    return [
        {
            "1 compare": [{"3 key": stage.store.key(i, WORK), "4 version": 0} for i in range(first, first + size)],
            "2 success": [{"2 request_put": put_of(stage, i)} for i in range(first, first + size)],
        }
        for first in numbers(stage)[::size]
    ]


@api_row("transaction of 10 keys", "large random", writes=True, etcd=True, sends="Txn")
def transaction(stage, api):
    txns = transactions(stage, 10)
    with stage.measured(len(txns), 10 * len(txns) * stage.store.item_bytes, STORED):
        api.many("KV/Txn", txns)
    assert stage.count(WORK) == 10 * len(txns)


@api_row("checked transaction of 1,000 keys", "large", writes=True, needs="import DIR", sends="CheckLargeTxn LargeTxn")
def large_transaction(stage, api):
    txns = transactions(stage, 1000)
    with stage.measured(len(txns), 1000 * len(txns) * stage.store.item_bytes, STORED):
        api.many("KV/CheckLargeTxn", txns)
        api.many("KV/LargeTxn", txns)
    assert stage.count(WORK) == 1000 * len(txns)


@api_row("transaction of 1,000 keys in two parts", "large", writes=True, needs="user remove --file", sends="TxnPart")
def transaction_in_parts(stage, api):
    txns = [
        {"2 success": sorted(txn["2 success"], key=lambda op: op["2 request_put"]["1 key"])}
        for txn in transactions(stage, 1000)
    ]
    with stage.measured(len(txns), 1000 * len(txns) * stage.store.item_bytes, STORED):
        api.many("KV/TxnPart", [{"1 id": i + 1, "3 txn": txn} for i, txn in enumerate(txns)])
        api.many("KV/TxnPart", [{"1 id": i + 1, "2 number": 1, "4 is_last": True} for i in range(len(txns))])
    assert stage.count(WORK) == 1000 * len(txns)


@api_row("compact", "large", user="root", writes=True, sends="Compact")
def compact(stage, api):
    stage.fill(WORK, stage.store.n // 4)
    stage.delete(WORK)
    revision = stage.revision()
    with stage.measured():
        api.many("KV/Compact", [{"1 revision": revision, "2 physical": True}])
    stage.put(WORK, b"")  # the stage compacts, too, and needs a newer revision for that


@api_row("watch of past changes", "large random", STREAMS, sends="Watch")
def watch(stage, api):
    left = stage.store.n
    with stage.measured(1, stage.store.bytes, ANSWERED):
        answers = api.stream("Watch/Watch", [{"1 create_request": ALL_KEYS | {"3 start_revision": 2}}])
        while left > 0:
            left -= next(answers).count("11 events")


@api_row("watch, with its put", "small", STREAMS, writes=True)
def watch_puts(stage, api):
    n = left = len(numbers(stage))
    answers = api.stream("Watch/Watch", [{"1 create_request": ALL_WORK}])
    next(answers)
    writer = GrpcApi(stage)
    with stage.measured(n):
        writer.many("KV/Put", (put_of(stage, i) for i in range(n)))
        while left > 0:
            left -= next(answers).count("11 events")


# --- leases, locks and elections ---------------------------------------------------


def grant(api, n):
    return [answer.number("2 ID") for answer in api.many("Lease/LeaseGrant", [{"1 TTL": 3600}] * n)]


def revoke(api, leases):
    api.many("Lease/LeaseRevoke", ({"1 ID": lease} for lease in leases))


@api_row("grant and revoke a lease", etcd=True, sends="LeaseGrant LeaseRevoke")
def grant_and_revoke(stage, api):
    n = len(numbers(stage)) // 2
    with stage.measured(2 * n):
        revoke(api, grant(api, n))


@api_row("renew a lease", "small", STREAMS, sends="LeaseKeepAlive")
def renew(stage, api):
    other, n = GrpcApi(stage), len(numbers(stage)) // 2
    leases = grant(other, FEW)
    with stage.measured(n):
        answers = api.stream("Lease/LeaseKeepAlive", ({"1 ID": leases[i % FEW]} for i in range(n)))
        assert [answer.number("3 TTL") for answer in itertools.islice(answers, n)] == [3600] * n
    revoke(other, leases)


@api_row("ask about leases", etcd=True, sends="LeaseTimeToLive LeaseLeases")
def ask_about_leases(stage, api):
    leases = grant(api, FEW)
    with stage.measured(FEW):
        times = api.many("Lease/LeaseTimeToLive", ({"1 ID": lease, "2 keys": True} for lease in leases))
        lists = api.many("Lease/LeaseLeases", [{}] * 10)
    assert all(answer.number("3 TTL") > 0 for answer in times) and lists[0].count("2 leases") >= FEW
    revoke(api, leases)


def places(stage, leases):
    return [{"1 name": stage.store.key(i, WORK), "2 lease": lease} for i, lease in enumerate(leases)]


@api_row("lock and unlock", writes=True, etcd=True, sends="Lock Unlock")
def lock(stage, api):
    leases = grant(api, FEW)
    with stage.measured(2 * FEW):
        held = api.many("Lock/Lock", places(stage, leases))
        api.many("Lock/Unlock", ({"1 key": answer.bytes("2 key")} for answer in held))
    assert stage.count(WORK) == 0
    revoke(api, leases)


@api_row("campaign, proclaim, ask and resign", writes=True, sends="Campaign Proclaim Leader Observe Resign")
def election(stage, api):
    leases = grant(api, FEW)
    names = [{"1 name": place["1 name"]} for place in places(stage, leases)]
    with stage.measured(4 * FEW):
        won = [answer.part("2 leader") for answer in api.many("Election/Campaign", places(stage, leases))]
        leaders = [
            {
                "1 leader": {
                    "1 name": leader.bytes("1 name"),
                    "2 key": leader.bytes("2 key"),
                    "3 rev": leader.number("3 rev"),
                    "4 lease": leader.number("4 lease"),
                }
            }
            for leader in won
        ]
        api.many("Election/Proclaim", (leader | {"2 value": b"new"} for leader in leaders))
        api.many("Election/Leader", names)
        observed = next(api.stream("Election/Observe", names[:1]))
        api.many("Election/Resign", leaders)
    assert observed.part("2 kv").bytes("5 value") == b"new" and stage.count(WORK) == 0
    revoke(api, leases)


# --- the cluster and its users -----------------------------------------------------


@api_row("status, alarms and members", "large", user="root", etcd=True, sends="Status Alarm MemberList AuthStatus")
def status(stage, api):
    methods = ("Maintenance/Status", "Maintenance/Alarm", "Cluster/MemberList", "Auth/AuthStatus")
    with stage.measured(len(methods) * FEW):
        for method in methods:
            api.many(method, [{}] * FEW)


@api_row("health", apis=[GrpcApi], sends="Check")
def health(stage, api):
    n = len(numbers(stage))
    with stage.measured(n):
        assert all(answer.number("1 status") == 1 for answer in api.many("Health/Check", [{}] * n))


@api_row("hash of the keys", "large random", user="root", etcd=True, sends="HashKV")
def hash_of_keys(stage, api):
    with stage.measured():
        assert api.many("Maintenance/HashKV", [{}])[0].number("2 hash")


@api_row("hash, and defragment", "large", [GrpcApi], user="root", sends="Hash Defragment BackupStored")
def defragment(stage, api):
    with stage.measured():
        for method in ("Hash", "Defragment", "BackupStored"):
            api.many("Maintenance/" + method, [{}])


def snapshot(stage, api, method):
    with stage.measured(1, stage.store.bytes, ANSWERED):
        parts = list(api.stream(method, [{}]))
    assert sum(len(part.bytes("3 blob")) for part in parts) > stage.store.bytes // 3


@api_row("snapshot in etcd's format", "large random", user="root", etcd=True, sends="Snapshot")
def etcd_snapshot(stage, api):
    snapshot(stage, api, "Maintenance/Snapshot")


@api_row("snapshot in our format", "large random", [GrpcApi], user="root", sends="OwnSnapshot")
def own_snapshot(stage, api):
    snapshot(stage, api, "Maintenance/OwnSnapshot")


def change_members(stage, kind):
    stage.own_cluster(has_fixed_ids=True)
    api, follower = kind(stage, "root"), follower_id(stage)
    with stage.measured(4):
        added = api.many("Cluster/MemberAdd", [{"1 peerURLs": [new_peer_url()], "2 isLearner": True}])[0]
        member = {"1 ID": added.part("2 member").number("1 ID")}
        api.many("Cluster/MemberUpdate", [member | {"2 peerURLs": [new_peer_url()]}])
        left = api.many("Cluster/MemberRemove", [member])[0]
        api.many("Maintenance/MoveLeader", [{"1 targetID": follower}])
    assert left.count("2 members") == 3


@row("grpc: change members, and move the leader", sends="MemberAdd MemberUpdate MemberRemove MoveLeader")
def change_members_by_grpc(stage):
    change_members(stage, GrpcApi)


@row("gateway: change members, and move the leader", sends="Content-Type")
def change_members_by_gateway(stage):
    change_members(stage, Gateway)


USER_STEPS = {
    "UserAdd": lambda name: {"1 name": name, "3 options": {"1 no_password": True}},
    "RoleAdd": lambda name: {"1 name": name},
    "RoleGrantPermission": lambda name: {"1 name": name, "2 perm": ALL_RIGHTS},
    "UserGrantRole": lambda name: {"1 user": name, "2 role": name},
    "UserGet": lambda name: {"1 name": name},
    "RoleGet": lambda name: {"1 role": name},
    "UserList": lambda name: {},
    "RoleList": lambda name: {},
    "UserRevokeRole": lambda name: {"1 name": name, "2 role": name},
    "RoleRevokePermission": lambda name: {"1 role": name, "2 key": WORK, "3 range_end": end_of(WORK)},
    "RoleDelete": lambda name: {"1 role": name},
    "UserDelete": lambda name: {"1 name": name},
}


@api_row("add, show and delete users and roles", user="root", sends=" ".join(USER_STEPS))
def users(stage, api):
    with stage.measured(len(USER_STEPS) * FEW):
        for method, message_of in USER_STEPS.items():
            api.many("Auth/" + method, (message_of("team%d" % i) for i in range(FEW)))


@api_row("set a password, and log in", user="root", sends="UserChangePassword Authenticate")
def log_in(stage, api):
    user = {"1 name": "visitor", "2 password": "first"}
    api.many("Auth/UserAdd", [user])
    user["2 password"] = "second"
    with stage.measured(2):
        api.many("Auth/UserChangePassword", [user])
        api.many("Auth/Authenticate", [user])
    api.many("Auth/UserDelete", [{"1 name": "visitor"}])
