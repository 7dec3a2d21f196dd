"""A browser opens the page of the cluster in docs/run.md, which requires client certificates."""

import json
import os
import pathlib
import re
import tempfile
import unittest
from concurrent.futures import ThreadPoolExecutor

import browser
import printed
from cluster import wait_for
from guides import Guide, blocks, follows, needs

HEADING = "Open the web page"


@needs("certutil", "pk12util")
@unittest.skipUnless(browser.PROGRAM, "there is no Chromium")
class WithCertificate(Guide):
    def start_browser(self, home, url):
        """Start a browser on the reader's computer. It has no window in which we could choose a
        certificate, so a setting makes it take the one that it has."""
        choice = {url.rstrip("/") + ",*": {"setting": {"filters": [{}]}}}
        os.mkdir(home + "/Default")
        pathlib.Path(home, "Default/Preferences").write_text(json.dumps(
            {"profile": {"content_settings": {"exceptions": {"auto_select_certificate": choice}}}}))
        with ThreadPoolExecutor(1, initializer=self.network.network.enter) as inside:
            return inside.submit(browser.Browser, profile=home).result()

    @follows("run.md", "Open the web page")
    def test_browser_opens_the_page(self):
        self.set_up_three()
        url = self.filled_in(re.search(r"open <(https://.*?)>", printed.page("docs/run.md"))[1])
        (imports,) = blocks("run.md", HEADING)
        all_but_the_client = imports[:imports.index("pk12util")]

        for typed, shown in ((all_but_the_client, "ERR_BAD_SSL_CLIENT_AUTH_CERT"), (imports, "greeting")):
            home = tempfile.mkdtemp(dir=self.dir)
            self.you.type("export HOME=" + home)
            self.you.type(typed)
            with self.start_browser(home, url) as b:
                b.leave("location = %r" % url)
                wait_for(lambda: shown in b.run("document.body.innerText"), shown + " on the page")
