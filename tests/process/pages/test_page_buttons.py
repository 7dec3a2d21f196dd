"""The buttons that write on the page of the keys. Each carries out what was on the screen,
once, and only if nobody else has written since.

We use a real mouse and keyboard. Their events carry the times that we choose, so an interval
between two clicks does not depend on the speed of this machine."""

import base64
import collections
import glob
import json
import os
import re
import time
import unittest

import pytest

from tests.lib.python.keys_page import Page, on_both_clusters
from tests.lib.python.settings import ROOT
from tests.lib.python.users import add_user, basic
from tests.lib.python.waiting import wait_for

# Lets a test disturb the page's writes. They wait while window.isHeld is true, and
# window.fate says what happens to the next one.
DISTURB = """{
    const ask = window.fetch;
    const fates = {
        cut: (send) => send().then(() => Promise.reject(new TypeError('Failed to fetch'))),
        timeout: (send) => send().then(() => new Response('timed out', {status: 504})),
        repeated: (send) => send().then(send),
        refused: () => new Response('{"message": "etcdserver: no leader", "code": 14}', {status: 503}),
    };
    window.fetch = async (path, options) => {
        const send = () => ask(path, options);
        if (!/txn$/.test(path) || !/request_(put|delete)/.test(options.body)) {
            return send();
        }
        for (window.hasHeld = window.isHeld; window.isHeld;) {
            await new Promise((done) => { setTimeout(done, 5); });
        }
        const fate = fates[window.fate] ?? send;
        window.fate = window.hasHeld = undefined;
        return fate(send);
    };
}"""

OLD, NEW = {"a": "old", "b": "old"}, {"a": "new", "b": "new"}
CONFIRM = "#question [data-action]"

# `selector` finds the button, `keys` is what the folder holds after its write, `done` is the
# page's message then, and `asks` says whether a question comes first.
Button = collections.namedtuple("Button", "selector keys done asks")


def scripts():
    """Return the sources of the pages by their names."""
    sources = {}
    for path in glob.glob(os.path.join(ROOT, "src", "modules", "pages", "*.js")):
        with open(path, encoding="utf-8") as f:
            sources[os.path.basename(path)] = re.sub(r"/\*.*?\*/", "", f.read(), flags=re.S)
    return sources


def count_in_scripts(pattern):
    counts = {name: len(re.findall(pattern, source)) for name, source in scripts().items()}
    return {name: n for name, n in counts.items() if n > 0}


def offered_actions():
    return [action for source in scripts().values() for action in re.findall(r"\boffer\('([\w-]+)'", source)]


class Sources(unittest.TestCase):
    def test_every_write_comes_from_an_offered_plan(self):
        """Otherwise EveryButton would not notice a new button."""
        writes = r"request_put|request_delete|kv/put|deleterange|large-txn|X-Undo|'PUT'|'DELETE', |http\('POST'"
        found = count_in_scripts(writes)
        self.assertEqual(found.pop("login.js"), 1)  # it ends a pass, and writes no key
        self.assertEqual(list(found), ["writes.js"])
        self.assertEqual(list(count_in_scripts(r"\b(writeKeys|deleteKeys|undoInParts|requestUndo)\b")), ["writes.js"])
        self.assertEqual(count_in_scripts(r"\bsendPlan\b"), {"writes.js": 1, "actions.js": 1})
        self.assertEqual(count_in_scripts(r"\bcarryOut\b"), {"actions.js": 2})
        self.assertEqual(sum(count_in_scripts(r"\boffer\b").values()), 1 + len(offered_actions()))


class Pressing(Page):
    """Each case works in a new folder, in which anna has changed a and b from "old" to "new"."""

    def setUp(self):
        super().setUp()
        self.let_authors_write()
        self.n_folders = 0
        self.event_time = time.time() + 60
        self.pressed = set()
        self.node.put("/first", "v")
        self.next_second()
        self.browser.before_page(DISTURB)
        # After a real click, unsaved text would keep the tab from closing.
        self.browser.before_page("addEventListener('beforeunload', (event) => event.stopImmediatePropagation())")

    def start(self):
        self.open()
        wait_for(self.rows, "the keys")

    def write(self, author, name, value):
        """Write a key of the folder, or delete it if `value` is None. Return the revision."""
        answer = self.node.http("DELETE" if value is None else "PUT", self.folder + name, value, basic(author))
        self.assertEqual(answer.status, 204)
        return self.revision()

    def new_folder(self):
        self.n_folders += 1
        self.folder = "/%d/" % self.n_folders
        self.first_version = self.write("anna", "a", "old")
        self.write("anna", "b", "old")
        self.begin = self.next_second()
        self.second_version = self.write("anna", "a", "new")
        self.write("anna", "b", "new")
        self.end = self.next_second()
        self.next_second()  # the page's clock may be a second behind

    def revision(self):
        return int(self.node.call("kv/range", basic("anna"), key=b"/")["header"]["revision"])

    def keys(self):
        lines = self.node.get(self.folder, headers={"Accept": "application/x-ndjson"}).body.splitlines()
        return {pair["key"][len(self.folder) :]: pair["value"] for pair in map(json.loads, lines)}

    def go(self, name=None, **place):
        """Show a key of the folder, or the folder itself if `name` is empty."""
        for field in {"at", "until"} & set(place):
            place[field] = time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(place[field]))
        parts = {**({} if name is None else {"key": self.folder + name}), **place}
        self.browser.run("location.hash = %s" % json.dumps("&".join("%s=%s" % part for part in parts.items())))
        if name is None:
            self.wait_text("#changes", self.folder)
        else:
            wait_for(lambda: self.text("#title") == self.folder + name, "the title")

    def on(self, selector, script):
        """Run a script, in which `e` is the element."""
        return self.browser.run("((e) => %s)(document.querySelector(%s))" % (script, json.dumps(selector)))

    def wait_button(self, selector):
        wait_for(lambda: self.on(selector, "e !== null && e.checkVisibility() && !e.disabled"), selector)

    def wait_settled(self):
        wait_for(
            lambda: self.browser.run(
                "!document.body.classList.contains('acting') || "
                "document.querySelector('#question').open || window.hasHeld"
            ),
            "the action",
        )

    def aim(self, selector):
        """Put the pointer and the focus on a button."""
        self.wait_button(selector)
        self.pressed.add(self.on(selector, "e.dataset.action"))
        self.point = self.on(
            selector,
            """{
            e.style = ''; e.scrollIntoView({block: 'center'}); e.focus();
            const {x, y, width, height} = e.getBoundingClientRect();
            return {x: x + width / 2, y: y + height / 2};
        }""",
        )

    def mouse(self, after=5, count=1):
        """Click `after` seconds after the last event. The system takes it for click number `count`."""
        self.event_time += after
        for kind in ("mousePressed", "mouseReleased"):
            self.browser.call(
                "Input.dispatchMouseEvent",
                type=kind,
                button="left",
                clickCount=count,
                timestamp=self.event_time,
                **self.point,
            )

    def key(self, key, code, after=5, **fields):
        self.event_time += after
        self.browser.call(
            "Input.dispatchKeyEvent",
            type="keyDown",
            key=key,
            windowsVirtualKeyCode=code,
            timestamp=self.event_time,
            **fields,
        )

    def enter(self, after=5, **fields):
        self.key("Enter", 13, after, text="\r", **fields)

    def press(self, selector):
        self.aim(selector)
        self.mouse()
        self.wait_settled()

    def carry_out(self, button):
        self.press(button.selector)
        if button.asks:
            self.press(CONFIRM)

    # Each of these leads to a button that writes the key a.

    def to_save(self):
        self.go("a")
        self.wait_value("new")
        self.fill("#value", "mine")
        return Button("#save", {**NEW, "a": "mine"}, "Saved.", False)

    def to_save_new_key(self):
        self.write("anna", "a", None)
        self.click("#new")
        self.fill("#name", self.folder + "a")
        self.fill("#value", "mine")
        return Button("#save", {**NEW, "a": "mine"}, "Saved.", False)

    def to_save_invalid_json(self):
        self.write("anna", "a", "{}")
        self.go("a")
        self.wait_value("{}")
        self.fill("#value", "{")
        return Button("#save", {**NEW, "a": "{"}, "Saved.", True)

    def to_save_merged_text(self):
        self.to_save()
        self.write("ben", "a", "ben's")
        self.wait_text("#conflict:not([hidden]) .plus .text", "ben's")
        self.fill("#value", "mine and ben's")
        return Button("#save", {**NEW, "a": "mine and ben's"}, "Saved.", True)

    def to_delete(self):
        self.go("a")
        self.wait_value("new")
        return Button("#delete", {"b": "new"}, "Deleted.", True)

    def to_undo_write(self):
        self.carry_out(self.to_save())
        return Button("#message button", NEW, "Undone.", False)

    def to_restore_version(self):
        self.go("a", version=self.first_version)
        return Button("#restore", {**NEW, "a": "old"}, "Restored only this key.", True)

    def to_undo_version(self):
        self.go("a", version="latest")
        return Button("#revert", {**NEW, "a": "old"}, "Restored only this key.", False)

    def to_restore_key(self):
        self.go("a", at=self.begin)
        return Button("#restore", {**NEW, "a": "old"}, "Restored only this key.", False)

    def to_undo_key(self):
        self.go("a", at=self.begin, by="anna")
        return Button("#revert", {**NEW, "a": "old"}, "Changed 1 key.", True)

    def to_undo_folder(self):
        self.go("", at=self.begin)
        self.wait_text("#about", "2 keys changed")
        return Button("#restore", OLD, "Changed 2 keys.", True)

    def to_undo_list(self):
        self.go(at=self.begin, until=self.end, by="anna")
        return Button("#undo", OLD, "Changed 2 keys.", True)

    def to_undo_transaction(self):
        puts = [{"request_put": {"key": (self.folder + name).encode(), "value": b"both"}} for name in "ab"]
        revision = self.node.call("kv/txn", basic("anna"), success=puts)["header"]["revision"]
        end = self.next_second()
        self.next_second()
        self.go("", version=revision, at=self.begin, until=end)
        return Button("#restore", NEW, "Changed 2 keys.", True)

    def to_take_back(self):
        self.carry_out(self.to_undo_list())
        return Button("#message button", NEW, "Changed 2 keys.", True)

    def to_delete_folder(self):
        self.go("")
        return Button("#delete", {}, "Deleted 2 keys.", True)

    def to_undo_deletion(self):
        self.carry_out(self.to_delete_folder())
        return Button("#message button", NEW, "Created 2 keys.", True)


@pytest.mark.slow
class EveryButton(Pressing):
    """Each test presses all buttons in one manner."""

    def lure(self):
        """Move the button that has appeared, if there is one, under the pointer. Some layout
        will put it there."""
        self.browser.run(
            """Object.assign((document.querySelector('%s') ?? document.querySelector('#message button'))?.style ?? {},
            {position: 'fixed', zIndex: 1, left: '%dpx', top: '%dpx'}) && 0"""
            % (CONFIRM, self.point["x"] - 15, self.point["y"] - 15)
        )

    def twice(self, button, first, second):
        """Press the button twice, and then also the button of its question. The page has
        finished with the first press when the second one comes."""
        for selector in [button.selector, CONFIRM][: 1 + button.asks]:
            self.assertEqual(self.revision(), self.before)
            self.aim(selector)
            first()
            self.wait_settled()
            self.lure()
            second()
            self.wait_settled()

    def expect(self, keys, n_writes, message):
        self.assertFalse(self.on("#question", "e.open"))
        self.assertEqual((self.keys(), self.revision()), (keys, self.before + n_writes))
        self.assertRegex(self.text("#message"), message)

    def begin_write(self, button):
        """Press the button, and hold its request back."""
        self.browser.run("window.isHeld = true")
        self.carry_out(button)

    def end_write(self):
        self.browser.run("window.isHeld = window.hasHeld = false")
        self.wait_settled()

    def check_double_click(self, button, after, count=1):
        self.twice(button, self.mouse, lambda: self.mouse(after, count))
        self.expect(button.keys, 1, "^" + button.done)

    def check_enter(self, button, after, is_held):
        self.twice(button, self.enter, lambda: self.enter(after, autoRepeat=is_held))
        self.expect(button.keys, 1, "^" + button.done)

    def check_clicks_before_the_answer(self, button):
        self.begin_write(button)
        self.mouse(0.05)
        self.browser.run(
            "document.querySelectorAll('main [data-action]:not(#discard)').forEach((button) => button.click())"
        )
        self.end_write()
        self.expect(button.keys, 1, "^" + button.done)

    def check_foreign_write_first(self, button):
        keys = self.keys()
        self.begin_write(button)
        self.write("ben", "a", "theirs")
        self.end_write()
        self.mouse(0.3)
        self.wait_settled()
        self.expect({**keys, "a": "theirs"}, 1, "Nothing was written|Your text is not saved")

    def check_foreign_write_between(self, button):
        self.carry_out(button)
        self.write("ben", "a", "theirs")
        if self.text("#title") == self.folder + "a":
            self.wait_text("#message", "Somebody has changed this key again")
        self.lure()
        self.mouse(0.4)
        self.wait_settled()
        self.expect({**button.keys, "a": "theirs"}, 2, "^(%s|Somebody has changed this key again)" % button.done)

    def check_every_button(self, check, **arguments):
        self.start()
        for way in [name for name in dir(self) if name.startswith("to_")]:
            try:
                self.new_folder()
                button = getattr(self, way)()
                self.before = self.revision()
                check(button, **arguments)
            except AssertionError as error:
                error.add_note("%s: the page says %r" % (way, self.text("#message")))
                raise
        self.assertEqual(self.pressed, {*offered_actions(), "confirm"})

    @on_both_clusters
    def test_clicks_before_the_answer(self):
        self.check_every_button(self.check_clicks_before_the_answer)

    @on_both_clusters
    def test_quick_double_click(self):
        self.check_every_button(self.check_double_click, after=0.15)

    @on_both_clusters
    def test_slow_double_click(self):
        self.check_every_button(self.check_double_click, after=0.9)

    @on_both_clusters
    def test_double_click_by_the_system(self):
        self.check_every_button(self.check_double_click, after=3, count=2)

    @on_both_clusters
    def test_enter_twice(self):
        self.check_every_button(self.check_enter, after=0.3, is_held=False)

    @on_both_clusters
    def test_enter_held_down(self):
        self.check_every_button(self.check_enter, after=2, is_held=True)

    @on_both_clusters
    def test_foreign_write_first(self):
        self.check_every_button(self.check_foreign_write_first)

    @on_both_clusters
    def test_foreign_write_between(self):
        self.check_every_button(self.check_foreign_write_between)


@pytest.mark.slow
class WhatIsWritten(Pressing):
    def setUp(self):
        super().setUp()
        self.new_folder()
        self.start()

    @on_both_clusters
    def test_deletion_takes_only_the_keys_that_were_shown(self):
        self.press(self.to_delete_folder().selector)
        self.assertEqual(self.text(CONFIRM), "Delete 2 keys")
        self.write("ben", "c", "theirs")
        self.press(CONFIRM)
        self.assertEqual(self.text("#message"), "Somebody has written a key below /1/ meanwhile. Nothing was written.")
        self.assertEqual(self.keys(), {**NEW, "c": "theirs"})

    @on_both_clusters
    def test_undo_of_a_key_keeps_other_authors(self):
        self.write("ben", "a", "ben's")
        self.write("anna", "a", "newest")
        self.write("ben", "b", "ben's")
        self.go("a", at=self.begin)
        self.wait_text("#restore", "Restore the state of")
        self.wait_text("#authors", "anna")
        self.browser.run(
            "[...document.querySelectorAll('#authors button')].find((b) => b.textContent === 'anna').click()"
        )
        self.assertEqual(
            (self.on("#restore", "e.hidden"), self.text("#revert")),
            (True, "Undo the changes of anna for this key only"),
        )
        self.press("#revert")
        self.wait_text("#question", "newest\u00a0\u2192 ben's")
        self.press(CONFIRM)
        self.go("b", at=self.begin, by="anna")
        self.press("#revert")
        self.wait_text("#message", "There is nothing to restore. 1 key that was written later stays as it is.")
        self.go("", at=self.begin, by="anna")
        self.press("#restore")
        self.wait_text("#message", "There is nothing to restore below /1/.")
        self.assertEqual(self.keys(), {"a": "ben's", "b": "ben's"})

    @on_both_clusters
    def test_restored_version_has_its_exact_bytes(self):
        values = [b"one\r\ntwo\nthree", b'{"a":1,  "b":2}', b"\x00\xff", b"\xef\xbb\xbfone\n"]
        revisions = [self.write("anna", "a", value) for value in values]
        self.write("ben", "a", "ONE\ntwo\nthree\nfour\n")
        for value, revision in zip(values, revisions, strict=True):
            self.go("b")
            self.go("a", version=revision)
            self.wait_button("#restore")
            self.assertTrue(self.on("#revert", "e.disabled"))  # it would revert later changes, too
            self.press("#restore")
            self.press(CONFIRM)
            self.assertEqual(self.node.get("/1/a").body, value)

    @on_both_clusters
    def test_history_stays_at_its_version(self):
        self.wait_button(self.to_undo_version().selector)
        self.write("ben", "a", "theirs")
        wait_for(lambda: self.on("#revert", "e.disabled"), "the new version")
        self.assertEqual(self.text("#difference .plus .text"), "new")

    @on_both_clusters
    def test_saving_again_writes_nothing(self):
        self.carry_out(self.to_save())
        revision = self.revision()
        self.press("#save")
        self.assertEqual((self.revision(), self.text("#message")), (revision, "Saved. Undo (changes 1 key)"))

    @on_both_clusters
    def test_merge_outlasts_a_look_at_another_key(self):
        self.to_save_merged_text()
        self.go("b")
        self.go("a")
        self.wait_text("#conflict:not([hidden]) .plus .text", "ben's")
        self.press("#save")
        self.assertEqual(
            [self.text("#question .%s .text" % sign) for sign in ("minus", "plus")], ["ben's", "mine and ben's"]
        )
        self.press(CONFIRM)
        self.assertEqual((self.keys()["a"], self.on("#conflict", "e.hidden")), ("mine and ben's", True))
        self.press("#message button")
        self.assertEqual(self.keys()["a"], "ben's")

    @on_both_clusters
    def test_same_undo_after_it_was_taken_back(self):
        self.carry_out(self.to_take_back())
        self.assertEqual(self.keys(), NEW)
        self.carry_out(self.to_undo_list())
        self.assertEqual(self.keys(), OLD)

    @on_both_clusters
    def test_lost_answers(self):
        for way in (self.to_save, self.to_undo_list, self.to_delete_folder):
            for fate, message in (
                ("cut", "may have been written|has your value"),
                ("timeout", "may have been written|has your value"),
                ("repeated", "already as you wanted|has your value"),
                ("refused", "No leader. Nothing was written"),
            ):
                self.new_folder()
                button = way()
                self.browser.run("window.fate = '%s'" % fate)
                self.carry_out(button)
                self.assertRegex(self.text("#message"), message)
                self.assertEqual(self.keys(), NEW if fate == "refused" else button.keys)

    @on_both_clusters
    def test_undo_that_the_node_has_to_write(self):
        """Only the node can give a key its lease back, or write more than fits into a request."""
        self.node.call("lease/grant", ID=7, TTL=6000)
        for lease, value in ((7, b"leased"), (0, b"x" * 900000)):
            self.new_folder()
            for name in (b"a", b"b"):
                self.node.call("kv/put", key=self.folder.encode() + name, value=value, lease=lease)
            self.begin = self.next_second()
            for name in "ab":
                self.write("anna", name, "new")
            self.next_second()
            self.next_second()
            self.go("", at=self.begin, by="anna")
            self.press("#restore")
            self.write("ben", "b", "theirs")
            self.press(CONFIRM)
            self.assertEqual(
                self.text("#message"), "Changed 1 key. 1 key that was written later stays as it is. Take this back"
            )
            pair = self.node.call("kv/range", key=self.folder.encode() + b"a")["kvs"][0]
            self.assertEqual((base64.b64decode(pair["value"]), int(pair.get("lease", 0))), (value, lease))

    @on_both_clusters
    def test_enter_opens_a_key_of_the_present_search(self):
        self.fill("#search", "first")
        self.wait_rows("/first")
        self.on("#search", "{ e.focus(); e.select(); }")
        self.browser.call("Input.insertText", text="/1/b")
        self.enter()
        wait_for(lambda: self.text("#title").startswith("/"), "a key")
        self.assertEqual(self.text("#title"), "/1/b")

    @on_both_clusters
    def test_buttons_leave_the_cursor_visible(self):
        self.write("anna", "a", "line\n" * 300 + "last")
        for size in ((1200, 700), (390, 420)):
            self.browser.resize(*size)
            self.go("b")
            self.go("a")
            self.on("#value", "{ e.focus(); e.setSelectionRange(0, 0); e.scrollTop = 0; scrollTo(0, 0); }")
            self.key("End", 35, modifiers=2)
            self.key("x", 88, text="x")
            self.assertTrue(self.value().endswith("x"))
            # The last line ends 11 px above the lower edge of the editor.
            wait_for(
                lambda: self.on(
                    "#value",
                    "e.getBoundingClientRect().bottom - 11 + e.scrollHeight - e.clientHeight - e.scrollTop"
                    " <= Math.min(innerHeight, document.querySelector('#foot').getBoundingClientRect().top)",
                ),
                "the last line to be above the buttons",
            )


@pytest.mark.slow
class LimitedRights(Pressing):
    is_logged_in = False

    def start(self):
        self.open()
        self.log_in("carla")
        wait_for(self.rows, "the keys")

    def change_folders(self, n):
        """Let anna change the key a in the folders /1/ to /n/, and show these changes."""
        for _ in range(n):
            self.new_folder()
        begin = self.next_second()
        for i in range(1, n + 1):
            self.folder = "/%d/" % i
            self.write("anna", "a", "bad")
        self.next_second()
        self.next_second()
        self.start()
        self.go(at=begin)
        return begin

    def values(self):
        return [self.node.get("/%d/a" % i, headers=basic("anna")).body for i in (1, 2)]

    @on_both_clusters
    def test_undo_with_two_prefixes(self):
        add_user(self.node, "carla", read=["/3/"], write=["/1/", "/2/"])
        self.change_folders(2)
        before = self.revision()
        self.carry_out(Button("#undo", None, None, True))
        self.assertEqual((self.values(), self.revision()), ([b"new", b"new"], before + 1))
        self.carry_out(Button("#message button", None, None, True))
        self.assertEqual(self.values(), [b"bad", b"bad"])

    @on_both_clusters
    def test_refusal_names_the_key(self):
        add_user(self.node, "carla", read=["/"], write=["/1/"])
        begin = self.change_folders(2)
        self.press("#undo")
        self.assertRegex(self.text("#message"), r"^Nothing was written\. .*carla may not write /2/a\b")
        self.assertRegex(self.text("#message"), "choose one of them or their folder.* grant carla --write /2/a$")
        self.carry_out(self.to_delete_folder())
        self.assertRegex(
            self.text("#message"), r"^Nothing was written\. .*carla may not write all keys that begin with /2/"
        )
        self.go("a")
        self.carry_out(Button("#delete", None, None, True))
        self.assertRegex(self.text("#message"), r"^Nothing was written\. .*carla may not write /2/a\b")
        self.assertEqual(self.values(), [b"bad", b"bad"])
        self.folder = "/1/"
        self.go("", at=begin)
        self.carry_out(Button("#restore", None, None, True))
        self.assertEqual(self.values(), [b"new", b"bad"])
