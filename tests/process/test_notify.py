"""A node notifies the service manager when it serves clients, and when it stops."""

import os
import re
import signal
import socket
import subprocess
import tempfile
import unittest

import pytest

from tests.lib.python.cluster import Cluster
from tests.lib.python.settings import BINARY, PATIENCE, ROOT


def next_state(s):
    """Return the next state, except for requests for more time, which a slow start
    sends."""
    while True:
        state = s.recv(100)
        if not state.startswith(b"EXTEND_TIMEOUT_USEC="):
            return state


class Notify(unittest.TestCase):
    def test_ready_and_stopping(self):
        with tempfile.TemporaryDirectory() as d:
            # A name that begins with @ is an abstract socket.
            for name, address in ((d + "/notify", d + "/notify"), ("@" + d, "\0" + d)):
                with (
                    self.subTest(name),
                    Cluster(1, start=False) as c,
                    socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as s,
                ):
                    s.bind(address)
                    s.settimeout(30)
                    c[1].start(env=dict(os.environ, NOTIFY_SOCKET=name))
                    self.assertEqual(next_state(s), b"READY=1")
                    self.assertIn(c[1].get("/").status, (200, 404))
                    c[1].signal(signal.SIGTERM)
                    self.assertEqual(s.recv(100), b"STOPPING=1")

    def test_start_that_reads_for_long(self):
        """The node waits for a key during the start. SIGHUP, which logrotate
        sends, ends neither the start nor the service."""
        with (
            tempfile.TemporaryDirectory() as d,
            Cluster(1, start=False) as c,
            socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as s,
        ):
            os.mkfifo(d + "/key")
            s.bind(d + "/notify")
            s.settimeout(60)
            c[1].start(
                env=dict(os.environ, NOTIFY_SOCKET=d + "/notify"),
                wait=False,
                auth_token="jwt,sign-method=HS256,priv-key=%s/key" % d,
            )
            self.assertEqual(s.recv(100), b"EXTEND_TIMEOUT_USEC=60000000")
            c[1].signal(signal.SIGHUP)
            with open(d + "/key", "wb") as pipe:
                pipe.write(b"k" * 32)
            self.assertEqual(next_state(s), b"READY=1")
            c[1].signal(signal.SIGHUP)
            self.assertIn(c[1].get("/").status, (200, 404))

    @pytest.mark.needs("systemd-analyze")
    def test_unit(self):
        """Check the service of the Debian package with systemd-analyze."""
        with open(os.path.join(ROOT, "debian/raftexample.service"), encoding="utf-8") as f:
            unit = f.read().replace("/usr/bin/raftexample", BINARY)
        with tempfile.TemporaryDirectory() as d:
            path = d + "/raftexample.service"
            with open(path, "w", encoding="utf-8") as f:
                f.write(re.sub("^Documentation=.*", "", unit, flags=re.M))
            for judge in (["verify", "--man=no"], ["security", "--offline=yes", "--threshold=15"]):
                done = subprocess.run(
                    ["systemd-analyze", *judge, path], capture_output=True, text=True, timeout=60 * PATIENCE
                )
                self.assertEqual((done.returncode, done.stderr), (0, ""), done.stdout)
