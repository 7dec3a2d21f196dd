"""Run real releases of etcd and their tools, so that tests can compare us with them.

We use Debian's release, and build the release in tests/foreign/etcd/go.mod with Go. If either
is not available, the test is skipped.
"""

import json
import os

from tests.lib.python import cached, golang
from tests.lib.python.commands import command
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import http


def run(program, *words, status=0):
    """Run a tool of etcd, or another program, and check its status. Returns what command() does."""
    return command(*words, program=program, status=status, env={"ETCDCTL_API": "3"}, end=120)


class Release:
    def __init__(self, name, server, client, tool):
        self.name = name
        self.server = server
        self.client = client
        self.tool = tool  # the tool that reads snapshots

    def save(self, port, path):
        run(self.client, "--endpoints=127.0.0.1:%d" % port, "snapshot", "save", path)

    def status(self, path):
        return json.loads(run(self.tool, "snapshot", "status", path, "-w", "json"))

    def restore(self, path, directory):
        """Create a server with the state of a snapshot. It is not started."""
        server = Server(self, directory)
        run(
            self.tool,
            "snapshot",
            "restore",
            path,
            "--name=n1",
            "--initial-cluster=n1=" + server.peer_url,
            "--initial-advertise-peer-urls=" + server.peer_url,
            "--data-dir=" + server.data,
        )
        return server


def newest():
    """Return the release of tests/foreign/etcd/go.mod. Call this from prepare(), because the
    first time takes minutes."""
    return Release("3.7", *(golang.program(f"go.etcd.io/etcd/{name}/v3") for name in ("server", "etcdctl", "etcdutl")))


def releases():
    cached.need("etcd", "etcdctl")
    return [Release("3.4", "etcd", "etcdctl", "etcdctl"), newest()]


class Server(Process):
    """A server of etcd with one member, for a with statement."""

    def __init__(self, release, directory):
        self.release = release
        self.port = free_port()
        self.peer_url = "http://127.0.0.1:%d" % free_port()
        self.data = os.path.join(directory, "etcd-%s-%d" % (release.name, self.port))
        super().__init__(self.data + ".log")

    def __enter__(self):
        url = "http://127.0.0.1:%d" % self.port
        self.spawn(
            [
                self.release.server,
                "--name=n1",
                "--data-dir=" + self.data,
                "--listen-client-urls=" + url,
                "--advertise-client-urls=" + url,
                "--listen-peer-urls=" + self.peer_url,
                "--initial-advertise-peer-urls=" + self.peer_url,
                "--initial-cluster=n1=" + self.peer_url,
            ]
        )
        self.wait(self.answers, "etcd " + self.release.name)
        return self

    def __exit__(self, *_):
        self.stop()

    def answers(self):
        try:  # /health needs no user
            return http(self.port, "GET", "/health").status == 200
        except OSError:
            return False


class Member(Process):
    """The only member of a cluster, started with etcd's flags. `command` starts etcd,
    or this program in place of etcd. If `certs` is set, a directory of
    scripts/certificates, clients need a certificate."""

    def __init__(self, command, directory, certs=None):
        self.command, self.port, self.certs = command, free_port(), certs
        self.data = os.path.join(directory, "member-%d" % self.port)
        super().__init__(self.data + ".log")

    def __enter__(self):
        url = "%s://127.0.0.1:%d" % ("https" if self.certs else "http", self.port)
        peer_url = "http://127.0.0.1:%d" % free_port()
        tls = (
            [
                "--client-cert-auth",
                "--cert-file=" + self.certs + "/node.pem",
                "--key-file=" + self.certs + "/node.key",
                "--trusted-ca-file=" + self.certs + "/ca.pem",
            ]
            if self.certs
            else []
        )
        self.spawn(
            [
                *self.command,
                "--name=n1",
                "--data-dir=" + self.data,
                "--listen-client-urls=" + url,
                "--advertise-client-urls=" + url,
                "--listen-peer-urls=" + peer_url,
                "--initial-cluster=n1=" + peer_url,
                "--initial-advertise-peer-urls=" + peer_url,
                *tls,
            ]
        )
        self.wait(lambda: self.said("ready to serve client requests"), "the start")
        return self

    def __exit__(self, *_):
        self.stop()
