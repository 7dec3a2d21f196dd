"""The bases of the tests of the command import, and the undo that it prints."""

import http.server
import json
import os
import signal
import subprocess
import threading
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, run
from tests.lib.python.keys import revision_of, stored
from tests.lib.python.settings import BINARY, PATIENCE

TTL = {"X-TTL": "1h"}
WRITE = "/v3/kv/large-txn"


def as_lines(objects):
    return "".join(json.dumps(o) + "\n" for o in objects)


def lines_of(pairs):
    return as_lines({"key": key, "value": value} for key, value in pairs.items())


def undo_commands(text):
    """Return the commands that an import has printed for its undo."""
    return [line for line in text.splitlines() if " undo " in line and " --to " in line]


def undo(text, **variables):
    """Paste these commands into a shell."""
    commands = undo_commands(text)
    assert commands, text
    r = subprocess.run(
        ["bash", "-ec", "\n".join(commands)],
        env=dict(os.environ, **variables),
        capture_output=True,
        text=True,
        timeout=60 * PATIENCE,
        check=False,
    )
    assert r.returncode == 0, r


class WithNode(unittest.TestCase):
    def start(self, **flags):
        c = Cluster(1, flags={name.replace("_", "-"): v for name, v in flags.items()})
        self.addCleanup(c.__exit__, None, None, None)
        self.node, self.url, self.dir = c[1], client_url(c[1]), c.dir
        self.path = os.path.join(c.dir, "pairs")

    def save(self, text):
        with open(self.path, "w", encoding="utf-8") as f:
            f.write(text)

    def load(self, text, *flags, status=0):
        """Import a text from a file."""
        self.save(text)
        r = run("import", self.url, self.path, *flags)
        self.assertEqual(r.returncode, status, r.stderr)
        return r


class WithFolder(WithNode):
    def setUp(self):
        self.start()

    def fill(self, pairs):
        self.load(lines_of(pairs))

    def pairs(self):
        return {key.decode(): value.decode() for key, value in stored(self.node).items()}

    def prune(self, pairs, prefix, *flags, status=0):
        return self.load(lines_of(pairs), "--prune", prefix, *flags, status=status)

    def check_refused(self, text, reason, *flags):
        before = revision_of(self.node)
        self.assertIn(reason, self.load(text, *flags, status=1).stderr)
        self.assertEqual(revision_of(self.node), before)


class Relay(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        s = self.server
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        is_write = self.path == WRITE
        s.n_writes += is_write
        if is_write:
            s.before(s.n_writes)
        fields = {name: v for name, v in self.headers.items() if name.startswith(("X-", "Accept"))}
        path = "/v3/none" if s.is_old and self.path.startswith(WRITE) else self.path
        if not s.node.is_running():
            return
        r = s.node.http(self.command, path, body or None, fields)
        if is_write and s.after(s.n_writes) == "lose":
            return
        self.send_response(r.status)
        for name, value in r.headers.items():
            if name.startswith("x-") or name == "content-type":
                self.send_header(name, value)
        self.send_header("Content-Length", len(r.body))
        self.end_headers()
        self.wfile.write(r.body)

    do_GET = do_POST

    def log_message(self, *_):
        pass


class WithRelay(WithFolder):
    def deploy(self, pairs, before=lambda n: None, after=lambda n: None, status=0, is_old=False):
        """Import `pairs` into /app/, and return the command's stderr. We call `before` and `after`
        with the number of each write. If `after` returns "lose", the command gets no response."""
        relay = http.server.HTTPServer(("127.0.0.1", 0), Relay)
        vars(relay).update(node=self.node, before=before, after=after, is_old=is_old, n_writes=0)
        threading.Thread(target=relay.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(relay.server_close)
        self.addCleanup(relay.shutdown)
        self.save(lines_of(pairs))
        with subprocess.Popen(
            [BINARY, "import", "http://127.0.0.1:%d" % relay.server_port, self.path, "--prune", "/app/", "--yes"],
            stdout=subprocess.DEVNULL,
            stderr=subprocess.PIPE,
            text=True,
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
        ) as self.process:
            said = self.process.communicate(timeout=60 * PATIENCE)[1]
        self.assertEqual(self.process.returncode, status, said)
        return said

    def revision(self):
        return int(revision_of(self.node))
