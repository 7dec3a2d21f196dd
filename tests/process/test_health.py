"""raftexample health: exit status and output, also in containers that contain only this
program."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, run
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.secret import Secret
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for
from tests.process import printed


class Health(unittest.TestCase):
    def test_with_and_without_leader(self):
        with TimedCluster(3) as c:
            url = client_url(c[1])
            port = ("--port", c[1].port)
            for args in ([url], port, [url, "--alive"], [*port, "--alive"]):
                self.assertIn(url + " is ", command("health", *args))
            c[2].kill()
            c[3].kill()
            c.hurry_until(lambda: c[1].page("/health").status == 503, "the loss of the majority")
            for args in ([url], port):
                said = command("health", *args, status=1)
                self.assertRegex(said, r"^raftexample health: %s: .*leader.*\n$" % url)
            self.assertIn("is alive", command("health", "--alive", *port))
            self.assertIn("is alive", command("health", "--alive", env={"RAFTEXAMPLE_PORT": str(c[1].port)}))
            c[1].kill()
            self.assertIn("refused", command("health", "--alive", url, status=1))
        for args in (["--prt", "1"], [url, url], [url, "--cert", "x"], ["--port", "x"]):
            self.assertIn("--help", command("health", *args, status=2))

    def test_ports(self):
        """The command takes the flags of the member, and finds a port, also if the
        client port requires a certificate."""
        with Cluster(1, start=False, certs="certs") as c:
            node = c[1]
            path = os.path.join(c.dir, "socket")
            ca = c.flags["peer_ca"]
            metrics = "127.0.0.1:%d" % free_port()
            for flags, says in (
                ({}, "https://127.0.0.1"),
                ({"client_ca": ca, "host": "0.0.0.0"}, "https://127.0.0.1"),
                ({"client_ca": ca, "listen_metrics": metrics}, "http://" + metrics),
                ({"host": "unix://" + path}, "unix://" + path),
            ):
                with self.subTest(flags):
                    node.start(wait=False, **flags)
                    args = node.command(**flags)[1:]
                    said = wait_for(lambda a=args: run("health", *a).stdout, "a healthy member")
                    self.assertIn(says, said)
                    self.assertEqual(node.stop(), 0)

    def test_member_that_refuses_its_own_certificate(self):
        """The member refuses its own certificate, because it accepts only names of
        clients. A container must not be restarted for this reason."""
        with Cluster(1, start=False, certs="certs") as c:
            flags = {"client_ca": c.flags["peer_ca"], "client_names": "alice"}
            c[1].start(wait=False, **flags)
            args = c[1].command(**flags)[1:]
            wait_for(lambda: run("health", "--alive", *args).returncode == 0, "a member that is alive")
            self.assertIn("--listen-metrics", command("health", *args, status=1))

    def test_member_that_requires_a_certificate_is_alive(self):
        with Cluster(1, start=False, certs="certs") as c:
            ca = c.flags["peer_ca"]
            c[1].start(wait=False, client_ca=ca)
            args = ["https://127.0.0.1:%d" % c[1].port, "--cacert", ca]
            wait_for(
                lambda: "requires a certificate" in command("health", *args, status=1),
                "the refusal of a client without a certificate",
            )
            self.assertIn("is alive", command("health", "--alive", *args))

    def test_in_place_of_etcd(self):
        with Cluster(1) as c:
            url = client_url(c[1])
            self.assertIn(url, command("etcd", "health", "--listen-client-urls", url))
            self.assertIn(url, command("etcd", "health", "--alive", env={"ETCD_LISTEN_CLIENT_URLS": url}))


@unittest.skipUnless(
    os.geteuid() == 0 and shutil.which("unshare") and shutil.which("nsenter") and shutil.which("ip"),
    "only root makes containers, with util-linux and ip",
)
class Container(unittest.TestCase):
    """Process 1 has its own network and its own /proc."""

    def check(self, *args, variables=()):
        folder = tempfile.mkdtemp(prefix="raftexample-test-")
        self.addCleanup(shutil.rmtree, folder)
        box = Process(os.path.join(folder, "log"))
        box.spawn(
            [
                "unshare",
                "--net",
                "--pid",
                "--fork",
                "--kill-child",
                "--mount-proc",
                "sh",
                "-c",
                'ip link set lo up && exec "$@"',
                "sh",
                *args,
            ],
            folder,
            None,
        )
        try:
            children = "/proc/%d/task/%d/children" % (box.proc.pid, box.proc.pid)

            def first():
                with open(children, encoding="ascii") as f:
                    return f.read().split()

            inside = [
                "nsenter",
                "--target",
                wait_for(first, "process 1")[0],
                "--net",
                "--pid",
                "--mount",
                "env",
                *variables,
                BINARY,
                "health",
            ]

            def health():
                return subprocess.run(inside, capture_output=True, text=True, timeout=60, check=False)

            wait_for(lambda: health().returncode == 0, "a healthy container")
            return health().stdout
        finally:
            box.kill()

    def test_flags_of_the_member(self):
        self.assertIn("http://127.0.0.1:9121 ", self.check(BINARY))
        self.assertIn("http://127.0.0.1:7777 ", self.check(BINARY, "--port", "7777"))
        self.assertIn(
            "http://127.0.0.1:7777 ",
            self.check(
                BINARY,
                "etcd",
                "--listen-client-urls",
                "http://127.0.0.1:7777",
                "--advertise-client-urls",
                "http://127.0.0.1:7777",
            ),
        )

    def test_url_of_the_image_yields_to_the_flags_of_the_member(self):
        url = re.search(r"RAFTEXAMPLE_URL=\S+", printed.page("Dockerfile"))[0]
        secret = Secret(self.enterContext(tempfile.TemporaryDirectory()) + "/secret")
        self.assertIn(
            "https://127.0.0.1:7777 ",
            self.check(BINARY, "--host", "0.0.0.0", "--port", "7777", "--secret", secret.path, variables=[url]),
        )

    def test_member_of_a_shell(self):
        """Process 1 is a shell that starts the member and waits for it."""
        for script in (
            "%s --port 7777; exit 1",
            "cd /; (%s --port 7777; exit 1); exit 1",
            "export RAFTEXAMPLE_PORT=7777; %s; exit 1",
            "%s etcd --listen-client-urls http://127.0.0.1:7777 --advertise-client-urls http://127.0.0.1:7777; exit 1",
        ):
            with self.subTest(script):
                self.assertIn("http://127.0.0.1:7777 ", self.check("sh", "-c", script % os.path.abspath(BINARY)))
