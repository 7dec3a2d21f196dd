"""The command line: flags, environment, exit statuses. A node that cannot start must
report the reason in one line, and leave no files behind."""

import os
import shutil
import socket
import subprocess
import tempfile
import unittest

import pytest

from tests.lib.python.cluster import Cluster, Node
from tests.lib.python.commands import run
from tests.lib.python.ports import free_port
from tests.lib.python.settings import BINARY


class Usage(unittest.TestCase):
    def test_help_and_version(self):
        self.assertEqual(run("-help").stdout, run("--help").stdout)
        for words in (("help", "flags"), ("flags", "--help")):
            p = run(*words)
            self.assertEqual(p.returncode, 0)
            for name in (
                "id",
                "cluster",
                "port",
                "join",
                "host",
                "data-dir",
                "snapshot-count",
                "snapshot-catchup-entries",
                "tick-ms",
                "election-ticks",
                "heartbeat-ticks",
                "request-timeout",
                "client-timeout",
                "max-value-size",
                "log-level",
                "log-format",
                "version",
                "help",
            ):
                self.assertIn("--" + name, p.stdout)
        p = run("--version")
        self.assertEqual(p.returncode, 0)
        self.assertRegex(p.stdout, r"^raftexample \d+\.\d+\.\d+( \([0-9a-f]+(-dirty)?\))?\n$")
        self.assertEqual(run("version").stdout, p.stdout)
        self.assertEqual(run("-v").stdout, p.stdout)
        self.assertEqual(run("help").stdout, run("--help").stdout)
        self.assertEqual(run("help", "backup").stdout, run("backup", "--help").stdout)

    def test_bad_flags(self):
        """Wrong flags lead to status 2, one line that names the flag, and no files. The
        unit tests of the options cover all errors."""
        rows = {
            ("--nonsense",): "nonsense",
            ("--id", "0"): "id",
            ("--cluster", "http://127.0.0.1:1/x"): "cluster",
            ("--archive", "s3:bucket/prod"): "s3://BUCKET/PREFIX",  # as for rclone and restic
            ("--archive", "S3://bucket"): "s3://BUCKET/PREFIX",
            ("--archive", "gs://bucket"): "s3://BUCKET/PREFIX",
            ("--archive", "https://127.0.0.1:1/bucket"): "AWS_ENDPOINT_URL",
        }
        for args, word in rows.items():
            with self.subTest(args), tempfile.TemporaryDirectory() as d:
                p = run(*args, cwd=d)
                self.assertEqual(p.returncode, 2, p.stderr)
                self.assertIn(word, p.stderr)
                self.assertEqual(len(p.stderr.splitlines()), 1, p.stderr)
                self.assertEqual(os.listdir(d), [])

    def test_bad_environment(self):
        with tempfile.TemporaryDirectory() as d:
            p = run(env={"RAFTEXAMPLE_SNAPSHOT_COUNT": "many"}, cwd=d)
            self.assertEqual(p.returncode, 2)
            self.assertIn("RAFTEXAMPLE_SNAPSHOT_COUNT", p.stderr)
            self.assertEqual(os.listdir(d), [])

    def test_log_levels_and_formats(self):
        import json

        with Cluster(1, {"log_level": "error"}) as c:
            self.assertEqual(c[1].log(), "")
        with Cluster(1, {"log_format": "json", "log_level": "debug"}) as c:
            c[1].put("/k", "v")
            c[1].stop()  # after this, the log is complete
            lines = c[1].log().splitlines()
            self.assertTrue(lines)
            for line in lines:
                self.assertIn("level", json.loads(line))

    def test_host(self):
        with Cluster(1, {"host": "0.0.0.0", "insecure": True}) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)

    def test_modes_of_files(self):
        with Cluster(1, {"snapshot_count": 5}) as c:
            for _i in range(20):
                self.assertEqual(c[1].put("/k", "v").status, 204)
            c[1].wait_snapshots()
            for d in (c[1].wal_dir, c[1].snap_dir):
                self.assertEqual(os.stat(d).st_mode & 0o777, 0o700)
                for name in os.listdir(d):
                    mode = os.stat(os.path.join(d, name)).st_mode & 0o777
                    self.assertEqual(mode, 0o600, name)

    def refused(self, node, *words, env=None):
        node.start(wait=False, env=env)
        self.assertEqual(node.wait_exit(), 1)
        errors = [line for line in node.log().splitlines() if " error " in line]
        self.assertEqual(len(errors), 1, node.log())
        for word in words:
            self.assertIn(word, errors[0])

    def test_ports_in_use(self):
        for which in ("port", "peer_port"):
            with self.subTest(which), Cluster(1, start=False) as c:
                with socket.socket() as s:
                    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                    s.bind(("127.0.0.1", getattr(c[1], which)))
                    s.listen(1)
                    self.refused(c[1], str(getattr(c[1], which)))
                    self.assertEqual(os.listdir(c.data), [])

    def test_directory_locked_by_another_process(self):
        with Cluster(1) as c:
            first = c[1]
            second = Node(c, 1, free_port(), free_port())
            second.urls = [second.url]
            second.log_path += ".second"
            self.refused(second, "lock")
            self.assertEqual(first.put("/k", "v").status, 204)

    def test_directory_that_is_not_there(self):
        with Cluster(1, start=False) as c:
            os.rmdir(c.data)
            c.start()
            self.assertEqual(c[1].put("/k", "v").status, 204)
            self.assertEqual(os.stat(c.data).st_mode & 0o777, 0o700)

    def test_directory_that_cannot_be_written(self):
        with Cluster(1, start=False) as c:
            if os.getuid() == 0:
                if not shutil.which("setpriv"):
                    self.skipTest("root writes everywhere, and there is no setpriv")
                real = c[1].command
                c[1].command = lambda **f: ["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"] + real(**f)
                os.chmod(c.dir, 0o755)
                if (
                    run("--version", before=["setpriv", "--reuid=65534", "--regid=65534", "--clear-groups"]).returncode
                    != 0
                ):
                    self.skipTest("user nobody cannot run the program")
            os.chmod(c.data, 0o555)
            self.refused(c[1], c.data)
            self.assertEqual(os.listdir(c.data), [])

    def test_file_in_place_of_a_directory(self):
        with Cluster(1, start=False) as c:
            with open(c[1].wal_dir, "w"):
                pass
            self.refused(c[1], c[1].wal_dir)

    @pytest.mark.unsanitized
    def test_hardening(self):
        """The program contains the hardening of the release build."""

        def readelf(flag):
            return subprocess.run(["readelf", flag, "-W", BINARY], capture_output=True, text=True).stdout

        segments = readelf("-l")
        self.assertIn("GNU_RELRO", segments)
        stack = [line for line in segments.splitlines() if "GNU_STACK" in line]
        self.assertNotIn("E", stack[0].split()[-2])
        dynamic = readelf("-d")
        self.assertRegex(dynamic, r"BIND_NOW|FLAGS_1.*NOW")
        self.assertRegex(dynamic, r"FLAGS_1.*PIE")
