"""The header of the page of the keys, which shows the state of the members. For accidents, see
test_page_verdict.py."""

import json

import pytest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.keys_page import Page
from tests.lib.python.lost_disks import lose_majority, start, wipe
from tests.lib.python.ports import free_port
from tests.lib.python.users import enable_users, token_of
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow


class Display(Page):
    """How the pages show verdicts that we make up."""

    def setUp(self):
        super().setUp()
        self.browser.before_page("""
            const ask = window.fetch;
            window.fetch = (path, options) => (window.madeUp && /cluster\\+json/.test(options.headers?.Accept)
                ? Promise.resolve(new Response(window.madeUp)) : ask(path, options));""")
        self.open()
        self.wait_text("#verdict", "The only member is up")

    def say(self, url="http://10.0.0.%d:2380", client_urls=("", "", ""), **fields):
        """Replace the responses of the node from now on. `fields` are those of the verdict."""
        members = [
            {
                "id": str(i),
                "name": "db%d" % i,
                "peer_url": url % i,
                "client_url": page,
                "role": "voter",
                "is_self": i == 1,
                "state": "up",
                "severity": "good",
                "text": "up",
                "lag": 0,
                "progress": None,
            }
            for i, page in enumerate(client_urls, 1)
        ]
        verdict = {
            "severity": "good",
            "headline": "All is well",
            "detail": "",
            "progress": None,
            "members": members,
            "advice": [],
            "warnings": [],
            "store": None,
            "protection": None,
            **fields,
        }
        own = json.dumps({"id": 1, "keys": 100263, "data_bytes": 27e6, "data_limit": 1.8e9})
        answer = {"members": [{"id": "1", "status": own}], "minutes": [], "verdict": verdict}
        self.browser.run("window.madeUp = %s" % json.dumps(json.dumps(answer)))

    def test_texts_are_no_markup(self):
        text = "<b>a</b>"
        for tab in ("Keys", "Cluster"):
            with self.subTest(tab):
                self.say(
                    headline=text,
                    detail=text,
                    advice=[{"text": text, "command": text}],
                    warnings=[{"text": text, "remedy": text}],
                )
                self.wait_text("#verdict", text)
                self.assertEqual(
                    [self.text(part) for part in ("#detail", "#advice", "#warnings")],
                    [text, text + " " + text, "%s. What to do: %s." % (text, text)],
                )
            if tab == "Keys":
                self.browser.follow("#members-page")

    def test_headline(self):
        self.say()
        self.wait_text("#cluster", "10.0.0.1, 10.0.0.2, 10.0.0.3")
        self.wait_text("#summary", "3 members \u00b7 100,263 keys \u00b7 25.7 MiB of 1.7 GiB")
        self.wait_text("title", "10.0.0.1, 10.0.0.2, 10.0.0.3")
        self.say(url="http://kv%d.prod-eu.example:2380")
        wait_for(lambda: self.text("#cluster") == "prod-eu.example", "what their hosts have in common")

    def test_links_that_a_browser_can_follow(self):
        self.say(
            client_urls=("http://10.0.0.1:2379", "http://10.0.0.2:6000", "javascript:void(0)", "http://10.0.0.4:2379")
        )
        self.wait_text("#members", "db4")
        # A member that is down has no client URL in the verdict, but may return.
        self.say(client_urls=("", "", "", ""), headline="Others are down")
        self.wait_text("#verdict", "Others are down")
        self.browser.run("window.madeUp = 'no answer'")
        self.wait_text("#detail", "Open the page of db4.")

    def test_link_keeps_the_chosen_key(self):
        self.node.put("/k", "v")
        self.choose("/k")
        self.wait_value("v")
        self.say(client_urls=["http://kv%d.example:2379" % i for i in (1, 2, 3)])
        self.wait_text("#members", "db3")
        self.browser.run("window.madeUp = 'no answer'")
        self.wait_text("#state", "This node does not answer. Open the page of db2 or db3.")
        self.wait_text("#moment", "As it was at ")
        self.assertEqual(
            self.browser.run("""(() => {
            const link = document.querySelector('#detail a');
            link.addEventListener('click', (event) => event.preventDefault());
            link.click();
            return link.href;
        })()"""),
            "http://kv2.example:2379/#key=/k",
        )


class Members(Page):
    n_nodes = 3

    def test_headline(self):
        """The node that serves the page requests the status of the others, so the
        browser needs only this node."""
        lead = self.cluster.wait_leader()
        self.node, other = self.cluster.followers()
        self.node.put("/k", "v")
        self.open()
        # While the node is waiting for the others, the headline must not be "No
        # majority".
        wait_for(
            lambda: self.text("#verdict") not in ("", "Contacting this node", "Waiting for the members to answer"),
            "a headline",
        )
        self.assertEqual(self.text("#verdict"), "All 3 members are up")
        self.wait_text("#detail", "Writes continue if one fails")
        # Later responses must not end a selection.
        self.wait_text("#members", "(leader) up, safe to restart")
        self.browser.run("getSelection().selectAllChildren(document.querySelector('#members b'))")
        n_asked = "performance.getEntriesByName(location.href, 'resource').length"
        before = self.browser.run(n_asked)
        wait_for(lambda: self.browser.run(n_asked) > before + 2, "more answers")
        self.assertIn("safe to restart", self.browser.run("getSelection().toString()"))
        other.kill()
        self.wait_text("#verdict", "Member %d is down" % other.id)
        self.wait_text("#members", "Member %d (leader) up, do not restart" % lead.id)
        self.assertNotIn("safe to restart", self.text("#members"))
        self.assertEqual(self.text("#members .good"), "")
        self.wait_text("#advice", "member replace http://127.0.0.1:%d %d " % (self.node.port, other.id))
        lead.kill()
        self.wait_text("#verdict", "No majority")
        self.assertTrue(self.browser.run("document.querySelector('#stale').checkVisibility()"))
        self.choose("/k")
        self.wait_value("v")
        other.start()
        lead.start()
        self.wait_text("#verdict", "All 3 members are up")


class LostMajority(Page):
    def make_cluster(self):
        return Cluster(3, start=False)

    def test_both_pages_have_the_reason(self):
        lose_majority(self.cluster)
        self.open()
        self.wait_text("#members", "n2 waiting")
        self.wait_text("#warnings", "2 of 3 voters have no data")
        self.assertEqual(self.text("#advice"), "", "nobody needs to be started")
        self.browser.follow("#members-page")
        self.wait_text(".member[data-state=waiting] .note", "waiting")
        self.wait_text("#warnings", "--in-place")

    def test_all_nodes_wait(self):
        """The page stays open while its process has no node, and so no members."""
        lose_majority(self.cluster)
        self.open()
        self.wait_text("#verdict", "No majority")
        wipe(self.cluster.nodes)
        start(self.cluster.nodes, if_empty="wait")
        self.wait_text("#verdict", "All 3 nodes that answer are waiting")
        for node in self.cluster.nodes:
            node.wait_said("raftexample init")
            reason = json.loads(node.page("/status").body)["waits_for"]
            self.wait_text("#warnings", reason)


class TwoVoters(Page):
    n_nodes = 2

    def test_third_member_is_missing(self):
        self.open()
        self.wait_text("#detail", "Writes stop if a voter fails")
        self.wait_text("#members", "(leader) up, do not restart")
        self.wait_text("#warnings", "the loss of either stops all writes")


class NewMember(Page):
    def check(self, page, url, peer_scheme, *flags):
        """The page shows the command that `member add` prints."""
        printed = command("member", "add", url, 16, "%s://127.0.0.1:%d" % (peer_scheme, free_port()), *flags)
        self.browser.open(page)
        self.wait_text("#advice", "--join")
        self.assertEqual(
            [self.text("#advice li:last-child code")],
            [line.strip() for line in printed.splitlines() if " --join " in line],
        )

    def test_plain(self):
        self.check(client_url(self.node), client_url(self.node), "http")

    def test_with_tls_and_users(self):
        c = self.enterContext(Cluster(1, certs="certs"))
        enable_users(c[1])
        self.browser.call("Security.setIgnoreCertificateErrors", ignore=True)
        url = "https://127.0.0.1:%d" % c[1].port
        self.check(url, url, "https", "--cacert", c.flags["peer_ca"], "--token", token_of(c[1], "root"))


class Phone(Page):
    n_nodes = 3

    def test_keys_begin_on_the_first_screen(self):
        self.node.put("/k", "v")
        self.browser.resize(375, 600)
        self.open()
        self.wait_rows("/k")
        wait_for(lambda: self.text("#members").count("safe to restart") == 3, "all members to be well")
        self.assertLess(self.browser.run("document.querySelector('#tree li').getBoundingClientRect().bottom"), 600)
        self.cluster[3].kill()
        wait_for(lambda: self.browser.run("document.querySelector('#members .bad')?.offsetHeight"), "the dead member")
