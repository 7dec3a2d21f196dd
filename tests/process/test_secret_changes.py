"""A cluster is closed, replaces its secret, and renews its certificates while a client writes."""

import contextlib
import json
import os
import socket
import ssl
import unittest

from tests.lib.python import clock
from tests.lib.python.raw_http import Closed
from tests.lib.python.secret import Secret, SecretCluster, SecretSeat
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer

DAY_MS = 24 * 60 * 60 * 1000


@contextlib.contextmanager
def writing(c, tries=1):
    """Keep writing during a with statement. Each write is offered to `tries` nodes, and one must confirm it."""
    with Writer(c, "w", nodes=lambda: c.listed, tries=tries, pause_s=0.02) as writer:
        yield writer
    assert not writer.failures, writer.failures[:3]


class PlainSeat(SecretSeat):
    """Its URL in --members begins with http://."""

    @property
    def url(self):
        return "http://127.0.0.1:%d" % self.peer_port


class OpenCluster(SecretCluster):
    def add_seat(self):
        self.nodes.append(PlainSeat(self, len(self.nodes) + 1))
        return self.nodes[-1]


class Closing(unittest.TestCase):
    def restart_each(self, c, client, **flags):
        for node in c.listed:
            self.assertEqual(node.stop(), 0)
            node.start(**flags)
            node.wait(node.is_ready, node.name + " to be ready")
            client.wait_more(len(c.listed) + 1)
            c.wait_caught_up()

    def test_three_steps_close_an_open_cluster(self):
        with OpenCluster(3, start=False) as c:
            contexts, c.tls, c.node_tls = (c.tls, c.node_tls), None, None
            del c.flags["secret"]
            c.start()
            with writing(c, tries=3) as client:
                self.restart_each(c, client, secret=c.secret.path, insecure=True)
                urls = {node.name: [node.client_url, "http://127.0.0.1:%d" % node.port] for node in c.listed}
                wait_for(
                    lambda: (
                        urls == {m["name"]: m["clientURLs"] for m in c.listed[0].call("cluster/member/list")["members"]}
                    ),
                    "the leader to record both client URLs of each member",
                )
                c.tls, c.node_tls = contexts
                client.wait_more(len(c.listed) + 1)
                self.restart_each(c, client, secret=c.secret.path)

            c.tls = c.node_tls = None
            for node in c.listed:
                self.assertEqual(node.get("/n").body, b"this port speaks HTTPS: write https://\n")
                self.assertEqual(node.page("/status").body, b"this port speaks HTTPS: a member needs --secret\n")

    def test_members_with_self_signed_certificates_are_closed(self):
        with SecretCluster(3, start=False) as c:
            c.node_tls.check_hostname, c.node_tls.verify_mode = False, ssl.CERT_NONE
            c.tls.check_hostname, c.tls.verify_mode = False, ssl.CERT_NONE
            del c.flags["secret"]
            for node in c.listed:
                node.start(auto_tls=True, peer_auto_tls=True)
            c.wait_ready()
            with writing(c, tries=3) as client:
                self.restart_each(c, client, secret=c.secret.path, insecure=True, peer_auto_tls=True)
                self.restart_each(c, client, secret=c.secret.path)

    def test_node_without_the_secret_still_receives_a_snapshot(self):
        with OpenCluster(3, {"snapshot_count": 5, "snapshot_catchup_entries": 1}, start=False) as c:
            c.tls = c.node_tls = None
            del c.flags["secret"]
            first, second, plain = c.listed
            for node in (first, second):
                node.start(secret=c.secret.path, insecure=True)
            plain.start()
            c.wait_ready()
            for i in range(10):
                self.assertEqual(first.put("/%d" % i, b"x" * 100000).status, 204)
            plain.wipe()
            plain.start()
            c.wait_ready()
            self.assertEqual(plain.get_local("/0").body, b"x" * 100000)


def shown_by(node):
    """Return the certificate of the client port."""
    with socket.create_connection(("127.0.0.1", node.port)) as plain:
        with node.cluster.tls.wrap_socket(plain, server_hostname="127.0.0.1") as s:
            return s.getpeercert()


class Replacing(unittest.TestCase):
    def give(self, c, client, *secrets):
        """Put these lines into the file of all nodes, and wait until they use them."""

        def n_reloads(node):
            return len(node.said("reloaded the secret"))

        before = [n_reloads(node) for node in c.listed]
        with open(os.open(c.secret.path + ".new", os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
            f.writelines(s.line for s in secrets)
        os.rename(c.secret.path + ".new", c.secret.path)
        for node, n in zip(c.listed, before, strict=True):
            node.wait(lambda node=node, n=n: n_reloads(node) == n + 2, "both ports to reload")
        client.wait_more(len(c.listed) + 1)

    def test_secret_is_replaced(self):
        with SecretCluster(3) as c, writing(c) as client:
            old, new = c.secret, Secret(os.path.join(c.dir, "next"))
            first = c.listed[0]
            outdated = first.conn()
            self.addCleanup(outdated.close)

            self.give(c, client, old, new)
            both = new.context(new.issue("root"))
            both.load_verify_locations(old.ca)
            c.tls, c.node_tls = both, new.context(new.issue("node"))
            self.give(c, client, new, old)
            self.give(c, client, new)

            with self.assertRaises((OSError, Closed)):
                outdated.send(b"GET /n HTTP/1.1\r\nHost: 127.0.0.1\r\n\r\n")
                outdated.response()
            with open(new.path, "w") as f:
                f.write(old.line)
            refused = first.run(
                "get", "/w/0", env={"RAFTEXAMPLE_URL": first.client_url, "RAFTEXAMPLE_SECRET": new.path}
            )
            self.assertIn(b"it comes from another secret", refused.stderr)
            self.assertEqual(first.run("get", "/w/0").returncode, 0)

    def test_certificates_follow_the_clock(self):
        with SecretCluster(3, {"hosts": "db.example,*"}) as c:
            first = c.listed[0]
            self.assertEqual(
                {name for _, name in shown_by(first)["subjectAltName"]},
                {"127.0.0.1", "db.example", "localhost", "0:0:0:0:0:0:0:1"},
            )

            def set_clock(days):
                before = [len(node.said("renewed the certificate")) for node in c.listed]
                c.shared[clock.BACK_MS] = -days * DAY_MS
                for node, n in zip(c.listed, before, strict=True):
                    node.wait(
                        lambda node=node, n=n: len(node.said("renewed the certificate")) == n + 2, "both ports to renew"
                    )

            with writing(c) as client:
                for days in (31, 360, -360):
                    set_clock(days)
                    client.wait_more(len(c.listed) + 1)
                    end = ssl.cert_time_to_seconds(shown_by(first)["notAfter"])
                    self.assertAlmostEqual(end, c.now() + 400 * DAY_MS / 1000, delta=3600)
            self.assertNotIn("certificate", json.dumps(first.status()["warnings"]))

            # Commands do not mind any clock.
            set_clock(5000)
            self.assertEqual(first.run("put", "/a", "1").returncode, 0)
