"""Fit pytest to tests with real processes. Its settings and our marks are in pyproject.toml.

Files of tests run in several workers, which are processes. We give each worker its own ports,
let all compiling end before the first node starts, and keep the logs of a test that fails.
"""

import contextlib
import io
import os
import pathlib
import re
import shlex
import shutil
import sys
import tempfile
import unittest

import pytest

from tests.lib.python import logs
from tests.lib.python.logs import keep_logs
from tests.lib.python.ports import forget_ports, take_share_of_ports
from tests.lib.python.settings import BINARY, PATIENCE, SEED, time_for

# A test that takes longer hangs. The folders beside tests/process have long runs.
LIMIT_S = 600 * PATIENCE
LONG_LIMIT_S = time_for(1800) * PATIENCE

# A program with sanitizers writes its reports here; see tests/process/sanitizer_options.c.
REPORTS = pathlib.Path(BINARY).with_name("reports")


def place_of(config):
    """Return the number of this worker, and how many there are. Without workers, it is 0 of 1."""
    worker = getattr(config, "workerinput", None)
    return (int(worker["workerid"].removeprefix("gw")), worker["workercount"]) if worker else (0, 1)


def is_main_process(config):
    return not hasattr(config, "workerinput")


# --- before the tests ------------------------------------------------------------


def pytest_xdist_auto_num_workers(config):
    """Tests mostly wait, so we use more workers than processors. One file needs none."""
    files = {argument.partition("::")[0] for argument in config.args}
    return 0 if len(files) == 1 and files.pop().endswith(".py") else 3 * os.process_cpu_count()


def keep_data_in_memory():
    """On a busy disk, a sync can take so long that a node refuses requests. So we keep the
    directories of the nodes in memory, if there is plenty."""
    place = "/dev/shm"
    if (
        "TMPDIR" not in os.environ
        and os.path.isdir(place)
        and not os.statvfs(place).f_flag & os.ST_NOEXEC
        and shutil.disk_usage(place).free >= 8 << 30
    ):
        tempfile.tempdir = place


def pytest_configure(config):
    if not os.access(BINARY, os.X_OK):
        raise pytest.UsageError(f"there is no program {BINARY}: run make first")
    # Some tests run make, which must not inherit the jobs of a calling one.
    os.environ.pop("MAKEFLAGS", None)
    keep_data_in_memory()
    place, n_places = place_of(config)
    # The successor of a worker that has crashed has a higher number.
    take_share_of_ports(place % n_places, n_places)
    if is_main_process(config) and REPORTS.is_dir():
        for report in REPORTS.iterdir():
            report.unlink()


def pytest_report_header():
    return f"SEED={SEED} TEST_BINARY={os.path.relpath(BINARY)}"


def pytest_collection_modifyitems(items):
    for item in items:
        is_long = not item.nodeid.startswith("tests/process/")
        item.add_marker(pytest.mark.timeout(LONG_LIMIT_S if is_long else LIMIT_S))
        for mark in item.iter_markers("needs"):
            if missing := [program for program in mark.args if shutil.which(program) is None]:
                item.add_marker(pytest.mark.skip(f"there is no {missing[0]}; see scripts/tools"))


@pytest.hookimpl(tryfirst=True)
def pytest_collection_finish(session):
    """A compiler would slow down the nodes of other tests. So a module that compiles or installs
    something does that in a function prepare(). We call those of the chosen files, and of the
    harness that they have imported. No test starts before each worker has ended this hook."""
    if place_of(session.config)[0] != 0:
        return
    chosen = {item.module for item in session.items}
    for name, module in list(sys.modules.items()):
        is_harness = name.startswith("tests.") and ".test_" not in name
        if (is_harness or module in chosen) and hasattr(module, "prepare"):
            # If a program is missing, the tests will notice that too, and skip themselves.
            with contextlib.suppress(unittest.SkipTest):
                module.prepare()


# --- each test -------------------------------------------------------------------


@pytest.fixture(autouse=True, scope="module")
def fresh_ports():
    """The nodes of the file before have ended for good."""
    forget_ports()


@pytest.hookimpl(tryfirst=True)
def pytest_runtest_setup(item):
    logs.current_test = f"{item.path.stem}.{item.name}"


@pytest.hookimpl(wrapper=True)
def pytest_runtest_makereport():
    report = yield
    if report.failed:
        with contextlib.redirect_stdout(io.StringIO()) as text:
            keep_logs()
        report.sections.append(("logs", text.getvalue()))
    return report


# --- the result ------------------------------------------------------------------


def reports_of_sanitizers():
    """In some virtual machines, LeakSanitizer warns that it may hang, and then works. That is no
    finding, but everything else is."""
    warning = re.compile(r"==\d+==(WARNING: ptrace appears to be blocked .*|Child exited with signal \d+\.)\n")
    return [report for report in sorted(REPORTS.glob("*")) if warning.sub("", report.read_text(errors="replace"))]


def pytest_sessionfinish(session):
    """A report of a sanitizer fails the run, even if the test expected its command to fail."""
    if is_main_process(session.config) and reports_of_sanitizers():
        session.exitstatus = pytest.ExitCode.TESTS_FAILED


def command_for(test):
    settings = {"SEED": str(SEED), "TEST_BINARY": os.path.relpath(BINARY)}
    words = [f"{name}={shlex.quote(value)}" for name, value in settings.items() if name in os.environ]
    return " ".join([*words, "scripts/test", shlex.quote(test)])


def pytest_unconfigure(config):
    """End as scripts/run-tests does: with the command for each failure, and with the totals."""
    reporter = config.pluginmanager.get_plugin("terminalreporter")
    if reporter is None or not is_main_process(config) or config.option.collectonly or config.option.help:
        return

    def tests(*outcomes):
        return {report.nodeid for outcome in outcomes for report in reporter.stats.get(outcome, [])}

    failed, skipped = tests("failed", "error"), tests("skipped")
    reports = reports_of_sanitizers()
    for report in reports:
        print(report.read_text(errors="replace"))
    for report in reports:
        print(f"FAILED by a sanitizer: {os.path.relpath(report)}")
    for test in sorted(failed):
        print(f"FAILED, again: {command_for(test)}")
    totals = f"{len(tests('passed') - failed)} passed, {len(failed) + len(reports)} failed"
    print(totals + (f", {len(skipped)} skipped" if skipped else ""))
