"""Nodes on small volumes, each a tmpfs in a mount namespace of its own.

SECS=20 is the long form of the first test, with a larger volume.
"""

import base64
import contextlib
import glob
import json
import os
import socket
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.lib.python.commands import client_url, run, status
from tests.lib.python.raw_http import KeepAlive, request_bytes
from tests.lib.python.small_volume import MB, SmallCluster, can_mount
from tests.lib.python.waiting import rounds, wait_for


def metric(node, name):
    lines = node.page("/metrics").body.decode().splitlines()
    return next(float(line.split()[1]) for line in lines if line.startswith(name + " "))


def begin_backup(node, is_database=True):
    fields = {"User-Agent": "test"} if is_database else {}
    conn = node.conn()
    conn.send(request_bytes("POST", "/v3/maintenance/snapshot", b"{}", fields))
    return conn


def holds_deleted_database(node):
    for link in glob.glob("/proc/%d/fd/*" % node.proc.pid):
        with contextlib.suppress(FileNotFoundError):  # closed in the meantime
            if "database.tmp" in os.readlink(link):
                return True
    return False


@contextlib.contextmanager
def full_and_busy(node):
    """Fill the store, and overwrite its keys until the block ends. No write may fail."""
    value = os.urandom(MB // 10)
    done = threading.Event()

    def overwrite():
        with KeepAlive(node) as k:
            while not done.wait(0.001):
                answer = k.put("/k0", value)
                assert answer.status == 204, answer.body

    n = 0
    while node.put("/k%d" % n, value).status == 204:
        n += 1
    for i in range(n - 5, n):
        node.http("DELETE", "/k%d" % i)
    with ThreadPoolExecutor(1) as pool:
        writer = pool.submit(overwrite)
        try:
            yield
        finally:
            done.set()
            writer.result()


@unittest.skipUnless(can_mount(), "no mount namespace")
class Volume(unittest.TestCase):
    def test_overwrites_of_many_times_the_volume(self):
        seconds = int(os.environ.get("SECS", "0"))
        size = (128 if seconds else 25) * MB
        with SmallCluster(size) as c:
            c.start()
            node = c[1]
            self.assertLess(c.used(), 4 * MB)
            with KeepAlive(node) as k:
                for i in rounds(seconds, at_least=4 * size // 100000):
                    value = b"%10d" % i * 10000
                    self.assertEqual(k.put("/k%d" % (i % 10), value).status, 204)
            self.assertEqual(metric(node, "raftexample_snapshot_failures_total"), 0)
            self.assertEqual(node.said("disk is full"), [])
            node.kill()
            c.start()
            self.assertEqual(node.get("/k%d" % (i % 10)).body, value)

    def assert_blames_the_disk(self, node, code):
        (warning,) = node.status()["warning_details"]
        self.assertEqual((warning["code"], warning["remedy"]), (code, "enlarge the disk, or delete keys"))
        report = status(client_url(node))[1]
        self.assertEqual(report["warnings"], ["member 1: %(cause)s: %(remedy)s" % warning])

    def test_data_grows_until_the_disk_limits_it(self):
        with SmallCluster(32 * MB) as c:
            c.start()
            node = c[1]
            answers = [node.put("/k%d" % i, bytes(MB // 2)) for i in range(16)]
            self.assert_blames_the_disk(node, "data_near_limit")
            answers += [node.put("/k%d" % i, bytes(MB // 2)) for i in range(16, 24)]
            self.assertEqual([a.status for a in answers], [204] * 17 + [507] * 7)
            self.assertIn(b"by the disk of member 1", answers[-1].body)
            node.wait_said("enlarge the disk")
            self.assertEqual([node.put("/small%d" % i, bytes(50000)).status for i in range(12)][-1], 507)
            self.assert_blames_the_disk(node, "store_full")
            put = {"key": base64.b64encode(b"/e").decode(), "value": base64.b64encode(bytes(MB // 2)).decode()}
            self.assertIn(b"database space exceeded", node.http("POST", "/v3/kv/put", json.dumps(put)).body)
            self.assertEqual(node.http("DELETE", "/k0").status, 204)
            self.assertEqual(node.put("/e", bytes(MB // 2)).status, 204)

    def test_backup_takes_only_spare_space(self):
        def is_refused():
            with begin_backup(node) as conn:
                return b"use raftexample backup" in conn.response().body

        with SmallCluster(64 * MB) as c:
            c.start()
            node = c[1]
            for i in range(24):
                self.assertEqual(node.put("/k%d" % i, os.urandom(MB // 2)).status, 204)
            with begin_backup(node) as conn:
                self.assertEqual(conn.response().status, 200)

            # A backup that nobody reads ends when the data needs its space.
            with begin_backup(node) as conn:
                conn.sock.recv(1, socket.MSG_PEEK)
                with open(c.other, "wb") as f:
                    f.write(bytes(22 * MB))
                wait_for(
                    lambda: node.put("/k0", os.urandom(MB // 2)).status == 204 and not holds_deleted_database(node),
                    "the backup to end",
                )
                self.assertIn(b"needs the disk space of this backup", conn.response().body[-300:])

            # A snapshot may have shortened the log so far that a copy just fits again. Take
            # more space, and wait until the node has measured the volume.
            with open(c.other, "ab") as f:
                f.write(bytes(3 * MB))
            wait_for(is_refused, "the refusal of a backup")

    def test_backup_of_a_full_and_busy_store(self):
        with SmallCluster(96 * MB) as c:
            c.start()
            node = c[1]
            with full_and_busy(node):
                backup = run("backup", client_url(node), "-", text=False)
                self.assertEqual(backup.returncode, 0, backup.stderr)

                # A client that stops reading loses its backup, and the writes continue.
                with begin_backup(node, is_database=False) as conn:
                    conn.sock.recv(1, socket.MSG_PEEK)
                    goal = len(node.said("snapshot saved")) + 3
                    wait_for(lambda: len(node.said("snapshot saved")) >= goal, "snapshots")
                    self.assertIn(b"needs the disk space", conn.response().body[-300:])

    def test_backup_does_not_lower_the_limit(self):
        """The node can take the space of a backup back, so it refuses no write for it."""
        with SmallCluster(64 * MB) as c:
            c.flags["snapshot_count"] = 5
            c.start()
            node = c[1]
            for i in range(16):
                self.assertEqual(node.put("/k%d" % i, os.urandom(MB // 2)).status, 204)
            with begin_backup(node) as conn:
                conn.sock.recv(1, socket.MSG_PEEK)
                # Each snapshot ends with a measurement of the volume.
                goal = len(node.said("snapshot saved")) + 3
                wait_for(
                    lambda: node.put("/small", "v").status == 204 and len(node.said("snapshot saved")) >= goal,
                    "snapshots",
                )
                self.assertTrue(holds_deleted_database(node))
                for i in range(16, 32):
                    self.assertEqual(node.put("/k%d" % i, os.urandom(MB // 2)).status, 204)

    def test_another_program_fills_the_volume(self):
        with SmallCluster(200 * MB) as c:
            c.start()
            node = c[1]
            self.assertEqual(node.put("/kept", "v").status, 204)
            self.assertEqual(node.put("/k", "v").status, 204)
            c.fill()
            wait_for(lambda: node.put("/k", bytes(MB // 2)).status == 507, "a refusal")
            node.wait_said("the disk is full")
            self.assertEqual(metric(node, "raftexample_disk_full"), 1)
            self.assertEqual(node.http("DELETE", "/k").status, 204)

            # An interrupted write, whose copy has no space either.
            node.kill()
            with open(sorted(glob.glob(node.wal_dir + "/*.wal"))[-1], "r+b") as f:
                f.seek(len(f.read().rstrip(b"\0")) // 8 * 8 + 1024)
                f.write(b"x")
            c.fill()
            c.start()
            node.wait_said("not written completely")
            self.assertEqual(node.get("/kept").body, b"v")
            os.unlink(c.other)
            wait_for(lambda: node.put("/k", bytes(MB)).status == 204, "a write")
            self.assertEqual(metric(node, "raftexample_disk_full"), 0)
