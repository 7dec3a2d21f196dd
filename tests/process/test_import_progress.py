"""A long import or export shows its progress on a terminal, and clears it at the end.

A command shows nothing in its first half second. So a relay holds back the end of one response
from a real node for longer than that."""

import http.server
import os
import pty
import re
import subprocess
import threading
import time

from tests.lib.python.importing import WithFolder, lines_of
from tests.lib.python.settings import BINARY, PATIENCE

ERASE = "\033[K"
PAIRS = {"/app/a": "1", "/app/b": "2"}


class SlowRelay(http.server.BaseHTTPRequestHandler):
    def do_POST(self):
        body = self.rfile.read(int(self.headers.get("Content-Length", 0)))
        fields = {name: v for name, v in self.headers.items() if name.startswith(("X-", "Accept"))}
        r = self.server.node.http(self.command, self.path, body or None, fields)
        self.send_response(r.status)
        for name, value in r.headers.items():
            if name.startswith("x-") or name == "content-type":
                self.send_header(name, value)
        self.send_header("Content-Length", len(r.body))
        self.end_headers()
        self.wfile.write(r.body[:-2])
        if self.path.startswith(("/v3/kv/range", "/app/")):
            time.sleep(0.8)
        self.wfile.write(r.body[-2:])

    do_GET = do_POST

    def log_message(self, *_):
        pass


class Progress(WithFolder):
    def shown_by(self, command, *words):
        """Run a command with a terminal as its stderr, and return what it wrote there."""
        relay = http.server.HTTPServer(("127.0.0.1", 0), SlowRelay)
        relay.node = self.node
        threading.Thread(target=relay.serve_forever, args=(0.01,), daemon=True).start()
        self.addCleanup(relay.server_close)
        self.addCleanup(relay.shutdown)
        mine, theirs = pty.openpty()
        self.addCleanup(os.close, mine)
        self.addCleanup(os.close, theirs)
        with open(os.path.join(self.dir, "stdout"), "wb") as out:
            subprocess.run(
                [BINARY, command, "http://127.0.0.1:%d" % relay.server_port, *words],
                stdout=out,
                stderr=theirs,
                env=dict(os.environ, TERM="xterm"),
                check=True,
                timeout=60 * PATIENCE,
            )
        os.write(theirs, b"END")
        shown = b""
        while not shown.endswith(b"END"):
            shown += os.read(mine, 65536)
        return shown.decode()

    def check_cleared(self, shown):
        """After each progress line comes another one, or the order to erase it."""
        for rest in shown.split(ERASE + "\r")[1:]:
            self.assertRegex(rest, "^(%s|[a-z ]+: [0-9][a-z0-9 ]+$)" % re.escape(ERASE))

    def test_import(self):
        self.save(lines_of(PAIRS))
        shown = self.shown_by("import", self.path)
        self.assertIn("checking: 0 of 2 keys", shown)
        self.check_cleared(shown)

    def test_export(self):
        self.fill(PAIRS)
        for flags, step in (((), "exporting"), (("--into", os.path.join(self.dir, "files")), "reading")):
            shown = self.shown_by("export", "/app/", *flags)
            self.assertRegex(shown, "%s: 2 keys" % step)
            self.check_cleared(shown)
