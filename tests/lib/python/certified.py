"""A cluster whose certificates are renewed as docs/own-ca.md describes."""

import contextlib
import os
import re
import shutil
import ssl
import subprocess

from tests.lib.python import clock
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import NO_SYSTEM_CAS, ROOT
from tests.lib.python.tls import tls_context
from tests.lib.python.waiting import wait_for

DAY_S = 86400
NO_CHECK_TIME = 0x200000  # X509_V_FLAG_NO_CHECK_TIME, which Python has no name for
RELOADED = "reloaded the certificate of the peer port"


def give_host(c, node, number):
    """Move a node's peer URL to 127.0.0.1N. Returns the flags that it then needs, with a
    certificate for that host. The cluster must have `certs`."""
    host = "127.0.0.1%d" % number
    subprocess.run([os.path.join(ROOT, "scripts", "certificates"), c.certs, host], check=True, capture_output=True)
    files = os.path.join(c.certs, host)
    node.peer_host, node.peer_context = host, tls_context(files)
    return {
        "peer_cert": files + "/node.pem",
        "peer_key": files + "/node.key",
        "host": "127.0.0.1",
        "listen_peers": "%s,127.0.0.1" % host,
    }


class CertifiedCluster(SeatedCluster):
    """Three nodes that are not started yet. Each has its own copy of its TLS files, as if it
    ran on its own machine."""

    def __init__(self, flags=None, **options):
        super().__init__(3, flags, start=False, **options)
        self.certs = os.path.join(self.dir, "certs")

    def certificates(self, *words):
        subprocess.run(
            [os.path.join(ROOT, "scripts", "certificates"), self.certs, *words],
            env={**os.environ, **NO_SYSTEM_CAS, **self.clock_env()},
            check=True,
            capture_output=True,
        )

    @contextlib.contextmanager
    def days_ago(self, days):
        """Set the date back during a with statement, before any node runs."""
        self.clock_env()
        self.shared[clock.BACK_MS] += 1000 * DAY_S * days
        yield
        self.shared[clock.BACK_MS] -= 1000 * DAY_S * days

    def files_of(self, node):
        return os.path.join(self.dir, "tls-" + node.name)

    def env_of(self, node, env):
        files = {
            "CERT": "node.pem",
            "KEY": "node.key",
            "CLIENT_CA": "ca.pem",
            "PEER_CERT": "node.pem",
            "PEER_KEY": "node.key",
            "PEER_CA": "ca.pem",
        }
        return super().env_of(
            node,
            {**env, **{"RAFTEXAMPLE_" + flag: os.path.join(self.files_of(node), name) for flag, name in files.items()}},
        )

    def install(self, node):
        """Copy the files of a node to it, and wait until it has loaded them."""
        n_reloads = len(node.said(RELOADED)) if node.is_running() else 0
        # Switch a link, so that the files change together and cause a single reload.
        copy = "%s-%s" % (self.files_of(node), os.urandom(4).hex())
        shutil.copytree(os.path.join(self.certs, node.name), copy)
        os.symlink(copy, copy + ".link")
        os.replace(copy + ".link", self.files_of(node))
        if node.is_running():
            node.wait(lambda: len(node.said(RELOADED)) > n_reloads, "the reload")
        context = tls_context(copy)
        context.verify_flags |= NO_CHECK_TIME  # the test itself has the real clock
        self.tls = context

    def renew(self, nodes):
        for node in nodes:
            self.certificates(node.name)
            self.install(node)

    def replace_ca(self):
        self.certificates("--new-ca")
        for node in self.nodes:
            self.install(node)
        self.renew(self.nodes)
        self.wait_renewed()
        self.certificates("--drop-old-ca")
        for node in self.nodes:
            self.install(node)

    def end_of(self, node):
        """Return when the installed certificate of a node expires."""
        text = subprocess.check_output(
            ["openssl", "x509", "-noout", "-enddate", "-in", self.files_of(node) + "/node.pem"], text=True
        )
        return ssl.cert_time_to_seconds(text.strip().partition("=")[2])

    def wait_renewed(self):
        """Wait until each node reports the installed certificates of the others."""

        def reported(node):
            found = re.findall(r'kind="member",port="peer",source="(.*?)".* (\d+)', node.page("/metrics").body.decode())
            return {url: int(end) for url, end in found if url != node.url}

        for node in self.nodes:
            ends = {other.url: self.end_of(other) for other in self.others(node)}
            wait_for(lambda n=node, e=ends: reported(n) == e, "the new certificates")
        # A node renews one of its four streams per tick. Requests between the ticks keep the
        # clock from outrunning the handshakes on a busy machine.
        for _ in range(16):
            self.pass_time(self.flags["tick_ms"] / 1000)
            self.wait_leader()

    @contextlib.contextmanager
    def undisturbed(self):
        """Check that no link between members breaks during a with statement."""

        def breaks():
            return [
                line
                for node in self.nodes
                for line in node.log().splitlines()
                if re.search("stream (ended|broken|cannot)|rejected connection|: certificate:", line)
            ]

        before, term = breaks(), self.wait_leader().status()["term"]
        yield
        assert breaks() == before, [line for line in breaks() if line not in before]
        assert self.wait_leader().status()["term"] == term
