"""Permissions for each call of etcd's API while authentication is enabled: every kind
of client makes each call (../etcd/permissions) on etcd and on a node, and the responses
must be the same."""

import os
import tempfile
import unittest

from tests.lib.python import etcd, golang
from tests.lib.python.commands import command
from tests.lib.python.settings import BINARY, ROOT
from tests.lib.python.tls import make_certificates


def prepare():
    etcd.newest()
    golang.program("./permissions")


# The calls that etcd allows and we refuse, with both answers.
STRICTER = {
    # Only a user who may write some key has a use for a lease.
    **{
        ("a certificate of no user", call): ("allowed", "PermissionDenied: etcdserver: permission denied")
        for call in ("LeaseGrant", "LeaseKeepAlive no lease", "LeaseKeepAlive without keys", "LeaseRevoke no lease")
    },
    # We refuse a stranger's transaction before we have read it, because it can be large.
    ("nobody", "Txn empty"): ("allowed", "InvalidArgument: etcdserver: user name is empty"),
}


def ask(member, *flags, name=None):
    """Run ../etcd/permissions as a client with the certificate `name`, and return its
    output."""
    if name:
        own = os.path.join(member.certs, name, "client.")
        flags += ("-ca=" + member.certs + "/ca.pem", "-cert=" + own + "pem", "-key=" + own + "key")
    return etcd.run(golang.program("./permissions"), *flags, "127.0.0.1:%d" % member.port)


def table(server, directory, certs):
    """Return the outcome of each call for each kind of client."""
    with etcd.Member(server, directory) as plain, etcd.Member(server, directory, certs) as tls:
        ask(plain, "-set-up")
        ask(tls, "-set-up", name="nobody")
        answers = {
            "nobody": ask(plain),
            "a token": ask(plain, "-user=app"),
            "a token that has ended": ask(plain, "-token=x"),
            "a certificate of a user": ask(tls, name="app"),
            "a certificate of no user": ask(tls, name="nobody"),
            "that, and a token": ask(tls, "-user=app", name="nobody"),
            "another user's, and a token": ask(tls, "-user=app", name="root"),
        }
    return {(client, *line.split("\t")) for client, text in answers.items() for line in text.splitlines()}


class Permissions(unittest.TestCase):
    def test_every_call(self):
        with tempfile.TemporaryDirectory() as d:
            certs = os.path.join(d, "certs")
            make_certificates(certs)
            for name in ("app", "root", "nobody"):
                command(certs, "--client", name, program=os.path.join(ROOT, "scripts", "certificates"))
            right = table([etcd.newest().server], d, certs)
            ours = table([BINARY, "etcd"], d, certs)
        self.assertGreaterEqual(len(right), 7 * 83)
        self.assertEqual(right - ours, {(*call, answers[0]) for call, answers in STRICTER.items()})
        self.assertEqual(ours - right, {(*call, answers[1]) for call, answers in STRICTER.items()})
