"""`recover --salvage` reads the damaged logs of all earlier releases."""

import glob
import os
import re
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import run
from tests.lib.python.samples import SAMPLES, unpack


def recover(log_dir, new_dir, *flags):
    """Return the number of keys and the index of the new state, and what `recover` prints."""
    r = run(
        "recover",
        log_dir,
        *flags,
        "--id",
        "1",
        "--cluster",
        "1=http://127.0.0.1:9021",
        "--data-dir",
        new_dir,
        status=0,
    )
    keys, index = re.search(r"has (\d+) keys .* as of entry (\d+)", r.stdout).groups()
    return int(keys), int(index), r.stdout


def flip(path, offset):
    with open(path, "r+b") as f:
        f.seek(offset)
        byte = f.read(1)[0]
        f.seek(offset)
        f.write(bytes([byte ^ 0xFF]))


class Salvage(unittest.TestCase):
    def check(self, log_dir):
        keys, index, _ = recover(log_dir, log_dir + ".intact")
        path = min(glob.glob(os.path.join(log_dir, "*.wal")))

        flip(path, 0)
        *state, said = recover(log_dir, log_dir + ".first", "--salvage")
        self.assertIn("lost: nothing", said)
        self.assertEqual(state, [keys, index])

        with open(path, "rb") as f:
            middle = len(f.read().rstrip(b"\0")) // 2
        for offset in range(middle, middle + 200):
            flip(path, offset)
        _, saved, said = recover(log_dir, log_dir + ".middle", "--salvage")
        lost = re.search(r"which are in (\d+) entr", said)
        self.assertEqual(saved + (int(lost[1]) if lost else 0), index, said)

    def test_released_directories(self):
        for name in SAMPLES:
            with Cluster(1, start=False) as scratch:
                unpack(name, scratch.dir)
                for case in ("plain", "snap"):
                    with self.subTest(release=name, case=case):
                        self.check(os.path.join(scratch.dir, case, "raftexample-1"))
