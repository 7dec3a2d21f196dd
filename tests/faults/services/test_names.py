"""Find a service through a real CoreDNS, with the lines of docs/services.md and in real time."""

import re
import shutil
import subprocess
import time
import unittest

from tests.lib.python import cached
from tests.lib.python.ports import free_port
from tests.lib.python.services_page import ServicesPage, blocks
from tests.lib.python.waiting import wait_for

# What systemd makes of its specifiers on a machine whose name has a domain.
NAMES = {"%H": "web2.example.com", "%l": "web2"}

# CoreDNS gives up on a request after 5 s, and its cache would then keep the error for 5 s.
OUTAGE_S = 20


def prepare():
    cached.use_conda("coredns")


@unittest.skipUnless(shutil.which("dig"), "needs dig")
class Names(ServicesPage):
    def setUp(self):
        prepare()
        super().setUp()

    def dig(self, *question):
        words = ["dig", "+short", "+tries=1", "+time=2", "-p", str(self.port), "@127.0.0.1", *question]
        return subprocess.run(words, capture_output=True, text=True, check=False).stdout.split()

    def start_coredns(self, corefile):
        self.port = free_port()
        own_values = {
            ":53 {": ":%d {\n    bind 127.0.0.1" % self.port,
            ":1053 {": ":%d {" % (inner := free_port()),
            ":1053\n": ":%d\n" % inner,
            **{"https://10.0.0.%d:12380" % n: node.client_url for n, node in enumerate(self.c.nodes, 1)},
        }
        self.spawn("coredns", "-conf", self.save("Corefile", corefile, own_values))

    def check_answers_last(self):
        end = time.monotonic() + OUTAGE_S
        while time.monotonic() < end:
            self.assertEqual(self.dig("web.internal"), ["10.0.0.11"])
            time.sleep(0.5)

    def test_long_host_name_and_outages(self):
        logins, unit, _, corefile, _ = blocks("Find services through DNS")
        for line in logins.splitlines()[:2]:
            self.add_user(line)
        self.start_coredns(corefile)
        unit = re.sub(r"\\\n +--check .*", "", re.sub("%[Hl]", lambda m: NAMES[m[0]], unit))
        register = self.start(unit)
        wait_for(lambda: self.dig("web.internal") == ["10.0.0.11"], "the address")
        *_, port, target = self.dig("web.internal", "SRV")
        self.assertEqual((port, self.dig(target)), ("8080", ["10.0.0.11"]))

        *majority, last = self.c.nodes
        for node in majority:
            node.kill()
        self.check_answers_last()
        last.kill()
        self.check_answers_last()

        for node in self.c.nodes:
            node.start(wait=False)
        register.wait_said("is still registered")
        register.stop()
        wait_for(lambda: self.dig("web.internal") == [], "the end of the address")
