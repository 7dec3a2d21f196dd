"""Draw rows by the seed, for a check that has no time to run them all.

Each run of CI has a new seed, so all rows get their turn. With enough time, one run has them all."""

import random
import time

from tests.lib.python.settings import SEED


def shuffled(rows):
    return random.Random(SEED).sample(rows, len(rows))


def drawn(rows, deadline):
    """Yield rows in the order of the seed, until time.monotonic() passes the deadline. Even a slow
    machine must try something, so we yield the first row in any case. If the deadline is None, we
    yield all rows in their own order."""
    if deadline is None:
        yield from rows
        return
    for row in shuffled(rows):
        yield row
        if time.monotonic() >= deadline:
            return


def describe(n_drawn, n_rows):
    return f"SEED={SEED} has drawn {n_drawn} of {n_rows} rows"
