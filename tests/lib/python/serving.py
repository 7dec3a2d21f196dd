"""Check that a cluster keeps serving while a test attacks it with hostile clients, or loads it
with many clients."""

import unittest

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
