"""Run nodes on separate machines, to test network faults. This needs root on Linux.

Each "machine" is a network namespace with a link to a bridge, and the bridge is in yet another
namespace. We keep each namespace alive with a process that exits when its pipe to us closes. So
nothing is left behind if a test dies, and the host's network is never changed.
"""

import ctypes
import json
import os
import shutil
import subprocess

from tests.lib.python.namespaces import with_hosts
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

CLONE_NEWNET = 0x40000000


def missing(programs=("unshare", "nsenter", "ip", "curl")):
    """Return the reason why machines cannot be created here, or None."""
    if not hasattr(os, "geteuid") or os.geteuid() != 0:
        return "only root makes network namespaces"
    for name in programs:
        if shutil.which(name) is None:
            return "there is no " + name
    return None


def output(words, check, stdin=""):
    r = subprocess.run(words, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True, input=stdin)
    if check and r.returncode != 0:
        raise AssertionError("%s: %s" % (" ".join(words), r.stdout))
    return r.stdout if r.returncode == 0 else None


class Namespace:
    def __init__(self):
        self.holder = subprocess.Popen(["unshare", "--net", "cat"], stdin=subprocess.PIPE)
        self.path = "/proc/%d/ns/net" % self.holder.pid
        own = os.readlink("/proc/self/ns/net")
        wait_for(lambda: os.readlink(self.path) != own, "a network namespace")
        self.run("ip", "link", "set", "lo", "up")

    def command(self, *words):
        return ["nsenter", "--net=" + self.path] + list(words)

    def run(self, *words, check=True, stdin=""):
        """Run a command on this machine, and return its output. If it fails, the result
        is None, or an error if `check` is set."""
        return output(self.command(*words), check, stdin)

    def enter(self):
        """Open all further sockets of this thread on this machine."""
        with open(self.path) as f:
            if ctypes.CDLL(None, use_errno=True).setns(f.fileno(), CLONE_NEWNET) != 0:
                raise OSError(ctypes.get_errno(), "setns")

    def close(self):
        self.holder.stdin.close()
        self.holder.wait()


class Machine(Namespace, Process):
    """A machine with the node `n`, which uses port 2380 for peers and 2379 for
    clients."""

    def __init__(self, network, n, directory):
        Namespace.__init__(self)
        Process.__init__(self, os.path.join(directory, "node%d.log" % n))
        self.network, self.id, self.dir = network, n, directory
        self.address = "10.77.0.%d" % n
        self.host = self.address  # the name by which other members reach this node
        self.binary = BINARY
        self.hosts = None  # a file that replaces /etc/hosts
        network.run(
            "ip", "link", "add", "v%d" % n, "type", "veth", "peer", "name", "eth0", "netns", str(self.holder.pid)
        )
        network.run("ip", "link", "set", "v%d" % n, "master", "br0", "up")
        self.run("ip", "addr", "add", self.address + "/24", "dev", "eth0")
        self.run("ip", "link", "set", "eth0", "up")

    def start(self, machines, *flags):
        words = [
            self.binary,
            "--id",
            str(self.id),
            "--port",
            "2379",
            "--data-dir",
            self.dir,
            "--insecure",
            "--cluster",
            ",".join("http://%s:2380" % m.host for m in machines),
            *flags,
        ]
        words += ["--if-empty", "found"]
        if self.hosts:
            words = with_hosts(self.hosts) + words
        self.spawn(self.command(*words))

    def link(self, is_up):
        """Connect or disconnect the machine."""
        self.network.run("ip", "link", "set", "v%d" % self.id, "up" if is_up else "down")

    def filter(self, rule):
        """Apply a rule of nft to incoming packets. None removes it."""
        self.run("nft", "flush", "ruleset")
        if rule is not None:
            self.run(
                "nft",
                "add table inet f; add chain inet f in "
                "{ type filter hook input priority 0; }; add rule inet f in " + rule,
            )

    def close(self):
        if self.is_running():
            self.kill()
        super().close()


class Machines:
    """A network with `n` machines, for a with statement."""

    def __init__(self, n, directory):
        self.network = Namespace()
        self.network.run("ip", "link", "add", "br0", "type", "bridge")
        self.network.run("ip", "addr", "add", "10.77.0.254/24", "dev", "br0")
        self.network.run("ip", "link", "set", "br0", "up")
        self.all = [Machine(self.network, i, directory) for i in range(1, n + 1)]

    def __enter__(self):
        return self

    def __exit__(self, *_):
        for m in self.all:
            m.close()
        self.network.close()

    def __getitem__(self, node_id):
        return self.all[node_id - 1]

    def start(self, *flags):
        for m in self.all:
            m.start(self.all, *flags)

    def status(self, m):
        """Return the status of a machine's node, or None if it does not respond."""
        text = self.network.run("curl", "-sm2", "http://%s:2380/status" % m.address, check=False)
        return json.loads(text) if text else None

    def leader(self, among=None):
        """Return the machine whose node is the leader for all nodes of `among`, or
        None."""
        seen = {(self.status(m) or {}).get("leader") for m in among or self.all}
        return self[seen.pop()] if len(seen) == 1 and seen.isdisjoint({0, None}) else None

    def wait_leader(self, among=None):
        return wait_for(lambda: self.leader(among), "a leader")

    def put(self, m, key, value):
        """Write a key, and return the status code as text."""
        return m.run(
            "curl",
            "-sm10",
            "-o",
            "/dev/null",
            "-w",
            "%{http_code}",
            "-T",
            "-",
            "http://%s:2379/%s" % (m.address, key),
            check=False,
            stdin=value,
        )
