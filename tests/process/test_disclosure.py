"""Pages that need no login show nothing that is computed from values."""

import json
import unittest

from tests.lib.python.bucket import Bucket
from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import http
from tests.lib.python.users import basic, enable_users, user_env

ADMIN = basic("root")
PAGES = (
    "/",
    "/status",
    "/members",
    "/metrics",
    "/health",
    "/readyz?verbose",
    "/livez?verbose",
    "/version",
    "/debug/vars",
    "/raft/probing",
    "/raft/seat",
)
VIEWS = ("application/vnd.raftexample.cluster+json", "application/vnd.raftexample.use+json")
CALLS = ("maintenance/hash", "maintenance/status", "maintenance/alarm", "cluster/member/list")


class Disclosure(unittest.TestCase):
    def start(self, env=None, has_users=True, **flags):
        c = self.c = self.enterContext(TimedCluster(1, flags, start=False, back_s=3600))
        self.metrics_port = free_port()
        c.flags.setdefault("archive", c.dir + "/archive")
        c.flags["listen_metrics"] = "127.0.0.1:%d" % self.metrics_port
        self.node = c[1].start(env=env)
        c.hurry_until(lambda: self.archive().get("ok"), "the archive")
        if has_users:
            enable_users(self.node)

    def archive(self):
        page = self.node.page("/status")
        return json.loads(page.body).get("archive", {}) if page else {}

    def write(self, value):
        """Write a key, and return the checksum of the history after it."""
        self.assertEqual(self.node.put("/pin", value, headers=ADMIN).status, 204)
        use = self.node.get("/", headers={"Accept": VIEWS[1], **ADMIN})
        return int(json.loads(use.body)["point"]["sum"], 16)

    def public_text(self):
        """Return all that the client port and the port for metrics tell a stranger."""
        answers = [http(port, "GET", page) for page in PAGES for port in (self.node.port, self.metrics_port)]
        answers += [self.node.get("/", headers={"Accept": view}) for view in VIEWS]
        answers += [self.node.http("POST", "/v3/" + call, "{}") for call in CALLS]
        answers.append(self.node.page("/status"))
        return "\n".join("%r %r" % (answer.headers, answer.body) for answer in answers)

    def assert_hidden(self, *sums):
        text = self.public_text()
        self.assertIn("raftexample_archive_ok", text)
        self.assertNotRegex(text, r'\bsum(=|\\*")')
        for number in sums:
            self.assertNotIn("%x" % number, text)
            self.assertNotIn("%d" % number, text)

    def test_checksums_need_a_login(self):
        self.start()
        of_history = self.write("1234")
        of_keys = int(self.node.call("maintenance/hash", ADMIN)["hash"])
        self.assert_hidden(of_history, of_keys)
        self.assertEqual(list(self.archive()["point"]), ["revision"])

    def test_checksum_stays_in_the_status_if_everybody_may_read(self):
        self.start(has_users=False)
        of_history = self.write("1234")
        self.assertEqual(int(self.archive()["point"]["sum"], 16), of_history)

    def test_errors_do_not_show_the_checksums_in_names(self):
        with Bucket() as bucket:
            self.start(bucket.env, archive="s3://b/a")
            before = self.write("1234")
            bucket.denied.add("PUT")
            after = self.write("5678")
            self.c.hurry_until(lambda: "/changes-" in self.archive()["reason"], "the alarm")
            self.assert_hidden(before, after)
            self.assertRegex(self.node.log(), r"/changes-\d+-\d+-[0-9a-f]{16}-")
            bucket.denied.clear()
            self.assertEqual(self.node.stop(), 0)

    def test_undo_finds_its_history_with_a_login(self):
        self.start()
        self.write("1234")
        revision = self.archive()["point"]["revision"]
        self.write("5678")
        with self.c.hurried():
            command(
                "undo",
                client_url(self.node),
                "/pin",
                "--to",
                revision,
                "--yes",
                "--from",
                self.c.flags["archive"],
                env=user_env("root"),
            )
        self.assertEqual(self.node.get("/pin", headers=ADMIN).body, b"1234")
