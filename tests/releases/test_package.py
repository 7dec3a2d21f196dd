"""Install, upgrade and remove the Debian package under real systemd, and watch its daily backups.

A real build of the package takes minutes. So we put the programs that are already built into it,
and let debhelper generate the maintainer scripts by debian/rules. tests/releases/systemd follows
the manual with real builds.
"""

import os
import re
import shlex
import shutil
import subprocess
import tempfile
import unittest

import booted
import machines
import printed
from cluster import BINARY, ROOT, wait_for
from released import OLD, OLD_COMMIT, Releases

LAST, PRESENT = "1", "2"  # the versions of our packages of both releases
TIMER = "raftexample-backup.timer"
SERVICE = "raftexample-backup.service"
BACKUPS = "/var/lib/raftexample-backups"
ENCRYPTED = "ageencryption.org"  # the letters at the start of a file of age

# Make $0.deb from the folder debian and the program $1. Its version is $0.
PACK = """set -e
install -D "$1" debian/raftexample/usr/bin/raftexample
sed -i '/^usr/d' debian/raftexample.install
for step in dh_installdirs dh_install dh_installsysusers; do $step -praftexample; done
make -sf debian/rules override_dh_installsystemd
dh_installdeb -praftexample
printf 'Package: raftexample\\nVersion: %s\\nArchitecture: all\\nMaintainer: tests\\nDescription: test\\n' "$0" \\
    >debian/raftexample/DEBIAN/control
dpkg-deb -Znone --build debian/raftexample "../$0.deb"
"""


@unittest.skipIf(booted.MISSING, booted.MISSING)
class Package(Releases):
    @classmethod
    def setUpClass(cls):
        cls.dir = cls.enterClassContext(tempfile.TemporaryDirectory())
        old, new = cls.dir + "/old", cls.dir + "/new"
        os.mkdir(old)
        subprocess.run("git archive %s debian | tar -x -C %s" % (OLD_COMMIT, old), shell=True, check=True, cwd=ROOT)
        shutil.copytree(ROOT + "/debian", new + "/debian")
        shutil.copy(ROOT + "/scripts/certificates", cls.dir)
        machines.output(["env", "-C", old, "sh", "-c", PACK, LAST, OLD], check=True)
        machines.output(["env", "-C", new, "sh", "-c", PACK, PRESENT, BINARY], check=True)

    def setUp(self):
        network = machines.Namespace()
        self.addCleanup(network.close)
        container = self.enterContext(booted.Booted(network, self.dir))
        self.terminal = printed.Terminal(self, self.dir, prefix=container.command())
        self.type = self.terminal.type

    def install(self, version):
        """dpkg runs the scripts of an upgrade even if the version is installed already."""
        self.type("dpkg -i %s.deb" % version)

    def state(self, unit):
        return self.type("systemctl show --value -p ActiveState " + unit).strip()

    def backups(self):
        return self.type("find %s -type f || true" % BACKUPS).split()

    def test_enabled_timer_keeps_running(self):
        self.install(LAST)
        self.type("systemctl enable --now " + TIMER)
        for _ in ("from the last release", "from this release"):
            self.install(PRESENT)
            self.assertEqual(self.state(TIMER), "active")
        self.type("dpkg --remove raftexample")
        self.assertEqual(self.state(TIMER), "inactive")
        self.install(PRESENT)
        self.assertEqual(self.state(TIMER), "active")
        self.assertEqual((self.state(SERVICE), self.backups()), ("inactive", []))

    def test_timer_stays_off_unless_enabled(self):
        self.install(LAST)
        self.install(PRESENT)
        self.assertEqual(self.state(TIMER), "inactive")
        self.type("systemctl enable --now %s && systemctl disable --now %s" % (TIMER, TIMER))
        self.install(PRESENT)
        self.assertEqual(self.state(TIMER), "inactive")
        self.type("systemctl is-enabled %s || true" % TIMER, "disabled")

    def test_upgrade_lets_a_backup_finish(self):
        self.install(LAST)
        self.type("mkdir /etc/systemd/system/%s.d" % SERVICE)
        self.type("""printf '[Service]\\nExecStartPre=sh -c "until [ -e /run/go ]; do sleep 0.1; done"\\n' """
                  ">/etc/systemd/system/%s.d/slow.conf" % SERVICE)
        self.type("systemctl daemon-reload && systemctl start --no-block " + SERVICE)
        wait_for(lambda: self.state(SERVICE) == "activating", "the start of the backup")
        node = self.type("systemctl show -p MainPID raftexample")

        self.type("dpkg -i %s.deb >/run/dpkg.log &" % PRESENT)
        wait_for(lambda: self.terminal.run("grep 'running backup' /run/dpkg.log")[0] == 0, "dpkg to wait")
        self.type("systemctl show -p MainPID raftexample", node)
        self.type("touch /run/go && wait $!")
        self.assertEqual((self.state(SERVICE), len(self.backups())), ("inactive", 1))
        self.assertNotEqual(self.type("systemctl show -p MainPID raftexample"), node)

    def set_node(self, *lines):
        self.type("printf '%%s\\n' %s >>/etc/default/raftexample && systemctl restart raftexample" % shlex.join(lines))

    def back_up(self):
        """Return the first bytes of a new backup."""
        self.type("rm -f %s/*" % BACKUPS)
        self.type("systemctl start %s || ! journalctl -u %s" % (SERVICE, SERVICE))
        return self.type("head -c 18 %s/* | tr -cd a-z." % BACKUPS)

    def test_backups_follow_the_settings_of_the_node(self):
        self.install(PRESENT)
        self.type("cd /etc/raftexample && ~/certificates . && age-keygen -o key && chown -R raftexample .")
        self.set_node("RAFTEXAMPLE_PORT='12380'")
        self.assertNotEqual(self.back_up(), ENCRYPTED)
        self.set_node("RAFTEXAMPLE_AUTO_TLS=true")
        self.back_up()
        self.set_node("RAFTEXAMPLE_AUTO_TLS=false", "RAFTEXAMPLE_CERT=/etc/raftexample/node.pem",
                      "RAFTEXAMPLE_KEY=/etc/raftexample/node.key", "RAFTEXAMPLE_CLIENT_CA=/etc/raftexample/ca.pem",
                      "RAFTEXAMPLE_ARCHIVE_KEY=/etc/raftexample/key")
        self.assertEqual(self.back_up(), ENCRYPTED)
        self.type("echo RAFTEXAMPLE_ARCHIVE_KEY= >>/etc/default/raftexample-backup")
        self.assertNotEqual(self.back_up(), ENCRYPTED)

        self.type("rm /etc/default/raftexample && systemctl restart raftexample")
        self.back_up()

    def test_failure_names_the_file_for_the_login(self):
        """The node's own login, with which it has once joined, must not get in the way."""
        self.install(PRESENT)
        self.type("echo $(printf secret | sha256sum | cut -c 1-64) admin >/etc/raftexample/tokens")
        self.set_node("RAFTEXAMPLE_TOKENS=/etc/raftexample/tokens", "RAFTEXAMPLE_USER=joiner:word")
        self.type("! systemctl start " + SERVICE)
        wait_for(lambda: re.search(r"RAFTEXAMPLE_TOKEN.*/etc/default/raftexample-backup",
                                   self.type("journalctl -u " + SERVICE), re.S), "the advice")
        self.type("echo RAFTEXAMPLE_TOKEN=secret >>/etc/default/raftexample-backup")
        self.back_up()

    def test_purge_deletes_the_settings_but_no_backup(self):
        self.install(PRESENT)
        self.type("stat -c %a /etc/default/raftexample-backup", "600")
        self.type("systemctl start %s && systemctl enable --now %s" % (SERVICE, TIMER))
        self.assertIn(BACKUPS, self.type("dpkg --purge raftexample"))
        self.type("find /etc/default /etc/systemd -name 'raftexample*'", "")
        self.assertEqual(len(self.backups()), 1)
        self.install(PRESENT)
        self.assertEqual(self.state(TIMER), "inactive")


if __name__ == "__main__":
    unittest.main()
