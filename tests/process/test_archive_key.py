"""Encrypt archives and backups with --archive-key. The program age judges the format."""

import glob
import gzip
import os
import pathlib
import re
import shlex
import unittest

from tests.lib.python.archives import bases_in, replace_data, wait_archived, wait_begun
from tests.lib.python.bucket import Bucket
from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import client_url, command, run
from tests.lib.python.data_files import ALONE, files_of
from tests.lib.python.lost_disks import start, wait_ready
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for


def output(*args, data=None, **env):
    return run(*args[1:], program=args[0], status=0, stdin=data or b"", env=env, text=False).stdout


class ArchiveKey(unittest.TestCase):
    def setUp(self):
        c = self.c = self.enterContext(TimedCluster(1, start=False, back_s=3600))
        self.key, self.other = c.dir + "/my key", c.dir + "/other"
        for path in self.key, self.other:
            output("age-keygen", "-o", path)
        self.flag = ("--archive-key", self.key)
        self.archive = c.dir + "/archive"
        c.flags.update(archive=self.archive, archive_key=self.key)
        c.start()
        wait_begun(c, self.archive)
        self.assertEqual(c[1].put("/password", "swordfish").status, 204)
        self.assertEqual(c[1].put("/chunks", os.urandom(200000)).status, 204)
        wait_archived(c[1])

    def decrypt(self, data):
        return output("age", "-d", "-i", self.key, data=data)

    def encrypt(self, data):
        return output("age", "-e", "-i", self.other, "-i", self.key, data=data)

    def test_node_starts_with_all_features_that_need_workers(self):
        directory = self.c.dir + "/all"
        os.mkdir(directory)
        output(BINARY, "secret", directory + "/secret")
        node = Process(directory + "/node.log").spawn(
            [
                BINARY,
                "--members",
                "https://127.0.0.1:%d" % free_port(),
                "--port",
                str(free_port()),
                "--secret",
                "secret",
                "--archive",
                "archive",
                *self.flag,
            ],
            directory,
        )
        self.addCleanup(lambda: node.is_running() and node.kill())
        node.wait(lambda: node.said("ready to serve"), "the node")

    def test_age_reads_and_writes_the_files_of_an_archive(self):
        self.assertEqual(self.c[1].stop(), 0)
        text = b""
        for path in map(pathlib.Path, files_of(self.archive)):
            packed = self.decrypt(path.read_bytes())
            text += output("zcat", data=packed)
            path.write_bytes(self.encrypt(packed))
        self.assertIn(b"swordfish", text)
        self.assertIn("swordfish", command("export", self.archive, *self.flag))
        replace_data(self.c, bases_in(self.archive)[0], *self.flag)

    def test_recover_says_why_it_cannot_compare(self):
        self.assertEqual(self.c[1].stop(), 0)
        cases = (
            ((self.archive,), "may have more: .*--archive-key"),
            ((self.archive, "--archive-key", self.other), "may have more: .*encrypted"),
            ((self.archive + "s",), "may have more: .*archives: "),
            ((self.archive, *self.flag), "has no newer changes"),
        )
        for i, (flags, reason) in enumerate(cases):
            self.assertRegex(
                command(
                    "recover",
                    self.c[1].wal_dir,
                    *ALONE,
                    "--data-dir",
                    "%s/new%d" % (self.c.dir, i),
                    "--archive",
                    *flags,
                ),
                reason,
            )

    def test_verify_accepts_plain_histories_from_before_the_key(self):
        def run_for_a_while():
            self.c.start()
            wait_archived(self.c[1])
            self.c.pass_time(10)
            self.assertEqual(self.c[1].stop(), 0)

        self.assertEqual(self.c[1].stop(), 0)
        plain = self.c.flags["archive"] = self.c.dir + "/plain"
        del self.c.flags["archive_key"]
        run_for_a_while()
        replace_data(self.c, plain)
        run_for_a_while()
        command("archive", plain, "--verify", *self.flag, status=1)

        self.c.flags["archive_key"] = self.key
        run_for_a_while()
        said = command("archive", plain, "--verify", *self.flag)
        self.assertEqual((said.count("not encrypted"), said.count("no file is damaged")), (1, 2), said)

    def test_a_plain_archive_that_was_encrypted_by_hand(self):
        self.assertEqual(self.c[1].stop(), 0)
        plain = self.c.flags["archive"] = self.c.dir + "/plain"
        del self.c.flags["archive_key"]
        self.c.start()
        wait_begun(self.c, plain)
        self.assertEqual(self.c[1].stop(), 0)
        for path in map(pathlib.Path, files_of(plain)):
            path.write_bytes(self.encrypt(path.read_bytes()))
        said = command("export", plain, *self.flag, status=1)
        self.assertIn("may be forged", said)
        printed = re.search(r"^  \S*raftexample (export .*)", said, re.M)[1]
        self.assertIn("swordfish", command(*shlex.split(printed)))
        self.assertIn("FILE is missing", command("export", plain, status=1))
        path.rename("%s.age" % path)
        self.assertIn("remove .age", command("export", plain, *self.flag, status=1))

        os.rename("%s.age" % path, path)
        start(self.c.nodes, archive=plain, if_empty="restore", archive_key=self.key)
        self.c[1].wait_said("run raftexample restore %s/" % plain)
        self.assertEqual(self.c[1].page("/readyz").status, 503)

    def test_a_lost_old_key(self):
        both = pathlib.Path(self.c.dir, "both")
        both.write_text(pathlib.Path(self.other).read_text() + pathlib.Path(self.key).read_text())
        both.chmod(0o600)
        self.assertEqual(self.c[1].stop(), 0)
        self.c.flags["archive_key"] = str(both)
        self.c.start()
        self.c.hurry_until(lambda: len(bases_in(self.archive)) == 2, "a base with the new key")
        self.c.pass_time(2)
        wait_archived(self.c[1])
        self.assertEqual(self.c[1].stop(), 0)

        new = ("--archive-key", self.other)
        self.assertIn("lacks the key", command("archive", self.archive, *new, status=1))
        self.assertIn("may be unreadable", command("export", self.archive, *self.flag, status=1))
        start(self.c.nodes, archive=self.archive, if_empty="restore", archive_key=self.other)
        wait_ready(self.c.nodes)
        self.assertEqual(self.c[1].get("/password").body, b"swordfish")

    def test_a_renamed_folder_is_refused(self):
        self.assertEqual(self.c[1].stop(), 0)
        (folder,) = glob.glob(self.archive + "/*/*")
        os.rename(folder, folder + ".old")
        self.assertIn("original names", command("export", self.archive, *self.flag, status=1))
        self.assertIn("FILE is missing", command("export", self.archive, status=1))

    def test_commands(self):
        member = ("--id", 1, "--cluster", self.c[1].url, "--data-dir", self.c.dir + "/new")
        undo = ("undo", client_url(self.c[1]), "/*", "--to", 1, "--dry-run", "--from")
        for args in (("export",), ("changes",), ("archive", "--verify"), ("restore", *member), undo):
            with self.subTest(args[0]):
                args += (self.archive,)
                self.assertIn("--archive-key FILE is missing", command(*args, status=1))
                self.assertIn("lacks the key", command(*args, "--archive-key", self.other, status=1))
                command(*args, env={"RAFTEXAMPLE_ARCHIVE_KEY": self.key})
        listed = command("archive", self.archive, *self.flag)
        printed = re.search(r"raftexample restore (.*) --members", listed)[1]
        self.assertIn("swordfish", command("export", *shlex.split(printed)))
        self.assertIn("no effect", command("export", client_url(self.c[1]), *self.flag, status=2))

    def test_a_key_in_place_of_its_file_is_not_repeated(self):
        secret = pathlib.Path(self.key).read_text().split()[-1]
        for args, status in (("export", self.archive), 1), (("--archive", self.archive), 2):
            said = command(*args, "--archive-key", secret, status=status)
            self.assertIn("the name of the file", said)
            self.assertNotIn(secret[-20:], said)

    def test_bucket_without_a_temporary_directory(self):
        with Bucket() as bucket:
            env = {**bucket.env, "TMPDIR": self.c.dir + "/missing"}
            for value in "first", "second":
                self.c[1].put("/n", value)
                output(BINARY, "backup", client_url(self.c[1]), "s3://b/p/", "--keep", "1", *self.flag, **env)
            ((name, stored),) = bucket.objects.items()
            self.assertIn(b"second", self.decrypt(stored))
            self.assertEqual(self.c[1].stop(), 0)
            output(
                BINARY,
                "restore",
                "s3://b/" + name,
                "--id",
                "1",
                "--cluster",
                self.c[1].url,
                "--data-dir",
                self.c.dir + "/restored",
                *self.flag,
                **env,
            )

    def test_plain_backup_in_a_bucket_is_not_restored_with_a_key(self):
        """Anybody who can write to the bucket may have put it there."""
        copy, new = pathlib.Path(self.c.dir, "copy"), self.c.dir + "/restored"
        member = ("--id", 1, "--cluster", self.c[1].url, "--data-dir", new, *self.flag)
        with Bucket() as bucket:
            command("backup", client_url(self.c[1]), "s3://b/plain", env=bucket.env)
            said = command("restore", "s3://b/plain", *member, env=bucket.env, status=1)
            self.assertIn("download it", said)
            self.assertEqual(glob.glob(new + "/raftexample-*"), [])
            self.assertIn("swordfish", command("export", "s3://b/plain", "/p", *self.flag, env=bucket.env))
            copy.write_bytes(bucket.objects["plain"])
        self.assertIn("has 3 keys", command("restore", copy, *member))

    def test_backups(self):
        url, folder = client_url(self.c[1]), self.c.dir + "/backups"
        os.mkdir(folder)
        for i in range(2):
            self.c[1].put("/n", str(i))
            command("backup", url, folder, "--keep", 1, *self.flag)
        (kept,) = pathlib.Path(folder).iterdir()
        variables = pathlib.Path(self.c.dir, "variables")
        variables.write_text("RAFTEXAMPLE_ARCHIVE_KEY='%s'\n" % self.key)
        variables.chmod(0o600)
        for temporary in self.c.dir, self.c.dir + "/missing":
            piped = output(BINARY, "backup", url, "-", "--env-file", variables, TMPDIR=temporary)
            self.assertIn(b"swordfish", self.decrypt(piped))
        self.assertEqual(self.c[1].stop(), 0)

        stored = kept.read_bytes()
        restore = ("restore", kept, "--id", 1, "--cluster", self.c[1].url, "--data-dir", folder + "2")
        self.assertIn("--archive-key FILE is missing", command(*restore, status=1))
        kept.write_bytes(stored[:-1])
        self.assertIn("damaged", command(*restore, *self.flag, status=1))
        for data in stored, self.encrypt(gzip.compress(self.decrypt(stored))):
            kept.write_bytes(data)
            self.assertIn("has 4 keys", replace_data(self.c, kept, *self.flag))

    def public_keys(self, *secret):
        path = pathlib.Path(self.c.dir, "public")
        path.write_bytes(b"# who can restore\r\n" + b"".join(output("age-keygen", "-y", key) for key in secret))
        return ("--archive-key", str(path))

    def test_backup_with_public_keys(self):
        url, public = client_url(self.c[1]), self.public_keys(self.key, self.other)
        file = self.c.dir + "/backup"
        self.assertIn("encrypted, checksum verified", command("backup", url, file, *public))
        for key in self.key, self.other:
            self.assertIn(b"swordfish", output("age", "-d", "-i", key, file))
            self.assertIn("swordfish", command("export", file, "/p", "--archive-key", key))
        for args in ("export", file), ("archive", self.archive), ("restore", file, "--etcd-snapshot", file + ".db"):
            self.assertIn("has a public key", command(*args, *public, status=1))
        self.c[1].stop()
        self.c[1].start(archive_key=public[1], wait=False)
        self.c[1].wait_said("has a public key")

    def test_keep_with_a_public_key(self):
        url, public = client_url(self.c[1]), self.public_keys(self.key)
        with Bucket() as bucket:
            for i, temporary in enumerate([self.c.dir, self.c.dir + "/missing"] * 2):
                self.c[1].put("/n", "value%d" % i)
                output(BINARY, "backup", url, "s3://b/", "--keep", "2", *public, **bucket.env, TMPDIR=temporary)
                if i == 0:
                    ((name, stored),) = bucket.objects.items()
                    others = {
                        "raftexample-00000000-20200101T000000Z-1.backup": stored,
                        name[:21] + "20200101T000000Z-1.backup": b"not a backup",
                        "mine": stored,
                    }
                    bucket.objects.update(others)
            self.assertLessEqual(others.keys(), bucket.objects.keys())
            kept = [self.decrypt(data) for name, data in bucket.objects.items() if name not in others]
            self.assertEqual(sorted(b"value3" in data for data in kept), [False, True])
            self.assertTrue(all(b"value2" in data for data in kept))

    def test_key_from_a_pipe(self):
        file, key = self.c.dir + "/backup", pathlib.Path(self.key).read_bytes()
        piped = ("--archive-key", "/dev/stdin")
        output(BINARY, "backup", client_url(self.c[1]), file, *piped, data=output("age-keygen", "-y", self.key))
        for source in file, self.archive:
            self.assertIn(b"swordfish", output(BINARY, "export", source, *piped, data=key))
        members = ("--id", "1", "--cluster", "http://a:1,http://b:1", "--data-dir", self.c.dir + "/new")
        for args in ("archive", self.archive), ("restore", self.archive, "--at", "2", *members):
            said = output(BINARY, *args, *piped, data=key)
            self.assertIn(b"--archive-key KEY-FILE", said)
            self.assertNotIn(b"/dev/stdin", said)
        self.assertIn("cannot both come from stdin", command("restore", "-", *piped, *members, status=2))

    def test_an_empty_node_waits_for_the_right_key(self):
        node = self.c[1]
        self.assertEqual(node.stop(), 0)
        files = files_of(self.archive)
        for flags, text in ({}, "FILE is missing"), ({"archive_key": self.other}, "lacks the key"):
            start([node], archive=self.archive, if_empty="restore", **flags)
            node.wait_said(text)
            self.assertEqual(node.page("/readyz").status, 503)
            node.stop()
        self.assertEqual(files_of(self.archive), files)
        start([node], archive=self.archive, if_empty="restore", archive_key=self.key)
        wait_ready([node])
        self.assertEqual(node.get("/password").body, b"swordfish")

    def test_a_restored_cluster_without_the_key_uploads_nothing(self):
        node = self.c[1]
        self.assertEqual(node.stop(), 0)
        replace_data(self.c, self.archive, *self.flag)
        del self.c.flags["archive_key"]
        self.c.start()
        wait_for(lambda: "--archive-key" in node.status()["archive"]["reason"], "the alarm")
        self.assertEqual(node.stop(), 1)
        self.assertEqual(len(glob.glob(self.archive + "/*")), 1)
