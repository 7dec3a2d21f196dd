"""A directory that looks like a built clone of the project, for the tests of the README
and of scripts/cluster.

It has the real scripts, the Procfile with free ports, and links to the programs under
test. Its Makefile and its scripts/deps do nothing, so no test installs or compiles.
"""

import os
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.python.cluster import STEADY
from tests.lib.python.ports import free_port, other_ports
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY, PATIENCE, ROOT


class CloneTest(unittest.TestCase):
    """Each test gets a clone in `self.clone`. Its path has characters that a shell
    command must quote."""

    def setUp(self):
        scratch = tempfile.TemporaryDirectory(prefix="raftexample-clone-")
        self.addCleanup(scratch.cleanup)
        self.dir = scratch.name
        self.clone = os.path.join(self.dir, "anna's clone")
        self.processes = []
        self.ports = {**other_ports(), **{port: free_port() for port in (14379, 14380)}}
        self.env = {"RAFTEXAMPLE_" + name.upper(): str(value) for name, value in STEADY.items()}
        self.env.update(GOREMAN_RPC_ADDR="127.0.0.1", GOREMAN_RPC_PORT=str(free_port()), no_proxy="127.0.0.1")

        for folder in ("scripts", "build/tests"):
            os.makedirs(os.path.join(self.clone, folder))
        for name in ("cluster", "deps", "certificates"):
            shutil.copy(os.path.join(ROOT, "scripts", name), os.path.join(self.clone, "scripts"))
        os.symlink(BINARY, os.path.join(self.clone, "raftexample"))
        self.demo = os.path.join(os.path.dirname(BINARY), "tests", "demo")
        os.symlink(self.demo, os.path.join(self.clone, "build/tests/demo"))
        self.write("scripts/deps", "#!/bin/sh\n")
        self.write("Makefile", "all demo:\n\t@:\n")
        self.write("Procfile", self.moved("Procfile"))

    def need_demo(self):
        if not os.path.exists(self.demo):
            self.skipTest("needs make demo")

    def write(self, name, text):
        with open(os.path.join(self.clone, name), "w", newline="", encoding="utf-8") as f:
            f.write(text)

    def moved(self, name):
        """Return a file of the project, with the ports of this clone."""
        with open(os.path.join(ROOT, name), encoding="utf-8") as f:
            return re.sub(r"\b(?:[1-3]2|14)3(?:79|80)\b", lambda m: str(self.ports[int(m[0])]), f.read())

    def spawn(self, args, cwd=None, **env):
        """Start a program that is stopped at the end of the test."""
        p = Process(os.path.join(self.dir, "process%d.log" % len(self.processes)))
        self.processes.append(p.spawn(args, cwd or self.clone, dict(self.env, **env)))
        self.addCleanup(lambda: p.is_running() and p.stop())
        return p

    def in_terminal(self, command):
        """Start a command as a user types it. The process is that of the command, not of
        a shell, so that it receives the signals."""
        return self.spawn(["sh", "-c", "exec env " + command])

    def output(self, command):
        """Run a command as a user types it, and return its output. It must succeed."""
        p = subprocess.run(
            command,
            shell=True,
            cwd=self.clone,
            env=dict(os.environ, **self.env),
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            timeout=60 * PATIENCE,
        )
        self.assertEqual(p.returncode, 0, "%s\n%s" % (p, self.logs()))
        return p.stdout

    def logs(self):
        return "\n".join("--- %s\n%s" % (p.proc.args[-1], p.log()[-4000:]) for p in self.processes)
