"""Tests never wait for a fixed time. They call wait_for with a condition and a generous time limit."""

import itertools
import time

from tests.lib.python.settings import PATIENCE


def wait_for(condition, what, end=60):
    """Call `condition` until it returns a true value, and return this value."""
    deadline = time.monotonic() + end * PATIENCE
    pause = 0.01
    while True:
        result = condition()
        if result:
            return result
        if time.monotonic() > deadline:
            raise AssertionError("waited %g s for: %s" % (end * PATIENCE, what))
        time.sleep(pause)
        pause = min(pause * 1.3, 0.2)


def rounds(seconds, at_least=1):
    """Yield 0, 1, 2 and so on, until `seconds` have passed. A search must try something even on
    a slow machine, so it gets `at_least` rounds in any case."""
    deadline = time.monotonic() + seconds
    for number in itertools.count():
        if number >= at_least and time.monotonic() >= deadline:
            return
        yield number
