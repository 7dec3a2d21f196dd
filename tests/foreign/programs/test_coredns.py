"""CoreDNS answers with the services that are registered, as docs/services.md sets it up."""

import os
import shutil
import subprocess
import unittest

import clock
from cluster import BINARY, free_port, wait_for
from services_page import ServicesPage, blocks

INSTALLED = os.path.join(os.path.dirname(BINARY), "tests", "coredns")
os.environ["PATH"] += ":" + INSTALLED + "/bin"


def prepare():
    clock.prepare()
    if not shutil.which("coredns") and shutil.which("micromamba"):
        subprocess.run(["micromamba", "create", "-y", "-q", "-p", INSTALLED, "-c", "conda-forge", "coredns"], check=True)


class CoreDNS(ServicesPage):
    def answers(self, kind):
        """Return the TTL and the data of each record, without the name of an SRV record's host."""
        out = subprocess.run(["dig", "@127.0.0.1", "-p", str(self.port), "+noall", "+answer", "web.internal", kind],
                             capture_output=True, text=True, check=False).stdout
        records = [line.split() for line in out.splitlines() if line and not line.startswith(";")]
        return sorted((record[1], record[4 if kind == "A" else 6]) for record in records)

    def test_names_follow_the_services(self):
        if not shutil.which("coredns") or not shutil.which("dig"):
            self.skipTest("this needs coredns and dig")
        users, register, corefile = blocks("Find services through DNS")
        self.port = free_port()
        self.type_as_administrator(users)
        self.spawn("coredns", "-conf", self.save("Corefile", corefile, {
            ":53 {": ":%d {\n    bind 127.0.0.1" % self.port,
            **{"https://10.0.0.%d:12380" % n: node.client_url for n, node in enumerate(self.c.nodes, 1)}}))

        # A member's page stands in for the health of the services.
        health = "--cacert ca.pem %s/readyz" % self.c.nodes[2].client_url
        first, _ = [self.start(register, {"http://10.0.0.11:8080/health": health, "/web/1": "/web/%d" % n,
                                          "10.0.0.11": "10.0.0.1%d" % n}) for n in (1, 2)]
        wait_for(lambda: self.answers("A") == [("5", "10.0.0.11"), ("5", "10.0.0.12")], "both addresses")
        self.assertEqual(self.answers("SRV"), [("5", "8080")] * 2)

        self.c.nodes[0].stop()
        first.stop()
        wait_for(lambda: self.answers("A") == [("5", "10.0.0.12")], "one address")

        self.c.wait_leader().put("/dns/internal/web/3", "10.0.0.13")
        self.assertEqual(self.answers("A"), [])


if __name__ == "__main__":
    unittest.main()
