"""The nodes on which one row runs at one size, and the measure of their work."""

import contextlib
import re
import subprocess
from typing import NamedTuple

from tests.bench.calls import Grpc, Http, end_of
from tests.bench.clients import processor_s
from tests.lib.python.cluster import Cluster
from tests.lib.python.secret import SecretCluster
from tests.lib.python.waiting import wait_for


class Setting(NamedTuple):
    access: str | None  # "users" or "secret"
    event: str | None  # "restart" or "election", which comes just before the measured requests


USUAL_SETTINGS = {
    "open": Setting(None, None),
    "users": Setting("users", None),
    "restart": Setting("users", "restart"),
    "election": Setting("users", "election"),
}
# Only the holder of the secret may add logins. In that setting, `root` is the only client.
SETTINGS = USUAL_SETTINGS | {"secret": Setting("secret", None)}

# With access control, the ordinary client has rights only for these prefixes. There are two,
# so that no single right covers all keys of a lease.
PREFIXES = (b"/app/", b"/lib/")

FLAGS = {
    "tick_ms": 100,
    "election_ticks": 100,
    "request_timeout": "100s",
    "max_txn_ops": 10000,
    "bcrypt_cost": 4,
    "max_data": "1GiB",
}

READ_AND_WRITE = 2


def permission(role, prefix):
    return {1: role, 2: {1: READ_AND_WRITE, 2: prefix, 3: end_of(prefix)}}


class ProcessorTime:
    """Measures the work of a node in milliseconds. That includes the kernel's, but depends on the caches."""

    unit = "ms"

    def prepare(self, node):
        pass

    def begin(self, node):
        return self.read(node)

    def read(self, node):
        return 1000 * processor_s(node.proc.pid)


class Instructions:
    """Measures it in millions of instructions, by callgrind. That takes longer, but the machine has no say in it."""

    unit = "M"

    def prepare(self, node):
        command = node.command
        valgrind = ["valgrind", "-q", "--tool=callgrind", "--instr-atstart=no", "--callgrind-out-file=/dev/null"]
        node.command = lambda **flags: [*valgrind, *command(**flags)]

    def ask(self, node, *words):
        command = ["vgdb", f"--pid={node.proc.pid}", *words]
        return subprocess.run(command, capture_output=True, text=True, check=True, timeout=60).stdout

    def begin(self, node):
        self.ask(node, "instrumentation", "on")
        return self.read(node)

    def read(self, node):
        counts = re.findall(r"^events-\d+: (\d+)", self.ask(node, "status", "internal"), re.MULTILINE)
        return sum(map(int, counts)) / 1e6


class Stage(contextlib.ExitStack):
    """A row prepares its data, and then sends its requests inside `with stage.measured()`.

    `etcd` and `http` are the ordinary client, and `root` may do everything. They get new
    connections at the start of the measurement, because the leader may have changed."""

    def __init__(self, setting, meter):
        super().__init__()
        self.setting = setting
        self.meter = meter
        self.kinds = set()
        self.cost = None
        self.measured_kinds = set()
        self.tokens = {}

    def start(self):
        if self.setting.access == "secret":
            self.start_with_secret()
            return
        n_nodes = 3 if self.setting.event == "election" else 1
        self.cluster = self.enter_context(Cluster(n_nodes, FLAGS, start=False))
        self.callback(self.kill_nodes)
        for node in self.cluster.nodes:
            self.meter.prepare(node)
        self.cluster.start()
        self.cluster.wait_level(3)
        self.connect(self.cluster.wait_leader())
        if self.setting.access == "users":
            self.enable_users()

    def start_with_secret(self):
        assert isinstance(self.meter, ProcessorTime), "instructions cannot be counted in this setting"
        self.cluster = self.enter_context(SecretCluster(1, {"max_data": FLAGS["max_data"]}))
        self.callback(self.kill_nodes)
        self.leader = self.cluster.wait_leader()
        tls = self.cluster.secret.context(self.cluster.secret.issue("root"))
        self.root = self.enter_context(contextlib.closing(Grpc(self.leader.port, None, self.kinds, tls)))

    def kill_nodes(self):
        for node in self.cluster.running():
            node.kill()

    def enable_users(self):
        for name in (b"root", b"app"):
            self.root.one("Auth/UserAdd", {1: name, 2: name})
            self.root.one("Auth/RoleAdd", {1: name})
            self.root.one("Auth/UserGrantRole", {1: name, 2: name})
        self.root.many("Auth/RoleGrantPermission", (permission(b"app", p) for p in PREFIXES))
        self.root.one("Auth/AuthEnable", {})
        self.log_in()

    def log_in(self):
        stranger = self.client(Grpc, None)
        for name in (b"root", b"app"):
            answer = stranger.one("Auth/Authenticate", {1: name, 2: name})
            self.tokens[name.decode()] = answer.strings[2][0].decode()
        self.connect(self.leader)

    def client(self, kind, name="app"):
        """Return a further connection to the leader. `kind` is Grpc or Http."""
        return self.enter_context(contextlib.closing(kind(self.leader.port, self.tokens.get(name), self.kinds)))

    def connect(self, leader):
        self.leader = leader
        self.etcd, self.http = self.client(Grpc), self.client(Http)
        self.root = self.client(Grpc, "root")

    def restart(self):
        """Restart the only node, which ends the tokens. A backup makes it save a snapshot first."""
        self.root.many("Maintenance/Snapshot", [{}])
        self.leader.stop()
        self.leader.start()
        self.cluster.wait_ready()
        if self.setting.access == "users":
            self.log_in()
        else:
            self.connect(self.leader)

    def elect(self):
        """Let another member lead."""
        successor = self.cluster.others(self.leader)[0]
        self.root.one("Maintenance/MoveLeader", {1: successor.id})
        wait_for(lambda: self.cluster.leader() is successor, "the new leader")
        self.connect(successor)

    @contextlib.contextmanager
    def measured(self):
        """Measure the work of all nodes. It includes an election, but not a start,
        whose fixed costs would hide those of the requests."""
        if self.setting.event == "restart":
            self.restart()
        self.cluster.wait_caught_up()
        self.kinds.clear()
        before = {node.proc.pid: self.meter.begin(node) for node in self.cluster.nodes}
        if self.setting.event == "election":
            self.elect()
        yield
        self.cost = sum(self.meter.read(node) - before.get(node.proc.pid, 0) for node in self.cluster.nodes)
        self.measured_kinds = set(self.kinds)
