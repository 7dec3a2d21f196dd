"""Rows for the commands that start, show or change a cluster, and for the restart of a node."""

import json
import os

from tests.bench.contenders import knows
from tests.bench.etcd_cluster import etcd_flags
from tests.bench.everything.row import row
from tests.bench.everything.stage import READY, until
from tests.lib.python.ports import free_port

REPEATS = 10


def wait_serving(processes):
    until(lambda: all(p.check() or READY in p.log() for p in processes), "the nodes to serve")


def found(stage, n_nodes):
    """Measure from the start of empty nodes until all serve. etcd and release 0.8 need no command."""
    stage.cluster, stage.leader = stage.new_cluster(n_nodes=n_nodes), 0
    with stage.measured():
        stage.cluster.start()
        if not stage.is_etcd and knows(stage.contender.binary, "init"):
            stage.command("init", user="root")
        wait_serving(stage.cluster.processes)


@row("init: one node", etcd=True)
def init_one(stage):
    found(stage, 1)


@row("init: three nodes", etcd=True)
def init_three(stage):
    found(stage, 3)


@row("node: restart", "small large random", etcd=True)
def restart(stage):
    """Measure a follower from its start until it serves."""
    cluster = stage.main()
    follower = (stage.leader + 1) % cluster.n_nodes
    cluster.processes[follower].stop()
    with stage.measured():
        wait_serving([cluster.start_again(follower)])
    cluster.wait(cluster.is_ready, "all nodes to be ready")


@row("etcd: one node, until it serves", etcd=True)
def start_as_etcd(stage):
    client, peer = ("http://127.0.0.1:%d" % free_port() for _ in range(2))
    flags = etcd_flags(0, [peer], client, stage.new_path())
    with stage.measured():
        node = stage.start("etcd", *flags, etcd=("etcd", *flags))
        node.until(lambda: READY in node.errors(), "the node to serve")


@row("secret", needs="secret")
def secret(stage):
    with stage.measured(REPEATS):
        for path in (stage.new_path() for _ in range(REPEATS)):
            stage.command("secret", path)
    assert os.path.getsize(path) > 32


@row("status", "small large", etcd=True)
def status(stage):
    stage.main()
    stage.repeat("status", etcd=("etcdctl", "endpoint", "status", "--cluster"), user="root", n=5, expect=b"\n")


@row("health", etcd=True)
def health(stage):
    stage.main()
    stage.repeat("health", etcd=("etcdctl", "endpoint", "health"))


# --- members -----------------------------------------------------------------------


def new_peer_url():
    return "https://127.0.0.1:%d" % free_port()


def member_ids(stage):
    return [member.numbers[1] for member in stage.root.one("Cluster/MemberList", {1: True}).messages(2)]


def follower_id(stage):
    leader = stage.root.one("Maintenance/Status", {}).numbers[4]
    return next(member for member in member_ids(stage) if member != leader)


@row("member list", etcd=True)
def member_list(stage):
    stage.main()
    stage.repeat("member", "list", etcd=("etcdctl", "member", "list"), user="root", n=5, expect=b"https://")


@row("member add", etcd=True)
def member_add(stage):
    stage.own_cluster(has_fixed_ids=True)
    url = new_peer_url()
    stage.once(
        "member",
        "add",
        4,
        url,
        "--copy",
        user="root",
        etcd=("etcdctl", "member", "add", "new", "--learner", "--peer-urls", url),
    )
    assert len(member_ids(stage)) == 4


@row("member remove", etcd=True)
def member_remove(stage):
    stage.own_cluster(has_fixed_ids=True)
    added = stage.root.one("Cluster/MemberAdd", {1: new_peer_url().encode(), 2: True}).messages(2)[0].numbers[1]
    stage.once("member", "remove", added, etcd=("etcdctl", "member", "remove", "%x" % added), user="root")
    assert len(member_ids(stage)) == 3


def n_learners(stage):
    return sum(member.numbers.get(5, 0) for member in stage.root.one("Cluster/MemberList", {1: True}).messages(2))


@row("member demote")
def member_demote(stage):
    stage.own_cluster(has_fixed_ids=True)
    stage.once("member", "demote", follower_id(stage), user="root")
    assert n_learners(stage) == 1


@row("member promote")
def member_promote(stage):
    stage.own_cluster(has_fixed_ids=True)
    member = follower_id(stage)
    stage.command("member", "demote", member, user="root")
    stage.once("member", "promote", member, user="root")
    assert n_learners(stage) == 0


@row("member replace", "small large")
def member_replace(stage):
    """Measure until the new node has all keys, and votes in place of a dead one."""
    cluster = stage.own_cluster(has_fixed_ids=True)
    stage.fill(b"/app/")
    old = follower_id(stage)
    cluster.processes[old - 1].kill()
    cluster.ports.append(free_port())
    cluster.peer_ports.append(free_port())
    cluster.n_nodes = 4
    with stage.measured():
        command = stage.start("member", "replace", old, 4, cluster.peer_url(3), user="root")
        command.until(lambda: b"--join" in command.output(), "the command that starts the new node")
        cluster.start_node(3, ["--join"])
        command.finish()
    assert set(member_ids(stage)) == {1, 2, 3, 4} - {old}


@row("move-leader", etcd=True)
def move_leader(stage):
    cluster = stage.main()
    member = follower_id(stage)
    stage.once("move-leader", member, etcd=("etcdctl", "move-leader", "%x" % member), user="root")
    assert cluster.leader() != stage.leader


# --- users -------------------------------------------------------------------------


def add_users(stage, group):
    names = ["%s%d" % (group, i) for i in range(REPEATS)]
    for name in names:
        stage.command("user", "add", name, "--write", "/%s/" % name, user="root")
    return names


def users(stage):
    return {name.decode() for name in stage.root.one("Auth/UserList", {}).strings[2]}


@row("user add", needs="user")
def user_add(stage):
    stage.main()
    with stage.measured(REPEATS):
        names = add_users(stage, "added")
    assert set(names) <= users(stage)


@row("user add --password", needs="user")
def user_add_password(stage):
    stage.main()
    stage.once("user", "add", "person", "--read", "/app/", "--password", user="root")
    assert "person" in users(stage)


def change_rights(stage, verb, names):
    for name in names:
        stage.command("user", verb, name, "--read", "/app/", user="root")


def n_rights(stage, name):
    return len(stage.root.one("Auth/RoleGet", {1: b"user:" + name.encode()}).strings[2])


@row("user grant", needs="grant")
def user_grant(stage):
    stage.main()
    names = add_users(stage, "granted")
    before = n_rights(stage, names[-1])
    with stage.measured(REPEATS):
        change_rights(stage, "grant", names)
    assert n_rights(stage, names[-1]) > before


@row("user revoke", needs="revoke")
def user_revoke(stage):
    stage.main()
    names = add_users(stage, "revoked")
    change_rights(stage, "grant", names)
    before = n_rights(stage, names[-1])
    with stage.measured(REPEATS):
        change_rights(stage, "revoke", names)
    assert n_rights(stage, names[-1]) < before


@row("user remove", needs="user")
def user_remove(stage):
    stage.main()
    names = add_users(stage, "removed")
    with stage.measured(REPEATS):
        for name in names:
            stage.command("user", "remove", name, user="root")
    assert not set(names) & users(stage)


@row("user remove --old", needs="user")
def user_remove_old(stage):
    stage.main()
    names = add_users(stage, "renewed")
    with stage.measured(REPEATS):
        for name in names:
            stage.command("user", "remove", name, "--old", user="root")
    assert set(names) <= users(stage)


def files_of(stage, names):
    """Return the user and the id of each login file of these users."""
    listed = json.loads(stage.command("rights", "--json", user="root").output())["users"]
    return [(user["name"], file["id"]) for user in listed if user["name"] in names for file in user["files"]]


@row("user remove --file", needs="user remove --file")
def user_remove_file(stage):
    stage.main()
    names = add_users(stage, "robbed")
    files = files_of(stage, names)
    with stage.measured(REPEATS):
        for name, file in files:
            stage.command("user", "remove", name, "--file", file, user="root")
    assert len(files) == REPEATS and not files_of(stage, names)


@row("rights")
def rights(stage):
    stage.own_cluster(n_nodes=1, has_fixed_ids=True)
    stage.root.many("Auth/UserAdd", ({1: b"user%d" % i, 3: {1: True}} for i in range(100)))
    stage.repeat("rights", user="root", n=3, expect=b"user99")
