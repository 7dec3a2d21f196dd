"""Follow the changes of members that tests/faults/together cannot, on the machines of docs/run.md
(tests/process/guides.py). tests/process/procedures.py has a writer and a faster clock instead."""

import json

from tests.lib.python.waiting import wait_for
from tests.process.guides import Guide, blocks, follows


class Members(Guide):
    def expect(self, voters, others=()):
        """Wait until these machines are the members, and check that each has the data."""

        def roles():
            members = map(json.loads, self.you.terminal.run("raftexample member list --json")[1].splitlines())
            return {m["name"]: m["role"] in ("voter", "leader") for m in members}

        expected = {computer.address: computer in voters for computer in (*voters, *others)}
        wait_for(lambda: roles() == expected, "the members %s" % expected)
        for computer in voters:
            self.you.type("$ raftexample get %s:12380 /greeting\nhello" % computer.address)

    @follows("members.md", "Grow a single node")
    def test_grow_a_single_node(self):
        self.install_package(self.three[0])
        self.three[0].type("systemctl enable --now raftexample\nraftexample put 127.0.0.1:9121 /greeting hello")
        self.prepare_three()
        start, wait = blocks("members.md", "Grow a single node")
        self.you.type(start)
        self.connect()
        self.you.type(wait)
        self.expect(self.three)

    @follows("sites.md", "The main site returns")
    def test_main_site_returns_with_its_old_data(self):
        standby = self.set_up_standby()
        self.switch_to(standby)
        standby.type("systemctl restart raftexample")
        self.you.type("raftexample put /later 1")
        self.type_on_all("systemctl start raftexample")
        empty, start, demote = blocks("sites.md", "The main site returns")
        self.type_on_all(empty)
        self.type_on_all(start)
        self.you.type(demote)
        self.expect(self.three, [standby])
        self.you.type("$ raftexample get 10.0.0.1:12380 /later\n1")
