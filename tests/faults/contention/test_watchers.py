"""A file that `raftexample watch PREFIX -- COMMAND` maintains ends up equal to the store."""

import concurrent.futures
import json
import os
import random
import unittest

from tests.faults.contention.guarded import AS_ADMIN, PREFIX, USUAL_TIMERS, Client, GuardedCluster, shim
from tests.lib.python import rolling
from tests.lib.python.settings import SEED
from tests.lib.python.waiting import wait_for

prepare = shim

N_CHANGES = 1000

# The pause lets changes arrive after the export has read the keys, but before the run is over.
COMMAND = (
    """
    echo begin >>runs
    raftexample export %s >file.new && mv file.new file
    status=$?
    sleep 0.1
    echo end >>runs
    exit $status"""
    % PREFIX
)


class Mirror:
    """A watch that maintains the file, and the keys that we expect in it."""

    def __init__(self, cluster):
        self.cluster = cluster
        self.expected = {}
        self.put("first", "0")
        self.watch = Client(cluster, "watch", cluster.nodes)
        self.watch.start("watch", PREFIX, "--", "sh", "-c", COMMAND)
        self.wait_equal()

    def put(self, name, value):
        self.cluster.insist("PUT", PREFIX + name, value)
        self.expected[PREFIX + name] = value

    def delete(self, name):
        self.cluster.insist("DELETE", PREFIX + name)
        del self.expected[PREFIX + name]

    def in_file(self):
        if not os.path.exists(self.cluster.path("file")):
            return None
        return keys_of(self.cluster.lines_of("file"))

    def wait_equal(self):
        """Wait until the file equals the store, and no run is in progress. Then check
        that the runs so far did not overlap."""
        self.watch.wait(
            lambda: self.in_file() == self.expected and self.cluster.lines_of("runs")[-1] == "end",
            "the file to be up to date",
        )
        listing = self.cluster.insist("GET", PREFIX, headers={"Accept": "application/x-ndjson"})
        assert keys_of(listing.body.splitlines()) == self.expected, listing
        runs = self.cluster.lines_of("runs")
        assert set(runs[0::2]) == {"begin"} and set(runs[1::2]) == {"end"}, runs


def keys_of(lines):
    return {item["key"]: item["value"] for item in map(json.loads, lines) if "key" in item}


def compact(cluster):
    """Drop all old revisions, and wait until each member has done so."""
    leader = cluster.wait_leader()
    revision = leader.call("kv/range", AS_ADMIN, key=b"/")["header"]["revision"]
    leader.call("kv/compaction", AS_ADMIN, revision=revision, physical=True)
    cluster.wait_caught_up()


class Watchers(unittest.TestCase):
    def test_file_equals_the_store_after_changes_and_a_rolling_restart(self):
        rng = random.Random(SEED)
        with GuardedCluster(USUAL_TIMERS) as cluster, concurrent.futures.ThreadPoolExecutor(1) as pool:
            mirror = Mirror(cluster)
            restart = pool.submit(rolling.restart_all, cluster)
            n_changes = 0
            while n_changes < N_CHANGES or not restart.done():
                name = "key%d" % rng.randrange(50)
                if PREFIX + name in mirror.expected and rng.random() < 0.3:
                    mirror.delete(name)
                else:
                    mirror.put(name, "value %d" % n_changes)
                n_changes += 1
            restart.result()
            mirror.wait_equal()
            print("    %d changes, %d runs" % (n_changes, cluster.lines_of("runs").count("end")))

    def check_change_that_the_history_has_dropped(self, change):
        """Only the loss of the history tells the watch of this change, because no other
        change of its keys follows."""
        with GuardedCluster(USUAL_TIMERS) as cluster:
            mirror = Mirror(cluster)
            mirror.put("second", "0")
            mirror.wait_equal()
            with cluster.cut_off(mirror.watch, "refuse"):
                change(mirror)
                compact(cluster)
                self.assertNotEqual(mirror.in_file(), mirror.expected)
            mirror.wait_equal()
            mirror.put("later", "1")
            mirror.wait_equal()

    def test_history_has_passed_a_write(self):
        def change(mirror):
            mirror.put("first", "1")
            for number in range(100):
                mirror.cluster.insist("PUT", "/elsewhere", str(number))

        self.check_change_that_the_history_has_dropped(change)

    def test_history_has_passed_a_deletion(self):
        def change(mirror):
            mirror.delete("first")
            mirror.cluster.insist("PUT", "/elsewhere", "1")

        self.check_change_that_the_history_has_dropped(change)

    def test_history_begins_exactly_at_a_deletion(self):
        self.check_change_that_the_history_has_dropped(lambda mirror: mirror.delete("first"))

    def test_change_while_the_member_of_the_watch_is_cut_off(self):
        """A member without a majority keeps its connections open, but has no news."""
        with GuardedCluster(USUAL_TIMERS) as cluster:
            mirror = Mirror(cluster)
            for node in cluster.nodes:
                with cluster.cut_off(node):
                    mirror.put("cut-off", str(node.id))
                    mirror.wait_equal()
                wait_for(node.is_ready, "the member to return")
