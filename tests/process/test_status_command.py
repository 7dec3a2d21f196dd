"""`raftexample status` and `member list` show who is down, and call a restart safe only if
it is."""

import json
import os
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, raw_command, status
from tests.lib.python.lost_disks import lose_majority, start, wait_ready
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY
from tests.lib.python.terminal import at_terminal
from tests.lib.python.waiting import wait_for


class Status(unittest.TestCase):
    def test_member_that_is_down(self):
        with Cluster(3) as c:
            leader = c.wait_leader()
            follower, victim = c.others(leader)

            def lines_without_lag():
                """A new cluster still writes some entries of its own."""
                found = raw_command("status", client_url(follower), "--wait").decode().splitlines()
                return all(line.split()[3] == "0" for line in found[3:6]) and found

            lines = wait_for(lines_without_lag, "a quiet cluster")
            self.assertEqual(lines[0], "All 3 members are up. Writes continue if one fails.")
            for node, line in zip(c.nodes, lines[3:6], strict=True):
                self.assertRegex(
                    line,
                    r"^%d +%s +up +0 +\S+ +yes +%s$" % (node.id, "leader" if node is leader else "voter", node.url),
                )
            self.assertEqual(lines[6:], ["", "Protection: no archive, and no backup."])
            self.assertIn(b"\x1b[32mup", at_terminal("status", client_url(leader))[1])
            self.assertNotIn(b"\x1b", at_terminal("status", client_url(leader), env={"NO_COLOR": "1"})[1])

            victim.kill()
            for asked in (follower, leader):
                urls = client_url(victim, asked)
                self.assertEqual(status(urls, "--may-restart", follower.id)[0], 1)
                wait_for(
                    lambda u=urls: (
                        status(u)[1]["summary"] == "Member %d is down. Writes stop if a voter fails." % victim.id
                    ),
                    "its notice",
                )
                code, _, members = status(urls)
                self.assertEqual(code, 1)
                self.assertEqual(
                    {i: m["safe_to_restart"] for i, m in members.items()},
                    {leader.id: False, follower.id: False, victim.id: True},
                )
                self.assertIsNone(members[victim.id]["lag"])
                self.assertRegex(raw_command("member", "list", urls).decode(), r"(?m)^%d .* down$" % victim.id)
            listed = map(json.loads, raw_command("member", "list", urls, "--json").splitlines())
            self.assertEqual([m["id"] for m in listed if m["state"] == "down"], [str(victim.id)])
            command("status", urls, "--wait", "--timeout", "1ms", status=1)
            self.assertIn("no member 9", command("status", urls, "--wait", "--may-restart", 9, status=1))

            # An upgrade script waits, here at the member that is down.
            waiting = Process(os.path.join(c.dir, "status.log")).spawn(
                [BINARY, "status", client_url(victim), "--wait", "--may-restart", str(follower.id)]
            )
            self.addCleanup(waiting.kill)
            waiting.wait_said("waiting: ")
            victim.start()
            self.assertEqual(waiting.wait_exit(60), 0)
            self.assertTrue(waiting.said("Member %d may be restarted now." % follower.id))

            victim.kill()
            leader.kill()
            _, report, members = status(client_url(follower))
            self.assertIn("No majority", report["summary"])
            self.assertFalse(any(m["safe_to_restart"] for m in members.values()))

    def test_members_that_wait(self):
        """They are not down, and the report has their reasons."""
        with Cluster(3, start=False) as c:

            def look():
                code, report, members = status(client_url(c[1]))
                self.assertEqual(code, 1)
                self.assertFalse(any(m["safe_to_restart"] for m in members.values()))
                states = {m["peer_url"]: m["state"] for m in members.values()}
                return (
                    [states[node.url] for node in c.nodes],
                    sum("says: 2 of 3 voters have no data" in line for line in report["warnings"]),
                )

            lose_majority(c)
            wait_for(lambda: look() == (["unhealthy", "waiting", "waiting"], 1), "their advice, once")
            c[3].kill()
            wait_for(lambda: look() == (["unhealthy", "waiting", "down"], 0), "the end of that advice")

    def test_listed_nodes_go_by_their_names(self):
        """Their ids depend on the order of joining, so member 2 may be n3."""
        with Cluster(3, start=False) as c:
            url = client_url(c[1])
            start(c.nodes)
            wait_ready(c.nodes)
            text = raw_command("status", url, "--wait", "--may-restart", "n3").decode()
            self.assertRegex(text, r"(?m)^NAME  ROLE")
            self.assertRegex(text, r"(?m)^n3 .* %s$" % c[3].url)
            self.assertIn("Member n3 may be restarted now.", text)
            c[3].kill()
            wait_for(lambda: status(url)[1]["summary"].startswith("Member n3 is down."), "its notice")
            self.assertEqual(sorted(m["name"] for m in status(url)[2].values()), ["n1", "n2", "n3"])

    def test_member_that_has_just_begun_to_hang(self):
        """It is still connected, and the asked member still has its last status."""
        with Cluster(3) as c:
            leader = c.wait_leader()
            follower, victim = c.others(leader)
            for asked, hanging in ((follower, victim), (leader, victim), (follower, leader)):
                command("status", client_url(asked), "--wait")
                hanging.pause()
                code, _, members = status(client_url(asked), "--may-restart", follower.id)
                hanging.resume()
                self.assertEqual(code, 1)
                self.assertNotEqual(members[hanging.id]["state"], "up")

    def test_warnings_and_a_restart_that_is_never_safe(self):
        with Cluster(2) as c:
            url = client_url(c[1])
            self.assertIn(b"\nwarning: two voters", raw_command("status", url, "--wait"))
            self.assertIn("fewer than three voters", command("status", url, "--wait", "--may-restart", 2, status=1))
            self.assertIn(
                "while member 2 restarts", command("status", url, "--wait", "--may-restart", "raftexample2", status=1)
            )
            c[1].call("maintenance/alarm", action="ACTIVATE", memberID=1, alarm="NOSPACE")
            code, report, _ = status(url)
            self.assertEqual(code, 1)
            self.assertIn("NOSPACE", " ".join(report["warnings"]))
            for args in (["--may-restart", "x"], ["--timeout", "1m"], ["--wait", "--timeout", "x"]):
                command("status", url, *args, status=2)
