"""The page of the keys for all users: other browsers, proxies, rights for some keys, and
a node that has ended."""

import json
import unittest

import pytest

from tests.lib.python.cluster import Cluster
from tests.lib.python.keys import encoded
from tests.lib.python.keys_page import Page
from tests.lib.python.other_browsers import Firefox, WebKit
from tests.lib.python.users import add_user, basic, enable_users
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow


def put_key(node, key, headers=None):
    """Write any key, also one that is not a valid path."""
    assert node.http("POST", "/v3/kv/put", json.dumps({"key": encoded(key)}), headers).status == 200


class OtherBrowsers(unittest.TestCase):
    def check(self, kind):
        """The page follows changes, and has its own login."""
        if not kind.can_run:
            self.skipTest("%s is not installed" % kind.__name__)
        node = self.enterContext(Cluster(1))[1]
        browser = self.enterContext(kind())
        node.put("/first", "v")
        browser.open("http://127.0.0.1:%d/" % node.port)

        def wait_shown(script, what):
            wait_for(lambda: browser.run(script), what)

        wait_shown("document.querySelector('#tree').textContent.includes('/first')", "the first key")
        node.put("/second", "v")
        wait_shown("document.querySelector('#tree').textContent.includes('/second')", "the second key")
        enable_users(node)
        browser.open("http://127.0.0.1:%d/" % node.port)
        wait_shown("document.querySelector('#login')?.hidden === false", "the login")

    def test_webkit(self):
        self.check(WebKit)

    def test_firefox(self):
        self.check(Firefox)


class Access(Page):
    def open_behind_password(self, login, passes_on=True):
        """Log in at a new proxy with a password of its own, as the dialog of the browser would, and open the
        page. `passes_on` says whether the node gets the header Authorization, too."""

        def respond(request):
            if request.headers.get("Authorization") != "Basic " + encoded(login):
                request.reply(401, fields=[("WWW-Authenticate", 'Basic realm="office"')])
                return
            if not passes_on:
                del request.headers["Authorization"]
            request.forward()

        proxy = self.start_proxy(respond)
        self.browser.leave("location = 'http://%s@127.0.0.1:%d/livez'" % (login, proxy.port))
        self.browser.leave("location = '%s/'" % proxy.url)

    def test_proxy_with_a_password(self):
        self.node.put("/k", "v")
        self.open_behind_password("office:word")
        self.wait_rows("/k")
        enable_users(self.node, "secret")
        self.open_behind_password("office:word")
        self.wait_text("#refused", "A proxy seems to be in the way")
        # If the node does not see the password of the proxy, only the login shows the conflict.
        self.open_behind_password("office:word", passes_on=False)
        self.try_login("root", "wrong")
        self.wait_text("#refused", "invalid user ID or password")
        self.try_login("root", "secret")
        self.wait_text("#refused", "A proxy seems to be in the way")
        # The message recommends this.
        self.open_behind_password("root:secret")
        self.wait_rows("/k")

    def test_proxy_that_drops_the_token(self):
        def respond(request):
            del request.headers["Authorization"]
            request.forward()

        enable_users(self.node, "secret")
        self.browser.open(self.start_proxy(respond).url + "/")
        self.try_login("root", "secret")
        self.wait_text("#refused", "A proxy seems to be in the way")

    def test_proxy_with_cookies(self):
        """The proxy knows its users by a cookie, which they get with the page."""
        sessions = {"session=1"}

        def respond(request):
            if "text/html" in request.headers.get("Accept", ""):
                request.forward([("Set-Cookie", "session=1; SameSite=Lax")])
            elif request.headers.get("Cookie") in sessions:
                request.forward()
            else:
                request.reply(401, "<p>Please log in.", [("Content-Type", "text/html")])

        self.node.put("/k", "v")
        self.browser.open(self.start_proxy(respond).url + "/")
        self.wait_rows("/k")
        sessions.clear()
        self.wait_text("#state", "The proxy of this node requires you to log in. Reload this page")

    def test_rights_for_several_folders(self):
        """The user sees all folders and keys that they may read, and their changes."""
        for key in ("/jobs/a", "/web/a", "/other", "/single"):
            self.node.put(key, "v")
        add_user(self.node, "ann", read=["/jobs/", "/single", "/web/"])
        enable_users(self.node, "secret")
        self.open()
        self.log_in("ann")
        self.wait_rows("/jobs/", "/single", "/web/")
        self.wait_text("#latest", "/web/a")
        self.choose("/web/")
        self.wait_rows("/jobs/", "/single", "/web/", "a")
        put_key(self.node, "/jobs/b", basic("root", "secret"))
        self.wait_text("#tree li:first-child .note", "2")

    def test_key_that_ends_with_a_slash(self):
        for key in ("/app/", "/app/one"):
            self.node.put(key, "of " + key)
        self.open()
        self.choose("/app/")
        self.wait_rows("/app/", "(the name ends here)", "one")
        self.choose("(the name ends here)")
        self.wait_value("of /app/")
        self.assertTrue(self.browser.run("location.hash").endswith("#key=/app%2f"))
        # Use a new tab, because a reload returns while the old page is still shown.
        url = self.browser.run("location.href")
        self.browser.call("Page.close")
        self.browser.new_tab()
        self.browser.open(url)
        self.wait_value("of /app/")

    def test_names_that_look_alike(self):
        names = {
            "/a b": "/a b",
            "/a b ": "/a b\u2423",
            " /a b": "\u2423/",
            "/a  b": "/a\u2423\u2423b",
            "/a b\u2423": r"/a b\u{2423}",
            "/a\u00a0b": r"/a\u{a0}b",
            "/a\u3000b": r"/a\u{3000}b",
            "/a b\n": r"/a b\u{a}",
            r"/a b\u{a}": r"/a b\u{5c}u{a}",
            "/a b\u00ad": r"/a b\u{ad}",
            "/a b\ufe0f": r"/a b\u{fe0f}",
            "/a b\U000e0041": r"/a b\u{e0041}",
            "/a b\x01": r"/a b\x01",
            r"/a b\x01": r"/a b\u{5c}x01",
            r"/a\b": r"/a\b",
            "/caf\u00e9": "/caf\u00e9",
            "/cafe\u0301": r"/cafe\u{301}",
        }
        for key in names:
            put_key(self.node, key)
        self.open()
        self.wait_rows(*(names[key] for key in sorted(names, key=str.encode)))
        self.node.put("/value", "80 ")
        self.wait_text("#tree li:last-child .note", "80\u2423")
        self.choose("/a b\u2423")
        self.wait_text("#title", "/a b\u2423")

    def test_search(self):
        """While a search runs, the page does not show the result of the last one."""
        self.browser.before_page("""
            const real = window.fetch;
            window.fetch = async (path, options) => {
                while (window.isHeld && options.headers?.['X-Search']) {
                    await new Promise((done) => { setTimeout(done, 10); });
                }
                return real(path, options);
            };""")
        for key in ("/web/a.json", "/web/b.txt", "/db/a.json", "/Web/\u00fc"):
            put_key(self.node, key)
        self.open()
        self.wait_rows("/Web/", "/db/", "/web/")
        self.fill("#search", "no such key")
        self.wait_text("#count", "0 keys")
        self.browser.run("window.isHeld = true")
        self.fill("#search", "json web")
        self.wait_text("#count", "Searching")
        self.browser.run("window.isHeld = false")
        self.wait_rows("/web/a.json")
        self.assertEqual(self.text("#count"), "1 key")
        self.fill("#search", "w*b \u00fc")
        self.wait_rows("/Web/\u00fc")
        put_key(self.node, "/web/\u00fc/new")
        self.wait_rows("/Web/\u00fc", "/web/\u00fc/new")

    def test_keyboard(self):
        """/ leads to the search, the arrows to the keys, and Enter opens one."""

        def press(key):
            for kind in ("rawKeyDown", "keyUp"):
                self.browser.call("Input.dispatchKeyEvent", type=kind, key=key)

        for key in ("/app/one", "/app/two"):
            self.node.put(key, "of " + key)
        self.open()
        self.wait_rows("/app/")
        press("/")
        self.assertEqual(self.browser.run("document.activeElement.id"), "search")
        self.fill("#search", "app")
        self.wait_rows("/app/one", "/app/two")
        press("Enter")
        self.wait_value("of /app/one")
        press("ArrowDown")
        press("Enter")
        self.wait_value("of /app/two")

    def test_phone(self):
        """Everything to tap is at least 44 px high."""
        self.node.put("/app/one", "v")
        self.browser.resize(390, 800)
        self.open()
        self.choose("/app/")
        self.choose("one")
        self.wait_value("v")
        self.check_heights()
        wait_for(lambda: self.browser.run("document.querySelectorAll('#bars rect').length"), "the bars")
        self.browser.run(
            "document.querySelector('#time').dispatchEvent("
            "new KeyboardEvent('keydown', {key: 'ArrowLeft', bubbles: true}))"
        )
        self.wait_text("#about", "New since then")
        self.check_heights()

    def check_heights(self):
        self.assertEqual(
            self.browser.run("""
            [...document.querySelectorAll('main *, header *')]
                .filter((item) => item.matches('a, button, input, select, summary, [role=treeitem]'))
                .filter((item) => item.offsetParent !== null && item.getBoundingClientRect().height < 43.9)
                .map((item) => item.outerHTML)"""),
            [],
        )

    def test_slow_drawing(self):
        """After a drawing that seems to take 1000 s, the page continues."""
        self.node.put("/k", "one")
        self.open()
        self.wait_rows("/k")
        self.browser.run("""(() => {
            const now = performance.now.bind(performance);
            let late = 0;
            const bars = document.querySelector('#bars');
            performance.now = () => now() + late;
            bars.replaceChildren = (...all) => { delete bars.replaceChildren; late = 1e6; bars.replaceChildren(...all); };
        })()""")
        wait_for(
            lambda: self.browser.run("!Object.hasOwn(document.querySelector('#bars'), 'replaceChildren')"),
            "the slow drawing",
        )
        self.node.put("/k", "two")
        self.wait_text("#tree .note", "two")
