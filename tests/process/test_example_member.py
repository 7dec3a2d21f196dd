"""The example programs for libetcdraft-member. Three processes count together, also
while one of them is killed and started again, and one member serves SQLite."""

import os
import resource
import tempfile
import unittest

from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY
from tests.lib.python.sqlite_example import ask
from tests.lib.python.waiting import wait_for

# examples/counter.c, which is built next to the server.
PROGRAM = os.path.join(os.path.dirname(BINARY), "tests", "counter")
SQLITE = os.path.join(os.path.dirname(BINARY), "tests", "replicated_sqlite")


class ExampleMember(unittest.TestCase):
    def setUp(self):
        if not os.access(PROGRAM, os.X_OK):
            self.skipTest("%s is missing: run make tests" % PROGRAM)
        work = tempfile.TemporaryDirectory()
        self.addCleanup(work.cleanup)
        self.dir = work.name
        self.members = ",".join("%d=127.0.0.1:%d" % (i, free_port()) for i in (1, 2, 3))
        self.processes = {}
        self.addCleanup(self.kill, 1, 2, 3)

    def start(self, i):
        self.processes[i] = Process(self.output(i)).spawn(
            [PROGRAM, str(i), os.path.join(self.dir, "data%d" % i), self.members]
        )

    def kill(self, *members):
        for i in members:
            if i in self.processes:
                self.processes.pop(i).kill()

    def output(self, i):
        return os.path.join(self.dir, "out%d" % i)

    def counts(self, i):
        """Return the numbers that member i has printed after its writes."""
        with open(self.output(i)) as f:
            return [int(line) for line in f if line.strip().isdigit()]

    def wait_writes(self, i, n):
        goal = len(self.counts(i)) + n
        wait_for(lambda: len(self.counts(i)) >= goal, "%d writes of %d" % (n, i), 60)

    def test_counter_survives_kill(self):
        for i in (1, 2, 3):
            self.start(i)
        for i in (1, 2, 3):
            self.wait_writes(i, 1)
        self.kill(3)
        self.wait_writes(1, 2)
        self.start(3)
        self.wait_writes(3, 1)
        self.kill(1, 2, 3)
        counts = sorted(sum((self.counts(i) for i in (1, 2, 3)), []))
        self.assertEqual(counts, sorted(set(counts)), "a command was applied twice")
        # A killed process may not have printed the result of its last write.
        self.assertLessEqual(counts[-1] - len(counts), 4, "a command is missing")
        print("    counted to %d" % counts[-1])


class ExampleSqlite(unittest.TestCase):
    """tests/faults/torture/examples.py tests this program in a group."""

    def setUp(self):
        if not os.access(SQLITE, os.X_OK):
            self.skipTest("%s is missing: run make integration" % SQLITE)
        work = tempfile.TemporaryDirectory()
        self.addCleanup(work.cleanup)
        self.dir = work.name
        self.data = os.path.join(self.dir, "data")
        self.members = "1=127.0.0.1:%d" % free_port()
        self.process = Process(os.path.join(self.dir, "out"))
        self.start()
        self.addCleanup(self.process.kill)
        self.must("CREATE TABLE t (a UNIQUE); INSERT INTO t VALUES (1)")

    def start(self, *arguments):
        self.process.spawn([SQLITE, "1", self.data, self.members, *arguments])
        self.process.wait(lambda: ask(self.data, "SELECT 1")[0] == "ok", "an answer")

    def must(self, line):
        last, rows = ask(self.data, line)
        self.assertEqual(last, "ok", line)
        return rows

    def test_refused_lines_have_no_effect(self):
        for line in (
            "INSERT INTO t VALUES (2); INSERT INTO t VALUES (1)",
            "INSERT OR ROLLBACK INTO t VALUES (1)",
            "INSERT INTO t VALUES (random())",
            "SELECT 1; DELETE FROM t",
            "COMMIT",
            "RELEASE command",
            "VACUUM",
            "CREATE TABLE temp.u (a)",
            "PRAGMA query_only = 1",
            "DROP TABLE applied",
            "ALTER TABLE applied RENAME TO u",
            "UPDATE applied SET n = 0",
            "CREATE TRIGGER u AFTER UPDATE ON applied BEGIN DELETE FROM t; END",
            ".later",
            ".add 0 nowhere",
            "nonsense",
        ):
            self.assertRegex(ask(self.data, line)[0], "^error: ", line)
        self.must("ALTER TABLE t RENAME TO renamed")
        self.assertEqual(self.must("SELECT a FROM renamed"), ["1"])

    def test_full_disk_ends_the_member_and_loses_nothing(self):
        resource.prlimit(self.process.proc.pid, resource.RLIMIT_FSIZE, (500000, 500000))
        # The command is final before the commit of SQLite fails.
        ask(self.data, "INSERT INTO t VALUES (zeroblob(1000000))")
        self.assertEqual(self.process.wait_exit(), 1)
        self.assertIn("disk I/O error", self.process.log())
        self.start()
        self.assertEqual(self.must("SELECT length(a) FROM t ORDER BY 1"), ["1", "1000000"])

    def test_recover_and_restore(self):
        backup = os.path.join(self.dir, "backup")
        self.must(".backup " + backup)
        self.must("INSERT INTO t VALUES (2)")
        self.process.kill()
        self.start("recover")
        self.assertEqual(self.must("SELECT a FROM t"), ["1", "2"])
        self.assertEqual(self.process.stop(), 0)
        self.data = os.path.join(self.dir, "restored")
        self.start("restore", backup)
        self.assertEqual(self.must("SELECT a FROM t"), ["1"])
