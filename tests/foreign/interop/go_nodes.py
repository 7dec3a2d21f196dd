"""Build etcd's example program, and godump, from the sources in Debian's packages."""

import functools
import os
import pathlib
import tempfile
import unittest

from tests.lib.python import cached, golang

ETCD = "go.etcd.io/etcd"
EXAMPLE = ETCD + "/contrib/raftexample"
SOURCES = pathlib.Path(golang.GOPATH, "src", EXAMPLE)
GODUMP = pathlib.Path(__file__).parent / "godump" / "main.go"


def go(*words):
    # Go refuses options for modules here.
    flags = [flag for flag in os.environ.get("GOFLAGS", "").split() if not flag.startswith("-mod")]
    cached.must_run(
        "go", *words, env=dict(os.environ, GO111MODULE="off", GOPATH=golang.GOPATH, GOFLAGS=" ".join(flags))
    )


def build_with_cluster_id(out, cluster_id):
    """There is no flag for this id, so we change it in a copy of the sources."""
    texts = {path.name: path.read_text() for path in SOURCES.glob("*.go") if not path.stem.endswith("_test")}
    assert "".join(texts.values()).count("0x1000,") == 1, "the cluster's id stands elsewhere in this version"
    with tempfile.TemporaryDirectory() as copy:
        for name, text in texts.items():
            pathlib.Path(copy, name).write_text(text.replace("0x1000,", cluster_id + ","))
        go("build", "-o", out, *(os.path.join(copy, name) for name in texts))


def build(directory):
    go("build", "-o", directory + "/raftexample", EXAMPLE)
    # C nodes must refuse these two: one requires a newer cluster version, and one is of another cluster.
    newer = f"-ldflags=-X {ETCD}/version.MinClusterVersion=9.0.0 -X {ETCD}/version.Version=9.0.0"
    go("build", "-o", directory + "/raftexample-newer", newer, EXAMPLE)
    build_with_cluster_id(directory + "/raftexample-other", "0x2000")
    go("vet", GODUMP)
    go("build", "-o", directory + "/godump", GODUMP)


@functools.cache
def prepare():
    """Return the directory of the programs."""
    if not SOURCES.is_dir():
        raise unittest.SkipTest(f"there is no {SOURCES}; see scripts/tools")
    inputs = [path.read_text() for path in (pathlib.Path(__file__), GODUMP, *sorted(SOURCES.glob("*.go")))]
    return cached.directory("go-raftexample", inputs, build)


def program(name):
    return os.path.join(prepare(), name)
