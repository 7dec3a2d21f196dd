"""The table that decides which of two parted histories serves. This follows src/seats/verdict.c."""
from dataclasses import dataclass
from typing import Callable, NamedTuple

from compare import has_seen, kinds_since_parting, own_writes
from files import Kind, Member, Report, Url


class Side(NamedTuple):
    """One history, as far as a node can see it on all its machines."""

    asked: Report
    newest: Report
    roster: frozenset[Member]
    n_present: int


@dataclass(frozen=True)
class Facts:
    """What the rows need to know about one side, in comparison with the other."""

    has_seen_other: bool
    has_own_writes: bool
    was_written: bool
    is_deliberate: bool
    covers: bool
    lists_other: bool
    n_present: int
    rank: tuple[bool, int, Url, Url]  # the lowest is the first


def facts_of(own: Side, other: Side) -> Facts:
    ours, theirs = own.newest, other.newest
    addresses = set(ours.listed + theirs.listed)
    covers = 2 * len({member.url for member in own.roster} & addresses) > len(addresses)
    kinds = kinds_since_parting(ours.files, theirs.files)
    return Facts(
        has_seen_other=has_seen(ours.files, theirs.files),
        has_own_writes=own_writes(ours.files, theirs.files) > 0,
        was_written=ours.files.n_writes > 0,
        is_deliberate=Kind.RECOVERY in kinds or (Kind.RESTORE in kinds and covers),
        covers=covers,
        lists_other=theirs.url in ours.listed,
        n_present=own.n_present,
        rank=(own.n_present == 0, len(ours.listed), ours.url, own.asked.url),
    )


def alone_has_own_writes(us: Facts, them: Facts) -> bool:
    return us.has_own_writes and not them.has_own_writes


def strength(side: Facts) -> int:
    return side.n_present if side.covers else 0


def may_take_over(us: Facts, them: Facts) -> bool:
    return us.lists_other or not them.was_written


def was_chosen(us: Facts, them: Facts) -> bool:
    return us.has_seen_other


def has_replaced(us: Facts, them: Facts) -> bool:
    return us.has_own_writes and us.is_deliberate and not them.is_deliberate


def has_the_data(us: Facts, them: Facts) -> bool:
    return us.covers and alone_has_own_writes(us, them) and not them.is_deliberate


def is_stronger(us: Facts, them: Facts) -> bool:
    return strength(us) > strength(them)


def is_only_writer(us: Facts, them: Facts) -> bool:
    return may_take_over(us, them) and alone_has_own_writes(us, them)


def is_first_of_equals(us: Facts, them: Facts) -> bool:
    if us.has_own_writes or them.has_own_writes:
        return False
    return may_take_over(us, them) and us.rank < them.rank


Row = Callable[[Facts, Facts], bool]

# The first row that is true of exactly one side decides for that side. Row 7 is that both lose.
TABLE: dict[int, Row] = {
    1: was_chosen,
    2: has_replaced,
    3: has_the_data,
    4: is_stronger,
    5: is_only_writer,
    6: is_first_of_equals,
}
