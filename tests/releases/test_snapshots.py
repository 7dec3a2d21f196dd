"""Large snapshots pass between this release and earlier ones. Release 0.4 neither
compresses nor resumes them."""

import unittest

import clock
from cluster import BINARY, KeepAlive, wait_for
from released import Releases, cluster_of, since

prepare = clock.prepare


class Snapshots(Releases):
    def test_both_directions(self):
        flags = {"snapshot_count": 20, "snapshot_catchup_entries": 1}
        value = b"0123456789" * 5000
        pairs = [pair for old in since("0.4").values() for pair in ((BINARY, old), (old, BINARY))]
        for sender, receiver in pairs:
            with self.subTest(sender), cluster_of(sender, flags) as c:
                c.start()
                c.wait_level(3)
                lead = c.wait_leader()
                away = c.others(lead)[0]
                away.kill()
                with KeepAlive(lead) as k:
                    k.put_many(("/k%d" % i, value) for i in range(100))
                wait_for(lambda: lead.status()["first_index"] > 60, "a shorter log")
                away.binary = receiver
                away.start()
                c.wait_caught_up()
                away.wait_said("restored from a snapshot")
                self.assertEqual(away.get_local("/k7").body, value)


if __name__ == "__main__":
    unittest.main()
