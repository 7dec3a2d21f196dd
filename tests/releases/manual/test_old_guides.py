"""The guides of the last release for real machines still work, with its units and its settings.

That release has tests that type every block of these guides. We run them on the present
program.
"""

import os
import pathlib
import re
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.lib.python.settings import BINARY
from tests.releases.manual import old_manual

FILES = [
    "process/test_guides",
    "process/test_troubleshooting",
    "faults/procedures/test_archives",
    "faults/procedures/test_members_with_tls",
    "faults/procedures/test_secure",
    "faults/procedures/test_two_servers",
    "faults/procedures/test_watching",
]

# These tests do what a step of the changelog forbids. They must fail there, and name this step.
REFUSED = {
    "test_two_histories": "give-trials-a-port",
}

LEFT_OUT = {
    "test_every_block_has_a_test",  # these four run no program
    "test_every_procedure_is_followed_on_one_cluster_or_has_a_reason",
    "test_every_unit_cron_line_and_container_line_is_run",
    "test_three_machines_take_at_most_15_steps",
    "test_nodes_on_your_own_computer",  # expects the old version; test_old_scripts.py types these blocks
}


@unittest.skipIf(old_manual.MISSING, old_manual.MISSING)
class Guides(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tree = old_manual.unpack(cls)

    def follow(self, file, name):
        folder, module = os.path.split(file)
        return subprocess.run(
            [self.tree + "/tests/process/run", "-d", self.tree + "/tests/" + folder, BINARY, module + "." + name],
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def test_all(self):
        tests = [
            (file, name)
            for file in FILES
            for name in re.findall(r"def (test_\w+)", pathlib.Path(self.tree, "tests", file + ".py").read_text())
            if name not in LEFT_OUT
        ]
        self.assertLessEqual(set(REFUSED), {name for _, name in tests})
        with ThreadPoolExecutor(3) as pool:
            for (_, name), done in zip(tests, pool.map(lambda test: self.follow(*test), tests)):
                with self.subTest(name):
                    if name in REFUSED:
                        self.assertTrue(
                            done.returncode == 1 and "CHANGELOG.md#" + REFUSED[name] in done.stdout, done.stdout
                        )
                    else:
                        self.assertTrue(done.stdout.endswith(" passed, 0 failed\n"), done.stdout)
