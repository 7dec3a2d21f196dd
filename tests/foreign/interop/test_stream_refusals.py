"""Let etcd and a node refuse each stream of the JSON gateway, and compare the forms of their errors.

The releases of etcd name the fields of an error differently. A node must send the codes of each
release under its names."""

import contextlib
import json
import tempfile
import unittest
from http.client import HTTPConnection

from tests.lib.python import etcd
from tests.lib.python.cluster import Cluster
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import http
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import BINARY, PATIENCE

prepare = etcd.newest

REQUESTS = {
    "watch": '{"create_request": {"key": "YQ=="}}',
    "lease/keepalive": '{"ID": 7}',
    "election/observe": '{"name": "YQ=="}',
    "maintenance/snapshot": "{}",
}
NEEDS_LEADER = {"Grpc-Metadata-hasleader": "true"}


def call(port, path, **fields):
    r = http(port, "POST", "/v3/" + path, json.dumps(fields))
    assert r.status == 200, r
    return json.loads(r.body)


def begin(port, path, headers=None, body=None):
    connection = HTTPConnection("127.0.0.1", port, timeout=30 * PATIENCE)
    connection.request("POST", "/v3/" + path, body or REQUESTS[path], {"Connection": "close", **(headers or {})})
    return connection.getresponse()


def first_line(port, path, headers=None, body=None):
    with contextlib.closing(begin(port, path, headers, body)) as response:
        return response.status, json.loads(response.readline() or "{}")


def without_leader(port, lose_leader):
    """Return the error that ends a running watch, and those that refuse new streams."""
    with contextlib.closing(begin(port, "watch", NEEDS_LEADER)) as running:
        assert "result" in json.loads(running.readline())
        lose_leader()
        found = {"running watch": (running.status, json.loads(running.readline()))}
    return found | {path: first_line(port, path, NEEDS_LEADER) for path in REQUESTS}


def without_rights(port):
    """Return the first line of each stream for three clients that have no rights."""
    call(port, "lease/grant", ID=7, TTL=600)
    call(port, "election/campaign", name="YQ==", lease=7)
    for name in ("root", "ann"):
        call(port, "auth/user/add", name=name, password="word")
    call(port, "auth/role/add", name="root")
    call(port, "auth/user/grant", user="root", role="root")
    call(port, "auth/enable")
    logins = {
        "none": {},
        "wrong": {"Authorization": "wrong.1"},
        "ann": {"Authorization": call(port, "auth/authenticate", name="ann", password="word")["token"]},
    }
    return {(who, path): first_line(port, path, login) for who, login in logins.items() for path in REQUESTS}


def at_stop(member):
    """Return the errors that end running streams when the server stops."""
    call(member.port, "lease/grant", ID=7, TTL=600)
    call(member.port, "election/campaign", name="YQ==", lease=7)
    with contextlib.ExitStack() as stack:
        running = {path: stack.enter_context(begin(member.port, path)) for path in ("watch", "election/observe")}
        assert all("result" in json.loads(stream.readline()) for stream in running.values())
        member.stop()
        return {path: (stream.status, json.loads(stream.readline())) for path, stream in running.items()}


class StreamRefusals(unittest.TestCase):
    def setUp(self):
        self.dir = self.enterContext(tempfile.TemporaryDirectory())
        self.etcds = [[release.server] for release in etcd.releases()]

    def member(self, command):
        return etcd.Member([*command, "--bcrypt-cost=4"], self.dir)

    def assert_same_error(self, ours, theirs, left_out=()):
        """We do not send etcd 3.4's `http_status`, which is only the name of `http_code`."""
        fields = theirs[1]["error"].keys() - {"http_status", *left_out}
        self.assertIsInstance(ours[1]["error"], dict)
        self.assertEqual(
            *((status, {name: line["error"].get(name) for name in fields}) for status, line in (ours, theirs))
        )

    def refusals_of_etcd_without_leader(self, command):
        """The only member loses its majority when we add one that never starts."""
        with self.member(command) as m:
            return without_leader(
                m.port, lambda: call(m.port, "cluster/member/add", peerURLs=["http://127.0.0.1:%d" % free_port()])
            )

    def test_no_leader(self):
        with Cluster(3, {"tick_ms": 100, "election_ticks": 10}) as c:
            ours = without_leader(c[1].port, lambda: [node.kill() for node in c.others(c[1])])
        with SeatedCluster(start=False) as c:
            c[1].start()
            waiting = {path: first_line(c[1].port, path) for path in REQUESTS}
        for command in self.etcds:
            for case, theirs in self.refusals_of_etcd_without_leader(command).items():
                with self.subTest(case, etcd=command):
                    self.assert_same_error(ours[case], theirs)
                    if case in waiting:
                        self.assert_same_error(waiting[case], theirs, left_out=["message"])

    def test_no_rights(self):
        with self.member([BINARY, "etcd"]) as node, self.member([etcd.newest().server]) as newest:
            ours, theirs = without_rights(node.port), without_rights(newest.port)
        for who, path in theirs:
            with self.subTest(path, client=who):
                if path == "watch":  # the stream goes on, and only this watch is cancelled
                    self.assertEqual(
                        *(
                            (found[who, path][0], found[who, path][1]["result"]["cancel_reason"])
                            for found in (ours, theirs)
                        )
                    )
                elif path == "election/observe":  # etcd ends it without saying why
                    self.assert_same_error(ours[who, path], theirs[who, "lease/keepalive"])
                else:
                    self.assert_same_error(ours[who, path], theirs[who, path])

    def test_server_stops(self):
        """etcd sends CANCELLED or UNAVAILABLE by chance, so we compare only the names of the fields."""
        with self.member([BINARY, "etcd"]) as node:
            ours = at_stop(node)
        for command in self.etcds:
            with self.member(command) as m:
                for path, theirs in at_stop(m).items():
                    with self.subTest(path, etcd=command):
                        self.assertEqual((ours[path][0], ours[path][1]["error"]["code"]), (theirs[0], 14))
                        self.assertLessEqual(theirs[1]["error"].keys() - {"http_status"}, ours[path][1]["error"].keys())

    def test_malformed_request(self):
        """etcd has no useful answer for the two methods that take several requests."""
        with self.member([BINARY, "etcd"]) as node, self.member([etcd.newest().server]) as newest:
            for path in ("election/observe", "maintenance/snapshot"):
                answers = (first_line(m.port, path, body='{"') for m in (node, newest))
                self.assertEqual(*((status, line["code"], "message" in line) for status, line in answers))
