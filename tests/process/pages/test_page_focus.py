"""On the page of the keys, the focus of the keyboard stays near what the user has done."""

import json

import pytest

from tests.lib.python.archives import text_of
from tests.lib.python.changes_page import ChangesPage
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

ENTER = {"type": "keyDown", "key": "Enter", "windowsVirtualKeyCode": 13, "text": "\r"}


class Focus(ChangesPage):
    def setUp(self):
        super().setUp()
        self.let_authors_write()
        self.write("anna", "/a", "1")
        self.begin = self.next_second()
        self.write("ben", "/a", "2")
        self.write("anna", "/b", "v")

    def focus(self, selector):
        wait_for(lambda: self.is_shown(selector), selector)
        self.browser.run("document.querySelector('%s').focus()" % selector)

    def enter(self, selector):
        """Press Enter on an element. The Shift before it tells the page that this is no repeated press."""
        self.focus(selector)
        self.browser.call("Input.dispatchKeyEvent", type="keyDown", key="Shift")
        self.browser.call("Input.dispatchKeyEvent", **ENTER)

    def check_focus(self, selector, text=""):
        """Check the focus after the next frame, in which the browser takes it from hidden elements."""
        self.browser.run("new Promise((done) => requestAnimationFrame(() => setTimeout(done)))")
        matches, html = self.browser.run(
            "[document.activeElement.matches(%s), document.activeElement.outerHTML]" % json.dumps(selector)
        )
        self.assertTrue(matches and text in html, html[:200])

    def test_save_and_its_undo(self):
        self.open("#key=/a")
        self.wait_value("2")
        self.fill("#value", "3")
        self.enter("#save")
        self.wait_text("#message", "Saved.")
        self.check_focus("#save")
        self.enter("#message button")
        self.wait_text("#message", "Undone.")
        self.check_focus("#message")
        # A screen reader moves the focus without a key, so this Enter directly follows the last one.
        self.focus("#history")
        self.browser.call("Input.dispatchKeyEvent", **ENTER)
        self.wait_texts("#history", "Edit")

    def test_question_begins_at_cancel(self):
        self.open("#key=/a")
        self.enter("#delete")
        self.wait_text("#asked", "/a")
        self.check_focus("#question button", "Cancel")

    def test_author_and_undo(self):
        self.open("#at=" + text_of(self.begin))
        self.enter("#authors button")
        self.wait_changes("/b|anna|new: v")
        self.check_focus("#authors button", "anna")
        self.enter("#undo")
        self.enter("#question [data-action]")
        self.wait_text("#message", "Deleted 1 key.")
        self.check_focus("#message")

    def test_foreign_writes(self):
        self.open()
        self.focus("#latest li:last-child button")
        self.write("ben", "/c", "v")
        self.wait_text("#latest", "/c")
        self.check_focus("#latest li:last-child button")

        self.focus("#tree li:nth-child(2)")
        self.write("ben", "/b")
        self.wait_rows("/a", "/c")
        self.check_focus("#tree li", "/c")

        self.choose("/a")
        self.focus("#delete")
        self.write("ben", "/a", "3")
        self.wait_value("3")
        self.check_focus("#delete")

        self.go(text_of(self.begin))
        self.focus("#authors button")
        self.write("admin", "/d", "v")
        self.wait_text("#authors", "admin")
        self.check_focus("#authors button", "ben")

    def test_login(self):
        self.browser.call("Page.close")
        self.new_tab(is_logged_in=False)
        self.open()
        self.fill_login("anna", "wrong")
        self.enter("#submit")
        wait_for(lambda: self.text("#refused"), "the refusal")
        self.check_focus("#password")
        self.log_in("anna")
        self.wait_rows("/a", "/b")
        self.check_focus("main")

        # After this login, the page is not loaded anew.
        self.node.call("auth/user/changepw", name="anna", password="another")
        self.click("#tree li")
        self.try_login("anna", "another")
        wait_for(lambda: self.is_shown("main"), "the page")
        self.check_focus("main")
