"""Run real nodes on free loopback ports. This needs only Python's standard library.

A Cluster keeps the data and logs of its nodes in a temporary directory. At the end, it stops
the nodes and deletes that directory.

We give the nodes a long election timeout, so that it does not expire by accident. A test that
needs a timeout moves their clock instead (clock.py).
"""

import base64
import json
import os
import re
import shutil
import signal
import ssl
import subprocess
import tempfile
import time
import unittest

from tests.lib.python.logs import keep_logs, remember_log
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import Closed, Conn, http
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS, PATIENCE
from tests.lib.python.tls import make_certificates, tls_context
from tests.lib.python.waiting import wait_for

# The default flags. Ticks are five times as frequent as usual, so that background work is
# done soon. The election timeout is 10 s. A node reports a hung disk after half of it,
# which is also the time limit of requests and links, so no timer fires unless the machine
# stalls for 5 s. Tests that need a timeout move the time with clock.py.
STEADY = {"tick_ms": 20, "election_ticks": 500}
ELECTION_S = STEADY["tick_ms"] * STEADY["election_ticks"] // 1000


class Node(Process):
    peer_host = "127.0.0.1"
    peer_context: ssl.SSLContext | None = None  # for page(), if the cluster's is not a member's
    login: dict[str, str] | None = None  # a header from users.py, for requests that bring none

    def __init__(self, cluster, node_id, peer_port, client_port):
        super().__init__(os.path.join(cluster.dir, "node%d.log" % node_id))
        self.cluster = cluster
        self.binary = BINARY
        self.id = node_id
        self.peer_port = peer_port
        self.port = client_port
        self.join = False
        self.urls = None
        self.lives = 0

    @property
    def url(self):
        return "%s://%s:%d" % ("https" if self.cluster.tls else "http", self.peer_host, self.peer_port)

    @property
    def wal_dir(self):
        return os.path.join(self.cluster.data, "raftexample-%d" % self.id)

    @property
    def snap_dir(self):
        return self.wal_dir + "-snap"

    def command(self, **flags):
        args = [
            self.binary,
            "--id",
            str(self.id),
            "--cluster",
            ",".join(self.urls),
            "--port",
            str(self.port),
            "--data-dir",
            self.cluster.data,
        ]
        if self.join:
            args.append("--join")
        for name, value in dict(self.cluster.flags, **flags).items():
            name = "--" + name.replace("_", "-")
            args += [name] if value is True else [name, str(value)]
        return args

    def start(self, env=None, wait=True, **flags):
        self.lives += 1
        env = self.cluster.env_of(self, {**NO_SYSTEM_CAS, **(env or {})})
        self.spawn(self.command(**flags), self.cluster.dir, env)
        if wait:
            self.wait_listening()
        return self

    def wait_listening(self):
        def listening():
            try:
                Conn(self.port).close()
                return True
            except OSError:
                return False

        self.wait(listening, "node %d to listen" % self.id)

    def http(self, method, target, body=None, headers=None, timeout=30):
        if self.login is not None:
            headers = {**self.login, **(headers or {})}
        return http(self.port, method, target, body, headers, timeout, self.cluster.tls)

    def put(self, key, value, **kw):
        return self.http("PUT", key, value, **kw)

    def get(self, key, **kw):
        return self.http("GET", key, **kw)

    def get_local(self, key, **kw):
        return self.http("GET", key, headers={"X-Consistency": "local"}, **kw)

    def call(self, method, headers=None, **fields):
        """Call etcd's API as JSON, expect success, and return the response. Bytes are sent
        as base64."""
        body = json.dumps(fields, default=lambda data: base64.b64encode(data).decode())
        r = self.http("POST", "/v3/" + method, body, headers)
        assert r.status == 200, r
        return json.loads(r.body)

    def conn(self, timeout=30):
        return Conn(self.port, timeout, tls=self.cluster.tls)

    def page(self, path):
        """Return the response to GET on the peer port, or None if there is none."""
        try:
            return http(self.peer_port, "GET", path, timeout=10, tls=self.peer_context or self.cluster.tls)
        except OSError, Closed:
            return None

    def status(self):
        r = self.page("/status")
        if r is not None and r.status == 404:
            return self.known_status()
        return json.loads(r.body) if r is not None and r.status == 200 else None

    def known_status(self):
        """Return the status of a program without modules, which has no /status. It is
        taken from the log and the files."""
        known = re.findall(r"(?:leader is (\d+)|no leader is known) at term (\d+)", self.log())
        if not known:
            return None
        leader = int(known[-1][0] or 0)
        snapshots = [n for n in os.listdir(self.snap_dir) if n.endswith((".snap", ".snap2"))]
        return {
            "leader": leader,
            "term": int(known[-1][1]),
            "role": "leader" if leader == self.id else "follower",
            "snapshot_index": max((int(n[17:33], 16) for n in snapshots), default=0),
        }

    def is_ready(self):
        st = self.status()
        return st is not None and not st.get("pending")

    def applied(self):
        st = self.status()
        return st["applied"] if st else 0

    def wait_snapshots(self):
        """Wait until no snapshot is due or in progress, and the replaced ones are
        deleted. All of this happens in the background. From level 2 on, a new cluster
        takes its first snapshot at once."""
        count = int(self.cluster.flags.get("snapshot_count", 10000))

        def is_over():
            st = self.status()
            return (
                st.get("applied", 0) - st["snapshot_index"] <= count
                and (st["snapshot_index"] > 0 or st.get("level", 1) < 2)
                and len({n.split(".")[0] for n in os.listdir(self.snap_dir) if ".snap" in n}) <= 2
            )

        wait_for(is_over, "the snapshots of node %d" % self.id)


class Cluster:
    """A cluster of n nodes, for a with statement. If `certs` is set, all connections
    use TLS, and this subdirectory contains the certificates."""

    def __init__(self, n=3, flags=None, start=True, certs=None):
        self.dir = tempfile.mkdtemp(prefix="raftexample-test-")
        self.data = os.path.join(self.dir, "data")
        os.mkdir(self.data)
        self.flags = dict(STEADY, **(flags or {}))
        self.tls = None
        if certs is not None:
            self.certs = os.path.join(self.dir, certs)
            make_certificates(self.certs)
            self.tls = tls_context(self.certs)
            cert, key, ca = (os.path.join(self.certs, name) for name in ("node.pem", "node.key", "ca.pem"))
            self.flags.update(cert=cert, key=key, peer_cert=cert, peer_key=key, peer_ca=ca)
        self.nodes = [Node(self, i, free_port(), free_port()) for i in range(1, n + 1)]
        for node in self.nodes:
            node.urls = [m.url for m in self.nodes]
        if start:
            try:
                self.start()
            except BaseException as e:
                self.__exit__(type(e), e, None)
                raise

    def __enter__(self):
        return self

    def __exit__(self, kind, error, trace):
        for node in self.nodes:
            if node.is_running():
                node.resume()
                node.signal(signal.SIGTERM)
        problems = []
        for node in self.nodes:
            if node.proc is None:
                continue
            try:
                node.proc.wait(20 * PATIENCE)
            except subprocess.TimeoutExpired:
                problems.append("node %d did not end on SIGTERM" % node.id)
                node.kill()
        for node in self.nodes:
            if node.proc is not None:
                remember_log(node.log_path)  # some tests start a node without spawn
                problems += self.complaints(node)
        if kind is not None and kind is not unittest.SkipTest or problems:
            keep_logs()
        if os.environ.get("KEEP"):
            print("kept", self.dir)
        else:
            shutil.rmtree(self.dir, ignore_errors=True)
        if kind is None and problems:
            raise AssertionError("; ".join(problems))

    @staticmethod
    def complaints(node):
        """Return lines of a log that must never appear: reports of sanitizers, failed
        assertions, leaks."""
        bad = ("assertion failed", "Sanitizer", "runtime error:", "unreachable")
        with open(node.log_path, errors="replace") as f:
            return [
                "node %d: %s" % (node.id, line.strip())
                for line in f
                if any(b in line for b in bad) and "is not reachable" not in line
            ][:5]

    def start(self):
        for node in self.nodes:
            node.start(wait=False)
        for node in self.nodes:
            node.wait_listening()
        self.wait_ready()

    def env_of(self, _, env):
        """Return the variables for a node that a test starts with `env`."""
        return env

    def __getitem__(self, node_id):
        for node in self.nodes:
            if node.id == node_id:
                return node
        raise KeyError(node_id)

    def add_node(self, node_id):
        """Create a node that is to join the cluster. The test must add the member by
        POST, and start the node."""
        node = Node(self, node_id, free_port(), free_port())
        # The position in the list is the id. Unused ids in between get a port that no
        # node uses.
        urls = {m.id: m.url for m in self.nodes}
        urls[node_id] = node.url
        node.urls = [urls.get(i, "http://127.0.0.1:1") for i in range(1, node_id + 1)]
        node.join = True
        self.nodes.append(node)
        return node

    def has_pages(self):
        """Return whether the program has modules, and therefore a /status page."""
        return self.nodes[0].page("/status").status == 200

    def running(self):
        return [n for n in self.nodes if n.is_running()]

    def others(self, node):
        return [n for n in self.running() if n is not node]

    def leader(self):
        """Return the node that is the leader by its own status and that of a
        majority."""
        seen = [(n, n.status()) for n in self.running()]
        seen = [(n, s) for n, s in seen if s]
        for node, st in seen:
            if st["role"] == "leader":
                follow = [1 for _, s in seen if s["leader"] == node.id and s["term"] == st["term"]]
                if 2 * len(follow) > len(seen):
                    return node
        return None

    def wait_leader(self):
        return wait_for(self.leader, "a leader")

    def force_founding(self):
        """Let the running nodes found the cluster without the others, with the request of
        init --force. Returns the leader."""
        node = self.running()[0]
        request = {"Content-Type": "application/vnd.raftexample.init", "X-Force": "true"}
        return wait_for(lambda: node.http("POST", "/", "", request) and self.leader(), "a leader")

    def wait_ready(self):
        """Wait until there is a leader, and no running node has anything pending. All
        members must be running."""
        self.wait_leader()
        for node in self.running():
            node.wait(node.is_ready, "node %d to have nothing pending" % node.id)

    def wait_level(self, level):
        wait_for(lambda: {(n.status() or {}).get("level") for n in self.running()} == {level}, "level %d" % level)
        self.wait_ready()

    def followers(self):
        """Return the other nodes than the current leader. If a test already has a
        leader, use others(), because the leader may have changed."""
        return self.others(self.wait_leader())

    def wait_caught_up(self, nodes=None):
        """Wait until every node has applied what the leader has committed."""
        mark = "/caught-up-%d" % time.monotonic_ns()

        def equal():
            lead = self.leader()
            if lead is None:
                return False
            st = lead.status()
            if st and "commit" not in st:  # a program without modules
                lead.put(mark, "x")
                return all(n.get_local(mark).status == 200 for n in (nodes or self.running()))
            return st and all(n.applied() >= st["commit"] for n in (nodes or self.running()))

        wait_for(equal, "nodes to catch up", 120)
