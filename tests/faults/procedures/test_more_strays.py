"""The cases of tests/process/test_strays.py that are too slow for the gate."""

from tests.lib.python.commands import outcome
from tests.process import strays
from tests.process.strays import WAITS


class MoreStrays(strays.Strays):
    def test_staging_gets_the_address_of_a_dead_member(self):
        """Staging was restored from a backup of production, and has writes of its own."""
        a, b, dead = self.found()
        self.lead(a)
        early = self.fill(a, "early", 5)
        self.back_up(a)
        staging = [self.c.add_seat() for _ in range(3)]
        self.restore(staging[0])
        self.start(staging, staging)
        self.wait_voting(staging)
        staging_keys = early | self.fill(staging[0], "staging", 1)
        dead.wipe()
        keys = early | self.fill(a, "late", 20)

        newcomer = self.add_seat_at(dead)
        self.start([newcomer], [*staging, newcomer])
        self.c.hurry_until(lambda: strays.keys_of(newcomer) == staging_keys, "the new machine to join staging")
        self.let_nodes_compare()
        self.assert_serving([a, b], keys)
        self.assert_serving(staging, staging_keys)

    def test_recovery_leaves_a_foreign_cluster_alone(self):
        survivor, wiped, dead = self.found()
        self.lead(survivor)
        keys = self.fill(survivor, "first", 10)
        survivor.kill()
        wiped.wipe()
        dead.wipe()
        other = [self.add_seat_at(dead), self.c.add_seat(), self.c.add_seat()]
        self.start(other, other)
        self.wait_voting(other)
        other_keys = self.fill(other[0], "second", 10)

        self.start([survivor, wiped])
        self.c.wait_reason(survivor, "--in-place")
        self.assertNotIn("giving up", self.must("recover", survivor.data, "--in-place", "--choose", "--force"))
        self.wait_keys([survivor, wiped], keys)

        # Without its majority, the node at the shared address is at its weakest.
        for node in other:
            node.kill()
        self.start(other[:1])
        self.let_nodes_compare()
        self.start(other[1:])
        self.wait_keys(other, other_keys)
        self.wait_keys([survivor, wiped], keys)

    def test_majority_is_set_back_while_the_third_is_unreachable(self):
        """The third never restarts, so it has no reason to compare before it speaks."""
        a, b, third = self.found()
        early = self.fill(a, "early", 5)
        self.lead(a)
        self.wait_keys([a, b], early)
        self.image(a)
        self.image(b)
        self.wait_keys([third], early | self.fill(a, "given-up", 100))
        third.pause()
        self.set_back([a, b])
        self.start([a, b])
        keys = early | self.fill(a, "new", 10)
        third.resume()
        self.c.wait_reason(third, WAITS)
        self.let_nodes_compare()
        self.wait_keys([a, b], keys)
        self.assertRegex(self.refused("recover", third.data, "--in-place"), "10 writes on db[12], db[12]")
        self.assertIn(WAITS, outcome("status", strays.url_of(a))[1])

        third.wipe()
        self.start([third])
        self.wait_keys([a, b, third], keys)

    def test_images_of_different_moments(self):
        """The newest log contains the other two, so no person is needed. Which node campaigns
        first is random, so we start several times."""
        three = self.found()
        self.lead(three[0])
        keys = set()
        for node in three:
            keys |= self.fill(three[0], node.name, 20)
            self.wait_keys([node], keys)
            self.image(node)
        for _ in range(10):
            self.set_back(three)
            self.start(three)
            self.wait_keys(three, keys)

    def test_main_site_returns_after_an_unlisted_copy_has_taken_over(self):
        main = self.found()
        keys = self.fill(main[0], "old", 5)
        copy = self.c.add_seat()
        copy.listing = [*main, copy]
        copy.start(wait=False, copy=True)
        self.c.hurry_until(lambda: strays.keys_of(copy) == keys, "the copy to have the data")
        for node in main:
            node.kill()
        self.c.hurry_until(lambda: self.command("recover", copy.data, "--in-place", "--force")[0] == 0, "the takeover")
        keys |= self.fill(copy, "new", 5)
        self.start(main, main)
        for node in main:
            self.c.hurry_until(lambda n=node: strays.keys_of(n) == keys, node.name + " to follow the copy")
