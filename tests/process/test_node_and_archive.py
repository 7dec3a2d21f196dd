"""A node and its archive must give the same answers about the past.

Authors write, delete and lease a few keys at random. Each command then reads
the history from the node, from the archive, and from a view of it."""

import base64
import itertools
import json
import os
import random
import unittest

from tests.lib.python.archives import View
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, run
from tests.lib.python.keys import encoded
from tests.lib.python.settings import SEED
from tests.lib.python.users import ALL_KEYS, add_user, basic, enable_users, user_env
from tests.lib.python.waiting import wait_for

AUTHORS = ("deploy", "ben", "-")  # "-" writes while users are disabled, so its changes have no author
BEN = user_env("ben")
KEYS = ["/a/%d" % i for i in range(12)] + ["/b/with blank", "/b/straße", "noslash"]


class History(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        c = self.enterContext(Cluster(1, start=False))
        self.archive = os.path.join(c.dir, "archive")
        self.node = c[1].start(archive=self.archive, bcrypt_cost=4)
        c.wait_ready()
        for name in ("deploy", "ben"):
            add_user(self.node, name, write=[ALL_KEYS])
        self.root = enable_users(self.node)
        wait_for(lambda: os.path.isdir(self.archive), "the directory of the archive")
        self.url = client_url(self.node)
        self.revision = 1

    def call(self, author, method, **body):
        if author == "-":
            self.node.call("auth/disable", self.root)
            reply = self.node.call(method, **body)
            self.node.call("auth/enable")
        else:
            reply = self.node.call(method, basic(author), **body)
        self.revision = int(reply["header"]["revision"])
        return reply

    def grant(self, lease="0"):
        return self.call("ben", "lease/grant", ID=lease, TTL=3600)["ID"]

    def put(self, key, value, lease="0"):
        self.call("ben", "kv/put", key=encoded(key), value=encoded(value), lease=lease)

    def get(self, key):
        """Return the value and the lease of a key."""
        pair = self.call("ben", "kv/range", key=encoded(key))["kvs"][0]
        return base64.b64decode(pair["value"]).decode(), pair.get("lease", "0")

    def write_at_random(self, rng):
        leases = [self.grant() for _ in range(3)]
        for _ in range(100):
            author = rng.choice(AUTHORS)
            if rng.random() < 0.05:
                self.call(author, "lease/revoke", ID=leases.pop(rng.randrange(3)))
                leases.append(self.grant())
            self.call(
                author,
                "kv/txn",
                success=[
                    {"requestDeleteRange": {"key": key}}
                    if rng.random() < 0.25
                    else {
                        "requestPut": {
                            "key": key,
                            "value": encoded(rng.choice(["x", "y", ""])),
                            "lease": rng.choice(leases + ["0"] * 4),
                        }
                    }
                    for key in map(encoded, rng.sample(KEYS, rng.choice([1, 1, 3])))
                ],
            )
        wait_for(lambda: self.node.status()["archive"]["revision"] == self.revision, "archive")

    def lines(self, *args, env=BEN):
        """Return the status of a command, and its lines of JSON without TTLs, because
        only the archive keeps those of leases that have ended."""
        p = run(*args, env=env, text=False)
        return p.returncode, [dict(json.loads(line), ttl=None) for line in p.stdout.splitlines()]

    def test_random_history(self):
        rng = random.Random(SEED)
        self.write_at_random(rng)
        view = self.enterContext(View(os.path.dirname(self.archive), self.archive))
        n_undone = 0
        for since, by in itertools.product(range(0, self.revision, 12), (None, *AUTHORS)):
            flags = ["--json"] + (["--by", by] if by else [])
            flags += rng.choice([[], ["--until", rng.randint(since + 1, self.revision)]])
            undo = ["undo", self.url, "/*", "--to", since, "--dry-run", *flags]
            with self.subTest("undo", since=since, flags=flags):
                expected = self.lines(*undo)
                n_undone += len(expected[1])
                self.assertEqual(self.lines(*undo, "--from", self.archive), expected)
            for name, *args in (["changes", "--since", since, *flags], ["export", "--at", since]):
                with self.subTest(name, args=args):
                    expected = self.lines(name, self.url, *args)
                    self.assertEqual(self.lines(name, self.archive, *args), expected)
                    self.assertEqual(self.lines(name, view.url, *args, env={"RAFTEXAMPLE_TOKEN": view.token}), expected)
        self.assertGreater(n_undone, 0)

    def test_undo_to_the_future(self):
        self.put("/a", "1")
        for moment, source in itertools.product(
            (self.revision + 1, "2100-01-01T00:00Z"), ([], ["--from", self.archive])
        ):
            with self.subTest(moment, source=source):
                self.assertIn(
                    "still to come",
                    command("undo", self.url, "/*", "--to", moment, "--yes", *source, env=BEN, status=1),
                )

    def check_undo_with_leases(self, *source):
        """An overwritten key returns to its lease, unless that has ended."""
        leases = {key: self.grant() for key in ("/same", "/detached", "/ended", "/reused")}
        leases["/negative"] = self.grant("-42")
        for key, lease in leases.items():
            self.put(key, "old", lease)
        moment = self.revision
        self.put("/same", "new", leases["/same"])
        self.put("/detached", "new")
        self.put("/negative", "new")
        self.put("/ended", "new")
        for key in ("/ended", "/reused"):
            self.call("ben", "lease/revoke", ID=leases[key])
        self.put("/reused", "new", self.grant(leases["/reused"]))
        command("undo", self.url, "/*", "--to", moment, "--yes", *source, env=BEN)
        self.assertEqual(
            {key: self.get(key) for key in leases},
            {
                "/same": ("old", leases["/same"]),
                "/detached": ("old", leases["/detached"]),
                "/negative": ("old", "-42"),
                "/ended": ("new", "0"),
                "/reused": ("new", leases["/reused"]),
            },
        )

    def test_keys_of_a_revoked_lease_have_not_expired(self):
        for author in ("ben", "-"):
            lease = self.grant()
            self.put("/lock", "mine", lease)
            self.call(author, "lease/revoke", ID=lease)
        wait_for(lambda: self.node.status()["archive"]["revision"] == self.revision, "archive")
        for source in (self.url, self.archive):
            _, lines = self.lines("changes", source, "--since", 1, "--json")
            self.assertEqual(
                [(line.get("by"), line.get("expired")) for line in lines if "value" not in line],
                [("ben", None), (None, None)],
            )

    def test_undo_with_leases_at_the_node(self):
        self.check_undo_with_leases()

    def test_undo_with_leases_from_the_archive(self):
        self.check_undo_with_leases("--from", self.archive)

    def test_undo_of_a_leased_value_that_fills_a_request(self):
        """This value is too large for an ordinary transaction, but a PUT would take the key off its lease."""
        r = self.node.http("PUT", "/large", b"x" * (1536 << 10), headers={**basic("ben"), "X-TTL": "3600"})
        self.assertEqual(r.status, 204)
        lease = self.get("/large")[1]
        moment = self.revision
        self.put("/large", "new", lease)
        command("undo", self.url, "/*", "--to", moment, "--yes", "--from", self.archive, env=BEN)
        self.assertTrue(self.get("/large") == ("x" * (1536 << 10), lease))
