"""Break a cluster, and repair it as docs/troubleshooting.md and docs/fixed-ids.md describe (guides.py).
test_guides.py has the repairs that need an archive, and tests/faults the rest."""

import os
import re

import pytest

from tests.lib.python.data_files import damage
from tests.lib.python.waiting import wait_for
from tests.process.guides import Guide, blocks, follows

pytestmark = pytest.mark.slow

PAGE = "troubleshooting.md"


class Troubleshooting(Guide):
    @follows("troubleshooting.md", "A node is down", "A node does not start", "A disk is lost", "The majority is lost")
    @follows("monitoring.md", "The log")
    def test_stopped_nodes_and_lost_disks(self):
        self.set_up_three()
        self.repair_a_node(self.three[1], "A node is down")
        self.repair_a_node(self.three[1], "A node does not start")
        self.assertIn("raftexample/secret", self.three[1].type(*blocks("monitoring.md", "The log")))

        empty, wait = blocks(PAGE, "A disk is lost")
        self.three[2].lose_disk()
        self.three[2].type(empty)
        self.you.type(wait)

        empty, recover, wait = blocks(PAGE, "The majority is lost")
        survivor, lost = self.three[2], self.three[:2]
        for computer in lost:
            computer.lose_disk()
        self.type_on_all(empty, lost)
        survivor.node.wait_said("--in-place")
        survivor.type(recover)
        self.you.type(wait)
        self.assert_has_greeting()

    def repair_a_node(self, computer, heading):
        read_log, start = blocks(PAGE, heading)
        secret = computer.own("/etc/raftexample/secret")
        computer.switch_off()
        os.rename(secret, secret + ".away")
        self.assertFalse(computer.node.start())
        self.assertIn(secret, computer.type(read_log).splitlines()[-1])
        os.rename(secret + ".away", secret)
        computer.type(start)
        self.you.type("raftexample status --wait")

    @follows("troubleshooting.md", "The log of a single node is damaged")
    def test_damaged_log_of_a_single_node(self):
        stop, salvage, start = blocks(PAGE, "The log of a single node is damaged")
        computer = self.three[0]
        self.install_package(computer)
        computer.type("systemctl enable --now raftexample\nexport RAFTEXAMPLE_URL=127.0.0.1:9121")
        for key in ("/kept", "/damaged", "/later"):
            computer.type("raftexample put %s hello" % key)
        computer.type(stop)
        damage(computer.own("/var/lib/raftexample"), "/damaged")
        self.assertIn(
            "--id 1 --cluster 1=http://127.0.0.1:9021",
            computer.type("raftexample recover /var/lib/raftexample", status=1),
        )
        computer.type(salvage)
        computer.type(start)
        computer.type("$ raftexample get /kept\nhello")
        computer.type("raftexample get /later", status=1)

    @follows("troubleshooting.md", "The data has diverged")
    def test_two_histories(self):
        """One machine is restored from a backup and written to, beside a working cluster. First we keep
        the data of the cluster, and then that of this machine."""
        self.set_up_three()
        example, status, empty, stop, choose, start, wait = blocks(PAGE, "The data has diverged")
        trial = self.three[2]
        self.you.type(blocks("backup.md", "Back up")[0])
        self.you.type("raftexample put /later 1\nraftexample put /later 2")

        def leave_trial():
            """Return the message of the machine, once it is back in the list of the others."""
            trial.lose_disk()
            trial.type(
                "raftexample restore %s/cluster.backup --id 1 --cluster 1=https://10.0.0.3:12379 "
                "--data-dir /var/lib/raftexample" % self.you.root
            )
            trial.add_settings(
                "RAFTEXAMPLE_MEMBERS=https://10.0.0.3:12379\nRAFTEXAMPLE_CLUSTER_NAME=trial\nRAFTEXAMPLE_PORT=12390\n"
            )
            trial.type("systemctl start raftexample")
            self.wait_until_succeeds("raftexample put 10.77.0.3:12390 /trial 1")
            trial.type("sed -i '$d' /etc/default/raftexample\n" * 3 + "systemctl restart raftexample")
            self.wait_until_succeeds("raftexample status 2>&1 | grep 'for a moment'")
            return re.search(r"says: (.*stay in place.*)", self.you.type(status, status=1))[1]

        def wording(message):
            return re.sub(r"\S*/var/lib/raftexample|(db)?\d[\d.:TZ-]*|writes?", "_", " ".join(message.split()))

        self.assertEqual(wording(leave_trial()), wording(self.filled_in(example)))
        trial.type(empty)
        self.you.type(wait)
        self.you.type("$ raftexample get 10.0.0.3:12380 /later\n2")

        leave_trial()
        trial.type(choose, status=1)
        for computer in self.three[:2]:
            computer.type(stop)
        self.assertIn("giving up 2 writes", trial.type(choose, {"--choose": "--choose --force"}))
        for computer in self.three[:2]:
            computer.type(start)
        self.you.type(wait)
        self.assert_has_greeting()
        self.you.type("$ raftexample get /trial\n1")
        self.you.type("raftexample get /later --exit-code", status=3)
        self.three[0].type("ls /var/lib/raftexample/before-recover")

    @follows("troubleshooting.md", "The store is full")
    def test_full_store(self):
        self.set_up_three("RAFTEXAMPLE_MAX_DATA=1MiB\n")
        list_folders, delete, end_lease, limit = blocks(PAGE, "The store is full")
        put = "head -c 200000 /dev/zero | raftexample put "

        def fill():
            refused = self.you.type("n=0; while %s /old/$((n += 1))-$RANDOM; do :; done 2>&1" % put)
            self.assertIn("--max-data", refused)

        fill()
        self.assertIn("/old/", self.you.type(list_folders))
        self.you.type(delete)
        self.you.type(put + "/new")

        self.you.type(end_lease.partition("ctl lease list")[0])
        lease = self.you.type("ctl lease grant 3600").split()[1]
        self.you.type("ctl put /leased 1 --lease " + lease)
        self.assertIn(lease, self.you.type("ctl lease list"))
        self.you.type(end_lease, {"LEASE-ID": lease, end_lease.partition("ctl lease list")[0]: ""})
        self.you.type("raftexample get /leased --exit-code", status=3)

        fill()
        self.restart_one_at_a_time(limit)
        self.you.type(put + "/newer")


class FixedIds(Guide):
    def wait_for_voters(self, *ids):
        def voters():
            members = self.you.terminal.run("raftexample member list http://10.77.0.1:12380")[1]
            return re.findall(r"^(\d+) +(?:voter|leader) .* up$", members, re.M)

        wait_for(lambda: voters() == [str(n) for n in ids], "the voters %s" % (ids,))

    def set_up_fixed_ids(self):
        self.export_variables()
        for n, computer in enumerate(self.three, 1):
            computer.type(blocks("fixed-ids.md", "Starting a new cluster")[0], {"--id 1": "--id %d" % n})
        self.you.type(blocks("fixed-ids.md", "Starting a new cluster")[1])
        self.wait_for_voters(1, 2, 3)
        self.you.type("raftexample put http://10.0.0.1:12380 /greeting hello")

    def assert_has_greeting(self):
        for computer in self.three:
            self.you.type("$ curl http://%s:12380/greeting\nhello" % computer.address)

    @follows("fixed-ids.md", "Starting a new cluster", "Adding a member", "Removing a member", "The majority is lost")
    def test_add_remove_and_lose_the_majority(self):
        fourth = self.add_machine(4)
        self.set_up_fixed_ids()
        fourth.type(*blocks("fixed-ids.md", "Adding a member"))
        self.wait_for_voters(1, 2, 3, 4)
        self.you.type(*blocks("fixed-ids.md", "Removing a member"))
        self.assertEqual(fourth.jobs[-1].wait_exit(), 0)

        set_aside, copy, recover, wait = blocks("fixed-ids.md", "The majority is lost")
        self.assert_has_greeting()
        for computer in self.three[1:]:
            computer.lose_disk()
        self.three[0].jobs[-1].stop()
        self.three[0].type(set_aside)
        self.you.type(copy)
        for n, computer in enumerate(self.three, 1):
            computer.type(recover, {"--id 1": "--id %d" % n})
        self.you.type(wait)
        self.assert_has_greeting()

    @follows("fixed-ids.md", "A member is missing at the first start")
    def test_missing_founder(self):
        start, _ = blocks("fixed-ids.md", "Starting a new cluster")
        for n, computer in enumerate(self.three[:2], 1):
            computer.type(start, {"--id 1": "--id %d" % n})
        self.you.type(*blocks("fixed-ids.md", "A member is missing at the first start"))
        self.three[2].type(start, {"--id 1": "--id 3"})
        self.wait_for_voters(1, 2, 3)

    def test_single_voter_with_a_copy(self):
        """A voter that has lost its disk finds the copy in its list, and refuses to start."""
        voter, copy = self.three[0], self.add_machine(4)
        start, init = blocks("fixed-ids.md", "Starting a new cluster")
        others = ",2=http://10.0.0.2:12379,3=http://10.0.0.3:12379"
        voter.type(start, {others: ""})
        self.you.type(init)
        copy.type(*blocks("fixed-ids.md", "Adding a member"), {"--join": "--copy --join"})
        self.wait_until_succeeds("raftexample put http://10.0.0.4:12380 /a 1")
        self.assertRegex(self.you.type("raftexample member list http://10.0.0.1:12380"), r"(?m)^4 +non-voter ")

        voter.lose_disk()
        voter.type(start, {others: ",4=http://10.0.0.4:12379"})
        self.assertEqual(voter.jobs[-1].wait_exit(), 1)
        copy.jobs[-1].wait_said("raftexample recover makes a new cluster from this data")

    @follows("fixed-ids.md", "A disk is lost")
    def test_lost_disk(self):
        self.set_up_fixed_ids()
        replace, start, wait = blocks("fixed-ids.md", "A disk is lost")
        self.three[2].lose_disk()
        self.wait_until_succeeds("raftexample put http://10.0.0.1:12380 /a 1")
        self.you.type(replace)
        command = self.you.jobs[-1]
        command.wait_said("--id 4 --cluster 4=http://10.77.0.3:12379")
        self.three[2].type(start)
        self.assertEqual(command.wait_exit(), 0, command.log())
        self.you.type(wait)
        self.wait_for_voters(1, 2, 4)
        self.assert_has_greeting()
