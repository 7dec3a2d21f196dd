"""People copy archives, lose parts of them, and look into their files with gunzip. The
commands then say what is wrong, and promise only what can still be restored."""

import glob
import json
import os
import pathlib
import re
import subprocess
import unittest

from tests.lib.python.archives import bases_in, replace_data, wait_archived, wait_begun
from tests.lib.python.bucket import Bucket
from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import command, run, start_command
from tests.lib.python.lost_disks import start, wait_ready
from tests.lib.python.ports import free_port


class HandledArchive(unittest.TestCase):
    def setUp(self):
        """Archive three revisions, each in a file of its own."""
        c = self.c = self.enterContext(TimedCluster(1, start=False, back_s=3600))
        self.archive = c.flags["archive"] = os.path.join(c.dir, "archive")
        c.start()
        wait_begun(c, self.archive)
        c.pass_time(2)  # a span without a whole second has no times
        self.first, self.second, self.last = (wait_archived(c[1]) for _ in range(3))
        self.assertEqual(c[1].stop(), 0)

    def files(self):
        """Return the path of each file of changes, with its first and last revision."""
        for path in glob.glob(os.path.join(self.archive, "*", "*", "changes-*.gz")):
            parts = os.path.basename(path).split("-")
            yield path, int(parts[2]), int(parts[4])

    def file_with(self, revision):
        (path,) = (path for path, first, last in self.files() if first < revision <= last)
        return path

    def problems(self, flags=("--verify",)):
        """Return the report of `archive`, which must fail."""
        with start_command("archive", self.archive, *flags) as proc:
            said, _ = proc.communicate()
        self.assertEqual(proc.returncode, 1, said)
        return said

    def check_refusals(self, revision):
        """Each command refuses the last state, and names `revision`, which it can read."""
        new = os.path.join(self.c.dir, "new")
        snapshot = os.path.join(self.c.dir, "snapshot.db")
        for name, *flags in (
            ["export"],
            ["view", "--port", free_port()],
            ["restore", "--etcd-snapshot", snapshot],
            ["restore", "--id", 1, "--cluster", self.c[1].url, "--data-dir", new],
        ):
            said = command(name, self.archive, *flags, status=1)
            self.assertIn("are damaged or missing", said)
            self.assertNotIn('"key"', said)
            self.assertEqual(re.findall(r"--at (\d+)", said), [str(revision)])
        self.assertFalse(os.path.exists(new) or os.path.exists(snapshot))
        self.assertEqual(json.loads(command("export", self.archive, "--at", revision))["revision"], revision)
        self.assertIn("--until %d" % revision, command("changes", self.archive, "--since", 1, status=1))
        self.assertIn("/end", command("changes", self.archive, "--since", 1, "--until", revision))
        self.assertIn(" --at %d " % revision, self.problems(flags=()))

    def test_a_missing_file(self):
        os.remove(self.file_with(self.second))
        self.assertIn("something is missing", self.problems())
        self.check_refusals(self.first)
        self.assertIn("left out: 2 later revisions", replace_data(self.c, self.archive, "--at", self.first))

    def test_each_attempt_at_a_restore_is_a_cluster_of_its_own(self):
        (lost,) = glob.glob(self.archive + "/*")
        for attempt in 1, 2:
            replace_data(self.c, lost)
            self.c.start()
            self.c.pass_time(5)
            last = wait_archived(self.c[1])
            self.assertEqual(self.c[1].stop(), 0)
            self.assertEqual(len(glob.glob(self.archive + "/*")), 1 + attempt)
        self.assertIn("revision %d" % last, replace_data(self.c, self.archive))

    def test_a_damaged_file(self):
        os.truncate(self.file_with(self.second), 9)
        (span,) = json.loads(self.problems(["--json"]))["spans"]
        self.assertEqual(span["last_revision"], self.first)
        command("export", self.archive, "--at", span["to"])
        self.check_refusals(self.first)
        start([self.c[1]], archive=self.archive, if_empty="restore")
        self.c[1].wait_said("are damaged or missing")

    def test_a_damaged_file_in_a_bucket(self):
        os.truncate(self.file_with(self.second), 9)
        with Bucket() as bucket:
            for path in pathlib.Path(self.archive).glob("*/*/*"):
                bucket.objects[str(path.relative_to(self.archive))] = path.read_bytes()
            r = run("export", "s3://b", env=bucket.env)
        self.assertEqual((r.returncode, r.stdout), (1, '{"error":"this export has failed\n'))
        self.assertEqual(re.findall(r"--at (\d+)", r.stderr), [str(self.first)])

    def test_a_suggested_command_that_meets_damage_suggests_the_next(self):
        os.truncate(self.file_with(self.last), 9)
        said = command("export", self.archive, "--at", self.last + 1, status=1)
        self.assertEqual(re.findall(r"--at (\d+)", said), [str(self.last)])
        said = command("export", self.archive, "--at", self.last, status=1)
        self.assertEqual(re.findall(r"--at (\d+)", said), [str(self.second)])

    def test_the_last_files_are_unpacked(self):
        paths = [path for path, _, last in self.files() if last == self.last]
        subprocess.run(["gunzip", *paths], check=True)
        self.check_refusals(self.second)
        self.assertIn("all later changes are left out", replace_data(self.c, self.archive, "--at", self.second))
        self.assertIn("was unpacked", self.problems())

    def test_an_unpacked_archive_is_not_taken_for_none(self):
        subprocess.run(["gunzip", "-r", self.archive], check=True)
        self.assertIn("was unpacked", command("export", self.archive, status=1))
        node = self.c[1]
        start([node], archive=self.archive, if_empty="restore")
        node.wait_said("was unpacked")
        node.stop()
        subprocess.run(["gzip", "-r", self.archive], check=True)
        command("archive", self.archive, "--verify")
        start([node], archive=self.archive, if_empty="restore")
        wait_ready([node])
        self.assertEqual(node.get("/end").status, 200)

    def test_the_first_second_of_1970_is_not_the_last_state(self):
        zero = "1970-01-01T00:00:00Z"
        self.assertIn("does not have this moment", command("export", self.archive, "--at", zero, status=1))
        self.assertEqual(command("changes", self.archive, "--since", zero).count("/end"), 3)

    def test_a_base_is_named(self):
        (base,) = bases_in(self.archive)
        self.assertIn("revision %d," % self.second, replace_data(self.c, base, "--at", self.second))
        self.assertIn("all later changes are left out", replace_data(self.c, base))
        self.c.start()
        self.assertEqual(self.c[1].get("/end").status, 404)

    def test_a_file_of_changes_selects_its_run(self):
        path = self.file_with(self.first)
        os.remove(self.file_with(self.second))
        self.assertEqual(json.loads(command("export", path))["revision"], self.first)
        self.assertEqual(command("changes", path, "--since", 1).count("/end"), 1)

    def test_the_folder_above_is_named(self):
        new = ("--id", 1, "--cluster", self.c[1].url, "--data-dir", os.path.join(self.c.dir, "new"))
        for name, *flags in (["archive"], ["export"], ["changes"], ["restore", *new]):
            said = command(name, self.c.dir, *flags, status=1)
            self.assertEqual(said.count("there is an archive in %s\n" % self.archive), 1, said)
        self.assertIn("raftexample recover", command("restore", self.c.data, *new, status=1))
