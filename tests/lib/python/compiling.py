"""Compile the small C programs of tests, and the libraries that they load into a node."""

import os
import subprocess

from tests.lib.python.settings import BINARY, ROOT


def compiled(name, sources, *options):
    """Return the path of the file `name` next to the server. It is compiled first if one
    of `sources` is newer. Call this from the function prepare() of a module, which
    runs before any node starts."""
    path = os.path.join(os.path.dirname(BINARY), "tests", "prepared", name)
    if not os.path.exists(path) or os.path.getmtime(path) < max(map(os.path.getmtime, sources)):
        os.makedirs(os.path.dirname(path), exist_ok=True)
        new = "%s.%d" % (path, os.getpid())
        subprocess.run([*os.environ.get("CC", "cc").split(), "-O2", "-o", new, *sources, *options], check=True)
        os.replace(new, path)
    return path


def preloaded_library(source):
    """Return the path of the shared library that is compiled from a file of the
    repository."""
    return compiled(
        os.path.basename(source)[:-2] + ".so", [os.path.join(ROOT, source)], "-D_GNU_SOURCE", "-shared", "-fPIC", "-ldl"
    )


def preloading(library, env):
    """Return the variables `env`, and those that load a library before all others."""
    others = env.get("LD_PRELOAD", os.environ.get("LD_PRELOAD", "")).split()
    return {
        **env,
        "LD_PRELOAD": " ".join(dict.fromkeys([library, *others])),
        # The library of a sanitizer otherwise insists on being the first.
        "ASAN_OPTIONS": os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0",
    }
