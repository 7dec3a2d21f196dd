"""Run the recipes in the shell of BusyBox, with its sed, od and other commands, as on
Alpine and OpenWrt."""

import pytest

from tests.process import test_recipes_in_bash

pytestmark = pytest.mark.slow


@pytest.mark.needs("busybox")
class Recipes(test_recipes_in_bash.Recipes):
    shell = ["busybox", "sh"]
    has_applets = True


@pytest.mark.needs("busybox")
class Logins(test_recipes_in_bash.Logins):
    shell = ["busybox", "sh"]
    has_applets = True
