"""A browser opens the page of the cluster in docs/run.md, which has a secret."""

import re
import tempfile
from concurrent.futures import ThreadPoolExecutor

import pytest

from tests.lib.python import browser
from tests.lib.python.waiting import wait_for
from tests.process import printed
from tests.process.guides import Guide, blocks, follows

pytestmark = pytest.mark.slow


@pytest.mark.needs("certutil")
@pytest.mark.needs(browser.PROGRAM)
class WithSecret(Guide):
    def start_browser(self, home):
        """Start a browser on the reader's computer."""
        with ThreadPoolExecutor(1, initializer=self.network.network.enter) as inside:
            return inside.submit(browser.Browser, profile=home).result()

    @follows("run.md", "Open the web page")
    def test_browser_logs_in_with_a_password(self):
        self.set_up_three()
        url = self.filled_in(re.search(r"open <(https://.*?)>", printed.page("docs/run.md"))[1])
        add_user, import_ca = blocks("run.md", "Open the web page")
        password = re.search(r"^password: (.*)", self.you.type(add_user), re.M)[1]
        home = tempfile.mkdtemp(dir=self.dir)
        self.you.type("export HOME=" + home)
        self.you.type(import_ca)

        with self.start_browser(home) as b:
            b.leave("location = %r" % url)
            wait_for(lambda: b.run("document.querySelector('#login')?.hidden === false"), "the login")
            self.assertNotIn("greeting", b.run("document.body.innerText"))
            b.run(
                "document.querySelector('#user').value = 'anna'; document.querySelector('#password').value = %r"
                % password
            )
            b.follow("#submit")
            wait_for(lambda: "greeting" in b.run("document.body.innerText"), "the keys on the page")
