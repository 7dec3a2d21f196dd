"""Check that a test uses each block of the guides, and follow the guides about setting up a
cluster with TLS, backups and sites as printed (guides.py). tests/faults/together and
tests/faults/procedures have the slower procedures."""

import ast
import glob
import json
import os
import pathlib
import re
import runpy
import unittest

from tests.lib.python.settings import BINARY, ROOT
from tests.lib.python.waiting import wait_for
from tests.process import job_lines, printed
from tests.process.guides import Guide, blocks, follows

# Pages of which a test reads all blocks by other means than guides.follows.
READ_BY = {
    "tutorial.md": "tests/process/test_readme.py",
    "keys.md": "tests/process/test_docs.py",  # and test_recipes.py
    "history.md": "tests/process/test_docs.py",
    "import.md": "tests/process/test_docs.py",
    "etcd-api.md": "tests/process/test_docs.py",
    "kubernetes.md": "tests/foreign/kubelet/test_kubernetes_page.py",
}

# The numbers of blocks below the headings that no test declares with guides.follows.
NOT_FOLLOWED = {
    # tests/foreign/kubelet/test_containers.py types this block.
    ("install.md", "Containers"): 1,
    # tests/faults/supervised runs these two.
    ("config.md", "In a container"): 1,
    ("services.md", "In a container"): 1,
    # This needs macOS.
    ("install.md", "macOS"): 1,
    # These need `docker build`, and kubeadm with a registry.
    ("kubernetes-store.md", "Static pods"): 2,
}


def guides():
    """Return the pages that the index lists before the reference."""
    index = printed.page("docs/README.md").split("\n## Reference\n")[0]
    return set(re.findall(r"\]\(([\w-]+\.md)", index)) - {"keys.md", "etcd-api.md"}


def procedures():
    """Return the pairs of page and heading of all sections that have a block, or numbered steps."""
    return {
        (path.name, heading)
        for path in pathlib.Path(ROOT, "docs").glob("*.md")
        for heading, text in printed.headed("docs/" + path.name)
        if printed.blocks(text, None) or re.search(r"^1\. ", text, re.M)
    }


def followed(folder="tests"):
    """Return the pairs of page and heading that the tests below a folder declare."""
    found = set()
    for path in glob.glob(os.path.join(ROOT, folder, "**/test_*.py"), recursive=True):
        for arguments in re.findall(r"^ *@follows(\(.*?\))$", pathlib.Path(path).read_text(), re.M | re.S):
            page, *headings = ast.literal_eval(arguments)
            found.update((page, heading) for heading in headings)
    return found


class EveryBlock(unittest.TestCase):
    maxDiff = None

    def test_every_block_has_a_test(self):
        declared = followed()
        others = {
            (page, heading): len(blocks(page, heading))
            for page in guides() - set(READ_BY)
            for heading in printed.parts("docs/" + page)
            if (page, heading) not in declared
        }
        self.assertEqual(
            {place: n for place, n in others.items() if n}, NOT_FOLLOWED, "type the new blocks in a test with @follows"
        )
        for page, test in READ_BY.items():
            self.assertIn(page, printed.page(test))

    def test_every_procedure_is_followed_on_one_cluster_or_has_a_reason(self):
        folder = "tests/faults/together"
        found = procedures()
        listed = list(followed(folder))
        for places in runpy.run_path(os.path.join(ROOT, folder, "left_out.py"))["LEFT_OUT"].values():
            for page, *headings in places:
                listed += [(page, heading) for heading in headings] or [place for place in found if place[0] == page]
        self.assertCountEqual(found, listed, "follow each procedure in %s, or list it in left_out.py there" % folder)

    def test_every_unit_cron_line_and_container_line_is_run(self):
        self.assertCountEqual(
            [place for place, _ in job_lines.found()],
            [*job_lines.RUN, job_lines.REPORT_LINE, *job_lines.OF_NODES],
            "run the new lines in tests/faults/supervised",
        )

    def test_three_machines_take_at_most_15_steps(self):
        """A step is a command, or the edit of a file. One that is repeated on each machine is
        printed once."""
        guide = printed.page("docs/run.md").split("\n## Open the web page\n")[0]
        commands = [step for block in printed.blocks(guide) for step in printed.steps(block)]
        self.assertLessEqual(len(commands) + len(printed.blocks(guide, ["ini"])), 15)


class Guides(Guide):
    @follows("run.md", "Make a secret", "Start the nodes", "Connect", "Bootstrap the cluster", "Give out login files")
    @follows("upgrade.md", "Rolling restart")
    @follows("backup.md", "Daily backups")
    @follows("secure.md", "Refusals", "Change rights", "See who has access")
    @follows("from-consul.md", "Copy the keys", "Go back to Consul")
    def test_three_machines(self):
        self.set_up_three()
        self.give_out_logins()
        self.assertIn(b"hello", pathlib.Path(self.make_daily_backup()).read_bytes())
        self.restart_one_at_a_time()
        self.three[0].type("$ raftexample get /greeting --env-file /etc/default/raftexample\nhello")

        # Your own terminal still has the secret, which must not count beside a login.
        as_shop = "RAFTEXAMPLE_LOGIN=shop.pem raftexample "
        self.you.type("RAFTEXAMPLE_LOGIN=pipeline.pem raftexample put /config/size large")
        self.you.type("$ %sget /config/size\nlarge" % as_shop)
        for forbidden in ("put /config/size small", "get /greeting"):
            self.assertIn("shop may not", self.you.type(as_shop + forbidden, status=1))
        refusal = self.filled_in(*blocks("secure.md", "Refusals")).strip()
        self.assertIn(refusal, self.you.type(as_shop + "put /billing/vat 0", status=1))
        self.change_rights()

        self.you.write("consul.json", '[{"key": "config/workers", "flags": 0, "value": "OA=="}]')
        self.you.type(*blocks("from-consul.md", "Copy the keys"))
        self.go_back_to_consul()

    def go_back_to_consul(self):
        """A function stands in for Consul, and prints what it would import."""
        self.you.type(r"consul() { cat; }; printf '\377' | raftexample put /config/logo")
        self.you.type("raftexample put /config/lock me --ttl 1h")
        self.assertEqual(
            json.loads(self.you.type(*blocks("from-consul.md", "Go back to Consul"))),
            [
                {"key": "config/" + name, "flags": 0, "value": value}
                for name, value in (("logo", "/w=="), ("size", "bGFyZ2U="), ("workers", "OA=="))
            ],
        )

    def change_rights(self):
        grant, revoke = self.filled_in(*blocks("secure.md", "Change rights")).splitlines()
        (list_rights,) = blocks("secure.md", "See who has access")
        read = "raftexample get /prices/tea --login shop.pem"
        self.you.type("raftexample put /prices/tea 3")
        self.you.type(grant)
        self.you.type("$ %s\n3" % read)
        self.assertIn("/prices/", self.you.type(list_rights))
        self.you.type(revoke)
        self.assertIn(grant.removesuffix("/"), self.you.type(read, status=1))
        self.assertNotIn("/prices/", self.you.type(list_rights))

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
        token = self.you.jobs[-1].wait_said("/#token=")[0].partition("#token=")[2]
        self.you.type(read, {"TOKEN": token})
        self.you.type("raftexample put /greeting hello")
        self.wait_archived("hello")

    @follows("monitoring.md", "At a glance", "Health checks", "Leaving out a check")
    @follows("status-fields.md", "/status", "/members")
    def test_nodes_on_your_own_computer(self):
        """The variables for three machines do not disturb the examples for local nodes."""
        peers = ",".join("http://127.0.0.1:%d2379" % n for n in (1, 2, 3))
        for n in (1, 2, 3):
            self.you.type("raftexample --id %d --cluster %s --port %d2380" % (n, peers, n))
        self.export_variables()
        os.symlink(BINARY, self.you.root + "/raftexample")
        (status,) = blocks("monitoring.md", "At a glance")
        ((command, shown),) = printed.steps(self.filled_in(status))
        # A follower may lack the last entry for a moment.
        wait_for(lambda: printed.fits(self.you.type(command), shown), command)
        for heading in ("Health checks", "Leaving out a check"):
            self.you.type(*blocks("monitoring.md", heading))
        for heading in ("/status", "/members"):
            self.you.type(*blocks("status-fields.md", heading))

    @follows("sites.md", "Two sites", "Switch to the second site")
    def test_standby_thread(self):
        standby = self.set_up_standby()
        self.switch_to(standby)
        self.you.type("raftexample put /a 1")
        self.assert_has_greeting()
