"""A node produces each warning once, and `raftexample status` shows it as it is. The node also
keeps its last events. tests/unit/base/test_warning.c compares the warnings with the alert rules."""

import json
import os
import subprocess
import unittest

from tests.lib.python import clock
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, raw_command
from tests.lib.python.proxy import FakeServer
from tests.lib.python.waiting import wait_for


def details_of(node):
    """Return the warnings of a node by their codes."""
    return {warning["code"]: warning for warning in node.status()["warning_details"]}


def line_of(warning):
    return "%(cause)s: %(remedy)s" % warning


def events_of(node):
    return [(event["kind"], event["text"]) for event in node.status()["events"]]


class Warnings(unittest.TestCase):
    def test_certificate_of_another_member_expires(self):
        with Cluster(2, start=False) as c:
            cert, key = (os.path.join(c.dir, name) for name in ("short.pem", "short.key"))
            subprocess.run(
                [
                    "openssl",
                    "req",
                    "-x509",
                    "-newkey",
                    "ed25519",
                    "-nodes",
                    "-days",
                    "1",
                    "-subj",
                    "/CN=short",
                    "-addext",
                    "subjectAltName=IP:127.0.0.1",
                    "-out",
                    cert,
                    "-keyout",
                    key,
                ],
                check=True,
                capture_output=True,
            )
            c[1].start(wait=False)
            c[2].start(wait=False, cert=cert, key=key)
            report = raw_command("status", client_url(c[1]), "--wait").decode()
            self.assertIn("\nwarning: member 2: the certificate in %s expires on 20" % cert, report)
            self.assertEqual(report.count("expires on"), 1)

    def test_store_fills_up(self):
        with Cluster(3, flags={"max_data": 4 << 20}) as c:
            url = client_url(c[1])
            self.assertNotIn(b"warning", raw_command("status", url, "--wait"))
            value = b"x" * (c[1].status()["data_limit"] // 20)
            for i in range(17):
                c[1].put("/%d" % i, value)
            c.wait_caught_up()
            near = details_of(c[1])["data_near_limit"]
            self.assertRegex(near["cause"], r"take 85 % of the 3\.3 MiB that --max-data of all voters allows")
            self.assertEqual(near["remedy"], "raise --max-data, or delete keys")
            self.assertEqual(c[1].status()["warnings"], [line_of(near)])
            self.assertEqual(
                json.loads(raw_command("status", url, "--json"))["warnings"], ["members 1, 2, 3: " + line_of(near)]
            )
            c[1].wait_said(line_of(near))
            self.assertIn(("warning", near["cause"]), events_of(c[1]))

            refused = c[1].put("/large", value * 4)
            large = details_of(c[1])["large_write_refused"]
            self.assertIn("small writes still work", large["cause"])
            self.assertIn("%(cause)s; %(remedy)s" % large, refused.body.decode())
            self.assertEqual((c[1].status()["full"], c[1].status()["warning"]), (False, ""))
            self.assertEqual([a["alarm"] for a in c[1].call("maintenance/alarm")["alarms"]], ["NOSPACE"])
            self.assertEqual(c[1].put("/small", "v").status, 204)

            refused = [c[1].put("/%d" % i, value[:20000]) for i in range(17, 47)][-1]
            self.assertTrue(c[1].status()["full"])
            full = details_of(c[1])
            self.assertEqual(list(full), ["store_full"])
            self.assertIn("%(cause)s; %(remedy)s" % full["store_full"], refused.body.decode())


class Events(unittest.TestCase):
    def test_failover(self):
        with Cluster(3) as c:
            old = c.wait_leader()
            witness = c.others(old)[0]
            wait_for(lambda: ("leader", "member %d leads now" % old.id) in events_of(witness), "the first leader")
            # The node only tells of a loss if it has seen the connection at one of its ticks.
            uptime = witness.status()["uptime_seconds"]
            wait_for(lambda: witness.status()["uptime_seconds"] > uptime + 0.3, "a few ticks")
            old.kill()
            new = c.wait_leader()
            lost = ("lost", "lost the connection with member %d" % old.id)
            leads = ("leader", "member %d leads now" % new.id)
            wait_for(lambda: {lost, leads} <= set(events_of(witness)), "the events of the failover")
            old.start()
            wait_for(lambda: ("back", "member %d is back" % old.id) in events_of(witness), "its return")
            self.assertEqual(events_of(witness)[0][0], "start")

            accept = {"Accept": "application/vnd.raftexample.cluster+json"}
            page = json.loads(witness.get("/", headers=accept).body)
            self.assertIn(lost[1], [event["text"] for event in page["events"]])
            self.assertIsInstance(json.loads(witness.page("/status?minutes").body)["minutes"], list)

    def test_outage_is_among_the_events_of_every_node(self):
        def outages(node):
            return [text.split(" for ")[0] for kind, text in events_of(node) if kind == "outage"]

        with clock.TimedCluster(3) as c:
            c.wait_ready()
            c.pass_time(1)
            c[1].kill()
            c[2].kill()
            c.hurry_until(lambda: c[3].said("reaches no majority"), "the survivor to notice")
            c.pass_time(30)
            c[1].start(wait=False)
            c[2].start(wait=False)
            c.hurry_until(c.leader, "a leader")
            for node in c[1], c[2]:
                wait_for(
                    lambda node=node: (
                        outages(node)[-2:] == ["this node was down or unreachable", "the cluster had no majority"]
                    ),
                    "the outage at a node that was down",
                )
            wait_for(lambda: outages(c[3])[-1] == "this node reached no majority", "the outage at the survivor")
            self.assertEqual(len(c[3].said("reaches no majority")), 1)


class OtherNodes(unittest.TestCase):
    def serve(self, members):
        """Return the URL of a node that responds to each GET with a page about the cluster."""
        page = json.dumps({"id": "1", "members": members, "asking": False})
        return self.enterContext(FakeServer(lambda r: r.reply(200, page) if r.command == "GET" else r.reply(501))).url

    def test_status_waits_for_a_node_without_members(self):
        """A new node has none until it has applied the entries that add them."""
        url = self.serve([])
        self.assertIn("waiting: %s is starting" % url, command("status", url, "--wait", "--timeout", "2s", status=1))
