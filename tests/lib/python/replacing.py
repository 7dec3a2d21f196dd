"""Run a cluster whose secret gets replaced. Each node has a file of its own, as on real machines."""

import functools
import os
import ssl

from tests.lib.python.raw_http import Conn
from tests.lib.python.secret import Secret, SecretCluster, SecretSeat
from tests.lib.python.waiting import wait_for


@functools.cache
def careless_context(certificate, _version):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    if certificate is not None:
        context.load_cert_chain(certificate)
    return context


def careless_connection(node, certificate=None):
    """Connect to the client port without checking the node. So only the node decides whether it works."""
    return Conn(node.port, tls=careless_context(certificate, certificate and os.stat(certificate).st_mtime_ns))


class ReplacingSeat(SecretSeat):
    def command(self, **flags):
        path = os.path.join(self.cluster.dir, self.name + ".secret")
        if not os.path.exists(path):
            self.cluster.write(self.name, [self.cluster.secret])
        return super().command(**{"secret": path, **flags})


class ReplacingCluster(SecretCluster):
    """`secret` is the one that signs. The requests of the harness follow it."""

    n_secrets = 0

    def add_seat(self):
        self.nodes.append(ReplacingSeat(self, len(self.nodes) + 1))
        return self.nodes[-1]

    def start(self):
        super().start()
        self.wait_whole()
        wait_for(lambda: any(node.said("the cluster trusts only") for node in self.listed), "the record")
        self.wait_caught_up()

    def wait_whole(self):
        """Wait until all listed nodes vote, and the cluster has enabled users."""

        def is_whole():
            members = self.listed[0].call("cluster/member/list")["members"]
            return len(members) == len(self.listed) and not any(m.get("isLearner") for m in members)

        self.wait_ready()
        self.hurry_until(is_whole, "all nodes to vote")
        wait_for(lambda: self.listed[0].call("auth/status").get("enabled"), "users to be enabled")
        self.wait_caught_up()

    def new_secret(self):
        self.n_secrets += 1
        return Secret(os.path.join(self.dir, f"secret{self.n_secrets}"))

    def write(self, name, secrets):
        """Write the file NAME.secret with these lines, and return its path."""
        path = os.path.join(self.dir, name + ".secret")
        with open(os.open(path + ".new", os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
            f.writelines(secret.line for secret in secrets)
        os.rename(path + ".new", path)
        return path

    def install(self, *secrets, at=None):
        """Give these lines to the nodes `at`, or to all, and wait until they use them."""
        nodes = at or self.listed
        before = [len(node.said("reloaded the secret")) for node in nodes]
        for node in nodes:
            self.write(node.name, secrets)
        # Each of the two ports logs a line.
        self.hurry_until(
            lambda: [len(node.said("reloaded the secret")) - 2 for node in nodes] == before, "the nodes to reload"
        )
        if secrets[0] is not self.secret:
            self.secret = secrets[0]
            self.tls = self.secret.context(self.secret.issue("root"))
            self.node_tls = self.secret.context(self.secret.issue("node"))
