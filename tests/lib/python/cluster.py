"""Run real nodes on free loopback ports. This needs only Python's standard library.

A Cluster keeps the data and logs of its nodes in a temporary directory. At the end, it stops
the nodes and deletes that directory.

Tests never wait for a fixed time. They call wait_for with a condition and a generous time
limit. We give the nodes a long election timeout, so that it does not expire by accident. A test
that needs a timeout moves their clock instead (clock.py).
"""

import base64
import glob
import itertools
import json
import os
import random
import re
import shutil
import signal
import socket
import ssl
import subprocess
import sys
import tempfile
import threading
import time
import unittest

ROOT = os.path.abspath(os.path.join(__file__, "../../../.."))
BINARY = os.path.abspath(os.environ.get("TEST_BINARY") or os.path.join(ROOT, "build", "raftexample"))

# Factor for all time limits, for slow machines and instrumented builds.
PATIENCE = float(os.environ.get("PATIENCE", "1"))

# Raise KeyboardInterrupt for all signals that end this process, so that nodes are
# stopped, too. This also resets signals that are ignored because a shell started this
# process in the background, or nohup did. Otherwise child processes would ignore them,
# too.
for _number in (signal.SIGINT, signal.SIGTERM, signal.SIGHUP):
    signal.signal(_number, signal.default_int_handler)

# All random choices of a test derive from this number.
SEED = int(os.environ.get("SEED") or "1")


def time_for(seconds):
    """Return the time for a search that usually gets `seconds`. EFFORT=10 makes all searches ten
    times as long."""
    return seconds * int(os.environ.get("EFFORT") or "1")


# The default flags. Ticks are five times as frequent as usual, so that background work is
# done soon. The election timeout is 10 s. A node reports a hung disk after half of it,
# which is also the time limit of requests and links, so no timer fires unless the machine
# stalls for 5 s. Tests that need a timeout move the time with clock.py.
STEADY = {"tick_ms": 20, "election_ticks": 500}
ELECTION_S = STEADY["tick_ms"] * STEADY["election_ticks"] // 1000

# No test needs the CAs of the system, and OpenSSL takes long to read them.
NO_SYSTEM_CAS = {"SSL_CERT_FILE": os.devnull}


# --- programs that tests build -------------------------------------------------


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


# --- waiting -------------------------------------------------------------------


def wait_for(condition, what, end=60):
    """Call `condition` until it returns a true value, and return this value."""
    deadline = time.monotonic() + end * PATIENCE
    pause = 0.01
    while True:
        result = condition()
        if result:
            return result
        if time.monotonic() > deadline:
            raise AssertionError("waited %g s for: %s" % (end * PATIENCE, what))
        time.sleep(pause)
        pause = min(pause * 1.3, 0.2)


def with_hosts(path):
    """Return the beginning of a command that replaces /etc/hosts by `path`. A minimal
    Debian has no such file as a mount point, so an overlay is mounted on /etc."""
    return [
        "unshare",
        "--mount",
        "sh",
        "-c",
        """
        if [ -e /etc/hosts ]; then
            mount --bind "$0" /etc/hosts
        else
            mkdir -p "$0.layer" && cp "$0" "$0.layer/hosts" &&
            mount -t overlay overlay -o "lowerdir=$0.layer:/etc" /etc
        fi && exec "$@" """,
        path,
    ]


PROCFILE_PORTS = [12379, 22379, 32379, 12380, 22380, 32380]


def is_free(port):
    with socket.socket() as s:
        s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
        try:
            s.bind(("127.0.0.1", port))
            return True
        except OSError:
            return False


def server_at(port):
    """Return the name of the program that listens on a port, if the system provides
    it."""
    sockets = set()
    for table in ("/proc/net/tcp", "/proc/net/tcp6"):
        if os.path.exists(table):
            with open(table) as f:
                rows = [line.split() for line in f]
            sockets |= {
                "socket:[%s]" % row[9] for row in rows[1:] if row[1].endswith(":%04X" % port) and row[3] == "0A"
            }
    for link in glob.glob("/proc/[0-9]*/fd/*") if sockets else ():
        try:
            if os.readlink(link) in sockets:
                process = link.rpartition("/fd/")[0]
                with open(process + "/comm") as f:
                    return "%s, process %s" % (f.read().strip(), os.path.basename(process))
        except OSError:
            pass  # another user's process, or one that has ended
    return "another program"


def need_ports(test, ports):
    """Skip the test if one of the ports is in use, and name the program that uses
    it."""
    for port in ports:
        if not is_free(port):
            test.skipTest("port %d is in use by %s" % (port, server_at(port)))


def other_ports():
    """Return a free port for each port of the Procfile, so that tests do not disturb a
    running cluster."""
    return {port: free_port() for port in PROCFILE_PORTS}


# Ports of the members in the samples of tests/releases. They are recorded in the samples'
# files.
SAMPLE_PORTS = [
    *range(15417, 15421),
    24062,
    *range(27100, 27103),
    27116,
    27200,
    *range(27300, 27303),
    *range(27400, 27403),
    29295,
]

_given = {*PROCFILE_PORTS, *SAMPLE_PORTS}


def forget_ports():
    """Allow ports to be used again after all previous nodes have ended for good."""
    _given.intersection_update([*PROCFILE_PORTS, *SAMPLE_PORTS])


# The ports are outside the range of outgoing ports. Parallel test runs need different
# ranges, because the port of a stopped node seems to be free.
FIRST_PORT, END_PORT = map(int, os.environ.get("TEST_PORTS", "13000-31000").split("-"))


def take_share_of_ports(place, n_places):
    """Divide our ports among `n_places` processes, and keep only the share with this number."""
    global FIRST_PORT, END_PORT
    n_ports = (END_PORT - FIRST_PORT) // n_places
    FIRST_PORT += place * n_ports
    END_PORT = FIRST_PORT + n_ports
    os.environ["TEST_PORTS"] = f"{FIRST_PORT}-{END_PORT}"


def free_port():
    """Return a port that no process listens on, and that was not returned before."""
    first = random.SystemRandom().randrange(FIRST_PORT, END_PORT)
    for port in itertools.chain(range(first, END_PORT), range(FIRST_PORT, first)):
        if port not in _given and is_free(port):
            _given.add(port)
            return port
    raise AssertionError("TEST_PORTS has no free port left")


# --- HTTP over a raw socket ----------------------------------------------------


class Closed(Exception):
    """The connection ended before the response was complete."""


class Response:
    def __init__(self, status, headers, body):
        self.status = status
        self.headers = headers  # lower-case names
        self.body = body

    def __repr__(self):
        return "<%d %r>" % (self.status, self.body[:200])


class Conn:
    """A connection that can send any bytes, and read responses."""

    def __init__(self, port, timeout=30, host="127.0.0.1", tls=None):
        self.sock = socket.create_connection((host, port), timeout * PATIENCE)
        if tls is not None:
            self.sock = tls.wrap_socket(self.sock, server_hostname=host)
        self.sock.settimeout(timeout * PATIENCE)
        self.data = b""

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.close()

    def close(self):
        self.sock.close()

    def send(self, data):
        self.sock.sendall(data)

    def _more(self):
        """Read some bytes. Returns False at the end of the stream."""
        try:
            got = self.sock.recv(65536)
        except ConnectionError:
            return False
        self.data += got
        return bool(got)

    def _line(self):
        while b"\n" not in self.data:
            if not self._more():
                raise Closed(self.data)
        line, self.data = self.data.split(b"\n", 1)
        return line.rstrip(b"\r")

    def _take(self, n):
        while len(self.data) < n:
            if not self._more():
                raise Closed(self.data)
        taken, self.data = self.data[:n], self.data[n:]
        return taken

    def response(self, head=False):
        """Return the next final response. 1xx responses before it are stored in
        `interim`."""
        self.interim = []
        while True:
            first = self._line()
            parts = first.split(b" ", 2)
            if len(parts) < 2 or not parts[0].startswith(b"HTTP/1."):
                raise AssertionError("not an HTTP response: %r" % first)
            status = int(parts[1])
            headers = {}
            while True:
                line = self._line()
                if not line:
                    break
                name, value = line.decode("latin-1").split(":", 1)
                headers[name.strip().lower()] = value.strip()
            if status >= 200:
                break
            self.interim.append(status)
        if head or status in (204, 304):
            body = b""
        elif "chunked" in headers.get("transfer-encoding", ""):
            body = b""
            while True:
                n = int(self._line().split(b";")[0], 16)
                body += self._take(n)
                self._line()
                if n == 0:
                    break
        elif "content-length" in headers:
            body = self._take(int(headers["content-length"]))
        else:
            while self._more():
                pass
            body, self.data = self.data, b""
        return Response(status, headers, body)

    def is_closed(self, end=10):
        """Return whether the other side closes the connection within `end` seconds."""
        self.sock.settimeout(end * PATIENCE)
        try:
            while self._more():
                pass
            return True
        except TimeoutError:
            return False


def request_bytes(method, target, body=None, headers=None, close=True):
    if isinstance(target, str):
        target = target.encode("latin-1")
    lines = [method.encode() + b" " + target + b" HTTP/1.1"]
    for name, value in {"Host": "127.0.0.1", **(headers or {})}.items():
        lines.append(("%s: %s" % (name, value)).encode("latin-1"))
    if body is not None:
        lines.append(b"Content-Length: %d" % len(body))
    if close:
        lines.append(b"Connection: close")
    return b"\r\n".join(lines) + b"\r\n\r\n" + (body or b"")


def http(port, method, target, body=None, headers=None, timeout=30, tls=None):
    """Send one request on a new connection, and return the response."""
    if isinstance(body, str):
        body = body.encode()
    with Conn(port, timeout, tls=tls) as c:
        try:
            c.send(request_bytes(method, target, body, headers))
        except ConnectionError:
            pass  # an early response may have arrived nevertheless
        return c.response(head=method == "HEAD")


# --- logs of failed tests --------------------------------------------------------

# Under pytest, this is test_FILE.test_NAME.
current_test = "%s-%d" % (os.path.basename(os.path.dirname(os.path.abspath(sys.argv[0]))), os.getpid())

# The log of each process by its path, with the last test in which it existed. The files
# stay open, so that they can be read after the test has deleted its directories.
_logs = {}
_logs_lock = threading.Lock()  # some tests start processes in several threads
_kept = set()  # folders and copies that keep_logs has written


def _remember_log(path=None):
    """Add a log, and forget those that were deleted before the current test."""
    with _logs_lock:
        for known, (test, file) in list(_logs.items()):
            if os.fstat(file.fileno()).st_nlink > 0:
                _logs[known] = (current_test, file)
            elif test != current_test or known == path:
                _logs.pop(known)[1].close()
        if path is not None and path not in _logs:
            _logs[path] = (current_test, open(path, "rb"))


def keep_logs():
    """Copy the logs of the current test and of its fixtures to a folder of their own, and
    print the end of each. Print more in CI, where the files may be lost."""
    folder = os.path.join(os.environ.get("TEST_LOGS") or os.path.join(ROOT, "build", "failed"), current_test)
    n_lines = 40 if os.environ.get("CI") else 6
    _remember_log()
    if folder not in _kept:
        _kept.add(folder)
        shutil.rmtree(folder, ignore_errors=True)  # logs of an earlier run
        print("--- SEED=%d%s" % (SEED, ", the logs are in " + folder if _logs else ""))
    for path, (_, file) in _logs.items():
        file.seek(0)
        text = file.read()
        copy = os.path.join(folder, *path.split(os.sep)[-2:])
        os.makedirs(os.path.dirname(copy), exist_ok=True)
        with open(copy, "wb") as f:
            f.write(text)
        if copy not in _kept:
            _kept.add(copy)
            print("--- the end of " + copy, *text.decode(errors="replace").splitlines()[-n_lines:], sep="\n")
    sys.stdout.flush()


# --- processes -------------------------------------------------------------------


class Process:
    """A program whose output is appended to a file. log() and said() return only the
    output since its last start."""

    proc = None
    is_paused = False

    def __init__(self, log_path):
        self.log_path = log_path

    def __str__(self):
        return os.path.basename(self.log_path)

    def spawn(self, args, cwd=None, env=None):
        assert not self.is_running()
        with open(self.log_path, "ab") as log:
            _remember_log(self.log_path)
            self.log_start = log.tell()
            self.is_paused = False
            self.proc = subprocess.Popen(
                args, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=cwd, env=dict(os.environ, **(env or {}))
            )
        return self

    def check(self):
        """Raise an error with the end of the log if the process has ended."""
        if self.proc.poll() is not None:
            raise AssertionError("%s: ended with %s:\n%s" % (self, self.proc.returncode, self.log()[-3000:]))

    def wait(self, condition, what, end=60):
        """Call wait_for, and fail at once if the process ends."""
        return wait_for(lambda: self.check() or condition(), what, end)

    def log(self):
        """Return the output since the last start."""
        with open(self.log_path, "rb") as f:
            f.seek(self.log_start)
            return f.read().decode("utf-8", "replace")

    def said(self, text):
        return [l for l in self.log().splitlines() if text in l]

    def wait_said(self, text, end=60):
        """Wait for lines that contain `text`, and return them. A node writes its log in
        another thread, so a line may appear later than the response or the state that
        it describes."""
        return wait_for(lambda: self.said(text), "%s to say: %s" % (self, text), end)

    def is_running(self):
        return self.proc is not None and self.proc.poll() is None

    def wait_exit(self, end=30):
        """Wait for the end of the process. Returns its exit status, which is negative
        for a signal."""
        wait_for(lambda: self.proc.poll() is not None, "the end of %s" % self, end)
        return self.proc.returncode

    def signal(self, number):
        self.proc.send_signal(number)

    def stop(self):
        """Send SIGTERM, and return the exit status."""
        self.signal(signal.SIGTERM)
        return self.wait_exit()

    def kill(self):
        self.signal(signal.SIGKILL)
        self.proc.wait()

    def pause(self):
        """Stop the process with SIGSTOP, and wait until all of its threads have
        stopped. On a busy machine they run for another 20 ms, and could still
        respond."""
        self.is_paused = True
        self.signal(signal.SIGSTOP)
        tasks = "/proc/%d/task" % self.proc.pid

        def is_stopped(task):
            with open("%s/%s/stat" % (tasks, task)) as f:
                return f.read().rsplit(")", 1)[1].split()[0] == "T"

        wait_for(lambda: all(map(is_stopped, os.listdir(tasks))), "%s to stand still" % self)

    def resume(self):
        self.signal(signal.SIGCONT)
        self.is_paused = False

    def rss(self):
        """Return the resident memory in bytes."""
        with open("/proc/%d/statm" % self.proc.pid) as f:
            return int(f.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    def cpu_s(self):
        """Return the processor time used so far, in seconds."""
        with open("/proc/%d/stat" % self.proc.pid) as f:
            user, system = f.read().rpartition(")")[2].split()[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    def n_fds(self):
        return len(os.listdir("/proc/%d/fd" % self.proc.pid))


# --- nodes -----------------------------------------------------------------------


class Node(Process):
    peer_host = "127.0.0.1"
    peer_context: ssl.SSLContext | None = None  # for page(), if the cluster's is not a member's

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

    # --- client requests ---

    def http(self, method, target, body=None, headers=None, timeout=30):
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


def make_certificates(directory):
    subprocess.run(
        [os.path.join(ROOT, "scripts", "certificates"), directory],
        check=True,
        stdout=subprocess.DEVNULL,
        env={**os.environ, **NO_SYSTEM_CAS},
    )


def strict_context(ca):
    """Return a TLS context that trusts `ca`. Python checks certificates with VERIFY_X509_STRICT."""
    return ssl.create_default_context(cafile=ca)


def tls_context(directory, has_cert=True):
    """Return a TLS context that trusts the CA of scripts/certificates. With `has_cert`
    it also contains the certificate of a node."""
    context = strict_context(os.path.join(directory, "ca.pem"))
    if has_cert:
        context.load_cert_chain(os.path.join(directory, "node.pem"), os.path.join(directory, "node.key"))
    return context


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
                _remember_log(node.log_path)  # some tests start a node without spawn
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
                "node %d: %s" % (node.id, l.strip())
                for l in f
                if any(b in l for b in bad) and "is not reachable" not in l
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


class Writer(threading.Thread):
    """Writes unique values to one node after the other until it is stopped, and records
    the responses. Each write has its own key, so that every 204 can be checked."""

    def __init__(self, cluster, name, value_size=0):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.prefix = "/%s/" % name
        self.value_size = value_size
        self.acked = {}  # values by key, for writes with response 204
        self.refused = {}  # writes with response 503, which must never be visible
        self.unknown = 0
        self.odd = []  # responses with other status codes
        self.halt = threading.Event()

    def run(self):
        i = 0
        while not self.halt.is_set():
            nodes = self.cluster.running()
            if not nodes:
                time.sleep(0.01)
                continue
            node = nodes[i % len(nodes)]
            key = "%s%d" % (self.prefix, i)
            value = ("v%d-%s" % (i, self.prefix)).encode()
            value += b"x" * (self.value_size - len(value))
            try:
                r = node.put(key, value, timeout=15)
                if r.status == 204:
                    self.acked[key] = value
                elif r.status == 503:
                    self.refused[key] = value
                elif r.status == 504:
                    self.unknown += 1
                else:
                    self.odd.append((key, r))
            except OSError, Closed:
                self.unknown += 1
                time.sleep(0.005)
            i += 1

    def stop(self):
        self.halt.set()
        self.join(60 * PATIENCE)
        assert not self.is_alive(), "a request never ended"

    def check(self, nodes):
        """Check that every node has all acknowledged writes, and no refused one."""
        assert not self.odd, self.odd[:3]
        for node in nodes:
            with KeepAlive(node) as c:
                for (key, value), r in zip(self.acked.items(), c.get_many(self.acked)):
                    assert r.status == 200 and r.body == value, "node %d: %s: %r" % (node.id, key, r)
                for key, r in zip(self.refused, c.get_many(self.refused)):
                    assert r.status == 404, "node %d: refused, but there: %s: %r" % (node.id, key, r)


class KeepAlive:
    """A connection to a node for many requests."""

    def __init__(self, node):
        self.conn = node.conn()

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.conn.close()

    def request(self, method, target, body=None, headers=None):
        if isinstance(body, str):
            body = body.encode()
        self.conn.send(request_bytes(method, target, body, headers, close=False))
        return self.conn.response(head=method == "HEAD")

    def get(self, key):
        return self.request("GET", key)

    def put(self, key, value):
        return self.request("PUT", key, value)

    def _pipelined(self, requests):
        """Send requests in groups of 100, and return their responses."""
        requests, responses = iter(requests), []
        while part := list(itertools.islice(requests, 100)):
            self.conn.send(b"".join(request_bytes(*r, close=False) for r in part))
            responses += [self.conn.response() for _ in part]
        return responses

    def get_many(self, keys):
        return self._pipelined(("GET", key) for key in keys)

    def put_many(self, items):
        """Write pairs of key and value. Returns the number of 204 responses."""
        return sum(r.status == 204 for r in self._pipelined(("PUT", *item) for item in items))
