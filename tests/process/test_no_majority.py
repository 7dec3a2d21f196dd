"""Without a majority, requests get 503 or 504 in time, and local reads work. When a
majority is back, everything works again without a restart."""

import threading
import unittest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.raw_http import Closed
from tests.lib.python.waiting import wait_for


class NoMajority(unittest.TestCase):
    def test_honest_answers_and_recovery(self):
        with TimedCluster(3) as c:
            self.assertEqual(c[1].put("/k", "old").status, 204)
            for survivor in c.nodes:
                self.assertEqual(survivor.get("/k").body, b"old")
            survivor = c.wait_leader()
            others = [n for n in c.nodes if n is not survivor]
            for node in others:
                node.kill()

            # A leader proposes writes until it notices that it has no majority. Their
            # outcome is unknown. Afterwards it refuses writes.
            with c.hurried():
                r = survivor.put("/k", "unknown")
                self.assertIn(r.status, (503, 504))
                wait_for(lambda: survivor.put("/k", "unknown").status == 503, "the leader to step down")
                r = survivor.put("/refused", "x")
                self.assertEqual(r.status, 503)
                self.assertEqual(r.headers.get("retry-after"), "1")
                self.assertEqual(r.headers.get("content-type", "").split(";")[0], "text/plain")
                self.assertIn(survivor.get("/k").status, (503, 504))
                self.assertIn(survivor.http("HEAD", "/k").status, (503, 504))
                self.assertIn(survivor.http("POST", "/9", "http://127.0.0.1:1").status, (503, 504))
                self.assertIn(survivor.http("DELETE", "/2").status, (503, 504))
                r = survivor.put("/async", "x", headers={"Prefer": "respond-async"})
                self.assertIn(r.status, (202, 503))

            r = survivor.get_local("/k")
            self.assertEqual((r.status, r.body), (200, b"old"))
            self.assertEqual(survivor.get_local("/none").status, 404)
            r = survivor.page("/health")
            self.assertEqual(r.status, 503)
            self.assertIn(b'"false"', r.body)
            self.assertEqual(survivor.page("/status").status, 200)

            others[0].start()
            c.hurry_until(lambda: survivor.put("/k", "new").status == 204, "a write")
            self.assertEqual(others[0].get("/k").body, b"new")
            self.assertEqual(survivor.get("/refused").status, 404)
            self.assertEqual(survivor.page("/health").status, 200)
            others[1].start()
            c.wait_caught_up()
            self.assertEqual(others[1].get("/k").body, b"new")
            self.assertEqual(others[1].get("/refused").status, 404)

    def test_proposed_but_not_applied_in_time_is_504(self):
        """The leader has proposed the write before it notices that it has no
        majority."""
        with TimedCluster(3, {"election_ticks": 1000}) as c:
            lead = c.wait_leader()
            self.assertEqual(lead.put("/k", "old").status, 204)
            others = [n for n in c.nodes if n is not lead]
            for node in others:
                node.pause()
            with c.hurried():
                r = lead.put("/k", "late")
                self.assertEqual(r.status, 504, r)
                self.assertNotIn("retry-after", r.headers)
                self.assertIn(lead.get("/k").status, (503, 504))
            for node in others:
                node.resume()
            # In this case, the write with an unknown outcome was executed.
            wait_for(lambda: lead.get("/k").body == b"late", "the write")

    def test_write_lost_with_its_leader_is_done_by_the_next(self):
        """A follower has forwarded the write to the old leader, which receives it only
        after the pause, and must not pass it on."""
        with TimedCluster(3, {"request_timeout": "1h"}) as c:
            old = c.wait_leader()
            self.assertEqual(old.put("/k", "old").status, 204)
            follower = next(n for n in c.nodes if n is not old)
            self.assertEqual(follower.get("/k").body, b"old")
            old.pause()
            with c.hurried():
                self.assertEqual(follower.put("/k", "lost", timeout=60).status, 204)
            self.assertEqual(follower.get("/k").body, b"lost")
            self.assertEqual(follower.put("/k", "new", timeout=60).status, 204)
            old.resume()
            c.wait_caught_up()
            self.assertEqual(old.get("/k").body, b"new")

    def test_paused_majority(self):
        with TimedCluster(3) as c:
            lead = c.wait_leader()
            self.assertEqual(lead.put("/k", "old").status, 204)
            others = [n for n in c.nodes if n is not lead]
            for node in others:
                node.pause()
            with c.hurried():
                wait_for(lambda: lead.put("/k", "x").status == 503, "no leader")
                self.assertIn(lead.get("/k").status, (503, 504))
            for node in others:
                node.resume()
            c.hurry_until(lambda: lead.put("/k", "new").status == 204, "a write")
            for node in c.nodes:
                self.assertEqual(node.get("/k").body, b"new")

    def test_paused_leader_serves_nothing_stale(self):
        """A leader that was replaced during a pause must not return old values."""
        with TimedCluster(3) as c:
            old = c.wait_leader()
            self.assertEqual(old.put("/k", "old").status, 204)
            others = [n for n in c.nodes if n is not old]
            old.pause()
            answers = []

            def read():
                try:
                    answers.append(old.get("/k", timeout=60))
                except OSError, Closed:
                    pass

            # Send requests during the pause.
            threads = [threading.Thread(target=read) for _ in range(5)]
            for t in threads:
                t.start()
            c.hurry_until(lambda: others[0].put("/k", "new").status == 204, "a new leader")
            old.resume()
            for t in threads:
                t.join()
            self.assertEqual(len(answers), 5)
            for r in answers:
                self.assertIn(r.status, (200, 503, 504))
                if r.status == 200:
                    self.assertEqual(r.body, b"new")
            wait_for(lambda: old.get("/k").body == b"new", "it to follow")
