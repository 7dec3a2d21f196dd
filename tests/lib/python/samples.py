"""The data of earlier releases, which is kept in tests/releases."""

import glob
import os
import tarfile

from tests.lib.python.settings import ROOT

SAMPLES_DIR = os.path.join(ROOT, "tests", "releases")
SAMPLES = sorted(glob.glob("[0-9]*.tar.*", root_dir=SAMPLES_DIR))  # one for each release


def unpack(name, directory):
    with tarfile.open(os.path.join(SAMPLES_DIR, name)) as tar:
        tar.extractall(directory)
