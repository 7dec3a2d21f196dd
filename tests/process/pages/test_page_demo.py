"""Follows the section "See what changed, and undo it" of the README in a browser."""

import json
import os
import re
import subprocess

import pytest

from tests.lib.python.changes_page import STOP_THE_AXIS, ChangesPage
from tests.lib.python.cluster import Cluster
from tests.lib.python.settings import BINARY, ROOT
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

DEMO = os.path.join(os.path.dirname(BINARY), "tests", "demo")

# The buttons that are filled with a colour, unlike the plain button "New key".
PROMINENT = """[...document.querySelectorAll('main button[data-action]')].filter((button) =>
    button.checkVisibility() &&
    getComputedStyle(button).backgroundColor !== getComputedStyle(document.querySelector('#new')).backgroundColor)"""


class Demo(ChangesPage):
    def make_cluster(self):
        """Start three nodes on the data of `scripts/cluster --demo`."""
        if not os.path.exists(DEMO):
            self.skipTest("needs make demo")
        return Cluster(3, start=False)

    def setUp(self):
        super().setUp()
        subprocess.run([DEMO, self.cluster.data, *self.node.urls], check=True, timeout=120)
        self.cluster.start()

    def prices(self):
        lines = self.node.get("/prices/", headers={"Accept": "application/x-ndjson"}).body.splitlines()
        return [json.loads(line)["value"] for line in lines]

    def test_prominent_button_brings_the_prices_back(self):
        with open(os.path.join(ROOT, "README.md"), encoding="utf-8") as f:
            label = re.search(r"\*\*(Undo [^*]*)\*\*", " ".join(f.read().split()))[1]
        self.assertEqual(self.prices().count("0.00"), 71)
        self.browser.before_page(STOP_THE_AXIS)
        self.open()
        self.choose("/prices/")
        self.choose("espresso-small")
        self.wait_value("0.00")
        self.press("History")
        self.wait_text("#versions [aria-pressed=true]", "price-import")
        self.click_tallest_bar()
        self.press("price-import")
        self.wait_text("#revert", "price-import")

        labels = self.texts("main button[data-action]")
        self.assertEqual(labels, [label, "Undo the changes of price-import for this key only"])
        self.assertEqual(self.browser.run(PROMINENT + ".map((button) => button.textContent)"), [label])
        self.browser.run(PROMINENT + "[0].click()")
        self.confirm()
        self.wait_text("#message", "Changed 71 keys.")
        wait_for(lambda: len(self.texts("#undone li")) == 71, "the restored prices")
        self.assertNotIn("0.00", self.prices())
