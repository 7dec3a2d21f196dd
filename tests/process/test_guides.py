"""Check that a test uses each block of the guides, and follow the guides about setting up a
cluster with TLS, backups and sites as printed (guides.py). tests/faults/procedures has the
slower procedures."""

import ast
import glob
import os
import pathlib
import re
import unittest

import printed
from cluster import BINARY, ROOT, wait_for
from guides import Guide, blocks, follows

# Pages of which a test reads all blocks by other means than guides.follows.
READ_BY = {"tutorial.md": "tests/process/test_readme.py",
           "keys.md": "tests/process/test_docs.py",
           "history.md": "tests/process/test_docs.py",
           "import.md": "tests/process/test_docs.py",
           "etcd-api.md": "tests/process/test_docs.py",
           "locks.md": "tests/process/test_lock.py",  # and test_recipes.py
           "kubernetes.md": "tests/foreign/kubelet/test_kubernetes_page.py"}

# The numbers of blocks below the headings that no test declares with guides.follows.
NOT_FOLLOWED = {
    # tests/foreign/kubelet/test_containers.py types this block.
    ("install.md", "Containers"): 1,
    # This needs macOS.
    ("install.md", "macOS"): 1,
    # These need `docker build`, and kubeadm with a registry.
    ("from-etcd.md", "Static pods"): 2,
}


def guides():
    """Return the pages that the index lists before the reference."""
    index = printed.page("docs/README.md").split("\n## Reference\n")[0]
    return set(re.findall(r"\]\(([\w-]+\.md)", index)) - {"keys.md", "etcd-api.md"}


def followed():
    """Return the pairs of page and heading that tests declare."""
    found = set()
    for path in glob.glob(ROOT + "/tests/**/test_*.py", recursive=True):
        for arguments in re.findall(r"^ *@follows(\(.*?\))$", pathlib.Path(path).read_text(), re.M | re.S):
            page, *headings = ast.literal_eval(arguments)
            found.update((page, heading) for heading in headings)
    return found


class EveryBlock(unittest.TestCase):
    maxDiff = None

    def test_every_block_has_a_test(self):
        declared = followed()
        others = {(page, heading): len(blocks(page, heading)) for page in guides() - set(READ_BY)
                  for heading in printed.parts("docs/" + page) if (page, heading) not in declared}
        self.assertEqual({place: n for place, n in others.items() if n}, NOT_FOLLOWED,
                         "type the new blocks in a test with @follows")
        for page, test in READ_BY.items():
            self.assertIn(page, printed.page(test))


class Guides(Guide):
    @follows("run.md", "Make certificates", "Start the nodes", "Connect")
    @follows("upgrade.md", "Upgrade")
    @follows("backup.md", "Daily backups")
    @follows("secure.md", "Give a client a certificate", "Revoke a certificate")
    def test_daily_backup_and_revocation(self):
        self.set_up_three()
        self.assertIn(b"hello", pathlib.Path(self.make_daily_backup()).read_bytes())

        revoke, install, lists = blocks("secure.md", "Revoke a certificate")
        self.you.type(*blocks("secure.md", "Give a client a certificate"))
        as_alice = "raftexample get /greeting --cert certs/alice/client.pem --key certs/alice/client.key"
        self.you.type(as_alice)
        self.you.type(revoke)
        self.type_for_each(install)
        self.restart_one_at_a_time(lists)
        self.you.type(as_alice, status=1)
        self.assert_has_greeting()

    @follows("backup.md", "Back up", "The archive", "Look before you restore")
    @follows("troubleshooting.md", "Keys are wrong", "All machines are lost")
    def test_backups_and_the_archive(self):
        self.set_up_three_with_archive()
        for block in blocks("backup.md", "Back up"):
            self.you.type(block)
        self.assertEqual(len(self.you.type("grep -l hello cluster.backup backups/*").split()), 2)
        self.assertIn(b"hello", self.bucket.objects["cluster.backup"])

        self.undo_and_view()
        self.restore_all_machines()

    def undo_and_view(self):
        self.you.type("raftexample put /config/size right")
        moment = self.you.type("sleep 1\ndate '+%F %T'").strip()
        self.you.type("sleep 1\nraftexample put /greeting changed")
        changes, *undos = blocks("troubleshooting.md", "Keys are wrong")
        for n, undo in enumerate(undos):
            self.you.type("raftexample put /config/size wrong%d" % n)
            self.wait_archived("wrong%d" % n)
            self.assertIn("right -> wrong%d" % n, self.you.type(changes))
            self.you.type(undo, {"14:02": "'%s'" % moment})
            self.you.type("$ raftexample get /config/size\nright")

        view, read = blocks("backup.md", "Look before you restore")
        self.you.type(view, {"2026-12-21 14:02": moment})
        self.you.jobs[-1].wait(lambda: self.you.succeeds("curl http://127.0.0.1:12390/"), "the view")
        self.you.type(read)
        self.you.type("raftexample put /greeting hello")
        self.wait_archived("hello")

    @follows("monitoring.md", "At a glance", "Health checks", "Leaving out a check", "/status", "/members")
    def test_nodes_on_your_own_computer(self):
        """The variables for three machines do not disturb the examples for local nodes."""
        self.export_variables([self.you])
        peers = ",".join("http://127.0.0.1:%d2379" % n for n in (1, 2, 3))
        for n in (1, 2, 3):
            self.you.type("raftexample --id %d --cluster %s --port %d2380" % (n, peers, n))
        os.symlink(BINARY, self.you.root + "/raftexample")
        status, = blocks("monitoring.md", "At a glance")
        (command, shown), = printed.steps(self.filled_in(status))
        # A follower may lack the last entry for a moment.
        wait_for(lambda: printed.fits(self.you.type(command), shown), command)
        for heading in ("Health checks", "Leaving out a check", "/status", "/members"):
            self.you.type(*blocks("monitoring.md", heading))

    @follows("sites.md", "Two sites", "Switch to the second site")
    def test_standby(self):
        standby = self.set_up_standby()
        self.switch_to(standby)
        self.you.type("raftexample put /a 1")
        self.assert_has_greeting()
