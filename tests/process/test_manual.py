"""The completion offers exactly the flags of the help. The Debian package has the version of
the program."""

import os
import re
import subprocess
import unittest

from tests.lib.python.command_help import names
from tests.lib.python.settings import BINARY, ROOT

PROGRAMS = (BINARY, os.path.join(os.path.dirname(BINARY), "raftexample-dump"))


def output(*command, **kw):
    return subprocess.run(
        command, stdin=subprocess.DEVNULL, capture_output=True, text=True, timeout=60, check=True, **kw
    ).stdout


def flags_of(program):
    words = ("help", "flags") if program == BINARY else ("--help",)
    return set(re.findall(r"--[a-z][a-z-]*", output(program, *words)))


def complete(program, *words):
    """Return what bash offers for the last of `words`."""
    script = """. "$0"; COMP_WORDS=("$@"); COMP_CWORD=$(($# - 1))
        _raftexample "$1"; printf '%s\\n' "${COMPREPLY[@]}" """
    text = output("bash", "-c", script, os.path.join(ROOT, "scripts/completion.bash"), program, *words)
    return set(text.split())


class Manual(unittest.TestCase):
    def test_flags(self):
        for program in PROGRAMS:
            name = os.path.basename(program)
            with self.subTest(name):
                flags = flags_of(program)
                self.assertIn("--version", flags)
                self.assertEqual(complete(program, "-"), flags)

    def test_commands(self):
        commands = complete(BINARY, "")
        self.assertEqual(commands, {name.split()[0] for name in names()})
        self.assertIn("--copy", complete(BINARY, "member", "add", "--c"))
        self.assertIn("replace", complete(BINARY, "member", ""))
        self.assertIn("--cacert", complete(BINARY, "backup", "--c"))

    def test_version_of_the_package(self):
        with open(os.path.join(ROOT, "debian/changelog"), encoding="utf-8") as f:
            package = re.match(r"raftexample \((.*?)\)", f.readline())
        self.assertIn("raftexample %s" % package[1], output(BINARY, "--version"))

    def test_example_of_the_service(self):
        """The example in the comments of debian/settings is also in the manual."""
        with open(os.path.join(ROOT, "debian/settings"), encoding="utf-8") as f:
            example = re.findall(r"^#(RAFTEXAMPLE_.*\n)", f.read(), re.M)
        with open(os.path.join(ROOT, "docs/run.md"), encoding="utf-8") as f:
            self.assertIn("```ini\n" + "".join(example), f.read())

    def test_completion(self):
        self.assertEqual(complete(BINARY, "--log-f"), {"--log-format"})
        self.assertEqual(complete(BINARY, "--log-format", "j"), {"json"})
        self.assertEqual(complete(BINARY, "--data-dir", ""), set())  # file names
