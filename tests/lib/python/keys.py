"""Read and delete all keys of a node, and encode keys for etcd's API."""

import base64

NDJSON = {"Accept": "application/x-ndjson"}


def revision_of(node):
    """Return the current revision of the store, as text."""
    return node.http("GET", "/none", headers=NDJSON).headers["x-revision"]


def b64(data):
    return base64.b64encode(data).decode()


def delete_all(node):
    assert node.http("POST", "/v3/kv/deleterange", b'{"key":"AA==","range_end":"AA=="}').status == 200


def encoded(text):
    return base64.b64encode(text.encode()).decode()


def stored(node):
    """Return all keys with their values, as bytes."""
    return {
        base64.b64decode(kv["key"]): base64.b64decode(kv.get("value", ""))
        for kv in node.call("kv/range", key=b"\0", range_end=b"\0").get("kvs", [])
    }
