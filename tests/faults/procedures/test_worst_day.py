"""After each accident, `status` warns within ten minutes, or else a restore works.

Three members write an encrypted archive, to a bucket or to a directory. Each test names the
outcome that it expects. The run without an accident shows that the quick clock causes no
warning by itself.
"""

import json
import os
import pathlib
import shutil
import time
import unittest

import pytest

from tests.lib.python.archives import new_key
from tests.lib.python.bucket import Bucket
from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import client_url, command

pytestmark = pytest.mark.drawn(7)


class Accidents:
    """The subclasses set `place`, the value of --archive, and `env`."""

    def begin(self):
        c = self.c
        original = new_key(c.dir + "/key")
        self.settings = {}
        for node in c.nodes:
            key = shutil.copy(original, "%s/key%d" % (c.dir, node.id))
            self.settings[node] = {"archive": self.place, "archive_key": key}
            node.start(env=self.env, **self.settings[node])
        self.n_writes = 0
        self.work(30)
        self.assertEqual(self.warnings(), [])

    def work(self, seconds):
        """Let time pass, with a write every ten seconds. Uploads get real time, too."""
        for _ in range(seconds // 10):
            self.n_writes += 1
            with self.c.hurried(0.002):
                self.c.wait_ready()
                self.assertEqual(self.c.leader().put("/last", "write %d." % self.n_writes).status, 204)
            for _ in range(10):
                self.c.pass_time(1, 1000)
                time.sleep(0.005)

    def restart(self, node, **changes):
        self.settings[node] = {name: value for name, value in {**self.settings[node], **changes}.items() if value}
        with self.c.hurried(0.002):
            self.assertEqual(node.stop(), 0)
        node.start(env=self.env, **self.settings[node])

    def warnings(self):
        with self.c.hurried(0.01):
            report = json.loads(command("status", client_url(self.c[1]), "--json", "--wait"))
        return [text for text in report["warnings"] if "archive" in text]

    def expect_warning(self, text):
        def is_reported():
            return any(text in (node.status() or {}).get("archive", {}).get("reason", "") for node in self.c.nodes)

        deadline = self.c.now() + 600
        while not is_reported():
            self.assertLess(self.c.now(), deadline, "no member reports: " + text)
            self.work(10)
        self.assertIn(text, "\n".join(self.warnings()))

    def expect_restore(self):
        """After ten minutes, the settings of each member must lead to the last write."""
        self.work(600)
        self.assertEqual(self.warnings(), [])
        for settings in filter(None, self.settings.values()):
            keys = command("export", settings["archive"], "--archive-key", settings["archive_key"], env=self.env)
            self.assertIn("write %d." % self.n_writes, keys)

    def test_no_accident(self):
        self.expect_restore()

    def test_key_file_of_a_follower_is_replaced(self):
        new_key(self.settings[self.c.followers()[0]]["archive_key"])
        self.expect_warning("no longer has the key")

    def test_key_file_of_the_leader_is_deleted(self):
        os.remove(self.settings[self.c.leader()]["archive_key"])
        self.expect_warning("a restore would be refused")

    def test_member_without_the_key(self):
        self.restart(self.c.followers()[0], archive_key=None)
        self.expect_warning("--archive-key")

    def test_member_with_another_key(self):
        self.restart(self.c.followers()[0], archive_key=new_key(self.c.dir + "/other"))
        self.expect_warning("--archive-key")

    def test_member_with_another_archive(self):
        self.restart(self.c.followers()[0], archive=self.place + "-mistyped")
        self.expect_restore()

    def test_leader_without_an_archive(self):
        node = self.c.leader()
        self.restart(node, archive=None, archive_key=None)
        self.work(10)
        with self.c.hurried(0.01):
            command("move-leader", client_url(node), node.id)
        self.expect_restore()

    def test_all_machines_are_set_back(self):
        def copy_data(source, target):
            for node in self.c.nodes:
                node.kill()
            shutil.rmtree(target, ignore_errors=True)
            shutil.copytree(source, target)
            for node in self.c.nodes:
                node.start(env=self.env, **self.settings[node])

        copy_data(self.c.data, self.c.dir + "/image")
        self.work(60)
        copy_data(self.c.dir + "/image", self.c.data)
        self.expect_warning("a restore would")

    def test_archive_is_emptied(self):
        self.empty()
        self.expect_restore()


@unittest.skipUnless(shutil.which("age-keygen"), "age is not installed")
class InBucket(Accidents, unittest.TestCase):
    def setUp(self):
        self.bucket = self.enterContext(Bucket())
        self.c = self.enterContext(TimedCluster(3, start=False, back_s=3600))
        self.place, self.env = "s3://b/a", self.bucket.env
        self.begin()

    def empty(self):
        self.bucket.objects.clear()

    def test_credentials_are_revoked(self):
        self.bucket.refusal = 403, "InvalidAccessKeyId"
        self.expect_warning("InvalidAccessKeyId")


@unittest.skipUnless(shutil.which("age-keygen"), "age is not installed")
class InDirectory(Accidents, unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(TimedCluster(3, start=False, back_s=3600))
        self.place, self.env = self.c.dir + "/archive", {}
        self.begin()

    def empty(self):
        for path in list(pathlib.Path(self.place).glob("*/*/*.gz")):
            path.unlink(missing_ok=True)
