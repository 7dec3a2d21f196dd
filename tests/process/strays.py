"""What the tests about stray nodes and second histories share: the accidents, and what an
operator reads and types afterwards."""

import contextlib
import json
import re
import shlex
import shutil
import subprocess
import unittest

from tests.lib.python.cluster import ELECTION_S
from tests.lib.python.commands import outcome
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import Closed
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

WAITS = "the files stay in place"

# New members of such a cluster need a snapshot, so they do not see its first entries.
SNAPSHOTS = {"snapshot_count": 20, "snapshot_catchup_entries": 5}


def url_of(node):
    return "127.0.0.1:%d" % node.port


def answer_of(node, method, target, **more):
    """Return the response, or None. The client port is closed for a moment when a process
    opens or closes its node."""
    node.check()
    try:
        return node.http(method, target, **more)
    except OSError, Closed:
        return None


def keys_of(node):
    """Return the keys below /k/, or None if the node does not serve them."""
    r = answer_of(node, "GET", "/k/", headers={"Accept": "application/x-ndjson"})
    if r is None or r.status != 200:
        return None
    return {json.loads(line)["key"] for line in r.body.splitlines()}


def ways_in(message):
    """Return the steps in a message about two histories, in the order in which it has them."""
    return re.findall(r"give up .*? \(((?:run on|restart|stop) .*?)\)(?:\.|$)", message, re.MULTILINE)


def command_in(way):
    """Return the arguments of the command in a step."""
    return shlex.split(way.split(": raftexample ", 1)[1])


def copy_files(source, target):
    subprocess.run(["cp", "-a", "--sparse=always", source, target], check=True)


class Strays(unittest.TestCase):
    def found(self, n=3, flags=None):
        self.c = self.enterContext(SeatedCluster(n, {"auto_move_leader=false": True, **(flags or {})}))
        return list(self.c.nodes)

    def start(self, nodes, listing=None):
        for node in nodes:
            node.listing = listing or node.listing
            node.start(wait=False)
        for node in nodes:
            node.wait_listening()

    def add_seat_at(self, dead):
        """Return a new machine that has got the address of a dead one."""
        node = self.c.add_seat()
        node.peer_port = dead.peer_port
        return node

    def let_nodes_compare(self):
        """Let more time pass than any node waits for another before it acts."""
        self.c.pass_time(12 * ELECTION_S)

    # --- clients ---

    def put(self, node, key, headers=None):
        """Create a key, with exactly one write. An attempt that has run out of time may still take
        effect, and tests compare the number of writes."""

        def is_confirmed():
            r = answer_of(node, "PUT", key, body="x", headers={"If-None-Match": "*", **(headers or {})})
            return r is not None and r.status in (204, 412)

        if not (node.is_ready() and is_confirmed()):
            self.c.hurry_until(is_confirmed, node.name + " to confirm a write")

    def fill(self, node, prefix, n):
        keys = {"/k/%s%d" % (prefix, i) for i in range(n)}
        for key in sorted(keys):
            self.put(node, key)
        return keys

    def wait_keys(self, nodes, keys):
        for node in nodes:
            self.c.hurry_until(lambda n=node: n.is_ready() and keys_of(n) == keys, node.name + " to serve its keys")

    def assert_serving(self, nodes, keys):
        """Check that the nodes serve exactly these keys now, and confirm writes."""
        for node in nodes:
            self.assertEqual(node.waits_for(), "")
            self.assertEqual(keys_of(node), keys)
            self.assertEqual(node.put("/probe", "x").status, 204)

    def wait_voting(self, nodes):
        def all_vote():
            return all(
                [m["role"] for m in (n.status() or {}).get("members", [])] == ["voter"] * len(nodes) and n.is_ready()
                for n in nodes
            )

        self.c.hurry_until(all_vote, "all nodes to vote")

    # --- the operator ---

    def command(self, *args):
        """A node answers recover only after a survey, which may need a timeout."""
        with self.c.hurried() if args[0] == "recover" else contextlib.nullcontext():
            return outcome(*args)

    def must(self, *args):
        status, said = self.command(*args)
        self.assertEqual(status, 0, said)
        return said

    def refused(self, *args):
        status, said = self.command(*args)
        self.assertEqual(status, 1, said)
        return said

    def lead(self, node):
        wait_for(lambda: outcome("move-leader", url_of(node), node.name)[0] == 0, node.name + " to lead")

    def back_up(self, node):
        self.must("backup", url_of(node), self.c.dir + "/backup")

    def restore(self, node, *flags):
        self.must(
            "restore",
            self.c.dir + "/backup",
            "--id",
            "1",
            "--cluster",
            "1=" + node.url,
            "--data-dir",
            node.data,
            *flags,
        )

    # --- disks ---

    def image(self, node):
        """Copy the directory as a snapshot of its volume would."""
        node.pause()
        copy_files(node.data, node.data + ".image")
        node.resume()

    def set_back(self, nodes):
        for node in nodes:
            if node.is_running():
                node.kill()
        for node in nodes:
            shutil.rmtree(node.data)
            copy_files(node.data + ".image", node.data)

    def leave_data_of_package(self, node):
        """The Debian package starts a cluster of one when it is installed."""
        node.spawn(
            [
                BINARY,
                "--id",
                "1",
                "--cluster",
                "http://127.0.0.1:%d" % free_port(),
                "--port",
                str(node.port),
                "--data-dir",
                node.data,
            ]
        )
        node.wait_said("ready to serve")
        self.assertEqual(node.stop(), 0)
