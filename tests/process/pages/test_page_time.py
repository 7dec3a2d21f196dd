"""The page of the keys: what has happened in a stretch of time, and undoing it."""

import base64
import json
import os
import re
import time

import pytest

from tests.lib.python.archives import text_of
from tests.lib.python.changes_page import STOP_THE_AXIS, ChangesPage
from tests.lib.python.keys_page import on_both_clusters
from tests.lib.python.settings import ROOT
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

ZONES = {"UTC": "UTC", "JST-9": "Asia/Tokyo", "CET-1CEST,M3.5.0,M10.5.0/3": "Europe/Berlin"}

# Requests that contain a text wait from hold(text) until release(text). `held` has the texts for
# which a request is waiting.
HOLD = """{
    const [realFetch, gates, openers] = [fetch, new Map(), new Map()];
    window.held = new Set();
    window.hold = (text) => { gates.set(text, new Promise((done) => { openers.set(text, done); })); };
    window.release = (text) => { openers.get(text)?.(); gates.delete(text); held.delete(text); };
    window.fetch = async (url, options) => {
        for (const [text, gate] of gates) {
            if (`${url} ${options?.body}`.includes(text)) {
                held.add(text);
                await gate;
            }
        }
        return realFetch(url, options);
    };
}"""


class Stretch(ChangesPage):
    def txn(self, *changes):
        self.assertEqual(self.node.http("POST", "/v3/kv/txn", json.dumps({"success": changes})).status, 200)

    def put_many(self, prefix, n):
        self.txn(*({"request_put": {"key": base64.b64encode(b"%s%04d" % (prefix, i)).decode()}} for i in range(n)))

    def test_what_happened(self):
        self.let_authors_write()
        self.write("anna", "/a", "1")
        self.write("anna", "/gone", "v")
        begin = self.next_second()
        self.write("ben", "/a", "2")
        self.write("ben", "/a", "3")
        self.write("anna", "/gone")
        self.write("ben", "/new", "x")
        end = self.next_second()
        self.write("anna", "/a", "4")

        # The first request for the changes gets no answer, so the page repeats it.
        self.browser.before_page("""
            const ask = window.fetch;
            window.fetch = (path, options) => {
                const isLost = !window.hasLost && options.headers?.['X-Until'] !== undefined;
                window.hasLost ||= isLost;
                return isLost ? Promise.reject(new TypeError('no answer')) : ask(path, options);
            };""")
        self.browser.open("http://127.0.0.1:%d/#at=%s&until=%s" % (self.node.port, text_of(begin), text_of(end)))
        self.wait_changes("/new|ben|new: x", "/gone|anna|v → deleted", "/a|ben|2 → 3", "/a|ben|1 → 2")
        self.wait_text("#heading", "What happened from ")
        self.wait_text("#since", "4 changes")
        self.press("Compare " + self.text("#moment").replace(" to ", " with "))
        self.wait_changes("/new|ben|new: x", "/gone|anna|v → deleted", "/a|ben|1 → 3")
        self.press("List each change")

        # A value that was written after the stretch stays.
        self.press("ben")
        self.wait_changes("/new|ben|new: x", "/a|ben|2 → 3", "/a|ben|1 → 2")
        self.press("Undo the changes of ben for all keys")
        self.wait_text("#question h2", "Undo the changes of ben?")
        self.wait_text("#question", "1 key that was written later stays as it is.")
        self.press("Delete 1 key")
        self.wait_text("#message", "Deleted 1 key.")
        self.assertEqual([self.node.get(key).status for key in ("/a", "/gone", "/new")], [200, 404, 404])
        self.assertEqual(self.node.get("/a").body, b"4")

        # A click on a change shows this one, not later changes of the key.
        self.browser.run("history.back()")
        self.wait_changes("/new|ben|new: x", "/a|ben|2 → 3", "/a|ben|1 → 2")
        self.browser.run("document.querySelector('#changes li:last-child button').click()")
        self.wait_text("#difference .plus .text", "2")
        self.assertEqual(self.text("#difference .minus .text"), "1")

    def test_click_while_a_place_opens(self):
        """The click wins, whether the page gets the key's value before the place or after it."""
        self.node.put("/a", "old a")
        self.node.put("/b", "old b")
        begin = self.next_second()
        self.node.put("/a", "new a")
        self.node.put("/b", "new b")
        self.next_second()
        self.browser.before_page(HOLD)
        self.open()
        self.wait_rows("/a", "/b")
        for waits_for_value in (True, False):
            self.browser.run("hold('/times'); location.hash = 'key=/a&at=%s'" % text_of(begin))
            wait_for(lambda: self.browser.run("held.has('/times')"), "the page to ask for the clock")
            if waits_for_value:
                self.choose("/b")
                self.wait_value("new b")
            else:
                self.browser.run("hold(btoa('/b'))")
                self.choose("/b")
            self.browser.run("release('/times')")
            self.wait_text("#heading", "What has changed since")
            self.browser.run("release(btoa('/b'))")
            self.wait_text("#difference:not([hidden]) .minus .text", "old")
            self.assertEqual(self.text("#title"), "/b")
            self.browser.run("location.hash = ''")
            self.wait_text("#title", "Latest changes")

    def reopen(self):
        """Open the address of the page in another tab, as the receiver of a link does."""
        url = self.browser.run("location.href")
        self.browser.call("Page.close")
        self.new_tab()
        self.browser.open(url)
        return url

    def test_links_keep_what_was_chosen(self):
        self.let_authors_write()
        self.write("anna", "/a", "0")
        begin = self.next_second()
        for author, value in (("anna", "1"), ("ben", "2"), ("ben", "3")):
            self.write(author, "/a", value)
        end = self.next_second()
        stretch = "http://127.0.0.1:%d/#at=%s&until=%s" % (self.node.port, text_of(begin), text_of(end))
        self.browser.open(stretch)
        self.press("ben")
        self.wait_changes("/a|ben|2 → 3", "/a|ben|1 → 2")
        self.click("#changes li:last-child button")
        wait_for(lambda: "version=" in self.browser.run("location.hash"), "the URL")
        url = self.reopen()
        self.wait_changes("/a|ben|2 → 3", "/a|ben|1 → 2")
        self.wait_text("#difference .plus .text", "2")
        self.wait_text("#changes [aria-current=true] .what", "→ 2")
        self.assertEqual(self.browser.run("location.href"), url)

        self.press("ben")
        self.click("#compare")
        self.reopen()
        self.wait_changes("/a|anna, ben|0 → 3")
        self.press("All keys")
        self.reopen()
        self.wait_text("#heading", "Keys as they were")
        self.browser.open(stretch + "&by=%3cb%3ecarla")
        self.wait_text("#none", "There are no changes of this author.")
        self.press("<b>carla")
        self.wait_changes("/a|ben|2 → 3", "/a|ben|1 → 2", "/a|anna|0 → 1")
        self.browser.run("history.back()")
        self.wait_text("#authors [aria-pressed=true]", "<b>carla")

    def test_links_keep_the_version(self):
        for value in "123":
            self.node.put("/a", value)
        self.browser.open("http://127.0.0.1:%d/#key=/a" % self.node.port)
        self.wait_value("3")
        self.click("#history")
        self.reopen()
        self.wait_text("#difference .plus .text", "3")
        self.click("#link")
        self.node.put("/a", "4")
        self.reopen()
        self.wait_text("#difference .plus .text", "3")
        self.click("#versions li:nth-child(2) button")
        self.reopen()
        self.wait_text("#difference .plus .text", "2")
        self.press("Edit")
        wait_for(lambda: self.browser.run("location.hash") == "#key=/a", "the URL of the value")
        self.browser.run("location.hash += '&version=999'")
        self.wait_text("#message", "This node has no version of this key with revision 999.")

    def write_twice(self):
        """Return the second between two values of /a."""
        self.node.put("/a", "old")
        second = self.next_second()
        self.node.put("/a", "new")
        return second

    @on_both_clusters
    def test_hour_with_one_digit(self):
        second = self.write_twice()
        self.open()
        self.wait_rows("/a")
        self.go("9:%s%+03d:00" % (time.strftime("%M:%S", time.gmtime(second)), 9 - time.gmtime(second).tm_hour))
        self.wait_changes("/a|%s|old → new" % ("root" if self.has_secret else ""))

    @on_both_clusters
    def test_link_that_was_escaped(self):
        self.open("#key=%2Fa&at=" + text_of(self.write_twice()).replace(":", "%3A").replace("Z", "%2B00%3A00"))
        self.wait_text("#moment", "As it was at ")
        self.wait_value("old")
        self.assertEqual(self.text("#message"), "")

    def test_recent_time_while_the_clock_of_the_page_is_behind(self):
        self.node.put("/a", "old")
        self.open()
        self.wait_rows("/a")
        for enter in self.go, lambda at: self.browser.run("location.hash = 'at=%s'" % at):
            self.cluster.pass_time(5, 1000)
            enter(text_of(self.cluster.next_second()))
            self.wait_text("#moment", "As it was at ")
            self.click("#now")
            self.wait_text("#moment", "Now")

    @on_both_clusters
    def test_link_that_cannot_be_read(self):
        at = text_of(self.write_twice())
        for part, why in (
            ("at=noon", "it is not a time"),
            ("at=1", "it is not a time"),
            ("at=2999-01-01", "it is in the future"),
            ("version=3x", "it is not a revision"),
            ("at=%s&until=soon" % at, "it is not a time"),
            ("until=" + at, "the link has no earlier time"),
            ("time=" + at, "it does not know that part"),
        ):
            with self.subTest(part):
                self.open("#key=/a&" + part)
                self.wait_text("#message", 'ignores "%s" in the link, because %s' % (part.split("&")[-1], why))

    @on_both_clusters
    def test_changes_that_are_hard_to_see(self):
        end = "(the line feed at the end)"
        cases = (
            ("a\nb\n", "a\nb", ["-" + end]),
            ("1", "1\n", ["+" + end]),
            ('{"a":1}', '{"a":1}\n', ["+" + end]),
            ("a\r\nb\n", "a\nb\n", ["-a\\r", "+a"]),
            ("a\nb\n", "a \nb\t\n", ["-a", "+a\u2423", "-b", "+b\\t"]),
            ('{"a":1}', '{"a": 1}', ['-{"a":1}', '+{"a": 1}']),
            ("a b", "a\u00a0b", ["-a b", "+a\\u{a0}b"]),
        )
        for i, (before, after, _) in enumerate(cases):
            self.node.put("/%d" % i, before)
            self.node.put("/%d" % i, after)
        changed = (
            "[...document.querySelectorAll('#difference :is(.minus, .plus)')]"
            ".map((row) => row.querySelector('.sign').textContent + row.querySelector('.text').textContent)"
        )
        for i, (_, after, rows) in enumerate(cases):
            with self.subTest(after):
                self.open("#key=/%d&version=latest" % i)
                self.wait_text("#title", "/%d" % i)
                wait_for(lambda want=rows: self.is_shown("#difference") and self.browser.run(changed) == want, rows)
        self.node.put("/1", "1")
        self.open("#")
        self.wait_text("#latest", "only the line end")

    def test_mouse_on_the_axis(self):
        """A click on a bar shows its changes. A drag over several bars shows those of all."""
        self.node.put("/first", "v")
        self.next_second()
        self.node.put("/second", "v")
        self.browser.before_page(STOP_THE_AXIS)
        self.open()
        bars = "[...document.querySelectorAll('#bars rect')].map((bar) => bar.getBoundingClientRect())"
        wait_for(lambda: self.browser.run(bars + ".length") == 2, "two bars")

        def place(i):
            return self.browser.run(bars + ".map(({x, y, width, height}) => [x + width / 2, y + height / 2])[%d]" % i)

        self.mouse("mousePressed", place(0))
        self.mouse("mouseReleased", place(0))
        self.wait_changes("/first||new: v")
        self.assertRegex(self.text("#moment"), " to ")
        self.click("#changes button")
        self.wait_text("#title", "/first")
        wait_for(lambda: "key=/first" in self.browser.run("location.hash"), "the URL")
        self.browser.run("history.back()")
        self.wait_text("#title", "Choose a change")
        self.assertEqual(self.browser.run("document.querySelector('#details').innerText.trim()"), "Choose a change")
        self.mouse("mousePressed", place(0))
        self.mouse("mouseMoved", place(1))
        self.mouse("mouseReleased", place(1))
        self.wait_changes("/second||new: v", "/first||new: v")
        self.browser.run("history.back()")
        self.wait_changes("/first||new: v")
        self.browser.run("history.back()")
        self.wait_text("#moment", "Now")

    def test_deletions_on_the_axis(self):
        """Bars count changes, and deletions have a colour of their own."""
        self.browser.before_page("""
            const ask = window.fetch;
            window.fetch = (path, options) => {
                const now = Math.floor(Date.now() / 1000);
                return String(path).endsWith('/times') ? Promise.resolve(new Response(JSON.stringify({
                    now, revision: 4, oldest: 0, rows: [[now - 90, 2], [now - 60, 3], [now - 30, 4]],
                    changes: [[1000, 0], [10, 5], [1000, 1000]]}))) : ask(path, options);
            };""")
        self.open()
        heights = "[...document.querySelectorAll('#bars rect%s')].map((bar) => Math.round(bar.getAttribute('height')))"
        wait_for(lambda: self.browser.run(heights % "") == [58, 9, 4, 58, 58], "the bars")
        self.assertEqual(self.browser.run(heights % ".deleted"), [4, 58])

    def test_long_list_and_places(self):
        begin = self.next_second()
        for prefix in (b"/users/1", b"/users/2", b"/users/3"):
            self.put_many(prefix, 100)
        self.open()
        self.wait_rows("/users/")
        self.go(time.strftime("%H:%M:%S", time.localtime(begin)))
        self.wait_changes("/users/ · 300 keys||")
        self.click("#changes button")
        wait_for(lambda: len(self.changes()) == 202, "a part of the keys")
        self.press("100 more")
        wait_for(lambda: len(self.changes()) == 301, "all keys")

        # New keys are in their places among the first keys of a long folder.
        self.click("#now")
        self.choose("/users/")
        wait_for(lambda: len(self.rows()) == 202, "the first keys")
        for name in ("10000a", "10050a"):
            self.node.put("/users/" + name, "v")
            wait_for(lambda name=name: name in self.rows(), name)

        # The Back button leads to the key before, and then to the latest changes.
        self.node.put("/a", "1")
        self.node.put("/b", "2")
        for name in ("/a", "/b"):
            self.choose(name)
            self.wait_text("#title", name)
            wait_for(lambda name=name: self.browser.run("location.hash") == "#key=" + name, "the URL")
        self.browser.run("history.back()")
        self.wait_text("#title", "/a")
        self.wait_value("1")

    def test_large_undo(self):
        """An undo in several transactions is undone as a whole. Its answer has only the first revision."""
        self.browser.before_page("""
            const ask = window.fetch;
            window.fetch = async (path, options) => {
                const answer = await ask(path, options);
                if (path.endsWith('/large-txn/check')) {
                    return new Response('request is too large', {status: 400});
                }
                if (options.method !== 'POST' || path.includes('/v3/')) {
                    return answer;
                }
                window.undone = options.headers;
                return new Response(answer.body, {headers: {...Object.fromEntries(answer.headers), 'x-parts': '3'}});
            };""")
        begin = self.next_second()
        last = int(self.node.put("/k", "v").headers["etag"].strip('"'))
        self.browser.open("http://127.0.0.1:%d/#at=%s" % (self.node.port, text_of(begin)))
        self.press("Undo these changes for all keys")
        self.press("Delete 1 key")
        self.wait_text("#message", "Deleted 1 key.")
        self.click("#message button")
        wait_for(
            lambda: (
                self.browser.run("[window.undone['X-Since'], window.undone['X-Until']]") == [str(last), str(last + 3)]
            ),
            "an undo of three revisions",
        )

    def test_old_change_of_a_busy_key(self):
        """A click shows the change, although the key has more than 100 later versions."""
        begin = self.next_second()
        for i in range(120):
            self.node.put("/k", str(i))
        end = self.next_second()
        self.browser.open("http://127.0.0.1:%d/#at=%s&until=%s" % (self.node.port, text_of(begin), text_of(end)))
        self.wait_changes("/k \u00b7 120 changes||")
        self.click("#changes button")
        wait_for(lambda: len(self.changes()) == 121, "each change")
        self.browser.run("document.querySelector('#changes li:nth-last-child(2) button').click()")
        self.wait_text("#difference .minus .text", "0")
        self.assertEqual(self.text("#difference .plus .text"), "1")

    def test_small_change_after_large_ones(self):
        """The latest changes are not read again after each change."""
        for i in range(9):
            self.node.put("/large", str(i) * 100000)
        self.open()
        self.wait_text("#latest", "/large")
        received = "performance.getEntriesByType('resource').reduce((sum, entry) => sum + entry.encodedBodySize, 0)"
        wait_for(lambda: self.browser.run(received) > 900000, "the values")
        before = self.browser.run(received)
        self.node.put("/small", "1")
        self.wait_text("#latest", "/small")
        self.assertLess(self.browser.run(received), before + 100000)

    def test_forgotten_moment(self):
        """A link to a moment that the node has forgotten leads to its oldest state."""
        self.node.put("/k", "old")
        begin = self.next_second()
        etag = self.node.put("/k", "older").headers["etag"].strip('"')
        self.next_second()
        self.node.put("/k", "new")
        self.assertEqual(
            self.node.http("POST", "/v3/kv/compaction", json.dumps({"revision": etag, "physical": True})).status, 200
        )
        self.next_second()
        self.browser.open("http://127.0.0.1:%d/#key=/k&at=%s" % (self.node.port, text_of(begin)))
        self.wait_text("#time-note", "This node has forgotten the state at ")
        self.wait_value("older")

    def test_times_as_in_commands(self):
        """The page and the commands read the same times (tests/unit/os/test_time_text.c)."""
        with open(os.path.join(ROOT, "src/modules/pages/time_text.js"), encoding="utf-8") as f:
            script = f.read()
        with open(os.path.join(ROOT, "tests/unit/os/test_time_text.c"), encoding="utf-8") as f:
            cases = f.read()
        defined = {name: int(value) for name, value in re.findall(r"#define (\w+) +INT64_C\((\d+)\)", cases)}
        none = re.search(r"texts\[\] = \{(.*?)\};", cases, re.S)[1]
        tables = {}
        zone = None
        for found in re.finditer(
            r'use_zone\("([^"]+)"\)|expect(?:_at\((\w+)(?: \+ (\d+))?, |\()"([^"]+)", "([^"]+)"\)', cases
        ):
            if found[1]:
                zone = ZONES[found[1]]
            else:
                tables.setdefault(zone, []).append(
                    [found[4], defined[found[2] or "NOW"] + int(found[3] or 0), found[5]]
                )
        tables["UTC"] += [[text, defined["NOW"], "no moment"] for text in re.findall('"([^"]*)"', none)]
        tables["UTC"] += [
            ["13:40 to 13:50", defined["NOW"], "2026-12-23T13:40:00Z to 2026-12-23T13:50:00Z"],
            ["23:50 to 00:10", defined["NOW"], "2026-12-22T23:50:00Z to 2026-12-23T00:10:00Z"],
            ["2026-12-21 13:40 to 13:50", defined["NOW"], "2026-12-21T13:40:00Z to 2026-12-21T13:50:00Z"],
            ["9:30 to 15:00", defined["NOW"], "2026-12-23T09:30:00Z to 2026-12-23T15:00:00Z"],
            ["23:50 to 0:10", defined["NOW"], "2026-12-22T23:50:00Z to 2026-12-23T00:10:00Z"],
            ["13:50 to 9:30", defined["NOW"], "no moment"],
            ["13:50 to 13:40", defined["NOW"], "no moment"],
            ["10m to 20m", defined["NOW"], "no moment"],
        ]
        self.assertGreater(sum(map(len, tables.values())), 70)
        for zone, rows in tables.items():
            self.browser.call("Emulation.setTimezoneOverride", timezoneId=zone)
            self.assertEqual(
                self.browser.run(
                    """(() => { %s
                const print = (second) => new Date(1000 * second).toISOString().replace('.000', '');
                return %s.map(([text, now, want]) => {
                    const [begin, end] = parseStretch(text, now);
                    const got = Number.isNaN(begin) ? 'no moment' : end === null ? print(begin) : `${print(begin)} to ${print(end)}`;
                    return got === want ? '' : `${text}: ${got}, not ${want}`;
                }).join(''); })()"""
                    % (script, json.dumps(rows))
                ),
                "",
            )
