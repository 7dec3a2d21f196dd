"""Settings for all tests: the program to run, the seed, and how much time they have."""

import os
import random
import signal

ROOT = os.path.abspath(os.path.join(__file__, "../../../.."))
BINARY = os.path.abspath(os.environ.get("TEST_BINARY") or os.path.join(ROOT, "build", "raftexample"))

# Factor for all time limits, for slow machines and instrumented builds.
PATIENCE = float(os.environ.get("PATIENCE", "1"))

# All random choices of a test derive from this number.
SEED = int(os.environ.get("SEED") or "1")


def time_for(seconds):
    """Return the time for a search that usually gets `seconds`. EFFORT=10 makes all searches ten
    times as long."""
    return seconds * int(os.environ.get("EFFORT") or "1")


def drawn(items, n):
    """Return `n` of the items, which the seed chooses. EFFORT multiplies their number."""
    return random.Random(SEED).sample(items, min(time_for(n), len(items)))


# No test needs the CAs of the system, and OpenSSL takes long to read them.
NO_SYSTEM_CAS = {"SSL_CERT_FILE": os.devnull}

# Raise KeyboardInterrupt for all signals that end this process, so that nodes are
# stopped, too. This also resets signals that are ignored because a shell started this
# process in the background, or nohup did. Otherwise child processes would ignore them,
# too.
for _number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
    signal.signal(_number, signal.default_int_handler)
