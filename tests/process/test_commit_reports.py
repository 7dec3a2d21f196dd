"""Follow "Know which commit is where" of docs/config.md, with two machines whose user may read only
its own folder. We play systemd. tests/faults/together gives the same lines to the real one."""

import os
import pathlib
import re
import shlex
import unittest

import pytest

from tests.lib.python.commands import run
from tests.lib.python.processes import Process
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS
from tests.process import printed
from tests.process.guides import blocks

RIGHTS, UNIT_LINE, PIPELINE, QUESTIONS = blocks("config.md", "Know which commit is where")

# A reload copies the settings. It fails, and ends the shop, if they name this machine.
SYSTEMCTL = """#!/bin/sh
case $1 in
is-active) test ! -e $MACHINE/failed ;;
*) test -e $MACHINE/failed || { ! grep $MACHINE $MACHINE/config/app.yaml && cp $MACHINE/config/app.yaml $MACHINE; } ||
    { touch $MACHINE/failed; exit 1; } ;;
esac
"""


@pytest.mark.needs("git")
class CommitReports(unittest.TestCase):
    def setUp(self):
        c = self.enterContext(SecretCluster(1))
        self.dir = pathlib.Path(c.dir)
        self.env = {**NO_SYSTEM_CAS, "PATH": c.dir + ":" + os.environ["PATH"]}
        (self.dir / "raftexample").symlink_to(BINARY)
        (self.dir / "systemctl").write_text(SYSTEMCTL)
        (self.dir / "systemctl").chmod(0o755)
        admin = {"RAFTEXAMPLE_URL": c.listed[0].client_url, "RAFTEXAMPLE_SECRET": c.secret.path}
        self.you = printed.Terminal(self, c.dir, {**self.env, **admin})
        self.you.type(
            "raftexample user add pipeline --write /config/ && raftexample user add shop --read /config/shop/"
        )
        self.you.type(RIGHTS)
        self.you.type("git init -q infra && mkdir -p infra/config/shop infra/config/billing")

    def start_machine(self, name):
        (self.dir / name / "config").mkdir(parents=True)
        line = UNIT_LINE.removeprefix("ExecStart=/usr/bin/").replace("\\\n", " ")
        words = shlex.split(line.replace("%l", name).replace("/etc/shop", name))
        env = {**self.env, "MACHINE": name, "RAFTEXAMPLE_LOGIN": "shop.pem"}
        watch = Process(self.dir / (name + ".log")).spawn([BINARY, *words[1:]], self.dir, env)
        self.addCleanup(lambda: watch.is_running() and watch.stop())
        return watch

    def deploy(self, file, text, status=0):
        """Commit a file, and run the pipeline. Returns the id of the commit, and the pipeline's output."""
        (self.dir / "infra/config" / file).write_text(text)
        self.you.type("git -C infra add config/%s" % file)
        self.you.type("git -C infra -c user.name=A -c user.email=a@b commit -qm change")
        script = PIPELINE if status == 0 else PIPELINE.replace("+ 120", "+ 3")
        result = run("-c", script, program="bash", cwd=self.dir, env=self.env, status=status, end=150)
        return self.you.type("git -C infra rev-parse HEAD").strip(), result.output

    def loaded(self):
        return [(self.dir / name / "app.yaml").read_text() for name in ("app11", "app12")]

    def test_pipeline_passes_only_if_all_machines_run_its_commit(self):
        first, _ = self.start_machine("app11"), self.start_machine("app12")
        one, _ = self.deploy("shop/app.yaml", "workers: 8\n")
        self.assertEqual(self.loaded(), ["workers: 8\n"] * 2)
        two, _ = self.deploy("billing/app.yaml", "vat: 19\n")
        deployments, reports = (self.you.type(line) for line in QUESTIONS.splitlines())
        self.assertEqual(
            re.findall(r"pipeline +/config/shop/COMMIT +(.*)", deployments), ["new: " + one, f"{one} -> {two}"]
        )
        self.assertEqual(reports.count(two), 2)

        # The second attempt to reload finds the shop stopped, which is no success either.
        three, output = self.deploy("shop/app.yaml", "breaks: app12\n", status=1)
        self.assertRegex(output, "shop/app1[12] does not run " + three)
        self.assertEqual(self.you.type("raftexample get /deployed/shop/app12"), two)

        first.stop()
        (self.dir / "app12/failed").unlink(missing_ok=True)
        four, output = self.deploy("shop/app.yaml", "workers: 4\n", status=1)
        self.assertIn("shop/app11 does not run " + four, output)
