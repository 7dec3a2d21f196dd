"""Run scripts/cluster as a new user does, in a clone with other ports (clone.py)."""

import collections
import json
import os
import pty
import re
import shutil
import signal
import socket
import subprocess
import time

import pytest

from tests.lib.python.commands import run
from tests.lib.python.ports import free_port, is_free
from tests.lib.python.raw_http import http
from tests.process.clone import CloneTest


def is_open(port):
    with socket.socket() as s:
        return s.connect_ex(("127.0.0.1", port)) == 0


class ClusterScript(CloneTest):
    def setUp(self):
        super().setUp()
        self.client_ports = [self.ports[p] for p in (12380, 22380, 32380)]

    def start(self, *args, before=(), **env):
        """Start the script from another directory than the clone."""
        script = os.path.join(self.clone, "scripts", "cluster")
        self.script = self.spawn([*before, script, *args], self.dir, **{"RUNNER": "builtin", **env})

    def start_nodes(self, *args, **env):
        self.start(*args, **env)
        self.wait_for(lambda: "in a browser\n" in self.said(), "the nodes")

    def said(self):
        """Return the output of the script without the lines of the nodes."""
        return "".join(line for line in self.script.log().splitlines(True) if " | " not in line)

    def wait_for(self, condition, what):
        return self.script.wait(condition, what)

    def stop(self, number):
        self.script.signal(number)
        self.check_end()

    def check_end(self):
        self.assertEqual(self.script.wait_exit(60), 0, self.said())
        for port in self.ports.values():
            self.assertTrue(is_free(port), "port %d is still taken" % port)

    def test_runs_three_nodes_and_stops_them(self):
        self.start_nodes()
        self.assertEqual(http(self.client_ports[0], "PUT", "/my-key", "hello").status, 204)
        self.stop(signal.SIGINT)
        # The data is still there after a restart.
        self.start_nodes()
        for port in self.client_ports:
            self.assertEqual(http(port, "GET", "/my-key").body, b"hello", port)
        self.stop(signal.SIGTERM)

    @pytest.mark.slow
    def test_no_signal_is_lost(self):
        """Ctrl-C ends the script at any moment of its wait for the nodes. Its sleep and
        its curl return at once here, so that most signals arrive between them."""
        tools = os.path.join(self.dir, "tools")
        os.mkdir(tools)
        for name in ("sleep", "curl"):
            os.symlink(shutil.which("true"), os.path.join(tools, name))
        port = free_port()
        self.write("Procfile", "node: echo started; exec %s 300 # --port %d\n" % (shutil.which("sleep"), port))
        for attempt in range(100):
            self.start(PATH=tools + os.pathsep + os.environ["PATH"])
            self.wait_for(lambda: self.script.said("node | started"), "the node")
            with socket.socket() as s:
                # With a listener, the script goes on to wait for a leader.
                if attempt % 3 > 0:
                    s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
                    s.bind(("127.0.0.1", port))
                    s.listen()
                    s.settimeout(60)
                    s.accept()[0].close()
                self.script.signal(signal.SIGINT)
                self.assertEqual(self.script.wait_exit(), 0, self.said())

    @pytest.mark.slow
    def test_ctrl_c_in_a_terminal(self):
        """A terminal sends the signal to all commands of the script. The script ends
        only after its nodes."""
        mine, theirs = pty.openpty()
        self.addCleanup(os.close, mine)
        self.addCleanup(os.close, theirs)
        # The first terminal that the leader of a session opens becomes its own.
        self.start(before=["setsid", "sh", "-c", 'exec "$1" <>"$0"', os.ttyname(theirs)])
        self.wait_for(lambda: "in a browser" in self.said(), "the lines")
        os.write(mine, b"\x03")
        self.check_end()
        self.assertEqual(self.said().count("stopping"), 1, self.said())

    def check_printed_commands(self, *args):
        """Run the commands that the script prints: write, read, stop a node, and start
        it again. Returns the command that reads from it."""
        self.start_nodes(*args)
        put, get = re.findall(r"^scripts/cluster: +(curl .*)", self.said(), re.M)
        self.assertEqual(self.output(put), "")
        self.assertEqual(self.output(get), "hello")

        self.output(re.search(r"raftexample2: (kill \d+)\n", self.said())[1])
        directory, restart = self.wait_for(
            lambda: re.search(r"raftexample2 ended .* in (.*) with\nscripts/cluster: +(.*)\n", self.said()),
            "the command that starts the node again",
        ).groups()
        self.assertTrue(os.path.samefile(directory, self.clone))
        self.assertEqual(self.output(put.replace("hello", "again")), "")

        node = self.in_terminal(restart)
        node.wait(lambda: is_open(self.client_ports[1]), "the node to listen")
        self.assertEqual(self.output(get), "again")
        return get

    def test_printed_commands(self):
        self.check_printed_commands()

    @pytest.mark.slow
    def test_printed_commands_with_tls(self):
        get = self.check_printed_commands("--tls")
        self.assertIn(" https://", get)

    @pytest.mark.slow
    def test_printed_commands_with_tls_and_demo(self):
        self.need_demo()
        get = self.check_printed_commands("--tls", "--demo")
        self.assertIn("Coffee", self.output(get.replace("/key", "/metrics")))

    @pytest.mark.slow
    def test_reports_a_killed_node_and_goes_on(self):
        self.start_nodes()
        # Kill a follower, so that the others need no election.
        victim = json.loads(http(self.ports[12379], "GET", "/status").body)["leader"] % 3 + 1
        os.kill(int(re.search(r"raftexample%d: kill (\d+)" % victim, self.said())[1]), signal.SIGKILL)
        self.wait_for(lambda: "raftexample%d ended (status 137)" % victim in self.said(), "its end")
        self.assertNotIn("Killed", self.said())  # a message of bash
        self.assertEqual(http(self.client_ports[victim % 3], "PUT", "/b", "2").status, 204)
        self.stop(signal.SIGINT)

    @pytest.mark.slow
    def test_a_removed_member_does_not_come_up(self):
        """A member that was removed is still in the Procfile."""
        self.start_nodes()
        self.assertEqual(http(self.client_ports[0], "DELETE", "/3").status, 204)
        self.wait_for(lambda: "raftexample3 ended (status 0)" in self.said(), "its end")
        self.stop(signal.SIGINT)
        self.start_nodes()
        self.assertIn("raftexample3 ended (status 0)", self.said())
        self.assertIn("2 of 3 nodes are up", self.said())
        self.assertEqual(re.findall(r"(\w+): kill \d+\n", self.said()), ["raftexample1", "raftexample2"])
        self.stop(signal.SIGINT)

    @pytest.mark.slow
    def test_procfile_as_people_save_it(self):
        """The Procfile has a byte-order mark, CR LF, comments, quotes, variables, and
        no newline at the end."""
        peer, port = free_port(), free_port()
        self.write(
            "Procfile",
            "\ufeff# raftexample9: ./raftexample --port 1\r\n\r\n"
            "alone: ./raftexample --id 1 --cluster 'http://127.0.0.1:%d' "
            '--port "${MY_PORT}" # that is all\r\n'
            "other : sleep 1000" % peer,
        )
        self.start_nodes(MY_PORT=str(port))
        self.assertEqual(http(port, "PUT", "/k", "v").status, 204)
        self.assertIn("curl http://127.0.0.1:%d/key" % port, self.said())
        self.stop(signal.SIGINT)
        self.assertTrue(is_free(port))

    @pytest.mark.slow
    def test_with_a_shell_that_is_not_bash(self):
        """`sh scripts/cluster` works up to the Procfile, which is empty here."""
        self.write("Procfile", "")
        for shell in ("dash", "busybox sh", "bash --posix"):
            words = shell.split()
            if shutil.which(words[0]) is None:
                continue
            with self.subTest(shell):
                p = subprocess.run(
                    [*words, "scripts/cluster"], cwd=self.clone, text=True, capture_output=True, timeout=60
                )
                self.assertEqual((p.returncode, p.stderr), (1, ""), p)
                self.assertIn("the Procfile has no line", p.stdout)

    @pytest.mark.slow
    def test_busy_port_is_a_clear_line(self):
        with socket.socket() as s:
            s.setsockopt(socket.SOL_SOCKET, socket.SO_REUSEADDR, 1)
            s.bind(("127.0.0.1", self.client_ports[2]))
            s.listen()
            self.start()
            self.assertEqual(self.script.wait_exit(), 1, self.said())
        self.assertIn("port %d of raftexample3 is in use" % self.client_ports[2], self.said())

    @pytest.mark.slow
    def test_unknown_runner_is_a_clear_line(self):
        self.start(RUNNER="nothing")
        self.assertEqual(self.script.wait_exit(), 2)
        self.assertIn("RUNNER=nothing is unknown", self.said())

    @pytest.mark.slow
    def test_demo(self):
        """The nodes start with an hour of changes that they did not live through."""
        self.need_demo()
        self.start_nodes("--demo")
        url = "http://127.0.0.1:%d" % self.client_ports[1]
        p = run("changes", url, "/config/", "--since", "50m", status=0)
        self.assertRegex(p.stdout, r' carla +/config/gateway/routes.json\n(.*\n)* +\+ +"timeout": "10s"\n')
        self.assertRegex(p.stdout, r' ben +/config/gateway/routes.json\n(.*\n)* +\+ +"weight": 5,\n')

        # The accident is by far the tallest bar on the time axis of the page.
        times = json.loads(http(self.client_ports[1], "GET", "/times", headers={"Accept": "application/json"}).body)
        minutes = collections.Counter()
        for (second, _), (n, _) in zip(times["rows"], times["changes"], strict=True):
            minutes[second // 60] += n
        (minute, most), (_, next_most) = minutes.most_common(2)
        self.assertGreater(most, 3 * next_most)
        since = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(60 * minute))
        changes = http(
            self.client_ports[1],
            "GET",
            "/prices/",
            headers={"Accept": "application/x-ndjson", "X-Since": since, "X-Limit": "72"},
        ).body.splitlines()
        self.assertEqual([json.loads(line)["value"] for line in changes], ["0.00"] * 72)
