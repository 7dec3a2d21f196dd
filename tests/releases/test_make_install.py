"""Install and remove the service with make, under real systemd.

scripts/check-install has the list of the installed files, and tests/faults/together follows the
manual on machines that were installed in this way.
"""

import tempfile
import unittest

from tests.lib.python import booted, machines
from tests.lib.python.packages import MAKE
from tests.process import printed

TIMER = "raftexample-backup.timer"
SETTINGS = "/etc/default/raftexample /etc/default/raftexample-backup"


@unittest.skipIf(booted.MISSING, booted.MISSING)
class MakeInstall(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(tempfile.TemporaryDirectory())
        network = machines.Namespace()
        self.addCleanup(network.close)
        container = self.enterContext(booted.Booted(network, self.dir))
        self.type = printed.Terminal(self, self.dir, prefix=container.command()).type

    def show(self, unit, name):
        return self.type("systemctl show --value -p %s %s" % (name, unit)).strip()

    def program_of_the_node(self):
        return self.type("readlink /proc/%s/exe" % self.show("raftexample", "MainPID")).strip()

    def test_install_upgrade_and_uninstall(self):
        self.type("umask 077; " + MAKE + "install")
        self.assertEqual(self.show("raftexample", "ActiveState"), "inactive")
        self.type(
            "stat -c '%a %U' /etc/raftexample /var/lib/raftexample " + SETTINGS,
            "755 root\n700 raftexample\n640 root\n600 root",
        )
        self.type("echo RAFTEXAMPLE_PORT=12380 >/etc/default/raftexample")
        self.type("echo BACKUP_KEEP=3 >/etc/default/raftexample-backup")
        self.type("systemctl enable --now raftexample")
        self.assertEqual(self.show(TIMER, "ActiveState"), "active")
        self.assertEqual(self.program_of_the_node(), "/usr/local/bin/raftexample")
        self.type("raftexample put 127.0.0.1:12380 /greeting hello")
        self.type("systemctl start raftexample-backup")

        node = self.show("raftexample", "MainPID")
        self.type(MAKE + "install")
        self.assertEqual(self.show("raftexample", "MainPID"), node)

        self.type(MAKE + "uninstall")
        for unit in ("raftexample", TIMER):
            self.assertEqual((self.show(unit, "ActiveState"), self.show(unit, "LoadState")), ("inactive", "not-found"))
        self.type("find /etc/systemd /usr/local/bin /usr/local/lib/sys* /usr/local/share -name '*raftexample*'", "")
        self.type("cat " + SETTINGS, "RAFTEXAMPLE_PORT=12380\nBACKUP_KEEP=3")
        self.type("grep -rq hello /var/lib/raftexample && grep -rq hello /var/lib/raftexample-backups")

    def test_machine_changes_only_if_systemd_finds_the_units(self):
        self.assertEqual(self.type(MAKE + "install DESTDIR=/opt/staged"), "")
        self.assertIn("SYSTEMDDIR=/etc", self.type(MAKE + "install PREFIX=/opt/raft"))
        self.type("find /etc /var/lib -maxdepth 3 -name 'raftexample*'", "")

        self.type(MAKE + "install PREFIX=/opt/raft SYSTEMDDIR=/etc")
        self.type("systemctl start raftexample && systemctl start raftexample-backup")
        self.type(MAKE + "uninstall DESTDIR=/opt/staged")
        self.assertEqual(self.program_of_the_node(), "/opt/raft/bin/raftexample")

    def test_root_finishes_the_installation_of_another_user(self):
        self.type("mkdir -p /usr/local/lib/{systemd/system,sysusers.d} /usr/local/share/raftexample")
        self.type("chown -R nobody /usr/local/lib/sys* /usr/local/share/raftexample")
        advice = self.type("setpriv --reuid nobody " + MAKE + "install-service")
        self.type("test ! -e /etc/default/raftexample")
        self.type(advice.partition("run as root: ")[2])
        self.type("id raftexample && ls " + SETTINGS)
