"""The Debian package raftexample of the last release, which we build once for all clones."""

import os
import platform
import tempfile

from tests.lib.python import cached
from tests.lib.python.released import HAS_HISTORY, OLD_COMMIT
from tests.lib.python.settings import ROOT

# The tests are about the package's scripts and units, so we save the time that optimising and the
# unit tests would take. $0 is our repository, $1 the commit, and $2 the directory for the result.
BUILD = """set -e
git clone -q --shared --no-checkout "$0" clone
git -C clone checkout -q "$1"
env -u CFLAGS -u WERROR -C clone CC=clang-22 DEB_BUILD_OPTIONS="nocheck noopt noautodbgsym parallel=$(nproc)" \\
    dpkg-buildpackage -us -uc -b
mkdir "$2"
mv raftexample_*.deb "$2/raftexample.deb"
"""


def path():
    def build(directory):
        with tempfile.TemporaryDirectory() as work:
            cached.must_run("sh", "-c", BUILD, ROOT, OLD_COMMIT, directory, cwd=work)

    system = platform.freedesktop_os_release()["PRETTY_NAME"]
    return os.path.join(cached.directory("last-package", (OLD_COMMIT, system, BUILD), build), "raftexample.deb")


def prepare():
    if HAS_HISTORY:
        path()
