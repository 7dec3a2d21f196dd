"""Helpers for tests of features that only work once all members support them.

They send requests that need such a feature (proto/capabilities.h), and look up which releases the
log has recorded for the members.
"""

import json

from tests.lib.python.data_files import dump
from tests.lib.python.waiting import wait_for


def add_user(node):
    return node.http("POST", "/v3/auth/user/add", json.dumps({"name": "anna", "password": "x"}))


def name_of_new_key(node, folder):
    """Write a key that releases store under different names into an empty folder, and return
    its name there."""
    assert node.put(folder + "ticket%20%2312", b"1").status == 204
    listed = node.http("GET", folder, headers={"Accept": "application/x-ndjson"})
    return json.loads(listed.body.splitlines()[0])["key"][len(folder) :]


def recorded_releases(node):
    """Return the release of each member according to the log on the node's disk, or None if the
    last entry about the member has no release."""
    dumped = dump("--json", node.wal_dir)
    items = map(json.loads, dumped.stdout.splitlines())
    return {
        member["id"]: member.get("release")
        for item in items
        if item["kind"] == "entry"
        for member in item.get("names", [])
    }


def wait_recorded(c):
    """Wait until the leader has logged the releases of all members, and all have applied that."""

    def is_logged():
        releases = recorded_releases(c.wait_leader())
        return all(releases.get(node.id) for node in c.nodes)

    wait_for(is_logged, "the releases in the log")
    c.wait_caught_up()
