"""When the leader's process ends, another member becomes leader at once. The members
have an election timeout that is longer than any request waits, so that a normal election
cannot hide a failure."""

import signal
import threading
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import request_bytes
from tests.lib.python.waiting import wait_for

SLOW = {"election_ticks": 10000}


class Creator(threading.Thread):
    """Creates one key after the other. Each write would get 412 if it was executed
    twice."""

    def __init__(self, node, name):
        super().__init__()
        self.node, self.name = node, name
        self.done = 0
        self.others = []  # responses other than 204 and 200
        self.has_to_end = False

    def ask(self, conn, method, key, headers, body=None):
        conn.send(request_bytes(method, key, body, headers, close=False))
        status = conn.response().status
        if status not in (200, 204):
            self.others.append((method, key, status))

    def run(self):
        with self.node.conn() as conn:
            while not self.has_to_end:
                key = "/%s/%d" % (self.name, self.done)
                self.ask(conn, "PUT", key, {"If-None-Match": "*"}, b"1")
                self.ask(conn, "GET", key, {})
                self.ask(conn, "PUT", key, {}, b"2")
                self.done += 1


def begin(c):
    """Start a cluster with node 1 as leader."""
    c.flags.update(SLOW)
    c.start()
    command(
        "move-leader",
        "%s://127.0.0.1:%d" % ("https" if c.tls else "http", c[1].port),
        1,
        *(["--cacert", c.flags["peer_ca"]] if c.tls else []),
    )
    wait_for(lambda: {n.status()["leader"] for n in c.nodes} == {1}, "node 1 to lead")
    c.wait_ready()


class Failover(unittest.TestCase):
    def test_write_after_the_death_of_the_leader(self):
        with Cluster(3, start=False) as c:
            begin(c)
            self.assertEqual(c[2].put("/a", "1").status, 204)
            c[1].kill()
            self.assertEqual(c[3].put("/a", "2").status, 204)
            self.assertEqual(c[2].get("/a").body, b"2")
            self.assertNotEqual(c.leader(), c[1])

    def test_clients_of_the_others_notice_nothing(self):
        """Requests that were sent to the old leader are forwarded to the next one, and
        watches continue."""
        with Cluster(3, start=False) as c:
            begin(c)
            writers = [Creator(c[2 + i % 2], "w%d" % i) for i in range(8)]

            def go_on():
                marks = [w.done + 5 for w in writers]
                wait_for(
                    lambda: all(w.done >= mark for w, mark in zip(writers, marks, strict=True)), "the writers to go on"
                )

            with c[2].conn() as watch:
                watch.send(request_bytes("GET", "/seen", None, {"Accept": "text/event-stream"}))
                for w in writers:
                    w.start()
                try:
                    go_on()
                    c[1].kill()
                    go_on()
                finally:
                    for w in writers:
                        w.has_to_end = True
                        w.join()
                self.assertEqual([w.others for w in writers], [[]] * len(writers))
                self.assertEqual(c[3].put("/seen", "1").status, 204)
                while b"event: put" not in watch.data:
                    self.assertTrue(watch._more(), "the watch has ended")

    def test_restarted_leader_follows(self):
        """A restarted leader is recognised as a new process, even if its port never
        refused a connection."""
        with Cluster(3, start=False) as c:
            begin(c)
            c[1].kill()
            c[1].start()
            wait_for(lambda: c[1].put("/a", "1").status == 204, "a write")

    def test_restarted_leader_of_two(self):
        """Without the restarted leader there is no majority."""
        with Cluster(2, start=False) as c:
            begin(c)
            c[1].kill()
            c[2].wait_said("has closed its connections")
            c[1].start()
            wait_for(lambda: c[2].put("/a", "1").status == 204, "a write")

    def test_with_tls(self):
        with Cluster(3, start=False, certs="certs") as c:
            begin(c)
            c[1].kill()
            wait_for(lambda: c[3].put("/a", "1").status == 204, "a write")

    def test_two_leaders_in_a_row(self):
        with Cluster(5, start=False) as c:
            begin(c)
            c[1].kill()
            second = c.wait_leader()
            second.kill()
            wait_for(lambda: c.running()[0].put("/a", "1").status == 204, "a write")

    def test_killed_while_it_stops(self):
        """The leader is killed while it hands over its leadership."""
        with Cluster(3, start=False) as c:
            begin(c)
            c[1].signal(signal.SIGTERM)
            c[1].kill()
            wait_for(lambda: c[2].put("/a", "1").status == 204, "a write")

    def test_others_warn_of_a_crash_but_not_of_a_stop(self):
        with Cluster(3, {"log_level": "debug"}, start=False) as c:
            begin(c)
            for stopped in c.nodes:
                others = {node: len(node.log()) for node in c.nodes if node is not stopped}
                for node in others:  # only the end of an open stream tells a stop from a crash
                    node.wait_said("peer %d: reading its message stream" % stopped.id)
                    node.wait_said("peer %d: reading its msgapp stream" % stopped.id)
                self.assertEqual(stopped.stop(), 0)
                for node in others:
                    node.wait_said("peer %d: has stopped" % stopped.id)
                    self.assertEqual(node.put("/a", "1").status, 204)
                stopped.start()
                c.wait_caught_up()
                for node, start in others.items():
                    self.assertNotRegex(node.log()[start:], "warn +peer ")
            c[1].kill()
            c[2].wait_said("warn  peer 1: ")

    def test_leader_that_is_about_to_move(self):
        """The others have the next URL of the leader, which it does not use yet."""
        with Cluster(3, start=False) as c:
            begin(c)
            term = c[1].status()["term"]
            c[1].peer_port = free_port()
            self.assertEqual(c[2].http("POST", "/1", c[1].url).status, 204)
            for node in c.nodes[1:]:
                node.wait_said("peer 1: no connection to " + c[1].url)
            self.assertEqual(c[3].put("/a", "1").status, 204)
            self.assertEqual(c[2].status()["term"], term)
            c[1].stop()
            for node in c.nodes:
                node.urls = [m.url for m in c.nodes]
            c[1].start()
            wait_for(lambda: c[1].put("/a", "2").status == 204, "a write")
