"""Run the tests of test_recipes_under_faults.py in the shell of BusyBox, with its ps,
awk and other commands."""

import shutil
import unittest

import test_recipes_under_faults


@unittest.skipUnless(shutil.which("busybox"), "no busybox")
class Faults(test_recipes_under_faults.Faults):
    shell = ["busybox", "sh"]

    def setUp(self):
        super().setUp()
        self.use_applets()
