"""The files of a release, for all tests that use them. They are made from the commit HEAD, once.

By default we run `make dist QUICK=1` in build/package. With RELEASE=1, we make and test the real
files, in build/dist. DIST=FOLDER takes files that exist, whichever commit they are of.
"""

import filecmp
import os
import pathlib
import platform
import re
import shutil
import subprocess
import tarfile

from tests.lib.python.commands import command
from tests.lib.python.settings import ROOT

IS_RELEASE = os.environ.get("RELEASE") == "1"
OWN = pathlib.Path(ROOT, "build/package")
DIST = pathlib.Path(os.environ.get("DIST") or (OWN.parent if IS_RELEASE else OWN) / "dist").resolve()

PROCESSORS = {"amd64": "x86_64", "arm64": "aarch64"}
NATIVE = next(arch for arch, name in PROCESSORS.items() if name == platform.machine())
ARCHS = list(PROCESSORS) if IS_RELEASE else [NATIVE]

VERSION = re.search(r"^VERSION := (.*)", pathlib.Path(ROOT, "Makefile").read_text(), re.M)[1]
NAME = "raftexample-" + VERSION
SOURCE = DIST / f"{NAME}.tar.gz"
PROFILE = DIST / f"{NAME}.profdata"  # only with RELEASE=1


def archive(arch):
    return DIST / f"{NAME}-linux-{arch}.tar.gz"


def unpacked(arch):
    """Return the directory with the content of archive(arch)."""
    return OWN / ("native" if arch == NATIVE else arch)


def image(arch):
    return DIST / f"{NAME}-image-{arch}.tar"


def deb(package):
    return DIST / f"{package}_{VERSION}_{NATIVE}.deb"


def git(*words):
    return command("-C", ROOT, *words, program="git")


def commit():
    """Return the commit that the files are of, which git has recorded in the source archive."""
    with tarfile.open(SOURCE) as source:
        return source.pax_headers["comment"]


def committed(path):
    return git("show", f"{commit()}:{path}")


def version_line(program="raftexample"):
    return f"{program} {VERSION} ({commit()[:12]})\n"


def is_up_to_date():
    wanted = [SOURCE, deb("raftexample"), *map(archive, ARCHS), *map(image, ARCHS)]
    return all(file.exists() for file in wanted) and commit() == git("rev-parse", "HEAD").strip()


def unpack_archives():
    """Other runs may be using the programs, so we leave them alone unless the files have changed."""
    sums, known = DIST / "SHA256SUMS", OWN / "SHA256SUMS"
    if known.exists() and filecmp.cmp(sums, known, shallow=False):
        return
    for arch in ARCHS:
        shutil.rmtree(unpacked(arch), ignore_errors=True)
        unpacked(arch).mkdir(parents=True)
        command("-xzf", archive(arch), "-C", unpacked(arch), "--strip-components=1", program="tar")
    shutil.copy(sums, known)


def prepare():
    if "DIST" not in os.environ and not is_up_to_date():
        options = [] if IS_RELEASE else ["QUICK=1"]
        subprocess.run(["make", "dist", f"BUILD={DIST.parent}", *options], cwd=ROOT, check=True)
    unpack_archives()
