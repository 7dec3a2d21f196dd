"""A seeded series of accidents, on the playground and on a cluster with a secret.

Both tabs of each node stay open all the time. After each change, we wait until the cluster has
settled, and then demand that both tabs show what `status` says at that node. If any of them calls a
member safe to restart, we really kill that member, and write.

We cut links with nft, in a network namespace of our own, so this needs root on Linux. SEED chooses
the series. No kind of accident is repeated before all others have occurred.
"""

import contextlib
import itertools
import random
import subprocess
import time
import unittest
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.lib.python import browser, machines, namespaces
from tests.lib.python.accidents import fill, has_secret, lose_disk, name_of, set_alarm, start_empty, status_at
from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import client_url
from tests.lib.python.keys_page import ADMIN, PASSWORD, QUICK_LOGINS
from tests.lib.python.raw_http import Closed, KeepAlive
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import SEED, time_for
from tests.lib.python.tabs import Tab, differences, members_in, safe_in_status, safe_on_page
from tests.lib.python.waiting import rounds, wait_for

SECONDS = time_for(40)  # for each of the two clusters
FLAGS = {"tick_ms": 100, "election_ticks": 10, "max_data": "1MiB", **QUICK_LOGINS}
FIRST_GROUP = 61000
N_SPARE_KEYS = 5 * SECONDS


class Links:
    """Cuts the links between nodes. They all have the same address, so we run each under a group
    of its own, by which nft can tell who has sent a packet."""

    def __init__(self, nodes):
        self.groups = {node: FIRST_GROUP + i for i, node in enumerate(nodes)}
        self.cut = set()  # each is a frozenset of two nodes
        for node, group in self.groups.items():
            node.command = self.in_group(node.command, group)
        self.set_cut(())

    @staticmethod
    def in_group(command, group):
        return lambda **flags: ["setpriv", "--regid=%d" % group, "--clear-groups", *command(**flags)]

    def set_cut(self, pairs):
        self.cut = set(map(frozenset, pairs))
        rules = [
            "meta skgid %d tcp dport %d drop" % (self.groups[source], target.peer_port)
            for pair in self.cut
            for source, target in itertools.permutations(pair)
        ]
        subprocess.run(
            ["nft", "-f", "-"],
            check=True,
            text=True,
            input="\n".join(
                [
                    "flush ruleset",
                    "table inet cuts { chain out { type filter hook output priority 0",
                    *rules,
                    "}",
                    "}",
                    "",
                ]
            ),
        )

    def reached_by(self, node):
        """Return the running nodes to which `node` has a link, including itself."""
        return [other for other in node.cluster.running() if {node, other} not in self.cut]


class Series:
    def __init__(self, cluster, links, tabs):
        self.cluster, self.links, self.tabs = cluster, links, tabs
        self.random = random.Random("%d %s" % (SEED, type(cluster).__name__))
        self.alarms = []  # (alarm, node) for each that we have raised
        self.is_full = False
        self.spare_keys = ["/spare/%d" % i for i in range(N_SPARE_KEYS)]
        self.n_accidents = self.n_proofs = 0
        with KeepAlive(cluster.nodes[0]) as connection:
            assert connection.put_many((key, "") for key in self.spare_keys) == N_SPARE_KEYS

    # --- accidents: each is a generator, which yields after each change, and mends all at its end ---

    def kill(self, node):
        node.kill()
        yield "%s is killed" % name_of(node)
        node.start()

    def freeze(self, node):
        node.pause()
        yield "%s stands still" % name_of(node)
        node.resume()

    def wipe(self, node):
        lose_disk(node)
        yield "%s has lost its disk" % name_of(node)
        start_empty(node)

    def isolate(self, node):
        self.links.set_cut((node, other) for other in self.cluster.nodes if other is not node)
        yield "%s is cut off" % name_of(node)
        self.links.set_cut(())

    def part_from_leader(self, _):
        leader = self.cluster.wait_leader()
        return self.cut_link(leader, self.random.choice(self.cluster.others(leader)))

    def part_followers(self, _):
        return self.cut_link(*self.cluster.followers())

    def cut_link(self, node, other):
        self.links.set_cut([(node, other)])
        yield "the link between %s and %s is cut" % (name_of(node), name_of(other))
        self.links.set_cut(())

    def alarm(self, alarm, node):
        helper = next(n for n in self.cluster.nodes if n is not node)
        member = node.status()["id"]
        set_alarm(helper, alarm, member, True)
        self.alarms.append((alarm, node))
        yield "%s has the alarm %s" % (name_of(node), alarm)
        set_alarm(helper, alarm, member, False)
        self.alarms.clear()

    def no_space(self, node):
        return self.alarm("NOSPACE", node)

    def corrupt(self, node):
        return self.alarm("CORRUPT", node)

    def fill_store(self, node):
        fill(node, 2)
        self.is_full = True
        yield "the store is full"
        node.call("kv/deleterange", key=b"/ballast/", range_end=b"/ballast0")
        self.is_full = False

    # --- what is true, without asking for a verdict ---

    def living(self):
        return [node for node in self.cluster.running() if not node.is_paused]

    def reached_by(self, node):
        return [other for other in self.links.reached_by(node) if not other.is_paused]

    def is_all_well(self):
        return len(self.living()) == 3 and not (self.links.cut or self.alarms or self.is_full)

    def has_settled(self):
        """Return whether raft has come to rest: all nodes that the leader reaches have caught up, and
        the others know no leader."""
        statuses = {node: node.status() for node in self.living()}
        if None in statuses.values():
            return False
        leaders = [node for node, status in statuses.items() if status["role"] == "leader"]
        if all(len(self.reached_by(node)) < 2 for node in statuses):
            return not any(status["leader"] for status in statuses.values())
        if len(leaders) != 1 or len(group := self.reached_by(leaders[0])) < 2:
            return False
        lead = statuses[leaders[0]]
        return all(
            (status["leader"], status["applied"]) == (lead["id"], lead["commit"])
            if node in group
            else status["leader"] == 0
            for node, status in statuses.items()
        )

    def can_write(self, node):
        """Try a write. A full store still takes deletions."""
        try:
            status = node.put("/probe", "x", timeout=5).status
            return (node.http("DELETE", self.spare_keys.pop(), timeout=5).status if status == 507 else status) == 204
        except OSError, Closed:
            return False

    # --- checks ---

    def objections(self, node, status):
        """Yield each way in which the verdict at a living node is wrong, or differs between its displays."""
        if status is None:
            yield "status prints no report"
            return
        for tab in self.tabs[node]:
            if found := differences(tab.read(), status):
                yield "%s differs from status: %s" % (tab.url, found)
        if (status["exit_code"] == 0) != self.is_all_well():
            yield "status ends with %d: %s" % (status["exit_code"], status["summary"])
        for other in set(self.cluster.nodes) - set(self.living()):
            if members_in(status)[name_of(other)]["state"] == "up":
                yield "%s is called up" % name_of(other)

    def look(self):
        """Return the objections at all nodes, and the names of members that some node calls safe to restart."""
        if not self.has_settled():
            return ["the cluster has not settled: %s" % [node.status() for node in self.living()]], set()
        with ThreadPoolExecutor() as pool:
            statuses = dict(zip(self.living(), pool.map(status_at, self.living()), strict=True))
        objections = [
            "at %s: %s" % (name_of(node), text)
            for node, status in statuses.items()
            for text in self.objections(node, status)
        ]
        objections += [
            "%s outlives its node: %s" % (tab.url, shown)
            for node in self.cluster.nodes
            if node not in statuses
            for tab in self.tabs[node]
            if set((shown := tab.read())["members"].values()) != {"unknown"}
        ]
        safe = set().union(
            *(safe_in_status(status) for status in statuses.values() if status),
            *(safe_on_page(tab.read()) for tabs in self.tabs.values() for tab in tabs),
        )
        return objections, safe

    def wait_agreement(self):
        """Wait until there is no objection, and return who is called safe to restart. A page lags
        behind by a moment, so we have to look several times."""
        looks = []
        try:
            wait_for(lambda: looks.append(self.look()) or not looks[-1][0], "one verdict")
        except AssertionError as error:
            raise AssertionError("\n".join([str(error), *(looks[-1][0] if looks else [])])) from error
        return looks[-1][1]

    def prove_safe(self, node):
        node.kill()
        wait_for(
            lambda: any(map(self.can_write, self.living())),
            "a write without %s, which was called safe to restart" % name_of(node),
        )
        node.start()
        self.n_proofs += 1

    def check(self, what):
        """Check the verdicts, and try each restart that they call safe. If all is well, we try only one."""
        begun = time.monotonic()
        untried = self.random.sample(self.living(), 1 if self.is_all_well() else len(self.living()))
        tried = []
        while True:
            safe = self.wait_agreement()
            if self.is_all_well():
                assert len(safe) == 3, "only %s may be restarted, although all is well" % safe
            node = next((node for node in untried if name_of(node) in safe), None)
            if node is None:
                break
            untried.remove(node)
            tried.append(name_of(node))
            self.prove_safe(node)
        headlines = {self.tabs[node][0].read()["headline"] for node in self.living()}
        print(
            "%3.0f s  %s: %s; restarted: %s" % (time.monotonic() - begun, what, " / ".join(sorted(headlines)), tried),
            flush=True,
        )

    def run(self):
        """Go through the accidents in a random order. Half of the time, a second one follows before the
        first is mended. That one needs no majority, and loses no data."""
        kinds = [
            self.kill,
            self.freeze,
            self.wipe,
            self.isolate,
            self.part_from_leader,
            self.part_followers,
            self.no_space,
            self.corrupt,
            self.fill_store,
        ]
        deck = []
        self.check("all is well")
        for _ in rounds(SECONDS):
            deck = deck or self.random.sample(kinds, len(kinds))
            kind = deck.pop()
            node, other = self.random.sample(self.cluster.nodes, 2)
            for first in kind(node):
                self.check(first)
                if self.random.random() < 0.5:
                    seconds = [self.kill, self.freeze] + ([] if self.links.cut else [self.isolate])
                    for second in self.random.choice(seconds)(other):
                        self.check("%s, and %s" % (first, second))
                    self.wait_agreement()
            self.check("mended")
            self.n_accidents += 1


@pytest.mark.needs(browser.PROGRAM)
class Verdicts(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        if reason := machines.missing(("ip", "nft", "setpriv")):
            raise unittest.SkipTest(reason)
        cls.enterClassContext(namespaces.own_network())

    @staticmethod
    def log_in(node):
        node.call("auth/user/add", name=ADMIN, password=PASSWORD)
        node.call("auth/user/grant", user=ADMIN, role="root")
        wait_for(lambda: node.call("auth/status").get("enabled"), "users to be enabled")
        return node.call("auth/authenticate", name=ADMIN, password=PASSWORD)["token"]

    def run_series(self, kind):
        with contextlib.ExitStack() as stack:
            cluster = stack.enter_context(kind(3, FLAGS, start=False))
            links = Links(cluster.nodes)
            cluster.start()
            token = self.log_in(cluster.nodes[0]) if has_secret(cluster) else None
            chromium = stack.enter_context(browser.Browser(flags=browser.ONE_PROCESS))
            tabs = {
                node: [
                    stack.enter_context(Tab(chromium, client_url(node) + path, token)) for path in ("/?cluster", "/")
                ]
                for node in cluster.nodes
            }
            series = Series(cluster, links, tabs)
            series.run()
            self.assertGreater(series.n_proofs, series.n_accidents)

    def test_playground(self):
        self.run_series(TimedCluster)

    def test_with_secret(self):
        self.run_series(SecretCluster)
