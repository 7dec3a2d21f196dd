"""The table of all rows, and their selection."""

import itertools
import re
import time

from tests.bench import draw, kinds
from tests.bench.everything import rows_cluster, rows_copies, rows_etcd, rows_http, rows_keys
from tests.bench.everything.row import ROWS
from tests.bench.everything.stores import STORES

FILES_OF_ROWS = (rows_keys, rows_copies, rows_cluster, rows_http, rows_etcd)  # importing them has filled ROWS

# The jobs for which users wait longest.
HEADLINE = (
    "export, large",
    "import, large",
    "import: unchanged, large",
    "import --prune, large",
    "import, random",
    "backup, large",
    "backup, random",
    "restore, large",
    "gateway: put, random",
    "gateway: range of all keys, random",
    "changes: of an archive, large",
    "export: one key of an archive, large",
    "undo: deletions, large",
    "init: one node, small",
    "init: three nodes, small",
    "node: restart, small",
    "http: first large put after a buffer was cut, small",
)

WITHOUT_ROW = {
    "AuthEnable": "a cluster with a secret enables its users by itself",
    "AuthDisable": "a cluster with a secret refuses it",
    "Downgrade": "it concerns only the version of the cluster",
    "MemberPromote": "the command `member promote` has a row",
    "MemberExpect": "the command `member replace` has a row",
    "LoginAdd": "the command `user add` has a row",
    "LoginRemove": "the command `user remove --file` has a row",
    "Logout": "only a person on the web page sends it",
    "LoginsEnd": "the command `user remove --old` has a row",
}


def without_row():
    """Return the commands and the kinds of requests that lack a row."""
    return sorted(kinds.all_commands() - {row.command for row in ROWS}) + kinds.without_row(ROWS, WITHOUT_ROW)


def select(only):
    if only == "headline":
        return [row for row in ROWS if row.label in HEADLINE]
    return [row for row in ROWS if re.search(only, row.label)]


def by_store(rows, seconds=None):
    """Yield the name of each store that has rows, and an iterator of these rows. The rows that only
    read come first, because some of them read the history that filling the store has left.

    With `seconds`, we draw rows for that time. The rows that read and those that write in each
    store get a share of it, according to their number."""
    start, n_before = time.monotonic(), 0
    for store in STORES:
        parts = []
        for writes in (False, True):
            if found := [row for row in rows if row.store == store and row.writes == writes]:
                n_before += len(found)
                parts.append(draw.drawn(found, start + seconds * n_before / len(rows) if seconds else None))
        if parts:
            yield store, itertools.chain(*parts)
