"""A node with --members finds its own address, and listens where the others reach it. Each
node runs in a network namespace, with a host name and an /etc/hosts of its own."""

import contextlib
import os
import subprocess
import tempfile
import unittest

from tests.lib.python import machines
from tests.lib.python.namespaces import with_hosts
from tests.lib.python.settings import BINARY

MISSING = machines.missing(("unshare", "nsenter", "ip", "ss", "curl", "hostname"))
PEERS, CLIENTS = 2380, 2379
ON_ALL = "listening on all addresses"


@contextlib.contextmanager
def network_of(n):
    with tempfile.TemporaryDirectory() as d, machines.Machines(n, d) as net:
        yield net


def start(m, listed, *flags, hosts=""):
    """Start a node on a machine with the name db<id>. `listed` has the members' hosts."""
    path = os.path.join(m.dir, "hosts%d" % m.id)
    with open(path, "w", encoding="ascii") as f:
        f.write("127.0.0.1 localhost\n%s\n" % hosts)
    with_name = ["unshare", "--uts", "sh", "-c", 'hostname "$0" && exec "$@"', "db%d" % m.id]
    members = ",".join("http://%s:%d" % (host, PEERS) for host in listed)
    m.spawn(
        m.command(
            *with_name,
            *with_hosts(path),
            BINARY,
            "--members",
            members,
            "--insecure",
            "--port",
            str(CLIENTS),
            "--data-dir",
            "%s/data%d" % (m.dir, m.id),
            "--if-empty",
            "found",
            *flags,
        )
    )


def responds(client, host, port, path="/livez"):
    url = "http://%s:%d%s" % (host, port, path)
    return client.run("curl", "-sfm2", "--noproxy", "*", url, check=False) is not None


def wait_reachable(m, host, path="/livez"):
    m.wait(lambda: responds(m.network, host, CLIENTS, path), "a response from " + host)


@unittest.skipIf(MISSING, MISSING)
class OwnAddress(unittest.TestCase):
    def test_own_names_are_loopback_addresses(self):
        with network_of(3) as net:
            for m, own in zip(net.all, ("127.0.1.1", "127.0.0.1", "::1"), strict=True):
                lines = ["%s db%d" % (own if x is m else x.address, x.id) for x in net.all]
                start(m, ["db1", "db2", "db3"], hosts="\n".join(lines))
            for m in net.all:
                wait_reachable(m, m.address, "/readyz")
                self.assertIn(ON_ALL, m.log())

    def test_ports_that_stay_on_loopback(self):
        hosts = "127.0.1.1 db1 db1.localhost\n127.0.0.11 alias"
        for host, flags, reachable in (
            ("localhost", [], []),
            ("db1.localhost", [], []),
            ("127.0.1.1", [], []),
            ("alias", [], []),
            ("db1", ["--listen-peers", "db1"], []),
            ("db1", ["--host", "db1"], [PEERS]),
        ):
            with self.subTest((host, flags)), network_of(1) as net:
                m = net[1]
                start(m, [host], *flags, hosts=hosts)
                m.wait(lambda m=m: m.run("ss", "-Hltn", "sport = :%d" % CLIENTS), "the ports")
                found = [p for p in (PEERS, CLIENTS) if responds(m.network, m.address, p)]
                self.assertEqual(found, reachable)

    def test_every_address_can_be_bound(self):
        with network_of(1) as net:
            m = net[1]
            m.run("sh", "-c", "echo 1 >/proc/sys/net/ipv4/ip_nonlocal_bind")
            start(m, ["10.77.0.8", m.address, "10.77.0.9"])
            wait_reachable(m, m.address)

    def test_address_comes_late(self):
        late = "10.77.0.9"
        for host in (late, "db1"):
            with self.subTest(host), network_of(1) as net:
                m = net[1]
                start(m, ["10.77.0.8", host], hosts=late + " db1")
                self.assertRegex(m.wait_said("waiting: ")[0], "new address.* into --members")
                m.run("ip", "addr", "add", late + "/24", "dev", "eth0")
                wait_reachable(m, late)

    def test_health_does_not_wait_for_the_address(self):
        with network_of(1) as net:
            m = net[1]
            env = dict(
                os.environ, RAFTEXAMPLE_DATA_DIR=m.dir, RAFTEXAMPLE_MEMBERS="http://10.77.0.8:1,http://10.77.0.9:1"
            )
            done = subprocess.run(
                m.command(BINARY, "health"), env=env, capture_output=True, text=True, timeout=60, check=False
            )
            self.assertEqual(done.returncode, 2)
            self.assertIn("no member is", done.stderr)
