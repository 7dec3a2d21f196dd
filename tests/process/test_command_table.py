"""What holds for every command. The tests loop over `help commands`, so they also
cover a command that is added later. scripts/lint/flags checks the size of the help, and the
pages that must agree with it."""

import json
import os
import re
import shlex
import signal
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.command_help import help_of, names
from tests.lib.python.commands import client_url, command, finish, start_command
from tests.lib.python.ports import free_port, is_free
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

DOWN = "localhost:1"
FLAG = re.compile(r"^  (--[a-z-]+)", re.M)


def own_flags(name):
    return set(FLAG.findall(help_of(name).partition("\nURL is the client URL")[0]))


class Help(unittest.TestCase):
    def test_help(self):
        self.assertGreater(len(names()), 20)
        for name in names():
            with self.subTest(name):
                text = help_of(name)
                self.assertRegex(text, r"^example: raftexample %s .*\nusage: +raftexample %s " % (name, name))
                self.assertEqual(command("help", *name.split()), text)
                if name != "etcd":
                    self.assertEqual(command(*name.split(), "--at", "1", "x", "-h"), text)

    def test_overview_names_all_commands(self):
        text = command("--help")
        listed = "".join(re.findall(r"^Commands.*:\n((?:  .*\n)+)", text, re.M))
        self.assertEqual(re.split(r"[,\s]\s+", listed.strip()), names())
        for words in ("--members http", "--cluster http", "help commands", "help flags"):
            self.assertIn(words, text)

    def test_usage_errors(self):
        """A mistake ends with status 2 and a few lines, before any member is called."""
        for name in names():
            mistakes = [["--nonsense"]]
            if name != "etcd":
                mistakes += [[DOWN, *"abcde"], *([DOWN, flag + "="] for flag in own_flags(name))]
            for mistake in mistakes:
                with self.subTest(name, mistake=mistake):
                    text = command(*name.split(), *mistake, status=2)
                    self.assertLessEqual(len(text.splitlines()), 3, text)

    def test_typos(self):
        for typed, meant in (
            ("chnages", "changes"),
            ("member lst", "member list"),
            ("members", "member list"),
            ("rollback", "undo"),
            ("move leader", "move-leader"),
            ("--data-dri x", "--data-dir"),
            ("undo --dryrun", "--dry-run"),
        ):
            with self.subTest(typed):
                self.assertRegex(command(*typed.split(), status=2), 'did you mean "?%s"?\\?' % meant)
        self.assertEqual(
            command("xyzzy", status=2), "raftexample: xyzzy: no such command: raftexample --help lists them\n"
        )


class Examples(unittest.TestCase):
    """The examples run one after the other, in the order of --help, in one directory and
    with one cluster. The URL is a list whose first member is down."""

    def setUp(self):
        self.c = self.enterContext(Cluster(3, start=False))
        self.c.flags["archive"] = os.path.join(self.c.dir, "archive")
        self.c.start()
        self.assertEqual(self.c[1].put("/config/colour", "blue").status, 204)
        self.ports = {}
        self.env = {}

    def start(self, name):
        line = help_of(name).splitlines()[0].removeprefix("example: raftexample ")
        if name not in ("etcd", "view"):
            urls = "" if self.env else "%s,%s" % (DOWN, client_url(self.c[1]))
            line = line.replace("localhost:12380", urls)
        line = re.sub(r"\b(12380|12390|\d2379)\b", lambda m: str(self.ports.setdefault(m[0], free_port())), line)
        return subprocess.Popen(
            "exec %s %s" % (shlex.quote(BINARY), line),
            shell=True,
            cwd=self.c.dir,
            stdin=subprocess.DEVNULL,
            text=True,
            stdout=subprocess.PIPE,
            stderr=subprocess.PIPE,
            env=dict(os.environ, ETCD_LISTEN_PEER_URLS="http://127.0.0.1:%d" % free_port(), **self.env),
        )

    def serve(self, name, port):
        proc = self.start(name)
        self.addCleanup(proc.kill)
        url = "localhost:%d" % self.ports[port]
        wait_for(lambda: proc.poll() is not None or not is_free(self.ports[port]), name)
        wait_for(
            lambda: proc.poll() is not None or start_command("health", url).communicate()[0], name + " to be healthy"
        )
        proc.send_signal(signal.SIGTERM)
        finish(proc)

    # Examples that need something before they run, or while they do.

    def run_watch(self):
        with self.start("watch") as proc:
            try:
                self.assertIn("watching", proc.stderr.readline())
                self.assertEqual(self.c[2].put("/config/size", "small").status, 204)
                self.assertIn("/config/size  small", proc.stdout.readline())
            finally:
                proc.kill()

    def run_register(self):
        with self.start("register") as proc:
            try:
                self.assertIn("is registered", proc.stderr.readline())
            finally:
                proc.terminate()

    def run_view(self):
        self.serve("view", "12390")

    def run_etcd(self):
        self.serve("etcd", "12380")

    def run_recover(self):
        for name in ("raftexample-1", "raftexample-1-snap"):  # restore has made them
            os.renames(os.path.join(self.c.dir, name), os.path.join(self.c.dir, "old-data", name))
        finish(self.start("recover"))

    def run_archive(self):
        wait_for(
            lambda: all(
                node.status()["archive"]["ok"] and node.status()["archive"]["revision"] > 1 for node in self.c.nodes
            ),
            "the archive",
        )
        finish(self.start("archive"))

    def run_user_add(self):
        """The examples for users need a cluster with a secret."""
        with SecretCluster(1) as c:
            node = c.listed[0]
            for name in ("user add", "user grant", "user revoke", "user remove"):
                line = help_of(name).splitlines()[0].removeprefix("example: raftexample ")
                done = node.run(*line.replace("localhost:12380", "" if self.env else node.client_url).split())
                self.assertEqual(done.returncode, 0, done)

    def run_user_remove(self):
        """run_user_add has run this example."""

    run_user_grant = run_user_revoke = run_user_remove

    def run_member_replace(self):
        new = self.c.add_node(5)
        self.ports["52379"] = new.peer_port
        proc = self.start("member replace")
        self.addCleanup(proc.kill)
        wait_for(lambda: new.url in command("member", "list", client_url(self.c[1])), "member 5")
        new.urls, new.join = ["5=" + new.url], False
        new.start(join=client_url(self.c[1]))
        finish(proc)
        self.assertEqual(self.c[3].wait_exit(), 0)

    def test_examples(self):
        for name in names():
            with self.subTest(name):
                getattr(self, "run_" + name.replace(" ", "_"), lambda name=name: finish(self.start(name)))()

    def test_examples_with_the_url_in_the_variable(self):
        self.env = {"RAFTEXAMPLE_URL": "%s,%s" % (DOWN, client_url(self.c[1]))}
        self.test_examples()

    def test_url_in_the_variable(self):
        env = {"RAFTEXAMPLE_URL": "%s,localhost:%d" % (DOWN, self.c[2].port)}
        self.assertEqual(json.loads(command("export", "/config/", env=env))["value"], "blue")
        self.assertIn(str(self.c[2].port), command("health", env=env))

    def test_prefix_that_is_also_an_archive(self):
        """After a URL it is a prefix. With a default URL, both meanings are offered."""
        prefix = self.c.flags["archive"] + "/"
        url = client_url(self.c[1])
        self.assertEqual(self.c[1].put(prefix + "k", "v").status, 204)
        self.run_archive()
        for name in ("export", "changes"):
            self.assertIn(prefix + "k", command(name, url, prefix))
        env = {"RAFTEXAMPLE_URL": url}
        keys, archive = (
            shlex.split(line)[1:] for line in re.findall(r"^  (.*)", command("export", prefix, status=2, env=env), re.M)
        )
        self.assertNotIn("/config/colour", command(*keys, env=env))
        wait_for(lambda: "/config/colour" in command(*archive, env=env), "the key in the archive")
