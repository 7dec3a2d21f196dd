"""A node does not wait for the process that reads its stderr. If that is slow, lines
are dropped and counted. In a log in JSON, every line is an object."""

import fcntl
import json
import os
import re
import signal
import subprocess
import tempfile
import unittest

from tests.lib.python import machines
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for


class LogOutput(unittest.TestCase):
    def start(self, cluster, stderr, env=None, **flags):
        """Start node 1 with the given stderr, and wait until it accepts writes."""
        node = cluster[1]
        node.log_start = 0
        with open(node.log_path, "ab"):
            pass
        node.proc = subprocess.Popen(
            node.command(**flags),
            stderr=stderr,
            stdin=subprocess.DEVNULL,
            cwd=cluster.dir,
            env=dict(os.environ, **(env or {})),
        )
        wait_for(lambda: self.is_serving(node), "a write")
        return node

    def is_serving(self, node):
        try:
            return node.put("/k", "v").status == 204
        except OSError:
            return False

    def provoke(self, node, lines):
        """Cause log lines: at level debug, each closed connection is logged."""
        for _ in range(lines):
            node.conn().close()

    def test_reader_that_does_not_read(self):
        with Cluster(1, start=False) as c:
            reader, writer = os.pipe()
            fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)
            try:
                node = self.start(c, writer, log_level="debug")
                os.close(writer)
                self.provoke(node, 5000)
                self.assertEqual(node.put("/k", "w").status, 204)
                # After the pipe is read again, the number of lost lines is logged.
                log = b""
                while not re.search(rb" [1-9]\d* log lines lost", log):
                    got = os.read(reader, 65536)
                    self.assertTrue(got, "the count of lost lines is missing")
                    log += got
                node.signal(signal.SIGTERM)
                while True:
                    got = os.read(reader, 65536)
                    if not got:
                        break
                    log += got
                self.assertEqual(node.wait_exit(), 0)
                self.assertIn(b"stopped, status 0", log)
                for line in log.splitlines():
                    self.assertRegex(line, rb"^20\d\d-.*Z (debug|info|warn) ")
            finally:
                os.close(reader)

    def test_node_ends_while_the_reader_does_not_read(self):
        for how in (signal.SIGTERM, signal.SIGABRT):
            with self.subTest(how), Cluster(1, start=False) as c:
                reader, writer = os.pipe()
                fcntl.fcntl(writer, fcntl.F_SETPIPE_SZ, 4096)
                try:
                    node = self.start(c, writer, log_level="debug")
                    os.close(writer)
                    self.provoke(node, 200)
                    node.signal(how)
                    self.assertEqual(node.wait_exit(), 0 if how == signal.SIGTERM else -how)
                finally:
                    os.close(reader)

    def test_reader_that_is_gone(self):
        with Cluster(1, start=False) as c:
            reader, writer = os.pipe()
            os.close(reader)
            node = self.start(c, writer)
            os.close(writer)
            self.assertEqual(node.stop(), 0)

    def test_last_lines_are_written_before_an_abort(self):
        with Cluster(1) as c:
            c[1].signal(signal.SIGABRT)
            self.assertEqual(c[1].wait_exit(), -signal.SIGABRT)
            c[1].wait_said("serves clients")

    def test_priorities_for_the_journal(self):
        """JOURNAL_STREAM contains the device and inode of the journal's stream. The
        node compares them with its stderr, because a child may inherit the variable but
        have another stderr."""
        for log_format, line in (("text", rb"20\d\d-\S+Z (\w+) "), ("json", rb'\{"time":"[^"]+","level":"(\w+)"')):
            for is_journal in (True, False):
                with (
                    self.subTest(log_format, is_journal=is_journal),
                    Cluster(1, start=False) as c,
                    open(c[1].log_path, "wb") as log,
                ):
                    st = os.fstat(log.fileno())
                    stream = "%d:%d" % (st.st_dev, st.st_ino + (not is_journal))
                    node = self.start(c, log, env={"JOURNAL_STREAM": stream}, log_level="debug", log_format=log_format)
                    self.assertEqual(node.stop(), 0)
                    names = {b"debug": b"<7>", b"info": b"<6>", b"warn": b"<4>"}
                    lines = node.log().encode().splitlines()
                    self.assertTrue(lines)
                    for got in lines:
                        level = re.match(rb"(?:<\d>)?" + line, got)
                        self.assertIsNotNone(level, got)
                        prefix = names[level.group(1)] if is_journal else b""
                        self.assertRegex(got, b"^" + prefix + line)

    def test_errors_of_the_start_in_the_journal(self):
        with Cluster(1, start=False) as c, open(c[1].log_path, "wb") as log:
            st = os.fstat(log.fileno())
            p = subprocess.run(
                c[1].command(cert="/none", key="/none"),
                stderr=log,
                timeout=60,
                env=dict(os.environ, JOURNAL_STREAM="%d:%d" % (st.st_dev, st.st_ino)),
            )
            self.assertEqual(p.returncode, 1)
            with open(c[1].log_path) as f:
                self.assertRegex(f.read(), "(?m)^<3>.* error /none: ")

    def test_closed_standard_files(self):
        """If standard files are closed, the node must not use their numbers for its own
        files, because log lines would be written into them."""
        with Cluster(1, start=False) as c:
            node = c[1]
            node.log_start = 0
            command = node.command()
            node.command = lambda **_: ["sh", "-c", 'exec "$@" <&- >&- 2>&-', "sh"] + command
            node.start()
            wait_for(lambda: self.is_serving(node), "a write")
            for fd in range(3):
                self.assertEqual(
                    os.readlink("/proc/%d/fd/%d" % (node.proc.pid, fd)).split(":")[0],
                    "pipe" if fd == 2 else "/dev/null",
                )
            self.assertEqual(node.stop(), 0)


class JsonLines(unittest.TestCase):
    def entries(self, text):
        """Return the level and the message of each line."""
        return [(line["level"], line["msg"]) for line in map(json.loads, text.splitlines())]

    def test_failed_starts(self):
        as_json = {"RAFTEXAMPLE_LOG_FORMAT": "json"}
        with Cluster(1, start=False) as c:
            for command, env, status, says in (
                ([BINARY, "--log-format", "json", "--nonsense"], {}, 2, "no such flag"),
                ([BINARY, "--nonsense", "-log-format=json"], {}, 2, "no such flag"),
                ([BINARY, "--port", b'"\xff\n\xc3\xa4\xc3'], as_json, 2, '"??\u00e4?" is not a port'),
                ([BINARY], {**as_json, "RAFTEXAMPLE_ID": "x", "RAFTEXAMPLE_PROT": "1"}, 2, "RAFTEXAMPLE_PROT"),
                ([BINARY, "--if-empty", "restore"], as_json, 2, "needs --members"),
                (c[1].command(cert="/none", key="/none"), as_json, 1, "/none: "),
            ):
                with self.subTest(command):
                    p = run(*command[1:], program=command[0], cwd=c.dir, env=env)
                    self.assertEqual((p.returncode, p.stdout), (status, ""))
                    errors = [text for level, text in self.entries(p.stderr) if level == "error"]
                    self.assertIn(says, errors[0])

    @unittest.skipIf(machines.missing(("unshare", "nsenter", "ip")), "needs network namespaces")
    def test_waiting_for_an_address(self):
        """Without a name, the node cannot find its seat. With one, it cannot listen."""
        network = machines.Namespace()
        self.addCleanup(network.close)
        for flags in ((), ("--name", "a")):
            with self.subTest(flags), tempfile.TemporaryDirectory() as directory:
                node = Process(directory + "/log")
                node.spawn(
                    network.command(
                        BINARY,
                        "--log-format",
                        "json",
                        "--data-dir",
                        directory + "/data",
                        "--members",
                        "a=http://192.0.2.1:1,b=http://192.0.2.2:1",
                        "--insecure",
                        *flags,
                    )
                )
                try:
                    node.wait_said("waiting: ")
                finally:
                    node.kill()
                self.assertIn("info", [level for level, text in self.entries(node.log()) if "waiting: " in text])

    @unittest.skipUnless(os.path.isdir("/proc/self/fd"), "needs /proc")
    def test_last_words_before_an_abort(self):
        """We write to the node's stderr as a failed assertion does. Before that comes a line that
        a full pipe has cut short."""
        words = 'a.c:1:\tthe "last" words'
        with Cluster(1, flags={"log_format": "json"}) as c:
            with open("/proc/%d/fd/2" % c[1].proc.pid, "w") as stderr:
                stderr.write('{"time":"20\n' + "x" * 5000 + "\n" + words + "\n")
            c[1].signal(signal.SIGABRT)
            self.assertEqual(c[1].wait_exit(), -signal.SIGABRT)
            errors = [text for level, text in self.entries(c[1].log()) if level == "error"]
            self.assertEqual(errors, ["x" * 2048, words])
