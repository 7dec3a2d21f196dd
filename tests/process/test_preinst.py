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
MISSING = machines.missing(("unshare", "nsenter", "ip", "ss"))

ACCEPTED = (
    "",
    "PORT=12380 HOST=localhost,127.0.0.2",
    "MEMBERS=a=http://127.0.0.1:12379",
    " ".join(name + "=" for name in OF_COMMANDS),
)
REFUSED = (
    "MEMBERS_FROM=loopback",
    "ENV_FILE=login",
    "INSECURE=true TOKNES=tokens",
    "TOKNES=",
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
        script = pathlib.Path(ROOT, "debian/raftexample.preinst").read_text()
        (cls.dir / "preinst").write_text(script.replace("#VARIABLES#", VARIABLES))
        (cls.dir / "etc/default").mkdir(parents=True)
        (cls.dir / "tokens").write_text("- read\n")

    def preinst(self, text):
        """Return the exit status and the message of an upgrade with this file of settings."""
        (self.dir / "etc/default/raftexample").write_text(text)
        done = subprocess.run(
            self.network.command("sh", "preinst", "upgrade", "0.9.0"),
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

    def test_tokens_are_not_simply_to_be_removed(self):
        status, message = self.preinst("RAFTEXAMPLE_TOKENS=tokens\n")
        self.assertEqual(status, 1)
        self.assertIn("give each client a user, and enable users", message)
        self.assertNotIn("remove it", message)

    def test_file_is_read_as_systemd_reads_it(self):
        unknown = "RAFTEXAMPLE_COLOR=red\n"
        for text, status in (
            (pathlib.Path(ROOT, "debian/settings").read_text(), 0),
            (' RAFTEXAMPLE_COLOR = "red" \r\n', 1),
            ("#" + unknown, 0),
            ("export " + unknown, 0),
            ("RAFTEXAMPLE_CLUSTER_NAME=it's\n" + unknown, 1),
            ("RAFTEXAMPLE_CLUSTER_NAME=a\\\n" + unknown, 0),
            ('RAFTEXAMPLE_CLUSTER_NAME="\n%s"\n' % unknown, 0),
        ):
            with self.subTest(text):
                self.assertEqual(self.preinst(text)[0], status)
