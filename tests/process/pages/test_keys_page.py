"""The page of the keys at / of the client port: which requests get it, and what a
browser shows and changes."""

import base64
import gzip
import hashlib
import json
import re
import unittest

import pytest

from tests.lib.python.changes_page import ChangesPage
from tests.lib.python.cluster import Cluster
from tests.lib.python.keys_page import Page, on_both_clusters
from tests.lib.python.raw_http import http as ask
from tests.lib.python.users import ALL_KEYS, add_user, enable_users
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

BROWSER = {"Accept": "text/html,application/xhtml+xml,application/xml;q=0.9,*/*;q=0.8"}


def source(content):
    """Return the source expression of a style or script for the content security
    policy."""
    return "'sha256-%s'" % base64.b64encode(hashlib.sha256(content).digest()).decode()


class Fields(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))

    def get(self, path="/", headers=None):
        return ask(self.cluster[1].port, "GET", path, headers=BROWSER if headers is None else headers)

    def test_page_and_policy(self):
        page = self.get()
        self.assertEqual(page.status, 200)
        self.assertEqual(page.headers["content-type"], "text/html; charset=utf-8")
        self.assertEqual(page.headers["content-security-policy"], "frame-ancestors 'none'")
        policy = re.search(rb'Content-Security-Policy" content="([^"]*)"', page.body)
        for tag in (b"style", b"script"):
            content = re.search(rb"<%s\b[^>]*>(.*?)</%s>" % (tag, tag), page.body, re.S)
            want = "%s-src %s;" % (tag.decode(), source(content[1]))
            self.assertIn(
                want, policy[1].decode(), "put this into the policy of src/modules/pages/keys_page.html: " + want
            )

    def test_other_programs_get_keys(self):
        self.assertEqual(self.get(headers={"Accept": "*/*"}).status, 404)
        self.assertEqual(self.get("/a").status, 404)
        self.assertEqual(self.cluster[1].put("/", "v").status, 204)
        self.assertEqual(self.get(headers={}).body, b"v")


class Keys(ChangesPage):
    @on_both_clusters
    def test_more_keeps_the_previews(self):
        for first in range(0, 300, 100):
            self.node.call(
                "kv/txn",
                success=[{"request_put": {"key": b"/%03d" % i, "value": b"v"}} for i in range(first, first + 100)],
            )
        self.open()
        n_previews = "[...document.querySelectorAll('#tree .note')].filter((note) => note.textContent === 'v').length"
        wait_for(lambda: self.browser.run(n_previews) == 200, "the first previews")
        self.browser.run(
            "window.fewest = 200; new MutationObserver(() => { fewest = Math.min(fewest, %s); })"
            ".observe(document.querySelector('#tree'), {subtree: true, childList: true})" % n_previews
        )
        self.choose("more")
        wait_for(lambda: self.browser.run(n_previews) == 300, "all previews")
        self.assertEqual(self.browser.run("fewest"), 200)

    @on_both_clusters
    def test_tree_follows_changes(self):
        for key in ("/app/a", "/app/b/c", "/z"):
            self.node.put(key, "v")
        self.open()
        self.wait_rows("/app/", "/z")
        self.choose("/app/")
        self.wait_rows("/app/", "a", "b/", "/z")
        self.wait_text("#tree li:nth-child(2) .note", "v")
        self.wait_text("#tree li:nth-child(3) .note", "1")
        self.node.put("/app/new", "v")
        self.wait_rows("/app/", "a", "b/", "new", "/z")
        self.node.http("DELETE", "/app/b/c")
        self.wait_rows("/app/", "a", "new", "/z")
        self.fill("#search", "NEW")
        self.wait_rows("/app/new")

    def test_edit_and_lost_race(self):
        self.node.put("/k", "one")
        self.open()
        self.choose("/k")
        self.wait_value("one")
        self.fill("#value", "two \u00fc")
        self.click("#save")
        self.wait_text("#message", "Saved.")
        self.assertEqual(self.node.get("/k").body.decode(), "two \u00fc")

        self.fill("#value", "mine")
        self.node.put("/k", "theirs")
        self.wait_text("#message", "Somebody has changed this key")
        self.click("#save")
        self.wait_text("#question", "Replace the new value?")
        self.click("#question button + button")
        self.wait_text("#message", "Nothing was written")
        self.assertEqual(self.node.get("/k").body, b"theirs")
        self.assertEqual(self.value(), "mine")
        self.click("#discard")
        self.wait_value("theirs")

        self.node.http("DELETE", "/k")
        self.wait_text("#message", "deleted meanwhile")
        self.click("#save")
        self.wait_text("#message", "Saved.")
        self.assertEqual(self.node.get("/k").body, b"theirs")

        self.click("#delete")
        self.confirm()
        self.wait_text("#message", "Deleted.")
        self.assertEqual(self.node.get("/k").status, 404)
        self.click("#new")
        self.fill("#name", "/fresh")
        self.fill("#value", "v")
        self.click("#save")
        self.wait_text("#title", "/fresh")
        self.assertEqual(self.node.get("/fresh").body, b"v")
        self.click("#message button")
        self.wait_rows()
        self.wait_text("#message", "Undone.")

    def hold(self, path):
        """In pages that are opened from now on, responses for this path are held back
        while window.isHeld is true."""
        self.browser.before_page(
            """
            const ask = window.fetch;
            window.isHeld = false;
            window.fetch = async (path, options) => {
                const answer = await ask(path, options);
                const hold = new TransformStream({async transform(part, out) {
                    for (window.hasHeld = window.isHeld; window.isHeld;) {
                        await new Promise((done) => { setTimeout(done, 10); });
                    }
                    out.enqueue(part);
                    window.hasHeld = false;
                }});
                return String(path).endsWith('%s') ? new Response(answer.body.pipeThrough(hold), answer) : answer;
            };"""
            % path
        )

    def test_changes_that_are_heard_of_late(self):
        """The response to a request may arrive before the event of the watch."""
        self.hold("/v3/watch")
        self.node.put("/k", "one")
        self.node.put("/stays", "one")
        self.open()
        self.wait_rows("/k", "/stays")

        self.browser.run("window.isHeld = true")
        self.node.put("/k", "between")
        self.node.put("/k", "two")
        self.choose("/k")
        self.wait_value("two")
        self.fill("#value", "mine")
        self.browser.run("window.isHeld = false")
        self.node.put("/heard", "v")
        self.wait_rows("/heard", "/k", "/stays")
        self.assertEqual(self.text("#message"), "Not saved.")

        self.browser.run("window.isHeld = true")
        self.click("#delete")
        self.confirm()
        self.wait_text("#message", "Deleted.")
        self.browser.run("window.isHeld = false")
        self.wait_rows("/heard", "/stays")
        self.assertEqual(self.text("#message"), "Deleted. Undo (creates 1 key)")
        self.click("#save")
        self.wait_text("#message", "Saved.")
        self.assertEqual(self.node.get("/k").body, b"mine")

    def test_other_key_is_chosen_while_one_is_saved(self):
        self.hold("/v3/kv/txn")
        self.node.put("/a", "one")
        self.node.put("/b", "two")
        self.open()
        self.choose("/a")
        self.wait_value("one")
        self.browser.run("window.isHeld = true")
        self.fill("#value", "mine")
        self.click("#save")
        self.choose("/b")
        self.wait_value("two")
        self.browser.run("window.isHeld = false")
        self.wait_text("#message", "/a: Saved.")
        self.assertEqual((self.text("#title"), self.value()), ("/b", "two"))
        self.wait_text("#tree li:first-child .note", "mine")
        self.click("#message button")
        self.wait_text("#message", "/a: Undone.")

        # Text that is typed before the response arrives stays, and is saved next.
        self.browser.run("window.isHeld = true")
        self.fill("#value", "three")
        self.click("#save")
        self.fill("#value", "four")
        self.browser.run("window.isHeld = false")
        wait_for(lambda: self.browser.run("!document.body.classList.contains('acting')"), "the response")
        self.assertEqual((self.value(), self.text("#message")), ("four", "Not saved."))
        self.click("#save")
        wait_for(lambda: self.node.get("/b").body == b"four", "the second value")

    def test_typing_while_a_new_value_comes(self):
        self.hold("/v3/watch")
        self.node.put("/k", "one")
        self.open()
        self.choose("/k")
        self.wait_value("one")
        self.browser.run("window.isHeld = true")
        self.node.put("/k", "theirs")
        wait_for(lambda: self.browser.run("window.hasHeld"), "an event")
        self.fill("#value", "mine")
        self.browser.run("window.isHeld = false")
        self.wait_text("#message", "Somebody has changed this key")
        self.assertEqual(self.value(), "mine")

    def test_answer_that_is_older_than_an_event(self):
        self.hold("/v3/kv/range")
        self.node.put("/k", "one")
        self.open()
        self.wait_rows("/k")
        self.browser.run("window.isHeld = true")
        self.choose("/k")
        wait_for(lambda: self.browser.run("window.hasHeld"), "the answer")
        self.node.put("/k", "two")
        self.wait_text("#tree li .note", "two")
        self.browser.run("window.isHeld = false")
        self.wait_value("two")

    def test_many_quick_writes(self):
        """The page shows the last value, although events arrive while it is busy."""
        self.node.put("/k", "first")
        self.open()
        self.choose("/k")
        for i in range(200):
            self.node.put("/k", "value %d" % i)
        self.wait_value("value 199")

    def test_typed_text_stays(self):
        """Text that was not saved stays when the user looks at other keys, and when its
        key changes meanwhile."""
        self.node.put("/a", "one")
        self.node.put("/b", "two")
        self.open()
        self.choose("/a")
        self.wait_value("one")
        self.fill("#value", "an hour of typing")
        self.choose("/b")
        self.wait_value("two")
        self.wait_text("#tree li:first-child .note", "not saved")
        self.choose("/a")
        self.wait_value("an hour of typing")
        self.wait_text("#message", "It is not saved")
        self.choose("/b")
        self.wait_value("two")
        self.node.put("/a", "theirs")
        self.choose("/a")
        self.wait_text("#message", "Somebody has changed this key")
        self.assertEqual(self.value(), "an hour of typing")
        self.click("#discard")
        self.wait_value("theirs")

    def test_json_is_checked(self):
        self.node.put("/k", '{"a": 1}')
        self.open()
        self.choose("/k")
        self.wait_value('{"a": 1}')
        self.fill("#value", '{"a": 1')
        self.click("#save")
        self.wait_text("#question", "Your text is not valid JSON")
        self.assertEqual(self.node.get("/k").body, b'{"a": 1}')
        self.click("#question button")
        self.wait_text("#message", "Saved.")
        self.assertEqual(self.node.get("/k").body, b'{"a": 1')

    def test_packed_values(self):
        """Values that are packed with gzip, and objects of Kubernetes, are readable but
        not editable."""

        def field(number, content):
            return bytes([number << 3 | 2, len(content)]) + content

        metadata = field(1, b"web") + field(3, b"shop") + field(11, field(1, b"tier") + field(2, b"front"))
        pod = field(1, metadata) + field(2, field(10, b"node-7"))
        self.node.put("/gzip", gzip.compress(b"level: info\n"))
        self.node.put("/pod", b"k8s\0" + field(1, field(1, b"v1") + field(2, b"Pod")) + field(2, pod))
        self.open()
        self.choose("/gzip")
        self.wait_value("level: info\n")
        self.wait_text("#about", "gzip, unpacked")
        self.choose("/pod")
        self.wait_value(
            "apiVersion: v1\nkind: Pod\nmetadata:\n  name: web\n  namespace: shop\n"
            "  labels:\n    tier: front\nspec:\n  field 10: node-7"
        )
        self.assertTrue(self.browser.run("document.querySelector('#save').hidden"))

    def test_locks(self):
        """The page shows which client holds a lock of etcd's clients, and which clients
        wait."""

        def lock(lease):
            self.node.http("POST", "/v3/lease/grant", json.dumps({"ID": lease, "TTL": 600}))
            self.node.http(
                "POST",
                "/v3/kv/put",
                json.dumps({"key": base64.b64encode(b"/lock/%x" % lease).decode(), "lease": lease}),
            )

        lock(0xB)
        lock(0xA)
        self.open()
        self.choose("/lock/")
        self.wait_rows("/lock/", "a", "b")
        self.wait_text("#tree li:nth-child(2) .note", "waits, 1 before it")
        self.wait_text("#tree li:nth-child(3) .note", "holds the lock")
        self.choose("a")
        self.wait_text("#facts", "waits for the lock /lock/, 1 before it")
        self.wait_text("#facts", "unless it is renewed (600 s)")

    def test_node_is_away(self):
        """The page reports that its node does not respond, and shows missed changes as
        soon as the node is back."""
        self.node.put("/k", "one")
        self.open()
        self.choose("/k")
        self.wait_value("one")
        self.node.pause()
        self.wait_text("#verdict", "This node does not answer")
        self.fill("#value", "mine")
        self.click("#save")
        self.node.kill()
        self.wait_text("#message", "It may have been written")
        # The page repeats its requests, and the message stays.
        self.browser.run(
            "new Promise((done) => { const ask = fetch; let n = 0;"
            "window.fetch = (...all) => { n++ > 2 && done(); return ask(...all); }; })"
        )
        self.wait_text("#message", "It may have been written")
        self.node.start()
        self.node.put("/k", "theirs")
        self.wait_text("#message", "Somebody has changed this key")
        self.click("#discard")
        self.wait_value("theirs")
        self.node.stop()
        self.node.start()
        self.node.put("/k", "later")
        self.wait_value("later")

    def test_more_windows_than_connections(self):
        """Browsers open at most six connections to a node, for all windows together."""
        self.node.put("/k", "one")
        first, windows = self.browser.session, []
        for _ in range(7):
            self.browser.new_tab()
            self.browser.before_page("Object.defineProperty(document, 'hidden', {value: false})")
            windows.append(self.browser.session)
            self.open()
            self.wait_rows("/k")
        for value in ("two", "three"):
            self.node.put("/k", value)
            for self.browser.session in windows:
                self.wait_text("#tree .note", value)
                self.assertEqual(self.text("#verdict"), "The only member is up")
        for self.browser.session in windows:
            self.browser.call("Page.close")
        self.browser.session = first

    def test_history_that_is_gone(self):
        """A tab was hidden for so long that the node no longer has the changes since
        then."""

        def set_hidden(is_hidden):
            self.browser.run(
                "Object.defineProperty(document, 'hidden',"
                "{value: %s, configurable: true});"
                "document.dispatchEvent(new Event('visibilitychange'))" % json.dumps(is_hidden)
            )

        self.node.put("/k", "one")
        self.open()
        self.choose("/k")
        self.wait_value("one")
        set_hidden(True)
        self.node.put("/later", "v")
        etag = self.node.put("/k", "two").headers["etag"]
        self.assertEqual(
            self.node.http(
                "POST", "/v3/kv/compaction", json.dumps({"revision": etag.strip('"'), "physical": True})
            ).status,
            200,
        )
        set_hidden(False)
        self.wait_value("two")
        self.wait_rows("/k", "/later")
        self.assertEqual(self.text("#message"), "")

    def test_line_ends_stay(self):
        """Text is shown as text with any line ends, and saving changes only the edited lines."""
        self.open()
        for i, (value, typed, saved) in enumerate(
            (
                (b"a\r\nb\r\n", "a\nb\nc\n", b"a\r\nb\r\nc\r\n"),
                (b"a\nb", "a\nb", b"a\nb"),
                (b"a\rb", "a\nb", b"a\rb"),
                (b"\n\r\r\na\r", "\n\n\na\n", b"\n\r\r\na\r"),
                (b"a\r\nb\nc\r\nd", "a\nB\nc\nd", b"a\r\nB\nc\r\nd"),
                (b"a\r\nb\nc\r\nd\n", "new\na\nc\nd\n", b"new\r\na\r\nc\r\nd\n"),
                (b"a\rb\nc", "a\n\nc", b"a\r\rc"),
                (b"a\r\nb\n", "", b""),
            )
        ):
            with self.subTest(value):
                key = "/%d" % i
                self.node.put(key, value)
                self.choose(key)
                self.wait_text("#title", key)
                self.assertEqual(self.value(), re.sub("\r\n?", "\n", value.decode()))
                self.fill("#value", typed)
                self.click("#save")
                self.wait_text("#message", "There is nothing to save" if saved == value else "Saved.")
                self.assertEqual(self.node.get(key).body, saved)

    def test_refused_writes(self):
        """If a write is refused, the page reports that nothing was written."""
        self.node.put("/k", "v")
        self.open()
        self.wait_rows("/k")
        self.click("#new")
        self.fill("#name", "/k")
        self.click("#save")
        self.wait_text("#message", "This key exists already. Nothing was written.")
        self.fill("#name", "/large")
        self.browser.run("document.querySelector('#value').value = 'x'.repeat(2 ** 21)")
        self.click("#save")
        self.wait_text("#message", "too large. Nothing was written.")

    def test_phone(self):
        """On a small screen, the value is below the tree, and the page scrolls to
        it."""
        for i in range(40):
            self.node.put("/%02d" % i, "v")
        self.browser.resize(390, 600)
        self.open()
        self.choose("/00")
        self.wait_value("v")
        wait_for(
            lambda: self.browser.run("document.querySelector('#value').getBoundingClientRect().bottom <= innerHeight"),
            "the value to be seen",
        )

    def test_names_and_values_stay_text(self):
        """The page also shows keys that no URL can contain, and values that are not
        text."""
        key = "/<img src=x onerror=alert(1)> \u202e"
        for name, value in ((key.encode(), b"<script>"), (b"\xff\x00", b"\x00\xff")):
            self.node.http(
                "POST",
                "/v3/kv/put",
                json.dumps({"key": base64.b64encode(name).decode(), "value": base64.b64encode(value).decode()}),
            )
        self.open()
        shown = "/<img src=x onerror=alert(1)> \\u{202e}"
        self.wait_rows(shown, "\\xff\\x00")
        self.choose(shown)
        self.wait_value("<script>")
        self.choose("\\xff\\x00")
        self.wait_value("00 ff")
        self.fill("#value", "00 fe")
        self.click("#save")
        self.wait_text("#message", "Saved.")
        self.assertEqual(self.browser.run("document.querySelectorAll('img').length"), 0)
        listed = self.node.http("POST", "/v3/kv/range", json.dumps({"key": base64.b64encode(b"\xff\x00").decode()}))
        self.assertEqual(json.loads(listed.body)["kvs"][0]["value"], base64.b64encode(b"\x00\xfe").decode())

    def test_users(self):
        def call(path, body):
            self.assertEqual(self.node.http("POST", "/v3/auth/" + path, json.dumps(body)).status, 200)

        self.node.put("/k", "v")
        call("user/add", {"name": "root", "password": "secret"})
        call("user/grant", {"user": "root", "role": "root"})
        call("enable", {})
        self.open()
        self.try_login("root", "wrong")
        wait_for(lambda: self.text("#refused"), "a refusal")
        self.log_in("root", "secret")
        self.wait_rows("/k")
        # A new password invalidates the token.
        token = json.loads(
            self.node.http("POST", "/v3/auth/authenticate", json.dumps({"name": "root", "password": "secret"})).body
        )["token"]
        self.assertEqual(
            self.node.http(
                "POST",
                "/v3/auth/user/changepw",
                json.dumps({"name": "root", "password": "new"}),
                {"Authorization": token},
            ).status,
            200,
        )
        self.choose("/k")
        self.try_login("root", "new")
        wait_for(lambda: self.browser.run("document.querySelector('#login').hidden"), "the page")
        self.choose("/k")
        self.wait_value("v")

    def test_user_with_some_of_the_keys(self):
        """The user sees only these keys and their changes, even without permission to
        write."""

        def call(path, body):
            self.assertEqual(self.node.http("POST", "/v3/auth/" + path, json.dumps(body)).status, 200)

        start, end = (base64.b64encode(key).decode() for key in (b"/web/", b"/web0"))
        self.node.put("/web/a", "one")
        self.node.put("/other", "v")
        self.next_second()
        self.node.put("/web/a", "two")
        for name in ("root", "ann"):
            call("user/add", {"name": name, "password": "secret"})
        call("role/add", {"name": "web"})
        call("role/grant", {"name": "web", "perm": {"permType": "READ", "key": start, "range_end": end}})
        call("user/grant", {"user": "root", "role": "root"})
        call("user/grant", {"user": "ann", "role": "web"})
        call("enable", {})
        self.open()
        self.log_in("ann", "secret")
        self.wait_rows("/web/a")
        self.browser.run(
            "document.querySelector('#time').dispatchEvent("
            "new KeyboardEvent('keydown', {key: 'ArrowLeft', bubbles: true}))"
        )
        self.wait_text("#changes", "one\u00a0\u2192 two")
        self.click("#changes button")
        self.wait_value("one")
        self.click("#curl")
        command = self.text("#command")
        self.assertTrue(command.endswith(" -u 'ann'"), command)

    def test_users_with_some_folders(self):
        self.node.put("/k", "v")
        self.node.put("/web/a", "v")
        self.node.http("POST", "/v3/kv/put", json.dumps({"key": base64.b64encode("/a/ü b/c".encode()).decode()}))
        add_user(self.node, "web", write=["/web/"])
        add_user(self.node, "deep", read=["/a/ü b/"])
        add_user(self.node, "two", read=["/web/", "/a/"])
        add_user(self.node, "admin", write=[ALL_KEYS])
        enable_users(self.node)
        self.open()
        self.log_in("web")
        self.wait_rows("/web/a")
        self.log_out()
        self.log_in("deep")
        self.choose("/a/ü b/c")
        self.wait_text("#title", "/a/ü b/c")
        self.click("#curl")
        self.assertTrue(self.text("#command").endswith(" -u 'deep'"), self.text("#command"))
        self.log_out()
        self.log_in("two")
        self.wait_rows("/a/", "/web/")
        self.log_out()
        self.log_in("admin")
        self.choose("/k")
        self.wait_value("v")
        self.fill("#value", "w")
        self.click("#save")
        self.wait_text("#message", "Saved.")


def forward_below_kv(request):
    if request.path.startswith("/kv/"):
        request.path = request.path.removeprefix("/kv")
        request.forward()
    else:
        request.reply(404)


class BelowAPath(Page):
    def test_all_requests_stay_below_it(self):
        url = self.start_proxy(forward_below_kv).url + "/kv/"
        self.node.put("/k", "one")
        self.browser.open(url)
        self.choose("/k")
        self.wait_value("one")
        self.wait_text("#verdict", "The only member is up")
        self.node.put("/k", "two")
        self.wait_value("two")
        self.click("#curl")
        self.wait_text("#command", "curl '%sk'" % url)
        self.click("#link")
        self.wait_text("#command", "%s#key=/k" % url)
        self.browser.follow("#members-page")
        self.wait_text(".member .role", "Leader")
        self.browser.follow("#keys")
        self.wait_value("two")
