"""Follow docs/members.md on the machines of docs/run.md, with its secret and variables
(tests/process/guides.py). tests/process/procedures.py has a writer and a faster clock instead."""

import json

from tests.lib.python.waiting import wait_for
from tests.process.guides import Guide, blocks, follows

PAGE = "members.md"


class Members(Guide):
    def new_machines(self, numbers, members):
        computers = [self.prepare_new_machine(n) for n in numbers]
        for computer in computers:
            computer.add_settings(members)
        return computers

    def expect(self, voters, others=()):
        """Wait until these machines are the members, and check that each has the data."""

        def roles():
            members = map(json.loads, self.you.terminal.run("raftexample member list --json")[1].splitlines())
            return {m["name"]: m["role"] in ("voter", "leader") for m in members}

        expected = {computer.address: computer in voters for computer in (*voters, *others)}
        wait_for(lambda: roles() == expected, "the members %s" % expected)
        for computer in voters:
            self.you.type("$ raftexample get %s:12380 /greeting\nhello" % computer.address)

    @follows("members.md", "Grow", "Shrink", "Copies that are not listed")
    def test_grow_and_shrink(self):
        self.set_up_three()
        members, start, wait = blocks(PAGE, "Grow")
        new = self.new_machines((4, 5), members)
        self.you.type(start)
        self.expect(self.three, new)
        self.you.type(*blocks(PAGE, "Copies that are not listed"))
        self.expect(self.three + new[:1], new[1:])
        self.restart_one_at_a_time(members)
        self.you.type(wait)
        self.expect(self.three + new)

        members, switch_off = blocks(PAGE, "Shrink")
        self.restart_one_at_a_time(members, self.three + new)
        self.type_for_each(switch_off, new, "10.0.0.4")
        self.expect(self.three)

    @follows("members.md", "Grow a single node")
    def test_grow_a_single_node(self):
        self.install_package(self.three[0])
        self.three[0].type("systemctl enable --now raftexample\nraftexample put 127.0.0.1:9121 /greeting hello")
        self.prepare_three()
        start, wait = blocks(PAGE, "Grow a single node")
        self.you.type(start)
        self.connect()
        self.you.type(wait)
        self.expect(self.three)

    @follows("members.md", "Prepare a new machine", "Replace a member")
    def test_replace(self):
        """The new machine also gets what other guides have added to the old ones."""
        self.set_up_three_with_archive()
        members, replace = blocks(PAGE, "Replace a member")
        self.three[2].switch_off()
        new = self.new_machines([4], members)
        self.you.type(replace)
        self.restart_one_at_a_time(members, self.three[:2])
        self.expect(self.three[:2] + new)
        new[0].type("systemctl start raftexample-backup\ngrep -q hello /var/lib/raftexample-backups/*")
        new[0].type("raftexample archive s3://backups/config --env-file /etc/default/raftexample")

    @follows("members.md", "Move the whole cluster")
    def test_move(self):
        self.set_up_three()
        members, move, connect = blocks(PAGE, "Move the whole cluster")
        new = self.new_machines((4, 5, 6), members)
        self.you.type(move)
        self.you.type(connect)
        self.expect(new)

    @follows("members.md", "Remove a copy")
    def test_remove_a_standby(self):
        self.set_up_standby()
        self.you.type(*blocks(PAGE, "Remove a copy"))
        members, _ = blocks(PAGE, "Shrink")
        self.restart_one_at_a_time(members)
        self.expect(self.three)

    @follows("sites.md", "The main site returns")
    def test_main_site_returns(self):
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
