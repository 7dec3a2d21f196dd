"""Register services and feed a real nginx, with the lines of docs/services.md and in real time.

The services are ports of a second nginx. A service has failed while the file down-PORT exists."""

import os
import pathlib
import shutil
import time
import unittest

from tests.lib.python import rolling
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import http
from tests.lib.python.services_page import ServicesPage, blocks
from tests.lib.python.waiting import wait_for

N_SERVICES = int(os.environ.get("SERVICES", "100"))
TTL_S = 15

NGINX = """daemon off; pid {name}.pid; error_log stderr notice;
events {{}}
http {{
    access_log off;
    {body}
}}
"""


def reached(port):
    """Return the port of the service that answers through the load balancer, or else the status."""
    r = http(port, "GET", "/")
    return int(r.body) if r.status == 200 else r.status


def private_kib(process):
    """Return the memory of a process that it shares with no other."""
    lines = pathlib.Path("/proc/%d/smaps_rollup" % process.proc.pid).read_text(encoding="utf-8").splitlines()
    return sum(int(line.split()[1]) for line in lines if line.startswith("Private_"))


@unittest.skipUnless(shutil.which("nginx") and shutil.which("curl"), "needs nginx and curl")
class Services(ServicesPage):
    def setUp(self):
        super().setUp()
        os.chmod(self.c.dir, 0o755)  # nginx's workers look for the files down-PORT
        for heading in ("Register a service", "Feed nginx"):
            self.add_user(blocks(heading)[0])

    def start_nginx(self, name, body):
        path = self.save(name + ".conf", NGINX.format(name=name, body=body))
        nginx = self.spawn(shutil.which("nginx"), "-p", self.c.dir, "-e", "stderr", "-c", path)
        nginx.wait_said("start worker process ")
        return nginx

    def start_services(self, n):
        ports = [free_port() for _ in range(n)]
        self.start_nginx(
            "services",
            "server { %s if (-f %s/down-$server_port) { return 500; } return 200 $server_port; }"
            % ("".join("listen 127.0.0.1:%d;" % port for port in ports), self.c.dir),
        )
        return ports

    def register(self, number, port):
        return self.start(blocks("Register a service")[1], {"%H": str(number), "10.0.0.11:8080": "127.0.0.1:%d" % port})

    def start_balancer(self):
        """nginx starts with our file before there is a list, as after a reboot."""
        _, conf, script, watch, _, _ = blocks("Feed nginx")
        self.port = free_port()
        self.save("web.conf", conf, {"8000": "127.0.0.1:%d" % self.port})
        self.nginx = self.start_nginx("balancer", "include web.conf;")
        self.assertEqual(reached(self.port), 502)
        os.chmod(
            self.save(
                "nginx",
                '#!/bin/sh\nexec %s -p %s -e stderr -c balancer.conf "$@"\n' % (shutil.which("nginx"), self.c.dir),
            ),
            0o755,
        )
        os.chmod(self.save("update-web", script), 0o755)
        self.watch = self.start(watch)

    def n_reloads(self):
        return len(self.nginx.said("(SIGHUP) received"))

    def wait_reloads(self, n):
        """Wait until nginx has reloaded n times, and only its newest worker is left."""
        wait_for(lambda: len(self.nginx.said("exited with code 0")) >= n, "%d reloads" % n)
        self.assertEqual(self.n_reloads(), n)

    def served(self):
        return {reached(self.port) for _ in range(2 * N_SERVICES)}

    def revision(self):
        return int(self.c.wait_leader().call("kv/range", key=b"/")["header"]["revision"])

    def test_many_services_through_a_rolling_restart(self):
        ports = self.start_services(N_SERVICES)
        commands = []
        for number, port in enumerate(ports):
            commands.append(self.register(number, port))
            commands[-1].wait_said("is registered")
        self.start_balancer()
        self.wait_reloads(1)
        self.assertEqual(self.served(), set(ports))

        revision, cpu_s = self.revision(), sum(command.cpu_s() for command in commands)
        time.sleep(2 * TTL_S)
        print(
            "    an idle register: %.1f ms of processor time a second without its check, %d KiB resident, %d KiB private"
            % (
                1000 * (sum(command.cpu_s() for command in commands) - cpu_s) / N_SERVICES / (2 * TTL_S),
                commands[0].rss() / 1024,
                private_kib(commands[0]),
            )
        )
        self.assertEqual((self.revision(), self.n_reloads()), (revision, 1))
        self.assertEqual({len(command.log().splitlines()) for command in commands}, {1})

        # One service fails with each restart of a member.
        for n_failed, node in enumerate(self.c.nodes, 1):
            wait_for(lambda node=node: rolling.is_safe(self.c, node), "a safe restart")
            began = time.monotonic()
            self.save("down-%d" % ports[n_failed - 1], "")
            self.assertEqual(node.stop(), 0)
            node.start(wait=False)
            self.wait_reloads(1 + n_failed)
            took_s = time.monotonic() - began
            print("    nginx has dropped a failed service after %.1f s" % took_s)
            self.assertLess(took_s, TTL_S)
            self.assertEqual(self.served(), set(ports[n_failed:]))

        os.remove(self.path("down-%d" % ports[0]))
        self.wait_reloads(5)
        time.sleep(TTL_S + 3)  # a lease that has missed its renewals would end now
        self.assertEqual((self.revision(), self.n_reloads()), (revision + 4, 5))
        self.assertEqual(self.served(), {ports[0], *ports[3:]})

    def test_no_service_and_wrong_values(self):
        (port,) = self.start_services(1)
        self.start_balancer()
        self.wait_reloads(1)
        self.assertEqual(reached(self.port), 502)

        wrong = [
            "",
            "web:80",
            "127.0.0.1",
            "127.0.0.1:0",
            "127.0.0.1:65536",
            "127.0.0.256:80",
            b"\xff",
            "127.0.0.1:80 backup",
            "127.0.0.1:80;\nserver 127.0.0.1:81",
            '127.0.0.1:80"; }',
            "\n127.0.0.1:80",
        ]
        for n, value in enumerate(wrong, 2):
            self.assertEqual(self.c.nodes[0].put("/services/web/wrong", value).status, 204)
            self.wait_reloads(n)
            self.assertEqual(len(self.watch.said("left out")), n - 1, value)
            self.assertEqual(reached(self.port), 502)

        command = self.register(1, port)
        wait_for(lambda: reached(self.port) == port, "the service")
        command.stop()
        wait_for(lambda: reached(self.port) == 502, "the end of the service")

    def test_members_that_hang_cause_no_change(self):
        self.register(1, *self.start_services(1)).wait_said("is registered")
        revision = self.revision()
        for node in self.c.nodes:
            node.pause()
            time.sleep(TTL_S + 3)
            node.resume()
            wait_for(lambda node=node: rolling.is_safe(self.c, node), "the member's return")
        self.assertEqual(self.revision(), revision)

    def test_crashes_and_an_outage(self):
        ports = self.start_services(2)
        command = self.register(1, ports[0])
        command.wait_said("is registered")
        self.start_balancer()
        self.wait_reloads(1)

        command.kill()
        command = self.register(1, ports[0])
        command.wait_said("in place of an earlier registration")
        revision = self.revision()
        for node in self.c.nodes:
            node.kill()
        time.sleep(2 * TTL_S)
        self.assertEqual(reached(self.port), ports[0])
        for node in self.c.nodes:
            node.start(wait=False)
        command.wait_said("is still registered")
        rival = self.register(1, ports[1])
        rival.wait_said("is kept by somebody else")
        time.sleep(TTL_S + 3)
        self.assertEqual((self.revision(), self.n_reloads()), (revision, 1))

        # The other value replaces that of a dead owner in one change.
        command.kill()
        self.wait_reloads(2)
        self.assertEqual((self.revision(), reached(self.port)), (revision + 1, ports[1]))

        began = time.monotonic()
        rival.kill()
        self.wait_reloads(3)
        self.assertLess(time.monotonic() - began, TTL_S + 2)
        self.assertEqual(reached(self.port), 502)
