"""The Debian package and the chart stop an upgrade if the new program would refuse the settings.
They cannot run that program, so they repeat its rules, and we compare their verdicts with its own.

tests/releases/test_package.py has the cases that need systemd or a running node."""

import os
import pathlib
import subprocess
import tempfile
import unittest

from tests.lib.python import machines
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS, ROOT
from tests.lib.python.waiting import wait_for

VARIABLES = pathlib.Path(ROOT, "deploy/chart/variables.txt").read_text()
OF_COMMANDS = {"URL", "LOGIN", "TOKEN", "USER", "PASSWORD", "CACERT", "CLIENT_CERT", "CLIENT_KEY"}
MISSING = machines.missing(("unshare", "nsenter", "ip", "ss", "openssl", "dpkg"))

# In these settings, the machine has the address 10.0.0.1.
PLAIN = "MEMBERS=http://10.0.0.1:12379"
PEER_TLS = "MEMBERS=https://10.0.0.1:12379 PEER_CERT=node.pem PEER_KEY=node.key PEER_CA=ca.pem"
CLIENT_TLS = "CERT=node.pem KEY=node.key"
GUIDE = "%s %s CLIENT_CA=ca.pem" % (PEER_TLS, CLIENT_TLS)

ACCEPTED = (
    "",
    "PORT=12380 HOST=localhost,127.0.0.2",
    "HOST=:12380 LISTEN_METRICS=0.0.0.0:12381",
    "MEMBERS=a=http://127.0.0.1:12379",
    GUIDE,
    GUIDE + " HOST=https://10.0.0.1:12380,http://127.0.0.1:12380",
    PEER_TLS + " HOST=127.0.0.1",
    PEER_TLS + " AUTO_TLS=true CLIENT_CA=ca.pem",
    PLAIN + " INSECURE=true",
    PLAIN + " INSECURE=1",
    PLAIN + " SECRET=secret",
    PLAIN + " LISTEN_PEERS=127.0.0.1",
    " ".join(name + "=" for name in OF_COMMANDS),
)
REFUSED = (
    PLAIN,
    PLAIN + " INSECURE=false",
    PLAIN + " INSECURE=true INSECURE=",
    PLAIN + " HOST=127.0.0.1",
    PLAIN + " LISTEN_PEERS=:12379 HOST=127.0.0.1",
    PLAIN + " CLIENT_CA=ca.pem " + CLIENT_TLS,
    "ID=1 CLUSTER=1=http://10.0.0.1:12379",
    "MEMBERS=https://10.0.0.1:12379 PEER_AUTO_TLS=true HOST=127.0.0.1",
    "HOST=0.0.0.0",
    "HOST=::",
    "HOST=127.0.0.1,10.0.0.1:12380",
    "LISTEN_PEERS=0.0.0.0 HOST=127.0.0.1",
    PEER_TLS,
    PEER_TLS + " HOST=:12380",
    GUIDE + " HOST=https://10.0.0.1:12380,http://10.0.0.1:12381",
    "MEMBERS_FROM=loopback",
    "ENV_FILE=login",
    "INSECURE=true TOKNES=tokens",
    "TOKNES=",
    GUIDE + " TOKENS=tokens",
    "INSECURE=true TOKENS=tokens",
    "TOKENS=",
    "port=12380",
)


@unittest.skipIf(MISSING, MISSING)
class Preinst(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.dir = pathlib.Path(cls.enterClassContext(tempfile.TemporaryDirectory()))
        cls.network = machines.Namespace()
        cls.addClassCleanup(cls.network.close)
        cls.network.run("ip", "address", "add", "10.0.0.1/32", "dev", "lo")
        script = pathlib.Path(ROOT, "debian/raftexample.preinst").read_text()
        (cls.dir / "preinst").write_text(script.replace("#VARIABLES#", VARIABLES))
        (cls.dir / "etc/default").mkdir(parents=True)
        (cls.dir / "tokens").write_text("- read\n")
        for command in ([ROOT + "/scripts/certificates", ".", "10.0.0.1", "localhost"], [BINARY, "secret", "secret"]):
            subprocess.run(command, cwd=cls.dir, check=True, capture_output=True)

    def preinst(self, text, old_version="0.8.0"):
        """Return the exit status and the message of an upgrade with this file of settings."""
        (self.dir / "etc/default/raftexample").write_text(text)
        done = subprocess.run(
            self.network.command("sh", "preinst", "upgrade", old_version),
            cwd=self.dir,
            text=True,
            env={**os.environ, "DPKG_ROOT": str(self.dir)},
            capture_output=True,
            check=False,
        )
        return done.returncode, done.stderr

    def node_starts(self, variables):
        data = self.enterContext(tempfile.TemporaryDirectory())
        node = Process(data + "/log").spawn(
            self.network.command(BINARY, "--data-dir", data), str(self.dir), {**NO_SYSTEM_CAS, **variables}
        )
        wait_for(lambda: not node.is_running() or self.network.run("ss", "-Hltn"), "the node to listen or exit")
        if node.is_running():
            node.kill()
            return True
        self.assertEqual(node.wait_exit(), 2, node.log())
        return False

    def test_verdicts_are_those_of_the_program(self):
        for settings in ACCEPTED + REFUSED:
            with self.subTest(settings):
                lines = ["RAFTEXAMPLE_" + word for word in settings.split()]
                status, message = self.preinst("\n".join(lines))
                self.assertEqual(status, int(settings in REFUSED), message)
                self.assertEqual(bool(message), settings in REFUSED, message)
                self.assertEqual(self.node_starts(dict(line.split("=", 1) for line in lines)), settings in ACCEPTED)

    def test_tls_without_any_login(self):
        """The program would start, but refuse every client."""
        status, message = self.preinst("RAFTEXAMPLE_HOST=10.0.0.1\nRAFTEXAMPLE_AUTO_TLS=true\n")
        self.assertEqual(status, 1)
        self.assertIn("no certificates or users", message)

    def test_tokens_are_not_simply_to_be_removed(self):
        status, message = self.preinst("RAFTEXAMPLE_TOKENS=tokens\n", "0.9.0")
        self.assertEqual(status, 1)
        self.assertIn("CHANGELOG.md#replace-tokens", message)
        self.assertNotIn("remove it", message)

    def test_file_is_read_as_systemd_reads_it(self):
        open_port = "RAFTEXAMPLE_HOST=0.0.0.0\n"
        for text, status in (
            (pathlib.Path(ROOT, "debian/settings").read_text(), 0),
            (open_port + ' RAFTEXAMPLE_INSECURE = "true" \r\n', 0),
            (open_port + "RAFTEXAMPLE_INSECURE='true'", 0),
            (open_port + "#RAFTEXAMPLE_INSECURE=true\n", 1),
            (open_port + "export RAFTEXAMPLE_INSECURE=true\n", 1),
            ("RAFTEXAMPLE_CLUSTER_NAME=it's\n" + open_port, 1),
            ("RAFTEXAMPLE_HOST=127.0.0.1,\\\n10.0.0.1\n", 1),
            ('RAFTEXAMPLE_MEMBERS="\n  a=http://10.0.0.1:12379,\n  b=http://10.0.0.2:12379"\n', 1),
        ):
            with self.subTest(text):
                self.assertEqual(self.preinst(text)[0], status)
