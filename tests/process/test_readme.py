"""Follow the README and the tutorial as a new user does, with the real goreman and etcdctl.

Each command runs once, in the printed order, and must give the printed answer. Only the
ports differ (clone.py). After a command that keeps a terminal busy, the test waits until
its nodes are ready, as a reader does.
"""

import glob
import os
import re
import signal

import pytest

from tests.lib.python.ports import free_port, is_free
from tests.lib.python.raw_http import Closed, http
from tests.lib.python.waiting import wait_for
from tests.process import printed
from tests.process.clone import CloneTest

# Commands that fetch, install or compile. CI runs them before the tests.
NOT_RUN = ("git clone ", "scripts/test", "go install ", "export PATH=")


class Newcomer(CloneTest):
    def wait_healthy(self, process, *peer_ports):
        def is_healthy(port):
            try:
                return http(self.ports[port], "GET", "/health").status == 200
            except OSError, Closed:
                return False

        process.wait(lambda: all(map(is_healthy, peer_ports)), "healthy nodes")

    def start_goreman(self):
        """The reader has exported the secret of a real cluster, which these nodes must not use."""
        goreman = self.in_terminal("RAFTEXAMPLE_SECRET=cluster.secret goreman start")
        self.wait_healthy(goreman, 12379, 22379, 32379)
        return goreman

    def press_ctrl_c(self):
        """Stop the commands of all terminals."""
        for p in reversed(self.processes):
            if p.is_running():
                p.signal(signal.SIGINT)
                self.assertEqual(p.wait_exit(), 0, self.logs())


class Readme(Newcomer):
    @pytest.mark.needs("goreman")
    def test_commands_as_printed(self):
        self.need_demo()
        steps = printed.session(self.moved("README.md"))
        for command, answer in steps:
            if not command.startswith(NOT_RUN):
                self.follow(command, answer)
        for shown in (
            "goreman run stop",
            "goreman run start",
            "-X PUT",
            "-X POST",
            "--join",
            "-X DELETE",
            "If-None-Match",
            "etcdctl",
        ):
            self.assertIn(shown, "\n".join(command for command, _ in steps))

    def follow(self, command, answer):
        if command.startswith("scripts/cluster"):
            script = self.in_terminal(command)
            script.wait(lambda: script.said("in a browser"), "the nodes")
        elif command == "goreman start":
            self.assertEqual(self.start_goreman().said("check --data-dir"), [])
        elif command.startswith("./raftexample --id 4 "):
            self.wait_healthy(self.in_terminal(command), 14379)
            members = "./raftexample member list 127.0.0.1:%d" % self.ports[12380]
            wait_for(lambda: re.search(r"^4 +voter .* up$", self.output(members), re.M), "its vote")
        elif command.startswith("rm "):
            self.press_ctrl_c()
            self.output(command)
            self.assertEqual(glob.glob("**/*.wal", root_dir=self.clone, recursive=True), [])
        else:
            output = self.output(command)
            self.assertTrue(printed.fits(output, answer or ""), "%s\n%s\n%s" % (command, output, self.logs()))
            if re.search(r"-X DELETE \S+/3$", command):
                wait_for(lambda: is_free(self.ports[32380]), "the removed node to end")


class Tutorial(CloneTest):
    def test_commands_as_printed(self):
        """The nodes have their default settings, and nothing waits between the commands."""
        terminal = printed.Terminal(self, self.clone, {"no_proxy": "127.0.0.1", "RAFTEXAMPLE_SECRET": "cluster.secret"})
        for command, shown in printed.session(self.moved("docs/tutorial.md")):
            terminal.type(command, shown)
        self.assertEqual(terminal.type("jobs -r"), "")


@pytest.mark.needs("goreman")
class SingleNode(Newcomer):
    """A single node and node 1 of the Procfile use the same directories."""

    def setUp(self):
        super().setUp()
        self.ports.update({9021: free_port(), 9121: free_port()})
        self.single = "./raftexample --cluster http://127.0.0.1:%d --port %d" % (self.ports[9021], self.ports[9121])

    def advice_of_goreman(self):
        """Write a key to a single node, and return what node 1 of goreman then logs."""
        self.wait_healthy(self.in_terminal(self.single), 9021)
        self.assertEqual(http(self.ports[9121], "PUT", "/old", "1").status, 204)
        self.press_ctrl_c()
        goreman = self.in_terminal("goreman start")
        goreman.wait_said("Terminating raftexample1")
        return goreman.wait_said("a cluster with one member")[0]

    def test_goreman_names_the_directories_to_delete(self):
        named = re.search(r"delete the directories (\S+) and ([^\s,]+)", self.advice_of_goreman())
        self.assertEqual([os.path.normpath(path) for path in named.groups()], ["raftexample-1", "raftexample-1-snap"])
        self.press_ctrl_c()
        self.output("rm -r %s %s" % named.groups())
        self.start_goreman()
        self.assertEqual(http(self.ports[12380], "GET", "/old").status, 404)

    def test_goreman_says_how_to_keep_the_data(self):
        flags = re.search(r"start this node with (--cluster \S+) \(add (--moved) ", self.advice_of_goreman()).groups()
        self.press_ctrl_c()
        self.wait_healthy(self.in_terminal("./raftexample --port %d %s %s" % (self.ports[12380], *flags)), 12379)
        # Under goreman, node 2 began to found a cluster. It must join without these files.
        self.output("rm -rf raftexample-2 raftexample-2-snap")
        self.wait_healthy(
            self.in_terminal(
                "./raftexample --id 2 --cluster 2=http://127.0.0.1:%d --port %d --join http://127.0.0.1:%d"
                % (self.ports[22379], self.ports[22380], self.ports[12380])
            ),
            22379,
        )
        self.assertEqual(http(self.ports[22380], "GET", "/old").body, b"1")

    def test_single_node_after_goreman(self):
        self.start_goreman()
        self.assertEqual(http(self.ports[12380], "PUT", "/old", "1").status, 204)
        self.press_ctrl_c()
        node = self.in_terminal(self.single)
        self.assertEqual(node.wait_exit(), 1, node.log())
        self.assertIn("To create a new cluster, set another --data-dir", node.log())
        self.wait_healthy(self.in_terminal(self.single + " --data-dir single"), 9021)
