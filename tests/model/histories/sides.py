"""How one node groups the reports that it has by their histories. This follows src/autopilot/history_sides.c."""

from collections.abc import Iterable

from compare import is_empty, may_yield, names, on_one_line
from files import Files, Report, Url
from rules import Rules
from verdict import Side


def count_present(report: Report, answers: Iterable[Report]) -> int:
    """Count the members that answer with this history, or return 0 unless most voters do."""
    if not report.is_seated:
        return 0
    answering = {r.files.member for r in answers if r.is_seated and on_one_line(report, r)}
    present = answering & {member.id for member in report.files.roster}
    return len(present) if report.files.is_quorum(present) else 0


def n_entries(report: Report) -> int:
    return report.files.n_entries


class View:
    """All that one node knows. It never looks at the other machines themselves."""

    def __init__(
        self,
        rules: Rules,
        url: Url,
        listed: str,
        files: Files | None,
        leads: bool,
        answers: frozenset[Report],
        kept: frozenset[Report],
    ) -> None:
        self.rules = rules
        self.url = url
        self.listed = listed
        # As in the product, we come first, then the listed nodes, then all others.
        self.answers = sorted(answers, key=lambda r: (r.url not in listed, listed.find(r.url), r.url))
        self.own: Report | None = None
        if files is not None:
            own = Report(url, listed, files, leads)
            self.own = own._replace(n_present=count_present(own, [own, *answers]))
            self.answers.insert(0, self.own)
        # A kept report counts like an answer, and hides what its machine has now.
        hidden = {r.url for r in kept - answers}
        self.shown = [r for r in self.answers if r.url not in hidden] + sorted(kept - answers, key=lambda r: r.url)

    def is_stranger(self, report: Report) -> bool:
        if self.rules.belong_together(self.listed, report.listed):
            return False
        return self.own is None or not on_one_line(self.own, report)

    def heeds(self, report: Report) -> bool:
        is_linked = self.url in names(report) or (self.own is not None and report.url in names(self.own))
        return (report.url in self.listed or (is_linked and self.rules.heeds_callers)) and not self.is_stranger(report)

    def heeded(self) -> list[Report]:
        return [r for r in self.shown if self.heeds(r)]

    def rivals_of(self, report: Report) -> list[Report]:
        return [r for r in self.heeded() if not on_one_line(report, r)]

    def side_of(self, report: Report) -> Side:
        line = [report] + [r for r in self.shown if on_one_line(report, r)]
        # A node that lags behind a fork is on one line with both sides, and counts the machines of
        # both. So we only believe the counts of nodes that have come at least as far.
        n_present = max(
            r.n_present for r in line if n_entries(r) >= n_entries(report) or self.rules.believes_lagging_counts
        )
        are_empty = all(is_empty(r.files) for r in line)
        seated = max((r for r in line if r.is_seated), key=n_entries, default=None)
        if seated is None:
            return Side(report, max(line, key=n_entries), frozenset(), n_present, are_empty)
        n_present = max(n_present, count_present(seated, self.shown))
        return Side(report, max(line, key=n_entries), seated.files.roster, n_present, are_empty)

    def wins(self, one: Report, two: Report) -> bool:
        return self.rules.wins(self.side_of(one), self.side_of(two))

    def obstacles_of(self, report: Report) -> list[Report]:
        return [rival for rival in self.rivals_of(report) if not self.wins(report, rival)]

    def find_winner(self) -> Report | None:
        """Return the newest report of a history that has no obstacle, if there is one."""
        winner = None
        for report in self.shown:
            may_follow = self.heeds(report) or (report.leads and not self.is_stranger(report))
            if not may_follow or report not in self.answers or self.obstacles_of(report):
                continue
            if winner is None or (on_one_line(winner, report) and n_entries(report) > n_entries(winner)):
                winner = report
        return winner

    def choose_line(self) -> Report | None:
        """Return the history that the node should follow (src/autopilot/report_census.c). That is its own,
        unless it has none, or may give it up for a winner."""
        if self.own is not None and not self.obstacles_of(self.own):
            return self.own
        winner = self.find_winner()
        if self.own is None:
            return winner or next(iter(self.heeded()), None)
        if winner is not None and may_yield(self.own, winner) and not on_one_line(self.own, winner):
            return winner
        return self.own

    def answers_on(self, line: Report) -> list[Report]:
        return [r for r in self.answers if on_one_line(line, r) and not self.is_stranger(r)]

    def leader_of(self, line: Report) -> Report | None:
        leaders = [r for r in self.answers_on(line) if r.leads]
        return max(leaders, key=n_entries) if leaders else None

    def is_serving(self, line: Report) -> bool:
        return any(r.leads and on_one_line(line, r) for r in self.answers)

    def serving_rivals(self, report: Report) -> list[Report]:
        return [rival for rival in self.rivals_of(report) if rival.leads and rival in self.answers]

    def losers_to(self, report: Report) -> list[Report]:
        """Return the rivals that have writes which this history lacks."""
        return [rival for rival in self.rivals_of(report) if not may_yield(rival, report)]
