"""Like test_long_link.py, but the first name server is down too, so that each lookup takes 5 s."""

import unittest

from tests.faults.slow import life
from tests.faults.slow.network import Network


class LongLinkAndLateNames(unittest.TestCase):
    def test_life_of_a_cluster(self):
        with Network(life.NAMES, round_trip_s=0.6, is_first_server_down=True):
            life.live(self)
