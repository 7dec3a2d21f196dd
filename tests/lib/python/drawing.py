"""Let the seed choose among tests that take long, and that differ only in a detail."""

from tests.lib.python.settings import SEED, time_for


def drawn(number, of):
    """Declare a test as the variant `number`, counted from 0. pytest collects only the variant that the
    seed draws, and with EFFORT=N that many. Run it with -v, so that the output names them."""

    def decorate(test):
        test.__test__ = (number - SEED) % of < time_for(1)
        return test

    return decorate
