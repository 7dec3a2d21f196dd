"""Run the static programs in a root with another release of glibc, whose configuration
names modules. Each module ends the process that loads it."""

import pathlib
import shutil
import subprocess
import sys
import tempfile
import unittest

from tests.lib.python import cached, machines
from tests.lib.python.processes import Process
from tests.releases.dist.files import NATIVE, PROCESSORS, unpacked

PROGRAM = str(unpacked(NATIVE) / "bin/raftexample")
LOADED = 77
MODULE = "void _exit(int); __attribute__((constructor)) static void loaded(void) { _exit(%d); }" % LOADED

# The services for hosts in nsswitch.conf.
RHEL = "files dns myhostname"
DESKTOP = "files mdns4_minimal [NOTFOUND=return] dns"
ONLY_MODULES = "myhostname resolve"

PROVIDER = """\
providers = providers
[providers]
other = other
default = built_in
[other]
module = /lib64/module.so
activate = 1
[built_in]
activate = 1
"""
ENGINE = """\
engines = engines
[engines]
other = other
[other]
dynamic_path = /lib64/module.so
"""
ONLY_FIPS = """\
providers = providers
[providers]
fips = fips
[fips]
module = /lib64/module.so
activate = 1
"""
ONLY_CHACHA = """\
ssl_conf = ssl
[ssl]
system_default = policy
[policy]
Ciphersuites = TLS_CHACHA20_POLY1305_SHA256
"""

# A DNS server for which every name has the address 127.0.0.1 [RFC 1035 4.1].
DNS_SERVER = """
import socket, struct
server = socket.socket(type=socket.SOCK_DGRAM)
server.bind(("127.0.0.1", 53))
while True:
    query, client = server.recvfrom(512)
    is_ipv4 = query[-4:-2] == bytes([0, 1])
    header = query[:2] + struct.pack(">5H", 0x8180, 1, is_ipv4, 0, 0)
    answer = struct.pack(">3HIH4B", 0xC00C, 1, 1, 0, 4, 127, 0, 0, 1) if is_ipv4 else b""
    server.sendto(header + query[12:] + answer, client)
"""


def sysroot():
    """Return a directory with the glibc of RHEL 9."""
    processor = PROCESSORS[NATIVE]
    package = f"sysroot_linux-{processor.removeprefix('x86_')}=2.34"
    return pathlib.Path(cached.conda(package), processor + "-conda-linux-gnu/sysroot")


def prepare():
    sysroot()


@unittest.skipIf(machines.missing(), machines.missing())
class OtherLinux(unittest.TestCase):
    def setUp(self):
        self.root = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.root)
        self.network = machines.Namespace()
        self.addCleanup(self.network.close)

        libraries = self.root / "lib64"
        shutil.copytree(sysroot() / "lib64", libraries, symlinks=True, ignore=shutil.ignore_patterns("*.a"))
        (self.root / "lib").symlink_to("lib64")
        subprocess.run(
            ["cc", "-x", "c", "-shared", "-fPIC", "-o", libraries / "module.so", "-"],
            input=MODULE,
            text=True,
            check=True,
        )
        for name in ("myhostname", "mdns4_minimal", "resolve", "sss"):
            (libraries / ("libnss_%s.so.2" % name)).symlink_to("module.so")
        for program in (PROGRAM, PROGRAM + "-dump", sysroot() / "usr/bin/getent"):
            shutil.copy(program, self.root)

        (self.root / "etc").mkdir()
        (self.root / "etc/hosts").write_text("127.0.0.1 in-file.test\n")
        (self.root / "etc/resolv.conf").write_text("nameserver 127.0.0.1\n")
        self.set_services("files")
        self.variables = []

    def set_services(self, for_hosts):
        (self.root / "etc/nsswitch.conf").write_text("hosts: %s\npasswd: sss\ngroup: sss\nservices: sss\n" % for_hosts)

    def inside(self, *words):
        return ["env", "-i", *self.variables, shutil.which("chroot"), str(self.root), *words]

    def command(self, *words):
        return self.network.run(*self.inside(*words))

    def start(self, name, *words):
        process = Process(str(self.root / (name + ".log")))
        self.addCleanup(lambda: process.is_running() and process.stop())
        process.spawn(self.network.command("timeout", "--foreground", "-k", "10", "120", *words))
        return process

    def start_node(self, *flags):
        return self.start(
            "node", *self.inside("/raftexample", "--data-dir", "/data", "--port", "9121", "--if-empty", "found", *flags)
        )

    def await_health(self, node, scheme):
        """Wait until the node is healthy, and return curl's description of the request."""
        curl = ["curl", "-fkv", "--noproxy", "*", "-m", "20", scheme + "://127.0.0.1:9121/health"]
        node.wait(lambda: self.network.run(*curl, check=False), "the node to be healthy")
        return self.network.run(*curl)

    def test_a_program_of_the_root_loads_the_modules(self):
        self.set_services(RHEL)
        getent = self.network.command(*self.inside("/getent", "hosts", "in-dns.test"))
        self.assertEqual(subprocess.run(getent, timeout=60).returncode, LOADED)

    def test_job_does_not_get_our_setting_for_openssl(self):
        self.await_health(self.start_node(), "http")
        seen = self.network.run("env", "-i", PROGRAM, "lock", "http://127.0.0.1:9121", "/l", "--", shutil.which("env"))
        self.assertRegex(seen.strip(), r"\ARAFTEXAMPLE_FENCE=[0-9]+\Z")

    def check_names(self, services):
        """Start a node during an outage of DNS. Then end the outage, and use the node."""
        self.set_services(services)
        node = self.start_node("--name", "a", "--members", "a=http://in-dns.test:9021", "--insecure")
        node.wait(lambda: "temporary failure" in (self.root / "node.log").read_text(), "a failed lookup")
        self.start("dns", sys.executable, "-c", DNS_SERVER)
        self.await_health(node, "http")
        self.command("/raftexample", "put", "http://in-dns.test:9121", "/my-key", "hello")
        self.assertEqual(self.command("/raftexample", "get", "http://in-file.test:9121", "/my-key").strip(), "hello")
        self.assertEqual(node.stop(), 0)
        self.assertIn("my-key", self.command("/raftexample-dump", "/data"))

    def test_name_services_of_rhel(self):
        self.check_names(RHEL)

    def test_name_services_of_a_desktop(self):
        self.check_names(DESKTOP)

    def test_all_name_services_are_modules(self):
        self.check_names(ONLY_MODULES)

    def check_tls(self, configuration, is_named=True):
        file = self.root / "usr/lib/ssl/openssl.cnf"  # the default of Debian's OpenSSL
        file.parent.mkdir(parents=True)
        file.write_text("openssl_conf = main\n[main]\n" + configuration)
        if is_named:
            self.variables.append("OPENSSL_CONF=/usr/lib/ssl/openssl.cnf")
        node = self.start_node("--auto-tls")
        request = self.await_health(node, "https")
        self.assertEqual(node.stop(), 0)
        return request

    def test_provider_of_openssl(self):
        self.check_tls(PROVIDER)

    def test_engine_of_openssl(self):
        self.check_tls(ENGINE)

    def test_host_takes_all_algorithms_from_a_module(self):
        self.check_tls(ONLY_FIPS, is_named=False)

    def test_other_settings_of_openssl_apply(self):
        self.assertIn("TLS_CHACHA20_POLY1305_SHA256", self.check_tls(ONLY_CHACHA))
