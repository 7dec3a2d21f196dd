"""Run the program of this folder, which README.md describes, and its own tests."""

import os
import unittest

from tests.lib.python import golang, ports
from tests.lib.python.commands import command
from tests.lib.python.settings import BINARY, SEED, time_for

HERE = os.path.dirname(__file__)
N_PORTS = 9


def prepare():
    golang.program(".", HERE)
    golang.program(".", HERE, tests=True)


def first_of_free_ports():
    while True:
        first = ports.free_port()
        if first + N_PORTS <= ports.END_PORT and all(map(ports.is_free, range(first, first + N_PORTS))):
            return first


class Robustness(unittest.TestCase):
    def test_its_own_checks(self):
        self.assertEqual(command(program=golang.program(".", HERE, tests=True)).splitlines()[-1], "PASS")

    def test_histories_follow_the_model(self):
        flags = [f"-seconds={time_for(40)}", f"-seed={SEED}", f"-port={first_of_free_ports()}"]
        print(command(*flags, BINARY, program=golang.program(".", HERE), end=time_for(600)))
