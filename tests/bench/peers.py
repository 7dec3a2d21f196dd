"""Other replicated stores. Each has three nodes, and confirms a write after a majority of
them has synced it. tests/foreign/etcd/load measures them by their own client libraries.
"""

import json
import os
import re
import socket
import subprocess
from shutil import which

from tests.bench import contenders
from tests.bench.contenders import Contender, ask
from tests.lib.python import golang
from tests.lib.python.ports import free_port

JARS = "/usr/share/java"
NATS = "github.com/nats-io/nats-server/v2@v2.15.4"


def talk(port, command):
    """Send a command, and return everything until the server closes the connection."""
    try:
        with socket.create_connection(("127.0.0.1", port), timeout=10) as s:
            s.sendall(command)
            return b"".join(iter(lambda: s.recv(4096), b"")).decode()
    except OSError:
        return ""


class Peer(Contender):
    speaks_http = False  # only the store's own client library is used
    product = None

    def __init__(self, directory):
        super().__init__(directory)
        # A third address of each node, for elections, gossip or monitoring.
        self.other_ports = [free_port() for _ in range(self.n_nodes)]

    @classmethod
    def describe(cls, *args):
        """Set the title, with the version that a program prints."""
        printed = subprocess.run(args, stdout=subprocess.PIPE, check=True).stdout.decode()
        version = re.search(r"\d+\.\d+\.\d+", printed).group()
        cls.title = "%s %s, 3 nodes" % (cls.product, version)


class ZooKeeper(Peer):
    name = store = "zookeeper"
    product = "ZooKeeper"

    @classmethod
    def missing(cls, options):
        jars = [os.path.join(JARS, jar) for jar in ("zookeeper.jar", "slf4j-simple.jar")]
        if not which("java") or not all(map(os.path.exists, jars)):
            return "there is no %s, or no java (packages libzookeeper-java and default-jre-headless)" % jars[0]
        # zkServer.sh sets the same limit for the heap.
        cls.java = [which("java"), "-Xmx1000m", "-cp", ":".join(jars)]
        cls.describe(*cls.java, "org.apache.zookeeper.version.VersionInfoMain")
        return None

    def start_node(self, i):
        directory = os.path.join(self.directory, "node%d" % i)
        os.mkdir(directory)
        with open(os.path.join(directory, "myid"), "w") as f:
            f.write(str(i))
        lines = [
            "dataDir=" + directory,
            "clientPortAddress=127.0.0.1",
            "clientPort=%d" % self.ports[i],
            "admin.enableServer=false",
            "tickTime=2000",
            "initLimit=10",
            "syncLimit=5",
            "maxClientCnxns=0",
        ]
        lines += [
            "server.%d=127.0.0.1:%d:%d" % (n, self.peer_ports[n], self.other_ports[n]) for n in range(self.n_nodes)
        ]
        with open(os.path.join(directory, "zoo.cfg"), "w") as f:
            f.write("\n".join(lines) + "\n")
        return self.spawn(self.java + ["org.apache.zookeeper.server.quorum.QuorumPeerMain", f.name], "node%d.log" % i)

    def find_leader(self):
        """Return the leader only if every node is part of the cluster."""
        modes = [re.findall(r"Mode: (\w+)", talk(port, b"srvr")) for port in self.ports]
        return modes.index(["leader"]) if all(modes) and ["leader"] in modes else None


class Consul(Peer):
    name = store = "consul"
    product = "Consul"

    @classmethod
    def missing(cls, options):
        cls.binary = which("consul")
        if not cls.binary:
            return "there is no consul, which Debian does not package"
        cls.describe(cls.binary, "version")
        return None

    def start_node(self, i):
        return self.spawn(
            [
                self.binary,
                "agent",
                "-server",
                "-bootstrap-expect",
                str(self.n_nodes),
                "-node",
                "node%d" % i,
                "-data-dir",
                "node%d" % i,
                "-bind",
                "127.0.0.1",
                "-client",
                "127.0.0.1",
                "-http-port",
                str(self.ports[i]),
                "-server-port",
                str(self.peer_ports[i]),
                "-serf-lan-port",
                str(self.other_ports[i]),
                "-serf-wan-port",
                "-1",
                "-dns-port",
                "-1",
                "-grpc-port",
                "-1",
                "-log-level",
                "warn",
                # Otherwise each server sends its version to its makers.
                "-hcl",
                "disable_update_check = true",
                "-hcl",
                "performance { raft_multiplier = 1 }",
            ]
            + ["-retry-join=127.0.0.1:%d" % port for port in self.other_ports],
            "node%d.log" % i,
        )

    def find_leader(self):
        r = ask(self.ports[0], "GET", "/v1/status/leader")
        port = r.body.decode().strip('"').rpartition(":")[2] if r else ""
        return self.peer_ports.index(int(port)) if port else None

    def is_ready(self):
        """Each server can ask the leader for a key, which does not exist."""
        return self.has_leader() and all(
            getattr(ask(port, "GET", "/v1/kv/none?consistent"), "status", 0) == 404 for port in self.ports
        )


class Nats(Peer):
    name = store = "nats"
    product = "NATS JetStream"

    CONFIG = """server_name: node%d
listen: "127.0.0.1:%d"
http: "127.0.0.1:%d"
jetstream { store_dir: "%s", sync_interval: always }
cluster { name: bench, listen: "127.0.0.1:%d", routes: [%s] }
"""

    @classmethod
    def missing(cls, options):
        # Debian's release cannot sync each write.
        directory = os.path.abspath(options.tools)
        why = golang.install(directory, NATS)
        if why:
            return why
        cls.binary = os.path.join(directory, "nats-server")
        cls.describe(cls.binary, "--version")
        return None

    def start_node(self, i):
        path = os.path.join(self.directory, "node%d.conf" % i)
        with open(path, "w") as f:
            f.write(
                self.CONFIG
                % (
                    i,
                    self.ports[i],
                    self.other_ports[i],
                    os.path.join(self.directory, "node%d" % i),
                    self.peer_ports[i],
                    ", ".join('"nats://127.0.0.1:%d"' % port for port in self.peer_ports),
                )
            )
        return self.spawn([self.binary, "--config", path], "node%d.log" % i)

    def find_leader(self):
        """Return the leader of the keys, or that of the cluster if there are no keys."""
        r = ask(self.other_ports[0], "GET", "/jsz?accounts=true&streams=true")
        if r is None or r.status != 200:
            return None
        answer = json.loads(r.body)
        groups = [answer.get("meta_cluster", {})] + [
            stream.get("cluster", {})
            for account in answer.get("account_details", [])
            for stream in account.get("stream_detail", [])
        ]
        name = groups[-1].get("leader")
        return int(name[len("node") :]) if name else None

    def is_ready(self):
        """The leader has contact with both other nodes."""
        if not self.has_leader():
            return False
        r = ask(self.other_ports[self.found], "GET", "/jsz")
        replicas = json.loads(r.body)["meta_cluster"].get("replicas", []) if r else []
        return len(replicas) == self.n_nodes - 1 and all(replica["current"] for replica in replicas)


PEERS = (ZooKeeper, Consul, Nats)
ALL = contenders.ALL + PEERS
