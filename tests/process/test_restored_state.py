"""What a restored cluster has beside its keys. Members form a cluster only if their states
are equal, so the state must not depend on the base with which a restore begins."""

import glob
import os
import pathlib
import shutil
import unittest

from tests.lib.python import clock
from tests.lib.python.archives import bases_in, replace_data, wait_archived, wait_begun
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import ELECTION_S, Cluster
from tests.lib.python.commands import client_url, command, run
from tests.lib.python.data_files import as_only_member


def set_alarm(node, kind, action="ACTIVATE"):
    """Change an alarm of member 1."""
    node.call("maintenance/alarm", action=action, memberID=1, alarm=kind)


def begin_archive(c, name):
    """Start the node with a new archive, whose base has the present state."""
    archive = os.path.join(c.dir, name)
    if c[1].is_running():
        c[1].stop()
    c[1].start(archive=archive)
    wait_begun(c, archive)
    return archive


def restored_snapshot(c, archive):
    """Restore one of two members. A cluster of one would get a random id."""
    shutil.rmtree(c.data)
    command(
        "restore",
        archive,
        "--id",
        1,
        "--cluster",
        c[1].url + ",http://127.0.0.1:1",
        "--data-dir",
        c.data,
        env=c.clock_env(),
    )
    (path,) = glob.glob(c[1].snap_dir + "/*.snap2")
    return pathlib.Path(path).read_bytes()


class Bases(unittest.TestCase):
    def check_early_and_late_base(self, change, **flags):
        with TimedCluster(1, flags, start=False, back_s=3600) as c:
            early = begin_archive(c, "early")
            change(c[1])
            wait_archived(c[1])
            for base in sorted(bases_in(early))[1:]:
                os.remove(base)
            late = begin_archive(c, "late")
            c[1].stop()
            self.assertTrue(restored_snapshot(c, early) == restored_snapshot(c, late))

    def test_leases(self):
        def change(node):
            self.assertEqual(node.http("PUT", "/own", "1", headers={"X-TTL": "100000"}).status, 204)
            for lease in (7, -7, 8):  # the last one gets no key
                node.call("lease/grant", ID=lease, TTL=100000)
            node.call("kv/put", key="YQ==", lease=7)
            node.call("kv/put", key="Yg==", lease=-7)

        self.check_early_and_late_base(change)

    def test_limit_for_all_data(self):
        def change(node):
            for i in range(10):
                self.assertEqual(node.put("/k%d" % i, "v" * 500000).status, 204)
            node.cluster.hurry_until(lambda: node.said("limit for all data is now"), "the limit")

        self.check_early_and_late_base(change, max_data="8MiB")

    def test_no_base(self):
        with TimedCluster(1, start=False, back_s=3600) as c:
            archive = begin_archive(c, "archive")
            wait_archived(c[1])
            c[1].stop()
            from_base = restored_snapshot(c, archive)
            for base in bases_in(archive):
                os.remove(base)
            self.assertEqual(restored_snapshot(c, archive), from_base)


class Alarms(unittest.TestCase):
    def test_alarm_in_a_base_does_not_return(self):
        with TimedCluster(1, back_s=3600) as c:
            node = c[1]
            set_alarm(node, "NOSPACE")
            archive = begin_archive(c, "archive")
            set_alarm(node, "NOSPACE", action="DEACTIVATE")
            wait_archived(node)
            node.stop()
            for base in sorted(bases_in(archive))[1:]:
                os.remove(base)
            replace_data(c, archive)
            node.start()
            self.assertEqual(node.put("/more", "data").status, 204)

    def test_new_member_is_not_corrupt_because_of_its_id(self):
        with Cluster(3) as c, Cluster(1, start=False) as new:
            self.assertEqual(c[2].put("/k", "good").status, 204)
            set_alarm(c[2], "CORRUPT")
            command("backup", client_url(c[2]), c.dir + "/backup")
            c[2].stop()
            for source in (("restore", c.dir + "/backup"), ("recover", c[2].wal_dir)):
                with self.subTest(source[0]):
                    shutil.rmtree(new.data)
                    done = run(*source, *as_only_member(new), status=0)
                    new[1].start()
                    answer = new[1].get("/k")
                    new[1].stop()
                    self.assertEqual(answer.body, b"good")
                    self.assertIn("member 1 of the old cluster had the alarm CORRUPT", done.stderr)

    def test_corrupt_member_gives_a_backup_only_as_the_last_one(self):
        with TimedCluster(3, clock.FEW_TICKS) as c:
            backup = ("backup", client_url(c[1]), c.dir + "/backup")
            set_alarm(c[1], "CORRUPT")
            self.assertIn("back up another member", command(*backup, status=1))
            c[2].kill()
            c[3].kill()
            c.pass_time(8 * ELECTION_S)
            self.assertIn("checksum verified", command(*backup))

    def test_only_member_gives_a_backup_even_if_corrupt(self):
        with Cluster(1) as c:
            set_alarm(c[1], "CORRUPT")
            self.assertIn("checksum verified", command("backup", client_url(c[1]), c.dir + "/backup"))
