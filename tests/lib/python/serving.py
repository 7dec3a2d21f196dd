"""Check that a cluster keeps serving while a test attacks it with hostile clients, or loads it
with many clients."""

import threading
import unittest

from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.waiting import wait_for

MiB = 1024 * 1024
FD_LIMIT = 64  # minimum number of descriptors for a node


def limit_descriptors(node, limit):
    """Limit the descriptors of a node from its next start on. The shell sets the soft
    and the hard limit, because the node would raise the soft limit to the hard one."""
    real = node.command
    node.command = lambda **f: ["sh", "-c", 'ulimit -n %d; exec "$@"' % limit, "sh"] + real(**f)


class Serving(unittest.TestCase):
    def check_serves(self, c):
        for node in c.running():
            self.assertEqual(node.put("/alive", "%d" % node.id).status, 204)
            self.assertEqual(node.get("/alive").body, b"%d" % node.id)

    # Resident memory depends on the machine and the build, so these two methods are empty
    # here. tests/bench/limits runs the same tests with methods that measure.

    def note_memory(self, node):
        """Mark the moment with which limit_memory compares."""

    def limit_memory(self, node, allowed, within_s=0):
        """State by how many bytes the memory of a node may have grown. It has `within_s`
        seconds to free the rest."""


class Writer:
    """Writes through one node while the test puts load on another one. Writes may fail
    during an election; `others` contains their status codes."""

    def __init__(self, node):
        self.node = node
        self.n = 0
        self.others = []
        self.stop = threading.Event()
        self.thread = threading.Thread(target=self.run)

    def __enter__(self):
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.stop.set()
        self.thread.join()

    def run(self):
        with KeepAlive(self.node) as k:
            while not self.stop.is_set():
                status = k.put("/w%d" % (self.n % 10), b"x" * 100).status
                if status == 204:
                    self.n += 1
                else:
                    self.others.append(status)
                self.stop.wait(0.01)

    def wait_more(self):
        """Wait for ten more writes."""
        before = self.n
        wait_for(lambda: self.n >= before + 10, "more writes")
