"""The example program for libetcdraft-member: three processes count together, also
while one of them is killed and started again."""

import os
import tempfile
import unittest

from cluster import BINARY, Process, free_port, wait_for

# examples/counter.c, which is built next to the server.
PROGRAM = os.path.join(os.path.dirname(BINARY), "tests", "counter")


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
            [PROGRAM, str(i), os.path.join(self.dir, "data%d" % i), self.members])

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
