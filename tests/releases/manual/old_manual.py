"""Get the manual of the last release, and its tests, from the history of the repository."""

import subprocess
import tempfile

from tests.lib.python import machines
from tests.lib.python.released import NO_HISTORY, OLD, OLD_COMMIT
from tests.lib.python.settings import ROOT

MISSING = machines.missing(("unshare", "ip", "curl", "etcdctl", "jq", "openssl")) if OLD else NO_HISTORY


def unpack(case):
    """Return a directory with the files of that release. It lasts as long as the class `case`."""
    tree = case.enterClassContext(tempfile.TemporaryDirectory())
    archive = subprocess.run(
        [
            "git",
            "-C",
            ROOT,
            "archive",
            OLD_COMMIT,
            "README.md",
            "Procfile",
            "debian",
            "docs",
            "scripts",
            "tests/lib/python",
            "tests/process",
            "tests/faults/procedures",
        ],
        stdout=subprocess.PIPE,
        check=True,
    )
    subprocess.run(["tar", "-x", "-C", tree], input=archive.stdout, check=True)
    return tree
