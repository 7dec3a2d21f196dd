"""A cluster that clients only know by a name, and two name servers that can go down.

Meanwhile, the test is in namespaces of its own (tests/faults/slow/network.py).
"""

import collections
import contextlib
import functools
import select
import threading

from tests.faults.contention.guarded import GuardedCluster, client_urls
from tests.faults.slow.network import FIRST_SERVER, SECOND_SERVER, Network
from tests.lib.python.tls import make_certificates

NAME = "db.test"
SERVERS = (FIRST_SERVER, SECOND_SERVER)


class NameServers(Network):
    """For a with statement. Both servers answer, except during `down`."""

    def __init__(self):
        self.sockets = {}
        self.n_outages = collections.Counter()  # how many faults silence each server
        self.mutex = threading.Lock()
        super().__init__({NAME: ["127.0.0.1"]})
        self.run_thread(self.answer_questions, self.sockets[SECOND_SERVER])

    def bind_server(self, address):
        self.sockets[address] = super().bind_server(address)
        return self.sockets[address]

    def answer_questions(self, server):
        while not self.is_over:
            if select.select([server], [], [], 0.1)[0]:
                query, client = server.recvfrom(512)
                if self.n_outages[server.getsockname()[0]] == 0:
                    server.sendto(self.answer(query), client)

    @contextlib.contextmanager
    def down(self, servers):
        with self.mutex:
            self.n_outages.update(servers)
        try:
            yield
        finally:
            with self.mutex:
                self.n_outages.subtract(servers)


class NamedCluster(GuardedCluster):
    """Its members announce the name too, so a client never learns their address from them."""

    host = NAME

    def __init__(self, flags):
        super().__init__(flags)
        make_certificates(self.certs, NAME)
        for node in self.nodes:
            node.command = functools.partial(node.command, client_url=client_urls([node]))
