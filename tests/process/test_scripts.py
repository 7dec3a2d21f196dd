"""What a script needs from the commands: the right cluster, an exit status that tells a
missing key from an outage, and a way back after it has destroyed a value."""

import os
import subprocess
import tempfile
import unittest

from tests.lib.python import machines
from tests.lib.python.bucket import Bucket
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, run
from tests.lib.python.keys import stored
from tests.lib.python.ports import DOWN
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS, PATIENCE
from tests.lib.python.tls import make_certificates

MISSING = machines.missing(("unshare", "nsenter", "ip"))


class Scripts(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(Cluster(1))
        self.node = self.c[1]
        self.url = client_url(self.node)
        run("put", self.url, "/a", "1", status=0)

    def env_file(self, **variables):
        path = os.path.join(self.c.dir, "my env")
        with open(path, "w", encoding="utf-8-sig") as f:
            f.writelines('export %s="%s"\r\n' % pair for pair in variables.items())
        os.chmod(path, 0o600)
        return path

    def follow_advice(self, result, status=0):
        advice = result.stderr.split("to undo this, run:\n")[1]
        r = subprocess.run(["bash", "-c", advice], input=b"", capture_output=True, check=False, timeout=60 * PATIENCE)
        self.assertEqual(r.returncode, status, r)

    def test_env_file_selects_the_cluster(self):
        for url, status in ((DOWN, 1), ("", 2)):
            run(
                "del",
                "/a",
                "--env-file",
                self.env_file(RAFTEXAMPLE_URL=url),
                status=status,
                env={"RAFTEXAMPLE_URL": self.url},
            )
        self.assertEqual(stored(self.node), {b"/a": b"1"})
        path = self.env_file(RAFTEXAMPLE_URL=self.url)
        self.assertIn(self.url, run("health", "--env-file", path, status=0).stdout)
        self.assertEqual(
            run("del", "/a", "--env-file", path, status=0, env={"RAFTEXAMPLE_URL": DOWN}).stderr,
            "cluster: %s (from %s)\n" % (self.url, path),
        )

    def test_env_file_sets_the_zone(self):
        changes = ("changes", self.url, "--since", "1")
        from_file = run(*changes, "--env-file", self.env_file(TZ="JST-9"), status=0, env={"TZ": "UTC0"}).stdout
        self.assertEqual(from_file, run(*changes, status=0, env={"TZ": "JST-9"}).stdout)
        self.assertNotEqual(from_file, run(*changes, status=0, env={"TZ": "UTC0"}).stdout)

    def test_env_file_opens_a_bucket(self):
        certs = os.path.join(self.c.dir, "certs")
        make_certificates(certs)
        bucket = Bucket(certs)
        self.addCleanup(bucket.__exit__)
        path = self.env_file(**bucket.env)
        other = {**NO_SYSTEM_CAS, **bucket.env, "AWS_SECRET_ACCESS_KEY": "wrong", "RAFTEXAMPLE_URL": self.url}
        run("backup", "s3://b/f", status=1, env=other)
        run("backup", "s3://b/f", "--env-file", path, status=0, env=other)
        run(
            "restore",
            "s3://b/f",
            "--env-file",
            path,
            "--id",
            "1",
            "--cluster",
            self.node.url,
            "--data-dir",
            os.path.join(self.c.dir, "new"),
            status=0,
            env=other,
        )

    def test_commands_that_destroy_name_their_cluster(self):
        for line in ("del /a", "undo /a --to 1 --yes", "member remove 2"):
            self.assertIn(
                "cluster: http://%s (from RAFTEXAMPLE_URL)\n" % DOWN,
                run(*line.split(), status=1, env={"RAFTEXAMPLE_URL": DOWN}).stderr,
            )

    def test_exit_code(self):
        for line in (
            "get /b",
            "ls /b",
            "del /b",
            "del /b --prefix",
            "del /a --if-revision 99",
            "put /a 2 --if-missing",
            "put /a 2 --if-revision 99",
        ):
            with self.subTest(line):
                name, *args = line.split()
                run(name, self.url, *args, status=0 if name == "ls" else 1)
                run(name, self.url, *args, "--exit-code", status=3)
                run(name, DOWN, *args, "--exit-code", status=1)
        for name in ("get", "ls", "del"):
            run(name, self.url, "/a", "--exit-code", status=0)
        run("ls", self.url, "--exit-code", status=3)

    def test_printed_command_undoes_only_the_loss(self):
        for key in ("/b/", "/it's ä", "-c", "/d\n", "/50%", "/e#f", "/q?r s", "/g%20h"):
            for name, *flags in (["put"], ["del", "--prefix", "--yes"]):
                with self.subTest(name, key=key):
                    run("put", self.url, "--", key, "good", status=0)
                    loss = run(name, self.url, *flags, "--", key, *([""] if name == "put" else []), status=0)
                    self.assertEqual("--exact" in loss.stderr, name == "put")
                    run("put", self.url, "--", key + "later", name, status=0)
                    # del has also deleted the longer key. The undo keeps its new value, so it is incomplete.
                    self.follow_advice(loss, status=1 if name == "del" else 0)
                    self.assertEqual(run("get", self.url, "--", key, status=0).stdout, "good")
                    self.assertEqual(run("get", self.url, "--", key + "later", status=0).stdout, name)

    def test_printed_command_has_the_stored_spelling(self):
        run("put", self.url, "/my key", "good", status=0)
        self.follow_advice(run("put", self.url, "/my%20key", "", status=0))
        self.assertEqual(stored(self.node)[b"/my key"], b"good")

    def test_printed_command_keeps_the_connection(self):
        loss = run("put", self.url + "/a", "", "--env-file", self.env_file(TZ="UTC0"), status=0)
        self.assertIn("--env-file", loss.stderr)
        self.follow_advice(loss)
        self.assertEqual(stored(self.node), {b"/a": b"1"})
        self.assertIn("--token TOKEN ", run("put", self.url, "/a", "", "--token", "secret", status=0).stderr)

    def test_empty_value_that_destroys_nothing(self):
        for _ in range(2):
            self.assertEqual(run("put", self.url, "/new", "", status=0).stderr, "")


@unittest.skipIf(MISSING, MISSING)
class DefaultPort(unittest.TestCase):
    """Runs in a network namespace, because a real node may have the default port."""

    def test_commands_do_not_fall_back_to_a_local_node(self):
        box = machines.Namespace()
        self.addCleanup(box.close)
        folder = tempfile.TemporaryDirectory()
        self.addCleanup(folder.cleanup)
        node = Process(os.path.join(folder.name, "log"))
        node.spawn(box.command(BINARY, "--data-dir", os.path.join(folder.name, "data")))
        self.addCleanup(node.kill)
        box.run(BINARY, "status", "localhost:9121", "--wait", "--timeout", "60s")
        self.assertIn("127.0.0.1:9121 is healthy", box.run(BINARY, "health", "--port", "9121"))
        for words in (["get", "/a"], ["put", "/a", "1"], ["status"], ["lock", "/a", "--", "true"]):
            with self.assertRaisesRegex(AssertionError, "URL is missing"):
                box.run(BINARY, *words)
