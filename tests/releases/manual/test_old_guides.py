"""The guides of the last release for real machines still work, with its units and its settings.

That release has tests that type every block of these guides. We run them on the present
program. The seed chooses a third of them, and EFFORT=3 runs all.
"""

import math
import os
import pathlib
import re
import subprocess
import unittest

from tests.lib.python.settings import BINARY, ROOT, SEED, drawn
from tests.releases.manual import old_manual

FILES = {
    "process": ["test_guides", "test_troubleshooting"],
    "faults/procedures": ["test_archives", "test_members_with_tls", "test_secure", "test_two_servers", "test_watching"],
}

# These tests do what a step of the changelog forbids. Each has the heading of that step, and the text of the
# refusal with which it must fail.
REFUSED = {
    "test_troubleshooting.test_two_histories": ("Give trials a port", "start a trial with another --port"),
    "test_secure.test_tokens": old_manual.TOKENS,
    "test_secure.test_from_tokens_to_users": old_manual.TOKENS,
}

# The old tests expect some text for people that has changed since. Each file has the old and the new words.
REWORDED = {
    "docs/secure.md": ("to give the user this right", "to run raftexample user grant shop --write /billing/vat"),
    "tests/process/guides.py": (" +copy ", " +non-voter "),
    "tests/process/test_troubleshooting.py": (" +copy ", " +non-voter "),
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
        for name, (old, new) in REWORDED.items():
            file = pathlib.Path(cls.tree, name)
            file.write_text(file.read_text().replace(old, new))
        # Tests keep the libraries that they compile beside the program. Those of the old tests
        # have the same names as ours, so they must not get into our build directory.
        cls.program = os.path.join(cls.tree, "raftexample")
        os.symlink(BINARY, cls.program)

    def run_old_tests(self, folder, names):
        """The old runner divides the TEST_PORTS of our worker among its own workers. It does not
        know TEST_BINARY, and takes the program as an argument."""
        return subprocess.run(
            [self.tree + "/tests/process/run", "-d", self.tree + "/tests/" + folder, self.program, *names],
            env={"TEST_LOGS": os.path.join(ROOT, "build", "failed", "old-guides"), **os.environ},
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
        )

    def check_folder(self, folder):
        names = [
            f"{file}.{test}"
            for file in FILES[folder]
            for test in re.findall(
                r"def (test_\w+)", pathlib.Path(self.tree, "tests", folder, file + ".py").read_text()
            )
            if test not in LEFT_OUT and f"{file}.{test}" not in REFUSED
        ]
        chosen = drawn(names, math.ceil(len(names) / 3))
        print(f"SEED={SEED} has chosen {len(chosen)} of {len(names)}:", *chosen)
        output = self.run_old_tests(folder, chosen).stdout
        self.assertRegex(output, r"\n\d+ passed, 0 failed\n$", output)
        for name in chosen:
            self.assertRegex(output, rf"  {name} +ok ")

    def test_guides(self):
        self.check_folder("process")

    def test_procedures(self):
        self.check_folder("faults/procedures")

    def test_refusals_have_a_step_and_say_what_to_do(self):
        for name, (step, text) in REFUSED.items():
            self.assertIn(step, old_manual.steps())
            (folder,) = (folder for folder, files in FILES.items() if name.partition(".")[0] in files)
            done = self.run_old_tests(folder, [name])
            self.assertTrue(done.returncode == 1 and text in done.stdout, done.stdout)
