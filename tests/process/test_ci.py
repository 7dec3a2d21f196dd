"""The programs that run tests must notice each failure, and say how to repeat it: pytest with our
conftest.py, scripts/run-tests, and .ci/run."""

import itertools
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.python.settings import ROOT

FILE = """import os, pathlib, unittest, pytest
class A(unittest.TestCase):
    def test_fails_twice(self):
        for n in 1, 2:
            with self.subTest(n): self.fail()
    def test_passes(self): pass
    def test_has_a_report(self): pathlib.Path("reports/address.7").write_text("heap-use-after-free")
    @pytest.mark.needs("nothing-like-it")
    def test_lacks_a_program(self): pass
"""


class Pytest(unittest.TestCase):
    """pytest in a copy of its settings, with FILE as the only test."""

    def pytest(self, words):
        copy = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for file in "pyproject.toml", "tests/__init__.py", "tests/conftest.py":
            (copy / file).parent.mkdir(parents=True, exist_ok=True)
            shutil.copy(os.path.join(ROOT, file), copy / file)
        shutil.copytree(os.path.join(ROOT, "tests/lib/python"), copy / "tests/lib/python")
        (copy / "tests/test_it.py").write_text(FILE)
        (copy / "reports").mkdir()
        (copy / "program").touch(0o755)
        env = {"PATH": os.environ["PATH"], "SEED": "7", "TEST_BINARY": "program"}
        command = ["pytest", "tests/test_it.py", "-k", words]
        p = subprocess.run(command, cwd=copy, env=env, capture_output=True, text=True, timeout=300)
        self.assertEqual(p.returncode, 1, p)
        return p.stdout.splitlines()

    def test_last_lines_have_the_command_and_the_totals(self):
        self.assertEqual(
            self.pytest("not report")[-2:],
            [
                "FAILED, again: SEED=7 TEST_BINARY=program scripts/test tests/test_it.py::A::test_fails_twice",
                "1 passed, 1 failed, 1 skipped",
            ],
        )

    def test_report_of_a_sanitizer_fails_although_all_tests_pass(self):
        self.assertEqual(
            self.pytest("report")[-3:],
            ["heap-use-after-free", "FAILED by a sanitizer: reports/address.7", "1 passed, 1 failed"],
        )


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

    def test_checks_fail_if_they_have_nothing_to_check(self):
        self.write("verdicts.txt", "")
        empty = self.enterContext(tempfile.TemporaryDirectory())
        for says, *command in (
            ("0 passed", "scripts/run-tests"),
            ("0 passed", "tests/fuzz/run", "--replay", empty),
            ("missing or empty", "scripts/check-histories", "/bin/true", empty),
            ("missing or empty", "scripts/check-histories", "/bin/true", self.dir.name),
            ("there is no file", "scripts/analyze", "nothing-like-it.c"),
            ("no mutant has", "scripts/mutants", "--list", "", "nothing-like-it"),
            ("cannot be read", "scripts/lint/purity", empty),
            ("there is no", "scripts/lint/citations", "nothing-like-it"),
        ):
            with self.subTest(command):
                p = subprocess.run(command, cwd=ROOT, capture_output=True, text=True, timeout=300)
                self.assertEqual(p.returncode, 1, p)
                self.assertIn(says, p.stdout + p.stderr)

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


STAGES = """
stage gate | 12 min | a
# A comment.
first  | 1 | echo "first | one" | cat >>order
left   | 2 | echo "$TEST_PORTS" >left; until [ -s right ]; do sleep 0.01; done
right  | 2 | echo "$TEST_PORTS" >right; until [ -s left ]; do sleep 0.01; done
last   | 1 | test -s left -a -s right && echo last >>order

stage long | 7 min | b c
search | 1 | echo "$SEED $(secs 30)" >>order
counts | 1 | cat output; exit $(cat status)
"""


class Ci(unittest.TestCase):
    """.ci/run with a table of stages that only print."""

    def setUp(self):
        self.dir = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for folder in ".ci", "scripts":
            (self.dir / folder).mkdir()
        shutil.copy(os.path.join(ROOT, ".ci", "run"), self.dir / ".ci")
        (self.dir / ".ci/stages").write_text(STAGES)
        (self.dir / "Makefile").write_text("all lib tests tools integration:\n\t@touch built\n.PHONY: tools\n")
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

    def test_gate_has_a_fixed_seed_and_runs_neighbours_side_by_side(self):
        said = self.ci(SEED="7").stdout
        self.assertIn("SEED=1; stages: gate\n", said)
        self.assertRegex(said, r"stage gate: 0 min \d+ s, of a budget of 12 min")
        self.assertEqual(self.lines_of("tools"), ["clang", "test a"])
        self.assertEqual(self.lines_of("order"), ["first | one", "last"])
        self.assertCountEqual(self.lines_of("left") + self.lines_of("right"), ["13000-22000", "22000-31000"])

    def test_all_prints_a_fresh_seed(self):
        seeds = [re.match(r"SEED=(\d+); stages: gate long\n", self.ci("all").stdout)[1] for _ in range(3)]
        self.assertGreater(len(set(seeds)), 1)
        self.assertEqual(self.lines_of("order")[-1], seeds[-1] + " 30")

    def test_one_step_with_more_effort(self):
        self.ci("long/search", SEED="7", EFFORT="10")
        self.assertEqual(self.lines_of("order"), ["7 300"])
        self.assertEqual(self.lines_of("tools"), ["clang", "test b c"])

    def test_unknown_stage(self):
        p = self.ci("lnog")
        self.assertEqual(p.returncode, 2)
        self.assertIn('no stage "lnog", but: gate long', p.stderr)

    def test_each_real_step_has_a_command_and_says_what_it_checks(self):
        """A step without a command would always pass, and the table is the only list of all checks."""
        lines = pathlib.Path(ROOT, ".ci/stages").read_text().splitlines()
        for above, line in itertools.pairwise(lines):
            if line.startswith("stage "):
                self.assertRegex(line, r"^stage \w+ \| \d+ min \|")
            elif line and not line.startswith("#"):
                self.assertRegex(line, r"^[\w-]+ +\| \d \| [^ |]")
                self.assertRegex(above, "^# ", line)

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
            ("t skipped: no sun\n5 passed, 0 failed\n", 0, "8 passed, 1 failed"),
            ("systems: skipped, it is missing\n", 0, "4 passed, 1 failed"),
            ("redis is left out: it is missing\n", 0, "4 passed, 1 failed"),
            ("killed: an entry is left out, and lost\n", 0, "4 passed, 0 failed"),
            ("5 passed, 0 failed, 1 skipped\n", 0, "8 passed, 1 failed"),
        ):
            with self.subTest(output=output, status=status):
                p = self.ci("long/counts", output=output, status=status, SEED="7")
                self.assertEqual(p.stdout.splitlines()[-1], last)
                self.assertEqual(p.returncode, int(", 0 failed" not in last))
                self.assertEqual("again: SEED=7 .ci/run long/counts" in p.stdout, p.returncode == 1)

    def test_nothing_runs_without_its_tools(self):
        (self.dir / "scripts/tools").write_text("#!/bin/sh\nexit 1\n")
        p = self.ci()
        self.assertEqual((p.returncode, p.stdout.splitlines()[-1]), (1, "0 passed, 1 failed"))
        self.assertFalse((self.dir / "built").exists())
