"""A leader whose processor is throttled hands over after a minute, unless an operator has chosen it or turned that
off. This takes two minutes, so tests/unit/node/test_leader_placement.c has the rules, and this file checks the measurements."""

import contextlib
import time
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command
from tests.lib.python.waiting import wait_for


class Throttled(unittest.TestCase):
    def test_throttled_leader_hands_over(self):
        with Cluster(3) as free, Cluster(3) as chosen, Cluster(3, {"auto_move_leader=false": True}) as off:
            clusters = (free, chosen, off)
            target = chosen.others(chosen.wait_leader())[0]
            command("move-leader", "127.0.0.1:%d" % target.port, target.id)
            wait_for(lambda: chosen.leader() is target, "the chosen member to lead")
            leaders = [c.wait_leader() for c in clusters]

            def throttle():
                """Stop the leaders for most of the time, and write in between."""
                with contextlib.ExitStack() as stack:
                    for node in leaders:
                        stack.callback(node.resume)
                        node.pause()
                    time.sleep(0.4)
                for node in leaders:
                    self.assertEqual(node.put("/a", "1").status, 204)

            def throttle_until(condition, what):
                wait_for(lambda: throttle() or condition(), what, end=300)

            throttle_until(lambda: leaders[0].said("ms for its processor"), "the handover")
            throttle_until(lambda: leaders[1].said("move-leader prevents a handover"), "the refusal")
            end = time.monotonic() + 15
            throttle_until(lambda: time.monotonic() > end, "three more periods")
            self.assertIsNot(free.wait_leader(), leaders[0])
            self.assertIs(chosen.wait_leader(), leaders[1])
            self.assertIs(off.wait_leader(), leaders[2])
            self.assertFalse(leaders[2].said("would commit"))
