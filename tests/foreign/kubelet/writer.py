"""A client that writes all the time, and keeps its own record of the confirmed writes."""

import contextlib
import http.client
import itertools
import json
import os
import socket
import threading

from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for

# Each key and each value contains this text, so that a test can search files for them.
MARK = "written-in-clear"


class Writer:
    """Writes new keys to `address`, a host and a port, for a with statement. Its requests
    name the server `host`, as those of an application that has looked up that name."""

    def __init__(self, address, host, tls=None):
        self.address, self.host, self.tls = address, host, tls
        self.expected = {}  # the confirmed values by key, except those that a restore has undone
        self.n_confirmed = 0
        self.lock = threading.Lock()  # held during each write
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.write)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()

    def call(self, address, method, path, body=None, timeout=10):
        """Return the status and the body. The status is 0 without a response."""
        connection = http.client.HTTPConnection(self.host, address[1])
        try:
            connection.sock = socket.create_connection(address, 1)
            connection.sock.settimeout(timeout)
            if self.tls:
                connection.sock = self.tls.wrap_socket(connection.sock, server_hostname=self.host)
            connection.request(method, path, body, {"Accept": "application/x-ndjson"})
            response = connection.getresponse()
            return response.status, response.read()
        except OSError, http.client.HTTPException:
            return 0, b""
        finally:
            connection.close()

    def write(self):
        for number in itertools.count():
            if self.is_over.wait(0.05):
                return
            key, value = f"/{MARK}/{number}", f"{MARK}-{os.urandom(16).hex()}"
            with self.lock:
                if self.call(self.address, "PUT", key, value)[0] == 204:
                    self.expected[key] = value
                    self.n_confirmed += 1

    @contextlib.contextmanager
    def paused(self):
        with self.lock:
            yield

    def wait_for_writes(self):
        goal = self.n_confirmed + 20
        wait_for(lambda: self.n_confirmed >= goal, "more confirmed writes", 120)

    def stored(self, address):
        """Return the keys and values that the server at `address` has."""

        def read():
            status, body = self.call(address, "GET", f"/{MARK}/", timeout=30 * PATIENCE)
            return [body] if status == 200 else None

        (body,) = wait_for(read, f"the keys at {address}")
        return {item["key"]: item["value"] for item in map(json.loads, body.splitlines()) if "key" in item}

    def lost_writes(self, address):
        expected = self.expected.copy()
        stored = self.stored(address)
        return [key for key, value in expected.items() if stored.get(key) != value]
