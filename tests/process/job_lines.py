"""Find the units, cron lines and container lines in the manual.

tests/faults/supervised runs them. test_guides.py checks that it leaves none out.
"""

import collections
import glob
import os
import re

from tests.lib.python.settings import ROOT
from tests.process import printed

SCHEDULE = r"^(?:@[a-z]+|[\d*][\d*/,-]*(?: +[\w*/,-]+){4})(?= .*raftexample)"
KINDS = {
    "unit": r"\bExecStart=",
    "cron": SCHEDULE,
    "container": r"\b(?:docker|podman|kubectl) run |^(?:ENTRYPOINT|CMD) |^[ -]*(?:command|args|entrypoint):",
}

Place = collections.namedtuple("Place", "page heading kind")

LEADER_UNIT = Place("docs/locks.md", "Elect a leader", "unit")
CRON_LINE = Place("docs/locks.md", "Run a cron job once", "cron")
WATCH_UNIT = Place("docs/config.md", "Keep the files on a machine up to date", "unit")
WATCH_CONTAINER = Place("docs/config.md", "In a container", "container")
REGISTER_UNIT = Place("docs/services.md", "Register a service", "unit")
NGINX_UNIT = Place("docs/services.md", "Feed nginx", "unit")
DNS_UNIT = Place("docs/services.md", "Find services through DNS", "unit")
REGISTER_CONTAINER = Place("docs/services.md", "In a container", "container")
RUN = [LEADER_UNIT, CRON_LINE, WATCH_UNIT, WATCH_CONTAINER, REGISTER_UNIT, NGINX_UNIT, DNS_UNIT, REGISTER_CONTAINER]

# This replaces a line of WATCH_UNIT. tests/faults/together runs it.
REPORT_LINE = Place("docs/config.md", "Know which commit is where", "unit")

# These start nodes. test_guides.py knows which test follows them.
OF_NODES = [
    Place("docs/from-etcd.md", "Replace etcd on its own machines", "unit"),
    Place("docs/install.md", "Containers", "container"),
]


def found():
    """Return a pair of place and text for each such block."""
    pages = [ROOT + "/README.md", *glob.glob(ROOT + "/docs/**/*.md", recursive=True)]
    pairs = []
    for page in (os.path.relpath(path, ROOT) for path in pages):
        for heading, part in printed.headed(page):
            pairs += [
                (Place(page, heading, kind), block)
                for block in printed.blocks(part, None)
                for kind, pattern in KINDS.items()
                if re.search(pattern, block, re.M)
            ]
    return pairs


def text(place):
    (block,) = (block for at, block in found() if at == place)
    return block
