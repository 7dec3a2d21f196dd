"""Round trips take 600 ms, and each name has several addresses, of which some do not work."""

import unittest

from tests.faults.slow import life
from tests.faults.slow.network import Network


class LongLink(unittest.TestCase):
    def test_life_of_a_cluster(self):
        with Network(life.NAMES, round_trip_s=0.6):
            life.live(self)
