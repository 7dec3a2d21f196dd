"""Restart the members of a cluster one by one while clients are using it, as an operator does
in a rolling upgrade."""

import itertools
import subprocess
import time

from tests.lib.python.settings import PATIENCE, time_for
from tests.lib.python.waiting import wait_for


def is_safe(cluster, node):
    """Return whether the leader reports that the node can be restarted."""
    lead = cluster.leader()
    status = lead and lead.status()
    return status and status.get("restart", {}).get(str(node.id), {}).get("safe")


def restart_all(cluster, seconds=0):
    """Restart each node, and go on doing so until `seconds` have passed. At the end, all of them are ready."""
    end = time.monotonic() + seconds
    for i, node in enumerate(itertools.cycle(cluster.nodes)):
        if i >= len(cluster.nodes) and time.monotonic() >= end:
            break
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
            restart_all(cluster, time_for(10))
            out = clients.communicate(timeout=120 * PATIENCE)[0]
        finally:
            clients.kill()
    assert clients.returncode == 0, out
    print("    " + out.splitlines()[-1])
