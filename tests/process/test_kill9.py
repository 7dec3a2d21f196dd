"""kill -9 under load: no write with response 204 may be lost.

KILL9_CYCLES is the number of rounds (default: 5). Each kills one node, or sometimes all.
"""

import os
import random
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.settings import SEED
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer

CYCLES = int(os.environ.get("KILL9_CYCLES", "5"))


class Kill9(unittest.TestCase):
    def test_no_acknowledged_write_is_lost(self):
        rng = random.Random(SEED)
        with Cluster(3, {"snapshot_count": 500, "snapshot_catchup_entries": 100}) as c:
            writers = [Writer(c, "w%d" % i) for i in range(3)]
            for w in writers:
                w.start()

            def acked():
                return sum(len(w.acked) for w in writers)

            def progress(n):
                goal = acked() + n
                wait_for(lambda: acked() >= goal, "%d more writes" % n, 120)

            for _cycle in range(CYCLES):
                progress(30)
                if rng.randrange(5) == 0:
                    victims = list(c.nodes)
                elif rng.randrange(2) == 0:
                    victims = [c.leader() or c.nodes[0]]
                else:
                    victims = [rng.choice(c.nodes)]
                for node in victims:
                    node.kill()
                if len(victims) == 1:
                    progress(10)  # the others must accept further writes
                for node in victims:
                    node.start()
            progress(30)
            for w in writers:
                w.stop()
            c.wait_leader()
            for w in writers:
                w.check(c.nodes)
            print(
                "    %d cycles, %d writes acknowledged, %d refused, %d unknown"
                % (CYCLES, acked(), sum(len(w.refused) for w in writers), sum(w.unknown for w in writers))
            )
