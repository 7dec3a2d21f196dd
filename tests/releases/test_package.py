"""Install, upgrade and remove the Debian package under real systemd, and watch its daily backups.

We pack the programs that are already built (packages.py). tests/releases/systemd follows the manual
with real builds.
"""

import re
import shlex
import tempfile
import unittest

from tests.lib.python import booted, machines, packages
from tests.lib.python.released import OLD, OLD_COMMIT, Releases
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for
from tests.process import printed

LAST, PRESENT = "0.9", "0.10"  # the versions of our packages of both releases
TOO_OLD = "0.8"  # a version whose nodes we refuse as peers
TIMER = "raftexample-backup.timer"
SERVICE = "raftexample-backup.service"
BACKUPS = "/var/lib/raftexample-backups"
NO_TMP = "cannot use /tmp or /var/tmp: name another folder"
NO_START = "No node of raftexample starts"
ENCRYPTED = "ageencryption.org"  # the letters at the start of a file of age


@unittest.skipIf(booted.MISSING, booted.MISSING)
class Package(Releases):
    @classmethod
    def setUpClass(cls):
        cls.dir = cls.enterClassContext(tempfile.TemporaryDirectory())
        packages.pack(OLD_COMMIT, OLD, LAST, "%s/%s.deb" % (cls.dir, LAST))
        packages.pack(None, BINARY, PRESENT, "%s/%s.deb" % (cls.dir, PRESENT))

    def setUp(self):
        network = machines.Namespace()
        self.addCleanup(network.close)
        container = self.enterContext(booted.Booted(network, self.dir))
        self.terminal = printed.Terminal(self, self.dir, prefix=container.command())
        self.type = self.terminal.type

    def install(self, version):
        """dpkg runs the scripts of an upgrade even if the version is installed already."""
        self.type("dpkg -i %s.deb" % version)

    def run_last_release(self, version=LAST):
        self.install(version)
        self.type("systemctl enable --now raftexample")

    def state(self, unit):
        return self.type("systemctl show --value -p ActiveState " + unit).strip()

    def backups(self):
        return self.type("find %s -type f || true" % BACKUPS).split()

    def node(self):
        return self.type("systemctl show --value -p MainPID raftexample").strip()

    def test_package_starts_no_node(self):
        for _ in ("install", "upgrade"):
            self.install(PRESENT)
            for unit in ("raftexample", TIMER):
                self.assertEqual(self.state(unit), "inactive")
                self.type("systemctl is-enabled %s || true" % unit, "disabled")

    def test_only_a_new_installation_says_that_no_node_starts(self):
        self.assertIn(NO_START, self.type("dpkg -i %s.deb" % PRESENT))
        self.assertNotIn(NO_START, self.type("dpkg -i %s.deb" % PRESENT))

    def test_upgrade_leaves_the_node_enabled_or_running(self):
        self.run_last_release()
        for is_enabled in ("enabled", "disabled"):
            old = self.node()
            self.install(PRESENT)
            self.assertNotIn(self.node(), (old, "0"))
            self.type("systemctl is-enabled raftexample || true", is_enabled)
            self.type("systemctl disable raftexample")

    def assert_upgrade_is_stopped(self, advice, version=LAST):
        old = self.node()
        self.assertIn(advice, self.type("! dpkg -i %s.deb 2>&1" % PRESENT))
        self.assertEqual(self.node(), old)
        self.type("dpkg-query -W -f '${Version} ${Status}' raftexample", version + " install ok installed")
        wait_for(
            lambda: "=no" in self.type("systemctl show -p RefuseManualStop raftexample"), "a restart to be allowed"
        )

    def drop_in(self, unit, *lines):
        self.type("mkdir -p /etc/systemd/system/%s.service.d" % unit)
        self.type(
            "printf '%%s\\n' '[Service]' %s >/etc/systemd/system/%s.service.d/own.conf" % (shlex.join(lines), unit)
        )
        self.type("systemctl daemon-reload")

    def test_upgrade_checks_what_the_units_add(self):
        """tests/process/test_preinst.py has the settings that are in the file."""
        self.run_last_release()
        self.drop_in("raftexample", "Environment=RAFTEXAMPLE_COLOR=red")
        self.assert_upgrade_is_stopped("RAFTEXAMPLE_COLOR")
        self.drop_in("raftexample", "ExecStart=", "ExecStart=/usr/bin/raftexample --members-from loopback")
        self.assert_upgrade_is_stopped("RAFTEXAMPLE_MEMBERS_FROM")
        self.drop_in("raftexample", "ExecStart=", "ExecStart=/usr/bin/raftexample --snapshot-count=5000 -port 9121")
        self.install(PRESENT)

    def test_node_that_is_too_old_is_only_upgraded_when_stopped(self):
        packages.pack(OLD_COMMIT, OLD, TOO_OLD, "%s/%s.deb" % (self.dir, TOO_OLD))
        self.run_last_release(TOO_OLD)
        self.assert_upgrade_is_stopped("Upgrade to 0.9 first", TOO_OLD)
        self.type("systemctl stop raftexample")

        self.type(
            "printf '[Service]\\nExecStart=/usr/bin/raftexample etcd --data-dir /var/lib/etcd\\n' "
            ">/etc/systemd/system/etcd.service && systemctl daemon-reload && systemctl start etcd"
        )
        self.assert_upgrade_is_stopped("etcd.service is too old", TOO_OLD)
        self.type("systemctl stop etcd")
        self.install(PRESENT)

    def test_node_with_tokens_keeps_running(self):
        self.run_last_release()
        self.type("echo - read >/etc/raftexample/tokens")
        self.drop_in("raftexample", "ExecStart=", "ExecStart=/usr/bin/raftexample --tokens /etc/raftexample/tokens")
        self.type("systemctl restart raftexample")
        self.assert_upgrade_is_stopped("give each client a user, and enable users")

    def enable_users(self, scheme):
        for call, body in (
            ("user/add", '{"name":"root","password":"word"}'),
            ("user/grant", '{"user":"root","role":"root"}'),
            ("enable", "{}"),
        ):
            self.type(f"curl -fk --retry 9 --retry-all-errors -d '{body}' {scheme}://127.0.0.1:9121/v3/auth/{call}")

    def test_node_that_has_only_users_is_upgraded(self):
        """Its settings look as if clients had no way to log in."""
        self.run_last_release()
        self.set_node("RAFTEXAMPLE_HOST=0.0.0.0", "RAFTEXAMPLE_AUTO_TLS=true", "RAFTEXAMPLE_INSECURE=true")
        self.enable_users("https")
        self.set_node("RAFTEXAMPLE_INSECURE=false")
        self.install(PRESENT)
        self.assertEqual(self.state("raftexample"), "active")

    def test_enabled_timer_keeps_running(self):
        self.run_last_release()
        self.type("systemctl enable --now " + TIMER)
        for _ in ("from the last release", "from this release"):
            self.install(PRESENT)
            self.assertEqual(self.state(TIMER), "active")
        self.type("dpkg --remove raftexample")
        self.assertEqual(self.state(TIMER), "inactive")
        self.install(PRESENT)
        self.assertEqual(self.state(TIMER), "active")
        self.assertEqual((self.state(SERVICE), self.backups()), ("inactive", []))

    def assert_timer_is_off(self, how):
        self.assertEqual(self.state(TIMER), "inactive")
        self.type("systemctl is-enabled %s || true" % TIMER, how)

    def test_enabling_the_node_turns_on_the_backups(self):
        self.install(PRESENT)
        self.type("systemctl enable --now raftexample")
        for _ in ("at once", "after an upgrade"):
            self.assertEqual(self.state(TIMER), "active")
            self.type("systemctl is-enabled " + TIMER, "enabled")
            self.install(PRESENT)
        self.back_up()
        self.type(f"stat -c %a {BACKUPS} {BACKUPS}/*", "700\n600")

    def test_timer_that_was_turned_off_stays_off(self):
        self.run_last_release()
        for _ in ("from the last release", "from this release"):
            self.type("systemctl enable --now %s && systemctl disable --now %s" % (TIMER, TIMER))
            self.install(PRESENT)
            self.assert_timer_is_off("disabled")
            self.type("systemctl is-enabled raftexample", "enabled")

        self.type("systemctl mask --now " + TIMER)
        self.install(PRESENT)
        self.type("systemctl disable --now raftexample && systemctl enable --now raftexample")
        self.assert_timer_is_off("masked")
        self.assertEqual(self.state("raftexample"), "active")

    def test_backups_leave_room_for_the_node(self):
        self.install(PRESENT)
        self.type(f"mkdir {BACKUPS} && mount -t tmpfs -o size=4m none {BACKUPS}")
        self.type("systemctl start raftexample && head -c 700000 /dev/urandom | raftexample put 127.0.0.1:9121 /large")
        for key in ("/first", "/second"):
            self.type("raftexample put 127.0.0.1:9121 %s 1 && systemctl start %s" % (key, SERVICE))
        self.type("! systemctl start " + SERVICE)
        wait_for(lambda: "room for the node" in self.type("journalctl -u " + SERVICE), "the reason")
        self.assertEqual(len(self.backups()), 2)

    def test_upgrade_lets_a_backup_finish(self):
        self.run_last_release()
        self.type("mkdir /etc/systemd/system/%s.d" % SERVICE)
        self.type(
            """printf '[Service]\\nExecStartPre=sh -c "until [ -e /run/go ]; do sleep 0.1; done"\\n' """
            ">/etc/systemd/system/%s.d/slow.conf" % SERVICE
        )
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
        self.type("cd /etc/raftexample && raftexample-certificates . && age-keygen -o key && chown -R raftexample .")
        self.set_node("RAFTEXAMPLE_PORT='12380'")
        self.assertNotEqual(self.back_up(), ENCRYPTED)
        self.set_node("RAFTEXAMPLE_AUTO_TLS=true")
        self.back_up()
        self.set_node(
            "RAFTEXAMPLE_AUTO_TLS=false",
            "RAFTEXAMPLE_CERT=/etc/raftexample/node.pem",
            "RAFTEXAMPLE_KEY=/etc/raftexample/node.key",
            "RAFTEXAMPLE_CLIENT_CA=/etc/raftexample/ca.pem",
            "RAFTEXAMPLE_ARCHIVE_KEY=/etc/raftexample/key",
        )
        self.assertEqual(self.back_up(), ENCRYPTED)
        self.type("echo RAFTEXAMPLE_ARCHIVE_KEY= >>/etc/default/raftexample-backup")
        self.assertNotEqual(self.back_up(), ENCRYPTED)

        self.type("rm /etc/default/raftexample && systemctl restart raftexample")
        self.back_up()
        self.type("raftexample secret secret && chown raftexample secret")
        self.set_node("RAFTEXAMPLE_SECRET=/etc/raftexample/secret")
        self.back_up()

    def test_failure_names_the_file_for_the_login(self):
        """A login that is left over in the node's settings must not get in the way."""
        self.install(PRESENT)
        self.set_node("RAFTEXAMPLE_USER=joiner:word")
        self.enable_users("http")
        self.type("! systemctl start " + SERVICE)
        wait_for(
            lambda: re.search(
                r"RAFTEXAMPLE_USER.*/etc/default/raftexample-backup", self.type("journalctl -u " + SERVICE), re.S
            ),
            "the advice",
        )
        self.type("echo RAFTEXAMPLE_USER=root:word >>/etc/default/raftexample-backup")
        self.back_up()

    def test_nothing_is_kept_in_a_folder_that_ends_with_the_service(self):
        """With PrivateTmp, both services would write to a /tmp of their own, and report success."""
        self.install(PRESENT)
        self.type("systemctl start raftexample && echo BACKUP_TO=/var/tmp >>/etc/default/raftexample-backup")
        self.type("! systemctl start " + SERVICE)
        wait_for(lambda: NO_TMP in self.type("journalctl -p err -u " + SERVICE), "the advice")
        self.assertNotIn(NO_TMP, self.type("journalctl -u raftexample"))
        self.type("echo RAFTEXAMPLE_ARCHIVE=/tmp/archive >>/etc/default/raftexample")
        self.terminal.run("systemctl restart raftexample")
        wait_for(
            lambda: re.search("/tmp/archive.*Permission denied", self.type("journalctl -u raftexample"), re.I),
            "the error",
        )
        self.assertIn(NO_TMP, self.type("journalctl -p err -u raftexample"))

    def test_purge_deletes_the_settings_but_no_backup(self):
        self.install(PRESENT)
        self.type("stat -c %a /etc/default/raftexample-backup", "600")
        self.type("systemctl enable --now raftexample")
        self.type("systemctl start " + SERVICE)
        self.assertIn(BACKUPS, self.type("dpkg --purge raftexample"))
        self.type("find /etc/default /etc/systemd -name 'raftexample*'", "")
        self.assertEqual(len(self.backups()), 1)
        self.install(PRESENT)
        self.assertEqual(self.state(TIMER), "inactive")
