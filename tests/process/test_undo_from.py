"""`undo --from` writes one revision, and never overwrites what others write meanwhile.

The node accepts only small requests, so a few keys make many pieces. A relay lets a test act between them."""

import itertools
import re
import signal

from tests.lib.python.commands import run, start_command, wait_result
from tests.lib.python.importing import PIECE, WRITE, WithFolder
from tests.lib.python.keys import revision_of
from tests.lib.python.proxy import Proxy, passed_fields

OLD = {f"/app/{i:02}": "o" * 500 for i in range(30)}
NEW = {f"/app/{i:02}": "n" * 500 for i in range(5, 35)}


class UndoFromBackup(WithFolder):
    def setUp(self):
        self.start(max_value_size="1KiB")
        self.fill(OLD)
        self.backup = self.dir + "/backup"
        run("backup", self.url, self.backup, status=0)
        self.prune(NEW, "/app/", "--yes")
        self.before = self.revision()

    def revision(self):
        return int(revision_of(self.node))

    def undo(self, before=lambda request: None, is_lost=lambda: False, status=0):
        """We call `before` with each write or piece, and drop its response if `is_lost` says so."""

        def relay(request):
            is_write = request.path in (WRITE, PIECE)
            if is_write:
                before(request)
            response = request.ask()
            body = response.read()
            if not (is_write and is_lost()):
                request.reply(response.status, body, passed_fields(response))

        proxy = self.enterContext(Proxy(self.node.port, relay))
        self.process = start_command("undo", proxy.url, "/app/", "--from", self.backup, "--yes")
        return wait_result(self.process, status)

    def test_one_revision(self):
        seen = []
        self.undo(before=lambda _: seen.append(self.pairs()))
        self.assertGreater(len(seen), 2)
        self.assertTrue(seen == [NEW] * len(seen))
        self.assertTrue((self.pairs(), self.revision()) == (OLD, self.before + 1))

    def test_lost_response(self):
        said = self.undo(is_lost=lambda: self.pairs() == OLD).stdout
        self.assertTrue((self.pairs(), self.revision()) == (OLD, self.before + 1))
        self.assertEqual(re.search(r"--to (\d+)", said)[1], str(self.before))

    def test_signal_changes_nothing(self):
        numbers = itertools.count()
        said = self.undo(
            before=lambda _: next(numbers) == 1 and self.process.terminate(), status=-signal.SIGTERM
        ).stderr
        self.assertIn("nothing was changed: interrupted", said)
        self.assertTrue(self.pairs() == NEW)

    def test_busy_keys_are_left_alone(self):
        """The undo would have created, changed and deleted one of them each."""
        busy = dict.fromkeys(("/app/00", "/app/10", "/app/34"), "busy")
        said = self.undo(before=lambda _: [self.node.put(key, b"busy") for key in busy], status=1).stderr
        self.assertIn("32 of 35 changes were written: 3 keys were changed by others", said)
        self.assertTrue(self.pairs() == OLD | busy)

    def test_further_keys_change_all_the_time(self):
        """Another key changes before each attempt, so the undo cannot write all keys at once."""
        numbers, changed = itertools.count(34, -1), {}

        def change_one(request):
            if request.path == WRITE or b"is_last" in request.body:
                key = f"/app/{next(numbers):02}"
                if self.pairs().get(key) == NEW.get(key):
                    self.node.put(key, b"other")
                    changed[key] = "other"

        said = self.undo(before=change_one, status=1).stderr
        self.assertIn(f"{35 - len(changed)} of 35 changes were written: {len(changed)} keys were changed", said)
        self.assertIn(len(changed), range(4, 30))
        self.assertTrue(self.pairs() == OLD | changed)
