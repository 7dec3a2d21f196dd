"""Hundreds or thousands of healthy services change nothing, not even in a rolling restart (fleet.py)."""

import os

from tests.lib.python import fleet, rolling
from tests.lib.python.settings import time_for
from tests.lib.python.waiting import wait_for


class Fleet(fleet.Fleet):
    # With many more than 1,000 services for each processor, their handshakes after a restart take
    # longer than their leases last.
    n_services = min(time_for(500), 1000 * os.process_cpu_count())
    seconds = time_for(20)

    def test_rolling_restart_and_steady_state(self):
        store, spread = self.store(), self.spread()
        self.assertEqual(store[1], self.n_services)
        self.assertGreater(min(spread), sum(spread) / 4, spread)

        # All services share the processors of this machine. They could not make the handshakes of three
        # restarts at once, so we let them settle after each. A lease that they have lost ends meanwhile.
        for node in self.c.nodes:
            wait_for(lambda node=node: rolling.is_safe(self.c, node), "a safe restart")
            opened = fleet.n_connections_opened()
            self.assertEqual(node.stop(), 0)
            node.start(wait=False)
            self.wait_spread()
            print(
                "    restart of %s: %d new connections, %d new revisions, %d keys; the nodes have %s connections"
                % (
                    node.name,
                    fleet.n_connections_opened() - opened,
                    self.store()[0] - store[0],
                    self.store()[1],
                    self.spread(),
                )
            )
            self.assertEqual(self.store(), store)
            self.assertGreater(min(self.spread()), sum(spread) / 4)

        opened, _ = self.observe()
        self.assertEqual((opened, self.store()), (0, store))
