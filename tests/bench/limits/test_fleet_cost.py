"""5,000 registered services cost three nodes at most half a core (fleet.py).

So many take minutes to start. We therefore try fewer unless EFFORT or FLEET asks for more, and allow
the same time for each service."""

import os

from tests.lib.python import fleet
from tests.lib.python.settings import time_for

SERVICES, CORES = 5000, 0.5


class FleetCost(fleet.Fleet):
    n_services = int(os.environ.get("FLEET") or min(time_for(500), SERVICES))
    seconds = int(os.environ.get("FLEET_SECONDS") or time_for(10))

    def test_processor_time_of_the_nodes(self):
        _, cores = self.observe()
        self.assertLess(cores, CORES * len(self.services) / SERVICES)
