"""Run the commands of docs/ as printed, on three nodes with free ports.

Blocks marked ```sh are run line by line, and the responses are compared with the
sentence after the block (printed.py). Blocks marked ```bash are not run here. The ports
of the Procfile and of a fourth node are replaced. Nodes are started in the background.
Other tests check that the files and functions that the pages name exist.
scripts/lint/citations checks links."""

import glob
import os
import re
import shlex
import shutil
import subprocess
import unittest

import printed
from cluster import BINARY, ROOT, Cluster, wait_for

PAGES = sorted(glob.glob(os.path.join(ROOT, "docs", "*.md")))


def commands(page):
    """Return the commands of a page in order, with their responses or ""."""
    with open(page, encoding="utf-8") as f:
        return list(printed.commands(f.read()))


class Names(unittest.TestCase):
    def setUp(self):
        self.pages = {}
        for page in PAGES:
            with open(page, encoding="utf-8") as f:
                self.pages[os.path.basename(page)] = f.read()

    def test_files(self):
        for name, text in self.pages.items():
            for path in re.findall(r"`((?:src|proto|wal|snap|transport|httpapi|tests|scripts)"
                                   r"/[^` ]*)`", text):
                with self.subTest(name, path=path):
                    pattern = path.replace("STEM", "*")
                    self.assertTrue(glob.glob(os.path.join(ROOT, pattern)))

    def test_functions(self):
        source = ""
        for path in glob.glob(os.path.join(ROOT, "**", "*.[ch]"), recursive=True):
            if not path.startswith(os.path.join(ROOT, "build")):
                with open(path, encoding="utf-8") as f:
                    source += f.read()
        words = set(re.findall(r"\w+", source))
        for name in re.findall(r"`([a-z]+(?:_[a-z0-9]+)+)(?:\(\))?`",
                               self.pages["architecture.md"]):
            with self.subTest(name):
                self.assertTrue(name in words)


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
            for block in printed.SHELL.findall(text):
                if "ETCDCTL_ENDPOINTS=" in block.partition("etcdctl ")[0]:
                    continue
                for line in re.findall(r"^etcdctl .*", block, re.M):
                    with self.subTest(page, line=line):
                        self.assertIn("--endpoints", line)


class Docs(unittest.TestCase):
    def run_line(self, c, command, expected):
        """Repeat the command until its output is as expected, or contains no 5xx
        status."""
        is_endless = "text/event-stream" in command
        if is_endless:
            command += " -m 2"

        def answer():
            p = subprocess.run(command, shell=True, cwd=c.data, timeout=60,
                               capture_output=True)
            out = p.stdout.decode("latin-1")
            if expected:
                is_good = self.fits(out, expected)
            else:
                is_good = not re.search(r"^HTTP/1.1 5|no leader", out)
            return is_good and p.returncode == (28 if is_endless else 0)
        return wait_for(answer, "%s to give %r" % (command, expected), 20)

    @staticmethod
    def fits(out, expected):
        if expected.isdigit():
            return out.startswith("HTTP/1.1 %s " % expected)
        return out.strip() == expected

    def follow(self, page):
        with Cluster(3) as c:
            four = c.add_node(4)
            four.urls = ["%d=%s" % (node.id, node.url) for node in c.nodes]
            ports = {}
            for node, first in zip(c.nodes, ("12", "22", "32", "14")):
                ports[first + "379"] = str(node.peer_port)
                ports[first + "380"] = str(node.port)
            for name in ("raftexample", "raftexample-dump"):
                os.symlink(os.path.join(os.path.dirname(BINARY), name),
                           os.path.join(c.data, name))
            shutil.copy(os.path.join(ROOT, "Procfile"), c.data)
            # Wait for level 3, which a new cluster reaches after a second, because the
            # pages contain revisions.
            wait_for(lambda: all((n.status() or {}).get("level") == 3
                                 for n in c.nodes[:3]), "level 3")
            for command, expected in commands(page):
                command = re.sub(r"\b(?:[1-3]2|14)3(?:79|80)\b", lambda m: ports[m[0]], command)
                if command.startswith("./raftexample --id 4 "):
                    # The node gets the flags of the tests in addition to the printed
                    # ones.
                    self.assertEqual(set(shlex.split(command)[1:]) -
                                     set(four.command()), set())
                    four.start()
                elif command.startswith(("curl", "./raftexample")):
                    self.run_line(c, command, expected)

    def test_commands_as_printed(self):
        for page in PAGES:
            if any(command.startswith("curl") for command, _ in commands(page)):
                with self.subTest(os.path.basename(page)):
                    self.follow(page)
