"""The guides of the last release for real machines still work, with its units and its settings.

That release has tests that type every block of these guides. We run them on the present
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

# These tests start a new machine before the others list it, so they need the step "Check certificates". A
# node without TLS refuses that variable, so we add it to the guide's settings for TLS.
NEED_PEER_NAMES = {"test_standby", "test_grow_and_shrink", "test_remove_a_standby", "test_main_site_returns"}
PEER_CA = "RAFTEXAMPLE_PEER_CA=/etc/raftexample/ca.pem\n"
PEER_NAMES = "RAFTEXAMPLE_PEER_NAMES=10.0.0.1,10.0.0.2,10.0.0.3,10.0.0.4,10.0.0.5\n"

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


def replace(path, old, new):
    file = pathlib.Path(path)
    file.write_text(file.read_text().replace(old, new))


@unittest.skipIf(old_manual.MISSING, old_manual.MISSING)
class Guides(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.tree = old_manual.unpack(cls)
        cls.tree_with_names = old_manual.unpack(cls)
        replace(cls.tree_with_names + "/docs/run.md", PEER_CA, PEER_CA + PEER_NAMES)

    def follow(self, file, name):
        folder, module = os.path.split(file)
        tree = self.tree_with_names if name in NEED_PEER_NAMES else self.tree
        return subprocess.run([tree + "/tests/process/run", "-d", tree + "/tests/" + folder, BINARY,
                               module + "." + name], stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                              env={**os.environ, **RUN_INIT, **FURTHER_STEPS.get(name, {})})

    def test_all(self):
        tests = [(file, name) for file in FILES
                 for name in re.findall(r"def (test_\w+)", pathlib.Path(self.tree, "tests", file + ".py").read_text())
                 if name not in LEFT_OUT]
        self.assertLessEqual({*FURTHER_STEPS, *NEED_PEER_NAMES, *REFUSED}, {name for _, name in tests})
        with ThreadPoolExecutor(3) as pool:
            for (_, name), done in zip(tests, pool.map(lambda test: self.follow(*test), tests)):
                with self.subTest(name):
                    if name in REFUSED:
                        self.assertTrue(done.returncode == 1 and "CHANGELOG.md#" + REFUSED[name] in done.stdout, done.stdout)
                    else:
                        self.assertTrue(done.stdout.endswith(" passed, 0 failed\n"), done.stdout)


if __name__ == "__main__":
    unittest.main()
