"""Random requests of clients with random rights, over HTTP, by etcd's API as JSON and gRPC,
for pages and for backups. Each response must be the one that the model in rights.py
predicts.

With SECS, each test goes on for so many seconds, as in .ci/run foreign/rights.
"""

import hashlib
import os
import random
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.rights import READ, Client, Random, RandomUsers, end_of, random_range, random_rights
from tests.lib.python.settings import SEED

SECS = int(os.environ.get("SECS") or 0)


def line(client, rights, *keys):
    """Return the line of a client in the file of tokens."""
    token = client.headers["Authorization"].partition(" ")[2]
    return "%s %s %s\n" % (
        hashlib.sha256(token.encode()).hexdigest(),
        ",".join(rights),
        " ".join('"%s"' % key.decode() for key in keys),
    )


class Rights(unittest.TestCase):
    def test_tokens(self):
        rng = random.Random(SEED)
        admin, *others = (Client("t%d" % i, {"Authorization": "Bearer t%d" % i}) for i in range(20))
        admin.is_admin = True
        strangers = [
            Client("nobody", {}, is_known=False),
            Client("unknown", {"Authorization": "Bearer x"}, is_known=False),
        ]
        public = b"/app/sub/"
        text = line(admin, ["read", "write", "members"]) + '- read "%s"\n' % public.decode()
        for client in others:
            for _ in range(rng.randrange(1, 4)):
                rights = random_rights(rng)
                keys = random_range(rng, has_intervals=False)
                text += line(client, rights, keys[0] if keys[0].endswith(b"/") else keys[0] + b"*")
                for right in rights:
                    client.ranges[right].append(keys)
        for client in others + strangers:
            client.ranges[READ].append((public, end_of(public)))
        with Cluster(3, start=False) as c:
            c.flags["tokens"] = os.path.join(c.dir, "tokens")
            with open(c.flags["tokens"], "w", encoding="utf-8") as f:
                f.write(text)
            c.start()
            Random(self, [node.port for node in c.nodes], [admin, *others, *strangers]).run(SECS)

    def test_prefix_wins_over_rights_for_the_cluster(self):
        web = Client("web", {"Authorization": "Bearer web"})
        with Cluster(1, start=False) as c:
            c.flags["tokens"] = os.path.join(c.dir, "tokens")
            with open(c.flags["tokens"], "w", encoding="utf-8") as f:
                f.write("web:" + line(web, ["read", "write", "members", "admin"], b"/web/"))
            c.start()
            self.assertEqual(c[1].put("/web/a", "1", headers=web.headers).status, 204)
            for path in ("maintenance/snapshot", "auth/user/add", "cluster/member/add"):
                self.assertEqual(c[1].http("POST", "/v3/" + path, "{}", web.headers).status, 403)
            c[1].stop()
            self.assertEqual(len(c[1].said("web:HASH members,admin")), 1)

    def test_users(self):
        with Cluster(3, {"bcrypt_cost": 4}) as c:
            RandomUsers(self, [node.port for node in c.nodes]).run(SECS)
