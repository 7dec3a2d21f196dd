"""Logins on both tabs of the web page: who is logged in, and that nobody sees what the person before saw."""

import json
import os
import subprocess
import tempfile

import pytest

from tests.lib.python import browser
from tests.lib.python.keys_page import PASSWORD, Page, on_both_clusters
from tests.lib.python.raw_http import http
from tests.lib.python.users import enable_users
from tests.lib.python.waiting import wait_for

KEY, VALUE = "/anna/salary", "top-qzxj"


class LoggedOut(Page):
    is_logged_in = False

    def wait_identity(self, text):
        wait_for(lambda: self.is_shown("#identity") and self.text("#identity") == text, text)


class Logins(LoggedOut):
    """Anna and Ben each have a folder. On the open cluster, they also need a login for it."""

    def setUp(self):
        super().setUp()
        self.node.put(KEY, VALUE)
        self.node.put("/ben/note", "hello")
        self.as_admin = {}

    def add_people(self):
        for name in ("anna", "ben"):
            self.add_user(name, "/%s/" % name)
        if not self.has_secret:
            self.as_admin = enable_users(self.node)

    def wait_form(self, title):
        self.browser.wait_across_pages(
            "document.querySelector('#login')?.checkVisibility() && "
            "document.querySelector('#login-title').textContent === %r" % title,
            title,
        )

    def wait_handed_over(self):
        """Wait until a new window has got the login from another one."""
        self.browser.wait_across_pages(
            "document.querySelector('#identity')?.textContent === 'Logged in as anna'", "the login"
        )

    def open_as_anna(self):
        self.add_people()
        self.open("#key=" + KEY)
        self.log_in("anna")
        self.wait_value(VALUE)
        self.wait_identity("Logged in as anna")

    def end_login_of_anna(self):
        self.node.call("auth/user/changepw", self.as_admin, name="anna", password="another")

    def assert_nothing_of_anna(self):
        held = self.browser.run("""JSON.stringify([
            location.href, document.title, {...sessionStorage}, {...localStorage},
            [...document.body.children].filter((part) => !part.matches('script')).map((part) => part.outerHTML),
            [...document.querySelectorAll('input, textarea')].map((field) => field.value)])""")
        self.assertNotRegex(held, "anna|salary|qzxj")

    @on_both_clusters
    def test_second_login_sees_nothing_of_the_first(self):
        self.open_as_anna()
        self.click("#history")
        self.wait_text("#lines", VALUE)
        self.click("#history")
        wait_for(lambda: self.is_shown("#value"), "the editor")
        self.fill("#value", "draft-qzxj")
        self.fill("#search", "salary")
        self.click("#log-out")
        self.assertEqual(self.text("#log-out"), "Discard edits and log out")
        self.log_out()
        self.wait_form("This cluster requires you to log in")
        self.assert_nothing_of_anna()
        self.log_in("ben")
        self.wait_rows("/ben/note")
        self.wait_identity("Logged in as ben")
        self.assert_nothing_of_anna()
        self.browser.run("new Promise((done) => { onpopstate = () => setTimeout(done); history.back(); })")
        self.assert_nothing_of_anna()

    @on_both_clusters
    @pytest.mark.slow
    def test_login_lasts_across_tabs_and_reloads(self):
        self.open_as_anna()
        self.assertNotIn(PASSWORD, self.browser.run("JSON.stringify([{...sessionStorage}, {...localStorage}])"))
        self.assertEqual(self.browser.call("Network.getCookies")["cookies"], [])
        self.browser.leave("location.reload()")
        self.wait_value(VALUE)
        wait_for(lambda: self.is_shown("#members-page"), "the link to the tab Cluster")
        self.browser.follow("#members-page")
        self.wait_identity("Logged in as anna")
        self.wait_text("#verdict", "The only member is up")
        kept = self.browser.run("Object.entries(sessionStorage).find(([name]) => name.startsWith('login'))[1]")
        copied = {"Authorization": json.loads(kept)["token"]}
        self.assertEqual(self.node.http("POST", "/v3/auth/status", "{}", copied).status, 200)
        self.log_out()
        wait_for(lambda: self.node.http("POST", "/v3/auth/status", "{}", copied).status == 401, "the end of the token")
        self.browser.run("history.back()")
        self.browser.wait_across_pages("location.search === ''", "the tab Keys")
        self.wait_form("This cluster requires you to log in")
        self.assert_nothing_of_anna()

    @on_both_clusters
    @pytest.mark.slow
    def test_login_at_the_tab_cluster(self):
        self.add_people()
        self.open("?cluster")
        if not self.has_secret:  # here, the state of the cluster needs no login
            self.wait_identity("Not logged in")
            self.click("#log-in")
        self.try_login("ben", "wrong")
        self.assertRegex(
            self.browser.run("document.querySelector('#login').innerText"), r"(?s)\A(?!.*[Tt]oken).*User.*Password"
        )
        self.wait_text("#refused", "invalid user ID or password")
        self.log_in("ben")
        self.wait_text("#verdict", "The only member is up")
        self.browser.follow("#keys")
        self.wait_rows("/ben/note")

    @on_both_clusters
    @pytest.mark.slow
    def test_windows_share_the_login(self):
        self.open_as_anna()
        first = self.browser.session
        self.fill("#value", "draft-qzxj")
        self.new_tab(is_logged_in=False)
        self.open("?cluster")
        self.wait_handed_over()
        self.log_out()
        self.browser.call("Page.close")
        self.browser.session = first
        self.wait_form("This cluster requires you to log in")
        self.assert_nothing_of_anna()

    @on_both_clusters
    def test_window_that_misses_the_logout(self):
        self.open_as_anna()
        first = self.browser.session
        self.new_tab(is_logged_in=False)
        self.open("#key=" + KEY)
        self.wait_handed_over()
        self.wait_value(VALUE)
        self.browser.leave("location = '/livez'")
        second, self.browser.session = self.browser.session, first
        self.log_out()
        self.browser.call("Page.close")
        self.browser.session = second
        self.browser.run("history.back()")
        self.wait_form("This cluster requires you to log in")
        self.assert_nothing_of_anna()

    @on_both_clusters
    @pytest.mark.slow
    def test_ended_login_keeps_the_edit(self):
        self.open_as_anna()
        self.fill("#value", "draft-qzxj")
        self.end_login_of_anna()
        self.click("#save")
        self.wait_form("Your session has ended")
        self.assertNotRegex(self.browser.run("location.href + document.body.innerText"), "salary|qzxj")
        self.try_login("anna", "another")
        wait_for(lambda: self.is_shown("#value"), "the editor")
        self.assertEqual(self.value(), "draft-qzxj")
        self.assertEqual(self.browser.run("location.hash"), "#key=" + KEY)
        self.click("#save")
        self.wait_text("#message", "Saved.")
        self.node.put("/anna/new", "v", headers=self.as_admin)
        self.wait_rows("/anna/new", KEY)

    @on_both_clusters
    def test_somebody_else_after_an_ended_login(self):
        self.open_as_anna()
        self.fill("#value", "draft-qzxj")
        self.end_login_of_anna()
        self.wait_form("Your session has ended")
        self.log_in("ben")
        self.wait_rows("/ben/note")
        self.assert_nothing_of_anna()

    @on_both_clusters
    @pytest.mark.slow
    def test_expired_login(self):
        self.open_as_anna()
        self.browser.leave("location = '/livez'")
        self.cluster.pass_time(1001 * 3600, 1001 * 3600 * 1000)
        self.browser.run("history.back()")
        self.wait_form("Your session has ended")
        self.try_login("anna")
        wait_for(lambda: self.is_shown("#value"), "the editor")
        self.wait_value(VALUE)

    @on_both_clusters
    @pytest.mark.slow
    def test_refusal_names_the_key(self):
        self.open_as_anna()
        self.browser.run("location.hash = 'key=/ben/note'")
        self.wait_text("#message", "anna may not read /ben/note")
        self.click("#new")
        self.fill("#name", "/ben/other")
        self.click("#save")
        wait_for(
            lambda: "anna may not " in self.text("#message") and "/ben/other" in self.text("#message"), "the refusal"
        )
        self.assertFalse(self.is_shown("#login"))

    @on_both_clusters
    @pytest.mark.slow
    def test_user_without_rights_can_log_out(self):
        self.add_user("carl")
        self.add_people()
        self.open()
        self.log_in("carl")
        self.wait_text("#count", "carl may not read all keys")
        self.log_out()
        self.wait_form("This cluster requires you to log in")

    @pytest.mark.slow
    def test_open_cluster_offers_no_login(self):
        for place in ("", "?cluster"):
            self.browser.leave("location = %r" % self.url(place))
            self.wait_identity("No credentials needed")
            self.assertFalse(any(map(self.is_shown, ("#log-in", "#log-out", "#login"))))


class OpenCluster(LoggedOut):
    @pytest.mark.slow
    def test_edit_survives_the_first_login(self):
        """Users are enabled while somebody edits a key."""
        self.node.put("/motd", "sunny")
        self.open("#key=/motd")
        self.wait_value("sunny")
        self.fill("#value", "rainy")
        root = enable_users(self.node)
        self.try_login("root")
        self.wait_identity("Logged in as root")
        self.click("#save")
        self.wait_text("#message", "Saved.")
        self.assertEqual(self.node.get("/motd", headers=root).body, b"rainy")


class Certificates(LoggedOut):
    def start_browser_with(self, pem):
        """Start a browser that presents this certificate to our node without asking."""
        home = tempfile.mkdtemp(dir=self.cluster.dir)
        store, bundle = "sql:%s/.pki/nssdb" % home, home + "/login.p12"
        for folder in (".pki/nssdb", "Default"):
            os.makedirs(os.path.join(home, folder))
        for command in (
            ["openssl", "pkcs12", "-export", "-in", pem, "-out", bundle, "-passout", "pass:"],
            ["certutil", "-d", store, "-N", "--empty-password"],
            ["pk12util", "-d", store, "-i", bundle, "-W", ""],
        ):
            subprocess.run(command, check=True, capture_output=True)
        with open(home + "/Default/Preferences", "w", encoding="utf-8") as f:
            json.dump(
                {
                    "profile": {
                        "content_settings": {
                            "exceptions": {
                                "auto_select_certificate": {
                                    self.url().rstrip("/") + ",*": {"setting": {"filters": [{}]}}
                                }
                            }
                        }
                    }
                },
                f,
            )
        self.browser = self.enterContext(browser.Browser(flags=browser.ONE_PROCESS, profile=home))
        self.browser.call("Security.setIgnoreCertificateErrors", ignore=True)

    @pytest.mark.needs("pk12util")
    @pytest.mark.slow
    def test_certificate_with_secret(self):
        self.node.put(KEY, VALUE)
        self.node.put("/ben/note", "hello")
        self.add_user("ben", "/ben/")
        self.start_browser_with(self.cluster.secret.issue("root"))
        self.open("#key=" + KEY)
        self.wait_identity("Logged in with the certificate root")
        self.wait_value(VALUE)
        self.click("#log-out")
        self.wait_text("#login", "It sends your certificate by itself")
        self.log_in("ben")
        self.wait_identity("Logged in as ben")
        self.wait_rows("/ben/note")
        self.assertNotRegex(self.browser.run("location.href + document.body.innerText") + self.value(), "salary|qzxj")
        self.log_out()
        self.wait_identity("Logged in with the certificate root")

    def test_stranger_learns_nothing_with_secret(self):
        for token, kind in ((None, "none"), ("1.2.3", "user")):
            headers = {
                "Accept": "application/vnd.raftexample.identity+json",
                **({"Authorization": token} if token else {}),
            }
            answer = http(self.node.port, "GET", "/", None, headers, tls=self.cluster.secret.context())
            self.assertEqual((answer.status, json.loads(answer.body)), (401, {"kind": kind}))
