"""A long import or export shows its progress on a terminal, and clears it at the end.

A command shows nothing in its first half second. So a relay holds back the end of one response
from a real node for longer than that."""

import os
import re
import time

from tests.lib.python.importing import WithFolder, lines_of
from tests.lib.python.proxy import Proxy, passed_fields
from tests.lib.python.terminal import shown_on

ERASE = "\033[K"
PAIRS = {"/app/a": "1", "/app/b": "2"}


def relay_slowly(request):
    response = request.ask()
    body = response.read()
    fields = {name.lower(): value for name, value in passed_fields(response)}
    request.begin(response.status, {**fields, "content-length": len(body)}.items())
    request.wfile.write(body[:-2])
    if request.path.startswith(("/v3/kv/range", "/app/")):
        time.sleep(0.8)
    request.wfile.write(body[-2:])


class Progress(WithFolder):
    def shown_by(self, command, *words):
        """Run a command with a terminal as its stderr, and return what it wrote there."""
        with Proxy(self.node.port, relay_slowly) as proxy, open(os.path.join(self.dir, "stdout"), "wb") as out:
            return shown_on("stderr", command, proxy.url, *words, stdout=out)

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
