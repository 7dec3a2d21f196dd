"""Build Go programs for tests, such as the programs in tests/foreign/etcd and the sources that
Debian's packages install."""

import fcntl
import functools
import json
import os
import pathlib
import subprocess

from tests.lib.python import cached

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


@functools.cache
def program(package, module=MODULE, tests=False):
    """Return the path of a program in the cache, or of the program that runs the `tests` of a
    package. We build it with the versions in the go.mod of `module`, the first time in minutes.
    `package` is a tool of that module, one of its folders such as "./rolling", or a file."""
    module = pathlib.Path(module)
    sources = [module / "go.mod", module / "go.sum"]
    if package.startswith("."):
        sources += sorted(module.rglob("*.go"))
    elif package.endswith(".go"):
        sources.append(pathlib.Path(package))
    name = pathlib.Path(package.removesuffix("/v3")).stem or module.name

    def fill(path):
        verb = ["test", "-c", "-vet=off"] if tests else ["build"]
        cached.must_run("go", "-C", module, *verb, "-ldflags=-w", "-o", f"{path}/{name}", package)

    return cached.directory(f"go-{name}", (tests, [path.read_text() for path in sources]), fill) + "/" + name


def sources_of(dependency):
    """Return the directory of a module that tests/foreign/etcd/go.mod requires."""
    return json.loads(cached.must_run("go", "-C", MODULE, "mod", "download", "-json", dependency))["Dir"]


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
