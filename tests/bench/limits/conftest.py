"""With --draw-for, run only as many of these tests as fit into a time (draw.py)."""

import time

import pytest

from tests.bench import draw


class Lottery:
    def __init__(self, seconds):
        self.seconds = seconds
        self.deadline = None
        self.n_tests = self.n_drawn = 0

    @pytest.hookimpl(trylast=True)
    def pytest_collection_modifyitems(self, items):
        items[:] = draw.shuffled(items)
        self.n_tests = len(items)

    @pytest.hookimpl(tryfirst=True)
    def pytest_runtest_protocol(self):
        """If we return True, pytest takes the test as done, and neither runs nor counts it."""
        self.deadline = self.deadline or time.monotonic() + self.seconds
        if self.n_drawn > 0 and time.monotonic() >= self.deadline:
            return True
        self.n_drawn += 1
        return None

    def pytest_terminal_summary(self, terminalreporter):
        terminalreporter.write_line(draw.describe(self.n_drawn, self.n_tests))


def pytest_addoption(parser):
    parser.addoption("--draw-for", type=int, metavar="SECONDS", help="with -n 0: draw tests by SEED for this time")


def pytest_configure(config):
    if seconds := config.getoption("draw_for", None):
        config.pluginmanager.register(Lottery(seconds))
