"""Each step that a message names is a heading of the changelog (src/base/upgrade_step.h)."""

import pathlib
import re
import unittest

from tests.lib.python.settings import ROOT
from tests.process import printed

# No message names these steps any more, because a later release has removed their feature.
OUTDATED = {("0.8", "check-token-prefixes")}


def steps():
    """Return each step as the release that users come from, and its heading as links spell it."""
    entries = re.findall(r"(?ms)^## 0\.(\d+)(.*?)(?=^## |\Z)", printed.page("CHANGELOG.md"))
    return [
        ("0.%d" % (int(minor) - 1), heading.lower().replace(" ", "-"))
        for minor, entry in entries
        for heading in re.findall(r"(?m)^#### (.*)", entry)
    ]


def found_in(folders, pattern):
    paths = (path for folder in folders for path in pathlib.Path(ROOT, folder).rglob("*") if path.is_file())
    return {found for path in paths for found in re.findall(pattern, path.read_text("latin-1"))}


class Steps(unittest.TestCase):
    def test_program_and_changelog_have_the_same_steps(self):
        in_program = found_in(["src"], r'UPGRADE_STEP\("(.*?)", "(.*?)"\)')
        elsewhere = found_in(["debian", "docs"], r"(0\.\d+)\? See CHANGELOG\.md#([\w-]+)")
        self.assertCountEqual([*in_program | elsewhere, *OUTDATED], steps())

    def test_no_two_steps_have_the_same_link(self):
        anchors = [anchor for _, anchor in steps()]
        self.assertCountEqual(anchors, set(anchors))

    def test_package_and_chart_name_existing_steps(self):
        for folder in "debian", "deploy":
            named = found_in([folder], r"CHANGELOG\.md#([\w-]+)")
            self.assertIn("protect-open-ports", named)
            self.assertLessEqual(named, {anchor for _, anchor in steps()})
