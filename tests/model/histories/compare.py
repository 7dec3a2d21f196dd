"""What two reports prove: whether their histories have parted, and who has written since.

This follows src/autopilot/history_compare.c.
"""

from functools import lru_cache

from files import Files, Kind, Mark, Parent, Report


def lists_overlap(one: str, two: str) -> bool:
    """Return whether most of the shorter list is in the longer one."""
    return 2 * len(set(one) & set(two)) > min(len(one), len(two))


def names(report: Report) -> set[str]:
    """Return the machines that a node lists, or has members on."""
    return set(report.listed) | {member.url for member in report.files.roster if report.is_seated}


def is_empty(files: Files) -> bool:
    return files.n_writes == 0 and all(epoch.kind is Kind.LEADER for epoch in files.epochs)


def n_common_epochs(one: Files, two: Files) -> int:
    return sum(x.id == y.id for x, y in zip(one.epochs, two.epochs, strict=False))


def is_prefix(short: Files, long: Files) -> bool:
    n = len(short.epochs)
    return n_common_epochs(short, long) == n and short.epochs[-1].n_entries <= long.epochs[n - 1].n_entries


@lru_cache(maxsize=100_000)
def logs_agree(one: Files, two: Files) -> bool:
    return one.cluster == two.cluster and (is_prefix(one, two) or is_prefix(two, one))


def on_one_line(one: Report, two: Report) -> bool:
    """Return whether Raft can be left to bring the two together."""
    if one.files.member == two.files.member and one.url != two.url and one.is_seated and two.is_seated:
        return False
    return logs_agree(one.files, two.files)


@lru_cache(maxsize=100_000)
def own_writes(own: Files, other: Files) -> int:
    """Return how many writes `own` has, and `other` lacks."""
    n = n_common_epochs(own, other)
    if n == 0:
        # We can prove nothing, so every write counts, unless `other` was made from this very state.
        is_parent = any(epoch.parent == Parent(own.cluster, own.point) for epoch in other.epochs)
        return 0 if is_parent else own.n_writes
    shared = min(own.epochs[n - 1].n_writes, other.epochs[n - 1].n_writes)
    return sum(epoch.n_writes for epoch in own.epochs[n - 1 :]) - shared


def lacks_entries(own: Report, other: Report) -> bool:
    return other.files.n_entries > own.files.n_entries and on_one_line(own, other)


def lacks_writes(own: Report, other: Report) -> bool:
    return lacks_entries(own, other) and own_writes(other.files, own.files) > 0


def kinds_since_parting(own: Files, other: Files) -> set[Kind]:
    """Without a common epoch, a recovery or restore only counts if it began with the other cluster."""
    n = n_common_epochs(own, other)
    if n == 0:
        return {e.kind for e in own.epochs if e.parent is not None and e.parent.cluster == other.cluster}
    return {epoch.kind for epoch in own.epochs[n:]}


def mark_of(files: Files) -> Mark:
    return Mark(files.epochs[-1].id, files.epochs[-1].n_writes)


def writes_beyond(files: Files, mark: Mark) -> int | None:
    """Return how many writes the files have after the mark, or None if they have another history."""
    ids = [epoch.id for epoch in files.epochs]
    if mark.epoch not in ids:
        return None
    marked, *later = files.epochs[ids.index(mark.epoch) :]
    if any(epoch.kind is not Kind.LEADER for epoch in later):
        return None
    return max(marked.n_writes - mark.n_writes, 0) + sum(epoch.n_writes for epoch in later)


def marks_since_parting(own: Files, other: Files) -> list[Mark]:
    return [mark for epoch in own.epochs[n_common_epochs(own, other) :] for mark in epoch.marks]


def has_seen(own: Files, other: Files) -> bool:
    """Return whether a recovery of `own` has seen `other` with all that it has now."""
    return any(writes_beyond(other, mark) == 0 for mark in marks_since_parting(own, other))


def was_chosen(own: Files, other: Files) -> bool:
    """Return whether a recovery of `own` has given up the history of `other`, even if that went on."""
    given_up = [
        mark
        for mark in marks_since_parting(own, other)
        if not any(e.id == mark.epoch and e.n_writes >= mark.n_writes for e in own.epochs)
    ]
    return has_seen(own, other) or any(writes_beyond(other, mark) is not None for mark in given_up)


def may_yield(own: Report, other: Report) -> bool:
    """Return whether `own` may set its files aside and join `other`, without asking a person."""
    if on_one_line(own, other):
        return not lacks_entries(other, own)
    return has_seen(other.files, own.files) or own_writes(own.files, other.files) == 0
