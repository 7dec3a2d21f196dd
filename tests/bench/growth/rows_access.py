"""Rows for many users, roles, rights and logins."""

from tests.bench.calls import batches, end_of
from tests.bench.growth.stage import permission
from tests.bench.growth.table import REPEATS, count_keys, key, row

WITH_USERS = ("users", "election")


def names(n):
    return [key(i)[5:] for i in range(n)]


def add_users(stage, n):
    stage.root.many("Auth/UserAdd", ({1: name, 3: {1: True}} for name in names(n)))


def add_roles(stage, n):
    stage.root.many("Auth/RoleAdd", ({1: name} for name in names(n)))


def folder(i):
    return b"/tenant/%d/" % i


def write_in_folders(stage, n):
    written = stage.etcd.many("KV/Put", ({1: folder(i) + b"a"} for i in range(n)))
    assert len(written) == n


@row("open", *WITH_USERS, sends="UserAdd UserGet UserList UserDelete")
def users_added_and_deleted(stage, n):
    with stage.measured():
        add_users(stage, n)
        stage.root.many("Auth/UserGet", ({1: name} for name in names(n)))
        lists = stage.root.many("Auth/UserList", [{}] * REPEATS)
        stage.root.many("Auth/UserDelete", ({1: name} for name in names(n)))
    assert len(lists[-1].strings[2]) >= n


@row("users", size=30, sends="UserChangePassword Authenticate")
def users_that_log_in(stage, n):
    logins = [{1: name, 2: b"password"} for name in names(n)]
    stage.root.many("Auth/UserAdd", logins, at_once=10)
    with stage.measured():
        stage.root.many("Auth/UserChangePassword", logins, at_once=10)
        tokens = stage.root.many("Auth/Authenticate", logins, at_once=10)
    assert len({a.strings[2][0] for a in tokens}) == n


def file_id(number):
    """Return the beginning of a fingerprint, which tells the login files of a user apart."""
    return b"%06d" % number


def login(i, name, number):
    """Return a request that gives the user number i a certificate, and the right to its folder."""
    return {
        1: name,
        3: permission(name, folder(i))[2],
        5: file_id(number) + b"%026d" % i,
        6: b"issuer",
        7: 1 + number,
        8: 2**40,
    }


@row("secret", sends="LoginAdd LoginRemove LoginsEnd")
def logins_added_and_ended(stage, n):
    with stage.measured():
        for number in range(3):
            stage.root.many("Auth/LoginAdd", (login(i, name, number) for i, name in enumerate(names(n))))
        stage.root.many("Auth/LoginRemove", ({1: name, 2: file_id(0)} for name in names(n)))
        stage.root.many("Auth/LoginsEnd", ({1: name} for name in names(n)))
    assert set(names(n)) <= set(stage.root.one("Auth/UserList", {}).strings[2])


@row("open", size=2000, sends="AuthEnable AuthDisable")
def users_enabled_and_disabled(stage, n):
    add_users(stage, n)
    with stage.measured():
        stage.enable_users()
        stage.root.one("Auth/AuthDisable", {})
        assert len(stage.etcd.many("Auth/UserGet", ({1: name} for name in names(n)))) == n


@row("open", *WITH_USERS, sends="RoleAdd RoleList RoleDelete")
def roles_of_different_users(stage, n):
    add_users(stage, n)
    with stage.measured():
        add_roles(stage, n)
        stage.root.many("Auth/UserGrantRole", ({1: name, 2: name} for name in names(n)))
        lists = stage.root.many("Auth/RoleList", [{}] * REPEATS)
        stage.root.many("Auth/RoleDelete", ({1: name} for name in names(n)))
    assert len(lists[-1].strings[2]) >= n


@row(*WITH_USERS, sends="UserGrantRole UserRevokeRole")
def roles_of_one_user(stage, n):
    add_roles(stage, n)
    stage.root.many("Auth/RoleGrantPermission", (permission(name, folder(i)) for i, name in enumerate(names(n))))
    with stage.measured():
        stage.root.many("Auth/UserGrantRole", ({1: b"app", 2: name} for name in names(n)))
        write_in_folders(stage, n)
        stage.root.many("Auth/UserRevokeRole", ({1: b"app", 2: name} for name in names(n)))


@row(*WITH_USERS, sends="RoleGrantPermission RoleGet RoleRevokePermission")
def rights_of_one_role(stage, n):
    with stage.measured():
        stage.root.many("Auth/RoleGrantPermission", (permission(b"app", folder(i)) for i in range(n)))
        write_in_folders(stage, n)
        roles = stage.root.many("Auth/RoleGet", [{1: b"app"}] * REPEATS)
        stage.root.many(
            "Auth/RoleRevokePermission", ({1: b"app", 2: folder(i), 3: end_of(folder(i))} for i in range(n))
        )
    assert len(roles[-1].strings[2]) >= n


@row("users", size=100)
def tokens_of_different_users(stage, n):
    logins = [{1: name, 2: b"password"} for name in names(n)]
    stage.root.many("Auth/UserAdd", logins, at_once=10)
    stage.root.many("Auth/UserGrantRole", ({1: name, 2: b"app"} for name in names(n)))
    tokens = [a.strings[2][0].decode() for a in stage.root.many("Auth/Authenticate", logins, at_once=10)]
    with stage.measured():
        for batch in batches(enumerate(tokens * REPEATS)):
            stage.etcd.finish([stage.etcd.start("KV/Put", {1: key(i)}, token) for i, token in batch])
    assert count_keys(stage) == n * REPEATS
