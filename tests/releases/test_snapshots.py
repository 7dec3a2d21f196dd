"""Large snapshots pass between this release and the last one."""

from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.released import OLD, Releases, cluster_of
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for


class Snapshots(Releases):
    def test_both_directions(self):
        flags = {"snapshot_count": 20, "snapshot_catchup_entries": 1}
        value = b"0123456789" * 5000
        for sender, receiver in (BINARY, OLD), (OLD, BINARY):
            with self.subTest(sender), cluster_of(OLD, flags) as c:
                c.start()
                if sender == BINARY:
                    self.upgrade(c, c[1], c[2])
                lead, away = c[1], c[3]
                self.hand_over(c, lead)
                away.kill()
                with KeepAlive(lead) as k:
                    k.put_many(("/k%d" % i, value) for i in range(100))
                wait_for(lambda lead=lead: lead.status()["first_index"] > 60, "a shorter log")
                away.binary = receiver
                away.start()
                c.wait_caught_up()
                away.wait_said("restored from a snapshot")
                self.assertEqual(away.get_local("/k7").body, value)
