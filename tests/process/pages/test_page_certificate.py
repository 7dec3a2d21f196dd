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
# In TLS 1.3, the node refuses a client after the client's side of the handshake is complete.
# Chromium then reports the node's alert or the closed connection, depending on their timing.
REFUSED = "ERR_BAD_SSL_CLIENT_AUTH_CERT|ERR_SOCKET_NOT_CONNECTED"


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
            # Chromium would reload its error page while we read it.
            return inside.submit(browser.Browser, flags=["--disable-auto-reload"], profile=home).result()

    @follows("run.md", "Open the web page")
    def test_browser_opens_the_page(self):
        self.set_up_three()
        url = self.filled_in(re.search(r"open <(https://.*?)>", printed.page("docs/run.md"))[1])
        (imports,) = blocks("run.md", HEADING)
        all_but_the_client = imports[:imports.index("pk12util")]

        for typed, shown in ((all_but_the_client, REFUSED), (imports, "greeting")):
            home = tempfile.mkdtemp(dir=self.dir)
            self.you.type("export HOME=" + home)
            self.you.type(typed)
            with self.start_browser(home, url) as b:
                b.leave("location = %r" % url)
                wait_for(lambda: re.search(shown, b.run("document.body.innerText")), shown + " on the page")
        self.assertIn("peer did not return a certificate", self.three[0].service("raftexample").log())
