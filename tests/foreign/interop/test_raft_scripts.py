"""The raft core passes the scripts with which etcd-io/raft tests its own."""

import os
import unittest

from tests.lib.python import golang
from tests.lib.python.commands import command
from tests.lib.python.settings import BINARY

DATADRIVEN = os.path.join(os.path.dirname(BINARY), "tests", "datadriven")
FOLDERS = ("testdata", "quorum/testdata", "confchange/testdata")


def prepare():
    return golang.sources_of("go.etcd.io/raft/v3")


class RaftScripts(unittest.TestCase):
    def test_all_scripts(self):
        raft = prepare()
        printed = command(*(os.path.join(raft, folder) for folder in FOLDERS), program=DATADRIVEN)
        self.assertEqual(printed.splitlines()[-1], "41 passed, 0 failed")
