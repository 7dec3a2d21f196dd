"""Run every command of docs/sites.md as printed (guides.py)."""

import json

from cluster import wait_for
from guides import Guide, blocks, follows

PAGE = "sites.md"


def curl(server, port, path, *options):
    return server.namespace.run("curl", "-sm10", "--noproxy", "*", *options,
                                "http://%s:%d%s" % (server.address, port, path), check=False)


def status(server):
    return json.loads(curl(server, 12379, "/status") or "{}")


def put(server, key, value):
    """Write a key, and return whether this was acknowledged."""
    return curl(server, 12380, key, "-XPUT", "-d", value, "-w", "%{http_code}") == "204"


def has(server, key, value):
    return curl(server, 12380, key, "-H", "X-Consistency: local") == value


def roles(server):
    return {m["id"]: "copy" if m.get("copy") else m["role"] for m in status(server).get("members", [])}


class TwoServers(Guide):
    def setUp(self):
        super().setUp()
        self.voter, self.copy, _ = self.three
        self.export_variables([self.voter, self.copy])
        first, second, self.restart = blocks(PAGE, "Set up")
        self.voter.type(first)
        self.copy.type(second)
        self.wait_for(self.voter, {1: "voter", 2: "copy"})
        self.wait_for(self.copy, {1: "voter", 2: "copy"})
        wait_for(lambda: put(self.copy, "/a", "1"), "a write through the copy")
        wait_for(lambda: has(self.copy, "/a", "1"), "the copy to have it")

    def start_again(self, server, n):
        server.type(self.restart, {"--id 1": "--id %d" % n})

    def wait_for(self, server, expected):
        wait_for(lambda: roles(server) == expected and status(server)["healthy"],
                 "%s of %s" % (expected, server.address))

    @follows("sites.md", "Set up", "Maintenance")
    def test_maintenance(self):
        """The vote moves to the other server and back. Each server is stopped while the
        other accepts writes."""
        move_vote, = blocks(PAGE, "Maintenance")
        self.copy.type(move_vote)
        self.wait_for(self.copy, {1: "copy", 2: "voter"})
        self.voter.jobs[-1].stop()
        wait_for(lambda: put(self.copy, "/b", "2"), "a write without the first server")
        self.start_again(self.voter, 1)
        wait_for(lambda: has(self.voter, "/b", "2"), "the first server to catch up")
        promote, demote = move_vote.splitlines()
        self.copy.type(promote, {" 2": " 1"})
        self.copy.type(demote, {" 1": " 2"})
        self.wait_for(self.voter, {1: "voter", 2: "copy"})
        self.copy.switch_off()
        self.assertTrue(put(self.voter, "/c", "3"))

    @follows("sites.md", "The copy is lost")
    def test_copy_is_lost(self):
        """A copy that still has its data continues after a restart. One without data is
        replaced by a new copy."""
        self.copy.switch_off()
        self.assertTrue(put(self.voter, "/b", "2"))
        self.start_again(self.copy, 2)
        wait_for(lambda: has(self.copy, "/b", "2"), "the copy to catch up")
        self.copy.lose_disk()
        self.assertTrue(put(self.voter, "/c", "3"))
        self.copy.type(*blocks(PAGE, "The copy is lost"))
        self.wait_for(self.voter, {1: "voter", 3: "copy"})
        wait_for(lambda: has(self.copy, "/c", "3"), "the new copy to have all data")

    @follows("sites.md", "The voter is lost")
    def test_voter_is_lost(self):
        self.voter.lose_disk()
        self.start_again(self.voter, 1)
        self.assertEqual(self.voter.jobs[-1].wait_exit(), 1)
        self.copy.jobs[-1].wait_said("raftexample recover makes a new cluster from this data")
        self.assertFalse(status(self.copy)["healthy"])
        self.assertTrue(has(self.copy, "/a", "1"))
        self.copy.jobs[-1].stop()
        on_copy, on_voter = blocks(PAGE, "The voter is lost")
        self.copy.type(on_copy)
        self.wait_for(self.copy, {2: "voter"})
        self.assertTrue(has(self.copy, "/a", "1"))
        self.assertTrue(put(self.copy, "/b", "2"))
        self.voter.type(on_voter)
        self.wait_for(self.copy, {1: "copy", 2: "voter"})
        wait_for(lambda: has(self.voter, "/b", "2"), "the first server to have all data")
