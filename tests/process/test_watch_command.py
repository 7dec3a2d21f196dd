"""`watch PREFIX -- COMMAND`. The command appends the value of /w/a to the file `seen`."""

import os
import shutil
import signal

from tests.lib.python.commands import command
from tests.lib.python.settings import BINARY
from tests.lib.python.timed_commands import STUBBORN, Locks
from tests.lib.python.waiting import wait_for

RECORD = '%s get "$0" /w/a >>seen; echo >>seen' % BINARY


class Watch(Locks):
    def setUp(self):
        super().setUp()
        self.node.put("/w/a", "start")
        self.touch("seen")

    def watch(self, script):
        return self.spawn(BINARY, "watch", self.url, "/w/", "--", "sh", "-c", script, self.url)

    def wait_seen(self, *values):
        wait_for(lambda: self.read("seen") == "".join(v + "\n" for v in values), "the runs %s" % (values,))

    def test_changes_during_a_run_cause_one_more(self):
        self.watch(RECORD + "; until [ -e done ]; do sleep 0.01; done")
        self.wait_seen("start")
        for i in range(20):
            self.node.put("/w/a", str(i))
        self.touch("done")
        self.wait_seen("start", "19")
        self.node.put("/other", "x")
        self.node.put("/w/a", "end")
        self.wait_seen("start", "19", "end")

    def test_history_that_has_passed_it_by(self):
        watch = self.watch(RECORD)
        self.wait_seen("start")
        watch.pause()
        self.node.stop()
        self.node.start()
        for value in "123":
            revision = self.node.put("/w/a", value).headers["etag"].strip('"')
        self.node.call("kv/compaction", revision=revision, physical=True)
        watch.resume()
        self.wait_seen("start", "3")

    def test_renewals_are_no_changes(self):
        """Each run records the revision of /w/a, so we see any run too many."""

        def put(value, ttl=None):
            return self.node.put("/w/a", value, headers={"X-TTL": ttl} if ttl else {}).headers["etag"]

        self.watch("%s get $0 /w/a --json | grep -o '\"revision\":[0-9]*' | cut -d: -f2 >>seen" % BINARY)
        plain = self.spawn(BINARY, "watch", self.url, "/w/", "--json")
        plain.wait_said("watching for changes")
        wait_for(lambda: self.read("seen"), "the first run")
        runs = self.read("seen").split()
        for value, ttl in (("start", "1h"), ("other", "1h"), ("other", None), ("other", None)):
            runs.append(put(value, ttl).strip('"'))
            self.wait_seen(*runs)
            if ttl:
                n_renewed = len(plain.said('"renewed":true'))
                put(value, "1h")
                put(value, "2h")
                wait_for(lambda n=n_renewed: len(plain.said('"renewed":true')) == n + 2, "the renewals")

    def test_change_between_renewals_during_an_outage(self):
        self.node.put("/w/a", "start", headers={"X-TTL": "1h"})
        watch = self.watch(RECORD)
        self.wait_seen("start")
        watch.pause()
        self.node.stop()
        self.node.start()
        for value in ("start", "next", "next"):
            self.node.put("/w/a", value, headers={"X-TTL": "1h"})
        watch.resume()
        self.wait_seen("start", "next")

    def test_restore_causes_a_run(self):
        command("backup", self.url, self.path("backup.db"))
        self.node.put("/w/a", "lost")
        self.watch(RECORD)
        self.wait_seen("lost")
        self.node.kill()
        shutil.rmtree(self.c.data)
        command("restore", self.path("backup.db"), "--id", 1, "--cluster", self.node.url, "--data-dir", self.c.data)
        self.node.start()
        self.wait_seen("lost", "start")
        self.node.put("/w/a", "next")
        self.wait_seen("lost", "start", "next")

    def test_failed_command_is_repeated_without_a_change(self):
        watch = self.watch("test -e mended || exit 9; " + RECORD)
        watch.wait_said("status 9")
        self.touch("mended")
        self.pass_time_until(lambda: self.read("seen"), "another run")

    def test_sigterm_ends_all_of_a_run(self):
        watch = self.watch(STUBBORN + "wait")
        self.wait_file("started")
        watch.signal(signal.SIGTERM)
        self.pass_time_until(lambda: not watch.is_running(), "the end of the watch")
        self.assertEqual(watch.wait_exit(), -signal.SIGTERM)
        self.assertFalse(self.is_job_alive())

    def test_command_may_leave_a_service_behind(self):
        self.watch(
            "[ -e started ] || { touch started; (until [ -e done ]; do sleep 0.01; done;touch survived) & }; " + RECORD
        )
        self.wait_seen("start")
        self.node.put("/w/a", "next")
        self.wait_seen("start", "next")
        self.touch("done")
        self.wait_file("survived")

    def test_mistakes(self):
        self.assertIn("cannot run /none", command("watch", self.url, "/w/", "--", "/none", status=127))
        self.assertIn("cannot run /none", command("watch", self.url + "/w/", "--", "/none", status=127))
        self.assertIn(
            "cannot run /none", command("watch", "/w/", "--", "/none", status=127, env={"RAFTEXAMPLE_URL": self.url})
        )
        self.assertIn("--json", command("watch", self.url, "/w/", "--json", "--", "true", status=2))

    def test_dashes_still_protect_a_prefix(self):
        watch = self.spawn(BINARY, "watch", self.url, "--", "-w")
        watch.wait_said("watching for changes")
        self.assertTrue(watch.said("the word after -- is the prefix"))
        command("put", self.url, "--", "-w1", "v")
        watch.wait_said("-w1")
        self.assertFalse(os.path.exists(self.path("-w")))
