"""Keep what tests download or build from the sources of others in ~/.cache/raftexample, so that
all clones share it.

Call these functions from prepare(), and again where you need their result. They skip the test
if the machine lacks the program that would fetch it.
"""

import fcntl
import hashlib
import os
import pathlib
import shutil
import subprocess
import sys
import time
import unittest

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache") / "raftexample" / "tests"
UNUSED_S = 30 * 86400


def need(*programs):
    for program in programs:
        if not shutil.which(program):
            raise unittest.SkipTest(f"there is no {program}; see scripts/tools")


def must_run(*words, **options):
    """Run a compiler or an installer, which may take minutes. Returns its output."""
    need(words[0])
    done = subprocess.run(words, stdin=subprocess.DEVNULL, capture_output=True, text=True, **options)
    assert done.returncode == 0, f"{words}: {done.stdout[-2000:]}{done.stderr[-2000:]}"
    return done.stdout


def directory(name, inputs, fill):
    """Return the path of a directory that `fill(path)` has created. `inputs` are all the texts on
    which its content depends. If one of them changes, we fill another directory."""
    digest = hashlib.sha256(repr(inputs).encode()).hexdigest()[:16]
    path = CACHE / name / digest
    last_use = path.with_suffix(".used")
    path.parent.mkdir(parents=True, exist_ok=True)
    with open(path.parent / "lock", "w") as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        if not last_use.exists():
            delete_unused(path.parent)
            shutil.rmtree(path, ignore_errors=True)  # an attempt that was interrupted
            fill(str(path))
        last_use.touch()
    return str(path)


def delete_unused(parent):
    for last_use in parent.glob("*.used"):
        if last_use.stat().st_mtime < time.time() - UNUSED_S:
            last_use.unlink()
            shutil.rmtree(last_use.with_suffix(""))


def conda(package):
    """Return the directory in which a package of conda-forge is installed."""

    def install(path):
        must_run("micromamba", "create", "-yq", "--override-channels", "-c", "conda-forge", "-p", path, package)

    return directory(package.partition("=")[0], package, install)


def use_conda(package):
    """Put the programs of a package of conda-forge first in PATH."""
    programs = conda(package) + "/bin"
    if programs not in os.get_exec_path():
        os.environ["PATH"] = programs + os.pathsep + os.environ["PATH"]


def python_packages(name, *requirements):
    """Return a directory for PYTHONPATH that has these packages of PyPI."""

    def install(path):
        must_run(sys.executable, "-m", "pip", "install", "-q", "--target", path, *requirements)

    return directory(name, (sys.implementation.cache_tag, requirements), install)
