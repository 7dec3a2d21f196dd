"""A node's resident memory peaks within a quarter above its keys and history, plus a fixed
amount. docs/limits.md states this bound, and the cases in which a node needs more.

The clusters have the default limits, so on a machine with 2 GiB or more the history takes up to
256 MiB. Use a build without sanitizers.
"""

import json
import os
import re
import unittest

from tests.bench.clients import memory
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.serving import MiB
from tests.lib.python.waiting import wait_for

FIXED = 64 * MiB
# A node keeps this much of the log in memory even if no member needs it.
SPARE_LOG = 8 * MiB

# A client has at most this much in flight.
BATCH_BYTES = 4 * MiB
# After this much, the writer looks at the size of the keys and of the history.
ROUND_BYTES = 16 * MiB

# The leader notices within 5 s that a member has stopped responding.
FLAGS = {"tick_ms": 100, "election_ticks": 50}

SMALL, OBJECT, LARGE = 100, 4096, MiB


def metric(node, name):
    text = node.page("/metrics").body.decode()
    return int(float(re.search(r"^raftexample_%s (\S+)" % name, text, re.M)[1]))


def keys_and_history(node):
    return metric(node, "data_bytes") + metric(node, "history_bytes")


def peak(node):
    return memory(node.proc.pid, "VmHWM")


def is_saving(node):
    return any(name.endswith(".tmp") for name in os.listdir(node.snap_dir))


class Memory(unittest.TestCase):
    def setUp(self):
        self.cluster = Cluster(3, FLAGS)
        self.addCleanup(self.cluster.__exit__, None, None, None)
        self.cluster.wait_level(3)
        self.leader = self.cluster.wait_leader()
        self.follower = self.cluster.others(self.leader)[0]
        self.stored = 0  # the most that keys and history have taken so far

    def write(self, size, n_keys, n_writes, after_round=lambda: None):
        """Write values of `size` bytes to `n_keys` keys, one key after the other."""
        value = os.urandom(size)
        per_batch = min(BATCH_BYTES // size, 100)
        per_round = ROUND_BYTES // size
        with KeepAlive(self.leader) as k:
            for first in range(0, n_writes, per_round):
                numbers = range(first, min(first + per_round, n_writes))
                for at in range(0, len(numbers), per_batch):
                    batch = [("/k/%d" % (i % n_keys), value) for i in numbers[at : at + per_batch]]
                    self.assertEqual(k.put_many(batch), len(batch))
                self.stored = max(self.stored, keys_and_history(self.leader))
                after_round()

    def wait_for_disk(self):
        """A snapshot keeps old versions until it is saved. The bound only holds if the writes
        leave the disk time for that."""
        wait_for(lambda: not any(map(is_saving, self.cluster.running())), "the snapshots")

    def check_peak(self, node, extra=0):
        allowed = self.stored * 5 // 4 + FIXED + extra
        print(
            "    %s: peak of %d MiB, allowed %d, keys and history %d"
            % ("leader" if node is self.leader else "follower", peak(node) / MiB, allowed / MiB, self.stored / MiB)
        )
        self.assertLess(peak(node), allowed)

    def check_peaks(self):
        self.cluster.wait_caught_up()
        for node in self.cluster.nodes:
            self.check_peak(node)

    def check_restart(self, extra=0):
        self.assertEqual(self.follower.stop(), 0)
        self.follower.start()
        self.cluster.wait_caught_up()
        self.check_peak(self.follower, extra)

    def check_return_of_memory(self):
        """Delete all keys and their history. The nodes must shrink by themselves."""
        self.leader.call("kv/deleterange", key=b"/k/", range_end=b"/k0")
        # A compaction keeps the changes of its own revision, and what they have replaced.
        r = self.leader.call("kv/put", key=b"/last", value=b"x")
        self.leader.call("kv/compaction", revision=r["header"]["revision"])
        for node in self.cluster.nodes:
            wait_for(lambda node=node: node.rss() < FIXED // 2, "%s to return its memory" % node)

    def distinct_keys(self, size, n):
        self.write(size, n, n)
        self.check_peaks()
        self.check_restart()
        self.check_return_of_memory()

    def few_keys(self, size, n_keys, n_writes):
        self.write(size, n_keys, n_writes, self.wait_for_disk)
        self.check_peaks()
        # A start holds the snapshot and all later entries.
        st = self.follower.status()
        self.check_restart(extra=(st["applied"] - st["snapshot_index"]) * size)
        self.check_return_of_memory()

    def test_distinct_small_values(self):
        self.distinct_keys(SMALL, 300000)

    def test_distinct_objects(self):
        self.distinct_keys(OBJECT, 30000)

    def test_distinct_large_values(self):
        self.distinct_keys(LARGE, 200)

    def test_overwritten_small_values(self):
        self.few_keys(SMALL, 1000, 300000)

    def test_overwritten_objects(self):
        self.few_keys(OBJECT, 1000, 100000)

    def test_overwritten_large_values(self):
        self.few_keys(LARGE, 16, 450)

    def test_import(self):
        path = os.path.join(self.cluster.dir, "keys.jsonl")
        with open(path, "w") as f:
            for i in range(100000):
                print(json.dumps({"key": "/k/%d" % i, "value": "v" * 1000}), file=f)
        command("import", client_url(self.leader), path)
        self.stored = keys_and_history(self.leader)
        self.check_peaks()

    def test_follower_that_stalls_again_and_again(self):
        def stall_or_catch_up():
            if self.follower.is_paused:
                self.follower.resume()
                self.cluster.wait_caught_up()
            else:
                self.follower.pause()

        self.write(OBJECT, 32768, 32768, stall_or_catch_up)
        self.check_peaks()

    def test_follower_that_is_briefly_down_needs_no_snapshot(self):
        self.follower.stop()
        self.write(OBJECT, 9000, 9000)
        self.assertLess(self.leader.status()["first_index"], 100)
        self.follower.start()
        self.check_peaks()

    def check_long_absence(self):
        self.write(OBJECT, 1000, 100000, self.wait_for_disk)
        self.check_peak(self.leader)
        self.assertLessEqual(self.leader.status()["log_bytes"], 2 * SPARE_LOG)

    def test_follower_that_is_down(self):
        self.follower.stop()
        self.check_long_absence()
        self.follower.start()
        self.check_peaks()

    def test_follower_that_hangs(self):
        self.follower.pause()
        self.leader.wait_said("no connection to " + self.follower.url)
        self.check_long_absence()
        self.follower.resume()
        self.check_peaks()
