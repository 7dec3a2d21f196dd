"""Three rules hold for all commands. A key with a lease belongs to its holder. Values go only to a
terminal or into JSON, unless printing them is the command's job. What a command promises is true."""

import json
import os
import re
import shlex
import threading
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, run
from tests.lib.python.keys import stored
from tests.lib.python.processes import Process
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY
from tests.lib.python.terminal import at_terminal


def undo_in(result):
    """Return the arguments of the undo that a command has printed, or None."""
    found = re.search(r"^  \S+ (undo .*)", result.stderr, re.M)
    return found and shlex.split(found[1])


class OneNode(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.c = cls.enterClassContext(Cluster(1, {"history_bytes": "1MiB"}))
        cls.c.wait_ready()
        cls.node = cls.c[1]
        cls.url = client_url(cls.node)

    def setUp(self):
        self.node.call("kv/deleterange", key=b"\0", range_end=b"\0")

    def command(self, name, *args, status=0, **more):
        return run(name, self.url, *args, status=status, **more)

    def put(self, *args):
        """Return the revision of the write."""
        return self.command("put", *args).stdout.split()[-1]

    def pair(self, key):
        return self.node.call("kv/range", key=key.encode())["kvs"][0]

    def hold(self, name, *args):
        holder = Process(os.path.join(self.c.dir, name + ".log")).spawn([BINARY, name, self.url, *args])
        self.addCleanup(holder.stop)
        return holder

    def backup(self):
        path = os.path.join(self.c.dir, self._testMethodName)
        self.command("backup", path)
        return path

    # --- a key with a lease belongs to its holder ---

    def test_put_leaves_locks_and_registrations_alone(self):
        self.hold("register", "/web/1", "10.0.0.11:80").wait_said("is registered")
        self.hold("lock", "/job", "--", "sh", "-c", "echo began; exec sleep 600").wait_said("began")
        for key in ("/web/1", "/job"):
            before = self.pair(key)
            for flags in (), ("--ttl", "1h"), ("--if-revision", before["mod_revision"]):
                said = self.command("put", key, "mine", *flags, status=1).stderr
                self.assertIn(key + " has the lease of another client", said)
            self.assertEqual(self.pair(key), before)

    def test_put_renews_a_ttl_but_never_removes_it(self):
        for key in ("/plain", "/not plain", "no slash"):
            self.put(key, "permanent")
            self.put(key, "1", "--ttl", "1h")
            self.put(key, "2", "--ttl", "1h")
            before = self.pair(key)
            self.assertIn(key + " has a TTL", self.command("put", key, "3", status=1).stderr)
            self.assertEqual(self.pair(key), before)

    def test_put_succeeds_beside_a_busy_writer(self):
        done = threading.Event()

        def write():
            while not done.is_set():
                self.node.put("/busy", "theirs")

        writers = [threading.Thread(target=write) for _ in range(3)]
        for writer in writers:
            writer.start()
            self.addCleanup(writer.join)
        self.addCleanup(done.set)
        for _ in range(5):
            self.assertIn("is written", self.command("put", "/busy", "mine").stdout)

    def test_undo_names_the_keys_that_it_leaves_to_their_holders(self):
        self.put("/s/gone", "1", "--ttl", "1h")
        self.put("/s/taken", "data")
        then = self.put("/s/plain", "old")
        backup = self.backup()
        self.command("del", "/s/", "--prefix", "--yes")
        self.put("/s/new", "1", "--ttl", "1h")
        self.hold("register", "/s/taken", "10.0.0.11:80").wait_said("is registered")
        held = [self.pair("/s/new"), self.pair("/s/taken")]
        for source in ("--to", then), ("--from", backup):
            self.put("/s/plain", "new")
            said = self.command("undo", "/s/", *source, "--yes").stdout
            self.assertEqual(re.findall(r"kept: (\S+) stays", said), ["/s/gone", "/s/new", "/s/taken"])
            self.assertEqual([self.pair("/s/new"), self.pair("/s/taken")], held)
            self.assertEqual(stored(self.node), {b"/s/new": b"1", b"/s/plain": b"old", b"/s/taken": b"10.0.0.11:80"})
            lines = self.command("undo", "/s/", *source, "--dry-run", "--json").stdout.splitlines()
            self.assertEqual([json.loads(line)["leased"] for line in lines], [True] * 3)

    # --- values stay out of logs ---

    def test_undo_shows_values_only_to_a_terminal_or_in_json(self):
        self.put("/v/changed", "secret 1")
        then = self.put("/v/deleted", "secret 2")
        for source in ("--to", then), ("--from", self.backup()):
            self.put("/v/changed", "secret 3")
            self.put("/v/new", "secret 4")
            self.command("del", "/v/deleted")
            undo = ("undo", self.url, "/v/", *source)
            self.assertIn(b"secret 3 -> secret 1", at_terminal(*undo, "--dry-run")[1])
            self.assertIn("secret 3", run(*undo, "--dry-run", "--json").stdout)
            for flag in ("--dry-run", "--yes"):
                said = run(*undo, flag, status=0).output
                self.assertNotIn("secret", said)
                self.assertEqual(re.findall(r"/v/\w+  (\w+)", said), ["changed", "new", "deleted"])

    # --- what we print is true ---

    def test_del_names_the_keys_that_its_undo_leaves_out(self):
        self.put("/o/summer", "10 %", "--ttl", "30d")
        self.put("/o/title", "Offers")
        warning = "undo does not bring back keys with a TTL or a lease:\n  /o/summer\n"
        self.assertIn(warning.encode(), at_terminal("del", self.url, "/o/", "--prefix", answer=lambda: b"n\n")[1])
        deleted = self.command("del", "/o/", "--prefix", "--yes")
        self.assertIn(warning, deleted.stderr)
        self.assertIn("kept: /o/summer stays deleted", run(*undo_in(deleted), status=0).stdout)
        self.assertEqual(stored(self.node), {b"/o/title": b"Offers"})

    def test_no_undo_is_printed_that_would_restore_nothing(self):
        self.put("/o/a", "data")
        self.assertIsNone(undo_in(self.command("put", "/o/a", "", "--ttl", "1h")))
        self.assertIsNone(undo_in(self.command("del", "/o/", "--prefix", "--yes")))

    def test_del_refuses_what_the_history_cannot_keep(self):
        for n in range(3):
            self.node.put("/big/%d" % n, "x" * 400_000)
        self.assertIn("add --no-undo", self.command("del", "/big/", "--prefix", "--yes", status=1).stderr)
        self.assertEqual(len(stored(self.node)), 3)

        run(*undo_in(self.command("del", "/big/0", "--prefix", "--yes")), status=0)
        self.assertEqual(len(stored(self.node)), 3)

        status, said = at_terminal("del", self.url, "/big/", "--prefix", answer=lambda: b"n\n")
        self.assertEqual((status, b"cannot be undone" in said, b"[y/N]" in said), (1, True, True))
        self.assertIsNone(undo_in(self.command("del", "/big/", "--prefix", "--yes", "--no-undo")))
        self.assertEqual(stored(self.node), {})

    def test_slash_alone_needs_an_answer(self):
        then = self.put("/a", "1")
        self.put("/b", "2")
        self.put("other", "3")
        everything = stored(self.node)
        for name, *flags in ("del", "--prefix"), ("undo", "--to", then), ("undo", "--prefix", "--to", then):
            for more in (), ("--yes",):
                self.assertIn("write '/*'", self.command(name, "/", *flags, *more, status=2).stderr)
            self.assertIn(b"[y/N]", at_terminal(name, self.url, "/", *flags, answer=lambda: b"n\n")[1])
        run("del", self.url + "/", "--prefix", "--yes", status=2)
        self.assertEqual(stored(self.node), everything)

        deleted = self.command("del", "/*", "--prefix", "--yes")
        self.assertEqual(stored(self.node), {b"other": b"3"})
        run(*undo_in(deleted), status=0)
        self.assertEqual(stored(self.node), everything)
        self.command("undo", "/*", "--to", then, "--yes")
        self.assertEqual(stored(self.node), {b"/a": b"1"})


class Rights(unittest.TestCase):
    def test_slash_alone_grants_nothing(self):
        node = self.enterContext(SecretCluster(1)).listed[0]
        self.assertEqual(node.run("user", "add", "shop", "--read", "/shop/").returncode, 0)
        for words in ("add", "team", "--write"), ("add", "team", "--read"), ("grant", "shop", "--write"):
            refused = node.run("user", *words, "/")
            self.assertEqual((refused.returncode, b"write '/*'" in refused.stderr), (2, True))
        self.assertIn(b"--write '/*'", node.run("user", "grant", "shop", "--write", "/*").stdout)
        self.assertIn(b"--write '/*'", node.run("rights").stdout)
        self.assertEqual(node.run("user", "revoke", "shop", "--write", "/").returncode, 0)
        self.assertNotIn(b"--write", node.run("rights").stdout)
