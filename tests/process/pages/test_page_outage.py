"""Logging in and out on a cluster with a secret, while it cannot issue or end a token. For what the node does
with the pass that the page then gets, see test_pass.py."""

import json

import pytest

from tests.lib.python.accidents import set_alarm
from tests.lib.python.keys_page import ADMIN, Page
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

NOT_ENDED = "could not end your session"


class Outage(Page):
    n_nodes = 3
    is_logged_in = False

    def lose_majority(self):
        for node in self.cluster.nodes[1:]:
            node.kill()

    def status_with(self, token):
        headers = {"Accept": "application/vnd.raftexample.cluster+json", "Authorization": "Bearer " + token}
        return self.node.get("/", headers=headers).status

    def wait_ended(self, token):
        wait_for(lambda: self.status_with(token) == 401, "the end of the pass")

    def kept_token(self):
        kept = self.browser.run("sessionStorage[`login at ${location.origin}`]")
        return json.loads(kept)["token"]

    def visible_text(self):
        return self.browser.run("document.body.innerText")

    def wait_form(self):
        wait_for(lambda: self.is_shown("#password"), "the form of the login")

    def test_login_without_a_majority_with_secret(self):
        self.node.put("/salary", "top")
        self.lose_majority()
        self.open()
        self.try_login(ADMIN, "wrong")
        self.wait_text("#refused", "Invalid user or password, as far as this node knows")
        self.log_in(ADMIN)
        self.wait_text("#verdict", "No majority")
        self.assertEqual(self.browser.run("location.search"), "?cluster")
        self.wait_text("#identity", "Logged in as admin, for the tab Cluster only")
        first = self.kept_token()

        for node in self.cluster.nodes[1:]:
            node.start()
        self.cluster.wait_ready()
        self.wait_text("#verdict", "All 3 members are up")
        self.browser.follow("#keys")
        self.wait_text("#login-title", "Log in again to see the keys")
        self.assertNotIn("salary", self.browser.run("document.querySelector('main').textContent"))
        self.log_in(ADMIN)
        self.wait_rows("/salary")
        self.wait_ended(first)

    def test_life_of_a_pass_with_secret(self):
        self.node.put("/salary", "top")
        self.lose_majority()
        self.open()
        self.log_in(ADMIN)
        self.wait_text("#verdict", "No majority")
        first = self.kept_token()
        self.browser.follow("#keys")
        self.wait_text("#login-title", "Log in again to see the keys")
        self.wait_text("#verdict", "No majority")
        self.assertNotIn("shows the keys", self.visible_text())

        self.log_in(ADMIN)
        self.wait_text("#verdict", "No majority")
        self.wait_ended(first)
        self.assertEqual(self.status_with(self.kept_token()), 200)

        self.node.kill()
        self.node.start()
        self.wait_text("#login-title", "Your session has ended")
        self.assertIn("this node has restarted", self.text("#login-reason"))

    def test_login_at_a_corrupt_member_with_secret(self):
        set_alarm(self.cluster.nodes[1], "CORRUPT", self.node.status()["id"], True)
        self.node.wait_said("CORRUPT")
        self.open("?cluster")
        self.log_in(ADMIN)
        self.wait_text("#verdict", "Member db1 has corrupt data")
        copied = self.kept_token()
        self.assertEqual(self.status_with(copied), 200)
        self.log_out()
        self.wait_form()
        self.assertEqual(self.status_with(copied), 401)
        self.assertNotIn(NOT_ENDED, self.visible_text())

    def test_logout_without_a_majority_with_secret(self):
        self.open("?cluster")
        self.log_in(ADMIN)
        self.wait_text("#verdict", "All 3 members are up")
        token = self.kept_token()
        self.lose_majority()
        self.log_out()
        self.wait_form()
        self.assertIn(NOT_ENDED, self.visible_text())
        self.assertNotIn(token, self.browser.run("JSON.stringify([{...sessionStorage}, {...localStorage}])"))

    def test_edits_outlast_the_outage_with_secret(self):
        """A login that has ended is not replaced by a pass, which would leave the page with the edits."""
        self.node.put("/motd", "sunny")
        self.open("#key=/motd")
        self.log_in(ADMIN)
        self.wait_value("sunny")
        self.fill("#value", "rainy")
        self.node.call("auth/user/changepw", name=ADMIN, password="another")
        set_alarm(self.cluster.nodes[1], "CORRUPT", self.node.status()["id"], True)
        self.node.wait_said("CORRUPT")
        self.try_login(ADMIN, "another")
        self.wait_text("#refused", "Your edits are kept")
        self.assertEqual(self.value(), "rainy")
