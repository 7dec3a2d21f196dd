"""The guides of the last release for real machines still work, with its units and its settings.

That release has tests that type every block of these guides. We run them unchanged on the present
program. They only get the variables that the changelog's steps ask for, and test_old_scripts.py shows
what happens without those.
"""

import os
import pathlib
import re
import subprocess
import unittest
from concurrent.futures import ThreadPoolExecutor

import old_manual
from cluster import BINARY

FILES = ["process/test_guides", "process/test_troubleshooting", "faults/procedures/test_archives",
         "faults/procedures/test_members_with_tls", "faults/procedures/test_secure",
         "faults/procedures/test_two_servers", "faults/procedures/test_watching"]

# Every guide begins with a new cluster, so all tests get this.
RUN_INIT = {"RAFTEXAMPLE_IF_EMPTY": "found"}
PROTECT_OPEN_PORTS = {"RAFTEXAMPLE_INSECURE": "true"}
GIVE_A_URL = {"RAFTEXAMPLE_URL": "http://127.0.0.1:9121"}

FURTHER_STEPS = {
    "test_add_remove_and_lose_the_majority": PROTECT_OPEN_PORTS,
    "test_single_voter_with_a_copy": PROTECT_OPEN_PORTS,
    "test_lost_disk": PROTECT_OPEN_PORTS,
    "test_add_tls_and_renew": PROTECT_OPEN_PORTS,
    "test_damaged_log_of_a_single_node": GIVE_A_URL,
    "test_grow_a_single_node": GIVE_A_URL,
    "test_keep_the_keys_of_a_single_node": GIVE_A_URL,
}

# These tests type a command that no variable mends. They must fail there, and name this step.
REFUSED = {
    "test_backups_and_the_archive": "log-in",
    "test_add_tls_and_renew": "give-a-url",
    "test_cluster_restores_itself": "run-init",
}

LEFT_OUT = {
    "test_every_block_has_a_test",  # runs no program
    "test_nodes_on_your_own_computer",  # expects the old version; test_old_scripts.py types these blocks
    "test_two_histories",  # expects the old words of a message
}


@unittest.skipIf(old_manual.MISSING, old_manual.MISSING)
class Guides(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tree = old_manual.unpack(cls)

    def follow(self, file, name):
        folder, module = os.path.split(file)
        return subprocess.run([self.tree + "/tests/process/run", "-d", self.tree + "/tests/" + folder, BINARY,
                               module + "." + name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              env={**os.environ, **RUN_INIT, **FURTHER_STEPS.get(name, {})})

    def test_all(self):
        tests = [(file, name) for file in FILES
                 for name in re.findall(r"def (test_\w+)", pathlib.Path(self.tree, "tests", file + ".py").read_text())
                 if name not in LEFT_OUT]
        self.assertLessEqual({*FURTHER_STEPS, *REFUSED}, {name for _, name in tests})
        with ThreadPoolExecutor(3) as pool:
            for (_, name), done in zip(tests, pool.map(lambda test: self.follow(*test), tests)):
                with self.subTest(name):
                    if name in REFUSED:
                        self.assertTrue(done.returncode == 1 and "CHANGELOG.md#" + REFUSED[name] in done.stdout, done.stdout)
                    else:
                        self.assertTrue(done.stdout.endswith(" passed, 0 failed\n"), done.stdout)


if __name__ == "__main__":
    unittest.main()
