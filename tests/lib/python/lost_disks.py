"""Start the nodes of a Cluster with --members, each in a directory of its own, and wipe these."""

import functools
import os
import shutil

from tests.lib.python.commands import outcome
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for


def data_of(node):
    return os.path.join(node.cluster.dir, "data%d" % node.id)


def command_of(node, **flags):
    members = ",".join("n%d=%s" % (n.id, n.url) for n in node.cluster.nodes)
    args = [
        BINARY,
        "--members",
        members,
        "--name",
        "n%d" % node.id,
        "--port",
        str(node.port),
        "--data-dir",
        data_of(node),
        "--tick-ms",
        "20",
    ]
    for name, value in flags.items():
        args += ["--" + name.replace("_", "-"), value]
    return args


def start(nodes, **flags):
    for node in nodes:
        node.command = functools.partial(command_of, node)
        node.start(**flags)


def wait_ready(nodes):
    for node in nodes:
        # The port is closed for a moment when a node starts over.
        node.wait(lambda node=node: (page := node.page("/readyz")) and page.status == 200, "readiness")


def wipe(nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        shutil.rmtree(data_of(node))


def lose_majority(c):
    """Found the cluster, and leave n2 and n3 running with empty disks."""
    start(c.nodes)
    wait_ready(c.nodes)
    wipe(c.nodes[1:])
    start(c.nodes[1:])
    for node in c.nodes:
        node.wait_said("--in-place")


def recover(node, *flags):
    return outcome("recover", data_of(node), "--in-place", *flags)


def put(node, key):
    wait_for(lambda: node.put(key, "kept").status == 204, "a write")


def check(nodes, key):
    for node in nodes:
        wait_for(lambda node=node: node.get(key).body == b"kept", "the value")
