"""A node holds what the tables of docs/limits.md promise for its memory and its disk.

Two preloaded libraries show the node a machine of the size that a row names. The figures of
the page are rounded down, so the node must reach each one, and may exceed it only a little.
"""

import contextlib
import re
import resource
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.compiling import preloaded_library, preloading
from tests.lib.python.raw_http import KeepAlive
from tests.process import printed

UNITS = {"MiB": 1 << 20, "GiB": 1 << 30}
ROUNDING = 1.1  # a figure of the node may be this many times that of the page
OPEN_FILES = 20000  # enough for the most connections that a node accepts


def prepare():
    return [preloaded_library(source) for source in ("tests/process/machine_size.c", "tests/faults/greedy/volume.c")]


def number(cell):
    """Return the value of a cell such as "1.25 GiB" or "2,000"."""
    digits, _, unit = cell.strip().partition(" ")
    return int(float(digits.replace(",", "")) * UNITS.get(unit, 1))


def table(heading):
    """Return the rows of the table below a heading, as dictionaries by the titles of the columns."""
    text = printed.page("docs/limits.md").split("# %s\n" % heading)[1].split("\n#")[0]
    titles, _, *rows = (line.strip("|").split("|") for line in text.splitlines() if line.startswith("|"))
    assert rows, heading
    return [{title.strip(): number(cell) for title, cell in zip(titles, row, strict=True)} for row in rows]


@contextlib.contextmanager
def node_with(memory, disk, resident=None):
    with Cluster(1, start=False) as c:
        env = {"MACHINE_BYTES": str(memory), "VOLUME_DIR": c.data, "VOLUME_BYTES": str(disk)}
        if resident is not None:
            env["RESIDENT_BYTES"] = str(resident)
        for library in prepare():
            env = preloading(library, env)
        c[1].start(env=env)
        c.wait_ready()
        yield c[1]


def connection_limit(node):
    """The node calculates its limit from the connections that it has, so open a few."""
    with contextlib.ExitStack() as stack:
        for _ in range(32):
            stack.enter_context(KeepAlive(node)).get("/livez")
        return node.status()["connection_limit"]


def metric(node, name):
    return int(re.search(r"\nraftexample_%s (\d+)" % name, node.page("/metrics").body.decode())[1])


class Capacity(unittest.TestCase):
    def assert_rounds_to(self, got, printed_figure):
        self.assertGreaterEqual(got, printed_figure)
        self.assertLess(got, printed_figure * ROUNDING)

    def check_store(self, node, row):
        node.wait(
            lambda: metric(node, "history_limit_bytes") < row["old versions"] * ROUNDING, "the limit of the history"
        )
        self.assert_rounds_to(metric(node, "history_limit_bytes"), row["old versions"])
        self.assert_rounds_to(metric(node, "data_limit_bytes"), row["keys and values"])

    def test_store_by_memory(self):
        for row in table("What a node holds"):
            with self.subTest(row), node_with(row["memory"], row["disk"]) as node:
                self.check_store(node, row)

    def test_store_by_disk(self):
        for row in table("Small disks"):
            with self.subTest(row), node_with(64 * UNITS["GiB"], row["disk"]) as node:
                self.check_store(node, row)

    @unittest.skipIf(resource.getrlimit(resource.RLIMIT_NOFILE)[1] < OPEN_FILES, "ulimit -n is too low")
    def test_connections(self):
        """Nodes get a fixed use of memory, because a sanitizer would change the real one."""
        for row in table("What a node holds"):
            memory = row["memory"]
            for column, resident in (
                ("connections", 4 * UNITS["MiB"]),
                ("connections if memory is short", memory // 8 * 7),
            ):
                with self.subTest(row, column=column), node_with(memory, row["disk"], resident) as node:
                    self.assert_rounds_to(connection_limit(node), row[column])

    def test_old_versions_are_counted(self):
        with Cluster(1) as c:
            for _ in range(3):
                self.assertEqual(c[1].put("/a", bytes(100000)).status, 204)
            self.assert_rounds_to(metric(c[1], "history_bytes"), 200000)
