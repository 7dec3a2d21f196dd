"""The message about two histories reaches the operator whole, wherever they look. The machines
have long names and paths, so that it is larger than any fixed buffer on its way."""

import html
import json
import os
import socket
import subprocess

from tests.lib.python.commands import outcome, run
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for
from tests.process import strays
from tests.process.strays import WAITS, command_in, url_of, ways_in


class WholeAdvice(strays.Strays):
    def set_up_old_volume(self, n_folders):
        """Leave the third machine with its old volume beside a restored cluster that serves."""
        self.c = self.enterContext(SeatedCluster(3, start=False))
        for node in self.c.nodes:
            node.name += "-" + "n" * 150
            node.data = os.path.join(node.data, *["it's a " + "p" * 190] * n_folders)
            os.makedirs(node.data)
        self.c.start()
        a, b, old = self.c.nodes
        self.fill(a, "early", 5)
        self.back_up(a)
        self.fill(a, "given-up", 5)
        wait_for(lambda: len(strays.keys_of(old)) == 10, "all writes")
        old.kill()
        a.wipe()
        b.wipe()
        self.restore(a)
        self.start([a, b])
        self.wait_voting([a, b])
        self.fill(a, "new", 3)
        return a, b, old

    def wait_message(self, node):
        self.c.wait_reason(node, WAITS)
        self.let_nodes_compare()
        message = node.waits_for()
        self.assertEqual(len(ways_in(message)), 2, message)
        return message

    def status(self, *args):
        """Return the standard output."""
        return run("status", *args).stdout

    def assert_in_status(self, asked, waiting):
        text = self.status(url_of(asked))
        warnings = json.loads(self.status(url_of(asked), "--json"))["warnings"]
        for node in waiting:
            line = "%s says: %s" % (node.name, node.waits_for())
            self.assertEqual(text.count(line + "\n"), 1, text)
            self.assertEqual(sum(warning.endswith(line) for warning in warnings), 1, warnings)
        return text

    def test_one_node_waits_and_then_all(self):
        a, b, old = self.set_up_old_volume(n_folders=12)
        self.start([old])
        message = self.wait_message(old)
        self.assertGreater(len(message), 3000)

        self.assertIn("SAFE TO RESTART", self.assert_in_status(a, [old]))
        self.assertIn("To see the members, ask db", self.assert_in_status(old, [old]))
        self.assertIn(message, self.status(",".join(map(url_of, (old, b)))))
        old.wait_said(message)
        self.assertEqual(json.loads(old.get("/health").body)["reason"], message)
        self.assertEqual(old.get("/readyz").body.decode(), "[-]seat failed: %s\n" % message)
        self.assertEqual(old.get("/").body.decode(), message + "\n")
        page = old.get("/", headers={"Accept": "text/html"}).body.decode()
        self.assertIn("<noscript>%s</noscript>" % html.escape(message, quote=False).replace("&gt;", ">"), page)
        for command, *words in (["get", "/k"], ["put", "/k", "v"], ["health"], ["backup", self.c.dir + "/b"]):
            self.assertIn(message, self.refused(command, url_of(old), *words))
        self.assertIn(message, self.refused("member", "list", url_of(old)))
        self.assertIn(message, self.refused("recover", old.data, "--in-place"))
        self.assertIn(message, outcome("status", url_of(old), "--wait", "--timeout", "1ms")[1])

        # Now nobody has a node that could answer for the cluster.
        b.kill()
        a.wipe()
        self.start([a])
        self.let_nodes_compare()
        self.assertIn("All 2 nodes that answer are waiting", self.assert_in_status(a, [a, old]))
        self.assertEqual(outcome("status", url_of(a))[0], 1)
        grpc = subprocess.run(
            [
                "curl",
                "-si",
                "--http2-prior-knowledge",
                "-H",
                "Content-Type: application/grpc",
                "-d",
                "",
                "http://%s/etcdserverpb.KV/Range" % url_of(old),
            ],
            capture_output=True,
            text=True,
            check=False,
            timeout=60 * PATIENCE,
        ).stdout
        self.assertIn("grpc-message: " + old.waits_for(), grpc)

        way = next(way for way in ways_in(old.waits_for()) if way.startswith("run on " + old.name))
        self.must(*command_in(way), "--force")
        self.c.hurry_until(lambda: len(strays.keys_of(a) or ()) == 10, "the chosen history")

    def test_status_of_systemd(self):
        _, _, old = self.set_up_old_volume(n_folders=5)
        notices = self.enterContext(socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM))
        notices.bind(self.c.dir + "/notify")
        notices.settimeout(60 * PATIENCE)
        old.start(env={"NOTIFY_SOCKET": self.c.dir + "/notify"})
        while WAITS not in (notice := notices.recv(65536).decode()):
            pass
        self.assertGreater(len(notice), 1500)
        self.assertEqual(len(ways_in(notice)), 2, notice)
