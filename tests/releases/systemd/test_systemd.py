"""Follow the manual on three machines that run systemd and the real Debian packages.

The other tests of the guides play systemd themselves (tests/process/computers.py). Here each
computer is a container that has booted, so the services run as their own user and in their
sandbox, and apt runs the maintainer scripts. The test plays only ssh, scp and the bucket.

OLD_PACKAGE is the package of the last release, and NEW_PACKAGE that of the present commit.
"""

import os
import shutil
import unittest

import booted
import printed
from cluster import Process, wait_for
from computers import Computer
from guides import Guide, blocks

BACKUPS = "/var/lib/raftexample-backups"
TIMER = "raftexample-backup.timer"


class BootedComputer(Computer):
    PLAYED = ("ssh", "scp")

    def __init__(self, test, namespace, address):
        self.test, self.address = test, address
        self.root = os.path.join(test.dir, address)
        os.mkdir(self.root)
        self.container = test.enterContext(booted.Booted(namespace, test.dir))
        self.terminal = printed.Terminal(test, self.root, prefix=self.container.command("env", "-C", self.root))
        # The runner keeps the output of each Process if the test fails.
        journal = Process(self.root + "-journal.log")
        journal.spawn(self.container.command("journalctl", "-f", "-u", "raftexample", "-u", "raftexample-backup"), self.root)
        test.addCleanup(journal.kill)

    def own(self, text):
        return text

    def write(self, path, text, mode="w"):
        if path.startswith("/"):
            path = "/proc/%s/root%s" % (self.container.pid, path)
        super().write(path, text, mode)

    def install(self, package):
        self.type("apt-get install -y --no-install-recommends %s/%s.deb" % (self.test.dir, package))

    def backups(self):
        """Return the complete backups, with the newest one last."""
        return self.type("ls -tr %s/*.backup 2>/dev/null || true" % BACKUPS).split()

    def timer_state(self):
        return self.type("systemctl show --value -p ActiveState " + TIMER).strip()


@unittest.skipIf(booted.MISSING, booted.MISSING)
@unittest.skipUnless("NEW_PACKAGE" in os.environ, "no packages: make check-systemd builds them")
class Systemd(Guide):
    COMPUTER = BootedComputer

    def setUp(self):
        super().setUp()
        shutil.copy(os.environ["OLD_PACKAGE"], self.dir + "/old.deb")
        shutil.copy(os.environ["NEW_PACKAGE"], self.dir + "/new.deb")
        self.first, self.second, self.third = self.three
        self.you.install("old")

    def install_package(self, computer):
        computer.install("old")

    def test_from_the_last_release_to_the_worst_day(self):
        self.set_up_three_with_archive()
        self.first.type(*blocks("backup.md", "Daily backups"))
        self.turn_on_tokens()
        self.turn_on_encryption()
        self.upgrade()

        self.write_greeting("in-the-backup")
        self.check_next_backup(self.first, "in-the-backup")
        self.wait_until_succeeds("raftexample status | grep 'an encrypted archive.*the last backup was made'")
        self.second.type(*blocks("backup.md", "Daily backups"))
        self.check_next_backup(self.second, "in-the-backup")
        self.write_greeting("only-in-the-archive")

        self.destroy_data()
        self.restore("s3://backups/config", "only-in-the-archive")
        self.destroy_data()
        self.bucket.objects.clear()
        self.you.type("scp daily.backup 10.0.0.1:")
        self.restore("daily.backup", "in-the-backup")

        self.write_greeting("after-the-restore")
        self.check_next_backup(self.first, "after-the-restore")

    # --- with the last release ---

    def turn_on_encryption(self):
        create, install, setting, verify, _ = blocks("backup.md", "Turn on encryption")
        self.you.type(create)
        self.type_for_each(install)
        self.restart_one_at_a_time(setting)
        self.you.type(verify)
        self.write_greeting("before-the-upgrade")

    def upgrade(self):
        may_restart, _, wait = blocks("upgrade.md", "Upgrade")
        backups = self.first.backups()
        self.assertEqual(len(backups), 1)
        self.you.install("new")
        for computer in self.three:
            self.type_for_each(may_restart, [computer], "10.0.0.2")
            computer.install("new")
            self.you.type(wait)
            computer.type("cmp /usr/bin/raftexample /proc/$(systemctl show --value -p MainPID raftexample)/exe")
        self.assertEqual([computer.timer_state() for computer in self.three], ["active", "inactive", "inactive"])
        self.assertEqual(self.first.backups(), backups)
        self.you.type("$ raftexample get /greeting\nbefore-the-upgrade")

    # --- backups and restores ---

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

    def check_next_backup(self, computer, greeting):
        """Copy the timer's next backup to daily.backup on your own computer, and check it there."""
        file = self.let_timer_fire(computer)
        computer.type("cp %s %s/daily.backup" % (file, self.you.root))
        self.you.type("raftexample archive daily.backup --verify")
        self.you.type("age -d -i archive.key daily.backup | grep -ac " + greeting)

    def destroy_data(self):
        self.type_on_all("systemctl kill --signal=KILL raftexample; systemctl stop raftexample\n"
                         "find /var/lib/raftexample* -mindepth 1 -delete")

    def restore(self, source, greeting):
        set_aside, restore, start, wait = blocks("troubleshooting.md", "All machines are lost")
        self.type_on_all(set_aside)
        self.first.type(restore, {"s3://backups/config": source})
        self.type_on_all(start)
        self.you.type(wait)
        self.you.type("$ raftexample get /greeting\n" + greeting)
