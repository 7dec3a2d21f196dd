"""Run the commands for two servers in docs/sites.md as printed (tests/process/guides.py)."""

import json

from tests.lib.python.waiting import wait_for
from tests.process.guides import Guide, blocks, follows

PAGE = "sites.md"


class TwoServers(Guide):
    def setUp(self):
        super().setUp()
        self.voter, self.copy, self.spare = self.three
        self.prepare_three()
        members, self.as_copy = blocks(PAGE, "Set up two servers")
        self.voter.add_settings(members)
        self.copy.add_settings(members)
        self.copy.add_settings(self.as_copy)
        self.start_nodes([self.voter, self.copy])
        self.connect()
        self.you.type(blocks("run.md", "Bootstrap the cluster")[0])
        self.expect(self.voter, self.copy)
        self.put(self.copy, "/a")
        self.wait_has(self.copy, "/a")

    def expect(self, voter, copy):
        """Wait until these two servers are the members, and both are up."""

        def roles():
            members = map(json.loads, self.you.terminal.run("raftexample member list --json")[1].splitlines())
            return {m["name"]: m["role"] for m in members}

        expected = {voter.address: "leader", copy.address: "copy"}
        wait_for(lambda: roles() == expected, "the members %s" % expected)
        self.you.type("raftexample status --wait")

    def put(self, server, key):
        self.you.type("raftexample put %s:12380 %s 1" % (server.address, key))

    def wait_has(self, server, key):
        self.wait_until_succeeds("raftexample get %s:12380 %s" % (server.address, key))

    @follows("sites.md", "Set up two servers", "Shut down the voter for maintenance")
    def test_maintenance(self):
        """The vote moves to the other server and back. Each server is stopped while the
        other accepts writes."""
        (move_vote,) = blocks(PAGE, "Shut down the voter for maintenance")
        self.you.type(move_vote)
        self.expect(self.copy, self.voter)
        self.voter.type("systemctl stop raftexample")
        self.put(self.copy, "/b")
        self.voter.type("systemctl start raftexample")
        self.wait_has(self.voter, "/b")
        self.you.type(move_vote, {"promote 10.0.0.2": "promote 10.0.0.1", "demote 10.0.0.1": "demote 10.0.0.2"})
        self.expect(self.voter, self.copy)
        self.copy.switch_off()
        self.put(self.voter, "/c")

    @follows("sites.md", "The non-voter is lost")
    def test_copy_is_lost(self):
        """The copy returns with an empty disk, first at its old address, and then at another."""
        self.copy.lose_disk()
        self.put(self.voter, "/b")
        self.copy.type("systemctl start raftexample")
        self.wait_has(self.copy, "/b")
        self.expect(self.voter, self.copy)

        self.copy.switch_off()
        members, replace = blocks(PAGE, "The non-voter is lost")
        self.voter.add_settings(members)
        self.spare.add_settings(members + self.as_copy)
        self.you.type(replace)
        self.expect(self.voter, self.spare)
        self.wait_has(self.spare, "/b")

    @follows("sites.md", "The voter is lost")
    def test_voter_is_lost(self):
        recover, empty, demote = blocks(PAGE, "The voter is lost")
        self.voter.lose_disk()
        self.copy.type(recover)
        self.put(self.copy, "/b")
        self.voter.type(empty)
        self.you.type(demote)
        self.expect(self.voter, self.copy)
        self.wait_has(self.voter, "/a")
        self.wait_has(self.voter, "/b")
