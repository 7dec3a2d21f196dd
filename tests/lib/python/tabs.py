"""Read the verdict on the cluster from the tabs of a browser, and compare it with that of `status`."""

import contextlib

from tests.lib.python.keys_page import begin_logged_in
from tests.lib.python.waiting import wait_for

# Returns what either page shows of the verdict.
READ = """(() => {
    const all = (selector) => [...document.querySelectorAll(selector)].filter((element) => !element.closest('[hidden]'));
    const text = (selector) => all(selector)[0]?.textContent ?? '';
    return {
        severity: all('#state')[0]?.dataset.severity ?? '', headline: text('#verdict'), detail: text('#detail'),
        links: all('#detail a').map((link) => link.href), progress: all('#progress')[0]?.position ?? null,
        advice: all('#advice li').map((item) => item.textContent), warnings: all('#warnings li').map((item) => item.textContent),
        members: Object.fromEntries(all('#members li').map((item) => [
            (item.querySelector('h3 a') ?? item.firstChild).textContent.trim().replace(/^Member /, ''),
            item.querySelector('.note, b').textContent])),
        roles: all('.member').map((row) => row.dataset.role), states: all('.member').map((row) => row.dataset.state),
        store: text('#share'), protection: text('#protected'), events: all('#events li').map((item) => item.lastChild.data),
    };
})()"""


def safe_on_page(shown):
    """Return the names of the members that the page calls safe to restart."""
    return {name for name, text in shown["members"].items() if text.endswith(", safe to restart")}


def members_in(status):
    """Return the members in the output of `status --json`, by the names that the page has for them."""
    return {member["name"]: member for member in status["members"]}


def safe_in_status(status):
    return {name for name, member in members_in(status).items() if member["safe_to_restart"]}


def differences(shown, status):
    """Return each point in which a page differs from `status --json`, with what the two say."""
    warnings = [text.removesuffix(".").replace(". What to do: ", ": ") for text in shown["warnings"]]
    pairs = {
        "summary": (("%(headline)s. %(detail)s" % shown).strip(), status["summary"]),
        "severity": (shown["severity"], status["severity"]),
        "is well": (shown["severity"] == "good", status["exit_code"] == 0),
        "members": (set(shown["members"]), set(members_in(status))),
        # A page says nothing about restarting a member that is not up.
        "safe to restart": (
            safe_on_page(shown),
            {name for name in safe_in_status(status) if members_in(status)[name]["state"] == "up"},
        ),
        "warnings": (list(map(str.lower, warnings)), list(map(str.lower, status["warnings"]))),
        "advice": (shown["advice"], [("%(text)s %(command)s" % step).strip() for step in status["advice"]]),
    }
    if shown["states"]:  # only the tab Cluster has them
        pairs["states"] = (shown["states"], [member["state"] for member in status["members"]])
    return {point: pair for point, pair in pairs.items() if pair[0] != pair[1]}


class Tab:
    """A new tab that shows `url`. `token` is that of the administrator, if it needs a login. For a with statement."""

    def __init__(self, browser, url, token=None):
        self.browser, self.url = browser, url
        before = browser.session
        browser.new_tab()
        self.session, browser.session = browser.session, before
        with self.chosen():
            # Pages pause while they are hidden, so let each tab stand for a visible window.
            browser.call("Emulation.setFocusEmulationEnabled", enabled=True)
            browser.call("Security.setIgnoreCertificateErrors", ignore=True)
            if token is not None:
                begin_logged_in(browser, token)
            browser.leave("location = %r" % url)

    def __enter__(self):
        return self

    def __exit__(self, *_):
        with self.chosen():
            self.browser.call("Page.close")

    @contextlib.contextmanager
    def chosen(self):
        """Direct the methods of the browser to this tab."""
        before, self.browser.session = self.browser.session, self.session
        try:
            yield self.browser
        finally:
            self.browser.session = before

    def run(self, script):
        with self.chosen():
            return self.browser.run(script)

    def read(self):
        return self.run(READ)

    def wait(self, condition, what):
        """Wait until `condition` holds for what the page shows, and return that."""
        try:
            return wait_for(lambda: condition(shown := self.read()) and shown, what)
        except AssertionError as error:
            raise AssertionError("%s, but %s shows %s" % (error, self.url, self.read())) from None

    def wait_headline(self, text):
        return self.wait(lambda shown: text in shown["headline"], "the headline " + text)

    def record(self):
        """From now on, keep all that the page shows, even for a moment. A reload loses the record."""
        self.run(
            """window.shown = [];
            new MutationObserver(() => window.shown.push(%s))
                .observe(document.body, {subtree: true, childList: true, attributes: true})"""
            % READ
        )

    def recorded(self):
        return self.run("window.shown")
