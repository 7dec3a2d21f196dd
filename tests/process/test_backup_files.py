"""A backup records its time, and commands read it without a restore."""

import gzip
import json
import os
import pathlib
import pty
import re
import select
import subprocess
import unittest

from tests.lib.python.bucket import Bucket
from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import client_url, etcdctl, run, start_command
from tests.lib.python.ports import DOWN
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import http
from tests.lib.python.settings import BINARY, ROOT


def exported(*args, **env):
    lines = map(json.loads, run("export", *args, status=0, env=env).stdout.splitlines())
    return {line["key"]: line["value"] for line in lines}


class BackupFiles(unittest.TestCase):
    OLD = {"/c/changed": "1", "/c/deleted": "1", "/c/lock": "1", "/c/same": "1", "/other": "1"}

    def setUp(self):
        self.c = self.enterContext(TimedCluster(1, back_s=3 * 3600))
        self.url = client_url(self.c[1])
        for key, value in self.OLD.items():
            run("put", self.url, key, value, *(["--ttl", "1h"] if key == "/c/lock" else []), status=0)
        self.backup, self.snapshot = self.c.dir + "/backup", self.c.dir + "/snapshot"
        run("backup", self.url, self.backup, status=0)

    def assert_is_readable(self, source, *flags, **env):
        self.assertRegex(
            run("archive", source, "--verify", *flags, status=0, env=env).stdout,
            r"(?s)revision 6, 5 keys.* 3\.0 hours ago.*checksum verified",
        )
        self.assertEqual(exported(source, *flags, **env), self.OLD)
        self.assertIn(
            "nothing to undo", run("undo", self.url, "/*", "--from", source, "--yes", *flags, status=0, env=env).stdout
        )

    def test_restore_prints_the_age(self):
        member = ("--members", self.c[1].url, "--data-dir")
        self.assertIn("3.0 hours ago", run("restore", self.backup, *member, self.c.dir + "/new", status=0).stdout)
        old = ROOT + "/tests/releases/0.2.backup"
        self.assertIn(
            "age of this state is unknown", run("restore", old, *member, self.c.dir + "/old", status=0).stdout
        )
        self.assertNotIn("time", json.loads(run("archive", old, "--json", status=0).stdout))

    def test_snapshot_of_etcdctl(self):
        etcdctl(self.url, "snapshot", "save", self.snapshot)
        self.assert_is_readable(self.snapshot)

    def test_places_and_forms(self):
        self.assert_is_readable(self.backup)
        packed = pathlib.Path(self.backup + ".gz")
        packed.write_bytes(gzip.compress(pathlib.Path(self.backup).read_bytes()))
        self.assert_is_readable(str(packed))
        with Bucket() as bucket:
            bucket.objects["old/f"] = packed.read_bytes()
            self.assert_is_readable("s3://b/old/f", **bucket.env)
        self.assertEqual(exported(self.backup, RAFTEXAMPLE_URL=DOWN), self.OLD)
        self.assertEqual(exported(self.backup, "/o", RAFTEXAMPLE_URL=DOWN), {"/other": "1"})

    def test_damage_and_other_moments_are_refused(self):
        undo = ("undo", self.url, "/*", "--yes", "--from", self.backup)
        self.assertIn("leave out --to", run(*undo, "--to", "10m", status=1).stderr)
        self.assertIn("need an archive", run(*undo, "--by", "anna", status=2).stderr)
        self.assertIn("leave out --at", run("export", self.backup, "--at", "5", status=1).stderr)
        self.assertIn("a backup has no changes", run("changes", self.backup, status=1).stderr)
        path = pathlib.Path(self.backup)
        path.write_bytes(path.read_bytes().replace(b"\ntime 1", b"\ntime 2"))
        for args in (
            undo,
            ("archive", self.backup, "--verify"),
            ("export", self.backup),
            ("view", self.backup),
            ("restore", self.backup, "--etcd-snapshot", self.snapshot),
        ):
            self.assertIn("checksum is wrong", run(*args, status=1).stderr)
        self.assertFalse(os.path.exists(self.snapshot))

    def test_frames_carry_the_backup_without_an_encoding(self):
        run("put", self.url, "/large", "x" * 100000, status=0)
        answer = http(
            self.c[1].port, "POST", "/v3/maintenance/snapshot", b"{}", {"Accept": "application/vnd.raftexample.frames"}
        )
        rest, messages = answer.body, []
        while rest:
            self.assertEqual(rest[0], 0)
            end = 5 + int.from_bytes(rest[1:5], "big")
            self.assertLessEqual(end, len(rest))
            messages.append(rest[5:end])
            rest = rest[end:]
        self.assertIn(b"raftexample snapshot, version 1\n", messages[0])
        self.assertLess(len(answer.body), 105000)

    def test_progress_is_cleared_before_an_error(self):
        """We feed the command until it has worked long enough to show its progress."""
        mine, theirs = pty.openpty()
        self.addCleanup(os.close, mine)
        with start_command(
            "export",
            "-",
            env={"TERM": "xterm"},
            text=False,
            stdin=subprocess.PIPE,
            stderr=theirs,
            bufsize=0,
            stdout=None,
        ) as command:
            os.close(theirs)
            while not select.select([mine], [], [], 0.1)[0]:
                command.stdin.write(bytes(65536))
        shown = b""
        while not shown.endswith(b"\n"):
            shown += os.read(mine, 4096)
        self.assertRegex(
            shown, rb"^(copying the backup: \d+ MiB\x1b\[K\r)+\x1b\[Kraftexample export: - is not a backup"
        )

    def test_undo(self):
        for key in ("/c/changed", "/c/created", "/other"):
            run("put", self.url, key, "2", status=0)
        for key in ("/c/lock", "/c/new lock"):
            run("put", self.url, key, "2", "--ttl", "1h", status=0)
        run("del", self.url, "/c/deleted", status=0)
        now = exported(self.url)
        undo = ("undo", self.url, "/c/", "--from", self.backup)
        self.assertIn("1 key would be changed, 1 created and 1 deleted", run(*undo, "--dry-run", status=0).stdout)
        self.assertEqual(exported(self.url), now)
        said = run(*undo, "--yes", status=0).stdout
        self.assertIn("3 keys are as they were in the backup", said)
        self.assertEqual(exported(self.url), {**self.OLD, "/other": "2", "/c/lock": "2", "/c/new lock": "2"})
        run("undo", self.url, "/c/", "--yes", *re.search(r"with (--to) (\d+)", said).groups(), status=0)
        self.assertEqual(exported(self.url), now)

    def test_view(self):
        self.c[1].stop()
        view = Process(self.c.dir + "/view.log")
        view.spawn([BINARY, "view", self.backup, "--port", str(self.c[1].port)], self.c.dir, {})
        self.addCleanup(view.kill)
        token = view.wait_said("/#token=")[0].partition("#token=")[2]
        self.assertEqual(exported(self.url, "--token", token), self.OLD)
        self.assertIn("read-only", run("put", self.url, "/other", "2", "--token", token, status=1).stderr)

    def test_snapshot_for_etcd(self):
        """tests/foreign/backups lets etcd judge the file."""
        restore = ("restore", self.backup, "--etcd-snapshot", self.snapshot)
        self.assertIn("creates no member", run(*restore, "--id", "1", status=2).stderr)
        before = set(os.listdir(self.c.dir))
        self.assertIn("3.0 hours ago", run(*restore, status=0).stdout)
        self.assertEqual(set(os.listdir(self.c.dir)) - before, {"snapshot"})
        self.assert_is_readable(self.snapshot)
        pathlib.Path(self.snapshot).write_text("mine")
        self.assertIn("already exists", run(*restore, status=1).stderr)
        self.assertEqual(pathlib.Path(self.snapshot).read_text(), "mine")
