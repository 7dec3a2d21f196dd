"""The table that decides which of two parted histories serves. This follows src/autopilot/arbitration.c."""

from collections.abc import Callable
from dataclasses import dataclass
from typing import NamedTuple

from compare import has_seen, kinds_since_parting, own_writes, was_chosen
from files import Kind, Member, Report, Url


class Side(NamedTuple):
    """One history, as far as a node can see it on all its machines."""

    asked: Report
    newest: Report
    roster: frozenset[Member]
    n_present: int
    is_empty: bool


@dataclass(frozen=True)
class Facts:
    """What the rows need to know about one side, in comparison with the other."""

    is_empty: bool
    was_chosen: bool
    has_seen_other: bool  # only a wrong variant goes by this
    has_own_writes: bool
    is_deliberate: bool
    covers: bool
    n_present: int
    rank: tuple[int, int, Url, Url]  # the lowest is the first


def facts_of(own: Side, other: Side) -> Facts:
    ours, theirs = own.newest, other.newest
    addresses = set(ours.listed + theirs.listed)
    covers = 2 * len({member.url for member in own.roster} & addresses) > len(addresses)
    kinds = kinds_since_parting(ours.files, theirs.files)
    return Facts(
        is_empty=own.is_empty,
        was_chosen=was_chosen(ours.files, theirs.files),
        has_seen_other=has_seen(ours.files, theirs.files),
        has_own_writes=own_writes(ours.files, theirs.files) > 0,
        is_deliberate=Kind.RECOVERY in kinds or (Kind.RESTORE in kinds and covers),
        covers=covers,
        n_present=own.n_present,
        rank=(-own.n_present, len(ours.listed), ours.url, own.asked.url),
    )


def strength(side: Facts) -> int:
    return side.n_present if side.covers else 0


def meets_empty(us: Facts, them: Facts) -> bool:
    return them.is_empty and (not us.is_empty or us.rank < them.rank)


def is_chosen(us: Facts, them: Facts) -> bool:
    return us.was_chosen


def has_replaced(us: Facts, them: Facts) -> bool:
    return us.has_own_writes and us.is_deliberate and not them.is_deliberate


def is_stronger(us: Facts, them: Facts) -> bool:
    return strength(us) > strength(them)


Row = Callable[[Facts, Facts], bool]

# The first row that is true of exactly one side decides for that side. Row 5 is that both lose.
TABLE: dict[int, Row] = {
    1: meets_empty,
    2: is_chosen,
    3: has_replaced,
    4: is_stronger,
}
