"""5,000 registered services cost three nodes at most half a core (fleet.py).

So many take three minutes to start. But fewer would tell us little, because the nodes handle
renewals in batches: among 500 services, each costs nearly twice as much."""

from tests.lib.python import fleet
from tests.lib.python.settings import time_for


class FleetCost(fleet.Fleet):
    n_services = 5000
    seconds = time_for(20)

    def test_processor_time_of_the_nodes(self):
        _, cores = self.observe()
        self.assertLess(cores, 0.5)
