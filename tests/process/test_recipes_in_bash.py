"""Run those recipes in bash that depend on the shell."""

import test_recipes


class Recipes(test_recipes.Recipes):
    shell = ["bash"]
    test_counter_while_nodes_die = test_ctrl_c_in_a_terminal = None
    test_configuration_with_several_writers = test_a_leader_without_its_seat_stops = None
