"""A cluster with TLS and users, and clients that can be cut off from it.

A command learns the URLs of all members by itself, so giving it the URL of a relay would
not cut it off. We load the shim of tests/faults/torture into it instead, which redirects
each connection to a member through a relay.
"""

import collections
import contextlib
import os
import shutil
import threading

from tests.faults.torture.nodes import Control, TortureCluster
from tests.lib.python import users
from tests.lib.python.commands import command
from tests.lib.python.compiling import preloaded_library, preloading
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import Closed
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS
from tests.lib.python.waiting import wait_for

# The clients may use only the keys below PREFIX. The test itself may do everything.
PREFIX = "/app/"
AS_ADMIN = users.basic("root")

# The timers that the program has without flags.
USUAL_TIMERS = {"tick_ms": 100, "election_ticks": 10}


def shim():
    return preloaded_library("tests/faults/torture/shim.c")


def client_urls(nodes):
    return ",".join("https://%s:%d" % (node.cluster.host, node.port) for node in nodes)


class GuardedCluster(TortureCluster):
    """Three nodes, for a with statement, which starts them."""

    host = "127.0.0.1"  # in the URLs that clients are given

    def __init__(self, flags):
        super().__init__(3, {"bcrypt_cost": 4, **flags}, certs="certs")
        self.clients = []
        self.n_cuts = collections.Counter()  # how many faults cut each link at the moment
        self.cuts_mutex = threading.Lock()

    def __enter__(self):
        with contextlib.ExitStack() as on_failure:
            on_failure.push(self)
            self.start()
            leader = self.wait_leader()
            users.add_user(leader, "app", write=[PREFIX])
            users.enable_users(leader)
            on_failure.pop_all()
        return self

    def __exit__(self, *why):
        for client in self.clients:
            if client.is_running():
                client.kill()
        super().__exit__(*why)

    def path(self, name):
        return os.path.join(self.dir, name)

    def lines_of(self, name):
        """Return the complete lines of a file that other processes append to."""
        try:
            with open(self.path(name)) as f:
                return f.read().split("\n")[:-1]
        except FileNotFoundError:
            return []

    def env_of(self, _, env):
        return {**env, **preloading(shim(), {})}

    def insist(self, method, key, value=None, headers=None):
        """Send a request to one member after the other until it has been carried out,
        and return the response. Paused members are left out."""

        def attempt():
            for node in self.running():
                if node.is_paused:
                    continue
                with contextlib.suppress(OSError, Closed):
                    r = node.http(method, key, value, {**AS_ADMIN, **(headers or {})})
                    if r.status < 500:
                        assert r.status < 300 or r.status == 404, r
                        return r
            return None

        return wait_for(attempt, "an answer to %s %s" % (method, key))

    def run_as_admin(self, *words):
        command(*words, env={**users.user_env("root"), "RAFTEXAMPLE_CACERT": os.path.join(self.certs, "ca.pem")})

    def prepare_restore(self):
        """Take a backup, and restore it into a spare directory for each node."""
        backup = self.path("backup")
        members = ",".join("%d=%s" % (node.id, node.url) for node in self.nodes)
        self.run_as_admin("backup", "https://127.0.0.1:%d" % self.wait_leader().port, backup)
        for node in self.nodes:
            spare = node.data + ".restored"
            self.run_as_admin(
                "restore", backup, "--old-logins", "--id", node.id, "--cluster", members, "--data-dir", spare
            )
        os.remove(backup)

    def switch_to_restored(self):
        """Replace the cluster, far more quickly than a person could."""
        for node in self.nodes:
            node.kill()
        for node in self.nodes:
            shutil.rmtree(node.data)
            os.rename(node.data + ".restored", node.data)
        self.start()

    @contextlib.contextmanager
    def cut_off(self, party, rule="block"):
        """Cut a node or a client off from all nodes during a with statement. With the
        rule "block" its data waits, and with "refuse" its connections are closed. Cuts
        may overlap, so a link works again only after the last one has ended."""
        links = [
            link for node in self.nodes if node is not party for link in ((party.id, node.id), (node.id, party.id))
        ]
        if party in self.nodes:
            links += [
                link
                for client in self.clients
                for link in ((party.id, client.id), (client.id, party.id))
                if client.shares_partitions
            ]
        with self.cuts_mutex:
            for link in links:
                self.n_cuts[link] += 1
                self.relay.tell(rule, *link)
        try:
            yield
        finally:
            with self.cuts_mutex:
                for link in links:
                    self.n_cuts[link] -= 1
                    if self.n_cuts[link] == 0:
                        self.relay.tell("mend", *link)


class Client(Process):
    """A machine that runs one command of the program at a time, in the directory of the
    cluster. It is given the URLs of `nodes`.

    When a node is cut off from the other nodes, a client with `shares_partitions` loses
    that node, too. Other clients still reach it, and must notice that it is of no use."""

    def __init__(self, cluster, name, nodes, shares_partitions=False):
        super().__init__(cluster.path(name + ".log"))
        self.cluster = cluster
        self.name = name
        self.id = 100 + len(cluster.clients)
        self.shares_partitions = shares_partitions
        control = Control(cluster.path(name + ".control"))
        for node in cluster.nodes:
            port = free_port()
            cluster.relay.tell("link", self.id, node.id, port, node.port)
            control.route(node.port, port)
        self.env = {
            **NO_SYSTEM_CAS,
            **preloading(shim(), {}),
            "TORTURE_CONTROL": control.path,
            "PATH": os.path.dirname(BINARY) + os.pathsep + os.environ["PATH"],
            "RAFTEXAMPLE_URL": client_urls(nodes),
            "RAFTEXAMPLE_CACERT": os.path.join(cluster.certs, "ca.pem"),
            **users.user_env("app"),
        }
        cluster.clients.append(self)

    def start(self, *words):
        return self.spawn([BINARY, *map(str, words)], self.cluster.dir, self.env)
