"""A container pays for more than the heap of its node: for the buffers of sockets, for files on a
tmpfs, and for commands that run beside the node. None of these may get the node killed.

The container is a control group. Only version 2 charges for sockets, so we also add them up
ourselves. `tests/faults/with-cgroup-v2 scripts/test test_container` uses that version."""

import contextlib
import os
import re
import socket
import subprocess
import sys
import tempfile
import unittest
from pathlib import Path

import pytest

from tests.faults.greedy.limits import MiB, make_group
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.data_files import DUMP
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import KeepAlive, request_bytes
from tests.lib.python.settings import BINARY
from tests.lib.python.small_volume import SmallCluster, can_mount
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

MEMORY = 128 * MiB
VALUE_BYTES = 100000


def unread_bytes(port):
    """Return how much the kernel has received for the connections of a port."""
    rows = [line.split() for line in Path("/proc/net/tcp").read_text().splitlines()[1:]]
    return sum(int(row[4].split(":")[1], 16) for row in rows if row[1].endswith(":%04X" % port) and row[3] != "0A")


def heap_bytes(process):
    return int(re.search(r"RssAnon:\s*(\d+)", Path("/proc/%d/status" % process.pid).read_text())[1]) << 10


def write_keys(node, size):
    """Write `size` bytes that cannot be compressed. Returns the share that the node accepts."""
    value, n = os.urandom(VALUE_BYTES), size // VALUE_BYTES
    with KeepAlive(node) as conn:
        return sum(conn.put("/k/%d" % i, value).status == 204 for i in range(n)) / n


@pytest.mark.unsanitized
class Container(unittest.TestCase):
    def setUp(self):
        self.stack = contextlib.ExitStack()
        self.addCleanup(self.stack.close)
        self.group = self.new_group("node", MEMORY)
        # The runner keeps the directories of other tests in memory.
        self.disk = self.stack.enter_context(tempfile.TemporaryDirectory(dir=os.environ.get("TMPDIR", "/var/tmp")))

    def new_group(self, name, memory):
        group = make_group("%s-%d" % (name, os.getpid()), memory)
        if group is None:
            self.skipTest("needs a control group")
        self.stack.callback(group.rmdir)
        return group

    def inside(self, *command, group=None):
        return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str((group or self.group) / "cgroup.procs"), *command]

    def run_inside(self, *command, group=None, stdin=""):
        return subprocess.run(
            self.inside(*command, group=group),
            input=stdin,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
            check=False,
            env={**os.environ, "TMPDIR": self.disk},
        )

    def new_node(self):
        return self.stack.enter_context(Cluster(1, start=False))[1]

    def node_with_tmpfs(self):
        """Return a node whose cluster.data is a tmpfs that is far larger than the container."""
        if not can_mount():
            self.skipTest("needs a mount namespace")
        return self.stack.enter_context(SmallCluster(2048 * MiB))[1]

    def start(self, node, **flags):
        node.spawn(self.inside(*node.command(**{"data_dir": self.disk + "/data", **flags})))
        node.cluster.wait_ready()
        return node

    def test_waiting_uploads(self):
        node = self.start(self.new_node())
        write_keys(node, 50 * MiB)
        body = bytes(1400000)
        pool = []
        for _ in range(80):  # the kernel enlarges the buffers of connections that were fast
            pool.append(self.stack.enter_context(KeepAlive(node)))
            self.assertEqual(pool[-1].request("PUT", "/big", body, {"If-Match": "*"}).status, 412)
        crowd = [self.stack.enter_context(socket.create_connection(("127.0.0.1", node.port))) for _ in range(400)]

        # No upload is complete, so all but the first few have to wait.
        request = request_bytes("PUT", "/big", body, close=False)[:-1]
        for sock in [conn.conn.sock for conn in pool] + crowd:
            sock.setblocking(False)
            with contextlib.suppress(OSError):
                sock.send(request)
        for _ in range(100):  # each request takes a turn of the node
            self.assertEqual(node.page("/livez").status, 200)
        self.assertLess(unread_bytes(node.port) + heap_bytes(node.proc), MEMORY * 0.86)
        self.assertEqual(node.put("/small", b"1").status, 204)

    def test_data_on_a_tmpfs(self):
        node = self.node_with_tmpfs()
        self.start(node, data_dir=node.cluster.data)
        node.wait_said("is on a tmpfs")
        limit = node.status()["data_limit"]
        self.assertGreater(limit, MEMORY / 10)
        for _ in range(8):
            self.assertEqual(write_keys(node, limit * 9 // 10), 1)
        self.assertLess(write_keys(node, 2 * limit), 0.6)
        node.kill()
        self.start(node, data_dir=node.cluster.data)
        self.assertEqual(len(node.get("/k/0").body), VALUE_BYTES)

    def test_archive_on_a_tmpfs(self):
        node = self.node_with_tmpfs()
        self.start(node, archive=node.cluster.data + "/archive")
        wait_for(lambda: write_keys(node, 8 * MiB) and node.said("have used up their half"), "a full archive", 120)
        self.assertLess(node.cluster.used(), MEMORY * 0.55)
        node.kill()
        self.start(node, archive=node.cluster.data + "/archive")
        self.assertEqual(node.put("/k/0", b"1").status, 204)

    def test_large_values_get_the_memory_that_the_refusal_names(self):
        flags = {"max_value_size": "10MiB"}
        with Cluster(1, start=False) as c:
            refusal = self.run_inside(*c[1].command(data_dir=self.disk, **flags))
        self.assertEqual(refusal.returncode, 1)
        need = re.search(r"--max-value-size: values of 10.0 MiB need (\d+) MiB", refusal.stderr)

        self.group = self.new_group("larger", int(need[1]) * MiB)
        node, value = self.start(self.new_node(), **flags), os.urandom(10 * MiB)
        self.assertEqual(node.put("/large", value).status, 204)
        self.assertLess(write_keys(node, node.status()["data_limit"]), 1)
        for _ in range(6):
            self.assertEqual(node.put("/large", value).status, 204)
        node.kill()
        self.assertEqual(self.start(node, **flags).get("/large").body, value)

    def test_flags_that_exceed_the_memory(self):
        flags = {
            "max_data": "10GiB",
            "history_bytes": "10GiB",
            "history": "24h",
            "snapshot_count": 10**9,
            "snapshot_catchup_entries": 10**9,
        }
        node = self.start(self.new_node(), **flags)
        self.assertEqual(write_keys(node, 60 * MiB), 1)
        self.assertLess(write_keys(node, 2 * MEMORY), 0.5)
        node.kill()
        self.assertEqual(len(self.start(node, **flags).get("/k/0").body), VALUE_BYTES)

    def test_long_commands_ignore_the_memory_of_others(self):
        """A neighbour fills the container with heap and shared memory, as a database does."""
        node = self.stack.enter_context(Cluster(1))[1]
        url = "127.0.0.1:%d" % node.port
        node.put("/k/first", b"1")
        followers = []
        for i, words in enumerate((["watch", url, "/k/"], ["changes", url, "/k/", "--follow"])):
            followers.append(Process("%s/log%d" % (self.disk, i)).spawn(self.inside(BINARY, *words)))
            self.stack.callback(followers[-1].kill)
        wait_for(lambda: node.put("/k/first", b"2") and all(f.said("/k/first") for f in followers), "their start")
        neighbour = self.stack.enter_context(
            subprocess.Popen(
                self.inside(
                    sys.executable,
                    "-Sc",
                    """if True:
            import mmap, sys
            heap, shared = b"x" * (16 << 20), mmap.mmap(-1, 92 << 20, mmap.MAP_SHARED | mmap.MAP_POPULATE)
            print(flush=True)
            sys.stdin.read()""",
                ),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
            )
        )
        neighbour.stdout.readline()
        for _ in range(10):  # a guard would measure again after so many bytes
            node.put("/k/large", b"x" * MiB)
        node.put("/k/last", b"1")
        for follower in followers:
            follower.wait(lambda f=follower: f.said("/k/last"), "the last change")
        self.assertIsNone(neighbour.poll())

    def test_commands_beside_the_node(self):
        archive, backup = self.disk + "/archive", self.disk + "/backup"
        node = self.start(self.new_node(), archive=archive)
        url = "127.0.0.1:%d" % node.port
        write_keys(node, 24 * MiB)
        export = run("export", url, status=0).stdout
        self.assertEqual(self.run_inside(BINARY, "backup", url, backup).returncode, 0)
        node.proc.terminate()  # completes the archive
        node.wait_exit()
        subprocess.run(["cp", "-r", self.disk + "/data", self.disk + "/old"], check=True)
        self.start(node)

        sidecar = self.stack.enter_context(
            subprocess.Popen(
                self.inside(
                    sys.executable,
                    "-c",
                    "import sys; b = b'x' * %d; print(flush=True); sys.stdin.read()"
                    % (MEMORY * 3 // 4 - heap_bytes(node.proc)),
                ),
                stdin=subprocess.PIPE,
                stdout=subprocess.PIPE,
            )
        )
        sidecar.stdout.readline()
        member = ["--id", "1", "--cluster", "1=" + node.url, "--data-dir", self.disk + "/new"]
        needs = []
        for command in (
            [BINARY, "archive", backup],
            [BINARY, "archive", archive, "--verify"],
            [BINARY, "export", archive],
            [BINARY, "view", backup],
            [BINARY, "restore", backup, *member],
            [BINARY, "recover", self.disk + "/old", *member],
            [BINARY, "undo", url, "/k/", "--from", backup, "--dry-run"],
            [BINARY, "import", url, "-"],
            [DUMP, self.disk + "/old"],
        ):
            with self.subTest(command=command):
                refusal = self.run_inside(*command, stdin=export)
                self.assertEqual(refusal.returncode, 1, refusal.stderr)
                needs.append(
                    int(re.search(r"not enough memory: the command needs [a-z ]+ (\d+) MiB", refusal.stderr)[1])
                )
        self.assertAlmostEqual(needs[0], 26, delta=4)
        self.assertEqual(
            self.run_inside(BINARY, "archive", backup, group=self.new_group("alone", 32 * MiB)).returncode, 0
        )

        # These need little memory.
        for command in (["health", url], ["status", url], ["backup", url, "-"], ["export", url]):
            self.assertEqual(self.run_inside(BINARY, *command).returncode, 0, command)
        self.assertIsNone(sidecar.poll())
        self.assertEqual(node.put("/k/0", b"1").status, 204)
