"""`status` says how the data is protected, and warns before a restore would fail."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import unittest

from tests.lib.python import machines
from tests.lib.python.archives import new_key
from tests.lib.python.bucket import Bucket
from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import client_url, command, etcdctl, run
from tests.lib.python.data_files import as_only_member
from tests.lib.python.lost_disks import start, wait_ready
from tests.lib.python.waiting import wait_for

DAY_S = 86400
NO_NETWORK = machines.missing(("unshare", "nsenter", "ip"))


def protection(node):
    """Return the line of `status` about the protection."""
    (line,) = re.findall(r"(?m)^Protection: (.*)$", command("status", client_url(node), "--wait"))
    return line


def metric(node, name):
    return float(re.search(r"(?m)^%s (\S+)$" % name, node.page("/metrics").body.decode())[1])


def status_of(node):
    return node.wait(node.status, "a status")


def last_backup(node):
    return status_of(node)["protection"]["last_backup"]


def has_old_backup(node):
    return any("days old" in warning for warning in status_of(node)["warnings"])


class Case(unittest.TestCase):
    def cluster(self, n, **flags):
        c = self.enterContext(TimedCluster(n, flags, start=False, back_s=10 * DAY_S))
        return c

    def wait_archive(self, node, reason=""):
        """Wait until the archive of the node is ok, or has a problem with this text."""

        def is_so():
            archive = (node.status() or {}).get("archive")
            return archive and reason in archive["reason"] and archive["ok"] == (reason == "")

        node.cluster.hurry_until(is_so, "the archive to report: " + (reason or "ok"))


class Beginning(Case):
    def test_archive_that_has_yet_to_begin_is_no_problem(self):
        c = self.cluster(3, archive="archive")
        c[1].start()
        self.assertEqual([status_of(c[1])["archive"][name] for name in ("ok", "beginning")], [False, True])
        shown = run("status", client_url(c[1]), status=1).stdout
        self.assertIn("archive that is just beginning", shown)
        self.assertNotIn("check the disk", shown)

        c[2].start()
        c[3].start()
        self.wait_archive(c[1])
        self.assertFalse(status_of(c[1])["archive"]["beginning"])


class Backups(Case):
    def test_all_members_remember_the_last_backup(self):
        c = self.cluster(3)
        c.start()
        self.assertEqual(protection(c[1]), "no archive, and no backup.")
        self.assertEqual(metric(c[1], "raftexample_newest_copy_age_seconds"), 0)

        command("backup", client_url(c[2]), c.dir + "/first")
        second = last_backup(c[2])
        self.assertAlmostEqual(second, c.now(), delta=600)
        self.assertRegex(protection(c[1]), r"^no archive; the last backup was made \d+ seconds? ago\.$")
        c.hurry_until(lambda: all(last_backup(node) == second for node in c.nodes), "the hellos")

        for node in c.nodes:
            self.assertEqual(node.stop(), 0)
        c[1].start()
        c[3].start()
        self.assertEqual(metric(c[3], "raftexample_last_backup_timestamp_seconds"), second)

    def test_warning_after_two_days(self):
        c = self.cluster(1)
        c.start()
        self.assertEqual(c[1].put("/a", "1").status, 204)
        c.pass_time(3 * DAY_S, 1000 * DAY_S)
        self.assertFalse(has_old_backup(c[1]))  # on loopback, nobody has asked for backups

        command("backup", client_url(c[1]), c.dir + "/first")
        c.pass_time(2 * DAY_S - 3600, 1000 * DAY_S)
        self.assertFalse(has_old_backup(c[1]))
        c.pass_time(7200, 1000 * DAY_S)
        self.assertRegex(command("status", client_url(c[1])), "made 2.0 days ago(?s:.*)warning: .* 2 days old")
        self.assertGreater(metric(c[1], "raftexample_newest_copy_age_seconds"), 2 * DAY_S)

        command("backup", client_url(c[1]), c.dir + "/second")
        self.assertFalse(has_old_backup(c[1]))

    @unittest.skipIf(NO_NETWORK, NO_NETWORK)
    def test_cluster_off_loopback_has_never_had_a_backup(self):
        """The node listens on all addresses of a network namespace that has only loopback."""
        self.enterContext(machines.Machines(0, None)).network.enter()
        c = self.cluster(1, host="0.0.0.0", insecure=True, snapshot_count=5, history="1s")
        c.start()
        c.pass_time(3 * DAY_S, 1000 * DAY_S)
        self.assertEqual(metric(c[1], "raftexample_newest_copy_age_seconds"), 0)  # it has nothing to lose

        self.assertEqual(c[1].put("/a", "0").status, 204)
        c.pass_time(2 * DAY_S - 3600, 1000 * DAY_S)
        for i in range(20):
            self.assertEqual(c[1].put("/a", str(i)).status, 204)
        c.hurry_until(lambda: c[1].get("/a", headers={"X-Revision": "2"}).status == 410, "the compaction")
        c[1].wait_snapshots()
        self.assertNotIn("never had a backup", command("status", client_url(c[1])))
        self.assertEqual(c[1].stop(), 0)
        c[1].start()
        c.pass_time(7200, 1000 * DAY_S)
        self.assertRegex(
            command("status", client_url(c[1]), "--wait"),
            "warning: .* has had keys for 2 days, but has never had a backup",
        )
        self.assertAlmostEqual(metric(c[1], "raftexample_newest_copy_age_seconds"), 2 * DAY_S + 3600, delta=1800)

        command("backup", client_url(c[1]), c.dir + "/first")
        self.assertLess(metric(c[1], "raftexample_newest_copy_age_seconds"), 1800)

        # A restored cluster counts from its own start, and not from the writes of the old one.
        c.pass_time(3 * DAY_S, 1000 * DAY_S)
        c[1].kill()
        shutil.rmtree(c.data)
        command("restore", c.dir + "/first", *as_only_member(c))
        c[1].start()
        self.assertLess(metric(c[1], "raftexample_newest_copy_age_seconds"), 1800)

    def test_backup_that_is_not_stored_does_not_count(self):
        c = self.cluster(1)
        c.start()
        with Bucket() as bucket:
            bucket.denied.add("PUT")
            command("backup", client_url(c[1]), "s3://b/daily/", env=bucket.env, status=1)
        self.assertEqual(last_backup(c[1]), 0)

    def test_backup_by_etcdctl_counts(self):
        c = self.cluster(1)
        c.start()
        etcdctl(client_url(c[1]), "snapshot", "save", c.dir + "/file")
        self.assertNotEqual(last_backup(c[1]), 0)

    def test_archive_is_as_good_as_a_backup_while_it_works(self):
        c = self.cluster(1)
        archive = c.flags["archive"] = c.dir + "/archive"
        c.start()
        command("backup", client_url(c[1]), c.dir + "/first")
        c.pass_time(3 * DAY_S, 1000 * DAY_S)
        self.wait_archive(c[1])
        wait_for(lambda: not has_old_backup(c[1]), "the end of the warning")
        self.assertRegex(
            protection(c[1]),
            r"^an unencrypted archive, complete until \S+Z \(\d+ seconds? ago\); "
            r"the last backup was made 3.0 days ago\.$",
        )

        os.rename(archive, archive + ".unmounted")
        self.wait_archive(c[1], "is missing")
        self.assertFalse(has_old_backup(c[1]))
        c.pass_time(3 * DAY_S, 1000 * DAY_S)
        self.assertTrue(has_old_backup(c[1]))
        self.assertRegex(protection(c[1]), "^an unencrypted archive that has a problem")
        fields = json.loads(command("status", client_url(c[1]), "--json"))["protection"]
        self.assertEqual((fields["archive"], fields["encrypted"]), ("failing", False))


class KeyFile(Case):
    def test_changed_and_deleted_key_file(self):
        c = self.cluster(1)
        key = pathlib.Path(new_key(c.dir + "/key"))
        c.flags.update(archive=c.dir + "/archive", archive_key=key)
        c.start()
        self.wait_archive(c[1])
        self.assertRegex(protection(c[1]), "^an encrypted archive, complete until .*, and no backup")

        first = key.read_text()
        for spoil, reason in (
            (lambda: new_key(key), "no longer has the key"),
            (key.unlink, "o such file"),
            (lambda: key.write_text("# empty\n"), "key"),
        ):
            spoil()
            self.wait_archive(c[1], reason)
            self.assertIn("a restore would be refused", command("status", client_url(c[1])))
            key.write_text(first)
            self.wait_archive(c[1])

    def test_key_from_a_pipe(self):
        c = self.cluster(1)
        key, pipe = new_key(c.dir + "/key"), c.dir + "/pipe"
        os.mkfifo(pipe)
        with subprocess.Popen(["timeout", "600", "cp", key, pipe]):
            start(c.nodes, archive=c.dir + "/archive", archive_key=pipe)
        wait_ready(c.nodes)
        self.wait_archive(c[1])
        c.pass_time(30, 1000)
        self.assertEqual(c[1].put("/a", "secret").status, 204)
        self.assertEqual(c[1].stop(), 0)
        self.assertNotIn("a restore would", c[1].log())
        self.assertIn("secret", command("export", c.dir + "/archive", "--archive-key", key))

    def test_member_without_the_key_stops_uploading(self):
        with Bucket() as bucket:
            c = self.cluster(3, archive="s3://b/a")
            key = new_key(c.dir + "/key")
            for node in c.nodes:
                node.start(env=bucket.env)
            with c.hurried():
                leader = c.wait_leader()
            self.wait_archive(leader)
            follower = c.others(leader)[0]
            self.assertEqual(follower.stop(), 0)
            follower.start(env=bucket.env, archive_key=key)
            self.wait_archive(leader, "no longer writes")

            revision = int(leader.put("/a", "secret").headers["etag"].strip('"'))
            c.hurry_until(lambda: status_of(follower)["archive"]["revision"] >= revision, "the upload")
            self.wait_archive(follower)
            self.assertLess(leader.status()["archive"]["revision"], revision)
            self.assertRegex(protection(leader), "^a partly encrypted archive that has a problem")
            self.assertIn("secret", command("export", "s3://b/a", "--archive-key", key, env=bucket.env))
            for node in c.nodes:
                self.assertEqual(node.stop(), 0)
