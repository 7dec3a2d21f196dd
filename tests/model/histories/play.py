"""Plays scripts of accidents on a site, and lets the nodes act in a random order.

A line of a script names methods of Site and their arguments: "stop c, wipe b". What is on one line
happens at once. After each line the nodes come to rest, and the judge looks at them.
"""

from random import Random

import judge
from advice import Way, advice_of
from people import Site
from world import Fault

ROUNDS_MAX = 30  # in each round, each node tries each of its steps
ADVICE_MAX = 3  # how often a person may have to act before all nodes serve


def apply(site: Site, line: str) -> None:
    for command in line.split(","):
        name, *arguments = command.split()
        getattr(site, name)(*arguments)


class Player:
    def __init__(self, site: Site, seed: int) -> None:
        self.site = site
        self.random = Random(seed)
        self.trace: list[str] = []

    def fork(self) -> Player:
        twin = Player(self.site.copy(), self.random.getrandbits(32))
        twin.trace = list(self.trace)
        return twin

    def do(self, line: str) -> None:
        self.trace.append(line)
        apply(self.site, line)

    def run_round(self, share: float = 1, writes: float = 0) -> None:
        """Take a share of the steps. After each, a client writes with the chance `writes`."""
        steps = list(self.site.steps())
        for step in self.random.sample(steps, round(share * len(steps))):
            step.action(self.site, *step.arguments)
            if writes and self.random.random() < writes:
                self.do(f"write {step.arguments[0]}")

    def settle(self) -> None:
        for _ in range(ROUNDS_MAX):
            before = dict(self.site.nodes)
            self.run_round()
            if self.site.nodes == before:
                self.trace.append(f"  at rest, serving: {judge.serving(self.site) or 'none'}")
                judge.check_at_rest(self.site)
                return
        raise Fault("the nodes never come to rest")

    def play(self, lines: list[str]) -> None:
        for line in lines:
            self.do(line)
            self.settle()

    def follow_advice(self) -> None:
        """Bring all machines back, and take any of the offered ways until all of them serve."""
        site = self.site
        stopped = "".join(n.url for n in site.nodes.values() if n.listed and not n.runs)
        self.play([f"mend, start {stopped}" if stopped else "mend"])
        for _ in range(ADVICE_MAX):
            ways = offered_ways(site)
            if not ways:
                break
            self.take(self.random.choice(ways))
        if judge.waiting(site):
            raise Fault("the advice does not lead to a serving cluster")

    def take(self, way: Way) -> None:
        before = judge.all_writes(self.site) - self.site.agreed
        self.play([way.command])
        # The person may have chosen to keep a trial, whose writes are then not lost.
        kept = self.site.nodes[way.kept].files
        after = judge.all_writes(self.site) | (kept.truth if kept else frozenset())
        if len(before - after) > way.n_given_up:
            raise Fault("the advice loses more writes than it says")


def offered_ways(site: Site) -> list[Way]:
    nodes = judge.waiting(site)
    ways = {way for node in nodes for way in advice_of(site.view_of(node))}
    if nodes and not ways and all(node.files is None for node in nodes):
        # Nothing is left to keep, but a founding needs all listed machines.
        listed = nodes[0].listed
        return [Way(f"reclaim {listed} {listed}", n_given_up=0, kept=listed[0])]
    return sorted(ways)
