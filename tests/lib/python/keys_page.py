"""Helpers for tests that open the web page for browsing keys in Chromium.

Page is the base class of these tests. A test runs on an open cluster at the loopback address. If its
name ends with _with_secret, it runs on a cluster with a secret instead, and the browser is logged in
as the administrator ADMIN. The decorator on_both_clusters makes one test of each kind.

"""

import json
import time
import unittest

import pytest

from tests.lib.python import browser, users
from tests.lib.python.clock import TimedCluster
from tests.lib.python.proxy import Proxy
from tests.lib.python.secret import SecretCluster
from tests.lib.python.waiting import wait_for

ADMIN, PASSWORD = "admin", users.PASSWORD
WITH_SECRET = "_with_secret"
# Passwords are quick to check, and a login survives when a test moves the clock.
QUICK_LOGINS = {"bcrypt_cost": 4, "auth_token_ttl": "1000h"}


class on_both_clusters:
    """Decorate test_NAME of a Page, so that there is also test_NAME_with_secret."""

    def __init__(self, test):
        self.test = test

    def __set_name__(self, owner, name):
        setattr(owner, name, self.test)
        setattr(owner, name + WITH_SECRET, self.test)


def begin_logged_in(chromium, token):
    """Let the current tab begin with the login of ADMIN at each node."""
    chromium.before_page(
        """
        if (sessionStorage.hasBegun === undefined) {
            sessionStorage.hasBegun = true;
            sessionStorage[`login at ${location.origin}`] = JSON.stringify(%s);
        }"""
        % json.dumps({"token": token, "user": ADMIN, "person": "user " + ADMIN})
    )


@pytest.mark.needs(browser.PROGRAM)
class Page(unittest.TestCase):
    n_nodes = 1
    is_logged_in = True  # the first tab begins with the login of ADMIN, if there is a secret

    @classmethod
    def setUpClass(cls):
        cls.browser = cls.enterClassContext(browser.Browser(flags=browser.ONE_PROCESS))

    @property
    def has_secret(self):
        return self.id().endswith(WITH_SECRET)

    def make_cluster(self, **options):
        return (SecretCluster if self.has_secret else TimedCluster)(self.n_nodes, QUICK_LOGINS, **options)

    def setUp(self):
        self.cluster = self.enterContext(self.make_cluster())
        self.node = self.cluster.nodes[0]
        self.token = None
        if self.has_secret:
            users.add_user(self.node, ADMIN, is_admin=True)
            self.token = self.token_of(ADMIN)
        self.new_tab(self.is_logged_in)
        self.addCleanup(self.browser.call, "Page.close")

    def new_tab(self, is_logged_in=True):
        """Open another tab. On a cluster with users, it begins with the login of ADMIN at each node."""
        self.browser.new_tab()
        self.browser.call("Security.setIgnoreCertificateErrors", ignore=True)
        if is_logged_in and self.token is not None:
            begin_logged_in(self.browser, self.token)

    def is_shown(self, selector):
        return self.browser.run("document.querySelector('%s')?.checkVisibility() === true" % selector)

    def fill_login(self, user, password=PASSWORD):
        wait_for(lambda: self.is_shown("#password"), "the form of the login")
        self.fill("#user", user)
        self.fill("#password", password)

    def log_in(self, user, password=PASSWORD):
        """Log in with the form, and wait until the page has been loaded anew."""
        self.fill_login(user, password)
        self.browser.follow("#submit")

    def try_login(self, user, password=PASSWORD):
        """Submit the form, for a login after which the page stays."""
        self.fill_login(user, password)
        self.click("#submit")

    def log_out(self):
        wait_for(lambda: self.is_shown("#log-out"), "the button that logs out")
        self.browser.follow("#log-out")

    def add_user(self, name, *keys):
        """Add a user with PASSWORD, who may read and write `keys`. Those that end with / are folders."""
        users.add_user(self.node, name, write=keys)

    def token_of(self, user):
        return users.token_of(self.node, user)

    def url(self, place="", node=None):
        """Return the address of a page. `place` is, for example, "#key=/k" or "?cluster"."""
        return "%s://127.0.0.1:%d/%s" % ("https" if self.cluster.tls else "http", (node or self.node).port, place)

    def open(self, place="", node=None):
        self.browser.open(self.url(place, node))

    def next_second(self):
        """Move the clocks of the node and of the open page to the next second, and return
        it. The state at a second is that before its first change."""
        before = self.cluster.now() - time.time()
        second = self.cluster.next_second()
        self.browser.run(
            "{ const now = Date.now; Date.now = () => now() + %d; }"
            % (1000 * (self.cluster.now() - time.time() - before))
        )
        return second

    def text(self, selector):
        return self.browser.run("document.querySelector('%s')?.textContent ?? ''" % selector)

    def wait_text(self, selector, text):
        wait_for(lambda: text in self.text(selector), "%s to say %r" % (selector, text))

    def click(self, selector):
        self.browser.run("document.querySelector('%s').click()" % selector)

    def fill(self, selector, text):
        self.browser.run(
            """(() => {
            const field = document.querySelector('%s');
            field.value = %s;
            field.dispatchEvent(new Event('input', {bubbles: true}));
        })()"""
            % (selector, json.dumps(text))
        )

    def rows(self):
        """Return the names in the tree."""
        return self.browser.run("[...document.querySelectorAll('#tree .name')].map((name) => name.textContent)")

    def wait_rows(self, *names):
        wait_for(lambda: self.rows() == list(names), "the tree to show %s" % (names,))

    def choose(self, name):
        """The tree can change at any moment, so one script both finds the row and clicks it."""
        script = """(() => {
            const row = [...document.querySelectorAll('#tree .name')].find((name) => name.textContent === %s);
            row?.closest('li').click();
            return row !== undefined;
        })()"""
        wait_for(lambda: self.browser.run(script % json.dumps(name)), "the row " + name)

    def value(self):
        return self.browser.run("document.querySelector('#value')?.value")

    def wait_value(self, text):
        wait_for(lambda: self.value() == text, "the value %r" % text)

    def let_authors_write(self):
        """Add the users anna and ben, who may write all keys. An open cluster then needs logins, so we make it like
        one with a secret: the test's own requests are root's, and the browser is ADMIN."""
        for name in ("anna", "ben"):
            self.add_user(name, users.ALL_KEYS)
        if not self.has_secret:
            users.add_user(self.node, ADMIN, is_admin=True)
            self.node.login = users.enable_users(self.node)
            self.token = self.token_of(ADMIN)
            if self.is_logged_in:
                begin_logged_in(self.browser, self.token)

    def start_proxy(self, respond):
        """Put an HTTP proxy in front of the node. It hides which site the browser has asked for."""

        def respond_as_site(request):
            del request.headers["Host"]
            del request.headers["Origin"]
            respond(request)

        return self.enterContext(Proxy(self.node.port, respond_as_site))
