"""Give a cluster users with rights, through etcd's API.

    shop = add_user(node, "shop", write=["/shop/"], read=["/prices/"])
    root = enable_users(node)
    node.put("/shop/a", "1", headers=shop)
    command("get", url, "/shop/a", env=user_env("shop"))

A cluster with a secret enables its users by itself, and requests of its nodes are root's.
"""

import base64
import json

from tests.lib.python.waiting import wait_for

PASSWORD = "the password"
ALL_KEYS = object()  # for the lists of add_user


def basic(name, password=PASSWORD):
    """Return the header with which a user sends its password."""
    return {"Authorization": "Basic " + base64.b64encode(f"{name}:{password}".encode()).decode()}


def user_env(name):
    """Return the variable with which a command logs in."""
    return {"RAFTEXAMPLE_USER": f"{name}:{PASSWORD}"}


def range_of(keys):
    """Return etcd's fields for a key, for a folder that ends with /, or for ALL_KEYS."""
    if keys is ALL_KEYS:
        return {"key": b"\0", "range_end": b"\0"}
    return {"key": keys.encode(), "range_end": keys[:-1].encode() + b"0" if keys.endswith("/") else b""}


def grant(node, role, right, keys, by=None):
    """Give a role the right "READ", "WRITE" or "READWRITE" for the keys of range_of."""
    node.call("auth/role/grant", by, name=role, perm={"permType": right, **range_of(keys)})


def add_user(node, name, *, read=(), write=(), write_only=(), is_admin=False, password=PASSWORD, by=None):
    """Add a user, and return the header of its requests.

    The lists have keys for range_of, and go into a role with the user's name. As in `user add`, `write` includes
    reading. Once users are enabled, `by` must be the header of an administrator."""
    node.call("auth/user/add", by, name=name, password=password)
    if is_admin:
        node.call("auth/user/grant", by, user=name, role="root")
    if read or write or write_only:
        node.call("auth/role/add", by, name=name)
        node.call("auth/user/grant", by, user=name, role=name)
    for right, listed in (("READ", read), ("READWRITE", write), ("WRITE", write_only)):
        for keys in listed:
            grant(node, name, right, keys, by)
    return basic(name, password)


def enable_users(node, password=PASSWORD):
    """Add the user root, and make all clients log in. Returns the header of root's requests."""
    root = add_user(node, "root", is_admin=True, password=password)
    node.call("auth/enable")
    node.cluster.wait_caught_up()
    return root


def token_of(node, name):
    """Log in as a user, and return the token. We wait until users are enabled."""
    login = json.dumps({"name": name, "password": PASSWORD})
    return wait_for(
        lambda: json.loads(node.http("POST", "/v3/auth/authenticate", login).body).get("token"), "a token for " + name
    )


def bearer(node, name):
    """Log in as a user, and return a header with the token. Unlike a password, it expires if it is not used."""
    return {"Authorization": "Bearer " + token_of(node, name)}
