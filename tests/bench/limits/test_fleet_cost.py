"""5,000 registered services cost three nodes at most half a core (fleet.py)."""

from tests.lib.python import fleet


class FleetCost(fleet.Fleet):
    def test_processor_time_of_the_nodes(self):
        _, cores = self.observe()
        self.assertLess(cores, 0.5)
