"""Follow docs/services.md on a SecretCluster. Its directory stands for /etc and the folders
of programs, and ports on loopback stand for the machines. We play systemd."""

import os
import pathlib
import re
import subprocess
import unittest

from tests.lib.python.processes import Process
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS
from tests.process import printed

PARTS = printed.parts("docs/services.md")


def blocks(heading):
    return printed.blocks(PARTS[heading], None)


class ServicesPage(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(SecretCluster(3))
        self.env = {**NO_SYSTEM_CAS, "no_proxy": "127.0.0.1", "PATH": self.c.dir + ":" + os.environ["PATH"]}
        self.n_started = 0
        os.symlink(BINARY, self.path("raftexample"))

    def path(self, name):
        return os.path.join(self.c.dir, name)

    def filled_in(self, block, own_values=None):
        for printed_value, value in (own_values or {}).items():
            self.assertIn(printed_value, block)
            block = block.replace(printed_value, value)
        return re.sub(r"/etc/\w+|/usr/(local/)?bin", self.c.dir, block)

    def save(self, name, block, own_values=None):
        pathlib.Path(self.path(name)).write_text(self.filled_in(block, own_values), encoding="utf-8")
        return self.path(name)

    def add_user(self, block):
        """Type the block's first line. The login file is then already where the unit expects it."""
        subprocess.run(
            ["sh", "-ec", block.splitlines()[0]],
            cwd=self.c.dir,
            check=True,
            capture_output=True,
            env={
                **os.environ,
                **self.env,
                "RAFTEXAMPLE_URL": self.c.listed[0].client_url,
                "RAFTEXAMPLE_SECRET": self.c.secret.path,
            },
        )

    def spawn(self, *args):
        self.n_started += 1
        process = Process(self.path("program%d.log" % self.n_started)).spawn(args, self.c.dir, self.env)
        self.addCleanup(lambda: process.is_running() and process.stop())
        return process

    def start(self, unit, own_values=None):
        """Run the command of a unit with its variable, and return the process."""
        lines = dict(re.findall(r"^(\w+)=(.*)", self.filled_in(unit, own_values), re.M))
        return self.spawn("sh", "-c", "export %s; exec %s" % (lines["Environment"], lines["ExecStart"]))
