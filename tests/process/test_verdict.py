"""After each kind of accident, `raftexample status` and the JSON for the web pages say the same, and
what they say is true."""

import json
import os
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, status
from tests.lib.python.lost_disks import start, wait_ready, wipe
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import Closed, http
from tests.lib.python.secret import SecretCluster
from tests.lib.python.waiting import wait_for

CLUSTER_PAGE = {"Accept": "application/vnd.raftexample.cluster+json"}
ALL_UP = "All 3 members are up"


def verdict_at(node):
    """Return the verdict at the client port, or None while that port is closed."""
    try:
        return json.loads(node.get("/", headers=CLUSTER_PAGE).body)["verdict"]
    except OSError, Closed:
        return None


def states_of(report):
    return {m["id"]: (m["state"], m["safe_to_restart"]) for m in report["members"]}


def agreed_verdict(node, headline):
    """Wait until the client port, the peer port and `status` agree on a verdict with this headline."""

    def agree():
        verdict = verdict_at(node)
        if verdict is None or verdict["headline"] != headline:
            return None
        code, report, _ = status(client_url(node))
        at_peer_port = json.loads(node.page("/status?verdict").body)["verdict"]
        assert (code == 0) == (report["severity"] == "good"), report
        is_same = (
            report["summary"] == "%(headline)s. %(detail)s" % verdict
            and report["severity"] == verdict["severity"] == at_peer_port["severity"]
            and report["advice"] == verdict["advice"]
            and states_of(report) == states_of(verdict) == states_of(at_peer_port)
        )
        return verdict if is_same else None

    return wait_for(agree, headline)


def safe_ids(verdict):
    return [m["id"] for m in verdict["members"] if m["safe_to_restart"]]


class Verdicts(unittest.TestCase):
    def test_alarms_and_a_refused_write(self):
        with Cluster(3, flags={"max_data": 4 << 20}) as c:
            self.assertEqual(safe_ids(agreed_verdict(c[1], ALL_UP)), ["1", "2", "3"])

            c[1].call("maintenance/alarm", action="ACTIVATE", memberID=2, alarm="NOSPACE")
            self.assertEqual(agreed_verdict(c[1], "The alarm NOSPACE is on")["severity"], "bad")
            c[1].call("maintenance/alarm", action="DEACTIVATE", memberID=2, alarm="NOSPACE")

            c[1].call("maintenance/alarm", action="ACTIVATE", memberID=2, alarm="CORRUPT")
            for node in (c[1], c[2]):
                verdict = agreed_verdict(node, "Member 2 has corrupt data")
                self.assertEqual((verdict["severity"], safe_ids(verdict)), ("bad", []))
                self.assertNotIn(client_url(c[2]), verdict["advice"][0]["command"])
            self.assertEqual(status(client_url(c[1]), "--wait", "--may-restart", 2)[0], 1)
            c[1].call("maintenance/alarm", action="DEACTIVATE", memberID=2, alarm="CORRUPT")

            limit = c[1].status()["data_limit"]
            for i in range(4):
                self.assertEqual(c[1].put("/%d" % i, b"x" * int(0.2225 * limit)).status, 204)
            self.assertEqual(c[1].put("/large", b"x" * (limit // 5)).status, 507)
            verdict = agreed_verdict(c[1], "The store had no room for a large write")
            self.assertRegex(verdict["store"]["text"], "89 % of the limit. Smaller writes still work")
            self.assertNotIn("that add data are refused", str(verdict))
            self.assertEqual(c[1].put("/small", "v").status, 204)

    def test_majority_is_lost_before_anybody_looks(self):
        with Cluster(3) as c:
            c[2].kill()
            c[3].kill()
            verdict = agreed_verdict(c[1], "No majority")
            self.assertEqual([m["state"] for m in verdict["members"][1:]], ["down", "down"])
            self.assertEqual(safe_ids(verdict), [])
            self.assertIn("Start the nodes 2, 3", verdict["advice"][0]["text"])
            self.assertNotIn("replace", str(verdict))

    def test_wiped_member(self):
        with Cluster(3, start=False) as c:
            start(c.nodes)
            wait_ready(c.nodes)
            for i in range(8):
                c[1].put("/%d" % i, os.urandom(1 << 19))
            agreed_verdict(c[1], ALL_UP)
            wipe([c[2]])
            agreed_verdict(c[1], "Member n2 is down")
            seen = []

            def is_healed():
                seen.append(verdict_at(c[1]))
                return seen[-1]["severity"] == "good"

            start([c[2]])
            wait_for(is_healed, "the new member")
            self.assertEqual(seen[-1]["headline"], ALL_UP)
            self.assertNotIn("two voters", str(seen))
            self.assertNotIn("joins a cluster, and waits until", str(seen))

    def test_node_that_waits_serves_its_pages(self):
        with Cluster(3, start=False) as c:
            start([c[1]])
            headline = "The only node that answers is waiting"
            wait_for(lambda: "may have data" in str(verdict_at(c[1])), "its reason")
            self.assertEqual(verdict_at(c[1])["headline"], headline)
            self.assertEqual(json.loads(c[1].page("/status?verdict").body)["verdict"]["headline"], headline)
            self.assertEqual(status(client_url(c[1]))[1]["summary"], headline + ".")
            for path in ("/", "/?cluster"):
                r = c[1].get(path, headers={"Accept": "text/html"})
                self.assertEqual(r.status, 503)
                self.assertRegex(r.body, b"(?s)<script.*<noscript>.*may have data")

    def test_metrics_port_keeps_what_other_members_say(self):
        """With a secret, a stranger cannot ask them."""
        with SecretCluster(3) as c:
            node, port = c.nodes[0], free_port()
            node.stop()
            node.start(listen_metrics="127.0.0.1:%d" % port)

            def good_page():
                page = json.loads(http(port, "GET", "/status?verdict").body)
                return page["verdict"]["headline"] == ALL_UP and page

            node.wait(node.is_ready, "readiness")
            page = wait_for(good_page, ALL_UP)
            self.assertEqual(list(page), ["verdict"])
            self.assertEqual([m["is_self"] for m in page["verdict"]["members"] if "client_url" in m], [True])
