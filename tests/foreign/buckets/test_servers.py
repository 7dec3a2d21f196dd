"""Keep backups and archives on rclone, SeaweedFS and Ceph, which check the signatures.
Restored states are compared with a record that the clients keep."""

import os
import random
import shutil
import tempfile
import time
import unittest

from tests.foreign.buckets import judges
from tests.foreign.buckets.judges import Recorder, restored_spans, wait_archived
from tests.lib.python import cached
from tests.lib.python.bucket import SECRET
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.processes import Process
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import SEED, time_for
from tests.lib.python.waiting import wait_for

SECS = time_for(20)  # of the load
N_MOMENTS = 10
random.seed(SEED)

prepare = judges.use_servers


def start(cluster, env):
    for node in cluster.nodes:
        node.start(env, wait=False)
    for node in cluster.nodes:
        node.wait_listening()
    cluster.wait_level(3)


def kill_all(cluster, recorders):
    """Kill the nodes in the middle of their writes, and delete their disks."""
    for node in cluster.running():
        node.kill()
    for recorder in recorders:
        recorder.halt.set()
        recorder.join()
    for node in cluster.nodes:
        shutil.rmtree(getattr(node, "data", cluster.data), ignore_errors=True)


def check_moments(test, archive, recorders, env, began, ended):
    """Restore random seconds, and the last state. Returns the time of the latter."""
    last = min(spans[-1][1] for spans in restored_spans(archive, recorders, env))
    seconds = range(int(began) + 2, int(min(last, ended)) - 1)
    test.assertGreater(len(seconds), (ended - began) / 3)
    for second in random.sample(seconds, min(N_MOMENTS, len(seconds))):
        for spans in restored_spans(archive, recorders, env, second):
            test.assertTrue(any(first <= second <= end for first, end in spans), (second, spans))
    print(
        "%d changes in %.0f s; %d random seconds are right; the last %.1f s are lost"
        % (sum(len(r.changes) for r in recorders), ended - began, min(N_MOMENTS, len(seconds)), max(ended - last, 0))
    )
    return last


class WithServer:
    @classmethod
    def setUpClass(cls):
        cls.server = cls.kind()
        cls.addClassCleanup(cls.server.close)

    def command(self, *args, status=0, **env):
        printed = run(*args, status=status, env={**self.server.env, **env}, end=300).output
        self.assertNotIn(SECRET, printed)
        return printed

    def test_backup_in_parts(self):
        url = "s3://judge/a b/ä&+=~(1)"
        values = {"/%d" % i: random.randbytes(1000000) for i in range(20)}
        with Cluster(1) as old, Cluster(1, start=False) as new:
            for key, value in values.items():
                self.assertEqual(old[1].put(key, value).status, 204)
            member = "127.0.0.1:%d" % old[1].port
            for wrong in ("AWS_SECRET_ACCESS_KEY", "AWS_ACCESS_KEY_ID"):
                self.assertRegex(
                    self.command("backup", member, url, status=1, **{wrong: "wrong"}), "responds 40[03] .*: correct the"
                )
            self.command("backup", member, url)
            self.assertEqual([f["Path"] for f in self.server.files("a b")], ["ä&+=~(1)"])
            self.command("restore", url, "--id", "1", "--cluster", new[1].url, "--data-dir", new.data)
            new.start()
            self.assertTrue(all(new[1].get(key).body == value for key, value in values.items()))

    def test_listing_of_a_folder_with_odd_characters(self):
        with Cluster(1) as c:
            for i in range(2):
                self.assertEqual(c[1].put("/k", str(i)).status, 204)
                self.command("backup", "127.0.0.1:%d" % c[1].port, "s3://judge/odd +%41&ä/", "--keep", "1")
        self.assertEqual(len(self.server.files("odd +%41&ä")), 1)

    def test_listing_of_several_pages(self):
        """The old backup is deleted only if the listing reaches it behind 1,100 objects."""
        with Cluster(1) as c, tempfile.TemporaryDirectory() as many:
            for i in range(1100):
                with open("%s/%d" % (many, i), "w") as f:
                    f.write("1")
            self.assertEqual(
                self.server.rclone("copy", "--no-check-dest", "--s3-no-head", many, "s3:judge/many").returncode, 0
            )
            for i in range(2):
                self.assertEqual(c[1].put("/k", str(i)).status, 204)
                self.command("backup", "127.0.0.1:%d" % c[1].port, "s3://judge/many/", "--keep", "1")
            self.assertEqual(len(self.server.files("many")), 1101)

    def test_random_seconds_after_all_is_lost(self):
        """The leader, which uploads, is also killed half way."""
        url = "s3://judge/seconds"
        with Cluster(3, {"archive": url, "election_ticks": 100}, start=False) as c:
            start(c, self.server.env)
            wait_archived(c)
            began = time.time()
            recorders = [Recorder(c, name) for name in "abc"]
            time.sleep(SECS / 2)
            c.wait_leader().kill()
            time.sleep(SECS / 2 + 3 * random.random())
            ended = time.time()
            kill_all(c, recorders)
            self.assertFalse([n for n in c.nodes if n.said(SECRET)])
        last = check_moments(self, url, recorders, self.server.env, began, ended)
        self.assertGreater(last, began + SECS / 2 + 1, "the next leader has not continued")
        files = self.server.files("seconds")
        print(
            "%d objects with %d bytes, for %d bytes of values"
            % (
                len(files),
                sum(f["Size"] for f in files),
                sum(len(change[1] or "") for r in recorders for change in r.changes),
            )
        )

    def test_cluster_returns_from_the_bucket(self):
        flags = {"archive": "s3://judge/returns", "if_empty": "restore"}
        with SeatedCluster(3, {"archive": flags["archive"]}, start=False) as c:
            for node in c.nodes:
                node.start(self.server.env, wait=False)
            c.wait_ready()
            recorder = Recorder(c, "a")
            wait_for(lambda: len(recorder.changes) > 300, "writes")
            acknowledged = recorder.changes[-2][3]
            wait_archived(c)
            kill_all(c, [recorder])
            for node in c.nodes:
                node.start(self.server.env, wait=False, **flags)
            c.wait_ready()
            for node in c.nodes:
                self.assertGreater(recorder.spans_of(recorder.read(node))[-1][1], acknowledged)
            wait_archived(c)


class OnRclone(WithServer, unittest.TestCase):
    kind = judges.Rclone

    def test_sync_of_a_live_directory(self):
        with Cluster(1, start=False) as c:
            c[1].start(archive=c.dir + "/archive")
            c.wait_level(3)
            wait_archived(c)
            began = time.time()
            recorders = [Recorder(c, name) for name in "abc"]
            while time.time() < began + SECS / 2:
                time.sleep(random.random())
                ended = time.time()
                r = self.server.rclone("sync", "--retries=3", c.dir + "/archive", "s3:judge/copy")
                self.assertEqual(r.returncode, 0, r.stderr)
            kill_all(c, recorders)
        check_moments(self, "s3://judge/copy", recorders, self.server.env, began, ended)

    def test_archive_on_a_mount(self):
        cached.need("fusermount3")
        if not os.access("/dev/fuse", os.W_OK):
            self.skipTest("/dev/fuse is not available")
        with Cluster(1, start=False) as c, tempfile.TemporaryDirectory() as share:
            mount = Process(c.dir + "/mount.log").spawn(
                ["rclone", "--config", "", "mount", "s3:judge/mount", share], env=self.server.client_env()
            )
            try:
                mount.wait(lambda: os.path.ismount(share), "the mount")
                c[1].start(archive=share)
                c.wait_level(3)
                wait_archived(c)
                began = time.time()
                recorders = [Recorder(c, name) for name in "abc"]
                time.sleep(SECS / 2)
                ended = time.time()
                mount.kill()  # nothing that it has cached may be needed
                kill_all(c, recorders)
            finally:
                mount.kill()
                run("-uz", share, program="fusermount3")
        check_moments(self, "s3://judge/mount", recorders, self.server.env, began, ended)


class WithPlainServer(WithServer):
    """The server has no TLS, so a proxy can see the requests."""

    def test_lost_responses(self):
        values = {"/%d" % i: random.randbytes(1000000) for i in range(10)}
        with Cluster(1) as old, Cluster(1, start=False) as new, judges.LossyProxy(self.server) as proxy:
            for key, value in values.items():
                self.assertEqual(old[1].put(key, value).status, 204)
            self.command("backup", "127.0.0.1:%d" % old[1].port, "s3://judge/lost", http_proxy=proxy.url)
            self.assertEqual(sorted(method for method, _ in proxy.lost)[-4:], ["POST", "POST", "PUT", "PUT"])
            self.command("restore", "s3://judge/lost", "--id", "1", "--cluster", new[1].url, "--data-dir", new.data)
            new.start()
            self.assertTrue(all(new[1].get(key).body == value for key, value in values.items()))


class OnSeaweed(WithPlainServer, unittest.TestCase):
    kind = judges.Seaweed


class OnCeph(WithPlainServer, unittest.TestCase):
    kind = judges.Ceph


class WithKey(WithServer):
    """Nodes and commands get --archive-key from the same variables as the server's address."""

    @classmethod
    def setUpClass(cls):
        cached.need("age-keygen")
        super().setUpClass()
        key = cls.server.env["RAFTEXAMPLE_ARCHIVE_KEY"] = cls.server.dir + "/archive.key"
        run("-o", key, program="age-keygen", status=0)

    def test_cluster_returns_from_the_bucket(self):
        super().test_cluster_returns_from_the_bucket()
        self.assertIn(
            "is encrypted", self.command("export", "s3://judge/returns", status=1, RAFTEXAMPLE_ARCHIVE_KEY="")
        )


class OnRcloneWithKey(WithKey, unittest.TestCase):
    kind = judges.Rclone


class OnSeaweedWithKey(WithKey, unittest.TestCase):
    kind = judges.Seaweed
