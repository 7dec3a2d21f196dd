"""What a waiting node tells a person, and when `recover --in-place` does as it is told.

This follows leaderless.c, split_brain_message.c and recover_in_place.c of src/autopilot.
"""

from typing import NamedTuple

from compare import lacks_writes, may_yield, on_one_line, own_writes
from files import STANDBY, Report, Url
from sides import View, n_entries


class Way(NamedTuple):
    command: str  # a line of a script (play.py)
    n_given_up: int  # how many writes the message says that this costs
    kept: Url  # the node whose data is to stay


def find_best(reports: list[Report]) -> Report | None:
    """Return the newest log. Among equal ones, all nodes pick the same."""
    if not reports:
        return None
    return min(reports, key=lambda r: (-n_entries(r), r.url == STANDBY, r.url))


class Census:
    """The nodes that answer on one line."""

    def __init__(self, view: View, line: Report) -> None:
        answers = view.answers_on(line)
        runnable = [r for r in answers if r.is_seated or r.files.home not in r.listed]
        self.leader = view.leader_of(line)
        self.best = find_best([r for r in runnable if not r.leads])
        self.unseated = find_best([r for r in answers if r not in runnable])
        # We can elect if most voters have data, and one of them has all writes.
        voters = self.best.files.voters if self.best and self.best.is_seated else set()
        present = [r for r in runnable if r.files.member in voters]
        newest = [r for r in (self.best, self.unseated) if r is not None]
        has_candidate = any(not any(lacks_writes(r, other) for other in newest) for r in present)
        self.has_voters = bool(voters)
        self.can_elect = has_candidate and 2 * len({r.files.member for r in present}) > len(voters)


def loss_of(view: View, kept: Report, lost: Report) -> int:
    return own_writes(view.side_of(lost).newest.files, kept.files)


# --- recover --in-place ---


def accepts_recovery(view: View, chooses: bool, is_running: bool, is_stopped: bool) -> bool:
    """`is_running` means that Raft runs, and `is_stopped` that a rival is why it does not."""
    own = view.own
    assert own is not None
    rivals = view.rivals_of(own)
    for rival in rivals:
        would_join = view.side_of(rival).n_present > 0 and view.wins(rival, own) and may_yield(own, rival)
        if not chooses and (would_join or not may_yield(rival, own)):
            return False
    if view.serving_rivals(own):
        return False
    census = Census(view, own)
    if census.leader is not None:
        return False
    if any(r is not None and n_entries(r) > n_entries(own) for r in (census.best, census.unseated)):
        return False
    if chooses and (rivals or not is_running):
        return True
    if census.can_elect and not view.obstacles_of(own):
        return False
    return (is_running or is_stopped) and census.best == own


def loss_of_recovery(view: View, kept: Report) -> int:
    """A recovery gives up all rivals at once. We count each history by its newest report."""
    newest: list[Report] = []
    for loser in sorted(view.losers_to(kept), key=n_entries, reverse=True):
        if not any(on_one_line(loser, other) for other in newest):
            newest.append(loser)
    return sum(own_writes(loser.files, kept.files) for loser in newest)


# --- two histories ---


def only_of(view: View, side: Report, other: Report) -> list[Report]:
    """Return the nodes of one history. A node that lags behind the fork has both, and is left out."""
    return [
        r for r in view.shown if r == side or (view.heeds(r) and on_one_line(r, side) and not on_one_line(r, other))
    ]


def needs_no_recovery(view: View, kept: Report, lost: Report) -> bool:
    if kept not in view.answers or view.side_of(kept).n_present == 0:
        return False
    return on_one_line(kept, lost) or view.wins(kept, lost)


def way_to_keep(view: View, kept: Report, lost: Report) -> Way:
    loss = loss_of(view, kept, lost)
    if view.is_serving(kept) or needs_no_recovery(view, kept, lost):
        urls = "".join(r.url for r in only_of(view, lost, kept))
        return Way(f"reclaim {urls} {view.listed}", loss, kept.url)
    best = find_best([r for r in only_of(view, kept, lost) if r in view.answers]) or kept
    if lost not in view.answers and n_entries(best) == n_entries(kept):
        best = kept
    if view.rules.announces_all_histories:
        loss = loss_of_recovery(view, best)
    command = f"recover {best.url} --choose"
    for serving in view.serving_rivals(best)[:1]:
        urls = "".join(r.url for r in only_of(view, serving, best))
        command = f"stop {urls}, {command} --force, start {urls}"
    return Way(command, loss, best.url)


def both_ways(view: View, one: Report, two: Report) -> list[Way]:
    """Nobody can keep data that is gone, so we leave such a way out."""
    return [way_to_keep(view, kept, lost) for kept, lost in ((one, two), (two, one)) if kept in view.answers]


# --- the message of a node ---


def advice_of(view: View) -> list[Way]:
    """Return the ways that a node offers while all listed nodes answer."""
    line = view.choose_line()
    if line is None:
        return []
    obstacles = view.obstacles_of(line)
    if obstacles:
        return both_ways(view, line, obstacles[0])
    census = Census(view, line)
    if census.leader is not None:
        is_in_conflict = view.own is not None and not may_yield(view.own, census.leader)
        return both_ways(view, line, census.leader) if is_in_conflict else []
    if census.can_elect:
        return []
    losers = view.losers_to(line)
    if losers and census.has_voters:
        return both_ways(view, line, losers[0])
    best, unseated = census.best, census.unseated
    if best is not None and census.has_voters and not (unseated and n_entries(unseated) > n_entries(best)):
        return [Way(f"recover {best.url}", 0, best.url)]
    survivor = unseated or best
    return [Way(f"recover {survivor.url} --choose", 0, survivor.url)] if survivor else []
