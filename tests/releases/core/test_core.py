"""The functions of the program without modules: keys with curl, members by POST and
DELETE, the log, snapshots, and crashes. .ci/run ports/core builds that program."""

import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command, run
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for


class Core(unittest.TestCase):
    def test_keys_members_and_crashes(self):
        with Cluster(3, {"snapshot_count": 50, "snapshot_catchup_entries": 10}) as c:
            self.assertEqual(c[1].put("/my-key", "hello").status, 204)
            self.assertEqual(c[2].get("/my-key").body, b"hello")
            self.assertEqual(c[3].get("/other").status, 404)
            four = c.add_node(4)
            self.assertEqual(c[1].http("POST", "/4", four.url).status, 204)
            four.start()
            for i in range(200):
                self.assertEqual(c[2].put("/k%d" % i, "v%d" % i).status, 204)
            c[3].kill()
            self.assertEqual(c[2].put("/without-3", "x").status, 204)
            c[3].start()

            def remove():
                """The next leader refuses this until it is connected to node 3 again."""
                r = c[1].http("DELETE", "/1")
                return None if r.status == 409 else r

            self.assertEqual(wait_for(remove, "node 3 to be connected").status, 204)
            self.assertEqual(c[1].wait_exit(), 0)
            c.wait_caught_up()
            for node in c.running():
                self.assertEqual(node.get_local("/k199").body, b"v199")
                self.assertEqual(node.get("/without-3").body, b"x")

    def test_everything_is_there_after_a_restart(self):
        with Cluster(1) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            c[1].kill()
            c[1].start()
            self.assertEqual(c[1].get("/k").body, b"v")

    def test_a_module_that_is_missing_is_named(self):
        """A flag of a missing module must be refused, because it may protect the
        node."""
        for args in (["--cert", "f"], ["--secret=f"], ["backup", "http://127.0.0.1:1", "f"], ["etcd"]):
            p = run(*args)
            self.assertEqual(p.returncode, 2, args)
            self.assertIn("in this build, which has no modules", p.stderr)
        p = run("--cluster=https://127.0.0.1:1")
        self.assertNotEqual(p.returncode, 0)
        self.assertIn("https://", p.stderr)
        p = run("--join=http://127.0.0.1:1")
        self.assertNotEqual(p.returncode, 0)

    def test_no_library_of_a_module_is_needed(self):
        libraries = command(BINARY, program="ldd")
        self.assertIn("libuv", libraries)
        self.assertNotRegex(libraries, "ssl|crypt|nghttp2|yaml")
