"""Find the units, cron lines and container lines in the manual.

tests/faults/supervised runs them. test_guides.py checks that it leaves none out.
"""

import collections
import glob
import os
import re

import printed
from cluster import ROOT

SCHEDULE = r"^(?:@[a-z]+|[\d*][\d*/,-]*(?: +[\w*/,-]+){4})(?= .*raftexample)"
KINDS = {"unit": r"\bExecStart=",
         "cron": SCHEDULE,
         "container": r"\b(?:docker|podman|kubectl) run |^(?:ENTRYPOINT|CMD) |^[ -]*(?:command|args|entrypoint):"}

# `command` is that of raftexample, or None if the block does not run a command for long.
Place = collections.namedtuple("Place", "page kind command")

LEADER_UNIT = Place("docs/locks.md", "unit", "lock")
CRON_LINE = Place("docs/locks.md", "cron", "lock")
WATCH_UNIT = Place("docs/locks.md", "unit", "watch")
WATCH_CONTAINER = Place("docs/locks.md", "container", "watch")
REGISTER_UNIT = Place("docs/services.md", "unit", "register")
REGISTER_CONTAINER = Place("docs/services.md", "container", "register")
RUN = [LEADER_UNIT, CRON_LINE, WATCH_UNIT, WATCH_CONTAINER, REGISTER_UNIT, REGISTER_CONTAINER]

# These start nodes. test_guides.py knows which test follows them.
OF_NODES = [Place("docs/from-etcd.md", "unit", None), Place("docs/install.md", "container", None)]


def found():
    """Return a pair of place and text for each such block."""
    pages = [ROOT + "/README.md", *glob.glob(ROOT + "/docs/**/*.md", recursive=True)]
    pairs = []
    for page in (os.path.relpath(path, ROOT) for path in pages):
        for block in printed.blocks(printed.page(page), None):
            command = re.search(r"""[\s"'\[](lock|watch|register|changes)[\s"',]""", block)
            pairs += [(Place(page, kind, command and command[1]), block)
                      for kind, pattern in KINDS.items() if re.search(pattern, block, re.M)]
    return pairs


def text(place):
    block, = (block for at, block in found() if at == place)
    return block
