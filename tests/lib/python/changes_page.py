"""Helpers for tests that use the time axis and the lists of changes on the page of the keys."""

import json

from tests.lib.python.keys_page import Page
from tests.lib.python.users import basic
from tests.lib.python.waiting import wait_for

# Stops the browser's clock, and repeats the first response with the node's clock.
# Otherwise the bars can move between measuring their places and the click.
STOP_THE_AXIS = """{
    const [now, realFetch] = [Math.floor(Date.now() / 1000) * 1000, fetch];
    let times;
    Date.now = () => now;
    window.fetch = (url, options) => (String(url).endsWith('/times')
        ? (times ??= realFetch(url, options)).then((answer) => answer.clone()) : realFetch(url, options));
}"""

# The middle of the tallest bar, in the coordinates of the window.
TALLEST_BAR = """[...document.querySelectorAll('#bars rect')]
    .map((bar) => bar.getBoundingClientRect())
    .sort((a, b) => b.height - a.height)
    .map(({x, y, width, height}) => [x + width / 2, y + height / 2])[0]"""


class ChangesPage(Page):
    def go(self, text):
        """Type a time into the page."""
        self.fill("#go", text)
        self.browser.run("document.querySelector('#go').dispatchEvent(new Event('change'))")

    def changes(self):
        """Return the name, the author and the difference of each row in the list. A hidden list
        keeps its old rows, so we leave those out."""
        return self.browser.run(
            "[...document.querySelectorAll('#changed:not([hidden]) #changes li')].map((item) => ['.name', '.by', '.what'].map("
            "(part) => item.querySelector(part)?.textContent.replaceAll('\\u00a0', ' ')).join('|'))"
        )

    def wait_changes(self, *rows):
        wait_for(lambda: self.changes() == list(rows), rows)

    def press(self, text):
        """Click on the button with this text."""
        button = "[...document.querySelectorAll('button')].find((b) => b.textContent === %s)" % json.dumps(text)
        wait_for(lambda: self.browser.run("%s !== undefined" % button), "the button " + text)
        self.browser.run("%s.click()" % button)

    def write(self, author, key, value=None):
        answer = self.node.http("DELETE" if value is None else "PUT", key, value, basic(author))
        self.assertEqual(answer.status, 204)

    def mouse(self, kind, place):
        self.browser.call("Input.dispatchMouseEvent", type=kind, x=place[0], y=place[1], button="left", clickCount=1)

    def click_tallest_bar(self):
        """The page must have been opened with STOP_THE_AXIS."""
        self.browser.run("scrollTo(0, 0)")
        wait_for(lambda: self.is_shown("#members-page"), "the header, which moves the bars")
        place = wait_for(lambda: self.browser.run(TALLEST_BAR), "the bars")
        self.mouse("mousePressed", place)
        self.mouse("mouseReleased", place)

    def texts(self, selector):
        """Return the text of each visible element that matches."""
        return self.browser.run(
            "[...document.querySelectorAll(%s)].filter((e) => e.checkVisibility()).map((e) => e.textContent)"
            % json.dumps(selector)
        )

    def wait_texts(self, selector, *texts):
        try:
            wait_for(lambda: self.texts(selector) == list(texts), "%s to say %s" % (selector, texts))
        except AssertionError:
            self.assertEqual(self.texts(selector), list(texts))

    def confirm(self):
        wait_for(lambda: self.is_shown("#question"), "the question")
        self.click("#question [data-action]")
