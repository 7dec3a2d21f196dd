"""What the tests share that follow the guides for real machines (computers.py).

The nodes have the settings of the pages and nothing else, and the reader's terminal has the
variables that the pages export. Machine 10.0.0.N of the pages is 10.77.0.N here.
"""

import functools
import os
import re
import shutil
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.lib.python import machines
from tests.lib.python.bucket import KEY, SECRET, Bucket, settings
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS, ROOT
from tests.lib.python.waiting import wait_for
from tests.process import printed
from tests.process.computers import Computer

MISSING = machines.missing(("unshare", "nsenter", "ip", "curl", "openssl", "script"))


class Block(str):
    """The text of a block. `place` is its page, its heading, and its number below that."""

    place = None


def blocks(page, heading):
    """Return the blocks of all kinds between a heading of a page in docs/ and the next one."""
    found = [Block(text) for text in printed.blocks(printed.parts("docs/" + page)[heading], None)]
    for number, block in enumerate(found):
        block.place = (page, heading, number)
    return found


def follows(page, *headings):
    """Declare that a test uses every block below these headings, and fail it if it does not.
    test_guides.py looks for these declarations, so their arguments must be literals."""

    def decorate(test):
        @functools.wraps(test)
        def checked(self):
            test(self)
            left_out = [
                block for heading in headings for block in blocks(page, heading) if block.place not in self.used
            ]
            self.assertEqual(left_out, [], "the test has not used these blocks of " + page)

        return checked

    return decorate


@unittest.skipIf(MISSING, MISSING)
class Guide(unittest.TestCase):
    COMPUTER = Computer

    def setUp(self):
        self.dir = self.enterContext(tempfile.TemporaryDirectory())
        os.symlink(BINARY, self.dir + "/raftexample")
        os.symlink(ROOT + "/scripts/certificates", self.dir + "/raftexample-certificates")
        self.env = {**NO_SYSTEM_CAS, **dict.fromkeys(settings(""), ""), "PATH": self.dir + ":" + os.environ["PATH"]}
        self.own_values = {"10.0.0.": "10.77.0."}
        self.used = set()
        self.network = self.enterContext(machines.Machines(0, self.dir))
        self.computers = {}
        self.you = self.COMPUTER(self, self.network.network, "you")
        self.three = [self.add_machine(n) for n in (1, 2, 3)]

    def add_machine(self, n):
        machine = machines.Machine(self.network.network, n, self.dir)
        self.network.all.append(machine)
        self.computers[machine.address] = self.COMPUTER(self, machine, machine.address)
        return self.computers[machine.address]

    def filled_in(self, text, own_values=None):
        """Replace the placeholders of a text. If it is a block, it counts as used."""
        self.used.add(getattr(text, "place", None))
        for placeholder, value in (*(own_values or {}).items(), *self.own_values.items()):
            text = text.replace(placeholder, value)
        return text

    def type_for_each(self, block, computers=None, example="10.0.0.1"):
        """Type a block on your own computer, with each machine in place of the example."""
        for computer in computers or self.three:
            self.you.type(block, {example: computer.address})

    def type_on_all(self, block, computers=None):
        """Type a block on several machines at once."""
        with ThreadPoolExecutor() as pool:
            list(pool.map(lambda computer: computer.type(block), computers or self.three))

    def wait_until_succeeds(self, command):
        wait_for(lambda: self.you.succeeds(command), command)

    def assert_has_greeting(self):
        self.you.type("$ raftexample get /greeting\nhello")

    # --- run.md and upgrade.md ---

    def install_package(self, computer):
        shutil.copy(ROOT + "/debian/settings", computer.own("/etc/default/raftexample"))
        shutil.copy(ROOT + "/debian/backup-settings", computer.own("/etc/default/raftexample-backup"))

    def prepare(self, computer):
        """Bring a machine up to the start of its service."""
        self.install_package(computer)
        self.type_for_each(blocks("run.md", "Make a secret")[1], [computer])
        computer.add_settings(blocks("run.md", "Start the nodes")[0])

    def prepare_new_machine(self, n):
        computer = self.add_machine(n)
        self.install_package(computer)
        for block in blocks("members.md", "Prepare a new machine"):
            self.type_for_each(block, [computer], "10.0.0.4")
        return computer

    def prepare_three(self):
        self.you.type(blocks("run.md", "Make a secret")[0])
        for computer in self.three:
            self.prepare(computer)

    def start_nodes(self, computers=None):
        self.type_on_all(blocks("run.md", "Start the nodes")[1], computers)

    def connect(self):
        self.you.type(*blocks("run.md", "Connect"))

    def begin_cluster(self):
        for block in blocks("run.md", "Bootstrap the cluster"):
            self.you.type(block)

    def set_up_three(self, *more_settings):
        self.prepare_three()
        for computer in self.three:
            for lines in more_settings:
                computer.add_settings(lines)
        self.start_nodes()
        self.connect()
        self.begin_cluster()

    def give_out_logins(self):
        for block in blocks("run.md", "Give out login files"):
            self.you.type(block)

    def export_variables(self):
        """Set the variables of run.md as a reader who has another cluster. They must not
        disturb the commands for clusters without a secret."""
        self.you.type(blocks("run.md", "Make a secret")[0])
        self.connect()

    def restart_one_at_a_time(self, new_settings="", computers=None):
        may_restart, restart, wait = blocks("upgrade.md", "Rolling restart")
        for computer in computers or self.three:
            computer.add_settings(new_settings)
            self.type_for_each(may_restart, [computer], "10.0.0.2")
            computer.type(restart)
        self.you.type(wait)

    # --- backup.md ---

    def start_bucket(self):
        with ThreadPoolExecutor(1, initializer=self.network.network.enter) as inside:
            self.bucket = inside.submit(Bucket, host="10.77.0.254").result()
        self.addCleanup(self.bucket.__exit__)
        self.own_values.update({"https://s3.example": self.bucket.url, "my-key-id": KEY, "my-secret": SECRET})

    def set_up_three_with_archive(self, *more_settings):
        self.start_bucket()
        archive, verify = blocks("backup.md", "The archive")
        self.set_up_three(archive, *more_settings)
        wait_for(lambda: any("base" in name for name in self.bucket.objects.copy()), "a full backup")
        self.you.type(verify)
        self.wait_archived("hello")

    def wait_archived(self, value, archive="s3://backups/config"):
        self.wait_until_succeeds("raftexample export %s | grep %s" % (archive, value))

    def keys_in_use(self):
        """Return the digits of the keys with which a full backup in the archive is encrypted."""
        return {m[1] for name in self.bucket.objects.copy() if (m := re.search(r"-age-(\w+)/.*base", name))}

    def restore_all_machines(self):
        set_aside, restore, start, wait = blocks("troubleshooting.md", "All machines are lost")
        for computer in self.three:
            computer.lose_disk()
        self.type_on_all(set_aside)
        self.three[0].type(restore)
        self.type_on_all(start)
        self.you.type(wait)
        self.assert_has_greeting()

    def make_daily_backup(self):
        """Return the file that the service has written."""
        first = self.three[0]
        first.type(*blocks("backup.md", "Daily backups"))
        return first.type("ls -t /var/lib/raftexample-backups/*").splitlines()[0]

    # --- own-ca.md ---

    def set_up_three_with_own_ca(self):
        for_you, for_machine, certificates, variables = blocks("own-ca.md", "Set up a cluster with certificates")
        settings_of_node, _ = blocks("run.md", "Start the nodes")
        self.you.type(for_you)
        for computer in self.three:
            self.install_package(computer)
            self.type_for_each(for_machine, [computer])
            computer.add_settings(re.sub("RAFTEXAMPLE_SECRET=.*\n", "", settings_of_node))
            computer.add_settings(certificates)
        self.start_nodes()
        self.you.type(variables)
        self.begin_cluster()

    # --- sites.md ---

    def set_up_standby(self):
        self.set_up_three()
        standby = self.prepare_new_machine(4)
        standby.add_settings(*blocks("sites.md", "Two sites"))
        for computer in (*self.three, standby):
            computer.type("sed -i '/^RAFTEXAMPLE_MEMBERS/s|$|,https://10.0.0.4:12379|' /etc/default/raftexample")
        standby.systemctl("start", "raftexample")
        standby.node.wait_said("ready to serve")
        self.restart_one_at_a_time()
        self.assertRegex(self.you.type("raftexample member list"), r"10.77.0.4 +non-voter ")
        return standby

    def switch_to(self, standby):
        for computer in self.three:
            computer.switch_off()
        recover, connect = blocks("sites.md", "Switch to the second site")
        standby.type(recover)
        self.you.type(connect)
