"""Mistakes that bring two histories under one --members. The wrong one confirms nothing, and the
command that the nodes print ends any wait. tests/sim/seats/histories.c has more of them."""

import os
import re
import shlex
import shutil
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import outcome
from tests.lib.python.lost_disks import check, data_of, put, start, wait_ready, wipe
from tests.lib.python.raw_http import Closed
from tests.lib.python.waiting import wait_for


def status_of_put(node):
    """A process that has just stopped its node opens the client port anew."""

    def attempt():
        try:
            return node.put("/lock", "x").status
        except ConnectionError, Closed:
            return None

    return node.wait(attempt, "a response")


class OneHistory(unittest.TestCase):
    def setUp(self):
        self.c = c = self.enterContext(Cluster(3, start=False))
        self.backup = os.path.join(c.dir, "backup")
        start(c.nodes)
        wait_ready(c.nodes)
        put(c[1], "/early")
        self.assertEqual(outcome("backup", "127.0.0.1:%d" % c[1].port, self.backup)[0], 0)

    def restore(self, node, url):
        status, said = outcome("restore", self.backup, "--id", "1", "--cluster", url, "--data-dir", data_of(node))
        self.assertEqual(status, 0, said)

    def wait_for_choice(self, node, kept):
        """Return the command from /health of `node` that keeps the history of `kept`."""

        def find():
            page = node.page("/health")
            return page and re.search(r"run on n%d: raftexample (.*? --choose)" % kept.id, page.body.decode())

        return shlex.split(node.wait(find, "the command")[1])

    def choose(self, command):
        status, said = outcome(*command)
        self.assertEqual(status, 0, said)
        self.assertIn("last write of this survivor: revision", said)
        wait_ready(self.c.nodes)

    def test_same_restore_on_all_machines(self):
        """Nothing says which of the three should go on, so all wait for a person."""
        c = self.c
        wipe(c.nodes)
        for node in c.nodes:
            self.restore(node, c[1].url)
        start(c.nodes)
        commands = [self.wait_for_choice(node, node) for node in c.nodes]
        self.choose(commands[0])
        wait_for(lambda: len({(node.status() or {}).get("cluster", node) for node in c.nodes}) == 1, "one cluster")
        put(c[3], "/late")
        check(c.nodes, "/early")
        check(c.nodes, "/late")

    def test_two_volumes_return_after_a_restore(self):
        c = self.c
        put(c[1], "/lost")
        check(c.nodes, "/lost")
        for node in c.nodes:
            node.kill()
            os.rename(data_of(node), data_of(node) + ".old")
        self.restore(c[1], c[1].url)
        start(c.nodes)
        wait_ready(c.nodes)
        put(c[1], "/late")
        wipe(c.nodes[1:])
        for node in c.nodes[1:]:
            shutil.move(data_of(node) + ".old", data_of(node))
        start(c.nodes[1:])
        commands = [self.wait_for_choice(node, c[1]) for node in c.nodes]
        self.assertEqual(status_of_put(c[2]), 503)
        self.choose(commands[0])
        check(c.nodes, "/late")
