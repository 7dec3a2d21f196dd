"""`restore SOURCE --env-file SETTINGS` creates the member that the service will start from."""

import os
import pathlib
import shutil
import unittest

from tests.lib.python import machines
from tests.lib.python.bucket import Bucket
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, run
from tests.lib.python.settings import ROOT

NO_MOUNTS = "needs root" if os.geteuid() != 0 else machines.missing(("unshare", "mount"))


class Settings(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(Cluster(1))
        self.url = client_url(self.c[1])
        self.backup = self.c.dir + "/backup"
        self.data = self.c.dir + "/new data"
        run("put", self.url, "/a", "kept", status=0)
        run("backup", self.url, self.backup, status=0)

    def settings(self, text):
        """Write the package's file with more lines, and with the package's mode."""
        path = pathlib.Path(self.c.dir, "settings")
        path.write_bytes(pathlib.Path(ROOT, "debian/settings").read_bytes() + text.encode())
        path.chmod(0o640)
        return str(path)

    def assert_member(self, url, directory, name="raftexample-1-snap"):
        files = pathlib.Path(directory, name).iterdir()
        content = b"".join(file.read_bytes() for file in files)
        self.assertIn(b"kept", content)
        self.assertIn(url.encode(), content)

    def test_restore_of_a_backup_points_to_the_archive(self):
        path = self.settings("RAFTEXAMPLE_DATA_DIR='%s'\nRAFTEXAMPLE_ARCHIVE=/mnt/archive\n" % self.data)
        self.assertIn(
            "raftexample archive /mnt/archive --env-file " + path,
            run("restore", self.backup, "--env-file", path, status=0).stdout,
        )

    def test_credentials_members_and_directories(self):
        bucket = self.enterContext(Bucket())
        run("backup", self.url, "s3://b/f", status=0, env=bucket.env)
        path = self.settings(
            "".join('%s="%s"\r\n' % pair for pair in bucket.env.items() if pair[1])
            + "RAFTEXAMPLE_MEMBERS=a=https://127.0.0.1:1,\\\n  b=https://127.0.0.1:2\n"
            "RAFTEXAMPLE_NAME = b\n"
            "RAFTEXAMPLE_DATA_DIR='%s'\nRAFTEXAMPLE_WAL_DIR=%s/log\n" % (self.data, self.c.dir)
        )
        said = run(
            "restore",
            "s3://b/f",
            "--env-file",
            path,
            status=0,
            env={
                "AWS_ENDPOINT_URL_S3": "http://127.0.0.1:1",
                "AWS_SECRET_ACCESS_KEY": "of the shell",
                "RAFTEXAMPLE_DATA_DIR": self.c.dir + "/other",
            },
        )
        self.assertEqual(said.stderr, "")
        self.assert_member("https://127.0.0.1:2", self.data)
        self.assertTrue(os.listdir(self.c.dir + "/log/raftexample-1"))

    def test_line_that_the_service_ignores_is_refused(self):
        path = self.settings("export RAFTEXAMPLE_DATA_DIR='%s'\n" % self.data)
        said = run("restore", self.backup, "--env-file", path, "--data-dir", self.data, status=2).stderr
        self.assertIn('sets RAFTEXAMPLE_DATA_DIR, but systemd ignores it: remove "export"', said)
        self.assertFalse(os.path.exists(self.data))

    def test_machine_finds_itself(self):
        members = ("--members", "http://192.0.2.1:1,http://127.0.0.1:2", "--data-dir", self.data)
        self.assertIn("no member is c", run("restore", self.backup, *members, "--name", "c", status=2).stderr)
        self.assertIn("Do not run this command on the others", run("restore", self.backup, *members, status=0).stdout)
        self.assert_member("http://127.0.0.1:2", self.data)

    def test_settings_list_only_the_lost_machines(self):
        settings = "RAFTEXAMPLE_MEMBERS=http://%s:1,http://198.51.100.2:1\nRAFTEXAMPLE_DATA_DIR=" + self.data + "\n"
        said = run("restore", self.backup, "--env-file", self.settings(settings % "198.51.100.1"), status=2).stderr
        self.assertIn("has an address of this machine: put the new addresses into --members. If", said)
        self.assertNotIn("198.51.100.1", said)
        run("restore", self.backup, "--env-file", self.settings(settings % "127.0.0.1"), status=0)
        self.assert_member("http://127.0.0.1:1", self.data)

    def test_fixed_ids(self):
        path = self.settings("RAFTEXAMPLE_ID=2\nRAFTEXAMPLE_CLUSTER=http://a:1,http://b:1\n")
        said = run("restore", self.backup, "--env-file", path, "--data-dir", self.data, status=0)
        self.assertIn("uses /var/lib/raftexample, not " + self.data, said.stderr)
        self.assertIn("for the other members", said.stdout)
        self.assert_member("http://a:1", self.data, "raftexample-2-snap")

    def test_failure_leaves_no_directory(self):
        path = self.settings("RAFTEXAMPLE_DATA_DIR=%s\n" % self.data)
        self.assertIn("No such file", run("restore", self.backup + "2", "--env-file", path, status=1).stderr)
        self.assertFalse(os.path.exists(self.data))

    def test_mistaken_variable_does_not_make_a_file_a_nodes_settings(self):
        path = self.settings("RAFTEXAMPLE_CERT=/a.pem\n")
        os.chmod(path, 0o600)
        self.assertIn("no variable RAFTEXAMPLE_CERT", run("del", "/a", "--env-file", path, status=2).stderr)

    def restore_as_package(self, settings, before="true"):
        """Restore on a machine that has the package's user. Return the directory that was /var/lib."""
        lib, users = self.c.dir + "/lib", self.c.dir + "/passwd"
        shutil.rmtree(lib, ignore_errors=True)
        os.mkdir(lib)
        pathlib.Path(users).write_text("root:x:0:0::/:\nraftexample:x:321:654::/:\n")
        script = 'mount --bind "$1" /var/lib && mount --bind "$2" /etc/passwd && %s && shift 2 && exec "$@"' % before
        command(
            "restore",
            self.backup,
            "--env-file",
            self.settings(settings),
            before=["unshare", "--mount", "sh", "-c", script, "sh", lib, users],
        )
        owners = {(path.stat().st_uid, path.stat().st_gid) for path in pathlib.Path(lib).rglob("*")}
        self.assertEqual(owners, {(321, 654)})
        return lib

    @unittest.skipIf(NO_MOUNTS, NO_MOUNTS)
    def test_service_owns_the_directories_that_it_uses(self):
        unit = pathlib.Path(ROOT, "debian/raftexample.service").read_text()
        for line in (
            "Environment=RAFTEXAMPLE_DATA_DIR=/var/lib/raftexample",
            "User=raftexample",
            "WorkingDirectory=/var/lib/raftexample",
        ):
            self.assertIn(line, unit.splitlines())
        for before in ("true", "mkdir /var/lib/raftexample"):
            self.assert_member("http://127.0.0.1:9021", self.restore_as_package("", before) + "/raftexample")
        lib = self.restore_as_package("RAFTEXAMPLE_DATA_DIR=data\nRAFTEXAMPLE_WAL_DIR=/var/lib/disk/log\n")
        self.assert_member("http://127.0.0.1:9021", lib + "/raftexample/data")
        self.assertTrue(os.listdir(lib + "/disk/log/raftexample-1"))
