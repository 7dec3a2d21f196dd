"""Build Go programs for tests, such as the programs in tests/foreign/etcd and the sources that
Debian's packages install."""

import fcntl
import os
import subprocess

GOPATH = "/usr/share/gocode"
MODULE = os.path.abspath(os.path.join(__file__, "../../../foreign/etcd"))
ETCD = "go.etcd.io/etcd/server/v3"  # the etcd server, in the release of go.mod


def run(args, **env):
    """Run go. Returns None, or the reason why it failed."""
    try:
        done = subprocess.run(
            ["go"] + args,
            env=dict(os.environ, **env),
            cwd=MODULE,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            check=False,
        )
    except OSError:
        return "there is no go"
    if done.returncode != 0:
        return "go %s: %s" % (" ".join(args), done.stdout.decode(errors="replace")[-2000:])
    return None


def missing(*packages):
    """Return None, or the reason why packages of tests/foreign/etcd cannot be built: Go is missing
    or too old, or dependencies cannot be downloaded."""
    return run(["list", "-deps", *packages], GOTOOLCHAIN="local")


def build(out, *packages):
    """Build the program `out`, or several programs if `out` is a directory with a slash
    at the end. Returns None, or the reason why it failed. The first time takes
    minutes."""
    out = os.path.join(os.getcwd(), out)  # go runs in MODULE; abspath would drop the slash
    # Tests run in parallel. Without the lock, each would compile all of etcd.
    with open(__file__) as lock:
        fcntl.flock(lock, fcntl.LOCK_EX)
        return run(["build", "-o", out, *packages], GOTOOLCHAIN="local")


def install(directory, program):
    """Build a program of another module, MODULE@VERSION, in `directory`. Returns None, or
    the reason why it failed. The first time takes minutes."""
    return run(["install", program], GOTOOLCHAIN="local", GOBIN=os.path.abspath(directory))


def build_packaged(out, *args):
    """Build the program `out` from the sources in Debian's packages, without network
    access. Returns None, or the reason why it failed."""
    out = os.path.abspath(out)
    # If there is no home directory, Go needs another directory for its cache.
    cache = os.environ.get("GOCACHE", os.path.join(os.path.dirname(out), "cache"))
    # Go refuses options for modules here.
    flags = [f for f in os.environ.get("GOFLAGS", "").split() if not f.startswith("-mod")]
    return run(["build", "-o", out, *args], GO111MODULE="off", GOPATH=GOPATH, GOFLAGS=" ".join(flags), GOCACHE=cache)
