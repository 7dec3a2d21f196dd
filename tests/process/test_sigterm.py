"""On SIGTERM, SIGINT and SIGHUP, a node finishes or refuses pending requests, transfers
its leadership, and exits with status 0. A second SIGTERM or SIGINT ends it at once,
unless it arrives together with the first. Under nohup it ignores SIGHUP."""

import os
import signal
import subprocess
import threading
import time
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.raw_http import Closed, KeepAlive
from tests.lib.python.rolling import restart_all
from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer

# With SECS, the rolling restarts go on for so long, under more writers: .ci/run foreign/rolling.
SECS = int(os.environ.get("SECS") or 0)


def write_with_curl(cluster, w, counts, end, errors):
    """Count in the key /w until `end` is set, at one node after the other."""
    options = ["--cacert", os.path.join(cluster.certs, "ca.pem")] if cluster.tls else []
    while not end.is_set():
        counts[w] += 1
        node = cluster.nodes[counts[w] % 3]
        done = subprocess.run(
            [
                "curl",
                "-sSf",
                "--retry",
                "20",
                "--retry-delay",
                "1",
                "--retry-connrefused",
                *options,
                "-T",
                "-",
                "%s:%d/%d" % (node.url.rpartition(":")[0], node.port, w),
            ],
            input=b"%d" % counts[w],
            capture_output=True,
            check=False,
        )
        if done.returncode != 0:
            errors.append(done.stderr)


def write_on_open_connections(cluster, w, counts, end, errors):
    """Count in the key /w until `end` is set. Use a connection until the node closes
    it, then one to the next node."""
    while not end.is_set():
        node = cluster.nodes[counts[w] % 3]
        try:
            conn = KeepAlive(node)
        except ConnectionRefusedError:
            counts[w] += 1
            continue
        with conn:
            is_open = True
            while is_open and not end.is_set():
                try:
                    r = conn.put("/%d" % w, "%d" % (counts[w] + 1))
                except (OSError, Closed) as e:
                    errors.append("node %d: %r" % (node.id, e))
                    break
                if r.status == 204:
                    counts[w] += 1
                elif r.status != 503:
                    errors.append(r)
                is_open = r.status == 204 and r.headers.get("connection") != "close"


class Sigterm(unittest.TestCase):
    exit_s = 60  # only against a hang; tests/bench/limits requires 5 s

    def test_under_load(self):
        for number in (signal.SIGTERM, signal.SIGINT):
            with self.subTest(number), Cluster(3) as c:
                writers = [Writer(c, "w%d" % i, 1000) for i in range(4)]
                for w in writers:
                    w.start()
                wait_for(lambda writers=writers: sum(len(w.acked) for w in writers) > 50, "writes")
                lead = c.wait_leader()
                lead.signal(number)
                self.assertEqual(lead.wait_exit(self.exit_s), 0)
                done = sum(len(w.acked) for w in writers)
                wait_for(
                    lambda writers=writers, done=done: sum(len(w.acked) for w in writers) > done + 50,
                    "the others to go on",
                )
                lead.start()
                # After a clean end, the log has no torn record.
                self.assertFalse(lead.said("torn"), lead.log())
                for w in writers:
                    w.stop()
                c.wait_leader()
                for w in writers:
                    w.check(c.nodes)

    def test_rolling_restart(self):
        self.check_rolling_restart(None)

    def test_rolling_restart_with_tls(self):
        self.check_rolling_restart("certs")

    def check_rolling_restart(self, certs):
        """No client gets an error. Half of the clients are curl, which repeats a request
        if the connection or the request was refused, but not after it has lost a
        connection. The others do the same on connections that stay open."""
        with Cluster(3, certs=certs) as c:
            end = threading.Event()
            self.addCleanup(end.set)
            errors, counts = [], [0] * (40 if SECS else 8)
            writers = [
                threading.Thread(
                    target=write_with_curl if w % 2 == 0 else write_on_open_connections,
                    args=(c, w, counts, end, errors),
                    daemon=True,
                )
                for w in range(len(counts))
            ]
            for w in writers:
                w.start()
            wait_for(lambda: min(counts) > 1, "a write of each writer")
            restart_all(c, SECS)
            end.set()
            for w in writers:
                w.join()
            self.assertEqual(errors, [])
            for w, count in enumerate(counts):
                self.assertEqual(c[1].get("/%d" % w).body, b"%d" % count)

    def test_leadership_is_handed_over(self):
        with Cluster(3) as c:
            lead = c.wait_leader()
            term = lead.status()["term"]
            others = [n for n in c.nodes if n is not lead]
            self.assertEqual(lead.stop(), 0)
            # The leader ends only after it has received the next term. Without the
            # transfer of leadership, this term would begin 10 s later at the earliest.
            self.assertTrue(any(n.status()["term"] > term for n in others))
            self.assertIsNot(c.wait_leader(), lead)

    def test_without_majority(self):
        with Cluster(3) as c:
            c[2].kill()
            c[3].kill()
            c[1].signal(signal.SIGTERM)
            self.assertEqual(c[1].wait_exit(self.exit_s), 0)

    def test_second_signal_ends_at_once(self):
        """A request without its body delays the exit, so that the second signal takes
        effect."""
        with Cluster(1) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            with c[1].conn() as conn:
                conn.send(b"PUT /k HTTP/1.1\r\nHost: t\r\nContent-Length: 1\r\nExpect: 100-continue\r\n\r\n")
                self.assertIn(b" 100 ", conn.sock.recv(4096))
                c[1].signal(signal.SIGTERM)

                def interrupted():
                    c[1].signal(signal.SIGINT)
                    return c[1].proc.poll() is not None

                wait_for(interrupted, "the end")
            self.assertEqual(c[1].proc.returncode, 128 + signal.SIGINT)
            c[1].start()
            self.assertEqual(c[1].get("/k").body, b"v")

    def test_signals_that_come_together(self):
        """Two signals that arrive together count as one: a terminal and a Procfile
        runner in it both send one, and timeout(1) sends its signal twice."""
        with Cluster(3) as c:
            lead = c.wait_leader()
            lead.pause()
            lead.signal(signal.SIGINT)
            lead.signal(signal.SIGTERM)
            lead.resume()
            self.assertEqual(lead.wait_exit(), 0)
            lead.wait_said("stopped, status 0")
            c.wait_leader()

    def test_signals_during_the_end(self):
        """No signal kills the node. If a busy machine lets the stop take more than a
        second, the node correctly takes one of them as the order to end at once."""
        with Cluster(1) as c:
            for _ in range(20):
                c[1].wait_said("serves clients")  # signal handlers are installed
                began = time.monotonic()
                while c[1].proc.poll() is None:
                    self.assertLess(time.monotonic(), began + 60 * PATIENCE, "it does not end")
                    c[1].signal(signal.SIGTERM)
                if c[1].proc.returncode == 128 + signal.SIGTERM:
                    self.assertGreater(time.monotonic(), began + 0.99)
                    c[1].wait_said("second signal")
                else:
                    self.assertEqual(c[1].proc.returncode, 0)
                    c[1].wait_said("stopped, status 0")
                c[1].start()

    def test_during_start(self):
        with Cluster(1) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            c[1].stop()
            for _ in range(5):
                c[1].start(wait=False)
                c[1].signal(signal.SIGTERM)
                self.assertIn(c[1].wait_exit(), (0, -signal.SIGTERM))
            c[1].start()
            self.assertEqual(c[1].get("/k").body, b"v")

    def test_single_node_stops_at_once(self):
        with Cluster(1) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            self.assertEqual(c[1].stop(), 0)
            self.assertFalse(c[1].said("without waiting"), c[1].log())

    def test_watches_do_not_delay_it(self):
        with Cluster(1) as c, c[1].conn() as conn:
            conn.send(b"GET / HTTP/1.1\r\nHost: t\r\nAccept: text/event-stream\r\n\r\n")
            wait_for(lambda: b"synced" in conn.sock.recv(4096), "the watch")
            self.assertEqual(c[1].stop(), 0)
            self.assertFalse(c[1].said("without waiting"), c[1].log())

    def test_leader_stops_at_once_if_the_others_are_dead(self):
        """The other members have just died, which the raft core has not noticed yet."""
        with Cluster(3) as c:
            lead = c.wait_leader()
            for node in c.others(lead):
                node.kill()
            self.assertEqual(lead.stop(), 0)
            self.assertFalse(lead.said("without waiting"), lead.log())

    def test_closed_terminal_ends_the_node(self):
        """A terminal may send SIGHUP twice: from the shell and from the kernel."""
        with Cluster(3) as c:
            lead = c.wait_leader()
            lead.signal(signal.SIGHUP)
            lead.signal(signal.SIGHUP)
            self.assertEqual(lead.wait_exit(), 0)
            lead.wait_said("terminal")
            self.assertEqual(c.wait_leader().put("/k", "v").status, 204)

    def test_requests_to_reload(self):
        """SIGUSR1 and SIGUSR2 are ignored, because logrotate and other programs send
        them to every daemon."""
        with Cluster(1, start=False) as c:
            c[1].start()
            for number in (signal.SIGUSR1, signal.SIGUSR2):
                c[1].signal(number)
                self.assertEqual(c[1].put("/k", "v").status, 204)

    def test_nohup(self):
        with Cluster(1, start=False) as c:
            command = c[1].command
            c[1].command = lambda **flags: ["nohup"] + command(**flags)
            c[1].start()
            self.assertEqual(c[1].put("/k", "v").status, 204)
            c[1].signal(signal.SIGHUP)
            self.assertEqual(c[1].put("/k", "w").status, 204)
