"""Follow the manual on three machines that run systemd and the real Debian packages.

The other tests of the guides play systemd themselves (tests/process/computers.py). Here each
computer is a container that has booted, so the services run as their own user and in their
sandbox, and apt runs the maintainer scripts. The test plays only ssh, scp and the bucket.

The new package is that of make dist, and the old one that of the last release.
"""

import re
import shutil
import subprocess
import unittest

from tests.lib.python import booted
from tests.lib.python.released import HAS_HISTORY, NO_HISTORY, OLD_COMMIT
from tests.lib.python.settings import ROOT
from tests.lib.python.waiting import wait_for
from tests.process import printed
from tests.process.computers import BootedComputer
from tests.process.guides import Guide, blocks, follows
from tests.releases.dist import files
from tests.releases.systemd import old_package

BACKUPS = "/var/lib/raftexample-backups"
TIMER = "raftexample-backup.timer"

# This client writes numbered keys until the file `stop` exists. If a node fails, it tries the next
# one. It lists each key in `confirmed` or `failed`. The file `client` has the scheme and the options
# for curl, which a test can change meanwhile.
WRITER = """n=0
until [ -e stop ]; do
    n=$((n + 1)) outcome=failed
    read -r scheme options <client
    for machine in 1 2 3; do
        curl -sf -m 10 $options -X PUT -d $n $scheme://10.0.0.$machine:12380/shop/$n && outcome=confirmed && break
    done
    echo /shop/$n >>$outcome
    sleep 0.05
done
"""


def old_blocks(heading):
    """Return the blocks below a heading of run.md in the last release."""
    page = subprocess.check_output(["git", "show", OLD_COMMIT + ":docs/run.md"], cwd=ROOT, text=True)
    return printed.blocks(page.split("\n## %s\n" % heading)[1].split("\n## ")[0], None)


class PackagedComputer(BootedComputer):
    JOURNAL = ("-u", "raftexample", "-u", "raftexample-backup")

    def install(self, package):
        self.type("apt-get install -y --no-install-recommends %s/%s.deb" % (self.test.dir, package))

    def node_pid(self):
        return self.type("systemctl show --value -p MainPID raftexample").strip()

    def backups(self):
        """Return the complete backups, with the newest one last."""
        return self.type("ls -tr %s/*.backup 2>/dev/null || true" % BACKUPS).split()

    def timer_state(self):
        return self.type("systemctl show --value -p ActiveState " + TIMER).strip()


@unittest.skipIf(booted.MISSING, booted.MISSING)
@unittest.skipUnless(HAS_HISTORY, NO_HISTORY)
class Systemd(Guide):
    COMPUTER = PackagedComputer

    def setUp(self):
        super().setUp()
        shutil.copy(old_package.path(), self.dir + "/old.deb")
        shutil.copy(files.deb("raftexample"), self.dir + "/new.deb")
        self.first, self.second, self.third = self.three

    def install_package(self, computer):
        computer.install("new")

    def test_from_the_first_day_to_the_worst(self):
        self.you.install("new")
        self.you.type("! systemctl is-active raftexample")
        self.set_up_three_with_archive()
        self.give_out_logins()
        self.replace_a_machine()
        self.assertEqual([computer.timer_state() for computer in self.three], ["active"] * 3)
        self.first.type(*blocks("backup.md", "Daily backups"))
        self.turn_on_encryption()

        self.write_greeting("in-the-backup")
        self.check_next_backup(self.first, "in-the-backup")
        self.wait_until_succeeds("raftexample status | grep 'an encrypted archive.*the last backup was made'")
        self.write_greeting("only-in-the-archive")

        self.destroy_data()
        self.restore("s3://backups/config", "only-in-the-archive")
        self.destroy_data()
        self.bucket.objects.clear()
        self.you.type("scp daily.backup 10.0.0.1:")
        self.restore("daily.backup --old-logins", "in-the-backup")
        self.assert_is_closed(self.three)

        self.write_greeting("after-the-restore")
        self.check_next_backup(self.first, "after-the-restore")

    def test_cluster_of_the_last_guide_is_upgraded(self):
        self.set_up_old_cluster(has_secret=True)
        self.first.type("systemctl start raftexample-backup")
        self.start_writer("https --cacert ca.pem --cert shop.pem")
        self.upgrade()
        self.check_writes()
        self.assert_is_closed(self.three)
        self.assertEqual([computer.timer_state() for computer in self.three], ["active"] * 3)
        self.assertEqual(len(self.first.backups()), 1)
        self.you.type("grep -ac hello %s" % self.copy_next_backup(self.first))

    @follows("upgrade.md", "From 0.2 to 0.8")
    def test_open_cluster_is_upgraded_and_closed(self):
        self.set_up_old_cluster(has_secret=False)
        self.start_writer("http")
        self.upgrade()

        self.you.type(blocks("run.md", "Make a secret")[0])
        self.type_for_each(blocks("run.md", "Make a secret")[1])
        self.restart_one_at_a_time("RAFTEXAMPLE_SECRET=/etc/raftexample/secret\n")
        self.connect()
        self.you.type(blocks("run.md", "Give out login files")[0])
        self.set_client("https --cacert ca.pem --cert shop.pem")
        self.wait_for_writes()
        self.restart_one_at_a_time("RAFTEXAMPLE_INSECURE=false\n")
        self.check_writes()
        self.assert_is_closed(self.three)

    # --- logins ---

    def status_of(self, computer, key, login=""):
        return self.you.type(
            "curl -s -o /dev/null -w '%%{http_code}' --cacert ca.pem %s https://%s:12380%s"
            % (login and "--cert " + login, computer.address, key)
        )

    def assert_is_closed(self, computers):
        for computer in computers:
            self.assertEqual(self.status_of(computer, "/greeting"), "401")
            self.assertEqual(self.status_of(computer, "/greeting", "shop.pem"), "403")
            self.assertEqual(self.status_of(computer, "/shop/missing", "shop.pem"), "404")
            self.assertFalse(self.you.succeeds("curl -f http://%s:12380/greeting" % computer.address))

    def replace_a_machine(self):
        """The new machine gets only the two files, and must know that a user was removed."""
        self.you.type("raftexample user remove billing")
        self.third.type("apt-get purge -y raftexample\nrm -r /etc/raftexample /var/lib/raftexample")
        self.prepare(self.third)
        self.third.add_settings(blocks("backup.md", "The archive")[0])
        self.start_nodes([self.third])
        self.you.type("raftexample status --wait")
        self.assert_is_closed([self.third])
        self.assertEqual(self.status_of(self.third, "/billing/missing", "billing.pem"), "401")

    # --- a client that writes ---

    def set_client(self, line):
        self.you.type("echo %s >client.new && mv client.new client" % line)

    def start_writer(self, client):
        self.set_client(client)
        self.you.write("writer", WRITER)
        self.you.type("touch confirmed failed\nsh writer >/dev/null &")
        self.wait_for_writes()

    def wait_for_writes(self):
        self.wait_until_succeeds("test $(wc -l <confirmed) -gt %d" % (int(self.you.type("wc -l <confirmed")) + 5))

    def check_writes(self):
        self.wait_for_writes()
        self.you.type("touch stop && wait")
        self.assertEqual(self.you.type("cat failed"), "")
        confirmed = self.you.type("cat confirmed").split()
        self.assertCountEqual(re.findall(r"/shop/\d+", self.you.type("raftexample export /shop/")), confirmed)
        print("    %d confirmed writes, none failed or lost" % len(confirmed))

    # --- with the last release ---

    def set_up_old_cluster(self, has_secret):
        """Without a secret, the cluster has the setting with which it once came from 0.8."""
        settings, start = old_blocks("Start the nodes")
        (variables,) = old_blocks("Connect")
        for computer in (self.you, *self.three):
            computer.install("old")
        if has_secret:
            create, copy = old_blocks("Make a secret")
            self.you.type(create)
            self.type_for_each(copy)
        else:
            (insecure,) = blocks("upgrade.md", "From 0.2 to 0.8")
            settings = "".join(settings.splitlines(keepends=True)[:2]).replace("https", "http") + self.filled_in(
                insecure
            )
            variables = "export RAFTEXAMPLE_URL=" + ",".join(
                "http://%s:12380" % computer.address for computer in self.three
            )
        for computer in self.three:
            computer.add_settings(settings)
        self.type_on_all(start)
        self.you.type(variables)
        for block in old_blocks("Begin the cluster"):
            self.you.type(block)
        if has_secret:
            self.you.type(old_blocks("Give out logins")[0])

    def upgrade(self):
        may_restart, _, wait = blocks("upgrade.md", "Rolling restart")
        for computer in self.three:
            self.type_for_each(may_restart, [computer], "10.0.0.2")
            computer.install("new")
            self.you.type(wait)
            computer.type("cmp /usr/bin/raftexample /proc/%s/exe" % computer.node_pid())
            computer.type("systemctl is-enabled raftexample")
        self.you.install("new")
        self.assert_has_greeting()

    # --- backups and restores ---

    def turn_on_encryption(self):
        create, install, setting, verify, _ = blocks("backup.md", "Turn on encryption")
        self.you.type(create)
        self.type_for_each(install)
        self.restart_one_at_a_time(setting)
        self.you.type(verify)

    def write_greeting(self, value):
        self.you.type("raftexample put /greeting " + value)
        self.wait_archived(value)

    def let_timer_fire(self, computer):
        """Return the path of the new backup. We cannot wait for midnight, so we change
        the schedule for a moment. That has no effect on a timer that is stopped."""
        before = computer.backups()
        drop_ins = "/run/systemd/system/%s.d" % TIMER
        computer.type("mkdir " + drop_ins)
        computer.write(drop_ins + "/soon.conf", "[Timer]\nOnCalendar=*:*:0/5\nRandomizedDelaySec=0\nAccuracySec=1s\n")
        computer.type("systemctl daemon-reload")
        wait_for(lambda: computer.backups() != before, "the timer to make a backup")
        computer.type("rm -r %s && systemctl daemon-reload" % drop_ins)
        return computer.backups()[-1]

    def copy_next_backup(self, computer):
        """Copy the timer's next backup to your own computer, and return its name there."""
        computer.type("cp %s %s/daily.backup" % (self.let_timer_fire(computer), self.you.root))
        return "daily.backup"

    def check_next_backup(self, computer, greeting):
        self.copy_next_backup(computer)
        self.you.type("raftexample archive daily.backup --verify")
        self.you.type("age -d -i archive.key daily.backup | grep -ac " + greeting)

    def destroy_data(self):
        self.type_on_all(
            "systemctl kill --signal=KILL raftexample; systemctl stop raftexample\n"
            "find /var/lib/raftexample* -mindepth 1 -delete"
        )

    def restore(self, source, greeting):
        set_aside, restore, start, wait = blocks("troubleshooting.md", "All machines are lost")
        self.type_on_all(set_aside)
        self.first.type(restore, {"s3://backups/config": source})
        self.type_on_all(start)
        self.you.type(wait)
        self.you.type("$ raftexample get /greeting\n" + greeting)
