"""What people do to the machines, by accident or on advice.

Scenarios and searches call the public methods of Site by name. Most take the URLs of several
machines, so that "wipe ab" empties two disks.
"""

import copy

from advice import accepts_recovery, loss_of_recovery
from compare import mark_of
from files import Epoch, Files, Kind, Member, Parent, Report, Url
from rules import Rules
from world import PRODUCTION, Fault, Node, World


class Site(World):
    def __init__(self, rules: Rules) -> None:
        super().__init__(rules)
        self.images: dict[Url, tuple[Files | None, frozenset[Report]]] = {}
        self.saved: Files | None = None  # the last backup

    def copy(self) -> Site:
        twin = copy.copy(self)
        twin.nodes, twin.images = dict(self.nodes), dict(self.images)
        return twin

    def state(self) -> object:
        """Return a value that is equal for sites that behave alike."""
        nodes, images = frozenset(self.nodes.values()), frozenset(self.images.items())
        return nodes, self.cut_off, self.agreed, images, self.saved

    def machines(self, urls: str) -> list[Node]:
        return [self.nodes.setdefault(url, Node(url)) for url in urls]

    # --- processes and the network ---

    def start(self, urls: str, listed: str = "") -> None:
        """Start or restart nodes, with a new list if there is one."""
        for node in self.machines(urls):
            self.put(self.nodes[node.url]._replace(runs=True, listed=listed or node.listed))
            self.restart(node.url)

    def stop(self, urls: str) -> None:
        for url in urls:
            self.put(self.nodes[url]._replace(runs=False))
            self.restart(url)

    def retire(self, urls: str) -> None:
        """Stop nodes for good."""
        self.stop(urls)
        for url in urls:
            self.put(self.nodes[url]._replace(listed=""))

    def cut(self, urls: str) -> None:
        self.cut_off = frozenset(urls)
        for node in list(self.nodes.values()):
            reached = frozenset(url for url in node.admitted if self.reaches(node.url, url))
            self.put(node._replace(admitted=reached))

    def mend(self) -> None:
        self.cut_off = frozenset()

    def devote(self, urls: str, purpose: str) -> None:
        """Tell the judge what these machines are now meant for."""
        for node in self.machines(urls):
            self.put(node._replace(purpose=purpose))

    # --- disks ---

    def wipe(self, urls: str) -> None:
        for node in self.machines(urls):
            self.mount(node.url, None)

    def reclaim(self, urls: str, listed: str) -> None:
        """Restart nodes with empty directories, as a part of production."""
        self.devote(urls, PRODUCTION)
        self.wipe(urls)
        self.start(urls, listed)

    def image(self, urls: str) -> None:
        for node in self.machines(urls):
            self.images[node.url] = node.files, node.kept

    def set_back(self, urls: str) -> None:
        for url in urls:
            self.mount(url, *self.images.get(url, (None, frozenset())))

    def clone(self, source: Url, urls: str) -> None:
        for node in self.machines(urls):
            self.mount(node.url, self.nodes[source].files)

    def swap(self, one: Url, two: Url) -> None:
        files = self.nodes[one].files
        self.clone(two, one)
        self.mount(two, files)

    def install(self, urls: str) -> None:
        """Install the package, which starts a lone node and so leaves a cluster on the disk."""
        for node in self.machines(urls):
            self.begin_cluster(node.url, Epoch(self.draw_id(node.url), Kind.LEADER), None)

    def clone_lone(self, source: Url, urls: str) -> None:
        """Clone a lone node. Its files record no URL, so each clone takes them for its own."""
        files = self.nodes[source].data
        for node in self.machines(urls):
            roster = frozenset([Member(files.member, node.url, True)])
            self.mount(node.url, files._replace(home=node.url, roster=roster))

    # --- backups ---

    def backup(self, url: Url) -> None:
        self.saved = self.nodes[url].files or self.saved

    def archive(self, url: Url) -> None:
        """Like backup, but an archive has no lineage."""
        files = self.nodes[url].files
        if files is not None:
            self.saved = files._replace(epochs=())

    def restore(self, url: Url) -> None:
        source = self.saved
        assert source is not None
        self.machines(url)
        if not source.epochs:
            # An epoch that nobody else has stands for the writes that came before the lineage.
            source = source.with_epoch(Epoch(self.draw_id(url), Kind.LEADER, n_writes=len(source.truth)))
        self.continue_from(url, source, Kind.RESTORE, [])

    def take_over(self, url: Url) -> None:
        """Recover the files of a stopped node, as one does with a standby. It asks nobody."""
        self.continue_from(url, self.nodes[url].data, Kind.RECOVERY, [])

    def continue_from(self, url: Url, source: Files, kind: Kind, seen: list[Report]) -> None:
        marks = frozenset(mark_of(report.files) for report in seen)
        epoch = Epoch(self.draw_id(url), kind, marks=marks, parent=Parent(source.cluster, source.point))
        self.begin_cluster(url, epoch, source)

    # --- recover --in-place ---

    def recover(self, url: Url, *flags: str) -> None:
        """Make the files of a running node a new cluster, unless the command refuses."""
        if not self.nodes[url].runs or self.nodes[url].files is None:
            return
        self.ask_all(url)
        node = self.nodes[url]
        view = self.view_of(node)
        chooses, forces = "--choose" in flags, "--force" in flags
        if any(node in group for group in self.groups().values()):
            return
        if not forces and not all(self.reaches(url, other) for other in node.listed):
            return
        if not accepts_recovery(view, chooses, node.is_open, bool(node.kept) and node.data.home == url):
            return
        assert view.own is not None
        lost = {write for rival in view.losers_to(view.own) for write in rival.files.truth} - node.data.truth
        if len(lost) > loss_of_recovery(view, view.own):
            raise Fault("a recovery gives up more writes than it says")
        self.agreed |= lost
        self.continue_from(url, node.data, Kind.RECOVERY, [r for r in view.heeded() if r.url != url])
