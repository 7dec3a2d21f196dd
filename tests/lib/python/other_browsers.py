"""Control a page in Firefox or in WebKit, the engine of Safari. For Chromium, see browser.py.

WebKit needs Debian's packages webkit2gtk-driver, xdotool and xvfb, and Firefox needs firefox-esr.
Use either browser in a with statement, which stops it at the end.
"""

import glob
import json
import os
import shutil
import socket
import subprocess
import tempfile
import urllib.error
import urllib.request

from tests.lib.python.ports import free_port
from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for

WEBKIT = glob.glob("/usr/lib/*/webkit2gtk-4.1/MiniBrowser")
SYSTEM_CAS = "/etc/ssl/certs/ca-certificates.crt"
# A node with a secret offers to take a client certificate. WebKit then opens a dialog, which WebDriver cannot
# reach. We cancel it, as a user with a password does.
CANCEL_DIALOGS = """
    while sleep 0.3; do
        xdotool search --onlyvisible --name 'Certificate required' windowfocus && xdotool key Escape
    done"""


class OtherBrowser:
    def __init__(self, ca=None):
        """`ca` is a file with the certificate of a CA that the browser is to trust."""
        self.ca = ca

    def __enter__(self):
        self.processes = []
        self.dir = tempfile.mkdtemp(prefix="raftexample-browser-")
        try:
            self.start()
        except BaseException:
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        for process in reversed(self.processes):
            process.terminate()
            try:
                process.wait(10 * PATIENCE)
            except subprocess.TimeoutExpired:
                process.kill()
                process.wait()
        shutil.rmtree(self.dir, ignore_errors=True)

    def has_text(self, text):
        """Return whether the page shows `text`. A script fails if it arrives while one page replaces another."""
        try:
            return text in (self.run("document.body.innerText") or "")
        except AssertionError, urllib.error.HTTPError:
            return False

    def spawn(self, *command, **more):
        env = {**os.environ, "HOME": self.dir, "XDG_RUNTIME_DIR": self.dir, **more.pop("env", {})}
        self.processes.append(
            subprocess.Popen(
                command, env=env, stdin=subprocess.DEVNULL, stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL, **more
            )
        )


class WebKit(OtherBrowser):
    """WebKit, controlled by the WebDriver protocol over HTTP."""

    can_run = bool(WEBKIT) and None not in map(shutil.which, ("WebKitWebDriver", "xdotool", "Xvfb"))

    def start(self):
        display, their_display = os.pipe()
        self.spawn("Xvfb", "-displayfd", str(their_display), "-nolisten", "tcp", pass_fds=[their_display])
        os.close(their_display)
        with os.fdopen(display) as f:
            number = f.readline().strip()
        self.port = free_port()
        if self.ca:
            self.spawn("sh", "-c", CANCEL_DIALOGS, env={"DISPLAY": ":" + number})
        # WebKit trusts the CAs of the system, as Safari does. We replace them for its processes only, which needs root.
        trusting = ["unshare", "--mount", "sh", "-c", 'mount --bind "$0" %s && exec "$@"' % SYSTEM_CAS, self.ca]
        self.spawn(
            *(trusting if self.ca else []),
            "WebKitWebDriver",
            "--host=127.0.0.1",
            "--port=%d" % self.port,
            env={"DISPLAY": ":" + number, "WEBKIT_DISABLE_COMPOSITING_MODE": "1", "LIBGL_ALWAYS_SOFTWARE": "1"},
        )
        options = {"binary": WEBKIT[0], "args": ["--automation"]}
        self.session = (
            "/session/"
            + wait_for(
                lambda: self.try_call(
                    "/session", {"capabilities": {"alwaysMatch": {"webkitgtk:browserOptions": options}}}
                ),
                "WebKit",
            )["sessionId"]
        )

    def call(self, path, body):
        request = urllib.request.Request("http://127.0.0.1:%d%s" % (self.port, path), json.dumps(body).encode())
        with urllib.request.urlopen(request, timeout=60 * PATIENCE) as answer:
            return json.load(answer)["value"]

    def try_call(self, path, body):
        try:
            return self.call(path, body)
        except OSError:
            return None

    def open(self, url):
        self.call(self.session + "/url", {"url": url})

    def run(self, script):
        """Return the value of a JavaScript expression in the page."""
        return self.call(self.session + "/execute/sync", {"script": "return " + script, "args": []})


# Settings that keep Firefox from using any other host.
PREFS = {
    "app.normandy.enabled": False,
    "app.update.disabledForTesting": True,
    "browser.safebrowsing.malware.enabled": False,
    "browser.safebrowsing.phishing.enabled": False,
    "browser.startup.page": 0,
    "datareporting.policy.dataSubmissionEnabled": False,
    "marionette.port": 0,
    "network.captive-portal-service.enabled": False,
    "network.connectivity-service.enabled": False,
    "network.dns.disabled": True,
    "services.settings.server": "data:,",
    "toolkit.telemetry.enabled": False,
}
# It also starts no processes and extensions that the page does not need.
PREFS |= {
    "browser.newtab.preload": False,
    "browser.newtabpage.enabled": False,
    "browser.tabs.remote.separatePrivilegedContentProcess": False,
    "dom.ipc.processPrelaunch.enabled": False,
    "extensions.enabledScopes": 0,
    "extensions.webextensions.remote": False,
    "network.process.enabled": False,
}


class Firefox(OtherBrowser):
    """Firefox, controlled by its Marionette protocol over TCP."""

    program = shutil.which("firefox-esr") or shutil.which("firefox")
    can_run = program is not None

    def start(self):
        with open(os.path.join(self.dir, "user.js"), "w", encoding="utf-8") as f:
            f.writelines(
                "user_pref(%s, %s);\n" % (json.dumps(name), json.dumps(value)) for name, value in PREFS.items()
            )
        if self.ca:  # the dialog Authorities writes the same entry if you trust a CA to identify websites
            store = ["certutil", "-d", "sql:" + self.dir]
            subprocess.run([*store, "-N", "--empty-password"], check=True)
            subprocess.run([*store, "-A", "-n", "cluster", "-t", "C,,", "-i", self.ca], check=True)
        self.spawn(self.program, "--headless", "--marionette", "--no-remote", "--profile", self.dir)
        port = os.path.join(self.dir, "MarionetteActivePort")
        wait_for(lambda: os.path.exists(port) and os.path.getsize(port) > 0, "Firefox")
        with open(port, encoding="utf-8") as f:
            self.socket = socket.create_connection(("127.0.0.1", int(f.read())), 60 * PATIENCE)
        self.stream = self.socket.makefile("rb")
        self.read()
        self.n = 0
        self.call("WebDriver:NewSession", {})

    def __exit__(self, *_):
        if hasattr(self, "stream"):
            self.stream.close()
            self.socket.close()
        super().__exit__()

    def read(self):
        """Read a message, which follows its length: 13:[1,1,null,{}]"""
        length = b""
        while not length.endswith(b":"):
            length += self.stream.read(1) or b":"
        return json.loads(self.stream.read(int(length[:-1])))

    def call(self, name, params):
        self.n += 1
        command = json.dumps([0, self.n, name, params])
        self.socket.sendall(b"%d:%s" % (len(command), command.encode()))
        error, result = self.read()[2:]
        if error is not None:
            raise AssertionError("%s: %s" % (name, error))
        return result

    def open(self, url):
        self.call("WebDriver:Navigate", {"url": url})

    def run(self, script):
        """Return the value of a JavaScript expression in the page."""
        return self.call("WebDriver:ExecuteScript", {"script": "return " + script, "args": []})["value"]
