"""Status 0 means that a command's output is complete, or that its reader wanted no more."""

import contextlib
import os
import socket
import struct
import threading
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, run
from tests.lib.python.waiting import wait_for


def break_connections(listener):
    """Act like a proxy whose node is down. Most clients get EPIPE."""
    with contextlib.suppress(OSError):  # the test has shut the listener down
        while True:
            with listener.accept()[0] as conn, contextlib.suppress(OSError):
                conn.setsockopt(socket.SOL_SOCKET, socket.SO_LINGER, struct.pack("ii", 1, 0))
                conn.shutdown(socket.SHUT_WR)


class LostOutput(unittest.TestCase):
    def printing_to(self, stdout):
        """Run commands that print something, and yield what they returned."""
        with Cluster(1, start=False) as c:
            c[1].start(archive=os.path.join(c.dir, "archive"))
            for value in "12":
                self.assertEqual(c[1].put("/a", value).status, 204)
            wait_for(lambda: c[1].status()["archive"]["revision"] > 2, "the archive")
            for line in (
                "--version",
                "get --help",
                "etcd --help",
                "get URL /a",
                "ls URL",
                "changes URL",
                "changes ./archive",
                "blame URL /a",
                "export ./archive",
                "undo URL / --to 2 --dry-run --json",
                "archive ./archive --json",
                "rights URL",
            ):
                yield run(*line.replace("URL", client_url(c[1])).split(), stdout=stdout, cwd=c.dir)

    def test_full_disk_is_an_error(self):
        with open("/dev/full", "wb") as full:
            for p in self.printing_to(full):
                with self.subTest(p.args):
                    self.assertEqual((p.returncode, p.stderr.count("stdout")), (1, 1), p.stderr)

    def test_closed_pipe_is_no_error(self):
        reader, writer = os.pipe()
        os.close(reader)
        self.addCleanup(os.close, writer)
        for p in self.printing_to(writer):
            with self.subTest(p.args):
                self.assertEqual((p.returncode, p.stderr.count("stdout")), (0, 0), p.stderr)

    def test_broken_connection_is_no_closed_pipe(self):
        with socket.create_server(("127.0.0.1", 0)) as listener:
            url = "127.0.0.1:%d" % listener.getsockname()[1]
            threading.Thread(target=break_connections, args=(listener,)).start()
            try:
                for name in ("changes", "blame", "get", "ls", "export") * 20:
                    self.assertIn(url, command(name, url, "/a", status=1))
            finally:
                listener.shutdown(socket.SHUT_RDWR)
