"""How a row is written.

A row is a function of a Stage. It prepares what it needs, does its work inside
`with stage.measured()`, and checks the result, so that it cannot be fast by doing nothing.

Its name is a command with the flags that matter, or an interface. A colon and some words may
follow, as in "import --prune" and "gateway: put"."""

from collections.abc import Callable
from typing import NamedTuple

from tests.bench.contenders import Ours, knows

ROWS = []


class Row(NamedTuple):
    name: str
    store: str
    function: Callable
    writes: bool
    has_etcd: bool
    needs: str | None
    sends: set[str]

    @property
    def label(self):
        return "%s, %s" % (self.name, self.store)

    @property
    def command(self):
        """The command or the interface."""
        return self.name.partition(":")[0].partition(" --")[0]

    def suits(self, contender):
        if not issubclass(contender, Ours):
            return self.has_etcd
        # We never skip a row for the present build, so a mistake in `needs` cannot hide one.
        return contender.name == "secret" or not self.needs or knows(contender.binary, self.needs)


def row(name, stores="small", writes=False, etcd=False, needs=None, sends=""):
    """Add a function to the table, once for each word in `stores`.

    Set `writes` if it changes the store's history. It may then leave keys below WORK, and must put
    all others back. Set `etcd` if it also works with etcd. An earlier build takes part only if it
    has the command or flag in `needs` (contenders.knows). `sends` has the kinds of requests that the
    row stands for (kinds.py)."""

    def add(function):
        ROWS.extend(Row(name, store, function, writes, etcd, needs, {*sends.split()}) for store in stores.split())
        return function

    return add
