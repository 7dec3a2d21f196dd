"""Typical maintenance of a cluster with TLS, while clients write and read: no
acknowledged write is lost, and no read misses one."""

import random
import shutil
import threading
import time
import unittest

import pytest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command, finish, start_command
from tests.lib.python.data_files import make_members
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import Closed
from tests.lib.python.settings import SEED
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer

pytestmark = pytest.mark.slow


class Reader(threading.Thread):
    """Reads acknowledged writes at random nodes until it is stopped."""

    def __init__(self, writer):
        super().__init__(daemon=True)
        self.writer = writer
        self.halt = threading.Event()
        self.rng = random.Random(SEED)
        self.n_read = 0
        self.wrong = []

    def run(self):
        while not self.halt.is_set():
            acked = list(self.writer.acked.items())[-200:]
            nodes = self.writer.nodes()
            if not acked or not nodes:
                time.sleep(0.01)
                continue
            key, value = self.rng.choice(acked)
            try:
                r = self.rng.choice(nodes).get(key, timeout=15)
            except OSError, Closed:
                continue
            if r.status == 404 or (r.status == 200 and r.body != value):
                self.wrong.append((key, r))
            self.n_read += r.status == 200


class Maintenance(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(Cluster(3, certs="certs"))
        self.flags = ["--cacert", self.c.flags["peer_ca"]]
        self.writer = Writer(self.c, "life")
        self.reader = Reader(self.writer)
        self.writer.start()
        self.reader.start()

    def wait_writes(self):
        n = len(self.writer.acked)
        wait_for(lambda: len(self.writer.acked) > n + 20, "writes")

    def check(self):
        self.wait_writes()
        self.writer.stop()
        self.reader.halt.set()
        self.reader.join()
        self.assertEqual(self.reader.wrong, [])
        self.assertGreater(self.reader.n_read, 0)
        self.c.wait_caught_up()
        self.writer.check(self.c.running())

    def test_rolling_restart(self):
        for node in self.c.nodes:
            self.wait_writes()
            self.assertEqual(node.stop(), 0)
            self.wait_writes()
            node.start()
            self.c.wait_caught_up()
        self.check()

    def test_all_machines_are_replaced(self):
        for old in (1, 2, 3):
            new = self.c.add_node(old + 3)
            new.urls = ["%d=%s" % (new.id, new.url)]
            new.join = False
            other = next(n for n in self.c.running() if n.id != old)
            url = "https://127.0.0.1:%d" % other.port
            proc = start_command("member", "replace", url, old, new.id, new.url, *self.flags)
            new.start(join=url)
            finish(proc)
            self.assertEqual(self.c[old].wait_exit(), 0)
            self.wait_writes()
        self.assertEqual([n.id for n in self.c.running()], [4, 5, 6])
        self.check()

    def test_all_members_move(self):
        self.wait_writes()
        for node in self.c.nodes:
            node.stop()
        for node in self.c.nodes:
            node.peer_port = free_port()
        for node in self.c.nodes:
            node.urls = [n.url for n in self.c.nodes]
            node.start(moved=True, wait=False)
        self.check()
        for node in self.c.nodes:
            node.stop()
            node.start()
            wait_for(lambda n=node: [m["url"] for m in n.status()["members"]] == n.urls, "the new URLs")

    def test_majority_is_lost(self):
        self.check()
        survivor = self.c.nodes[0]
        for node in self.c.nodes[1:]:
            node.kill()
            shutil.rmtree(node.wal_dir)
            shutil.rmtree(node.snap_dir)
        survivor.stop()
        with Cluster(3, certs="certs", start=False) as new:
            make_members(["recover"], survivor.wal_dir, new)
            new.start()
            self.writer.check(new.nodes)
            url = "https://127.0.0.1:%d" % new[1].port
            self.assertEqual(command("member", "list", url, "--cacert", new.flags["peer_ca"]).count("https://"), 6)
