"""The headline of the page of the keys, which describes the state of the members."""

import hashlib
import json
import os

import clock
from cluster import Cluster, free_port, wait_for
from keys_page import Page
from test_commands import client_url, command
from test_lost_disks import lose_majority, start, wipe

prepare = clock.prepare


class Sentences(Page):
    """The headlines of the page for different responses of the members."""

    def say(self, statuses, n_members=3, url="http://10.0.0.%d:2380"):
        """Replace the responses of the node from now on. The first status is its own,
        and it is the leader."""
        members = [{"id": i, "name": "db%d" % i, "url": url % i, "role": "voter"} for i in range(1, n_members + 1)]
        own = {"id": 1, "leader": 1, "term": 2, "keys": 100263, "data_bytes": 27e6, "data_limit": 1.8e9,
               "healthy": True, "reason": "", "warning": "", "progress": {}, "members": members}
        texts = [None if status is None else json.dumps({**own, "id": i, "name": "db%d" % i, **status})
                 for i, status in enumerate(statuses, 1)]
        answer = {"id": "1", "asking": False, "protection": "", "minutes": [],
                  "members": [{"id": str(i), "status": text} for i, text in enumerate(texts, 1)]}
        self.browser.run("window.cluster = %s" % json.dumps(json.dumps(answer)))

    def setUp(self):
        super().setUp()
        self.browser.before_page("""
            const ask = window.fetch;
            window.fetch = (path, options) => (window.cluster && /cluster\\+json/.test(options.headers?.Accept)
                ? Promise.resolve(new Response(window.cluster)) : ask(path, options));""")
        self.open()

    def check(self, verdict, detail, *members):
        wait_for(lambda: self.text("#verdict") == verdict and self.text("#detail") == detail,
                 "%s. %s" % (verdict, detail))
        wait_for(lambda: self.browser.run("[...document.querySelectorAll('#members li')]"
                                          ".map((item) => item.textContent)") == list(members), members)
        self.assertEqual(self.browser.run("[...document.querySelectorAll('#members .good')].map((item) => item.textContent)"),
                         [text for text in members if text.endswith("safe to restart")])

    def test_listed_node_that_is_no_member(self):
        self.say([{}, {}, {}])
        self.browser.run("""window.cluster = JSON.stringify({...JSON.parse(window.cluster), listed: [
            {name: 'db1', url: 'http://10.0.0.1:2380', waits_for: ''},
            {name: 'db4', url: 'http://10.0.0.4:2380', waits_for: 'db1 has <b>another</b> history'}]})""")
        self.wait_text("#warnings", "db4 says")
        self.assertEqual(self.text("#warnings"), "db4 says: db1 has <b>another</b> history")

    def test_sentences(self):
        safe = {str(i): {"safe": True} for i in (1, 2, 3)}
        unsafe = {str(i): {"safe": False, "waits_for": "majority"} for i in (1, 2, 3)}

        def lacks(**what):
            return {"restart": {**unsafe, "3": {"safe": True, **what}}, "spare_voters": 0}
        up = "All 3 members are up"
        for leader, others, *want in (
                ({"restart": safe, "spare_voters": 1}, [{}, {}], up, "db1 leads. Writes continue if 1 voter fails.",
                 "db1 leads, safe to restart", "db2 safe to restart", "db3 safe to restart"),
                (lacks(waits_for="entries", entries=90000, seconds=12), [{}, {}], up,
                 "db1 leads. Writes stop if a voter fails before db3 has caught up.",
                 "db1 leads, do not restart yet", "db2 do not restart yet", "db3 catching up, 12 s"),
                (lacks(waits_for="snapshot"), [{}, {}], up,
                 "db1 leads. Writes stop if a voter fails before db3 has caught up.",
                 "db1 leads, do not restart yet", "db2 do not restart yet", "db3 needs a snapshot"),
                (lacks(waits_for="connection"), [{}, None], "db3 does not answer",
                 "db1 leads. Writes stop if a voter fails now.",
                 "db1 leads, do not restart yet", "db2 do not restart yet", "db3 does not answer"),
                ({}, [{}, {}], up, "db1 leads.", "db1 leads", "db2 follows", "db3 follows"),
                ({"restart": safe, "spare_voters": 1}, [{"healthy": False, "reason": "the disk is slow"}, {}],
                 "db2 is not healthy: the disk is slow", "db1 leads. Writes continue if 1 voter fails.",
                 "db1 leads, safe to restart", "db2 the disk is slow", "db3 safe to restart"),
                ({"restart": safe, "spare_voters": 1, "full": True}, [{}, {}], "No room for more keys",
                 "Writes that need memory are refused. db1 leads. Writes continue if 1 voter fails.",
                 "db1 leads, safe to restart", "db2 safe to restart", "db3 safe to restart"),
                ({"leader": 0}, [{"leader": 0}, {"leader": 0}], "Electing a leader",
                 "Requests wait until there is one.", "db1 follows", "db2 follows", "db3 follows"),
                ({"leader": 0}, [None, None], "No majority",
                 "1 of 3 voters answers. Nothing can be written until 2 answer. This page shows the keys as "
                 "they were.", "db1 follows", "db2 does not answer", "db3 does not answer")):
            with self.subTest(want[1]):
                self.say([leader, *others])
                self.check(*want)

    def test_headline(self):
        self.say([{}, {}, {}])
        self.wait_text("#cluster", "10.0.0.1, 10.0.0.2, 10.0.0.3")
        self.wait_text("#summary", "3 members \u00b7 100,263 keys \u00b7 25.7 MiB of 1.7 GiB")
        self.wait_text("title", "10.0.0.1, 10.0.0.2, 10.0.0.3")
        self.say([{}, {}, {}], url="http://kv%d.prod-eu.example:2380")
        wait_for(lambda: self.text("#cluster") == "prod-eu.example", "what their hosts have in common")

    def test_advice_of_a_node_replaces_ours(self):
        self.say([{}, {}, None])
        self.wait_text("#steps", "member replace")
        lost = {"warning_details": [{"code": "member_disconnected", "cause": "db3 is lost", "remedy": "start it"}]}
        self.say([lost, lost, None])
        self.wait_text("#warnings", "db3 is lost")
        self.assertEqual((self.text("#warnings"), self.text("#steps")), ("db1, db2: db3 is lost. What to do: start it.", ""))

    def test_port_that_browsers_refuse(self):
        self.say([{}, {"client_url": "http://10.0.0.2:6000"}, {"client_url": "http://10.0.0.3:2379"}])
        self.wait_text("#members", "db2")
        self.browser.run("window.cluster = 'no answer'")
        self.wait_text("#detail", "Open the page of db3.")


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
        wait_for(lambda: self.text("#verdict") not in ("", "Contacting this node"), "a headline")
        self.assertEqual(self.text("#verdict"), "All 3 members are up")
        self.wait_text("#detail", "Writes continue if 1 voter fails")
        # Later responses must not end a selection.
        self.wait_text("#members", "leads, safe to restart")
        self.browser.run("getSelection().selectAllChildren(document.querySelector('#members b'))")
        n_asked = "performance.getEntriesByName(location.href, 'resource').length"
        before = self.browser.run(n_asked)
        wait_for(lambda: self.browser.run(n_asked) > before + 2, "more answers")
        self.assertIn("safe to restart", self.browser.run("getSelection().toString()"))
        other.kill()
        self.wait_text("#verdict", "Member %d does not answer" % other.id)
        self.wait_text("#members", "Member %d leads, do not restart yet" % lead.id)
        self.assertEqual(self.text("#members .good"), "")
        self.wait_text("#steps", "member replace http://127.0.0.1:%d %d 4 " % (self.node.port, other.id))
        lead.kill()
        self.wait_text("#verdict", "No majority")
        self.wait_text("#detail", "This page shows the keys as they were")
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
        self.wait_text("#members", "n2 is waiting")
        self.wait_text("#detail", "says: 2 of 3 voters have no data")
        self.assertEqual(self.text("#steps"), "", "nobody needs to be started")
        self.browser.follow("#members-page")
        self.wait_text(".gone .role", "Waiting")
        self.wait_text(".gone .note", "--in-place")

    def test_all_nodes_wait(self):
        """The page stays open while its process has no node, and so no members."""
        lose_majority(self.cluster)
        self.open()
        self.wait_text("#verdict", "No majority")
        wipe(self.cluster.nodes)
        start(self.cluster.nodes, if_empty="wait")
        self.wait_text("#verdict", "This node is waiting")
        for node in self.cluster.nodes:
            node.wait_said("raftexample init")
            reason = json.loads(node.page("/status").body)["waits_for"]
            self.wait_text("#warnings", "n%d says: %s" % (node.id, reason))


class TwoVoters(Page):
    n_nodes = 2

    def test_third_member_is_missing(self):
        self.open()
        self.wait_text("#verdict", "Only two voters")
        self.wait_text("#detail", "Writes stop if either of the two fails")
        self.wait_text("#members", "leads, writes stop without it")
        self.wait_text("#steps", "raftexample member add http://127.0.0.1:%d 3 " % self.node.port)


class NewMember(Page):
    def check(self, page, url, peer_scheme, *flags):
        """The page shows the command that `member add` prints."""
        printed = command("member", "add", url, 16, "%s://127.0.0.1:%d" % (peer_scheme, free_port()), *flags)
        self.browser.open(page)
        self.wait_text("#verdict", "Member 16 has not started yet")
        self.assertEqual([self.text("#steps")], [line.strip() for line in printed.splitlines() if " --join " in line])

    def test_plain(self):
        self.check(client_url(self.node), client_url(self.node), "http")

    def test_with_tls_and_tokens(self):
        c = self.enterContext(Cluster(1, certs="certs", start=False))
        tokens = os.path.join(c.dir, "tokens")
        with open(tokens, "w", encoding="utf-8") as f:
            f.write("%s read,members\n" % hashlib.sha256(b"secret").hexdigest())
        c.flags["tokens"] = tokens
        c.start()
        self.browser.call("Security.setIgnoreCertificateErrors", ignore=True)
        url = "https://127.0.0.1:%d" % c[1].port
        self.check(url, url, "https", "--cacert", c.flags["peer_ca"], "--token", "secret")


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
