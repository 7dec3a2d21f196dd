"""Build the files of a release a second time with its profile, and compare them. That takes so long
that we only do it with RELEASE=1."""

import filecmp
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.python.settings import ROOT
from tests.releases.dist import files

__test__ = files.IS_RELEASE

AGAIN = files.OWN / "again"

# Change all that must not matter: the clone and its settings, the directories, the umask, the time and
# its zone, the locale, and the options of make. A cache of the compiler would return the objects of the
# first build. $0 is our repository, $1 the commit, and $2 the profile.
BUILD_AGAIN = """set -e
umask 077
mkdir longer-path
git init -q clone
cd clone
git fetch -q --depth=1 "$0" "$1"
git checkout -q FETCH_HEAD
git config tar.umask 077
git config core.abbrev 5
echo "not committed" >>README.md
TMPDIR=$OLDPWD/longer-path TZ=Asia/Tokyo LC_ALL=C CCACHE_DISABLE=1 \\
    make dist PROFILE="$2" BUILD=other CFLAGS=-O0 LDFLAGS=-Wl,--build-id=none
"""


def prepare():
    files.prepare()
    shutil.rmtree(AGAIN, ignore_errors=True)
    with tempfile.TemporaryDirectory() as work:
        subprocess.run(["sh", "-c", BUILD_AGAIN, ROOT, files.commit(), files.PROFILE], cwd=work, check=True)
        shutil.move(pathlib.Path(work, "clone/other/dist"), AGAIN)


class Reproducible(unittest.TestCase):
    def test_two_builds_have_the_same_bytes(self):
        names = sorted(os.listdir(files.DIST))
        self.assertEqual(sorted(os.listdir(AGAIN)), names)
        self.assertEqual(filecmp.cmpfiles(files.DIST, AGAIN, names, shallow=False), (names, [], []))
