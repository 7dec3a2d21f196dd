"""A cluster of three members whose program is either ours or etcd, so that one benchmark can measure both.

The members get etcd's flags, and keep their default timeouts. We ask them only what etcd can answer.
A program counts as etcd if its file has that name."""

import json
import os

from tests.lib.python.cluster import Cluster, Node
from tests.lib.python.raw_http import Closed, Conn, request_bytes


def etcd_flags(i, peer_urls, client_url, data_dir):
    """Return the flags for the member with the index i in a new cluster."""
    return [
        f"--name=n{i}",
        f"--data-dir={data_dir}",
        f"--listen-client-urls={client_url}",
        f"--advertise-client-urls={client_url}",
        f"--listen-peer-urls={peer_urls[i]}",
        f"--initial-advertise-peer-urls={peer_urls[i]}",
        "--initial-cluster=" + ",".join(f"n{k}={url}" for k, url in enumerate(peer_urls)),
    ]


class EtcdNode(Node):
    @property
    def is_etcd(self):
        return os.path.basename(self.binary) == "etcd"

    @property
    def client_url(self):
        return f"http://{self.peer_host}:{self.port}"

    @property
    def data_dir(self):
        return os.path.join(self.cluster.data, str(self.id))

    def command(self):
        program = [self.binary] if self.is_etcd else [self.binary, "etcd"]
        peer_urls = [node.url for node in self.cluster.nodes]
        return [*program, *etcd_flags(self.id - 1, peer_urls, self.client_url, self.data_dir), *self.cluster.words]

    def ask(self, path, body=None, timeout=2):
        """Return the body of the response, or "" if there is none."""
        headers = {"Host": f"{self.peer_host}:{self.port}"}
        try:
            with Conn(self.port, timeout, self.peer_host) as conn:
                conn.send(request_bytes("POST" if body else "GET", path, body, headers))
                return conn.response().body.decode()
        except OSError, Closed:
            return ""

    def status(self):
        return json.loads(self.ask("/v3/maintenance/status", b"{}") or "{}")

    def is_leader(self):
        status = self.status()
        return "leader" in status and status["leader"] == status["header"]["member_id"]

    def is_ready(self):
        return "true" in self.ask("/health")


class EtcdCluster(Cluster):
    """The members do not run before start(). `words` are further flags for them."""

    node_class = EtcdNode

    def __init__(self, program, words=()):
        super().__init__(3, start=False)
        self.words = words
        self.nodes = [self.node_class(self, node.id, node.peer_port, node.port) for node in self.nodes]
        for node in self.nodes:
            node.binary = program

    def __exit__(self, *error):
        """Nobody needs the data, and a clean stop can take long."""
        for node in self.running():
            node.kill()
        super().__exit__(*error)

    def complaints(self, node):
        """Cluster looks for the word of our macro UNREACHABLE, but a host or a network can also be that."""
        return [] if node.is_etcd else [line for line in super().complaints(node) if "is unreachable" not in line]

    def start(self):
        for node in self.nodes:
            node.start(wait=False)
        self.wait_ready()

    def leader(self):
        return next((node for node in self.running() if node.is_leader()), None)
