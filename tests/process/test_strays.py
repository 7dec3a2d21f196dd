"""A stray node never stops a healthy cluster, and no advice empties one. The slower cases are in
tests/faults/procedures/test_more_strays.py."""

from tests.lib.python.commands import outcome
from tests.lib.python.ports import free_port
from tests.process import strays
from tests.process.strays import SNAPSHOTS, WAITS, command_in, url_of, ways_in


class StrayNodes(strays.Strays):
    def test_new_machine_has_the_data_of_the_package(self):
        """Three machines grow to five. Both new ones join, so no advice is needed."""
        old = self.found(3, SNAPSHOTS)
        keys = self.fill(old[0], "first", 60)
        empty, used = self.c.add_seat(), self.c.add_seat()
        five = [*old, empty, used]
        self.leave_data_of_package(used)
        self.start([used], five)
        self.let_nodes_compare()
        self.assertNotIn("--choose", outcome("status", url_of(old[0]))[1])
        self.start([empty], five)
        for node in (empty, used):
            self.c.hurry_until(lambda n=node: strays.keys_of(n) == keys, node.name + " to join")
        self.assert_serving(old, keys)

        self.assertEqual(old[0].stop(), 0)
        self.start([old[0]], five)
        self.wait_keys(old, keys)

    def test_trial_on_the_standby(self):
        """Neither the end of a lease nor a write makes a trial the successor of the cluster. With
        its own name, the trial serves although the cluster calls it."""
        *voters, standby = self.found(4)
        self.must("member", "demote", url_of(voters[0]), standby.name)
        keys = self.fill(voters[0], "early", 5)
        self.put(voters[0], "/session", headers={"X-TTL": "10s"})
        self.back_up(voters[0])
        keys |= self.fill(voters[0], "late", 5)
        standby.wipe()
        self.restore(standby)
        standby.listing, standby.port = [standby], free_port()
        standby.start(cluster_name="trial")

        def has_expired():
            r = strays.answer_of(standby, "GET", "/session")
            return r is not None and r.status == 404

        self.c.hurry_until(has_expired, "the key to expire in the trial")
        self.let_nodes_compare()
        self.assert_serving(voters, keys)
        self.put(standby, "/k/trial")
        self.let_nodes_compare()
        self.assert_serving(voters, keys)

    def test_new_cluster_gets_the_address_of_a_dead_member(self):
        a, b, dead = self.found()
        self.lead(a)
        keys = self.fill(a, "first", 10)
        dead.wipe()
        other = [self.add_seat_at(dead), self.c.add_seat(), self.c.add_seat()]
        self.start(other, other)
        self.wait_voting(other)
        other_keys = self.fill(other[0], "second", 3)
        self.let_nodes_compare()
        self.assert_serving([a, b], keys)
        self.assert_serving(other, other_keys)
        self.assertIn("db3 runs a node of another cluster", outcome("status", url_of(a))[1])

    def test_majority_is_set_back_while_the_third_is_off(self):
        """The third returns with more writes and more elections. It waits, and its history can
        replace that of the others only while they are stopped."""
        a, b, third = self.found()
        early = self.fill(a, "early", 5)
        self.lead(a)
        self.wait_keys([a, b], early)
        self.image(a)
        self.image(b)
        for node in (b, a, b, a):
            self.lead(node)
        given_up = early | self.fill(a, "given-up", 30)
        self.wait_keys([third], given_up)
        third.kill()
        self.set_back([a, b])
        self.start([a, b])
        keys = early | self.fill(a, "new", 7)
        self.start([third])
        self.c.wait_reason(third, WAITS)
        self.let_nodes_compare()
        self.wait_keys([a, b], keys)

        serving, other = ways_in(third.waits_for())
        self.assertEqual(serving, "restart db3 with an empty directory")
        self.assertRegex(third.waits_for(), r"give up 7 writes on db[12], db[12] \(stop db[12], db[12] ")
        self.assertEqual(command_in(other)[-2:], ["--choose", "--force"])
        for flags in ([], ["--choose"], ["--force"], ["--choose", "--force"]):
            self.assertIn("systemctl stop raftexample", self.refused("recover", third.data, "--in-place", *flags))
        self.assertEqual(strays.keys_of(a), keys)

        for node in (a, b):
            self.assertEqual(node.stop(), 0)
        said = self.must(*command_in(other))
        self.assertRegex(said, "giving up 7 writes on db[12], db[12]")
        self.assertIn("before-recover", said)
        self.assertEqual(third.put("/probe", "x").status, 204)  # the command has waited for that
        self.start([a, b])
        self.wait_keys([third, a, b], given_up)

    def test_waiting_trial_outlasts_the_disks_of_the_others(self):
        a, b, trial = self.found()
        keys = self.fill(a, "real", 5)
        self.back_up(a)
        trial.wipe()
        self.restore(trial)
        trial.listing, trial.port = [trial], free_port()
        trial.start(cluster_name="trial")
        self.put(trial, "/k/trial")
        self.assertEqual(trial.stop(), 0)
        self.start([trial], [a, b, trial])
        self.c.wait_reason(trial, WAITS)
        self.wait_keys([a, b], keys)
        self.image(a)
        self.image(b)
        for lost in (b, a):
            lost.wipe()
            self.start([lost])
            self.let_nodes_compare()
            self.assertIn(WAITS, trial.waits_for())
        self.set_back([a, b])
        self.start([a, b])
        self.wait_keys([a, b], keys)

    def test_image_from_before_the_growth(self):
        """The old node lists only itself, so it learns of the others when they call."""
        (first,) = self.found(1)
        keys = self.fill(first, "old", 3)
        self.image(first)
        three = [first, self.c.add_seat(), self.c.add_seat()]
        self.assertEqual(first.stop(), 0)
        self.start(three, three)
        self.wait_voting(three)
        keys |= self.fill(three[1], "new", 3)
        self.set_back([first])
        self.start([first], [first])
        self.wait_keys(three, keys)
