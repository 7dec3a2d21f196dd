"""The cluster of one contender with one store, on which rows run, and the clocks that measure them."""

import contextlib
import os
import subprocess
import tempfile
import threading
import time

from tests.bench import kinds
from tests.bench.calls import Grpc, end_of
from tests.bench.clients import Failed, Usage, memory, processor_s
from tests.bench.contenders import EtcdMutualTls, Ours
from tests.bench.everything.moving import NOWHERE
from tests.bench.everything.stores import KEYS, WORK
from tests.lib.python import golang

TIMEOUT_S = 300

READY = "ready to serve client requests"  # etcd logs this, too

# The nodes count as idle once they use less than IDLE of a core during PAUSE_S.
PAUSE_S = 0.02
IDLE = 0.08


class EtcdWithTools(EtcdMutualTls):
    # We need the line READY, and we add members before the cluster has been healthy for 5 s.
    flags = ["--log-level", "info", "--strict-reconfig-check=false"]

    @classmethod
    def missing(cls, options):
        return super().missing(options) or (
            golang.build(os.path.join(options.tools, "etcdctl"), "go.etcd.io/etcd/etcdctl/v3")
            or golang.build(os.path.join(options.tools, "etcdutl"), "go.etcd.io/etcd/etcdutl/v3")
        )

    def prepare(self):
        super().prepare()
        files = self.client_files
        self.root_env = self.client_env = {
            "ETCDCTL_CACERT": files["ca"],
            "ETCDCTL_CERT": files["cert"],
            "ETCDCTL_KEY": files["key"],
        }


def until(condition, what):
    """Wait for a condition that costs the nodes nothing. We check it often, because we measure how
    long that takes."""
    end = time.monotonic() + TIMEOUT_S
    while not condition():
        if time.monotonic() > end:
            raise Failed("waited %d s for %s" % (TIMEOUT_S, what))
        time.sleep(0.002)


def wait_idle(pids):
    """Followers, and work in the background, go on after the client has its answer."""

    def is_idle():
        before = sum(map(processor_s, pids))
        time.sleep(PAUSE_S)
        return sum(map(processor_s, pids)) - before < IDLE * PAUSE_S

    if pids:
        until(is_idle, "idle nodes")


class Command:
    """A command that runs under timed.c, with its output in files."""

    def __init__(self, stage, args, env, stdin):
        self.args = args
        self.out, self.err, self.usage = (stage.new_path() for _ in range(3))
        with open(stdin, "rb") as i, open(self.out, "wb") as o, open(self.err, "wb") as e:
            self.proc = subprocess.Popen(
                [os.path.join(stage.tools, "timed"), self.usage, *args],
                stdin=i,
                stdout=o,
                stderr=e,
                cwd=stage.scratch,
                env=os.environ | env,
            )

    def output(self):
        with open(self.out, "rb") as f:
            return f.read()

    def errors(self):
        with open(self.err, errors="replace") as f:
            return f.read()

    def failure(self):
        return Failed("%s: status %s: %s" % (self.args, self.proc.returncode, self.errors()[-1000:]))

    def until(self, condition, what):
        def checked():
            if self.proc.poll() is not None:
                raise self.failure()
            return condition()

        until(checked, what)

    def finish(self):
        """Wait for a successful end. Popen.wait would poll if it had a time limit."""
        limit = threading.Timer(TIMEOUT_S, self.proc.kill)
        limit.start()
        try:
            self.proc.wait()
        finally:
            limit.cancel()
        if self.proc.returncode != 0:
            raise self.failure()
        return self

    def stop(self):
        self.proc.terminate()
        self.proc.wait(TIMEOUT_S)

    def cost(self):
        """Return the processor time and the peak memory of the command, which has ended."""
        with open(self.usage) as f:
            micros, kilobytes = map(int, f.read().split())
        return micros / 1e6, kilobytes * 1024


class Stage(contextlib.ExitStack):
    """The cluster starts when the first row needs it, and runs until the stage is closed. Whatever
    else a row starts or writes ends with that row."""

    def __init__(self, contender, store, directory, tools):
        super().__init__()
        self.contender, self.store, self.directory, self.tools = contender, store, directory, tools
        self.is_etcd = not issubclass(contender, Ours)
        self.kept = {}
        self.kinds = set()

    def keep(self, make):
        """Return make(stage, directory), which is called only once for all rows."""
        if make not in self.kept:
            directory = self.enter_context(tempfile.TemporaryDirectory(dir=self.directory))
            self.kept[make] = make(self, directory)
            self.callback(self.kept.pop, make)
        return self.kept[make]

    def start_main(self, directory):
        cluster = self.enter_context(self.contender(directory))
        self.callback(kill, cluster)
        self.use(cluster)
        self.fill(KEYS)
        return cluster

    def run(self, row):
        """Run a row, and return its figures."""
        self.figures = None
        self.cluster = None
        self.commands = []
        self.n_paths = 0
        with contextlib.ExitStack() as self.of_row:
            self.scratch = self.of_row.enter_context(tempfile.TemporaryDirectory(dir=self.directory))
            row.function(self)
            if row.writes:
                # Give the next row the same keys, and no history.
                self.delete(WORK)
                self.root.one("KV/Compact", {1: self.revision()})
                assert self.count(KEYS) == self.store.n, "the row has lost keys of the store"
        assert self.figures, "the row has measured nothing"
        kinds.check_sent(row, self.measured_kinds)
        return self.figures

    # --- clusters ---

    def use(self, cluster):
        """Send all further commands and requests of this row to the leader of `cluster`."""
        self.cluster, self.leader = cluster, cluster.leader()
        self.root = self.connect("root")

    def main(self):
        """Use the cluster that holds the store."""
        self.use(self.keep(Stage.start_main))
        return self.cluster

    def new_cluster(self, **settings):
        """Return a cluster for this row alone, which is not started yet. `settings` replace
        attributes of the contender."""
        cluster = self.contender(self.new_path())
        vars(cluster).update(settings)
        self.of_row.push(cluster)
        self.of_row.callback(kill, cluster)
        cluster.prepare()
        return cluster

    def own_cluster(self, **settings):
        """Start such a cluster, and use it."""
        cluster = self.new_cluster(**settings)
        cluster.start()
        cluster.set_up()
        self.use(cluster)
        return cluster

    # --- requests that prepare or check a row ---

    def tls(self, user="app"):
        c = self.cluster
        return c.client_context(c.root_files if user == "root" else c.client_files)

    def connect(self, user="app"):
        return self.closing(Grpc(self.cluster.ports[self.leader], None, self.kinds, self.tls(user)))

    def closing(self, thing):
        return self.of_row.enter_context(contextlib.closing(thing))

    def fill(self, prefix, n=None):
        """Write the store's values below a prefix, or only n of them."""
        self.root.many("KV/Txn", self.store.transactions(prefix, n or self.store.n), at_once=8)

    def put(self, key, value):
        self.root.one("KV/Put", {1: key, 2: value})

    def delete(self, prefix, end=None):
        self.root.one("KV/DeleteRange", {1: prefix, 2: end or end_of(prefix)})

    def count(self, prefix):
        return self.root.one("KV/Range", {1: prefix, 2: end_of(prefix), 9: True}).numbers.get(4, 0)

    def revision(self):
        return self.root.one("KV/Range", {1: b"/none"}).messages(1)[0].numbers[3]

    # --- commands ---

    def new_path(self, content=None):
        self.n_paths += 1
        path = os.path.join(self.scratch, str(self.n_paths))
        if content is not None:
            with open(path, "wb") as f:
                f.write(content)
        return path

    def start(self, *words, etcd=(), user="app", stdin=os.devnull):
        """Start a command. `etcd` is the command line that does the same with one of etcd's tools."""
        program, *words = (
            (os.path.join(self.tools, etcd[0]), *etcd[1:]) if self.is_etcd else (self.contender.binary, *words)
        )
        env = {}
        if self.cluster and user:
            url = self.cluster.url(self.cluster.ports[self.leader])
            env = {
                "ETCDCTL_ENDPOINTS" if self.is_etcd else "RAFTEXAMPLE_URL": url,
                **(self.cluster.root_env if user == "root" else self.cluster.client_env),
            }
        command = Command(self, [program, *(w if isinstance(w, bytes) else str(w) for w in words)], env, stdin)
        self.of_row.callback(command.stop)
        self.commands.append(command)
        return command

    def command(self, *words, **options):
        """Run a command to its end."""
        return self.start(*words, **options).finish()

    # --- the measurement ---

    @contextlib.contextmanager
    def measured(self, n=1, moves=0, way=NOWHERE):
        """Measure n commands or requests, which together move `moves` bytes on a way of moving.py.
        Commands that still run at the end are stopped."""

        def pids():
            return [p.proc.pid for p in self.cluster.processes if p.is_running()] if self.cluster else []

        wait_idle(pids())
        Usage(pids())  # this resets the peaks
        before = {pid: processor_s(pid) for pid in pids()}
        self.commands = []
        self.kinds.clear()
        start = time.monotonic()
        yield
        elapsed_s = time.monotonic() - start
        self.measured_kinds = set(self.kinds)
        for command in self.commands:
            command.stop()
        wait_idle(pids())
        nodes_s = sum(processor_s(pid) - before.get(pid, 0) for pid in pids())
        costs = [command.cost() for command in self.commands]
        command_s = sum(seconds for seconds, _ in costs)
        self.figures = {
            "n": n,
            "elapsed_s": elapsed_s,
            "command_s": command_s,
            "nodes_s": nodes_s,
            "cpu_s": command_s + nodes_s,
            "command_peak": max((peak for _, peak in costs), default=0),
            "node_peak": max((memory(pid, "VmHWM") for pid in pids()), default=0),
            "sent_bytes": moves * way.connections,
            "saved_bytes": moves * way.files,
        }

    def repeat(self, *words, n=10, expect=b"", moves=0, way=NOWHERE, **options):
        """Measure a command n times. Its output must contain `expect`."""
        with self.measured(n, n * moves, way):
            for _ in range(n):
                command = self.command(*words, **options)
        assert expect in command.output(), command.output()[-1000:]
        return command

    def once(self, *words, **options):
        return self.repeat(*words, n=1, **options)


def kill(cluster):
    """End the nodes of a cluster whose data nobody needs. A clean stop can take seconds."""
    for process in cluster.processes:
        process.kill()
