"""The machines, and the steps that their nodes take by themselves.

Raft is left to seats.pml. Here a leader commits an entry on all its followers in one step, so only
a node that was out of touch can lag. Asking another node is a step of its own, so whatever a node
knows may be stale when it acts on it.
"""

from collections.abc import Callable, Iterator
from functools import lru_cache
from typing import NamedTuple

from compare import is_empty, kinds_since_parting, lacks_entries, may_yield, on_one_line
from files import STANDBY, Epoch, Files, Kind, Member, Report, Url
from rules import Rules
from sides import View

PRODUCTION = "production"
NO_DATA = Files("", "", "", (), frozenset(), "", frozenset())


class Fault(Exception):
    """The promise is broken."""


class Node(NamedTuple):
    url: Url
    listed: str = ""
    runs: bool = False
    # On disk: the files, and the reports of the histories against which they have lost.
    files: Files | None = None
    kept: frozenset[Report] = frozenset()
    # In memory: whom we have asked since our start, and who has answered with files or without.
    asked: frozenset[Url] = frozenset()
    reports: frozenset[Report] = frozenset()
    empty: frozenset[Url] = frozenset()
    admitted: frozenset[Url] = frozenset()  # we listen to the Raft messages of these nodes
    leads: bool = False
    # Not known to the node: for which cluster the operator means it, and how many ids it has drawn.
    purpose: str = PRODUCTION
    n_ids: int = 0

    @property
    def is_open(self) -> bool:
        """Return whether the node takes part in Raft."""
        return self.runs and self.files is not None and self.files.home == self.url and not self.kept

    @property
    def is_away(self) -> bool:
        """Return whether the files come from an unlisted machine, and may be moving here."""
        return self.files is not None and self.files.home not in self.listed

    @property
    def has_asked_all(self) -> bool:
        return set(self.listed) <= self.asked | {self.url}

    @property
    def data(self) -> Files:
        assert self.files is not None
        return self.files


class Step(NamedTuple):
    """Something that may happen next, such as Step(World.ask, ("a", "b"))."""

    action: Callable[..., None]
    arguments: tuple[str, ...]

    def __str__(self) -> str:
        return " ".join((self.action.__name__, *self.arguments))


def without(reports: frozenset[Report], url: Url) -> frozenset[Report]:
    return frozenset(report for report in reports if report.url != url)


def has_outrun(other: Report, own: Report) -> bool:
    """Return whether `own` is an outdated copy, or its original still works (src/autopilot/url_change.c)."""
    is_original = other.files.member == own.files.member
    if is_original and other.n_present > 0 and not lacks_entries(other, own):
        return True
    return lacks_entries(own, other) or bool(kinds_since_parting(other.files, own.files) - {Kind.LEADER})


@lru_cache(maxsize=10_000)
def view_of(rules: Rules, node: Node) -> View:
    return View(rules, node.url, node.listed, node.files, node.leads, node.reports, node.kept)


class World:
    def __init__(self, rules: Rules) -> None:
        self.rules = rules
        self.nodes: dict[Url, Node] = {}
        self.cut_off: frozenset[Url] = frozenset()  # these reach only each other
        self.agreed: frozenset[str] = frozenset()  # the writes that a person has given up

    def put(self, node: Node) -> None:
        self.nodes[node.url] = node

    def draw_id(self, url: Url) -> str:
        """Return a unique id. Each machine counts by itself, so that the order of steps on
        different machines does not multiply the states."""
        node = self.nodes[url]
        self.put(node._replace(n_ids=node.n_ids + 1))
        return f"{url}{node.n_ids}"

    def reaches(self, one: Url, two: Url) -> bool:
        is_cut = (one in self.cut_off) != (two in self.cut_off)
        return two in self.nodes and self.nodes[two].runs and not is_cut

    def restart(self, url: Url) -> None:
        """Forget all that is not on disk. The others see a new process, and compare it again."""
        node = self.nodes[url]
        self.put(Node(url, node.listed, node.runs, node.files, node.kept, purpose=node.purpose, n_ids=node.n_ids))
        for peer in list(self.nodes.values()):
            if url in peer.admitted:
                self.put(peer._replace(admitted=peer.admitted - {url}))

    def mount(self, url: Url, files: Files | None, kept: frozenset[Report] = frozenset()) -> None:
        self.put(self.nodes[url]._replace(files=files, kept=kept))
        self.restart(url)

    def begin_cluster(self, url: Url, epoch: Epoch, source: Files | None) -> None:
        """Give the node a new cluster, in which it is the only member."""
        files = (source or NO_DATA).with_epoch(epoch)
        roster = frozenset([Member(epoch.id, url, True)])
        self.mount(url, files._replace(cluster=epoch.id, member=epoch.id, home=url, roster=roster))

    def check_loss(self, url: Url, replacement: Files) -> None:
        files = self.nodes[url].files
        if files is not None and files.truth - replacement.truth - self.agreed:
            raise Fault("a write is given up without a person")

    # --- asking and comparing ---

    def view_of(self, node: Node) -> View:
        return view_of(self.rules, node)

    def report_of(self, node: Node) -> Report:
        report = self.view_of(node).own
        assert report is not None
        return report

    def contacts(self, node: Node) -> list[Url]:
        """Return the listed nodes, their members and ours, and those that call us."""
        urls = set(node.listed)
        for report in node.reports:
            if report.url in node.listed and self.rules.belong_together(node.listed, report.listed):
                urls |= {member.url for member in report.files.roster}
        if node.files is not None:
            urls |= {member.url for member in node.files.roster} | {node.files.home}
            urls |= {
                peer.url
                for peer in self.nodes.values()
                if peer.files and any(m.id == node.files.member for m in peer.files.roster)
            }
        urls |= {peer.url for peer in self.nodes.values() if peer.runs and node.url in peer.listed}
        urls |= node.asked | {report.url for report in node.kept}
        return sorted(urls - {node.url})

    def replaces_kept(self, node: Node, peer: Node) -> bool:
        """Return whether the answer of `peer` replaces the report that we have kept. A lost disk does
        not, if that could make our history start serving (src/autopilot/split_brain_guard.c)."""
        kept = [r for r in node.kept if r.url == peer.url]
        if not kept or node.files is None or node.data.home != node.url or not self.rules.remembers_lost_data:
            return True
        own = self.report_of(node)
        if peer.files is not None and (not is_empty(peer.files) or on_one_line(own, self.report_of(peer))):
            return True
        lost = node.empty | {peer.url} | {r.url for r in node.reports if not on_one_line(own, r)}
        may_elect = node.data.is_quorum({m.id for m in node.data.roster if m.url not in lost})
        return is_empty(kept[0].files) or not may_elect or self.view_of(node).is_serving(own)

    def ask(self, url: Url, other: Url) -> None:
        node = self.nodes[url]
        reports, kept = without(node.reports, other), node.kept
        empty, admitted = node.empty - {other}, node.admitted - {other}
        if self.reaches(url, other):
            peer = self.nodes[other]
            if self.replaces_kept(node, peer):
                kept = without(kept, other)
            if peer.files is not None:
                report = self.report_of(peer)
                reports |= {report}
                if kept != node.kept:
                    kept |= {report}
                if node.files is not None and on_one_line(Report(url, node.listed, node.files), report):
                    admitted |= {other}
            elif set(node.listed) == set(peer.listed):
                empty |= {other}
        self.put(node._replace(asked=node.asked | {other}, reports=reports, kept=kept, empty=empty, admitted=admitted))
        self.review(url)

    def ask_all(self, url: Url) -> None:
        for other in self.contacts(self.nodes[url]):
            self.ask(url, other)

    def review(self, url: Url) -> None:
        """Keep the reports against which we lose. While there is one, the node stays closed."""
        node = self.nodes[url]
        if node.files is None or not node.has_asked_all:
            return
        view = self.view_of(node if self.rules.keeps_reports else node._replace(kept=frozenset()))
        assert view.own is not None
        if node.is_away:
            kept = [r for r in view.shown if r.url not in node.listed and has_outrun(r, view.own)]
        else:
            kept = view.obstacles_of(view.own)
        self.put(node._replace(kept=frozenset(kept), leads=node.leads and not kept))

    # --- Raft ---

    def talk(self, one: Node, two: Node) -> bool:
        """Return whether `two` is a member for `one`, and each listens to the other."""
        if not (two.is_open and self.reaches(one.url, two.url)):
            return False
        if one.data.cluster != two.data.cluster:
            return False
        if not any(m.id == two.data.member and m.url == two.url for m in one.data.roster):
            return False
        is_admitted = two.url in one.admitted and one.url in two.admitted
        return one.url == two.url or is_admitted or not self.rules.compares_before_listening

    def supporters(self, node: Node) -> list[Node]:
        """Return the nodes that would vote for this one, or follow it, including itself."""
        return [
            peer for peer in self.nodes.values() if self.talk(node, peer) and peer.data.n_entries <= node.data.n_entries
        ]

    def group(self, leader: Node) -> list[Node]:
        """Return the nodes that serve clients with this leader, if it has a quorum."""
        if not leader.leads:
            return []
        group = self.supporters(leader)
        return group if leader.data.is_quorum({peer.data.member for peer in group}) else []

    def groups(self) -> dict[Url, list[Node]]:
        """Return the groups that serve, each under the URL of its leader."""
        groups = {url: self.group(node) for url, node in self.nodes.items() if node.leads}
        return {url: group for url, group in groups.items() if group}

    def commit(self, url: Url, group: list[Node], files: Files) -> None:
        for peer in group:
            self.check_loss(peer.url, files)
            own = files._replace(member=peer.data.member, home=peer.url)
            self.put(self.nodes[peer.url]._replace(files=own, leads=peer.url == url))

    def elect(self, url: Url) -> None:
        node = self.nodes[url]
        if not node.is_open or node.data.member not in node.data.voters:
            return
        if not node.has_asked_all:
            return
        own = self.report_of(node)
        if any(self.view_of(node).heeds(r) and self.rules.must_not_campaign(own, r) for r in node.reports):
            return
        # A follower of a working leader refuses to vote.
        led = {peer.url for group in self.groups().values() for peer in group}
        voters = [peer for peer in self.supporters(node) if peer.url not in led]
        if url not in led and node.data.is_quorum({peer.data.member for peer in voters}):
            self.commit(url, voters, node.data.with_epoch(Epoch(self.draw_id(url), Kind.LEADER)))

    def replicate(self, url: Url) -> None:
        """Bring the followers up to date, and give a vote to those that should have one."""
        leader = self.nodes[url]
        group = self.group(leader)
        if not group:
            self.put(leader._replace(leads=False))
            return
        due = {peer.data.member for peer in group if peer.url in leader.listed and peer.url != STANDBY}
        roster = {m._replace(votes=m.votes or m.id in due) for m in leader.data.roster}
        self.commit(url, group, leader.data if roster == leader.data.roster else leader.data.with_roster(roster))

    # --- nodes that do not take part in Raft ---

    def find_leader_to_join(self, node: Node) -> Report | None:
        view = self.view_of(node)
        line = view.choose_line()
        if line is None or view.obstacles_of(line):
            return None
        leader = view.leader_of(line)
        if leader is None or view.own is None:
            return leader
        is_member = any(m.id == node.data.member for m in leader.files.roster)
        if line == view.own and is_member and view.own.is_seated:
            return None
        return leader if may_yield(view.own, leader) else None

    def accepts_reply(self, node: Node, reply: Report) -> bool:
        """Another process may lead at this URL by now, so we cannot go by our earlier report."""
        view = self.view_of(node)
        return not view.is_stranger(reply) and (view.own is None or may_yield(view.own, reply))

    def join(self, url: Url) -> None:
        """Set our files aside, if we have any, and take a seat as a new member."""
        node = self.nodes[url]
        if node.is_away or not node.has_asked_all:
            return
        report = self.find_leader_to_join(node)
        if report is None or not self.reaches(url, report.url):
            return
        leader = self.nodes[report.url]
        group = self.group(leader)
        if not group or node in group:
            return
        if self.rules.checks_reply and not self.accepts_reply(node, self.report_of(leader)):
            return
        self.check_loss(url, leader.data)
        self.check_purpose(node, leader)
        member = Member(self.draw_id(url), url, votes=False)
        files = leader.data.with_roster({m for m in leader.data.roster if m.url != url} | {member})
        self.commit(leader.url, group, files)
        self.mount(url, files._replace(member=member.id, home=url))

    def check_purpose(self, node: Node, leader: Node) -> None:
        """No rule keeps empty nodes from joining a trial, because that looks like growing from one
        node to three."""
        if node.purpose != leader.purpose and "trial" not in (node.purpose, leader.purpose):
            raise Fault("a node joins a foreign cluster")

    def found(self, url: Url) -> None:
        """Found a cluster on empty machines. founding.py checks the stages, so we take one step."""
        node = self.nodes[url]
        if node.files is not None or node.empty | {url} != set(node.listed):
            return
        if any(self.nodes[u].files is not None or not self.reaches(url, u) for u in node.listed):
            return
        epoch = Epoch(self.draw_id(url), Kind.LEADER)
        roster = frozenset(Member(self.draw_id(u), u, u != STANDBY) for u in node.listed)
        files = NO_DATA.with_epoch(epoch)._replace(cluster=epoch.id, roster=roster)
        for member in roster:
            self.mount(member.url, files._replace(member=member.id, home=member.url))

    def move(self, url: Url) -> None:
        """Adopt files from an unlisted machine, once most members have arrived at listed ones."""
        node = self.nodes[url]
        if not node.is_away or node.kept or not set(self.contacts(node)) <= node.asked:
            return
        if not set(node.listed) <= {r.url for r in node.reports} | node.empty | {url}:
            return
        members = [r for r in self.view_of(node).answers if r.files.cluster == node.data.cluster]
        if len({r.files.member for r in members}) < len(members):
            return  # one of the two is a copy
        arrived = {r.files.member: r.url for r in members if r.url in node.listed}
        if 2 * len(arrived) > len(node.listed):
            roster = frozenset(m._replace(url=arrived.get(m.id, m.url)) for m in node.data.roster)
            self.mount(url, node.data._replace(home=url, roster=roster))

    # --- all steps ---

    def steps(self) -> Iterator[Step]:
        """Yield the steps that the nodes might take. One that is not due changes nothing."""
        for url, node in sorted(self.nodes.items()):
            if not node.runs:
                continue
            for other in self.contacts(node):
                yield Step(World.ask, (url, other))
            if any(report.leads for report in node.reports):
                yield Step(World.join, (url,))
            if node.files is None and url == node.listed[0]:
                yield Step(World.found, (url,))
            elif node.is_away:
                yield Step(World.move, (url,))
            elif node.leads:
                yield Step(World.replicate, (url,))
            elif node.is_open:
                yield Step(World.elect, (url,))

    def write(self, url: Url) -> None:
        """A client writes through this node, if it serves."""
        self.change(url, is_expiry=False)

    def expire(self, url: Url) -> None:
        """A lease ends in the cluster of this node, if it serves."""
        self.change(url, is_expiry=True)

    def change(self, url: Url, is_expiry: bool) -> None:
        for leader, group in self.groups().items():
            if any(peer.url == url for peer in group):
                point = self.draw_id(leader)
                files = self.nodes[leader].data.with_entry(is_write=not is_expiry or self.rules.expiry_is_write)
                truth = files.truth if is_expiry else files.truth | {point}
                self.commit(leader, group, files._replace(point=point, truth=truth))
                return
