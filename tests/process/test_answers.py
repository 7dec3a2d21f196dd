"""Commands do not guess what was meant, and explain what they could not do."""

import os
import socket
import subprocess
import unittest

from cluster import BINARY, PATIENCE, Cluster
from test_commands import client_url, command

MISTYPED = {"TZ": "Asia/Tokio"}


class Answers(unittest.TestCase):
    def setUp(self):
        self.c = Cluster(1)
        self.addCleanup(self.c.__exit__, None, None, None)
        self.url = client_url(self.c[1])
        command("put", self.url, "/k", "v")

    def test_commands_refuse_an_unknown_zone(self):
        for words in (("undo", "--to", "00:00", "--yes"), ("export", "--at", "2020-01-01"),
                      ("changes", "--json", "--until", "00:00"), ("changes",), ("blame",)):
            self.assertIn("TZ=Asia/Tokio: unknown time zone",
                          command(*words, self.url, "/k", env=MISTYPED, status=1))
        self.assertIn('"/k"', command("changes", self.url, "--json", "--since", "1h", env=MISTYPED))

    def test_a_node_refuses_an_unknown_zone(self):
        node = self.c[1]
        node.stop()
        node.start(env=MISTYPED)
        self.c.wait_ready()
        for method, field in ("GET", "X-Revision"), ("GET", "X-Since"):
            self.assertIn(b"unknown time zone", node.http(method, "/k", headers={field: "00:00"}).body)
        self.assertEqual(node.get("/k").body, b"v")

    def test_a_time_that_occurred_twice_is_refused(self):
        said = command("undo", self.url, "/k", "--to", "2020-10-25 02:30", "--yes", status=1,
                       env={"TZ": "CET-1CEST,M3.5.0,M10.5.0/3"})
        self.assertIn("--to 2020-10-25T02:30:00+02:00  (the first time)", said)
        self.assertIn("--to 2020-10-25T02:30:00+01:00  (the second time)", said)

    def test_undo_prints_the_date_and_the_zone(self):
        said = subprocess.run([BINARY, "undo", self.url, "/k", "--to", "22:34", "--yes"],
                              env={**os.environ, "TZ": "JST-9"}, capture_output=True, text=True,
                              check=False, timeout=60 * PATIENCE)
        self.assertRegex(said.stderr, r"--to 22:34 means \d{4}-\d\d-\d\dT22:34:00\+09:00\n")

    def test_a_member_that_hangs_gets_only_health_checks(self):
        for words in ("put", "/k", "w"), ("status",), ("backup", self.c.dir + "/backup"):
            with socket.create_server(("127.0.0.1", 0)) as frozen:
                command(words[0], "127.0.0.1:%d,%s" % (frozen.getsockname()[1], self.url), *words[1:])
                with frozen.accept()[0] as connection:
                    self.assertRegex(connection.recv(100), b"^GET /(health|livez) ")
        self.assertEqual(self.c[1].get("/k").body, b"w")

    def test_sizes_have_units_except_in_json(self):
        self.assertRegex(command("status", self.url), r"size 195 bytes of \d+\.\d [MGT]iB\.")
        self.assertIn('"data_bytes":195,', command("status", self.url, "--json"))
