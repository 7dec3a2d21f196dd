"""The searches for a broken promise. Each raises Finding at the first fault."""

from collections import deque
from collections.abc import Iterator
from contextlib import contextmanager
from random import Random

import judge
from files import STANDBY
from people import Site
from play import Player
from rules import Rules
from scenarios import Scenario
from world import PRODUCTION, Fault, Step


class Finding(Exception):
    """A fault, and the steps that lead to it."""

    def __init__(self, fault: Fault, trace: list[str]) -> None:
        super().__init__(str(fault))
        self.trace = trace


@contextmanager
def traced(trace: list[str]) -> Iterator[None]:
    try:
        yield
    except Fault as fault:
        raise Finding(fault, trace) from None


def play_scenario(rules: Rules, scenario: Scenario, seed: int) -> None:
    player = Player(Site(rules), seed)
    player.trace.append(f"# {scenario.name}, seed {seed}")
    with traced(player.trace):
        player.play(scenario.script)
        if judge.serving(player.site) != scenario.serving:
            raise Fault("the wrong nodes serve")
        player.follow_advice()


# --- all orders of steps after one accident ---


def successors(site: Site, may_write: bool) -> Iterator[Step]:
    """A node asks all others in one step here, or there would be too many states. Its reports still
    grow stale before it acts on them."""
    yield from (Step(Site.ask_all, (url,)) for url, node in site.nodes.items() if node.runs)
    yield from (step for step in site.steps() if step.action is not Site.ask)
    if may_write:
        yield from (Step(Site.write, (leader,)) for leader in site.groups())


def all_orders(rules: Rules, script: list[str], n_writes: int) -> int:
    """Play the script, and try every order of the steps that follow its last line. Clients may
    write `n_writes` times in between. Returns the number of states."""
    player = Player(Site(rules), seed=0)
    with traced(player.trace):
        player.play(script[:-1])
        player.do(script[-1])
    seen = {(player.site.state(), n_writes)}
    queue = deque([(player.site, n_writes, player.trace)])
    while queue:
        site, writes_left, trace = queue.popleft()
        is_at_rest = True
        for step in successors(site, writes_left > 0):
            after, longer = site.copy(), trace + [f"  {step}"]
            with traced(longer):
                step.action(after, *step.arguments)
            if after.nodes == site.nodes:
                continue
            is_write = step.action is Site.write
            is_at_rest &= is_write
            key = after.state(), writes_left - is_write
            if key not in seen:
                seen.add(key)
                queue.append((after, writes_left - is_write, longer))
        if is_at_rest:
            with traced(trace):
                judge.check_at_rest(site)
    return len(seen)


# --- all short series of accidents ---

SMALL_ACCIDENTS = [
    "write a",
    "write c",
    "image abc",
    "set_back a",
    "set_back ab",
    "set_back c",
    "wipe ab",
    "wipe c",
    "install c",
    "restore a",
    "wipe b, restore a",
    "clone a c",
    "cut c",
    "cut a",
    "mend",
    "recover a --force",
    "recover c --choose --force",
]


def all_series(rules: Rules, length: int) -> int:
    """Try every series of up to `length` accidents on three nodes, with one order of steps for each.
    After each series we follow the advice. Returns the number of states at rest."""
    first = Player(Site(rules), seed=0)
    with traced(first.trace):
        first.play(["start abc abc", "write a", "backup a, image abc", "write a"])
    seen = {first.site.state()}
    level = [first]
    for _ in range(length):
        parents, level = level, []
        for parent in parents:
            for accident in SMALL_ACCIDENTS:
                player = parent.fork()
                with traced(player.trace):
                    player.play([accident])
                if player.site.state() not in seen:
                    seen.add(player.site.state())
                    level.append(player)
                    advised = player.fork()
                    with traced(advised.trace):
                        advised.follow_advice()
    return len(seen)


# --- long random series, in which the nodes get no rest ---

LISTS = ["a", "as", "abc", "abc", "abc", "abcs", "abcde"]


def random_accident(site: Site, random: Random, listed: str) -> str:
    urls = random.sample(listed, len(listed))
    one = urls[0]
    if site.nodes[one].purpose != PRODUCTION:
        return f"reclaim {one} {listed}"
    ours = "".join(url for url in urls if site.nodes[url].purpose == PRODUCTION)
    some, most = ours[: random.randint(1, len(ours))], ours[: len(listed) // 2 + 1]
    accidents = [
        f"wipe {one}",
        f"wipe {some}",
        f"image {some}",
        f"image {ours}",
        f"set_back {one}",
        f"set_back {most}",
        f"set_back {some}",
        f"clone {ours[-1]} {one}",
        f"install {one}",
        f"stop {one}",
        f"start {some}",
        f"start {ours}",
        f"cut {some}",
        "mend",
        "mend",
        f"backup {one}",
        f"archive {one}",
        f"restore {one}",
        f"image {most}, wipe {most}, restore {one}",
        f"recover {one}",
        f"recover {one} --force",
        f"recover {one} --choose",
        f"recover {one} --choose --force",
    ]
    if len(ours) > 1:
        accidents.append(f"devote {one} trial, restore {one}, start {one} {one}")
        if "y" not in site.nodes:
            accidents.append(f"devote {one}yz staging, wipe {one}, restore y, start {one}yz y{one}z")
    return random.choice(accidents)


def random_growth(site: Site, random: Random, listed: str) -> tuple[str, list[str]]:
    """Return a list with two more machines, and the lines that introduce it."""
    new = "abcde"[len(listed) : len(listed) + 2]
    package = random.choice(["", f"install {new[0]}, ", f"install {new}, "])
    restarts = [f"start {url} {listed + new}" for url in listed if site.nodes[url].purpose == PRODUCTION]
    return listed + new, [f"{package}start {new} {listed + new}"] + restarts


def random_series(rules: Rules, seed: int, length: int) -> None:
    player = Player(Site(rules), seed)
    site, random = player.site, player.random
    listed = random.choice(LISTS)
    player.trace.append(f"# random series, seed {seed}")
    with traced(player.trace):
        player.play([f"start {listed} {listed}", "write a", f"backup a, image {listed}"])
        for _ in range(length):
            if len(listed) < 5 and STANDBY not in listed and random.random() < 0.06:
                listed, lines = random_growth(site, random, listed)
            else:
                lines = [random_accident(site, random, listed)]
            for line in lines:
                player.do(line)
                for _ in range(random.randrange(3)):
                    player.run_round(share=0.7, writes=0.03)
                if random.random() < 0.6:
                    player.settle()
            player.do(f"{random.choice(['write', 'write', 'expire'])} {random.choice(listed)}")
        player.follow_advice()
