"""Run the tests of the API server's storage layer on a node. node_test.go describes them."""

import os
import unittest

from tests.lib.python import golang
from tests.lib.python.commands import command
from tests.lib.python.settings import BINARY


def prepare():
    return golang.program(".", os.path.dirname(__file__), tests=True)


class Storage(unittest.TestCase):
    def test_store_and_watch_cache(self):
        printed = command(program=prepare(), env={"TEST_BINARY": BINARY}, end=900)
        self.assertEqual(printed, "PASS\n")
