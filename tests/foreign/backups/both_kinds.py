"""Write and read keys and leases in the same way on etcd and on a node, with each release of etcd."""

import base64
import functools
import http.client
import json

from tests.lib.python import commands
from tests.lib.python.etcd import releases


def ctl(server, *args, stdin=None, status=0):
    """Run etcdctl on a server of either kind. Returns its output, or its error if
    `status` is not 0."""
    limits = ["--command-timeout=60s", "--dial-timeout=60s"]
    r = commands.etcdctl(
        f"127.0.0.1:{server.port}", *limits, *args, stdin=stdin or b"", text=False, status=status, end=120
    )
    return (r.stdout if status == 0 else r.stderr).decode("latin-1")


def ctl_json(server, *args):
    return json.loads(ctl(server, *args, "-w", "json"))


def all_keys(server):
    return ctl_json(server, "get", "", "--from-key")


def leases(server):
    """Return the granted time and the keys of each lease."""
    ids = [found["id"] for found in ctl_json(server, "lease", "list").get("leases") or []]
    found = {}
    for lease in ids:
        left = json.loads(ctl(server, "lease", "timetolive", "--keys", "-w", "json", "--", "%x" % lease))
        found[lease] = (left["granted-ttl"], sorted(left.get("keys") or []))
    return found


def put(server, *pairs):
    """Write keys through the JSON gateway, which both servers have, because this is
    faster than a process per key."""
    connection = http.client.HTTPConnection("127.0.0.1", server.port, timeout=60)
    for key, value in pairs:
        connection.request(
            "POST",
            "/v3/kv/put",
            json.dumps({"key": base64.b64encode(key).decode(), "value": base64.b64encode(value).decode()}),
        )
        answer = connection.getresponse()
        assert answer.status == 200, answer.read()
        answer.read()
    connection.close()


def with_lease(server, lease):
    ctl(server, "put", "leased", "1", "--lease=%x" % lease)


def new_lease(server):
    return ctl_json(server, "lease", "grant", "7000")["ID"]


def each_release(test, available=releases):
    """Run a test with each release of etcd that `available` returns."""

    @functools.wraps(test)
    def run_all(self):
        for release in available():
            with self.subTest(release.name):
                test(self, release)

    return run_all
