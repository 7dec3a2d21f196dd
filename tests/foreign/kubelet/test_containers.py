"""Type the commands of the section about containers in docs/install.md, while a client writes.

podman executes `docker`, and podman-compose `docker compose`. `docker build`, and the build
in `docker compose up --build`, load the image of make dist instead (bin/docker).
"""

import datetime
import re
import unittest
import zoneinfo

from tests.foreign.kubelet import images
from tests.foreign.kubelet.box import Box
from tests.foreign.kubelet.manual import Manual
from tests.foreign.kubelet.writer import Endpoint, Writer
from tests.lib.python.waiting import wait_for
from tests.process import printed

SECTION = printed.section("docs/install.md", "Containers")
COMPOSE_PORTS = (12380, 22380, 32380)


def in_text(beginning):
    """Return the command of the section's text that begins with these words."""
    return re.search(f"`({re.escape(beginning)}[^`]*)`", SECTION)[1]


def published(port):
    return Endpoint(("127.0.0.1", port), "127.0.0.1")


class Containers(unittest.TestCase):
    def setUp(self):
        self.box = self.enterContext(Box())
        images.set_up_podman(self.box)
        self.terminal = self.box.terminal(self)

    def start(self, command):
        """Start a command that does not return, as in a second terminal."""
        return self.box.start("bash", "-c", command)

    def write_to(self, port):
        return self.enterContext(Writer(published(port)))

    def check(self, writer, ports, after):
        writer.wait_more()
        writer.check(map(published, ports))
        print(f"    {after:48} {len(writer.acked):6} confirmed writes, none lost", flush=True)

    def test_every_block(self):
        manual = Manual(self.terminal, "## Containers\n" + SECTION)
        build, run = manual.take("Containers")
        self.terminal.type(build)
        node = self.start(run)
        writer = self.write_to(9121)
        self.check(writer, [9121], "docker run")

        container = self.terminal.type("docker ps --quiet").strip()
        self.terminal.type("docker healthcheck run " + container)
        self.assertIn("leader", self.terminal.type(in_text("docker exec CONTAINER").replace("CONTAINER", container)))
        self.check_time_zone("docker exec", container, "UTC")
        self.check_time_zone(in_text("docker exec -e"), container, "Asia/Tokyo")

        self.terminal.type(f"docker stop {container} && docker rm {container}")
        self.assertEqual(node.wait_exit(), 0)
        self.start(run)
        self.check(writer, [9121], "a new container with the same volume")
        manual.check_all_typed()

    def check_time_zone(self, docker_exec, container, zone):
        """Check that the time of a new write is printed in `zone`."""

        def now():
            return f"{datetime.datetime.now(zoneinfo.ZoneInfo(zone)):%Y-%m-%d %H:%M:%S}"

        before = now()
        self.terminal.type(f"{docker_exec} {container} raftexample put /{zone} value")
        output = self.terminal.type(f"{docker_exec} {container} raftexample changes 127.0.0.1:9121 /{zone}")
        printed_time = re.search(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", output)[0]
        self.assertTrue(before <= printed_time <= now(), output)

    def test_compose(self):
        compose = self.start(in_text("docker compose"))
        writer = self.write_to(COMPOSE_PORTS[0])
        self.check(writer, COMPOSE_PORTS, "docker compose up")

        self.terminal.type("docker compose down")
        compose.wait_exit()
        self.terminal.type("docker volume rm home_node3")
        self.start(in_text("docker compose"))
        self.check(writer, COMPOSE_PORTS, "new containers, and a lost volume")
        wait_for(self.has_three_voters, "the third node to vote again")

    def has_three_voters(self):
        members = self.terminal.type("docker exec home_node1_1 raftexample member list")
        return len(re.findall(r" (voter|leader) ", members)) == 3
