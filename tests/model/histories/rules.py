"""The rules that the wrong variants replace (variants.py). The defaults are those of the product."""

from collections.abc import Callable
from dataclasses import dataclass

from compare import lacks_writes, lists_overlap
from files import Report
from verdict import TABLE, Row, Side, facts_of


@dataclass(frozen=True, eq=False)
class Rules:
    rows: tuple[Row, ...] = tuple(TABLE.values())
    wins_undecided: Row = lambda us, them: False  # row 5
    belong_together: Callable[[str, str], bool] = lists_overlap
    must_not_campaign: Callable[[Report, Report], bool] = lacks_writes
    expiry_is_write: bool = False
    compares_before_listening: bool = True
    keeps_reports: bool = True
    remembers_lost_data: bool = True
    heeds_callers: bool = True
    checks_reply: bool = True  # of the leader that grants a seat
    believes_lagging_counts: bool = False  # see View.side_of
    # The advice, and the command that it names (advice.py).
    announces_all_histories: bool = True

    def wins(self, own: Side, other: Side) -> bool:
        us, them = facts_of(own, other), facts_of(other, own)
        for row in self.rows:
            if row(us, them) != row(them, us):
                return row(us, them)
        return self.wins_undecided(us, them)
