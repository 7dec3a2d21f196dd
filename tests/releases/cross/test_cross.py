"""Clusters with members on different kinds of machines, and data directories that move
between them. tests/releases/cross/run builds the programs."""

import base64
import itertools
import os
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

# Ticks are rare, because an emulator needs much processor time for each.
EMULATED = {"tick_ms": 100, "election_ticks": 100}

# The program of each member, by its id. Member 1 runs on this machine's processor. The other two
# are emulated, as the same processor if only one was built.
FOREIGN = os.environ.get("CROSS_PROGRAMS", "").split(":")
PROGRAMS = {1: BINARY, 2: FOREIGN[0], 3: FOREIGN[-1]}

# A value that is larger than one piece of its message, and short ones.
VALUES = [bytes(range(256)) * 4000, b"", b"short"]


def b64(text):
    return base64.b64encode(text.encode()).decode()


def mixed_cluster(certs=None, **flags):
    c = Cluster(3, dict(EMULATED, **flags), start=False, certs=certs)
    for node in c.nodes:
        node.binary = PROGRAMS[node.id]
    return c


@unittest.skipUnless(all(FOREIGN), "tests/releases/cross/run runs it")
class Kinds(unittest.TestCase):
    def check_alike(self, c):
        """All members have the same data. The checksum covers every change."""
        c.wait_caught_up()
        revision = max(int(n.call("maintenance/status")["header"]["revision"]) for n in c.nodes)
        hashes = {n.call("maintenance/hash", revision=revision)["hash"] for n in c.nodes}
        self.assertEqual(len(hashes), 1, hashes)

    def lead(self, c, node):
        if c.wait_leader() is not node:
            command("move-leader", client_url(c.nodes[0]), node.id)
            wait_for(lambda: c.leader() is node, "node %d to lead" % node.id)

    def use(self, c, node):
        """Write and read through one member, over HTTP and etcd's API."""
        for i, value in enumerate(VALUES):
            key = "/value/%d/%d" % (node.id, i)
            self.assertEqual(node.put(key, value).status, 204)
            for n in c.nodes:
                self.assertEqual(n.get(key).body, value)
        lease = node.call("lease/grant", TTL=1000)["ID"]
        key = b64("/txn/%d" % node.id)
        txn = {
            "compare": [{"key": key, "target": "VERSION", "result": "EQUAL", "version": 0}],
            "success": [{"requestPut": {"key": key, "value": b64("1"), "lease": lease}}],
            "failure": [{"requestRange": {"key": key}}],
        }
        self.assertTrue(node.call("kv/txn", **txn)["succeeded"])
        for n in c.nodes:
            r = n.call("kv/txn", **txn)
            self.assertNotIn("succeeded", r)
            self.assertEqual(r["responses"][0]["response_range"]["kvs"][0]["lease"], lease)
            self.assertEqual(n.call("lease/timetolive", ID=lease, keys=True)["keys"], [key])

    def test_each_leads_and_serves(self):
        with mixed_cluster() as c:
            c.start()
            for node in c.nodes:
                self.lead(c, node)
                self.use(c, node)
            self.check_alike(c)

    def test_each_sends_a_snapshot_to_each(self):
        with mixed_cluster(snapshot_count=100, snapshot_catchup_entries=10) as c:
            c.start()
            numbers = itertools.count()
            for sender in c.nodes:
                for receiver in c.others(sender):
                    with self.subTest(sender=sender.id, receiver=receiver.id):
                        self.lead(c, sender)
                        receiver.stop()
                        with KeepAlive(sender) as k:
                            for n in itertools.islice(numbers, 300):
                                self.assertEqual(k.put("/k%d" % (n % 70), b"%d" % n).status, 204)
                        receiver.start()
                        receiver.wait_said("restored from a snapshot")
                        self.check_alike(c)
                        self.assertEqual(receiver.get_local("/k%d" % (n % 70)).body, b"%d" % n)

    def test_directories_move(self):
        """The program of each kind of machine opens the directories of the others."""
        with mixed_cluster(snapshot_count=20) as c:
            for life in range(3):
                for node in c.nodes:
                    node.binary = PROGRAMS[(node.id + life - 1) % 3 + 1]
                c.start()
                with KeepAlive(c.wait_leader()) as k:
                    for i in range(50):
                        self.assertEqual(k.put("/%d/%d" % (life, i), b"%d" % i).status, 204)
                self.check_alike(c)
                for node in c.nodes:
                    for i in range(50 * (life + 1)):
                        self.assertEqual(node.get_local("/%d/%d" % divmod(i, 50)).body, b"%d" % (i % 50))
                for node in c.nodes:  # without a clean shutdown
                    node.kill()
            self.check_dumps(c)

    def check_dumps(self, c):
        """raftexample-dump prints the same on all kinds of machines."""
        dumps = [command(c.data, program=program + "-dump") for program in PROGRAMS.values()]
        self.assertGreater(len(dumps[0].splitlines()), 100)
        self.assertEqual(dumps, 3 * dumps[:1])

    def test_commands(self):
        """Run commands with the program of each machine, on each member."""
        with mixed_cluster() as c:
            c.start()
            self.use(c, c[2])
            for args in (("health",), ("member", "list"), ("export",), ("changes",)):
                for node in c.nodes:
                    with self.subTest(command=args, member=node.id):
                        said = {command(*args, client_url(node), program=program) for program in PROGRAMS.values()}
                        self.assertEqual(len(said), 1, said)

    def test_tls(self):
        with mixed_cluster(certs="certs") as c:
            c.start()
            for node in c.nodes:
                self.assertEqual(node.put("/%d" % node.id, VALUES[0]).status, 204)
                self.assertEqual(c.others(node)[0].get("/%d" % node.id).body, VALUES[0])

    def test_backups_are_restored(self):
        with mixed_cluster() as c:
            c.start()
            self.use(c, c[1])
            self.check_alike(c)
            for node in c.nodes:
                backup = os.path.join(c.dir, "backup%d" % node.id)
                command("backup", client_url(node), backup, program=node.binary)
                program = PROGRAMS[node.id % 3 + 1]
                with self.subTest(made_by=node.binary, restored_by=program):
                    self.check_backup(backup, program, PROGRAMS[(node.id + 1) % 3 + 1])

    def check_backup(self, backup, restores, opens):
        with Cluster(1, EMULATED, start=False) as c:
            command("restore", backup, "--id", 1, "--cluster", "1=" + c[1].url, "--data-dir", c.data, program=restores)
            c[1].binary = opens
            c.start()
            for i, value in enumerate(VALUES):
                self.assertEqual(c[1].get("/value/1/%d" % i).body, value)
