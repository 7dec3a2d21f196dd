"""Run the tests of test_recipes_under_faults.py in bash."""

import test_recipes_under_faults


class Faults(test_recipes_under_faults.Faults):
    shell = ["bash"]
