"""The page of the keys at an earlier second, with the changes since then."""

import json
import subprocess
import time

import pytest

from tests.lib.python.keys import encoded
from tests.lib.python.keys_page import Page
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow


class Time(Page):
    def setUp(self):
        super().setUp()
        self.put_all({"/k": "old", "/gone": "v", "/config/a": "1", "/config/b": "2"})
        self.next_second()
        self.put_all({"/k": "new", "/later": "v", "/config/a": "one", "/config/c": "3"}, deleted="/gone")
        self.open()
        wait_for(self.rows, "the keys")

    def put_all(self, pairs, deleted="/none"):
        """Write all pairs in one transaction, and therefore in the same second."""

        changes = [{"request_put": {"key": encoded(key), "value": encoded(value)}} for key, value in pairs.items()]
        changes.append({"request_delete_range": {"key": encoded(deleted)}})
        self.assertEqual(self.node.http("POST", "/v3/kv/txn", json.dumps({"success": changes})).status, 200)

    def go_back(self):
        """Show the moment before the last second with changes."""
        wait_for(lambda: self.browser.run("document.querySelectorAll('#bars rect').length"), "the bars")
        self.browser.run(
            "document.querySelector('#time').dispatchEvent("
            "new KeyboardEvent('keydown', {key: 'ArrowLeft', bubbles: true}))"
        )
        wait_for(lambda: not self.browser.run("document.querySelector('#view').hidden"), "the keys of then")

    def changes(self):
        """Return the text of each row in the list of changes, without its time."""
        return self.browser.run(
            "[...document.querySelectorAll('#changed:not([hidden]) #changes li')].map((item) => "
            "item.querySelector('.name').textContent + ': ' + item.querySelector('.what').textContent)"
        )

    def wait_changes(self, *texts):
        wait_for(lambda: sorted(self.changes()) == sorted(texts), texts)

    def open_change(self, key):
        self.browser.run(
            "[...document.querySelectorAll('#changes button')].find((button) =>"
            "button.querySelector('.name').textContent === %s).click()" % json.dumps(key)
        )
        self.wait_text("#title", key)

    def test_what_has_changed(self):
        self.go_back()
        self.wait_changes(
            "/k: old\u00a0\u2192 new",
            "/later: new: v",
            "/gone: v\u00a0\u2192 deleted",
            "/config/a: 1\u00a0\u2192 one",
            "/config/c: new: 3",
        )
        self.wait_text("#since", "5 changes since")
        self.wait_text("#heading", "What has changed since")
        self.node.put("/k", "newer")
        self.wait_text("#changes", "newer")
        self.click("#view")
        self.wait_rows("/config/", "/gone", "/k")
        self.click("#now")
        self.wait_rows("/config/", "/k", "/later")
        self.wait_text("#moment", "Now")

    def test_latest_changes(self):
        """The latest changes are shown until a key is chosen. A click shows the moment
        before the change."""
        self.next_second()
        self.node.http("DELETE", "/config/b")
        self.wait_text("#title", "Latest changes")
        wait_for(lambda: "/config/b2\u00a0\u2192 deleted" in self.text("#latest li"), "the deletion")
        self.click("#latest button")
        self.wait_text("#title", "/config/b")
        self.wait_value("2")
        self.wait_text("#about", "Deleted since then")
        self.click("#restore")
        wait_for(lambda: self.node.get("/config/b").body == b"2", "the key")

    def test_typed_moments(self):
        def go(text):
            self.fill("#go", text)
            self.browser.run("document.querySelector('#go').dispatchEvent(new Event('change'))")

        # The page's clock is behind the node's by up to a second, plus the time of a request.
        moment = int(self.cluster.now())
        self.cluster.pass_time(60, 1000)
        self.browser.call("Page.close")
        self.browser.new_tab()
        self.open()
        wait_for(lambda: self.browser.run("document.querySelectorAll('#bars rect').length"), "the bars")
        for text in (
            "1s",
            time.strftime("%H:%M:%S", time.localtime(moment)),
            time.strftime("%Y-%m-%d %H:%M:%S", time.localtime(moment)),
            time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(moment)),
        ):
            with self.subTest(text):
                go(text)
                self.wait_text("#moment", "As it was at ")
                wait_for(lambda: not self.browser.run("document.querySelector('#view').hidden"), "the keys of then")
                self.click("#now")
                self.wait_text("#moment", "Now")
        go("yesterday")
        self.wait_text("#time-note", "yesterday: this is not a past time")

    def test_key_is_put_back(self):
        self.go_back()
        moment = self.browser.run("location.hash")
        for key, then, now, effect, reverse in (
            ("/k", b"old", b"new", "changes", "changes"),
            ("/gone", b"v", None, "creates", "deletes"),
            ("/later", None, b"v", "deletes", "creates"),
        ):
            with self.subTest(key):

                def wait_key(value, key=key):
                    wait_for(
                        lambda: (
                            (self.node.get(key).status == 404) if value is None else self.node.get(key).body == value
                        ),
                        value,
                    )

                wait_for(lambda key=key: key in str(self.changes()), "the change")
                self.open_change(key)
                wait_for(lambda: not self.browser.run("document.querySelector('#difference').hidden"), "lines")
                self.wait_text("#restore", "(%s 1 key)" % effect)
                self.click("#restore")
                self.wait_text("#message", "Undo (%s 1 key)" % reverse)
                wait_key(then)
                self.assertEqual((self.text("#moment"), self.value()), ("Now", (then or b"").decode()))
                self.click("#message button")
                self.wait_text("#message", "Undone.")
                wait_key(now)
                self.browser.run("location.hash = %s" % json.dumps(moment))
                self.wait_text("#heading", "What has changed since")

    def test_lock_is_left_to_its_client(self):
        self.next_second()
        self.assertEqual(self.node.http("PUT", "/lock", "me", {"X-TTL": "600"}).status, 204)
        self.next_second()
        self.node.http("DELETE", "/lock")
        self.go_back()
        self.wait_changes("/lock: me\u00a0\u2192 deleted")
        self.open_change("/lock")
        self.wait_text("#about", "only its client can restore it")
        self.assertTrue(self.browser.run("document.querySelector('#restore').hidden"))

    def test_folder_is_put_back(self):
        self.go_back()
        self.click("#view")
        self.choose("/config/")
        self.wait_text("#about", "2 keys changed since then")
        self.click("#restore")
        self.wait_text("#question", "2 keys below /config/ will be as they were at ")
        self.wait_text("#question", "This changes 1 key, deletes 1 key.")
        self.assertEqual(self.text("#question button"), "Change 1 key, delete 1 key")
        self.assertEqual(self.node.get("/config/a").body, b"one")
        self.click("#question button")
        self.wait_text("#message", "Changed 1 key, deleted 1 key.")
        self.assertEqual((self.node.get("/config/a").body, self.node.get("/config/c").status), (b"1", 404))
        self.wait_rows("/config/", "a", "b", "/k", "/later")
        self.click("#message button")
        self.wait_text("#question", "will be as they were before. This changes 1 key, creates 1 key.")
        self.click("#question button")
        wait_for(lambda: self.node.get("/config/a").body == b"one", "the undo of the undo")
        self.assertEqual(self.node.get("/config/c").body, b"3")

    def test_all_keys_are_put_back(self):
        self.go_back()
        self.wait_text("#changes", "/gone")
        self.click("#undo")
        self.wait_text("#question", "This changes 2 keys, creates 1 key, deletes 2 keys.")
        self.assertEqual(self.text("#question button"), "Change 2 keys, create 1 key, delete 2 keys")
        self.click("#question button")
        self.wait_text("#message", "Changed 2 keys, created 1 key, deleted 2 keys.")

        # The page is back in the present, and shows the result until a key is chosen.
        self.assertEqual(
            [self.text(part) for part in ("#moment", "#title", "#message button")],
            ["Now", "Restored", "Take this back"],
        )
        self.assertIn("/knew\u00a0\u2192 old", self.text("#undone:not([hidden])"))
        self.assertIsNone(self.browser.run("document.querySelector('#undo').offsetParent"))
        self.wait_rows("/config/", "/gone", "/k")
        self.choose("/k")
        self.wait_value("old")
        wait_for(lambda: self.text("#undone") == "", "the result to go")

    def test_question_is_a_dialog_with_the_values(self):
        self.go_back()
        self.wait_text("#changes", "/gone")
        self.click("#undo")
        self.wait_text("#question:modal", "one\u00a0\u2192 1")
        self.assertEqual(self.text("#question h2"), "Undo these changes?")
        self.wait_text("#question:modal", "3\u00a0\u2192 deleted")
        self.browser.call("Input.dispatchKeyEvent", type="keyDown", key="Escape", windowsVirtualKeyCode=27)
        self.wait_text("#message", "Nothing was changed.")
        self.assertFalse(self.browser.run("document.querySelector('#question').open"))
        self.assertEqual(self.node.get("/config/a").body, b"one")

    def test_folder_is_deleted(self):
        self.choose("/config/")
        self.wait_text("#about", "3 keys")
        self.click("#delete")
        self.wait_text("#question", "3 keys below /config/ will be deleted.")
        self.click("#question button")
        self.wait_text("#message", "Deleted 3 keys.")
        self.wait_rows("/k", "/later")
        self.node.put("/config/since", "v")  # the undo leaves it alone
        self.click("#message button")
        self.wait_text("#question", "3 keys below /config/ will be as they were before.")
        self.click("#question button")
        self.wait_text("#message", "Created 3 keys.")
        self.assertEqual(self.node.get("/config/c").body, b"3")

    def test_many_keys_of_a_folder_are_one_row(self):
        self.next_second()
        self.put_all({"/users/%d/session" % i: "v" for i in range(20)})
        self.go_back()
        self.wait_changes("/users/ \u00b7 20 keys: ")
        self.click("#changes button")
        wait_for(lambda: len(self.changes()) == 21, "its keys")

    def test_link_and_commands(self):
        """The link and the commands lead to what the page shows, also in the past."""
        self.choose("/k")
        self.wait_value("new")
        self.go_back()
        self.wait_value("old")
        self.wait_text("#difference", "new")
        self.click("#curl")
        command = self.text("#command")
        self.assertEqual(
            subprocess.run(["bash", "-c", command + " -s"], stdout=subprocess.PIPE, timeout=60, check=True).stdout,
            b"old",
            command,
        )
        self.click("#etcdctl")
        self.assertRegex(self.text("#command"), r"^etcdctl --endpoints=\S+ get --rev=[0-9]+ -- '/k'$")
        self.click("#link")
        link, moment = self.text("#command"), self.text("#moment")
        self.browser.new_tab()
        self.browser.open(link)
        self.wait_value("old")
        self.assertEqual((self.text("#title"), self.text("#moment")), ("/k", moment))
        self.browser.run("document.querySelector('#blame').open = true")
        self.wait_text("#lines .text", "old")

    def test_history_that_is_forgotten(self):
        """If the history was compacted, the page reports this and shows the current
        state."""
        self.choose("/k")
        self.wait_value("new")
        etag = self.node.put("/k", "newest").headers["etag"].strip('"')
        self.assertEqual(
            self.node.http("POST", "/v3/kv/compaction", json.dumps({"revision": etag, "physical": True})).status, 200
        )
        self.browser.run(
            "document.querySelector('#time').dispatchEvent(new KeyboardEvent('keydown', {key: 'Home', bubbles: true}))"
        )
        wait_for(lambda: "has forgotten" in self.text("#time-note"), "a reason")
        self.wait_text("#moment", "Now")
        self.assertTrue(self.browser.run("document.querySelector('#now').disabled"))
        self.wait_value("newest")
        self.assertIn("has forgotten", self.text("#time-note"))

    def test_begin_of_the_history(self):
        """A link to a moment before the history leads to its beginning, and one to the future to now."""
        self.browser.new_tab()
        self.browser.open("http://127.0.0.1:%d/#key=/k&at=2001-01-01T00:00:00Z" % self.node.port)
        self.wait_text("#since", "the history begins here")
        self.wait_text("#about", "New since then")
        self.browser.new_tab()
        self.browser.open("http://127.0.0.1:%d/#key=/k&at=2999-01-01T00:00:00Z" % self.node.port)
        self.wait_value("new")
        self.wait_text("#message", "because it is in the future")
        self.assertEqual(self.text("#moment"), "Now")

    def test_typed_text_outlasts_a_look_back(self):
        self.choose("/k")
        self.wait_value("new")
        self.fill("#value", "an hour of typing")
        self.go_back()
        self.wait_value("old")
        self.click("#now")
        self.wait_value("an hour of typing")

    def test_new_key_while_the_past_is_shown(self):
        self.go_back()
        self.click("#new")
        self.wait_text("#moment", "Now")
        self.assertEqual(self.text("#title"), "New key")
        self.assertTrue(self.browser.run("document.querySelector('#latest').hidden"))
        self.node.put("/last", "v")
        self.wait_rows("/config/", "/k", "/last", "/later")
        self.go_back()
        self.wait_text("#title", "Choose a change")

    def test_search_in_the_past(self):
        """Later changes do not appear in the result."""
        self.go_back()
        self.click("#view")
        self.fill("#search", "/k")
        self.wait_text("#tree .note", "old")
        self.node.put("/k", "newer")
        self.wait_text("#since", "6 changes since")
        self.assertEqual(self.text("#tree .note"), "old")
