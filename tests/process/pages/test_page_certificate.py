"""A browser opens the page of the cluster in docs/run.md, which has a secret."""

import re
import shutil
import tempfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.lib.python import browser
from tests.lib.python.other_browsers import Firefox, WebKit
from tests.lib.python.waiting import wait_for
from tests.process import printed
from tests.process.guides import Guide, blocks, follows
from tests.process.new_secret import NEW_LOGINS, replace_the_secret

pytestmark = pytest.mark.slow


@pytest.mark.needs("certutil")
@pytest.mark.needs(browser.PROGRAM)
class WithSecret(Guide):
    def start_browser(self, home):
        """Start a browser on the reader's computer."""
        with ThreadPoolExecutor(1, initializer=self.network.network.enter) as inside:
            return inside.submit(browser.Browser, profile=home).result()

    def add_user(self):
        """Give anna a new password, and let her browser trust the present CAs. Returns the password."""
        add_user, import_ca = blocks("run.md", "Open the web page")
        password = re.search(r"^password: (.*)", self.you.type(add_user), re.M)[1]
        self.you.type(import_ca)
        return password

    def url(self):
        return self.filled_in(re.search(r"open <(https://.*?)>", printed.page("docs/run.md"))[1])

    def log_in(self, password):
        # The browser deletes its directory at the end.
        with self.start_browser(shutil.copytree(self.home, tempfile.mkdtemp(dir=self.dir), dirs_exist_ok=True)) as b:
            b.leave("location = %r" % self.url())
            wait_for(lambda: b.run("document.querySelector('#login')?.hidden === false"), "the login")
            self.assertNotIn("greeting", b.run("document.body.innerText"))
            b.run(
                "document.querySelector('#user').value = 'anna'; document.querySelector('#password').value = %r"
                % password
            )
            b.follow("#submit")
            wait_for(lambda: "greeting" in b.run("document.body.innerText"), "the keys on the page")

    def log_in_with(self, kind, password):
        with kind(ca=self.you.type("realpath browser-ca.pem").strip()) as b:
            b.open(self.url())
            wait_for(lambda: b.run("document.querySelector('#login')?.hidden === false"), "the login")
            self.assertNotIn("greeting", b.run("document.body.innerText"))
            b.run("document.querySelector('#user').value = 'anna'")
            b.run("document.querySelector('#password').value = %r" % password)
            b.run("document.querySelector('#submit').click()")
            wait_for(lambda: b.has_text("greeting"), "the keys on the page")

    def test_other_browsers_log_in(self):
        self.set_up_three()
        self.you.type("export HOME=" + tempfile.mkdtemp(dir=self.dir))
        password = self.add_user()
        for kind in (Firefox, WebKit):
            with self.subTest(kind.__name__), ThreadPoolExecutor(1, initializer=self.network.network.enter) as inside:
                if not kind.can_run:
                    self.skipTest("%s is not installed" % kind.__name__)
                inside.submit(self.log_in_with, kind, password).result()

    @follows("run.md", "Open the web page")
    @follows("secure.md", "Replace the secret")
    def test_browser_logs_in_while_the_secret_is_replaced(self):
        self.set_up_three()
        self.give_out_logins()
        self.home = tempfile.mkdtemp(dir=self.dir)
        self.you.type("export HOME=" + self.home)
        password = self.add_user()
        self.log_in(password)
        for step in replace_the_secret(self):
            if step == NEW_LOGINS:
                password = self.add_user()
            self.log_in(password)
