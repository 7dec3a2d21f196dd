"""A refusal says what to do now. It does not send its reader to the changelog."""

import pathlib
import re
import unittest

from tests.lib.python.settings import ROOT
from tests.process import printed

PRODUCT = ("src", "wal", "snap", "transport", "httpapi", "proto", "deploy", "debian/raftexample.*", "docs/recipes.sh")


def files_of_product():
    tops = (top for pattern in PRODUCT for top in pathlib.Path(ROOT).glob(pattern))
    return [path for top in tops for path in (top, *top.rglob("*")) if path.is_file()]


class Steps(unittest.TestCase):
    def test_no_message_names_the_changelog(self):
        files = files_of_product()
        self.assertIn(pathlib.Path(ROOT, "debian/raftexample.preinst"), files)
        self.assertEqual([path for path in files if re.search(rb"CHANGELOG|coming from \d", path.read_bytes())], [])

    def test_no_two_steps_have_the_same_link(self):
        headings = re.findall(r"(?m)^#### (.*)", printed.page("CHANGELOG.md").lower())
        self.assertCountEqual(headings, set(headings))
