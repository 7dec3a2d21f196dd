"""The live page at the peer port, the metrics port and the client port: its header fields, and
what a browser shows when the leader changes and nodes die. For accidents, see test_page_verdict.py.
"""

import base64
import hashlib
import json
import re
import unittest

import pytest

from tests.lib.python import browser
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.keys_page import Page
from tests.lib.python.lost_disks import data_of, start, wait_ready
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import http
from tests.lib.python.settings import BINARY
from tests.lib.python.tabs import Tab, safe_on_page
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow


def hash_of(html, tag):
    """Return the source expression of the only tag of this kind for the content
    security policy."""
    content = re.search(rb"<%s\b[^>]*>(.*?)</%s>" % (tag, tag), html, re.S).group(1)
    return "'sha256-%s'" % base64.b64encode(hashlib.sha256(content).digest()).decode()


class Fields(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(2))

    def test_page_and_policy(self):
        page = self.cluster[1].page("/")
        self.assertEqual(page.status, 200)
        self.assertEqual(page.headers["content-type"], "text/html; charset=utf-8")
        self.assertEqual(page.headers["cache-control"], "no-store")
        self.assertEqual(page.headers["content-security-policy"], "frame-ancestors 'none'")
        policy = re.search(rb'Content-Security-Policy" content="([^"]*)"', page.body)
        for tag in (b"style", b"script"):
            want = "%s-src %s;" % (tag.decode(), hash_of(page.body, tag))
            self.assertIn(
                want, policy.group(1).decode(), "put this into the policy of src/modules/pages/live_page.html: " + want
            )

    def test_client_port(self):
        """Only browsers get the page, by the same rules as the page of the keys."""
        node = self.cluster[1]
        html = {"Accept": "text/html"}
        page = node.get("/?cluster", headers=html)
        self.assertEqual(page.body, node.page("/").body)
        self.assertEqual(page.headers["content-security-policy"], "frame-ancestors 'none'")
        self.assertEqual(node.put("/?cluster", "v").status, 204)
        self.assertEqual(node.get("/?cluster").body, b"v")
        link = {"Sec-Fetch-Site": "cross-site", "Sec-Fetch-Mode": "navigate", "Sec-Fetch-Dest": "document"}
        for headers, status in (
            (link, 200),
            ({**link, "Sec-Fetch-Dest": "iframe"}, 403),
            ({**link, "Host": "example.com"}, 421),
        ):
            with self.subTest(headers):
                self.assertEqual(
                    [node.get(path, headers={**html, **headers}).status for path in ("/", "/?cluster")],
                    [status, status],
                )

    def test_pages_of_other_members_may_not_read(self):
        c = self.cluster
        headers = {"Origin": c[2].url, "Sec-Fetch-Site": "same-site", "Sec-Fetch-Mode": "cors"}
        r = http(c[1].peer_port, "GET", "/status", headers=headers)
        self.assertEqual((r.status, r.headers.get("access-control-allow-origin")), (403, None))


@pytest.mark.needs(browser.PROGRAM)
class Shown(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(browser.Browser(flags=browser.ONE_PROCESS))

    def setUp(self):
        self.cluster = self.enterContext(TimedCluster(3))
        self.browser.new_tab()
        self.addCleanup(self.browser.call, "Page.close")

    def roles(self):
        """Return the role that the page shows for each member, by id."""
        return {
            int(member_id): role
            for member_id, role in self.browser.run(
                "[...document.querySelectorAll('.member')].map("
                "(m) => [m.dataset.id, m.querySelector('.role').textContent])"
            )
        }

    def wait_roles(self, roles):
        wait_for(lambda: self.roles() == roles, "the page to show %s" % roles)

    def wait_text(self, selector, text):
        wait_for(lambda: text in self.browser.run("document.querySelector('%s')?.textContent ?? ''" % selector), text)

    def wait_down(self, node):
        self.wait_text('.member[data-id="%d"][data-state=down] .note' % node.id, "down")

    def test_leader_change_and_dead_nodes(self):
        c = self.cluster
        first = c.wait_leader()
        own, other = c.followers()
        self.browser.open(own.url + "/")
        self.wait_roles({first.id: "Leader", own.id: "Voter", other.id: "Voter"})
        self.wait_text("#verdict", "All 3 members are up")

        first.kill()
        second = c.wait_leader()
        self.wait_roles({node.id: "Leader" if node is second else "Voter" for node in c.nodes})
        self.wait_down(first)
        self.wait_text("#verdict", "Member %d is down" % first.id)
        self.wait_text("#events", "Member %d leads" % second.id)

        other.kill()
        self.wait_text("#verdict", "No majority")
        first.start()
        other.start()
        self.wait_text("#verdict", "All 3 members are up")
        self.wait_text("#events", "Member %d is back" % first.id)

        own.kill()
        self.wait_text("#verdict", "This node does not answer")
        self.wait_roles({node.id: "" for node in c.nodes})
        self.browser.follow("#detail a")
        self.wait_text("#verdict", "Member %d is down" % own.id)

    def test_members_come_and_go(self):
        c = self.cluster
        self.browser.open(c[1].url + "/")
        self.wait_text("#verdict", "All 3 members are up")
        new = c.add_node(4)
        self.assertEqual(c[1].http("POST", "/4", new.url).status, 204)
        new.start()
        self.wait_text("#verdict", "All 4 members are up")
        self.wait_text("#events", "Member 4 was added")
        self.assertEqual(c[1].http("DELETE", "/4").status, 204)
        self.wait_text("#events", "4 was removed")
        self.assertNotIn(4, self.roles())

    def test_member_that_was_never_there(self):
        """The id of the member is too large for a JavaScript number."""
        c = self.cluster
        big = 2**64 - 1
        self.browser.open(c.wait_leader().url + "/")
        self.wait_text("#verdict", "All 3 members are up")
        self.assertEqual(c[1].http("POST", "/%d" % big, "http://127.0.0.1:%d" % free_port()).status, 204)
        self.wait_text("#advice", "--id %d " % big)
        self.assertEqual(self.roles()[big], "Non-voter")

    def test_paused(self):
        self.browser.open(self.cluster[1].url + "/")
        self.wait_text("#verdict", "All 3 members are up")
        self.browser.run("document.querySelector('#pause').click()")
        self.wait_text("#verdict", "Paused")
        self.wait_text("title", "Paused")
        self.wait_text("#detail", "The page shows the state at ")
        # The plots still follow the size of the window.
        self.browser.resize(420, 900)
        wait_for(
            lambda: self.browser.run(
                "[...document.querySelectorAll('#rate-plot .grid')].every((line) =>"
                "line.x2.baseVal.value === document.querySelector('#rate-plot').clientWidth)"
            ),
            "a narrow plot",
        )
        self.browser.run("document.querySelector('#pause').click()")
        self.wait_text("#verdict", "All 3 members are up")
        # Simulate a hidden tab.
        self.browser.run(
            "Object.defineProperty(document, 'hidden',"
            "{value: true, configurable: true});"
            "document.dispatchEvent(new Event('visibilitychange'))"
        )
        self.wait_text("title", "Paused")
        self.browser.run("delete document.hidden;document.dispatchEvent(new Event('visibilitychange'))")
        self.wait_text("title", "All 3 members are up")

    def test_browser_without_a_network(self):
        def set_offline(is_offline):
            self.browser.call(
                "Network.emulateNetworkConditions",
                offline=is_offline,
                latency=0,
                downloadThroughput=-1,
                uploadThroughput=-1,
            )

        self.browser.open(self.cluster[1].url + "/")
        self.wait_text("#verdict", "All 3 members are up")
        self.browser.call("Network.enable")
        set_offline(True)
        self.wait_text("#detail", "This browser is offline. The state of the cluster is unknown.")
        set_offline(False)
        self.wait_text("#verdict", "All 3 members are up")


@pytest.mark.needs(browser.PROGRAM)
class Metrics(unittest.TestCase):
    def test_members_with_tls(self):
        """The page at the port of --listen-metrics shows all members, although the browser
        has no certificate for their peer ports."""
        with Cluster(3, certs="certs", start=False) as c, browser.Browser() as b:
            ports = {node.id: free_port() for node in c.nodes}
            for node in c.nodes:
                node.start(listen_metrics="127.0.0.1:%d" % ports[node.id])
            with Tab(b, "http://127.0.0.1:%d/" % ports[c.followers()[0].id]) as tab:
                tab.wait(lambda shown: len(safe_on_page(shown)) == 3, "all members")


class ClientPort(Page):
    def make_cluster(self):
        """Members need certificates, so the browser cannot open any peer port."""
        return Cluster(3, certs="certs")

    def test_tab_shows_all_members(self):
        c = self.cluster
        self.node, other = c.followers()
        self.node.put("/a", "a key")
        self.browser.call("Security.setIgnoreCertificateErrors", ignore=True)
        self.browser.open("https://127.0.0.1:%d/#key=/a" % self.node.port)
        self.wait_value("a key")
        self.wait_text("#verdict", "All 3 members are up")
        self.browser.follow("#members-page")
        self.wait_text(".member[data-role=leader] h3", "Member %d" % c.leader().id)
        self.wait_text("#verdict", "All 3 members are up")
        wait_for(lambda: self.node.put("/k", "v") and self.text("#latency") != "\u2013", "a latency")
        other.kill()
        self.wait_text("#verdict", "Member %d is down" % other.id)
        self.assertEqual(self.text(".member[data-state=down] h3 a"), "Member %d" % other.id)
        self.assertNotIn("up to date", self.text(".replica.gone"))
        self.assertEqual(
            self.browser.run(
                "performance.getEntriesByType('resource').map(({name}) => name)"
                ".filter((url) => new URL(url).origin !== location.origin)"
            ),
            [],
        )

        # The end of this node reveals nothing about the others.
        other.start()
        self.node.stop()
        self.wait_text("#verdict", "This node does not answer")
        self.node.start()
        self.wait_text("#verdict", "All 3 members are up")
        self.browser.follow("#keys")
        self.wait_value("a key")


class OpenedLater(Page):
    """The page shows what happened before it was opened."""

    def make_cluster(self):
        return TimedCluster(3, start=False)

    @staticmethod
    def leader_among(nodes):
        return next((node for node in nodes if json.loads(node.page("/status").body).get("role") == "leader"), None)

    def test_after_a_failover(self):
        c = self.cluster
        start(c.nodes)
        wait_ready(c.nodes)
        lost = wait_for(lambda: self.leader_among(c.nodes), "a leader")
        others = [node for node in c.nodes if node is not lost]
        self.node = others[0]
        for _ in range(3):
            c.pass_time(61, step_ms=61000)
            c.pass_time(1)
        lost.kill()
        leader = wait_for(lambda: self.leader_among(others), "another leader")
        for url in ("http://127.0.0.1:%d/?cluster" % self.node.port, self.node.url + "/"):
            with self.subTest(url):
                self.browser.leave("location = '%s'" % url)
                self.wait_text("#verdict", "Member n%d is down" % lost.id)
                self.wait_text("#events", "Member n%d leads" % leader.id)
                self.assertEqual(self.text(".member[data-state=down] h3 a"), "n%d" % lost.id)
                self.assertRegex(self.text("#rate-plot"), "[3-9] minutes ago")
                self.assertFalse(self.browser.run("document.querySelector('#replicas').checkVisibility()"))
                self.click("#raft summary")
                self.assertTrue(self.browser.run("document.querySelector('#replicas').checkVisibility()"))
                self.wait_text("#replicas", ", term ")


class Labels(Page):
    # Returns the texts that cover each other, or extend beyond the window.
    COLLISIONS = """(() => {
        const walker = document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT);
        const boxes = [];
        // The list of events scrolls, so some of its items are out of sight.
        const isUnseen = (element) => element.closest('.unseen') || !element.checkVisibility() ||
            element.closest('#events li')?.getBoundingClientRect().bottom > element.closest('#events')?.getBoundingClientRect().bottom;
        while (walker.nextNode()) {
            const range = new Range();
            range.selectNode(walker.currentNode);
            if (walker.currentNode.data.trim() !== '' && !isUnseen(walker.currentNode.parentElement)) {
                boxes.push(...[...range.getClientRects()].map((box) => [box, walker.currentNode.data]));
            }
        }
        const cover = (a, b) => Math.min(a.right, b.right) - Math.max(a.left, b.left) > 2 && Math.min(a.bottom, b.bottom) - Math.max(a.top, b.top) > 4;
        return boxes.filter(([a], i) => a.left < 0 || a.right > innerWidth || boxes.some(([b], k) => k !== i && cover(a, b))).map(([, text]) => text);
    })()"""

    def make_cluster(self):
        return Cluster(3, start=False)

    def check(self):
        for width in (1440, 900, 390):
            self.browser.resize(width, 900)
            self.browser.run("new Promise((done) => { requestAnimationFrame(() => requestAnimationFrame(done)); })")
            self.assertEqual(self.browser.run(self.COLLISIONS), [], width)

    def test_long_names_and_quick_changes_of_the_leader(self):
        c = self.cluster
        names = {node: "etcdproductioneucentral1bkuberneteseventsnode%d" % node.id for node in c.nodes}
        members = ",".join("%s=%s" % (name, node.url) for node, name in names.items())
        for node, name in names.items():
            node.command = lambda node=node, name=name: [
                BINARY,
                "--members",
                members,
                "--name",
                name,
                "--port",
                str(node.port),
                "--data-dir",
                data_of(node),
            ]
            node.start()
        wait_ready(c.nodes)
        self.browser.open(self.node.url + "/")
        self.wait_text("#verdict", "All 3 members are up")
        for node in c.nodes:
            command("move-leader", client_url(node), names[node])
            self.wait_text(".member[data-role=leader] h3", names[node])
        self.click("#raft summary")
        self.check()
        self.open()
        self.wait_text("#members", "(leader) up, safe to restart")
        self.check()
