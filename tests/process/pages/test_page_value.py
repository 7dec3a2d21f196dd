"""The details of a key on the page of the keys: its versions, who wrote each line, and
the buttons and messages around the value."""

import base64
import json
import os
import re
import time
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.keys_page import Page
from tests.lib.python.settings import ROOT
from tests.lib.python.users import basic
from tests.lib.python.waiting import wait_for

CASES = os.path.join(ROOT, "tests", "lib", "samples", "blame")
SOURCES = os.path.join(ROOT, "src", "modules", "pages")


def read(*path):
    with open(os.path.join(*path), encoding="utf-8") as f:
        return f.read()


class Rights(unittest.TestCase):
    def test_versions_need_only_the_right_for_their_key(self):
        with Cluster(1) as cluster:
            node = cluster[1]

            def call(path, body):
                answer = node.http("POST", "/v3/auth/" + path, json.dumps(body))
                self.assertEqual(answer.status, 200)
                return json.loads(answer.body)

            node.put("/k", "v")
            node.put("/k/2", "v")
            for name in ("root", "ann"):
                call("user/add", {"name": name, "password": "secret"})
            call("role/add", {"name": "one"})
            call("role/grant", {"name": "one", "perm": {"permType": "READ", "key": base64.b64encode(b"/k").decode()}})
            call("user/grant", {"user": "root", "role": "root"})
            call("user/grant", {"user": "ann", "role": "one"})
            call("enable", {})
            token = call("authenticate", {"name": "ann", "password": "secret"})["token"]
            for key, status in (("/k", 200), ("/k/2", 403)):
                answer = node.http("GET", key, headers={"X-Versions": "9", "Authorization": "Bearer " + token})
                self.assertEqual((key, answer.status), (key, status))


class Blame(unittest.TestCase):
    def test_command(self):
        with Cluster(1) as cluster:
            node = cluster[1]

            def lines(*args):
                """Return the lines without the digits of their times."""
                return re.sub(
                    r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d", "TIME", command("blame", client_url(node), "/k", *args)
                ).splitlines()

            node.put("/k", '{"a":1,"b":2}')
            revision = node.put("/k", '{"a":1,"b":3}').headers["etag"].strip('"')
            later = node.put("/k", '{"a":1,"b":3,"c":[]}').headers["etag"].strip('"')
            self.assertEqual(
                lines(),
                [
                    "TIME  -  1  {",
                    'TIME  -  2    "a": 1,',
                    'TIME  -  3    "b": 3,',
                    'TIME  -  4    "c": []',
                    "TIME  -  5  }",
                ],
            )
            self.assertEqual(lines("--at", revision)[2:], ['TIME  -  3    "b": 3', "TIME  -  4  }"])
            self.assertIn("/none: there is no such key", command("blame", client_url(node), "/none", status=1))

            # After a compaction, the writers of old lines are unknown.
            self.assertEqual(node.http("POST", "/v3/kv/compaction", json.dumps({"revision": revision})).status, 200)
            self.assertEqual(
                lines()[1:4],
                ['before TIME  -  2    "a": 1,', 'TIME         -  3    "b": 3,', 'TIME         -  4    "c": []'],
            )
            self.assertEqual(lines("--at", later), lines())
            node.put("/k", "new")
            self.assertEqual(lines(), ["TIME  -  1  new"])


class Value(Page):
    def setUp(self):
        super().setUp()
        self.let_authors_write()

    def write(self, user, *lines):
        answer = self.node.http("PUT", "/k", "\n".join(lines) + "\n", basic(user))
        self.assertEqual(answer.status, 204)

    def lines(self, selector):
        """Return the author, sign and text of each line."""
        return self.browser.run(
            """[...document.querySelectorAll('%s .table div')].map((line) =>
            ['b', '.sign', '.text'].map((part) => line.querySelector(part)?.textContent.trim() ?? '').join('|'))"""
            % selector
        )

    def wait_lines(self, selector, *lines):
        try:
            wait_for(lambda: self.lines(selector) == list(lines), "%s to show %s" % (selector, lines))
        except AssertionError:
            self.assertEqual(self.lines(selector), list(lines))

    def press(self, key, modifiers=0):
        for kind in ("rawKeyDown", "keyUp"):
            self.browser.call("Input.dispatchKeyEvent", type=kind, key=key, modifiers=modifiers)

    def versions(self):
        return self.browser.run(
            "[...document.querySelectorAll('#versions button')].map((button) =>"
            "button.textContent.replace(/.* /, '') + (button.ariaPressed === 'true' ? ' *' : ''))"
        )

    def test_who_wrote_each_line(self):
        self.write("anna", "timeout: 30", "replicas: 4", "region: eu")
        second = self.next_second()
        self.write("anna", "timeout: 1", "replicas: 4", "region: eu")
        self.write("ben", "timeout: 1", "replicas: 5", "region: eu")
        self.open()
        self.choose("/k")
        wait_for(self.value, "the value")
        self.click("#history")
        self.wait_lines("#difference", "anna||timeout: 1", "|-|replicas: 4", "ben|+|replicas: 5", "anna||region: eu")
        self.wait_lines("#lines", "anna||timeout: 1", "ben||replicas: 5", "anna||region: eu")
        self.assertEqual(self.versions(), ["anna", "anna", "ben *"])
        self.browser.run("document.querySelector('#history').focus()")
        self.press("ArrowLeft")
        self.wait_lines("#difference", "|-|timeout: 30", "anna|+|timeout: 1", "anna||replicas: 4", "anna||region: eu")

        # The key has changed again since, so we can only go back to this version as a whole.
        self.assertTrue(self.browser.run("document.querySelector('#revert').disabled"))
        self.click("#restore")
        self.wait_lines("#question", "||timeout: 1", "|-|replicas: 5", "|+|replicas: 4", "||region: eu")
        self.click("#question button")
        self.wait_text("#message", "Restored only this key.")
        self.assertEqual(self.node.get("/k").body, b"timeout: 1\nreplicas: 4\nregion: eu\n")
        self.click("#message button")
        self.wait_text("#message", "Undone.")
        wait_for(lambda: len(self.versions()) == 5, "the new versions")

        # A moment shows all changes since then.
        self.browser.new_tab()
        self.browser.open(
            "http://127.0.0.1:%d/#key=/k&at=%s"
            % (self.node.port, time.strftime("%Y-%m-%dT%H:%M:%SZ", time.gmtime(second)))
        )
        self.wait_text("#about", "2 of 3 lines")
        self.wait_text("#about", "anna, ben")

    def test_undo_of_the_first_version_deletes_the_key(self):
        self.write("anna", "one")
        self.open("#key=/k")
        self.wait_value("one\n")
        self.click("#history")
        self.wait_text("#revert", "Undo this change (deletes 1 key)")
        self.click("#revert")
        self.wait_text("#message", "Deleted. Undo (creates 1 key)")
        wait_for(lambda: self.browser.run("document.querySelector('#revert').disabled"), "nothing left to undo")

    def test_key_without_versions(self):
        self.browser.open("http://127.0.0.1:%d/#key=/none" % self.node.port)
        self.wait_text("#message", "There is no such key now.")
        self.click("#history")
        self.wait_text("#about", "This node has no versions of this key")

    def test_writers_of_lines(self):
        """The page finds the same writers as `raftexample blame`: both pass these cases."""
        self.browser.run(read(SOURCES, "text_diff.js") + read(SOURCES, "readable.js"))
        for row in read(CASES, "lines").splitlines():
            if row.startswith("#"):
                continue
            with self.subTest(row):
                versions, want = row.split(" => ")
                texts = ["" if text == "-" else text.replace(" ", "\n") for text in versions.split(" | ")]
                self.assertEqual(
                    self.browser.run(
                        """(() => {
                    const texts = %s;
                    const blame = beginBlame(texts.at(-1));
                    for (let i = texts.length - 1; i > 0; i--) {
                        blameLines(blame, texts[i - 1], i + 1);
                    }
                    return blame.writers.map((writer) => writer ?? 1).join(' ');
                })()"""
                        % json.dumps(texts)
                    ),
                    want,
                )
        for case in read(CASES, "spread").strip("\n").split("\n\n"):
            text, want = case.split("\n", 1)
            with self.subTest(text):
                self.assertEqual(self.browser.run("spread(%s)" % json.dumps(text)), want)

    def test_buttons_and_messages(self):
        self.write("anna", *["line"] * 300)
        self.browser.resize(390, 420)
        self.browser.open("http://127.0.0.1:%d/#key=/k" % self.node.port)
        wait_for(self.value, "the value")
        wait_for(
            lambda: self.browser.run("""(() => {
            const [save, value] = ['#save', '#value'].map((id) => document.querySelector(id).getBoundingClientRect());
            return value.top < innerHeight && value.top > -save.top && save.top > 0 && save.bottom <= innerHeight;
        })()"""),
            "the value and the button",
        )

        self.fill("#value", "two\n")
        self.press("s", modifiers=2)
        self.wait_text("#message", "Saved.")
        wait_for(lambda: self.text("#tree .note") == "two", "the event")
        self.click("#message button")
        self.wait_text("#tree .note", "B")
        self.wait_text("#message", "Undone.")
