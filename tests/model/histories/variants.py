"""Wrong rules. The checks must find a fault in each, or they would prove nothing about that rule."""

from dataclasses import replace

from rules import Rules
from verdict import TABLE, Facts, Row


def with_row(number: int, row: Row | None) -> Rules:
    """Return the rules with one row replaced, or removed if `row` is None."""
    rows = {**TABLE, number: row}
    return Rules(rows=tuple(r for r in rows.values() if r is not None))


def assuming(number: int, ours: dict[str, bool], theirs: dict[str, bool]) -> Rules:
    """Return the rules with a row that takes some facts for granted."""

    def row(us: Facts, them: Facts) -> bool:
        return TABLE[number](replace(us, **ours), replace(them, **theirs))

    return with_row(number, row)


def in_order(*numbers: int) -> Rules:
    return Rules(rows=tuple(TABLE[number] for number in numbers))


def is_only_writer(us: Facts, them: Facts) -> bool:
    return us.has_own_writes and not them.has_own_writes


VARIANTS: dict[str, Rules] = {
    **{f"row {number} is missing": with_row(number, None) for number in TABLE},
    "row 2 takes any recovery for a choice": with_row(2, lambda us, them: us.is_deliberate),
    "row 2 ends with the next write": with_row(2, lambda us, them: us.has_seen_other),
    "row 3 asks for no writes": assuming(3, {"has_own_writes": True}, {}),
    "row 4 need not cover": assuming(4, {"covers": True}, {"covers": True}),
    "row 5 lets both serve": Rules(wins_undecided=lambda us, them: True),
    "row 5 lets the first in rank serve": Rules(wins_undecided=lambda us, them: us.rank < them.rank),
    "row 5 lets the only writer serve": Rules(wins_undecided=is_only_writer),
    "row 4 comes before row 1": in_order(2, 3, 4, 1),
    "row 4 comes before row 2": in_order(1, 3, 4, 2),
    "row 4 comes before row 3": in_order(1, 2, 4, 3),
    "every listed node belongs": Rules(belong_together=lambda one, two: True),
    "only equal lists belong": Rules(belong_together=lambda one, two: set(one) == set(two)),
    "an expiry counts as a write": Rules(expiry_is_write=True),
    "messages count before the comparison": Rules(compares_before_listening=False),
    "a node campaigns while it is behind": Rules(must_not_campaign=lambda own, other: False),
    "a loser forgets a silent winner": Rules(keeps_reports=False),
    "a lost disk ends the wait": Rules(remembers_lost_data=False),
    "only listed nodes are compared": Rules(heeds_callers=False),
    "a node joins by a stale report": Rules(checks_reply=False),
    "a node behind the fork counts for both": Rules(believes_lagging_counts=True),
    "the advice counts only one rival": Rules(announces_all_histories=False),
}
