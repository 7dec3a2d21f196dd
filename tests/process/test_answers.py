"""Commands do not guess what was meant, and explain what they could not do."""

import json
import socket
import unittest
from datetime import datetime, timedelta, timezone

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, run
from tests.lib.python.waiting import wait_for

MISTYPED = {"TZ": "Asia/Tokio"}


class Answers(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(Cluster(1))
        self.url = client_url(self.c[1])
        command("put", self.url, "/k", "v")

    def test_commands_refuse_an_unknown_zone(self):
        for words in (
            ("undo", "--to", "00:00", "--yes"),
            ("export", "--at", "2020-01-01"),
            ("changes", "--json", "--until", "00:00"),
            ("changes",),
            ("blame",),
        ):
            self.assertIn("TZ=Asia/Tokio: unknown time zone", command(*words, self.url, "/k", env=MISTYPED, status=1))
        self.assertIn('"/k"', command("changes", self.url, "--json", "--since", "1h", env=MISTYPED))

    def test_a_node_refuses_every_time_without_a_zone(self):
        lines = {"Accept": "application/x-ndjson"}
        requests = [
            ("GET", "X-Revision", {}),
            ("GET", "X-Revision", lines),
            ("GET", "X-Revision", {"X-Versions": "1"}),
            ("GET", "X-Since", {}),
            ("GET", "X-Until", {"X-Since": "1"}),
            ("GET", "Last-Event-ID", {"Accept": "text/event-stream"}),
            ("POST", "X-Undo-To", {}),
            ("POST", "X-Undo-Key-To", {}),
            ("POST", "X-Since", {"X-Undo-By": "-"}),
            ("POST", "X-Until", {"X-Since": "1"}),
        ]
        for method, field, others in requests:
            for time in "00:00", "9:30:15.5", "2020-01-01", "2020-01-01 14:02", "2020-01-01T14:02:30":
                with self.subTest(field, time=time, others=others):
                    answer = self.c[1].http(method, "/k", headers={field: time, **others})
                    self.assertEqual(answer.status, 400)
                    self.assertIn(b"such as 14:02Z or 2026-12-21T14:02+01:00", answer.body)

    def test_commands_send_the_zone_of_their_user(self):
        """The node has another zone than the user, and does not even know it."""
        self.c[1].stop()
        self.c[1].start(env=MISTYPED)
        self.c.wait_ready()
        second = int(
            datetime.fromisoformat(
                json.loads(command("changes", self.url, "--since", "1", "--json"))["time"]
            ).timestamp()
        )
        wait_for(lambda: json.loads(self.c[1].get("/times").body)["now"] > second + 1, "a later second")
        command("put", self.url, "/k", "later")
        between = datetime.fromtimestamp(second + 1, timezone(timedelta(hours=-5)))
        for typed in between.strftime("%F %T"), between.strftime("%T"):

            def with_time(*words, typed=typed):
                return command(*words, typed, env={"TZ": "EST5"})

            self.assertEqual(json.loads(with_time("export", self.url, "/k", "--at"))["value"], "v")
            self.assertNotIn("later", with_time("blame", self.url, "/k", "--at"))
            self.assertEqual(json.loads(with_time("changes", self.url, "--json", "--since"))["value"], "later")
            self.assertEqual(
                json.loads(with_time("changes", self.url, "--json", "--since", "1", "--until"))["value"], "v"
            )
            self.assertEqual(json.loads(with_time("undo", self.url, "/k", "--dry-run", "--json", "--to"))["value"], "v")

    def test_a_time_that_occurred_twice_is_refused(self):
        said = command(
            "undo",
            self.url,
            "/k",
            "--to",
            "2020-10-25 02:30",
            "--yes",
            status=1,
            env={"TZ": "CET-1CEST,M3.5.0,M10.5.0/3"},
        )
        self.assertIn("--to 2020-10-25T02:30:00+02:00  (the first time)", said)
        self.assertIn("--to 2020-10-25T02:30:00+01:00  (the second time)", said)

    def test_undo_prints_the_date_and_the_zone(self):
        said = run("undo", self.url, "/k", "--to", "22:34", "--yes", env={"TZ": "JST-9"})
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
