"""Test which tests scripts/test selects, the summaries that it and the test runners print,
and the verdicts of .ci/run."""

import contextlib
import glob
import importlib.machinery
import importlib.util
import io
import os
import pathlib
import re
import shutil
import subprocess
import sys
import tempfile
import unittest

from cluster import BINARY, ROOT


def load(path):
    """Load a Python program as a module."""
    loader = importlib.machinery.SourceFileLoader("scripts_test", path)
    module = importlib.util.module_from_spec(importlib.util.spec_from_loader("scripts_test", loader))
    loader.exec_module(module)
    return module


def folders(chosen):
    return {program.split("/")[2] for program in chosen.units}


class Choice(unittest.TestCase):
    def setUp(self):
        here = os.getcwd()
        self.addCleanup(os.chdir, here)
        self.run = load(os.path.join(ROOT, "tests", "run"))

    def test_files_of_the_topics_exist(self):
        words = {w for row in self.run.TOPICS.values() for w in row.split()}
        self.assertEqual(words - {*self.run.real_files()}, set())

    def test_words(self):
        for word, units, real in (
            ("wal", {"wal"}, "kill9"),
            ("src/raft/", {"raft"}, "failover"),
            ("test_keys", {"httpapi"}, "keys"),
            ("tests/unit/wal/test_repair.c", {"wal"}, None),
            ("no_acknowledged_write", set(), "kill9.test_no_acknowledged_write_is_lost"),
        ):
            with self.subTest(word):
                chosen = self.run.by_words([word])
                self.assertEqual(folders(chosen), units)
                self.assertEqual(real in chosen.real, real is not None)
        # If a program contains other tests, too, only those with the word are selected.
        self.assertEqual(
            self.run.by_words(["test_every_phase_of_a_growth"]).units,
            {"tests/unit/base/test_map": "test_every_phase_of_a_growth"},
        )

    def test_without_words(self):
        """The tests do not depend on what has changed in the clone."""
        chosen = self.run.by_words(["all"])
        self.assertEqual(len(chosen.units), len(glob.glob("tests/unit/*/test_*.c")))
        self.assertEqual(len(chosen.real), len(glob.glob("tests/process/**/test_*.py", recursive=True)))
        everyday, nightly = self.run.by_words([]), self.run.by_words(["nightly"])
        self.assertEqual(everyday.units, chosen.units)
        self.assertCountEqual([*everyday.real, *nightly.real], chosen.real)

    def test_other_systems_run_only_unit_tests(self):
        chosen = self.run.by_words(["wal"])
        self.run.keep_possible(chosen, "linux")
        self.assertTrue(chosen.real)
        with contextlib.redirect_stdout(io.StringIO()) as said:
            self.run.keep_possible(chosen, "darwin")
        self.assertEqual((folders(chosen), chosen.real), ({"wal"}, set()))
        self.assertIn("need Linux", said.getvalue())
        with self.assertRaisesRegex(SystemExit, "need Linux"):
            self.run.keep_possible(self.run.by_words(["nightly"]), "darwin")


FILE = """import os, unittest
class A(unittest.TestCase):
    def test_a_fails(self): self.fail("so")
    def test_b_passes(self): pass
    def test_c_ends_its_process(self): os._exit(0)
class B(unittest.TestCase):
    @classmethod
    def setUpClass(cls): raise ValueError
    def test_d_is_not_run(self): pass
"""

HANGING_FILE = """import signal, unittest
class A(unittest.TestCase):
    def test_hangs(self):
        self.addCleanup(signal.pause)
        signal.pause()
"""


class LastLines(unittest.TestCase):
    def setUp(self):
        self.dir = tempfile.TemporaryDirectory(prefix="raftexample-runners-")
        self.addCleanup(self.dir.cleanup)

    def last_lines(self, n, *command):
        p = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=300)
        self.assertEqual(p.returncode, 1, p)
        return p.stdout.splitlines()[-n:]

    def write(self, name, text):
        path = os.path.join(self.dir.name, name)
        with open(path, "w", encoding="utf-8") as f:
            f.write(text)
        os.chmod(path, 0o755)
        return path

    def test_of_tests_with_real_processes(self):
        self.write("test_it.py", FILE)
        command = (sys.executable, "tests/process/run", "-d", self.dir.name, BINARY)
        lines = self.last_lines(3, *command, "test_a", "test_b", "test_c")
        self.assertRegex(
            lines[0],
            r"FAILED test_it.test_a_fails, again: tests/process/run "
            r"-d .* test_it.test_a_fails$",
        )
        self.assertRegex(lines[1], "FAILED test_it.test_c_ends_its_process, again: ")
        self.assertEqual(lines[2], "1 passed, 2 failed")
        lines = self.last_lines(2, *command, "test_d")
        self.assertRegex(lines[0], r"FAILED setUpClass \(test_it.B\), again: .* test_it$")
        self.assertEqual(lines[1], "0 passed, 1 failed")

    def test_of_a_file_that_cannot_be_imported(self):
        """scripts/test selects each file by its name and a dot."""
        self.write("test_it.py", FILE)
        self.write("test_broken.py", "import nothing_like_it\n")
        lines = self.last_lines(
            2, sys.executable, "tests/process/run", "-d", self.dir.name, BINARY, "test_it.test_b", "test_broken."
        )
        self.assertRegex(lines[0], r"FAILED test_broken.\(import\), again: .* test_broken$")
        self.assertEqual(lines[1], "1 passed, 1 failed")

    def test_checks_fail_if_they_have_nothing_to_check(self):
        self.write("test_it.py", FILE)
        self.write("verdicts.txt", "")
        empty = self.enterContext(tempfile.TemporaryDirectory())
        runner = (sys.executable, "tests/process/run", "-d")
        for says, *command in (
            ("no test has test_z", *runner, self.dir.name, BINARY, "test_b", "test_z"),
            ("there is no test", *runner, empty, BINARY),
            ("0 passed", "scripts/run-tests"),
            ("0 passed", "tests/fuzz/run", "--replay", empty),
            ("missing or empty", "scripts/check-histories", "/bin/true", empty),
            ("missing or empty", "scripts/check-histories", "/bin/true", self.dir.name),
            ("no such tool", "scripts/analyze", empty, "tidi"),
            ("no mutant has", "scripts/mutants", "--list", "", "nothing-like-it"),
            ("cannot be read", "scripts/lint/purity", empty),
            ("there is no", "scripts/lint/citations", "nothing-like-it"),
        ):
            with self.subTest(command):
                p = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=300)
                self.assertEqual(p.returncode, 1, p)
                self.assertIn(says, p.stdout + p.stderr)

    def test_of_a_test_without_an_end(self):
        """The runner shows where the test waits, and also ends a cleanup that hangs."""
        self.write("test_it.py", HANGING_FILE)
        lines = self.last_lines(
            100, "env", "PATIENCE=0.0001", sys.executable, "tests/process/run", "-d", self.dir.name, BINARY
        )
        self.assertRegex("\n".join(lines), "(?s)in test_hangs.*did not end within 0.72 s")
        self.assertRegex(lines[-2], "FAILED test_it.test_hangs, again: ")

    def test_of_programs(self):
        fails = self.write(
            "fails",
            "#!/bin/sh\necho 'ok      test_a\nfailed  test_b\n"
            "  repeat it: SEED=7 ./fails test_b\n1 passed, 1 failed'\nexit 1\n",
        )
        crashes = self.write("crashes", "#!/bin/sh\nexit 3\n")
        passes = self.write("passes", '#!/bin/sh\necho "$# passed, 0 failed, 1 skipped"\n')
        lines = self.last_lines(3, "scripts/run-tests", fails, crashes, passes + " test_c test_d")
        self.assertEqual(
            sorted(lines[:2]),
            ["FAILED %s, again: %s" % (crashes, crashes), "FAILED test_b, again: SEED=7 ./fails test_b"],
        )
        self.assertEqual(lines[2], "3 passed, 2 failed, 1 skipped")

    def test_of_a_program_without_an_end(self):
        """The time limit is named, because the test that it interrupted may pass alone."""
        ended = self.write("ended", "#!/bin/sh\necho 'failed  test_b\n  repeat it: ./ended test_b'\nexit 124\n")
        self.assertEqual(
            self.last_lines(3, "scripts/run-tests", ended),
            [
                "FAILED %s did not end within 600 s, again: %s" % (ended, ended),
                "FAILED test_b, again: ./ended test_b",
                "0 passed, 1 failed",
            ],
        )

    def test_help_and_mistakes(self):
        for words, status, text in (
            (["--help"], 0, "scripts/test WORD..."),
            (["--all"], 2, "no option --all"),
            (["wal", "nothing-like-it"], 2, "is named nothing-like-it"),
        ):
            p = subprocess.run(["scripts/test", *words], cwd=ROOT, capture_output=True, text=True, timeout=300)
            self.assertEqual(p.returncode, status, p)
            self.assertIn(text, p.stdout + p.stderr)


STAGES = """
# A comment.
build  | gate    | build   | a | echo built >order
nodes  | gate    | nodes   | b | echo "nodes $TEST_PORTS" >>order | echo prepared >>order
counts | gate    | compute |   | cat output; exit $(cat status)
sum    | gate    | compute |   | cat compiled >>order | echo summed >compiled
waits  | nightly | idle    |   | echo waited >>order
long   | release | alone   | c | echo "long $SEED" >>order
"""


class Ci(unittest.TestCase):
    """.ci/run with a table of stages that only print."""

    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ".ci", "scripts":
            (self.dir / folder).mkdir()
        shutil.copy(os.path.join(ROOT, ".ci", "run"), self.dir / ".ci")
        (self.dir / ".ci/stages").write_text(STAGES)
        (self.dir / ".ci/skips").write_text("# The reason.\ncounts: no moon\nlong: no sun\n")
        (self.dir / "scripts/tools").write_text('#!/bin/sh\necho "$@" >>tools\n')
        (self.dir / "scripts/tools").chmod(0o755)

    def ci(self, *words, output="", status=0, **env):
        (self.dir / "output").write_text(output)
        (self.dir / "status").write_text(str(status))
        return subprocess.run(
            [".ci/run", *words],
            cwd=self.dir,
            capture_output=True,
            text=True,
            env={"PATH": os.environ["PATH"], "HOME": self.dir, **env},
            timeout=300,
        )

    def lines_of(self, name):
        return (self.dir / name).read_text().splitlines()

    def test_gate_installs_and_prepares_first(self):
        self.assertIn("SEED=1;", self.ci(SEED="7").stdout)
        self.assertEqual(self.lines_of("tools"), ["a", "a b"])
        self.assertRegex(" ".join(self.lines_of("order")), r"^built prepared nodes \d+-\d+ summed$")

    def test_all_prints_a_fresh_seed(self):
        seeds = [re.match(r"SEED=(\d+)", self.ci("all").stdout)[1] for _ in range(3)]
        self.assertGreater(len(set(seeds)), 1)
        self.assertEqual(self.lines_of("order")[-1], "long " + seeds[-1])
        self.assertIn("waited", self.lines_of("order"))

    def stages_of(self, p):
        return p.stdout.splitlines()[0].partition("stages: ")[2]

    def test_stages_of_each_run(self):
        for words, stages in (
            ([], "build nodes counts sum"),
            (["nightly"], "build nodes counts sum waits"),
            (["release"], "build long"),
            (["all"], "build nodes counts sum waits long"),
        ):
            self.assertEqual(self.stages_of(self.ci(*words)), stages)

    def test_each_real_stage_has_a_run_and_a_kind(self):
        """A stage with a misspelt word would never run, and one without a command would
        always pass."""
        for line in pathlib.Path(ROOT, ".ci/stages").read_text().splitlines():
            self.assertRegex(
                line,
                r"^$|^#|^[\w-]+ +\| (gate|nightly|release) +"
                r"\| (build|nodes|compute|idle|alone) +\|[^|]*\| [^ |]",
            )

    def test_each_real_stage_says_what_it_checks(self):
        """The table is the only list of all checks."""
        lines = pathlib.Path(ROOT, ".ci/stages").read_text().splitlines()
        self.assertEqual(
            [row for above, row in zip(lines, lines[1:]) if re.match(r"\w", row) and not above.startswith("# ")], []
        )

    def test_continued_run_repeats_only_what_failed(self):
        totals = self.ci("nightly").stdout.splitlines()[-1]
        self.assertIn(".ci/run --continue nightly", self.ci("nightly", status=1, SEED="7").stdout)
        self.ci("counts")  # trying a single stage leaves the record of the run alone
        for status in 1, 0:
            p = self.ci("--continue", "nightly", status=status)
            self.assertEqual(p.stdout.splitlines()[0], "SEED=7; stages: build counts")
            self.assertEqual(p.returncode, status)
            self.assertEqual(self.lines_of("order"), ["built"])
        self.assertEqual(p.stdout.splitlines()[-1], totals)

    def test_continued_run_after_a_failed_build_or_preparation(self):
        for command, stages in (("echo built", "build nodes counts sum"), ("echo prepared", "build nodes")):
            (self.dir / ".ci/stages").write_text(STAGES.replace(command, "false"))
            self.assertEqual(self.ci().returncode, 1)
            (self.dir / ".ci/stages").write_text(STAGES)
            p = self.ci("--continue")
            self.assertEqual((p.returncode, self.stages_of(p)), (0, stages))

    def test_nothing_to_continue(self):
        self.ci("long")
        for word, says in ("release", "no run to continue"), ("long", "Only a whole run"):
            p = self.ci("--continue", word)
            self.assertEqual(p.returncode, 2)
            self.assertIn(says, p.stderr)

    def test_one_stage(self):
        self.ci("long", SEED="7")
        self.assertEqual(self.lines_of("order"), ["built", "long 7"])
        p = self.ci("lnog")
        self.assertEqual(p.returncode, 2)
        self.assertIn('no stage "lnog", but: build nodes counts sum waits long', p.stderr)

    def test_verdicts(self):
        """The two installations and the build count as three tests."""
        for output, status, last in (
            ("", 0, "4 passed, 0 failed"),
            ("", 1, "3 passed, 1 failed"),
            ("5 passed, 0 failed\n", 1, "8 passed, 1 failed"),
            ("5 passed, 2 failed\n", 0, "8 passed, 2 failed"),
            ("0 passed, 0 failed\n", 0, "3 passed, 1 failed"),
            ("5 passed, 0 failed\n3 passed, 0 failed\n", 0, "11 passed, 0 failed"),
            ("  5 passed, 0 failed\n  3 passed, 0 failed\n8 passed, 0 failed\n", 0, "11 passed, 0 failed"),
            ("5 passed, 2 failed\n3 passed, 0 failed\n", 0, "11 passed, 2 failed"),
            ("5 passed, 0 failed\n0 passed, 0 failed\n", 0, "8 passed, 1 failed"),
            ("t skipped: no moon\n5 passed, 0 failed, 1 skipped\n", 0, "8 passed, 0 failed, 1 skipped"),
            ("t skipped: no sun\n5 passed, 0 failed, 1 skipped\n", 0, "8 passed, 1 failed, 1 skipped"),
            ("systems: skipped, it is missing\n", 0, "4 passed, 1 failed, 1 skipped"),
            ("redis is left out: it is missing\n", 0, "4 passed, 1 failed, 1 skipped"),
            ("killed: an entry is left out, and lost\n", 0, "4 passed, 0 failed"),
            ("5 passed, 0 failed, 1 skipped\n", 0, "8 passed, 1 failed"),
        ):
            with self.subTest(output=output, status=status):
                p = self.ci("counts", output=output, status=status)
                self.assertEqual(p.stdout.splitlines()[-1], last)
                self.assertEqual(p.returncode, int(", 0 failed" not in last))
                self.assertEqual("again: SEED=1 .ci/run counts" in p.stdout, p.returncode == 1)

    def test_nothing_runs_without_its_tools(self):
        (self.dir / "scripts/tools").write_text("#!/bin/sh\nexit 1\n")
        p = self.ci()
        self.assertEqual((p.returncode, p.stdout.splitlines()[-1]), (1, "0 passed, 1 failed"))
        self.assertFalse((self.dir / "order").exists())


if __name__ == "__main__":
    unittest.main()
