"""A client that writes all the time through a service or a published port."""

import contextlib
import http.client
import itertools
import json
import socket
import threading
import time

from tests.lib.python import writer
from tests.lib.python.raw_http import Closed, Response
from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for

# Each key and each value contains this text, so that a test can search files for them.
MARK = "written-in-clear"

# For a moment, a service still leads to the address of a deleted pod, where nothing responds.
CONNECT_S = 0.3


class Endpoint:
    """A host and a port at which a node responds. Our requests call the server `name`, as those
    of an application that has looked up that name."""

    def __init__(self, address, name, tls=None):
        self.address, self.name, self.tls = address, name, tls

    def http(self, method, path, body=None, timeout=30):
        with contextlib.closing(http.client.HTTPConnection(self.name, self.address[1])) as connection:
            connection.sock = socket.create_connection(self.address, CONNECT_S * PATIENCE)
            connection.sock.settimeout(timeout * PATIENCE)
            if self.tls:
                connection.sock = self.tls.wrap_socket(connection.sock, server_hostname=self.name)
            try:
                connection.request(method, path, body, {"Accept": "application/x-ndjson"})
                response = connection.getresponse()
                return Response(response.status, response.headers, response.read())
            except http.client.HTTPException as error:
                raise Closed(error) from error

    def put(self, key, value, timeout=30):
        return self.http("PUT", key, value, timeout)

    def call(self, method, path, body=None):
        """Return the status and the body. The status is 0 without a response."""
        try:
            response = self.http(method, path, body)
        except OSError, Closed:
            return 0, b""
        return response.status, response.body

    def stored(self):
        """Return the writer's keys that the node has, with their values."""

        def read():
            status, body = self.call("GET", f"/{MARK}/")
            return [body] if status == 200 else None

        (body,) = wait_for(read, f"the keys at {self.address}")
        return {item["key"]: item["value"].encode() for item in map(json.loads, body.splitlines()) if "key" in item}


class Writer(writer.Writer):
    """The usual writer, but with an Endpoint in place of a cluster. It can also pause, and
    notes when its writes were confirmed."""

    def __init__(self, endpoint):
        super().__init__(None, MARK, nodes=lambda: [endpoint], pause_s=0.05)
        self.times = []
        self.lock = threading.Lock()  # held during each write

    def write(self, number, nodes):
        with self.lock:
            n_before = len(self.acked)
            super().write(number, nodes)
            if len(self.acked) > n_before:
                self.times.append(time.monotonic())

    @contextlib.contextmanager
    def paused(self):
        with self.lock:
            yield

    def longest_pause(self, since):
        times = [since, *(t for t in self.times if t > since), time.monotonic()]
        return max(later - earlier for earlier, later in itertools.pairwise(times))

    def wait_more(self, n=20):
        """A pod may need long to start, so we are more patient than the usual writer."""
        goal = len(self.times) + n
        wait_for(lambda: len(self.times) >= goal, "more confirmed writes", 120)

    def check(self, nodes):
        """Check that each of these endpoints has all confirmed writes, and no refused one."""
        assert not self.odd, self.odd[:3]
        for node in nodes:
            acked, refused = self.acked.copy(), self.refused.copy()
            stored = node.stored()
            lost = [key for key, value in acked.items() if stored.get(key) != value]
            assert not lost, f"{node.address} has lost {lost}"
            assert refused.keys().isdisjoint(stored), f"{node.address} has refused writes"
