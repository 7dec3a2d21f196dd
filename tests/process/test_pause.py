"""After a pause, a node reads its input before it ticks, and ticks only once. So it
does not start an election against a healthy leader."""

import unittest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import ELECTION_S
from tests.lib.python.waiting import wait_for

# The pause is longer than any election timeout, which is at most twice the minimum.
GAP_S = 2.5 * ELECTION_S


class Pause(unittest.TestCase):
    def test_follower_back_from_a_pause_does_not_campaign(self):
        with TimedCluster(3, {"log_level": "debug"}) as c:
            leader = c.wait_leader()
            self.assertEqual(leader.put("/k", "old").status, 204)
            follower = next(n for n in c.nodes if n is not leader)
            other = next(n for n in c.nodes if n not in (leader, follower))
            before = follower.status()["term"]
            # Log lines keep their order, so the lines about elections are before the
            # one with the leader.
            follower.wait_said("leader is %x at term %d" % (leader.id, before))
            campaigns = len(follower.said("candidate"))

            follower.pause()
            c.pass_time(GAP_S)
            self.assertEqual(other.put("/k", "new").status, 204)
            follower.resume()

            self.assertEqual(follower.get("/k").body, b"new")
            wait_for(lambda: follower.get_local("/k").body == b"new", "the follower to catch up")
            self.assertEqual(follower.status()["term"], before)
            self.assertEqual(c.wait_leader(), leader)
            follower.stop()  # after this, the log is complete
            self.assertEqual(len(follower.said("candidate")), campaigns)
