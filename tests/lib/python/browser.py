"""Control a page in headless Chromium, using the DevTools protocol over a pipe.

This needs only Python's standard library. Use a Browser in a with statement. It gets a profile
in a temporary directory, and is stopped when the statement ends.
"""

import base64
import fcntl
import json
import os
import select
import shutil
import subprocess
import tempfile
import time

from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for

PROGRAM = next(filter(None, map(shutil.which, ("chromium", "chromium-browser", "google-chrome"))), "chromium")
FLAGS = [
    "--headless=new",
    "--no-sandbox",
    "--disable-gpu",
    "--no-first-run",
    "--disable-dev-shm-usage",
    "--disable-extensions",
    "--hide-scrollbars",
    "--disable-background-networking",
    "--disable-component-update",
    "--disable-sync",
    "--no-proxy-server",
    "--remote-debugging-pipe",
    # Tabs stand for visible windows. Chromium would throttle those in the background,
    # so that a stall of 3 s delays their updates by more than a minute.
    "--disable-background-timer-throttling",
    # Parts of the window are pages, too. Nobody sees them, and they need much time.
    "--disable-features=WebUIOmniboxPopup,WebUIOmniboxAimPopup,PreloadTopChromeWebUI,InitialWebUI,WebUIReloadButton",
]
# Further flags with which a new tab needs no new process.
ONE_PROCESS = ["--disable-site-isolation-trials", "--renderer-process-limit=1"]


def high_pipe():
    """Create a pipe whose ends are not 3 or 4, because the browser uses these."""
    ends = os.pipe()
    high = [fcntl.fcntl(fd, fcntl.F_DUPFD_CLOEXEC, 10) for fd in ends]
    for fd in ends:
        os.close(fd)
    return high


class Browser:
    def __init__(self, width=1200, height=900, flags=(), profile=None):
        """`profile` is a directory that you have prepared. It is also HOME, and is deleted at the end."""
        self.profile = profile or tempfile.mkdtemp(prefix="raftexample-browser-")
        their_in, self.out = high_pipe()
        self.input, their_out = high_pipe()
        self.data = b""
        self.last_id = 0
        self.session = None

        def give_pipes():
            os.dup2(their_in, 3)
            os.dup2(their_out, 4)

        self.proc = subprocess.Popen(
            [PROGRAM, "--user-data-dir=" + self.profile, *FLAGS, *flags, "about:blank"],
            stdin=subprocess.DEVNULL,
            stdout=subprocess.DEVNULL,
            stderr=subprocess.DEVNULL,
            preexec_fn=give_pipes,
            pass_fds=(3, 4),
            env=dict(os.environ, HOME=self.profile),
        )
        os.close(their_in)
        os.close(their_out)
        self.new_tab()
        self.resize(width, height)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        os.close(self.out)  # ends the browser
        try:
            self.proc.wait(10 * PATIENCE)
        except subprocess.TimeoutExpired:
            self.proc.kill()
            self.proc.wait()
        os.close(self.input)
        shutil.rmtree(self.profile, ignore_errors=True)

    def _message(self, deadline):
        while b"\0" not in self.data:
            left = deadline - time.monotonic()
            if left <= 0 or not select.select([self.input], [], [], left)[0]:
                raise AssertionError("the browser does not answer")
            got = os.read(self.input, 1 << 20)
            if not got:
                raise AssertionError("the browser has ended")
            self.data += got
        message, self.data = self.data.split(b"\0", 1)
        return json.loads(message)

    def call(self, method, **params):
        """Send a command of the protocol, and return its result. Events are ignored."""
        self.last_id += 1
        command = {"id": self.last_id, "method": method, "params": params}
        if self.session is not None:
            command["sessionId"] = self.session
        os.write(self.out, json.dumps(command).encode() + b"\0")
        deadline = time.monotonic() + 60 * PATIENCE
        while True:
            message = self._message(deadline)
            if message.get("id") == self.last_id:
                if "error" in message:
                    raise AssertionError("%s: %s" % (method, message["error"]))
                return message["result"]

    def new_tab(self):
        """Open a tab, and use it for the other methods. `session` identifies the
        tab."""
        self.session = None
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)["sessionId"]

    def resize(self, width, height, scale=1):
        self.call(
            "Emulation.setDeviceMetricsOverride", width=width, height=height, deviceScaleFactor=scale, mobile=False
        )

    def before_page(self, script):
        """Run the script in each page that is opened from now on, before the page's own
        scripts."""
        self.call("Page.enable")
        self.call("Page.addScriptToEvaluateOnNewDocument", source=script)

    def open(self, url):
        self.call("Page.navigate", url=url)

    def wait_across_pages(self, condition, what):
        """Wait until a JavaScript expression is true, while one page may replace another. The browser
        refuses a script that arrives between the two."""

        def is_true():
            try:
                return self.run(condition)
            except AssertionError as error:
                if "navigated" not in str(error):
                    raise
                return False

        wait_for(is_true, what)

    def leave(self, script):
        """Run a script that leaves the page, and wait until the next page has replaced it."""
        self.run("window.isLeft = true; " + script)
        self.wait_across_pages("!window.isLeft && document.readyState === 'complete'", "the page after " + script)

    def follow(self, selector):
        """Click a link, and wait for its page."""
        self.leave("document.querySelector('%s').click()" % selector)

    def run(self, script):
        """Return the value of a JavaScript expression in the page."""
        result = self.call("Runtime.evaluate", expression=script, returnByValue=True, awaitPromise=True)
        if "exceptionDetails" in result:
            raise AssertionError("%s: %s" % (script, result["exceptionDetails"]))
        return result["result"].get("value")

    def screenshot(self, path):
        """Write the whole page to a PNG file."""
        shot = self.call("Page.captureScreenshot", captureBeyondViewport=True)
        with open(path, "wb") as f:
            f.write(base64.b64decode(shot["data"]))
