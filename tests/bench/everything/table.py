"""The table of all rows, and their selection."""

import re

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


def select(only):
    if only == "headline":
        return [row for row in ROWS if row.label in HEADLINE]
    return [row for row in ROWS if re.search(only, row.label)]


def by_store(rows):
    """Yield the name of each store that has rows, and these rows. The rows that only read come
    first, because some of them read the history that filling the store has left."""
    for store in STORES:
        if found := [row for row in rows if row.store == store]:
            yield store, sorted(found, key=lambda row: row.writes)
