"""If a user lacks a right, the page of the keys refuses only the key or folder concerned."""

import pytest

from tests.lib.python.changes_page import ChangesPage
from tests.lib.python.keys_page import on_both_clusters
from tests.lib.python.users import add_user, grant, range_of

pytestmark = pytest.mark.slow


class Refusals(ChangesPage):
    is_logged_in = False

    def start(self, place=""):
        for key in ("/db/a", "/secret/a", "/web/a"):
            self.node.put(key, "of " + key)
        self.let_authors_write()
        add_user(self.node, "carla", write=["/db/", "/web/"])
        self.open(place)
        self.log_in("carla")

    def check_refusal(self, title, refusal):
        self.wait_text("#message", refusal)
        self.assertEqual((self.text("#title"), self.texts("#details :is(button, textarea)")), (title, []))

    @on_both_clusters
    def test_right_to_the_open_key_is_lost(self):
        self.start("#key=/db/a")
        self.wait_value("of /db/a")
        self.node.call("auth/role/revoke", role="carla", **range_of("/db/"))
        self.node.put("/db/a", "new")
        self.check_refusal("/db/a", "carla may not read /db/a")
        self.node.put("/web/b", "v")
        self.wait_rows("/web/a", "/web/b")
        grant(self.node, "carla", "READ", "/db/")
        self.open("#key=/web/a")
        self.wait_value("of /web/a")
        self.open("#key=/db/a")
        self.wait_value("new")

    def test_links_to_forbidden_keys(self):
        self.start("#key=/secret/a")
        self.check_refusal("/secret/a", "carla may not read /secret/a")
        self.wait_rows("/db/", "/web/")
        self.open("#key=/secret/")
        self.check_refusal("/secret/", "carla may not read all keys that begin with /secret/")
        self.wait_rows("/db/", "/web/")

    def test_refused_write_names_the_right_to_write(self):
        self.start()
        self.wait_rows("/db/", "/web/")
        self.press("New key")
        self.fill("#name", "/secret/b")
        self.click("#save")
        self.wait_text("#message", "Nothing was written.")
        self.assertRegex(self.text("#message"), "carla may not write /secret/b: .* --write /secret/b$")
