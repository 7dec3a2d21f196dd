"""What both tabs show after accidents, on the playground and on a cluster with a secret."""

import contextlib
import itertools
import os
import re

import pytest

from tests.lib.python.accidents import ThinLink, fill, lose_disk, name_of, set_alarm, start_empty, status_at
from tests.lib.python.commands import client_url
from tests.lib.python.keys_page import Page, on_both_clusters
from tests.lib.python.ports import free_port
from tests.lib.python.tabs import Tab, differences, safe_on_page
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

ALL_UP = "All 3 members are up"
NAMES = ["db1", "db2", "db3"]


def has_verdict(shown):
    """On a machine that stalls, members answer late, and the page rightly says so for a moment."""
    return not shown["headline"].startswith("Waiting for")


class Accidents(Page):
    n_nodes = 3

    def setUp(self):
        super().setUp()
        self.a, self.b, self.c = self.cluster.nodes

    def open_tabs(self, node):
        """Open the tabs Cluster and Keys of a node."""
        return [self.enterContext(Tab(self.browser, self.url(place, node), self.token)) for place in ("?cluster", "")]

    def hurried(self):
        """Let timeouts expire soon, but leave the processor to the browser."""
        return self.cluster.hurried(pause_s=self.cluster.flags["tick_ms"] / 5000)

    def wait_all_up(self, tabs):
        for tab in tabs:
            tab.wait(lambda shown: shown["headline"] == ALL_UP and len(safe_on_page(shown)) == 3, "all to be well")

    def wait_same_as_status(self, tabs, node):
        for tab in tabs:
            with contextlib.suppress(AssertionError):
                wait_for(lambda tab=tab: not differences(tab.read(), status_at(node)), "the same verdict")
                continue
            self.assertEqual(differences(tab.read(), status_at(node)), {})

    def restart_all(self, **flags):
        self.cluster.flags.update(flags)
        for node in self.cluster.nodes:
            node.stop()
        with self.hurried():
            self.cluster.start()


class DeadNodes(Accidents):
    @on_both_clusters
    def test_own_node_dies(self):
        tabs = self.open_tabs(self.a)
        self.wait_all_up(tabs)
        self.a.kill()
        for tab, place in zip(tabs, ("?cluster", ""), strict=True):
            shown = tab.wait_headline("This node does not answer")
            self.assertEqual(shown["members"], {name_of(node): "unknown" for node in self.cluster.nodes})
            self.assertCountEqual(shown["links"], ["%s/%s" % (client_url(node), place) for node in (self.b, self.c)])
            self.assertNotRegex(
                tab.run("document.querySelector('#known, header').textContent"), "(?i)safe to|leader,|up to date"
            )
        self.assertEqual([tabs[0].read()[part] for part in ("store", "protection")], ["Unknown", "Unknown"])
        with self.hurried():
            self.a.start()
            self.wait_all_up(tabs)

    def test_links_begin_with_a_member_that_was_up(self):
        tabs = self.open_tabs(self.b)
        self.wait_all_up(tabs)
        self.a.kill()
        for tab in tabs:
            tab.wait_headline("Member 1 is down")
        self.b.kill()
        for tab, place in zip(tabs, ("?cluster", ""), strict=True):
            shown = tab.wait_headline("This node does not answer")
            self.assertEqual(shown["links"], ["%s/%s" % (client_url(node), place) for node in (self.c, self.a)])

    def test_nothing_is_safe_on_a_page_that_is_out_of_date(self):
        tabs = self.open_tabs(self.a)
        self.wait_all_up(tabs)
        tabs[0].run("document.querySelector('#pause').click()")
        shown = tabs[0].read()
        self.assertEqual((shown["headline"], set(shown["members"].values())), ("Paused", {"was up"}))
        tabs[0].run("document.querySelector('#pause').click()")
        self.wait_all_up(tabs)

        for tab in tabs:
            tab.record()
        self.a.pause()
        self.addCleanup(self.a.resume)
        for tab in tabs:
            tab.wait_headline("This node does not answer")
            before = [shown for shown in tab.recorded() if shown["headline"] != "This node does not answer"][-1]
            self.assertEqual((before["headline"], safe_on_page(before)), ("Waiting for this node to answer", set()))

    def test_leader_dies(self):
        """A follower learns of the new leader up to a second before it gets that leader's next status. We pause
        the pages during the election, so that they ask right after it."""
        leader = self.cluster.wait_leader()
        tabs = [self.enterContext(Tab(self.browser, self.url("?cluster", node))) for node in self.cluster.followers()]
        self.wait_all_up(tabs)
        for tab in tabs:
            tab.record()
            tab.run("document.querySelector('#pause').click()")
        leader.kill()
        wait_for(self.cluster.leader, "the election")
        for tab in tabs:
            tab.run("document.querySelector('#pause').click()")
        for tab in tabs:
            tab.wait(
                lambda shown: shown["headline"] == "Member %d is down" % leader.id and "leader" in shown["roles"],
                "the new leader",
            )
        for shown in itertools.chain(*(tab.recorded() for tab in tabs)):
            self.assertFalse(shown["headline"] == "No leader answers" and "leader" in shown["roles"], shown)

    def test_node_loads_its_data_with_secret(self):
        """A node reads the key of --auth-token while it loads its data, so a pipe in its place holds it there."""
        tabs = self.open_tabs(self.c)
        other = self.open_tabs(self.a)[0]
        self.wait_all_up(tabs)
        self.c.stop()
        os.mkfifo(key := self.cluster.dir + "/key")
        self.c.start(auth_token="jwt,sign-method=HS256,priv-key=" + key)
        for tab in tabs:
            tab.wait_headline("This node is loading its data")
        self.assertEqual(status_at(self.c)["summary"], "This node is loading its data.")
        other.wait_headline("Member db3 is loading its data")

    def test_events_stay_and_are_announced_once(self):
        tab = self.open_tabs(self.a)[0]
        self.wait_all_up([tab])
        tab.run("""window.heard = [];
            new MutationObserver((changes) => heard.push(...changes.flatMap(({target}) => {
                const region = target.closest('[role=status]');
                return region ? [region.textContent] : [];
            }))).observe(document.body, {subtree: true, childList: true})""")
        self.c.kill()
        tab.wait(lambda shown: "Lost the connection with member 3" in shown["events"], "the event")
        selected = tab.run("""window.items = [...document.querySelectorAll('#events li')];
            getSelection().selectAllChildren(items[0]);
            getSelection().toString()""")
        n_asked = "performance.getEntriesByName(location.origin + '/').length"
        before = tab.run(n_asked)
        wait_for(lambda: tab.run(n_asked) > before + 7, "more answers")
        self.assertTrue(tab.run("items.every((item) => item.isConnected)"))
        self.assertEqual(tab.run("getSelection().toString()"), selected)
        self.a.kill()
        tab.wait_headline("This node does not answer")
        heard = tab.run("heard")
        self.assertEqual(" ".join(heard).count("Lost the connection with member 3"), 1, heard)
        self.assertEqual(heard[-1], "This node does not answer")

    @on_both_clusters
    def test_opened_without_a_majority(self):
        self.b.kill()
        self.c.kill()
        tabs = self.open_tabs(self.a)
        for tab in tabs:
            shown = tab.wait_headline("No majority")
            self.assertEqual(shown["severity"], "bad")
            self.assertEqual(safe_on_page(shown), set())
            for node in (self.b, self.c):
                self.assertRegex(shown["members"][name_of(node)], "^down")
            self.assertRegex(shown["advice"][0], "(?i)start")
        # The advice must still be possible when the node has begun to warn of its lost connections.
        self.cluster.pass_time(120)
        self.wait_same_as_status(tabs, self.a)
        for tab in tabs:
            shown = tab.wait(has_verdict, "a verdict")
            self.assertEqual(shown["headline"], "No majority")
            self.assertNotRegex(" ".join(shown["advice"] + shown["warnings"]), "member (replace|remove)")

    @on_both_clusters
    def test_outage_is_among_the_events(self):
        # The survivor can only tell when a member went if it has seen the connection at one of its ticks.
        self.wait_all_up(self.open_tabs(self.c))
        self.cluster.pass_time(1)
        self.a.kill()
        self.b.kill()
        self.cluster.pass_time(30)
        with self.hurried():
            self.a.start()
            self.b.start()
            tab = self.open_tabs(self.a)[0]
            self.wait_all_up([tab])
            # The time is in the zone of the browser, like the one in front of the event.
            outage = r"The cluster had no majority for about \d\d s, since \d\d:\d\d:\d\d$"
            tab.wait(lambda shown: any(re.match(outage, event) for event in shown["events"]), "the outage")


class LostDisks(Accidents):
    @on_both_clusters
    def test_member_fetches_its_data(self):
        self.restart_all(snapshot_count=10)
        for i in range(24):
            self.assertEqual(self.a.put("/large/%d" % i, os.urandom(1 << 19)).status, 204)
        for _ in range(30):
            self.a.put("/small", "so that the large values are in a snapshot")
        tabs = self.open_tabs(self.a)
        self.wait_all_up(tabs)
        lose_disk(self.b)
        for tab in tabs:
            tab.wait(lambda shown: shown["severity"] in ("warn", "bad"), "the loss")
            tab.record()
        port = free_port()
        with ThinLink(self.b, port) as link:
            with self.hurried():
                start_empty(self.b, listen_peers="127.0.0.1:%d" % port)
                tabs_of_b = self.open_tabs(self.b)
                for tab in tabs + tabs_of_b:
                    tab.wait(
                        lambda shown: "fetching its data" in shown["headline"] and shown["progress"], "the transfer"
                    )
            for tab in tabs_of_b:
                tab.record()
            for tab in tabs + tabs_of_b:
                first = tab.read()["progress"]
                shown = tab.wait(lambda shown, first=first: (shown["progress"] or 0) > first, "more progress")
                self.assertRegex(shown["detail"], r"iB of 12\.\d MiB")
            self.assertEqual([status_at(node)["exit_code"] for node in (self.a, self.b)], [1, 1])

            for tab in tabs:
                recorded = tab.recorded()
                self.assertNotIn("good", [shown["severity"] for shown in recorded])
                self.assertNotRegex(str(recorded), "(?i)two voters")
                since = list(itertools.dropwhile(lambda shown: "fetching" not in shown["headline"], recorded))
                self.assertEqual(len({shown["headline"] for shown in since if has_verdict(shown)}), 1, since)
                self.assertEqual([shown["advice"] for shown in since if shown["advice"]], [])
            link.is_thin = False
            self.wait_all_up(tabs + tabs_of_b)
            for tab in tabs_of_b:
                self.assertTrue(tab.recorded(), "the page was not reloaded")
            tabs_of_b[1].wait(
                lambda _: "small" in tabs_of_b[1].run("document.querySelector('#tree').textContent"), "the keys"
            )

    def test_two_members_lose_their_disks_with_secret(self):
        tabs = self.open_tabs(self.a) + self.open_tabs(self.b)
        self.wait_all_up(tabs)
        for node in (self.b, self.c):
            lose_disk(node)
        with self.hurried():
            for node in (self.b, self.c):
                start_empty(node)
            for tab in tabs:
                shown = tab.wait(
                    lambda shown: "Writes have stopped" in str(shown) and "--in-place" in str(shown), "the outage"
                )
                self.assertEqual(shown["severity"], "bad")
                self.assertNotIn("--in-place.", str(shown))
                commands = "[...document.querySelectorAll('#warnings code')].map((code) => code.textContent)"
                wait_for(
                    lambda tab=tab, commands=commands: (
                        tab.run(commands) == ["raftexample recover %s --in-place" % self.a.data]
                    ),
                    "one command to copy",
                )

    def test_members_keep_their_order_with_secret(self):
        lose_disk(self.a)
        with self.hurried():
            start_empty(self.a)
            tabs = self.open_tabs(self.b)
            self.wait_all_up(tabs)
        self.assertGreater(self.a.status()["id"], self.c.status()["id"])
        for tab in tabs:
            self.assertEqual(re.findall(r"db\d", tab.run("document.querySelector('#members').textContent")), NAMES)
        self.assertEqual([member["name"] for member in status_at(self.b)["members"]], NAMES)

    @on_both_clusters
    def test_all_are_healed_during_a_pause(self):
        tab = self.open_tabs(self.a)[0]
        self.wait_all_up([tab])
        ids = "[...document.querySelectorAll('.member')].map((row) => row.dataset.id)"
        before = tab.run(ids)
        tab.run("document.querySelector('#pause').click()")
        with self.hurried():
            for node in self.cluster.nodes:
                lose_disk(node)
                wait_for(self.cluster.leader, "a leader")
                start_empty(node)
                wait_for(lambda node=node: (status_at(node) or {}).get("exit_code") == 0, "the new member")
        self.assertEqual(tab.read()["headline"], "Paused")
        tab.run("document.querySelector('#pause').click()")
        self.wait_all_up([tab])
        self.assertEqual(set(tab.run(ids)) & set(before), set())


class Alarms(Accidents):
    @on_both_clusters
    def test_alarms_are_not_green(self):
        tabs = self.open_tabs(self.a)
        self.wait_all_up(tabs)
        member = self.b.status()["id"]
        for alarm in ("NOSPACE", "CORRUPT"):
            with self.subTest(alarm):
                set_alarm(self.a, alarm, member, True)
                for tab in tabs:
                    tab.wait(
                        lambda shown, alarm=alarm: shown["severity"] in ("warn", "bad") and alarm in str(shown),
                        "the alarm",
                    )
                self.wait_same_as_status(tabs, self.a)
                for tab in tabs if alarm == "CORRUPT" else ():
                    shown = tab.read()
                    self.assertNotIn(name_of(self.b), safe_on_page(shown))
                    self.assertEqual(
                        len(set(re.findall("remove|replace", str(shown["advice"] + shown["warnings"])))), 1
                    )
                set_alarm(self.a, alarm, member, False)
                self.wait_all_up(tabs)

    @on_both_clusters
    def test_one_large_write_is_refused(self):
        self.restart_all(max_data="1MiB")
        fill(self.a, 0.885)
        self.assertEqual(self.a.put("/large", b"x" * 200000).status, 507)
        tabs = self.open_tabs(self.a)
        for tab in tabs:
            shown = tab.wait(lambda shown: "maller writes" in str(shown), "the news that small writes work")
            self.assertNotRegex(str(shown), "(?i)writes that add data are refused|store is full")
        self.wait_same_as_status(tabs, self.a)
        self.assertEqual(self.a.put("/small", "v").status, 204)
        for tab in tabs:
            self.assertEqual(set(re.findall(r"--max-data of \w+ \w+", str(tab.read()))), {"--max-data of all voters"})


class Protection(Accidents):
    n_nodes = 1

    def setUp(self):
        Page.setUp(self)

    def test_none(self):
        self.open("?cluster")
        self.wait_text("#protected", "No archive, and no backup.")
        self.assertEqual(self.browser.run("document.querySelector('#protection').dataset.severity"), "warn")
        self.assertIn("Start the nodes with --archive, or run raftexample backup.", self.text("#protection"))

    def test_archive_is_unusable(self):
        archive = self.cluster.dir + "/archive"
        self.restart_all(archive=archive)
        tabs = self.open_tabs(self.node)
        with self.hurried():
            tabs[0].wait(lambda shown: "complete until" in shown["protection"], "the archive")
            os.rename(archive, archive + ".unmounted")
            for tab in tabs:
                shown = tab.wait_headline("The only member is up, but the archive has a problem")
                self.assertEqual(shown["severity"], "warn")
        self.assertRegex(tabs[0].read()["protection"], r"has a problem, and was complete until \d\d:\d\d:\d\d \(")
        status = status_at(self.node)
        self.assertEqual((status["severity"], status["exit_code"]), ("warn", 0), "a rolling restart can go on")
