"""The promise (docs/dev/healing.md), checked with knowledge that the nodes do not have.

A lost write is a fault in any step, so World.check_loss looks for that. The checks here apply to a
site at rest, in which each node has the current reports of all that it reaches. Until then, two
histories may serve, because they have not yet heard of each other.
"""

from itertools import combinations

from compare import is_empty
from files import Files, Kind
from world import PRODUCTION, Fault, Node, World


def serving(world: World) -> str:
    """Return the groups that serve, such as "ab cyz"."""
    groups = ("".join(sorted(node.url for node in group)) for group in world.groups().values())
    return " ".join(sorted(groups))


def waiting(world: World) -> list[Node]:
    """Return the nodes of production that run, but do not serve."""
    served = {node.url for group in world.groups().values() for node in group}
    return [
        node for node in world.nodes.values() if node.runs and node.purpose == PRODUCTION and node.url not in served
    ]


def all_writes(world: World) -> set[str]:
    """Return the writes that production has on its running nodes."""
    nodes = [node for node in world.nodes.values() if node.runs and node.purpose == PRODUCTION]
    return {write for node in nodes if node.files for write in node.files.truth}


def check_one_history_serves(world: World) -> None:
    for one, two in combinations(world.groups(), 2):
        purposes = {world.nodes[one].purpose, world.nodes[two].purpose}
        if purposes <= {PRODUCTION, "trial"} and world.reaches(one, two):
            raise Fault("two histories serve")


def equals_of(world: World, node: Node) -> list[Node]:
    """Return the running members in reach that have the same log as this one."""
    seats = {(member.id, member.url) for member in node.data.roster}
    return [
        peer
        for peer in world.nodes.values()
        if peer.files is not None
        and world.reaches(node.url, peer.url)
        and peer.files.epochs == node.data.epochs
        and peer.purpose == node.purpose
        and peer.files.home == peer.url
        and (peer.files.member, peer.url) in seats
    ]


def is_working_majority(nodes: list[Node]) -> bool:
    """Return whether these nodes are most voters of a cluster that has most of the listed machines."""
    if not nodes or not nodes[0].data.is_quorum({node.data.member for node in nodes}):
        return False
    urls = {member.url for member in nodes[0].data.roster}
    return all(2 * len(urls & set(node.listed)) > len(node.listed) for node in nodes)


def may_stop(rival: Files, n_machines: int, majority: list[Node]) -> bool:
    """Return whether the promise allows this rival to stop the majority."""
    own = majority[0].data
    if is_empty(own) or (rival.cluster == own.cluster and rival.truth > own.truth) or n_machines >= len(majority):
        return True
    shared = {epoch.id for epoch in own.epochs}
    return any(e.kind is not Kind.LEADER and e.id not in shared for e in rival.epochs)


def has_excuse(world: World, majority: list[Node]) -> bool:
    """Look for a rival among the nodes in reach, and among those that were last seen winning.
    A staging cluster or a trial is no rival, unless it has been given the same machines."""
    for node in majority:
        for peer in world.nodes.values():
            if peer.files is None or peer in majority or not world.reaches(node.url, peer.url):
                continue
            counts = peer.purpose == PRODUCTION or peer.files.cluster == node.data.cluster or is_empty(node.data)
            if counts and may_stop(peer.files, len(equals_of(world, peer)), majority):
                return True
        for report in node.kept:
            is_gone = report not in node.reports
            if is_gone and may_stop(report.files, report.n_present, majority):
                return True
    return False


def check_no_majority_is_stopped(world: World) -> None:
    stopped = waiting(world)
    for node in stopped:
        majority = equals_of(world, node) if node.files is not None else []
        if not is_working_majority(majority) or not all(peer in stopped for peer in majority):
            continue
        if not has_excuse(world, majority):
            raise Fault("a working majority is stopped")


def check_at_rest(world: World) -> None:
    check_one_history_serves(world)
    check_no_majority_is_stopped(world)
