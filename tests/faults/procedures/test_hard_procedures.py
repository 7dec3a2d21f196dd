"""The procedures of docs/members.md as people need them: the leader has led for an hour, all
disks are slow, and a member may be dead."""

import shlex

import pytest

from tests.faults.torture.nodes import Control
from tests.lib.python import clock
from tests.lib.python.compiling import preloaded_library, preloading
from tests.lib.python.settings import BINARY
from tests.process import printed, procedures

pytestmark = pytest.mark.drawn(2)

SYNC_DELAY_US = 30000


def prepare():
    return preloaded_library("tests/faults/torture/shim.c")


class HardProcedures(procedures.Procedure):
    control = None

    def slow_disk(self):
        """Return the variables for a node whose disk becomes slow in `age`."""
        self.control = self.control or Control(self.c.dir + "/control")
        return preloading(prepare(), {"TORTURE_CONTROL": self.control.path})

    def start(self, node):
        node.start(env=self.slow_disk())

    def hurried(self):
        """The disks work in real time, so a faster clock would make them seem to hang."""
        return self.c.hurried(pause_s=SYNC_DELAY_US / 2e6)

    def age(self):
        leader = self.c.wait_leader()
        term = leader.status()["term"]
        for _ in range(60):
            self.c.pass_time(60)
        self.assertEqual(leader.status()["term"], term)
        self.control["sync_delay_us"] = SYNC_DELAY_US
        self.start_writer()

    def test_grow(self):
        self.begin(3)
        self.age()
        self.grow()
        self.expect_voters(self.listing)
        self.assertEqual(sorted(n.id for n in self.listing), [1, 2, 3, 4, 5])

    def test_shrink_with_a_dead_member(self):
        self.begin(5)
        self.lose(5)
        self.age()
        self.shrink(leaving=[4])
        self.expect_voters(self.listing)

    def test_replace(self):
        self.begin(3)
        self.lose(3)
        self.assertNotIn("member replace", self.terminal.run("raftexample status")[1])
        self.age()
        self.assertRegex(self.terminal.run("raftexample status")[1], r"raftexample member replace \S+ db3 NEW-PEER-URL")
        self.replace()
        self.expect_voters(self.listing)

    def test_move_with_a_dead_member(self):
        self.begin(3)
        self.lose(3)
        self.age()
        self.move(dead=3)
        self.expect_voters(self.listing)

    def test_fixed_ids_with_a_dead_member(self):
        self.c = self.enterContext(clock.TimedCluster(3, clock.FEW_TICKS, start=False))
        for node in self.c.nodes:
            self.start(node)
        self.c.wait_ready()
        self.open_terminal()
        self.lose(3)
        self.age()
        join, remove = printed.blocks(printed.section("docs/fixed-ids.md", "Changing members"))
        new = self.c.add_node(4)
        join = self.localize(join).replace("--port 12380", "--port %d" % new.port)
        words = shlex.split(join.replace("/var/lib/raftexample", self.c.data))
        ticks = ["--%s=%d" % (k.replace("_", "-"), v) for k, v in clock.FEW_TICKS.items()]
        new.command = lambda: [BINARY, *words[1:], *ticks]
        self.start(new)
        new.wait_said("member 4 votes now")
        self.type(remove)
        self.start(self.machine(3))
        self.expect_voters(self.c.nodes[:3])
