"""Let the disk of a node fail or hang."""

import os
import unittest

from tests.faults.torture.nodes import Control
from tests.lib.python.compiling import preloaded_library, preloading


def prepare():
    """Build the library that injects faults, and return its path."""
    return preloaded_library("tests/faults/torture/shim.c")


class WithShim(unittest.TestCase):
    """Nodes with the library of tests/faults/torture, which replaces system calls to inject
    faults."""

    def env(self, c, name="control"):
        self.disk = Control(os.path.join(c.dir, name))
        return preloading(prepare(), {"TORTURE_CONTROL": self.disk.path})
