"""etcd's formal specification permits what the raft core does in random traces. README.md has the details."""

import itertools
import os
import time
import unittest

from tests.foreign.tla import tlc
from tests.lib.python.settings import BINARY, SEED, time_for

PROGRAM = os.path.join(os.path.dirname(BINARY), "tests", "tla")

# Every fourth seed gives another kind of trace.
TRACES_MIN = 4


class Traces(unittest.TestCase):
    def test_random_traces(self):
        end = time.monotonic() + time_for(40)
        for n in itertools.count():
            if n >= TRACES_MIN and time.monotonic() >= end:
                break
            self.assertEqual(tlc.verdict(PROGRAM, SEED + n), tlc.ACCEPTED)
        print(f"{n} traces are accepted")
