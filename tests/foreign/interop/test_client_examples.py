"""Run the programs of examples/clients against three nodes with TLS, while leaders are killed.
The programs log in with rights for /app/ only. They reach each node through a relay, so that a
test can act after a request has taken effect, and before the program gets the response."""

import base64
import contextlib
import os
import sys
import threading
import time
import unittest

from tests.lib.python import cached, golang, users
from tests.lib.python.cluster import Cluster
from tests.lib.python.processes import Process
from tests.lib.python.proxy import Proxy
from tests.lib.python.relay import Relay
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import ROOT
from tests.lib.python.waiting import wait_for

EXAMPLES = os.path.join(ROOT, "examples", "clients")
LOCK_TTL = 20  # as in the programs
ADMIN = users.basic("root")
JOB = ["took the lock", "finished step 1", "finished step 2", "finished step 3", "released the lock"]


def go_program():
    return golang.program(os.path.join(EXAMPLES, "client.go"))


def python_packages():
    return cached.python_packages("etcd3gw", "etcd3gw==2.8.0")


def prepare():
    go_program()
    python_packages()


class Calling(Relay):
    def __init__(self, node, before_response):
        super().__init__(node.port)
        self.before_response = before_response

    def to_client(self, link, data):
        self.before_response()
        if not link.is_silent:
            super().to_client(link, data)


class Relays(contextlib.ExitStack):
    """A relay for each node, for a with statement. Before one of them passes on bytes from its
    node, it calls `before_response`. If that returns true, all connections break instead."""

    def __init__(self, cluster):
        super().__init__()
        self.before_response = lambda: False
        self.turn = threading.Lock()  # While a test holds this, no response gets through.
        self.errors = []
        self.relays = [self.enter_context(Calling(node, self.call_test)) for node in cluster.nodes]
        self.urls = ",".join(f"127.0.0.1:{relay.port}" for relay in self.relays)
        self.callback(self.end_calls)

    def call_test(self):
        with self.turn:
            try:
                if self.before_response():
                    self.break_connections()
            except Exception as error:  # end_calls() raises it in the thread of the test
                self.errors.append(error)

    def break_connections(self):
        for relay in self.relays:
            relay.hang_up()

    def silence_connections(self):
        for relay in self.relays:
            relay.silence()

    def end_calls(self):
        with self.turn:
            self.before_response = lambda: False
        if self.errors:
            raise self.errors[0]


class Program(Process):
    def lines(self):
        """Return what the program has reported about its steps, without warnings."""
        return [
            line
            for line in self.log().splitlines()
            if line.startswith(("wrote ", "this is ", "took ", "finished ", "released ", "the greeting "))
        ]

    def wait_line(self, line):
        self.wait(lambda: line in self.lines(), "%s to say: %s" % (self, line))

    def greetings(self):
        return [line.split("'")[1] for line in self.lines() if line.startswith("the greeting")]


class Example:
    """The tests for both programs. A subclass has the `command` that runs its program."""

    def setUp(self):
        self.cluster = self.enterContext(Cluster(3, {"tick_ms": 100, "election_ticks": 10}, start=False, certs="certs"))
        self.cluster.flags.update(client_ca=self.cluster.flags["peer_ca"], bcrypt_cost=4)
        self.cluster.start()
        leader = self.cluster.wait_leader()
        users.add_user(leader, "app", write=["/app/"], password="pass:word")
        users.enable_users(leader)
        self.login = {"RAFTEXAMPLE_USER": "app:pass:word"}
        self.relays = self.enterContext(Relays(self.cluster))

    def start_program(self, log="program.log"):
        flags = self.cluster.flags
        program = Program(os.path.join(self.cluster.dir, log)).spawn(
            self.command,
            env={
                "RAFTEXAMPLE_URL": self.relays.urls,
                "RAFTEXAMPLE_CACERT": flags["client_ca"],
                "RAFTEXAMPLE_CLIENT_CERT": flags["cert"],
                "RAFTEXAMPLE_CLIENT_KEY": flags["key"],
                "PYTHONPATH": python_packages(),
                "no_proxy": "127.0.0.1",
                **self.login,
            },
        )
        self.addCleanup(program.kill)
        return program

    def call(self, method, **fields):
        return self.cluster.wait_leader().call(method, ADMIN, **fields)

    def put(self, key, value, **fields):
        return self.call("kv/put", key=key.encode(), value=value.encode(), **fields)

    def find(self, prefix):
        return self.call(
            "kv/range",
            key=prefix.encode(),
            range_end=prefix.encode() + b"\xff",
            sort_target="CREATE",
            sort_order="ASCEND",
        ).get("kvs", [])

    def counter(self):
        found = self.call("kv/range", key=b"/app/counter").get("kvs")
        return int(base64.b64decode(found[0]["value"])) if found else 0

    def count_as_rival(self):
        self.put("/app/counter", str(self.counter() + 1))

    def kill_leader(self):
        """Kill the leader. The previous victim returns first, so that a majority remains."""
        for node in self.cluster.nodes:
            if not node.is_running():
                node.start()
        self.cluster.wait_caught_up()
        self.cluster.wait_leader().kill()

    def test_lost_responses(self):
        """After each write of the program, kill the leader and drop the response."""
        points = [
            lambda: self.find("/app/greeting"),
            self.counter,
            lambda: not self.find("/app/counter-receipts/"),
            lambda: self.call("lease/leases").get("leases"),
            lambda: self.find("/app/lock/"),
            lambda: self.find("/app/job/2"),
            lambda: not self.find("/app/lock/"),
        ]

        def kill_at_next_point():
            if not points or not points[0]():
                return False
            # A rival hides our swap, so that the counter's value does not show who wrote it.
            if points.pop(0) == self.counter:
                self.count_as_rival()
            self.kill_leader()
            return True

        self.relays.before_response = kill_at_next_point
        program = self.start_program()
        program.wait_line("the greeting is 'hello'")
        self.assertEqual(points, [])
        self.assertEqual(program.lines(), ["wrote the greeting", "this is run 1", *JOB, "the greeting is 'hello'"])
        self.assertEqual(self.counter(), 2)

    def test_login_file_is_all_that_it_needs(self):
        with SecretCluster() as c:
            self.assertEqual(c[1].run("user", "add", "app", "--write", "/app/").returncode, 0)
            c[1].kill()
            program = Program(os.path.join(c.dir, "program.log")).spawn(
                self.command,
                env={
                    "RAFTEXAMPLE_LOGIN": os.path.join(c.dir, "app.pem"),
                    "PYTHONPATH": python_packages(),
                    "no_proxy": "127.0.0.1",
                },
            )
            self.addCleanup(program.kill)
            program.wait_line("the greeting is 'hello'")
            self.assertEqual(program.lines(), ["wrote the greeting", "this is run 1", *JOB, "the greeting is 'hello'"])

    def test_swap_that_a_rival_wins(self):
        """A rival counts before each of the first responses, so that the program's reads are
        outdated. The program must not take the rival's write for its own."""
        rivals = []

        def count():
            if len(rivals) < 12 and self.find("/app/greeting"):
                self.count_as_rival()
                rivals.append(self.counter())

        self.relays.before_response = count
        program = self.start_program()
        program.wait_line("took the lock")
        self.assertEqual(program.lines()[1], "this is run 13")
        self.assertEqual(rivals, list(range(1, 13)))

    def wait_for_lock_through(self, fault):
        """The program must keep its lease through a fault of its connections, and the loss of
        the leader."""
        holder = self.call("lease/grant", TTL=600)["ID"]
        self.call("lock/lock", name=b"/app/lock", lease=holder)
        program = self.start_program()
        program.wait(lambda: len(self.find("/app/lock/")) == 2, "the program to join the queue")
        lease = self.find("/app/lock/")[1]["lease"]

        # Nobody renews this lease, so it shows when the program's would have expired.
        self.put("/unrenewed", "", lease=self.call("lease/grant", TTL=LOCK_TTL + 2)["ID"])
        fault()
        self.kill_leader()
        program.wait(lambda: not self.find("/unrenewed"), "a lease to expire")
        self.assertNotIn("took the lock", program.lines())
        self.assertEqual([kv["lease"] for kv in self.find("/app/lock/")], [holder, lease])

        self.call("lease/revoke", ID=holder)
        program.wait_line("released the lock")
        self.assertEqual(self.find("/app/lock/"), [])

    def test_lock_through_broken_connections(self):
        self.wait_for_lock_through(self.relays.break_connections)

    def test_lock_through_silent_connections(self):
        self.wait_for_lock_through(self.relays.silence_connections)

    def test_outage_that_outlasts_the_lease(self):
        """One program watches and another waits for the lock, while the majority is away."""
        watcher = self.start_program()
        watcher.wait_line("the greeting is 'hello'")
        holder = self.call("lease/grant", TTL=600)["ID"]
        self.call("lock/lock", name=b"/app/lock", lease=holder)
        waiter = self.start_program("waiter.log")
        waiter.wait(lambda: len(self.find("/app/lock/")) == 2, "the program to join the queue")
        for node in self.cluster.nodes[1:]:
            node.kill()
        time.sleep(LOCK_TTL + 5)
        for node in self.cluster.nodes[1:]:
            node.start()
        self.cluster.wait_ready()
        self.call("lease/revoke", ID=holder)
        self.put("/app/greeting", "after")
        for program in (watcher, waiter):
            program.wait_line("the greeting is 'after'")

    def test_waiter_whose_lease_ends_queues_again(self):
        """The first lease ends before the program has joined the queue, and the second after."""
        holder = self.call("lease/grant", TTL=600)["ID"]
        self.call("lock/lock", name=b"/app/lock", lease=holder)
        revoked = []

        def revoke_first_lease():
            for lease in self.call("lease/leases").get("leases", []):
                if not revoked and lease["ID"] != holder:
                    revoked.append(self.call("lease/revoke", ID=lease["ID"]))

        self.relays.before_response = revoke_first_lease
        program = self.start_program()
        program.wait(lambda: len(self.find("/app/lock/")) == 2, "the program to join the queue")
        self.call("lease/revoke", ID=self.find("/app/lock/")[1]["lease"])
        self.call("lease/revoke", ID=holder)
        program.wait_line("released the lock")
        self.assertEqual(len(program.said("joining it again")), 2)

    def test_no_write_after_the_lock_is_lost(self):
        def revoke():
            if self.find("/app/job/1") and (queue := self.find("/app/lock/")):
                self.call("lease/revoke", ID=queue[0]["lease"])

        self.relays.before_response = revoke
        program = self.start_program()
        self.assertEqual(program.wait_exit(), 1)
        self.assertTrue(program.said("lost the lock"))
        self.assertEqual(len(self.find("/app/job/")), 1)

    def test_watch_resumes(self):
        program = self.start_program()
        program.wait_line("the greeting is 'hello'")
        values = ["hello"]

        def write_some():
            for _ in range(3):
                values.append("v%d" % len(values))
                revision = self.put("/app/greeting", values[-1])["header"]["revision"]
            return revision

        for _ in range(3):
            with self.relays.turn:
                write_some()
                self.kill_leader()
                write_some()
                self.relays.break_connections()
            program.wait_line("the greeting is '%s'" % values[-1])
        self.assertEqual(program.greetings(), values)

        # If the changes that it has missed are gone, the program reads the current value.
        seen = list(values)
        with self.relays.turn:
            self.call("kv/compaction", revision=write_some())
            self.cluster.wait_caught_up()
            self.relays.break_connections()
        program.wait_line("the greeting is '%s'" % values[-1])
        self.call("kv/deleterange", key=b"/app/greeting")
        program.wait_line("the greeting is ''")
        self.assertEqual(program.greetings(), [*seen, values[-1], ""])

    def test_watch_leaves_a_node_without_a_leader(self):
        program = self.start_program()
        program.wait_line("the greeting is 'hello'")
        self.put("/app/greeting", "before")
        program.wait_line("the greeting is 'before'")
        paused = self.cluster.nodes[1:]
        for node in paused:
            node.pause()
        wait_for(lambda: self.cluster.nodes[0].status()["leader"] == 0, "the loss of the leader")
        program.wait(lambda: program.said(" again: ") or program.said("the next node"), "the watch to end")
        for node in paused:
            node.resume()
        self.put("/app/greeting", "after")
        program.wait_line("the greeting is 'after'")
        self.assertEqual(program.greetings(), ["hello", "before", "after"])

    def test_wrong_password_ends_the_program(self):
        self.login = {"RAFTEXAMPLE_USER": "app:wrong"}
        program = self.start_program()
        self.assertEqual(program.wait_exit(), 1)
        self.assertTrue(program.said("etcdserver: "))

    def test_two_programs_without_tls_or_login(self):
        with Cluster(3) as plain:
            env = {
                "RAFTEXAMPLE_URL": ",".join("http://127.0.0.1:%d" % n.port for n in plain.nodes),
                "PYTHONPATH": python_packages(),
                "no_proxy": "127.0.0.1",
            }
            programs = [Program(os.path.join(plain.dir, name)) for name in ("a.log", "b.log")]
            for program in programs:
                self.addCleanup(program.spawn(self.command, env=env).kill)
            for program in programs:
                program.wait_line("released the lock")
            self.assertCountEqual([program.lines()[1] for program in programs], ["this is run 1", "this is run 2"])
            # If the jobs have not overlapped, the second began after the first had ended.
            first = plain[1].call("kv/range", key=b"/app/job/1")["kvs"][0]
            last = plain[1].call("kv/range", key=b"/app/job/3")["kvs"][0]
            self.assertGreater(int(first["mod_revision"]), int(last["create_revision"]))


class Go(Example, unittest.TestCase):
    @property
    def command(self):
        return [go_program()]


class Python(Example, unittest.TestCase):
    command = [sys.executable, "-u", os.path.join(EXAMPLES, "client.py")]

    def test_every_form_of_a_failed_stream(self):
        """A server in front of a node fails the first watches, in the forms of several releases and
        of a proxy, and passes on all other requests."""
        failures = [
            (503, b'{"error":"no leader","message":"no leader","code":14}'),
            (503, b'{"error":{"grpc_code":14,"http_code":503,"message":"no leader"}}'),
            (200, b'{"error":{"code":14,"message":"no leader"}}\n'),
            (429, b'{"error":{"code":8,"message":"etcdserver: too many requests"}}\n'),
            (502, b"<html>Bad Gateway</html>"),
            (200, b'{"result":{"hea'),
            (403, b'{"error":{"code":7,"message":"the last refusal"}}\n'),
        ]
        plain = self.enterContext(Cluster(1))

        def respond(request):
            if request.path == "/v3/watch":
                status, body = failures.pop(0)
                request.begin(status)
                request.wfile.write(body)
            else:
                request.forward()

        front = self.enterContext(Proxy(plain[1].port, respond))
        self.login = {"RAFTEXAMPLE_URL": front.url}
        program = self.start_program()
        self.assertEqual((program.wait_exit(), failures), (1, []))
        self.assertIn("the last refusal", program.log().splitlines()[-1])
        self.assertFalse(program.said("Traceback"))
