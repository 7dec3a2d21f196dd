"""Run thousands of commands `register` against three nodes with a secret and the default
settings, in real time. They get a network namespace of their own, so that the kernel counts only
their connections. This needs root, and about 1.5 MB of memory for each service."""

import os
import pathlib
import time
import unittest

from tests.lib.python import namespaces
from tests.lib.python.commands import start_command
from tests.lib.python.processes import Process
from tests.lib.python.secret import SecretCluster, SecretSeat
from tests.lib.python.waiting import wait_for

BATCH = 100  # services that start at once

# unittest runs no cleanup if it is interrupted, so we let the kernel end our processes with us.
ENDS_WITH_US = ["setpriv", "--pdeathsig", "KILL"]


def n_connections_opened():
    lines = pathlib.Path("/proc/thread-self/net/snmp").read_text(encoding="utf-8").splitlines()
    names, values = (line.split() for line in lines if line.startswith("Tcp:"))
    return int(values[names.index("ActiveOpens")])


class FavouredSeat(SecretSeat):
    def command(self, **flags):
        return [*ENDS_WITH_US, "nice", "-n", "-20", *super().command(**flags)]


class UntimedCluster(SecretCluster):
    def __init__(self):
        super().__init__(3, {"tick_ms": 100, "election_ticks": 10})

    def add_seat(self):
        self.nodes.append(FavouredSeat(self, len(self.nodes) + 1))
        return self.nodes[-1]

    def env_of(self, _, env):
        return env

    def wait_ready(self):
        for node in self.running():
            node.wait(node.is_ready, node.name + " to be ready")


@unittest.skipUnless(os.geteuid() == 0, "needs root")
class Fleet(unittest.TestCase):
    n_services: int
    seconds: int  # for which observe() waits

    def setUp(self):
        self.enterContext(namespaces.own_network())
        self.c = self.enterContext(UntimedCluster())
        first = self.c.listed[0]
        wait_for(lambda: first.run("member", "list").stdout.count(b"https://") == 6, "the client URLs")
        self.assertEqual(first.run("user", "add", "web", "--write", "/services/").returncode, 0)
        self.log = pathlib.Path(self.c.dir, "services.log")
        Process(str(self.log)).spawn(["true"]).wait_exit()  # so that a failed test keeps the log
        self.services = []
        self.addCleanup(self.kill_services)
        while len(self.services) < self.n_services:
            self.start_services(min(BATCH, self.n_services - len(self.services)))
            wait_for(lambda: self.store()[1] == len(self.services), "the services")
        self.wait_spread()

    def start_services(self, n):
        """Real services have machines of their own, so ours must not keep the nodes from running."""
        before, env = [*ENDS_WITH_US, "chrt", "--idle", "0"], {"RAFTEXAMPLE_LOGIN": "web.pem"}
        with self.log.open("ab") as log:
            for _ in range(n):
                words = "register", "/services/%d" % len(self.services), "10.0.0.11:8080"
                self.services.append(
                    start_command(*words, before=before, env=env, cwd=self.c.dir, stdout=log, stderr=log)
                )

    def kill_services(self):
        for service in self.services:
            service.kill()
        for service in self.services:
            service.wait()

    def spread(self):
        """Return the number of clients' connections at each node."""
        lines = pathlib.Path("/proc/thread-self/net/tcp").read_text(encoding="utf-8").splitlines()
        ports = [int(row[2].split(":")[1], 16) for row in map(str.split, lines[1:]) if row[3] == "01"]
        return [ports.count(node.port) for node in self.c.nodes]

    def wait_spread(self):
        """Wait until the services have stopped connecting for longer than a TTL, and each has one connection
        for its watch, and one for its renewals."""
        last = [n_connections_opened(), time.monotonic()]

        def is_settled():
            if (opened := n_connections_opened()) != last[0]:
                last[:] = opened, time.monotonic()
            return time.monotonic() > last[1] + 20 and sum(self.spread()) == 2 * self.n_services

        wait_for(is_settled, "the services to settle", 400)

    def store(self):
        """Return the revision, and the number of services' keys."""
        r = self.c.wait_leader().call("kv/range", key=b"/services/", range_end=b"/services0", count_only=True)
        return int(r["header"]["revision"]), int(r.get("count", 0))

    def observe(self):
        """Return the connections that are opened in `seconds`, and the cores that the nodes use."""
        revision, _ = self.store()
        opened, cpu_s, began = n_connections_opened(), [n.cpu_s() for n in self.c.nodes], time.monotonic()
        time.sleep(self.seconds)
        opened = n_connections_opened() - opened
        cpu_s = [node.cpu_s() - before for node, before in zip(self.c.nodes, cpu_s, strict=True)]
        cores = sum(cpu_s) / (time.monotonic() - began)
        print(
            "    %d services for %d s: %d new connections, %d new revisions, %s s of processor time (%.2f cores)"
            % (
                self.n_services,
                self.seconds,
                opened,
                self.store()[0] - revision,
                " + ".join("%.1f" % s for s in cpu_s),
                cores,
            )
        )
        return opened, cores
