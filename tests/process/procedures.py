"""Type the procedures of docs/members.md while a client writes.

Machine 10.0.0.N is the node dbN on loopback. The test plays ssh and systemd, and gives a
machine the list of the section whenever it starts it.
"""

import os
import re
import unittest

from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer
from tests.process import printed

PAGE = "docs/members.md"
MACHINE = r"10\.0\.0\.(\d)"


class Procedure(unittest.TestCase):
    def begin(self, n):
        """Start a cluster of the first n of six machines."""
        self.c = self.enterContext(SeatedCluster(n, start=False))
        while len(self.c.nodes) < 6:
            os.mkdir(self.c.add_seat().data)
        for node in self.c.listed:
            self.start(node)
        self.c.wait_ready()
        self.open_terminal()

    def open_terminal(self):
        os.symlink(BINARY, self.c.dir + "/raftexample")
        self.terminal = printed.Terminal(
            self,
            self.c.dir,
            {
                **NO_SYSTEM_CAS,
                "PATH": self.c.dir + ":" + os.environ["PATH"],
                "RAFTEXAMPLE_URL": ",".join("127.0.0.1:%d" % n.port for n in self.c.nodes[:3]),
            },
        )

    def start(self, node):
        node.start()

    def hurried(self):
        """Return a context in which time passes quickly, but leaves the writer a CPU."""
        return self.c.hurried(pause_s=0.005)

    def machine(self, number):
        return self.c.nodes[int(number) - 1]

    def lose(self, number):
        self.machine(number).kill()
        self.c.hurry_until(self.c.leader, "a leader")

    # --- the writer ---

    def start_writer(self):
        self.writer = Writer(self.c, "w")
        self.writer.start()
        self.addCleanup(self.writer.stop)
        self.await_write()

    def await_write(self):
        n = len(self.writer.acked)
        wait_for(lambda: len(self.writer.acked) > n + 1, "a confirmed write")

    def expect_voters(self, nodes):
        """Check that exactly these nodes end as voters, and have all confirmed writes."""

        def are_voters():
            members = (nodes[0].status() or {}).get("members", [])
            return {m["url"] for m in members if m["role"] == "voter"} == {n.url for n in nodes}

        with self.hurried():
            wait_for(lambda: are_voters() and all(n.is_ready() for n in nodes), "the voters", 120)
        self.await_write()
        self.writer.stop()
        self.writer.check(nodes)

    # --- typing ---

    def read(self, heading):
        """Take the list of a section, and return its blocks of commands."""
        text = printed.section(PAGE, heading)
        self.listing = [self.machine(n) for n in re.findall(MACHINE, *printed.blocks(text, ["ini"]))]
        return printed.blocks(text)

    def localize(self, command):
        for pattern, own in (
            (r"ssh %s (tar \S+) /var/lib/raftexample", lambda n, m: m[2] + " " + n.data),
            (r"https?://%s:12379", lambda n, _: n.url),
            (r"%s:12380", lambda n, _: "127.0.0.1:%d" % n.port),
            (r"%s", lambda n, _: n.name),
        ):
            command = re.sub(pattern % MACHINE, lambda m, own=own: own(self.machine(m[1]), m), command)
        return command

    def systemctl(self, node, verb):
        if verb not in ("start", "enable"):
            self.assertEqual(node.stop(), 0)
        if verb == "restart":
            self.await_write()
        if verb in ("start", "enable", "restart"):
            node.listing = self.listing
            self.start(node)

    def type(self, block):
        """Type the commands, and return the output of the last one."""
        output = ""
        for command, shown in printed.steps(block):
            if service := re.match(r"ssh %s systemctl (\w+)" % MACHINE, command):
                self.systemctl(self.machine(service[1]), service[2])
            else:
                output = self.terminal.type(self.localize(command), shown)
        return output

    def type_for_each(self, block, numbers):
        for number in numbers:
            self.type(re.sub(MACHINE, "10.0.0.%d" % number, block))

    def restart_one_at_a_time(self, numbers):
        may_restart, restart, wait = printed.blocks(printed.section("docs/upgrade.md", "Rolling restart"))
        self.type_for_each(may_restart + "ssh 10.0.0.1 " + restart, numbers)
        self.type(wait)

    # --- the procedures ---

    def grow(self):
        start, wait = self.read("Grow")
        with self.hurried():
            self.type(start)
            self.restart_one_at_a_time((1, 2, 3))
            self.type(wait)

    def shrink(self, leaving=(4, 5)):
        (switch_off,) = self.read("Shrink")
        with self.hurried():
            for dead in {4, 5} - set(leaving):
                self.type("raftexample member remove 10.0.0.%d" % dead)
            self.restart_one_at_a_time((1, 2, 3, *leaving))
            self.type_for_each(switch_off, leaving)

    def replace(self):
        (replace,) = self.read("Replace a member")
        with self.hurried():
            self.type(replace)
            self.restart_one_at_a_time((1, 2))

    def move(self, dead=None):
        block, connect = self.read("Move the whole cluster")
        if dead is not None:
            block = re.sub(r"(?m)^ssh 10\.0\.0\.%d .*\n" % dead, "", block)
        with self.hurried():
            self.type(block)
            self.type(connect)
