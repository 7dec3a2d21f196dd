"""Get the manual of the last release, and its tests, from the history of the repository."""

import re
import subprocess
import tempfile

from tests.lib.python import machines
from tests.lib.python.released import NO_HISTORY, OLD, OLD_COMMIT
from tests.lib.python.settings import ROOT
from tests.process import printed

MISSING = machines.missing(("unshare", "ip", "curl", "etcdctl", "jq", "openssl")) if OLD else NO_HISTORY

# The step of the changelog for a node with --tokens, and the text of its refusal.
TOKENS = ("Replace tokens", "give each client a user, and enable users. Only then delete it")


def steps():
    """Return the upgrade steps of the present release: the text of each, by its heading."""
    entry = printed.page("CHANGELOG.md").split("\n## ")[1]
    return dict(re.findall(r"(?ms)^#### (.*?)\n(.*?)(?=^###|\Z)", entry))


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
