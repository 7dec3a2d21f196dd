"""Each step that a message names is a heading of the changelog (src/base/upgrade_step.h)."""

import pathlib
import re
import unittest

import printed
from cluster import ROOT


def headings():
    """Return the headings of the steps, as links spell them."""
    return [heading.lower().replace(" ", "-") for heading in re.findall(r"^#### (.*)", printed.page("CHANGELOG.md"), re.M)]


def found_in(folders, pattern):
    paths = (path for folder in folders for path in pathlib.Path(ROOT, folder).rglob("*") if path.is_file())
    return {found.decode() for path in paths for found in re.findall(pattern, path.read_bytes())}


class Steps(unittest.TestCase):
    def test_program_and_changelog_have_the_same_steps(self):
        named = found_in(["src"], rb'UPGRADE_STEP\("(.*?)"\)') | found_in(["debian", "docs"], rb"0\.8\? See CHANGELOG\.md#([\w-]+)")
        self.assertCountEqual(named, headings())

    def test_package_and_chart_name_existing_steps(self):
        for folder in "debian", "deploy":
            named = found_in([folder], rb"CHANGELOG\.md#([\w-]+)")
            self.assertIn("protect-open-ports", named)
            self.assertLessEqual(named, set(headings()))


if __name__ == "__main__":
    unittest.main()
