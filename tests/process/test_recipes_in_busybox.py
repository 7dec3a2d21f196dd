"""Run the recipes in the shell of BusyBox, with its sed, od and other commands, as on
Alpine and OpenWrt."""

import shutil
import unittest

import test_recipes_in_bash


@unittest.skipUnless(shutil.which("busybox"), "no busybox")
class Recipes(test_recipes_in_bash.Recipes):
    shell = ["busybox", "sh"]
    has_applets = True


@unittest.skipUnless(shutil.which("busybox"), "no busybox")
class Logins(test_recipes_in_bash.Logins):
    shell = ["busybox", "sh"]
    has_applets = True
