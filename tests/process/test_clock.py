"""The clock that tests move (tests/lib/python/clock.py) must not run away from a command."""

import subprocess
import time
import unittest

from tests.lib.python.clock import SPEED_WITH_COMMAND, TimedCluster, is_command_running
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import start_command
from tests.lib.python.waiting import wait_for


class Hurried(unittest.TestCase):
    def test_clock_slows_down_for_a_command_in_a_shell(self):
        """No node holds this clock up. The command waits for its input."""
        clock = self.enterContext(TimedCluster(0, start=False))
        clock.clock_env()
        with start_command("export", "-", before=["sh", "-c", '"$@"; exit', "sh"], stdin=subprocess.PIPE):
            wait_for(lambda: is_command_running([]), "the command")
            began, began_on_clock = time.time(), clock.now()
            clock.hurry_until(lambda: clock.now() > began_on_clock + 2, "two seconds")
            self.assertLessEqual(clock.now() - began_on_clock, SPEED_WITH_COMMAND * (time.time() - began))
        self.assertFalse(is_command_running([]))

    def test_node_of_another_cluster_is_no_command(self):
        with Cluster(1):
            self.assertFalse(is_command_running([]))
