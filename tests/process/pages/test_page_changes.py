"""The lists of changes on the page of the keys: who made them, which belong together, and what an
undo can bring back."""

import os
import tempfile

import pytest

from tests.lib.python.archives import text_of
from tests.lib.python.changes_page import STOP_THE_AXIS, ChangesPage
from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.keys_page import QUICK_LOGINS
from tests.lib.python.users import enable_users
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow


class Authors(ChangesPage):
    def test_deletion_without_an_author(self):
        self.let_authors_write()
        self.write("anna", "/a", "1")
        begin = self.next_second()
        self.write("ben", "/a", "2")
        self.node.call("auth/disable")
        self.node.login = None
        self.node.http("DELETE", "/a")
        self.browser.call("Page.close")
        self.new_tab(is_logged_in=False)
        self.open("#key=/a&at=" + text_of(begin))
        self.wait_texts("#about", "Deleted since then · by an unknown author, after changes by ben")
        self.wait_changes("/a|ben, unknown|1 → deleted")

    def test_author_between_two_others(self):
        self.let_authors_write()
        self.write("anna", "/a", "0")
        begin = self.next_second()
        for author, value in (("anna", "1"), ("ben", "2"), ("admin", "3")):
            self.write(author, "/a", value)
        self.write("anna", "/b", "v")
        self.open("#at=" + text_of(begin))
        self.wait_changes("/b|anna|new: v", "/a|anna, ben, admin|0 → 3")
        self.assertEqual(sorted(self.texts("#authors button")), ["admin", "anna", "ben"])
        self.press("ben")
        self.wait_changes("/a|anna, ben, admin|0 → 3")

    def test_bar_shows_its_changes_after_a_look_at_all_keys(self):
        self.let_authors_write()
        self.write("anna", "/a", "1")
        begin = self.next_second()
        self.next_second()
        self.browser.before_page(STOP_THE_AXIS)
        self.open()
        self.wait_rows("/a")
        for returns_to_now in (True, False):
            self.go(text_of(begin))
            self.wait_text("#heading", "What has changed since")
            self.press("All keys")
            self.wait_text("#heading", "Keys as they were")
            if returns_to_now:
                self.press("Back to now")
            self.click_tallest_bar()
            self.wait_changes("/a|anna|new: 1")
            self.assertEqual((self.texts("#authors button"), self.is_shown("#undo")), (["anna"], True))


class Deployments(ChangesPage):
    def deploy(self, numbers, value):
        """Import a file for each of the numbers into /app/."""
        with tempfile.TemporaryDirectory() as folder:
            for number in numbers:
                with open(os.path.join(folder, "%04d" % number), "w", encoding="utf-8") as f:
                    f.write(value)
            command("import", client_url(self.node), folder, "--to", "/app/")

    def test_import_is_one_of_the_latest_changes(self):
        self.node.put("/before", "v")
        self.next_second()
        self.deploy(range(300), "one")
        self.next_second()
        self.node.put("/after", "v")
        self.open()
        self.wait_texts("#latest .name", "/after", "/app/ · 300 keys", "/before")
        self.click("#latest li:nth-child(2) button")
        self.wait_texts("#restore", "Undo only this write of 300 keys")

    def test_huge_import_is_not_read_to_its_end(self):
        self.deploy(range(2500), "one")
        self.node.put("/after", "v")
        self.open()
        self.wait_texts("#latest .name", "/after", "more than 2,000 keys")

    def test_each_deployment_has_a_row_and_an_undo(self):
        self.cluster.pass_time(61 - self.cluster.now() % 60, 60000)  # so that one bar has both
        self.deploy(range(250), "one")
        self.cluster.pass_time(13, 13000)
        self.deploy(range(240, 260), "two")
        self.cluster.pass_time(1300, 100000)  # a bar now covers a minute
        self.browser.before_page(STOP_THE_AXIS)
        self.open()
        self.click_tallest_bar()
        self.wait_changes("/app/ · 20 keys||10 changed, 10 new", "/app/ · 250 keys||250 new")

        self.click("#changes li:last-child button")
        self.press("50 more")
        self.wait_texts("#changes .inner .name", *("/app/%04d" % i for i in range(250)))
        self.click("#changes button")
        self.wait_texts("#restore", "Undo only this write of 20 keys")

        # A link leads to the same deployment.
        url = self.browser.run("location.href")
        self.browser.call("Page.close")
        self.new_tab()
        self.browser.open(url)
        self.press("Undo only this write of 20 keys")
        self.confirm()
        self.wait_text("#message", "Changed 10 keys, deleted 10 keys.")
        self.assertEqual([self.node.get("/app/%04d" % i).body for i in (0, 249)], [b"one", b"one"])
        self.assertEqual(self.node.get("/app/0250").status, 404)

    def test_small_deployment_shows_its_values(self):
        begin = self.next_second()
        self.deploy(range(2), "one")
        self.open("#at=%s&until=%s" % (text_of(begin), text_of(self.next_second())))
        self.wait_changes("/app/ · 2 keys||2 new", "/app/0000||new: one", "/app/0001||new: one")


class Times(ChangesPage):
    def test_units_in_words_and_the_place_of_an_error(self):
        self.node.put("/a", "v")
        self.cluster.pass_time(400, 100000)
        self.open()
        self.wait_rows("/a")
        for text in ("5 min", "5 minutes ago", "4 Min 60 s", "300 seconds"):
            self.go(text)
            self.wait_text("#since", "5 minutes ago")
            self.press("Back to now")
        self.go("noon")
        self.wait_text("section:has(#go)", "noon: this is not a past time")
        self.assertEqual(self.text("#message"), "")
        self.go("1m")
        wait_for(lambda: "noon" not in self.text("section:has(#go)"), "the error to go")


class KeyDeletion(ChangesPage):
    def make_cluster(self):
        return TimedCluster(1, {**QUICK_LOGINS, "history_bytes": 1 << 20})

    def test_question_says_what_cannot_be_undone(self):
        """The user may access only these keys. /k is not judged by the keys that begin with its name."""
        self.node.put("/k", "v")
        self.node.put("/k-large", "x" * 1200000)
        self.node.put("/k-lock", "v", headers={"X-TTL": "600"})
        self.add_user("anna", "/k", "/k-large", "/k-lock")
        enable_users(self.node)
        self.open()
        self.log_in("anna")
        for key, warning, label, message in (
            ("/k", "", "Delete 1 key", "Deleted. Undo (creates 1 key)"),
            (
                "/k-large",
                "This cannot be undone: the key takes 1.1 MiB, and the history has room for 512.0 KiB.",
                "Delete 1 key for good",
                "Deleted.",
            ),
            (
                "/k-lock",
                "An undo does not restore locks and other keys that expire: /k-lock.",
                "Delete 1 key for good",
                "Deleted.",
            ),
        ):
            self.choose(key)
            self.wait_texts("#title", key)
            self.click("#delete")
            self.wait_text("#asked", key)
            self.assertEqual((self.text("#question .warn"), self.text("#question button")), (warning, label))
            self.confirm()
            self.wait_texts("#message", message)


class Phone(ChangesPage):
    def test_undo_of_an_import_comes_into_sight(self):
        self.browser.resize(390, 800)
        self.node.call("kv/txn", success=[{"request_put": {"key": b"/%02d" % i, "value": b"v"}} for i in range(50)])
        self.next_second()
        self.open()
        is_in_sight = """(() => {
            const {top, bottom} = document.querySelector('#restore').getBoundingClientRect();
            return top > 0 && bottom <= innerHeight;
        })()"""
        # The second tap closes the group, and the third opens it again.
        for row in ("#latest button", "#changes button", "#changes button"):
            self.wait_text(row, "50 keys")
            self.browser.run("scrollTo(0, 0)")
            self.click(row)
            self.wait_texts("#restore", "Undo only this write of 50 keys")
            wait_for(lambda: self.browser.run(is_in_sight), "the button to be in sight")


class FolderDeletion(ChangesPage):
    def make_cluster(self):
        return TimedCluster(1, {"history_bytes": 4 << 20})

    def ask_to_delete(self, folder):
        self.choose(folder)
        self.wait_text("#title", folder)
        self.click("#delete")
        self.wait_text("#asked", folder)

    def test_question_says_what_cannot_be_undone(self):
        for i in range(3):
            self.node.put("/large/%d" % i, "x" * 1000000)
        self.node.put("/mixed/plain", "v")
        for key in ("/locks/a", "/mixed/lock"):
            self.node.put(key, "v", headers={"X-TTL": "600"})
        self.open()
        for folder, warning, message in (
            (
                "/large/",
                "This cannot be undone: the keys take 2.9 MiB, and the history has room for 2.0 MiB.",
                "Deleted 3 keys.",
            ),
            ("/locks/", "An undo does not restore locks and other keys that expire: /locks/a.", "Deleted 1 key."),
            (
                "/mixed/",
                "An undo does not restore locks and other keys that expire: /mixed/lock.",
                "Deleted 2 keys. Undo",
            ),
        ):
            self.ask_to_delete(folder)
            self.assertIn(warning, self.text("#question"))
            self.confirm()
            self.wait_texts("#message", message)
