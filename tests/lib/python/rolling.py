"""Restart the members of a cluster one by one while clients are using it, as an operator does
in a rolling upgrade."""

import os
import subprocess

from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for

ROUNDS = int(os.environ.get("ROUNDS", "1"))


def is_safe(cluster, node):
    """Return whether the leader reports that the node can be restarted."""
    lead = cluster.leader()
    status = lead and lead.status()
    return status and status.get("restart", {}).get(str(node.id), {}).get("safe")


def restart_all(cluster):
    """Restart each node ROUNDS times. At the end, all of them are ready."""
    for node in cluster.nodes * ROUNDS:
        wait_for(lambda node=node: is_safe(cluster, node), "a safe restart")
        assert node.stop() == 0, node.log()
        node.start(wait=False)
    wait_for(lambda: all(is_safe(cluster, node) for node in cluster.nodes), "the last member")


def restart_under(cluster, *command):
    """Restart the nodes while `command` runs. It prints "started" when its clients are
    connected, ends with its standard input, and exits with 0 if there was no error.
    Prints its last line."""
    with subprocess.Popen(command, stdin=subprocess.PIPE, stdout=subprocess.PIPE, text=True) as clients:
        try:
            first = clients.stdout.readline()
            assert first == "started\n", first
            restart_all(cluster)
            out = clients.communicate(timeout=120 * PATIENCE)[0]
        finally:
            clients.kill()
    assert clients.returncode == 0, out
    print("    " + out.splitlines()[-1])
