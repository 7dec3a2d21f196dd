"""Run real nodes with --members. A "seat" is one of the peer URLs in that list.

The node at each seat has a name and a separate data directory.
"""

import json
import os
import shutil

from tests.lib.python import cluster
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Node
from tests.lib.python.ports import free_port


class Seat(Node):
    """The node at a seat. `id` is the one that its /status had last."""

    def __init__(self, of, number):
        super().__init__(of, number, free_port(), free_port())
        self.name = "db%d" % number
        self.data = os.path.join(of.dir, self.name)
        self.listing = None  # the seats in its --members; None: those of the founding

    def command(self, **flags):
        members = ",".join("%s=%s" % (n.name, n.url) for n in self.listing or self.cluster.listed)
        args = [
            self.binary,
            "--members",
            members,
            "--name",
            self.name,
            "--port",
            str(self.port),
            "--data-dir",
            self.data,
        ]
        for name, value in dict(self.cluster.flags, **flags).items():
            name = "--" + name.replace("_", "-")
            args += [name] if value is True else [name, str(value)]
        return args

    def probe(self, path):
        """Return the status of a page, or None if there is no response."""
        r = self.page(path)
        return r and r.status

    def waits_for(self):
        r = self.page("/status")
        return json.loads(r.body).get("waits_for", "") if r else ""

    def status(self):
        status = super().status()
        self.id = status["id"] if status else self.id
        return status

    def is_ready(self):
        return self.probe("/readyz") == 200 and self.status() is not None

    def wipe(self):
        self.kill()
        shutil.rmtree(self.data)


class SeatedCluster(TimedCluster):
    """A cluster of n listed seats. Founding and healing need election timeouts, so these
    have few ticks, and the test moves the clock."""

    def __init__(self, n=3, flags=None, start=True, **options):
        super().__init__(
            0, {"tick_ms": 250, "election_ticks": 4 * cluster.ELECTION_S, **(flags or {})}, start=False, **options
        )
        self.listed = [self.add_seat() for _ in range(n)]
        if start:
            try:
                self.start()
            except BaseException as e:
                self.__exit__(type(e), e, None)
                raise

    def add_seat(self):
        self.nodes.append(Seat(self, len(self.nodes) + 1))
        return self.nodes[-1]

    def wait_ready(self):
        with self.hurried():
            for node in self.running():
                node.wait(node.is_ready, node.name + " to be ready")

    def wait_reason(self, node, text):
        """Wait until the reason for which a node waits contains `text`."""
        self.hurry_until(lambda: node.check() or text in node.waits_for(), "%s to wait for: %s" % (node.name, text))
