"""Cause accidents in a cluster of three, and read what `status` and the web page say about them.

The functions work on both kinds of cluster that the manual sets up: a SecretCluster, and the
playground, which has fixed ids and no login, as in the Procfile.
"""

import json
import os
import shutil
import time

from tests.lib.python.commands import client_url, run, start_command
from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.relay import Relay
from tests.lib.python.secret import SecretCluster
from tests.lib.python.waiting import wait_for


def has_secret(cluster):
    return isinstance(cluster, SecretCluster)


def name_of(node):
    """Return the name by which `status` and the page call the node's member."""
    return node.name if has_secret(node.cluster) else str(node.id)


def env_for(node):
    """Return the variables with which a command calls this node."""
    secret = node.cluster.secret.path if has_secret(node.cluster) else None
    return {"RAFTEXAMPLE_URL": client_url(node), "RAFTEXAMPLE_SECRET": secret}


def status_at(node):
    """Return the output of `status --json`, or None if it printed no report. We add its `exit_code`, and
    give each member the `name` of name_of."""
    result = run("status", "--json", env=env_for(node))
    if not result.stdout:
        return None
    status = {**json.loads(result.stdout), "exit_code": result.returncode}
    for member in [] if has_secret(node.cluster) else status["members"]:
        member["name"] = member["id"]
    return status


# --- accidents ---


def lose_disk(node):
    """Kill the node, and delete its data."""
    node.kill()
    for folder in [node.data] if has_secret(node.cluster) else [node.wal_dir, node.snap_dir]:
        shutil.rmtree(folder)


def start_empty(node, **flags):
    """Start a node that has lost its disk. It gets a new id. With a secret, the cluster sees to that.
    On the playground, we replace the member as docs/fixed-ids.md says."""
    c = node.cluster
    if has_secret(c):
        node.start(**flags)
        return
    old, new = node.id, max(other.id for other in c.nodes) + 1
    helper = c.others(node)[0]
    with start_command("member", "replace", old, new, node.url, env=env_for(helper)) as replacing:
        try:
            wait_for(lambda: new in [m["id"] for m in helper.status()["members"]], "the new member")
        finally:
            replacing.kill()  # the old member is gone, so the command would only wait for the new one
    node.id, node.urls = new, ["%d=%s" % (new, node.url)]
    node.start(join=client_url(helper), **flags)
    for each in c.nodes:
        each.urls = ["%d=%s" % (other.id, other.url) for other in c.nodes]


def set_alarm(node, alarm, member, is_on):
    """Ask `node` to raise or disarm NOSPACE or CORRUPT for the member with the id `member`."""
    node.call("maintenance/alarm", action="ACTIVATE" if is_on else "DEACTIVATE", memberID=str(member), alarm=alarm)


def fill(node, share):
    """Write keys below /ballast/ until the data takes this share of its limit, or the store is full."""
    with KeepAlive(node) as connection:
        for i in range(10000):
            status = node.status()
            if status["data_bytes"] >= share * status["data_limit"]:
                return
            answer = connection.put("/ballast/%d" % i, os.urandom(status["data_limit"] // 100))
            if answer.status == 507:
                return
            assert answer.status == 204, answer
    raise AssertionError("the store does not fill up")


class ThinLink(Relay):
    """Listens at the peer port of a node that runs with --listen-peers at `hidden_port`. While
    `is_thin` is set, each connection carries only BYTES_PER_S to the node."""

    PIECE_BYTES = 16384
    BYTES_PER_S = 256 << 10

    def __init__(self, node, hidden_port):
        super().__init__(hidden_port, port=node.peer_port)
        self.is_thin = True

    def to_server(self, link, data):
        super().to_server(link, data)
        if self.is_thin:
            time.sleep(len(data) / self.BYTES_PER_S)
