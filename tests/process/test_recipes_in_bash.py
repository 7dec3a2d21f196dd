"""Run those recipes in bash that depend on the shell."""

import pytest

from tests.process import test_recipes

pytestmark = pytest.mark.slow


class Recipes(test_recipes.Recipes):
    shell = ["bash"]
    test_counter_while_nodes_die = test_configuration_with_several_writers = None


class Logins(test_recipes.Logins):
    shell = ["bash"]
