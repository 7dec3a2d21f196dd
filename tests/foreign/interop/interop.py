"""Clusters of C nodes, which run this program, and Go nodes, which run etcd's raftexample.

A node has the kind "c" or "go". It can change while the node is stopped, because both
programs use the same flags and directories. Deficiencies of the Go program are worked
around here or in the tests, with a comment that contains the number of the deficiency.
The requirements for C nodes are never reduced:

   1  it panics at the first start with --join
   2  it never answers clients after a restart with a snapshot
   9  a bad URL in a POST ends all nodes for good
  10  the DELETE of an id that is no member does the same
  11  it answers a write before it is committed, may lose it, and reads old values
"""

import json
import os
import re
import shutil
import tempfile

from tests.foreign.interop import go_nodes
from tests.lib.python import commands
from tests.lib.python.cluster import Cluster, Node
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import Closed, KeepAlive
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer

DUMP = os.path.join(os.path.dirname(BINARY), "raftexample-dump")

# C nodes use the election timeout of the Go program, so that both kinds can win elections.
TICKS = {"tick_ms": 100, "election_ticks": 10}


class MixedNode(Node):
    def __init__(self, cluster, node_id, kind):
        super().__init__(cluster, node_id, free_port(), free_port())
        self.kind = kind
        self.paused = False
        self.may_panic = ["no peers given"]  # deficiency 1
        self.program = go_nodes.program("raftexample")

    def __repr__(self):
        return "node %d (%s)" % (self.id, self.kind)

    # Each kind has its own log, because an error in one may be normal in the other.
    @property
    def log_path(self):
        return os.path.join(self.cluster.dir, "node%d-%s.log" % (self.id, self.kind))

    @log_path.setter
    def log_path(self, _):
        pass

    def command(self, **flags):
        if self.kind == "c":
            return super().command(**flags)
        args = [self.program, "--id", str(self.id), "--cluster", ",".join(self.urls), "--port", str(self.port)]
        return args + (["--join"] if self.join else [])

    def start(self, env=None, wait=True, **flags):
        if self.kind == "go" and self.join and not os.path.exists(self.wal_dir):
            # Deficiency 1: the first start with --join panics, but leaves a new log
            # with which the second start works.
            super().start(env, wait=False, **flags)
            assert self.wait_exit() == 2, self.log()
            assert self.said("no peers given"), self.log()
        return super().start(env, wait, **flags)

    def swap(self):
        """Let the other program continue with the same directory."""
        assert not self.is_running()
        self.kind = "go" if self.kind == "c" else "c"

    def stop(self):
        """Send SIGTERM. The Go program has no handler for it, so it dies at once."""
        status = super().stop()
        assert status == (0 if self.kind == "c" else -15), (self, status)

    def pause(self):
        self.paused = True
        super().pause()

    def resume(self):
        super().resume()
        self.paused = False

    def leader_and_term(self):
        """Return (leader, term), with leader 0 if there is none, or None if the node
        does not respond. The Go program reports this only in its log."""
        if self.kind == "c":
            st = self.status()
            return st and (st["leader"], st["term"])
        found = re.findall(
            r"INFO: raft\.node: %x (?:(lost) leader [0-9a-f]+|elected leader "
            r"([0-9a-f]+)|changed leader from [0-9a-f]+ to ([0-9a-f]+))"
            r" at term (\d+)" % self.id,
            self.log(),
        )
        if not found:
            return None
        lost, elected, changed, term = found[-1]
        return (0 if lost else int(elected or changed, 16)), int(term)

    # --- keys ---

    def value(self, key):
        """Return the value of a key, or None if there is none or no response."""
        try:
            r = self.get(key, timeout=10)
        except OSError, Closed:
            return None
        return r.body if r.status == 200 else None

    def wait_value(self, key, value):
        """A C node must have the value as soon as it has a leader. A Go node reads locally, so it
        may need some time (deficiency 11)."""
        if self.kind == "c":
            r = wait_for(lambda: (r := self.get(key)).status != 503 and r, "an answer of %r" % self)
            assert r.status == 200 and r.body == value, "%r: %s: %r instead of %r" % (self, key, r, value[:200])
        else:
            wait_for(lambda: self.value(key) == value, "%s at %r" % (key, self))

    def try_put(self, key, value, timeout):
        try:
            return self.put(key, value, timeout=timeout).status == 204
        except OSError, Closed:
            return False

    def put_surely(self, key, value):
        """Write until the value is committed and can be read here. For a C node, the
        status 204 is sufficient. A Go node responds before the write is committed, and
        may lose it when the leader changes (deficiency 11), so this repeats the
        write."""
        value = value if isinstance(value, bytes) else value.encode()

        def done():
            if not self.try_put(key, value, 10):
                return False
            if self.kind == "c":
                return True
            try:
                wait_for(lambda: self.value(key) == value, "a write", 3)
                return True
            except AssertionError:
                return False

        wait_for(done, "a PUT of %s at %r" % (key, self), 90)


class MixedCluster(Cluster):
    """A cluster with nodes of the given kinds, for example ("c", "go", "go")."""

    def __init__(self, kinds, flags=None, start=True):
        # New clusters start at level 3, which excludes Go nodes.
        flags = {**TICKS, "level": 2, **(flags or {})}
        super().__init__(0, flags, start=False)
        # The Go program creates its directories in the working directory.
        os.rmdir(self.data)
        self.data = self.dir
        self.nodes = [MixedNode(self, i + 1, kind) for i, kind in enumerate(kinds)]
        for node in self.nodes:
            node.urls = [m.url for m in self.nodes]
        if start:
            try:
                self.start()
            except BaseException as e:
                self.__exit__(type(e), e, None)
                raise

    def __exit__(self, kind, error, trace):
        for node in self.nodes:
            if node.is_running():
                node.resume()
        super().__exit__(kind, error, trace)

    @staticmethod
    def complaints(node):
        if node.kind == "c":
            return Cluster.complaints(node)
        with open(node.log_path, errors="replace") as f:
            return [
                "%r: %s" % (node, line.strip())
                for line in f
                if line.startswith("panic: ") and not any(words in line for words in node.may_panic)
            ]

    def start(self):
        for node in self.nodes:
            node.start(wait=False)
        for node in self.nodes:
            node.wait_listening()

    def add_node(self, node_id, kind):
        node = MixedNode(self, node_id, kind)
        node.urls = [m.url for m in self.nodes] + [node.url]
        assert len(node.urls) == node_id
        node.join = True
        self.nodes.append(node)
        return node

    def running(self):
        return [n for n in self.nodes if n.is_running() and not n.paused]

    def ours(self):
        return [n for n in self.running() if n.kind == "c"]

    def leader(self):
        """Return the leader that all nodes follow in the same term."""
        named = {n.leader_and_term() for n in self.running()}
        if len(named) != 1 or None in named:
            return None
        lead = [n for n in self.running() if n.id == list(named)[0][0]]
        return lead[0] if lead else None

    def move_leader(self, wanted):
        """Pause the leader until `wanted(node)` is true for the new one."""
        for _ in range(40):
            lead = self.wait_leader()
            if wanted(lead):
                return lead
            lead.pause()
            try:
                wait_for(self.leader, "a leader other than %r" % lead)
            finally:
                lead.resume()
        raise AssertionError("the leader that was wanted never won")

    def read_everywhere(self, pairs, nodes=None):
        """Check that every node has all of these pairs."""
        for node in nodes or self.running():
            for key, value in pairs.items():
                node.wait_value(key, value if isinstance(value, bytes) else value.encode())

    def settle(self):
        """Wait until every node has applied all entries that are committed now."""
        self.marks = getattr(self, "marks", 0) + 1
        key = "/settled/%d" % self.marks
        # Use a C node if there is one, because its response means that the write is
        # committed.
        (self.ours() + self.running())[0].put_surely(key, "x")
        self.read_everywhere({key: "x"})

    def check_all(self, pairs, nodes=None):
        """Check all pairs over one connection per node, after the nodes have
        settled."""
        self.settle()
        for node in nodes or self.running():
            with KeepAlive(node) as k:
                for key, value in pairs.items():
                    value = value if isinstance(value, bytes) else value.encode()
                    r = k.get(key)
                    assert r.status == 200 and r.body == value, "%r: %s: %r instead of %r" % (node, key, r, value[:200])


def writer_to(cluster, kind, name):
    """Return a Writer to the nodes of one kind, while others are stopped and started. It writes
    slowly, because a Go node that has taken a snapshot, after 10,000 entries, never
    serves clients again after a restart (deficiency 2)."""
    return Writer(cluster, name, nodes=lambda: [n for n in cluster.running() if n.kind == kind], pause_s=0.01)


# --- directories -----------------------------------------------------------------

# The kinds of lines that godump prints, too.
COMMON = ("hard_state", "log", "entry", "marker", "snapshot", "pair", "start")


def dump(directory):
    return [json.loads(line) for line in commands.raw_command("--json", directory, program=DUMP, end=120).splitlines()]


def godump(wal_dir, snap_dir):
    """Return the lines of godump. It gets a copy of the snapshots, because etcd's
    packages may rename them."""
    with tempfile.TemporaryDirectory() as copy:
        if os.path.isdir(snap_dir):
            snap_dir = shutil.copytree(snap_dir, os.path.join(copy, "snap"))
        printed = commands.raw_command(wal_dir, snap_dir, program=go_nodes.program("godump"), end=120)
    return [json.loads(line) for line in printed.splitlines()]


def check_directory(wal_dir, snap_dir):
    """Check that raftexample-dump and godump print the same. Returns the number of
    lines."""
    ours = []
    witnessed_commit = 0
    for line in dump(wal_dir):
        if line["kind"] == "witness":
            witnessed_commit = line["commit"]
        if line["kind"] in COMMON:
            line.pop("size", None)
            for ours_alone in ("members", "names", "level", "cluster", "always_one"):
                line.pop(ours_alone, None)  # etcd ignores these fields
            if line["kind"] == "pair":
                # Deficiency 12: bytes that are not text are lost.
                for name in ("key", "value"):
                    if name + "_hex" in line:
                        raw = bytes.fromhex(line.pop(name + "_hex"))
                        line[name] = raw.decode("utf-8", "replace")
            ours.append(line)
    theirs = godump(wal_dir, snap_dir)
    # Our file `lock` can have a higher commit index than the log, and etcd does not read it.
    for line in theirs:
        if line["kind"] == "hard_state":
            line["commit"] = max(line["commit"], witnessed_commit)
    # If the first segments were deleted, etcd starts at a marker, while
    # raftexample-dump also prints the entries before it.
    base = [line for line in theirs if line["kind"] == "log"][0]
    first = [line for line in ours if line["kind"] == "log"][0]["base_index"]
    if first > 0:
        # A marker is written after entries that are newer than its snapshot, so its
        # segment may not contain the snapshot's index any more. etcd still lists this
        # marker, but raftexample-dump lists only snapshots from which a node could
        # start.
        theirs = [line for line in theirs if line["kind"] != "marker" or line["index"] >= first]
        ours = [
            base if line["kind"] == "log" and line["last_index"] == base["last_index"] else line
            for line in ours
            if line["kind"] != "entry" or line["index"] > base["base_index"]
        ]
    for a, b in zip(ours, theirs, strict=False):
        assert a == b, "%s: ours: %s, etcd's: %s" % (wal_dir, str(a)[:300], str(b)[:300])
    assert len(ours) == len(theirs), (wal_dir, len(ours), len(theirs))
    return len(ours)
