"""Create, read and damage the data directories of nodes."""

import glob
import hashlib
import json
import os
import subprocess

from tests.lib.python.commands import command
from tests.lib.python.settings import BINARY

ALONE = ("--id", "1", "--cluster", "1=http://127.0.0.1:9021")
DUMP = os.path.join(os.path.dirname(BINARY), "raftexample-dump")


def files_of(folder):
    """Return the path of each file with the hash of its content."""
    found = {}
    for path, _, names in os.walk(folder):
        for name in names:
            with open(os.path.join(path, name), "rb") as f:
                found[os.path.join(path, name)] = hashlib.sha256(f.read()).digest()
    return found


def make_members(name, source, cluster):
    """Create the data directories of a cluster that has not started."""
    for node in cluster.nodes:
        command(*name, source, "--id", node.id, "--cluster", ",".join(node.urls), "--data-dir", cluster.data)


def dump(*args, **kw):
    return subprocess.run([DUMP] + list(args), stdin=subprocess.DEVNULL, capture_output=True, timeout=60, **kw)


def member_changes(node):
    """Return the membership changes in the log that contain a URL, as those by POST do.
    Changes in which members store notes about themselves have none, and may appear at
    any time."""
    lines = dump("--json", node.wal_dir).stdout.splitlines()
    entries = [e for e in map(json.loads, lines) if e["kind"] == "entry"]
    assert entries
    return [e for e in entries if e.get("context")]


def damage(data_dir, key):
    """Flip a bit in the log entry that writes `key`."""
    (path,) = glob.glob(os.path.join(data_dir, "raftexample-*", "*.wal"))
    with open(path, "r+b") as f:
        f.seek(f.read().index(key.encode()))
        f.write(b".")


def as_only_member(cluster):
    """Return the flags with which restore and recover create the data of a cluster of one."""
    return "--id", "1", "--cluster", cluster[1].url, "--data-dir", cluster.data
