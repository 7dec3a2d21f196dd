"""Run the commands of docs/ as printed, on three nodes with free ports, and compare their
output with the page (printed.py). test_guides.py runs the pages for several machines.
Other tests check that the files and functions that the pages name exist.
scripts/lint/citations checks links."""

import glob
import os
import re
import shlex
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.settings import BINARY, ROOT
from tests.lib.python.waiting import wait_for
from tests.process import printed

PAGES = sorted(glob.glob(os.path.join(ROOT, "docs", "**", "*.md"), recursive=True))


class Manual(unittest.TestCase):
    def test_index_has_every_page(self):
        """Each folder has an index of its own."""
        for page in PAGES:
            folder, name = os.path.split(page)
            if name != "README.md":
                self.assertIn("(" + name, printed.page(folder + "/README.md"))


class Names(unittest.TestCase):
    def setUp(self):
        self.pages = {}
        for page in PAGES:
            with open(page, encoding="utf-8") as f:
                self.pages[os.path.relpath(page, ROOT + "/docs")] = f.read()

    def test_files(self):
        for name, text in self.pages.items():
            for path in re.findall(
                r"`((?:src|proto|wal|snap|transport|httpapi|tests|scripts)"
                r"/[^` ]*)`",
                text,
            ):
                with self.subTest(name, path=path):
                    pattern = path.replace("STEM", "*")
                    self.assertTrue(glob.glob(os.path.join(ROOT, pattern)))

    def test_functions(self):
        source = ""
        for path in glob.glob(os.path.join(ROOT, "**", "*.[ch]"), recursive=True):
            if not path.startswith(os.path.join(ROOT, "build")):
                with open(path, encoding="utf-8") as f:
                    source += f.read()
        names = set(re.findall(r"\w+", source))
        for name in re.findall(r"`([a-z]+(?:_[a-z0-9]+)+)(?:\(\))?`", self.pages["dev/architecture.md"]):
            with self.subTest(name):
                self.assertTrue(name in names)


class Containers(unittest.TestCase):
    def test_one_service_builds_the_image(self):
        """Only one service may build the image, because Docker builds all services at
        once, and one of two images with the same name can fail with "already
        exists"."""
        with open(os.path.join(ROOT, "compose.yaml"), encoding="utf-8") as f:
            text = f.read()
        self.assertEqual(re.findall(r"^ *image: (.*)$", text, re.M), ["raftexample"])
        common, services = text.split("\nservices:\n")
        self.assertNotIn("build: .", common)
        self.assertEqual(services.count("build: ."), 1)

    def test_nodes_announce_their_ports_on_the_host(self):
        with open(os.path.join(ROOT, "compose.yaml"), encoding="utf-8") as f:
            text = f.read()
        published = re.findall(r'ports: \["(.*):9121"\]', text)
        self.assertEqual(len(published), 3)
        self.assertEqual(re.findall(r"RAFTEXAMPLE_CLIENT_URL: http://(.*)", text), published)


class Shells(unittest.TestCase):
    """Commands that users paste work in their shell."""

    def setUp(self):
        self.pages = {}
        for pattern in ("*.md", "docs/*.md", "tests/*.md", "tests/*/*.md", "tests/*/*/*.md"):
            for page in glob.glob(os.path.join(ROOT, pattern)):
                with open(page, encoding="utf-8") as f:
                    self.pages[os.path.relpath(page, ROOT)] = f.read()

    def test_no_comments(self):
        """There are no comments, because an interactive zsh treats them as
        arguments."""
        for page, text in self.pages.items():
            with self.subTest(page):
                self.assertEqual(printed.comments(text), [])

    def test_etcdctl_has_an_endpoint(self):
        """Each etcdctl command has an endpoint, because no node of the examples uses
        the default port."""
        for page, text in self.pages.items():
            for block in printed.blocks(text):
                if "ETCDCTL_ENDPOINTS=" in block.partition("etcdctl ")[0]:
                    continue
                for line in re.findall(r"^(?:\$ )?etcdctl .*", block, re.M):
                    with self.subTest(page, line=line):
                        self.assertIn("--endpoints", line)


class Docs(unittest.TestCase):
    def follow(self, name):
        """Type the commands of a page once each, on a new cluster."""
        with Cluster(3) as c:
            ports = {
                "%d23%d" % (node.id, end): str(port)
                for node in c.nodes
                for end, port in ((79, node.peer_port), (80, node.port))
            }
            text = re.sub(r"\b[1-3]23(?:79|80)\b", lambda m: ports[m[0]], printed.page("docs/" + name))
            os.symlink(BINARY, os.path.join(c.data, "raftexample"))
            wait_for(lambda: all((n.status() or {}).get("pending") == [] for n in c.nodes), "the nodes")
            terminal = printed.Terminal(self, c.data, {"no_proxy": "127.0.0.1"})
            steps = printed.session(text)
            self.assertTrue(steps)
            for command, shown in steps:
                if "text/event-stream" in command:
                    command += " -m 2 || [ $? = 28 ]"
                if " undo " in command:  # it shows values only on a terminal
                    command = "NO_COLOR=1 script -qec %s /dev/null | tr -d '\\r'" % shlex.quote(
                        command + " 2>/dev/null"
                    )
                if " status " in command:  # a follower may lack the last entry for a moment
                    wait_for(
                        lambda command=command, shown=shown: printed.fits(terminal.run(command)[1], shown), command
                    )
                else:
                    terminal.type(command, shown)

    def test_commands_as_printed(self):
        for name in ("keys.md", "history.md", "import.md", "monitoring.md", "status-fields.md", "http-api.md"):
            with self.subTest(name):
                self.follow(name)

    def test_etcdctl_as_printed(self):
        self.follow("etcd-api.md")
