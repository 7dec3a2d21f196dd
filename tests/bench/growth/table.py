"""The table of rows, and what the rows of both APIs share.

A row is a function of a Stage and a size n. It makes n things, and then does an amount of work
that is proportional to n: n small requests, or a fixed number that concern all n things. It
checks the answers, so that it cannot pass by doing nothing."""

from collections.abc import Callable
from typing import NamedTuple

from tests.bench.calls import batches, end_of
from tests.bench.growth.stage import PREFIXES, USUAL_SETTINGS


class Row(NamedTuple):
    name: str
    function: Callable
    setting: str
    size: int
    sends: set[str]


ROWS = []

REPEATS = 10  # for requests that concern all n things


def row(*settings, size=1000, sends=""):
    """Add a function to the table, in the named settings or else in the usual ones. It runs at
    `size`, and at ten times that. `sends` has the kinds of requests that it stands for (kinds.py)."""

    def add(function):
        for setting in settings or USUAL_SETTINGS:
            # The stage itself causes the election, and measures it.
            kinds = {*sends.split(), "MoveLeader"} if setting == "election" else {*sends.split()}
            ROWS.append(Row(function.__name__, function, setting, size, kinds))
        return function

    return add


APP = PREFIXES[0]
ALL = {1: APP, 2: end_of(APP)}  # the first fields of a request for a range


def key(i):
    """Return the key number i. The order of keys is not that of their numbers."""
    return b"%s%s" % (APP, (b"%06d" % i)[::-1])


def put(name, lease=0):
    """Return an operation of a transaction."""
    return {2: {1: name, 2: b"value", 3: lease}}


def revision(answer):
    return answer.messages(1)[0].numbers[3]


def put_all(stage, operations):
    """Write quickly, and return the last revision."""
    answers = stage.root.many("KV/Txn", ({2: batch} for batch in batches(operations)))
    return max(map(revision, answers))


def fill(stage, n):
    return put_all(stage, (put(key(i)) for i in range(n)))


def write_versions(stage, n):
    """Write key 0 n times, and return the revisions."""
    answers = stage.etcd.many("KV/Put", [{1: key(0), 2: b"%d" % i} for i in range(n)])
    return sorted(map(revision, answers))


def grant(stage, n):
    """Grant the leases 1 to n, and return these ids."""
    stage.etcd.many("Lease/LeaseGrant", ({1: 900, 2: i + 1} for i in range(n)))
    return range(1, n + 1)


def count_keys(stage):
    return stage.etcd.one("KV/Range", ALL | {9: True}).numbers.get(4, 0)
