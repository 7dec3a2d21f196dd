"""The bases of the tests of the command import, and the undo that it prints."""

import itertools
import json
import os
import signal
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, run, start_command, wait_result
from tests.lib.python.keys import revision_of, stored
from tests.lib.python.proxy import Proxy, passed_fields

TTL = {"X-TTL": "1h"}
WRITE = "/v3/kv/large-txn"
PIECE = "/v3/kv/txn-part"


def as_lines(objects):
    return "".join(json.dumps(o) + "\n" for o in objects)


def lines_of(pairs):
    return as_lines({"key": key, "value": value} for key, value in pairs.items())


def undo_commands(text):
    """Return the commands that an import has printed for its undo."""
    return [line for line in text.splitlines() if " undo " in line and " --to " in line]


def undo(text, status=0, **variables):
    """Paste these commands into a shell. Each must exit with `status`. Returns the last result."""
    results = [run("-c", command, program="bash", status=status, env=variables) for command in undo_commands(text)]
    assert results, text
    return results[-1]


class WithNode(unittest.TestCase):
    def start(self, **flags):
        c = self.enterContext(Cluster(1, flags={name.replace("_", "-"): v for name, v in flags.items()}))
        self.node, self.url, self.dir = c[1], client_url(c[1]), c.dir
        self.path = os.path.join(c.dir, "pairs")

    def save(self, text):
        with open(self.path, "w", encoding="utf-8") as f:
            f.write(text)

    def load(self, text, *flags, status=0):
        """Import a text from a file."""
        self.save(text)
        return run("import", self.url, self.path, *flags, status=status)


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


class WithRelay(WithFolder):
    has_pieces = True  # if not, the node seems to run release 0.9

    def deploy(self, pairs, before=lambda n: None, after=lambda n: None, status=0, is_old=False):
        """Import `pairs` into /app/, and return the command's stderr. We call `before` and `after`
        with the number of each write or piece. If `after` returns "lose", the command gets no response."""
        numbers = itertools.count(1)

        def relay(request):
            n = next(numbers) if request.path in (WRITE, PIECE) else None
            if n:
                before(n)
            if is_old and request.path.startswith(WRITE):
                request.path = "/v3/none"
            if self.node.is_running():
                response = request.ask()
                body = response.read()
                if not self.has_pieces:
                    body = body.replace(b'"weight_max"', b'"any_number"')
                if not n or after(n) != "lose":
                    request.reply(response.status, body, passed_fields(response))

        proxy = self.enterContext(Proxy(self.node.port, relay))
        self.save(lines_of(pairs))
        self.process = start_command(
            "import",
            proxy.url,
            self.path,
            "--prune",
            "/app/",
            "--yes",
            preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
        )
        return wait_result(self.process, status).stderr

    def revision(self):
        return int(revision_of(self.node))
