"""The editor on the page of the keys says whether its text is saved, and why a write has failed."""

import os
import re
import shutil
import subprocess
import tempfile
import time

import pytest

from tests.lib.python.changes_page import ChangesPage
from tests.lib.python.keys_page import PASSWORD
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow


class Editor(ChangesPage):
    def edit(self, key, value):
        """Write a key, and open it."""
        self.node.put(key, value)
        self.open("#key=" + key)
        self.wait_value(value)

    def test_draft_of_a_new_key(self):
        self.node.put("/app/a", "v")
        self.open()
        self.wait_rows("/app/")
        self.press("New key")
        self.fill("#name", "/fresh")
        self.fill("#value", "draft")
        self.choose("/app/")
        self.wait_texts("#tree .note", "1", "v")
        self.press("New key (not saved)")
        self.assertEqual((self.browser.run("document.querySelector('#name').value"), self.value()), ("/fresh", "draft"))
        self.press("Discard")
        self.wait_texts("#title", "Latest changes")
        self.press("New key")
        self.assertEqual(self.value(), "")

    def test_typing_after_a_save(self):
        self.edit("/k", "one")
        self.fill("#value", "two")
        self.click("#save")
        self.wait_text("#message", "Saved.")
        self.fill("#value", "three")
        self.assertEqual(self.text("#message"), "Not saved.")
        self.fill("#value", "two")
        self.assertEqual(self.text("#message"), "")
        self.fill("#value", "three")
        self.press("Discard")
        self.wait_value("two")

    def test_own_undo_is_not_somebody_else(self):
        self.edit("/k", "one")
        self.fill("#value", "two")
        self.click("#save")
        self.wait_text("#message", "Saved.")
        # The user types before the answer comes.
        self.browser.run(
            "document.querySelector('#message button').click(); document.querySelector('#value').value = 'three'"
        )
        self.wait_text("#message", "You have changed this key since you began this text.")
        self.assertEqual((self.node.get("/k").body, self.value()), (b"one", "three"))

    def test_name_of_a_folder_is_refused(self):
        self.open()
        self.wait_text("#verdict", "is up")
        self.press("New key")
        self.fill("#value", "v")
        for name in ("/", "/app/"):
            self.fill("#name", name)
            self.click("#save")
            self.wait_texts("#message", "Enter a name for the key, such as %stitle." % name)
            self.assertEqual(self.node.get(name).status, 404)

    def test_delete_asks(self):
        self.edit("/k", "one")
        self.click("#delete")
        self.wait_texts("#question h2", "Delete this key?")
        self.press("Cancel")
        self.wait_text("#message", "Nothing was changed.")
        self.assertEqual(self.node.get("/k").body, b"one")

    def test_time_of_the_last_write(self):
        def save():
            self.fill("#value", "two")
            self.click("#save")

        self.edit("/k", "one")
        for version, write in enumerate((save, lambda: self.node.put("/k", "three")), 2):
            second = self.next_second()
            write()
            self.wait_text("#facts", "version %d" % version)
            written = wait_for(lambda: re.match(r"\d\d:\d\d:\d\d", self.text("#facts dd")), "the time")[0]
            seconds = range(second, int(self.cluster.now()) + 1)
            self.assertIn(written, [time.strftime("%H:%M:%S", time.localtime(s)) for s in seconds])

    @pytest.mark.needs("etcdctl")
    def test_copied_commands_work_with_secret(self):
        self.edit("/k", "one")
        folder = tempfile.mkdtemp(dir=self.cluster.dir)
        shutil.copy(self.cluster.secret.ca, os.path.join(folder, "ca.pem"))
        for button, output in (("#curl", "one"), ("#etcdctl", "/k\none\n")):
            self.click(button)
            command = self.text("#command").replace("'admin'", "'admin:%s'" % PASSWORD)  # else it would ask
            done = subprocess.run(
                ["bash", "-c", command], cwd=folder, capture_output=True, text=True, timeout=60, check=False
            )
            self.assertEqual(done.stdout, output, done.stderr)

    def test_emptied_file(self):
        self.node.put("/k", "a line\n")
        self.node.put("/k", "")
        self.open("#key=/k&version=latest")
        self.wait_texts("#about", "1 of 1 line")

    def test_link_to_a_key_beyond_the_first_rows(self):
        for first in range(0, 300, 100):
            keys = (b"/app/%03d" % i for i in range(first, first + 100))
            self.node.call("kv/txn", success=[{"request_put": {"key": key, "value": b"v"}} for key in keys])
        self.node.put("/app/sub/k", "v")
        is_in_sight = """(() => {
            const [tree, row] = ['#tree', '#tree [aria-selected=true]'].map((s) => document.querySelector(s).getBoundingClientRect());
            return row.top >= tree.top && row.bottom <= tree.bottom + 1;
        })()"""
        for key, name in (("/app/250", "250"), ("/app/sub/k", "k"), ("/app/100", "100")):
            self.open("#key=" + key)
            self.wait_texts("#tree [aria-selected=true] .name", name)
            wait_for(lambda: self.browser.run(is_in_sight), "the row to be in sight")

        # Such a key keeps its row as long as it has unsaved edits.
        self.open("#key=/app/250")
        self.wait_texts("#tree [aria-selected=true] .name", "250")
        self.fill("#value", "draft")
        self.choose("000")
        self.wait_texts("#tree li:last-child span", "250", "not saved")

    def test_failures_in_plain_words(self):
        self.edit("/k", "one")
        self.fill("#value", "two")
        self.browser.run("""{
            const ask = fetch;
            const body = '{"message": "etcdserver: request timed out", "code": 4}';
            window.fetch = async (path, options) =>
                options.body?.includes('request_put') ? ((window.fetch = ask), new Response(body, {status: 504})) : ask(path, options);
        }""")
        self.click("#save")
        self.wait_text("#message", "The cluster has not answered in time. It may have been written")
        self.node.kill()
        self.click("#save")
        self.wait_text("#message", "This node did not answer. It may have been written")
        self.choose("/k")
        self.wait_texts("#message", "This node did not answer.")

    def test_buttons_do_not_cover_a_conflict_on_a_phone(self):
        self.browser.resize(390, 600)
        self.addCleanup(self.browser.resize, 1200, 900)
        self.edit("/k", "one")
        self.fill("#value", "mine")
        self.node.put("/k", "theirs")
        self.wait_texts("#theirs .plus .text", "theirs")
        overlap = """(() => {
            document.querySelector('#theirs').scrollIntoView({block: 'end'});
            const [theirs, foot] = ['#theirs', '#foot'].map((s) => document.querySelector(s).getBoundingClientRect());
            return theirs.bottom - foot.top;
        })()"""
        self.assertLess(self.browser.run(overlap), 1)
