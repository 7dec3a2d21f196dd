"""A node of 256 MiB serves 2,000 watchers, each with a connection of gRPC over TLS."""

import os
import resource
import tempfile
import unittest
from contextlib import ExitStack, closing

from tests.faults.greedy.limits import Member, MiB
from tests.faults.greedy.modest import Grpc
from tests.lib.python.cluster import Cluster


class ManyWatchers(unittest.TestCase):
    def test_watchers_get_the_unused_memory(self):
        most = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
        if most < 4096:
            self.skipTest("too few file descriptors")
        resource.setrlimit(resource.RLIMIT_NOFILE, (most, most))
        # Files on a tmpfs would take half of the node's memory.
        disk = self.enterContext(tempfile.TemporaryDirectory(dir=os.environ.get("TMPDIR", "/var/tmp")))
        with Cluster(1, start=False, certs="certs") as c, ExitStack() as stack:
            c.data = disk
            node = c[1]
            member = Member(node, 256 * MiB, may_group=True, may_mount=False)
            stack.callback(member.close)
            node.spawn(member.limiter() + node.command())
            c.wait_ready()
            watches = []
            for _ in range(2000):
                client = stack.enter_context(closing(Grpc(node)))
                watches.append((client, client.watch("/key")))
            self.assertEqual(node.put("/key", b"1").status, 204)
            for client, stream in watches:
                self.assertEqual(len(client.next(stream).messages(11)), 1)
