"""What the alert rules report is also in `raftexample status` and on the web pages."""

import os
import pathlib
import re
import subprocess
import threading
import unittest
from http.server import BaseHTTPRequestHandler, HTTPServer

from cluster import ROOT, Cluster
from test_key_commands import run, url_of


def reported(path, text):
    """A text in /status, which the command and the pages both show."""
    return [(path, text)]


def warning(text):
    return reported("modules/pages/warnings.c", text)


def derived(command, page):
    """Texts that the command and the pages each derive from /status."""
    return [("cli/*.c", command), ("modules/pages/*.js", page)]


WAITING = derived("says: ", "says: ")
ARCHIVE = derived("has an incomplete archive", "the archive is incomplete")
CERTIFICATE = reported("modules/tls/cert_watch.c", "expires on")

COUNTERPARTS = {
    "NoLeader": derived("No leader answers", "Electing a leader"),
    "Unhealthy": derived("is not healthy", "is not healthy") + warning("the alarm "),
    "NotReady": derived("members are not up", "does not vote yet"),
    "Waiting": WAITING,
    "TwoHistories": WAITING,
    "ListsDiffer": derived("the lists differ", "The lists differ"),
    "Errors": warning("errors were logged"),
    "Archive": ARCHIVE,
    "ArchiveBehind": ARCHIVE,
    "ArchiveGap": ARCHIVE,
    "BackupOld": reported("modules/protection/module.c", "the newest backup or archived state is"),
    "ClocksDiffer": derived("the clock of member", "the clock differs"),
    "ManyLeaderChanges": warning("leader changes are frequent"),
    "MemberDown": derived("not all members are up", "does not answer"),
    "MemberDisconnected": warning("no connection with member"),
    "DataNearLimit": warning("the data uses"),
    "ConnectionsNearLimit": warning("of the connections"),
    "ClientHoldsTooMuchMemory": warning("held too much memory"),
    "MemoryShort": warning("memory is short"),
    "DiskFull": warning("the disk is full"),
    "SnapshotFails": warning("snapshots could not be saved"),
    "SlowFsync": warning("syncs of the log were slow"),
    "DiskHangs": reported("node/health.c", "the disk does not answer"),
    "PendingProposals": warning("writes are waiting"),
    "FailedProposals": warning("writes have failed"),
    "CertificateEndsSoon": CERTIFICATE,
    "CertificateEndsThisWeek": CERTIFICATE,
}

ONLY_IN_PROMETHEUS = {
    "AllMembersGone",  # no node is left to report it
    "Replaced",  # the cluster has already healed
    "Restarts",  # a process keeps no record of earlier ones
    "SlowCommit",  # stops nothing, and is normal between distant members
}


class Warnings(unittest.TestCase):
    def test_each_alert_rule_has_a_counterpart(self):
        root = pathlib.Path(ROOT)
        rules = re.findall(r"alert: Raftexample(\w+)", (root / "docs/monitoring/alerts.yml").read_text())
        self.assertCountEqual(rules, [*COUNTERPARTS, *ONLY_IN_PROMETHEUS])
        for rule, texts in COUNTERPARTS.items():
            for files, text in texts:
                with self.subTest(rule):
                    self.assertTrue(any(text in f.read_text() for f in root.glob("src/" + files)), text)

    def test_certificate_of_another_member_expires(self):
        with Cluster(2, start=False) as c:
            cert, key = (os.path.join(c.dir, name) for name in ("short.pem", "short.key"))
            subprocess.run(["openssl", "req", "-x509", "-newkey", "ed25519", "-nodes", "-days", "1",
                            "-subj", "/CN=short", "-addext", "subjectAltName=IP:127.0.0.1",
                            "-out", cert, "-keyout", key], check=True, capture_output=True)
            c[1].start(wait=False)
            c[2].start(wait=False, cert=cert, key=key)
            report = run("status", url_of(c[1]), "--wait").decode()
            self.assertIn("\nwarning: member 2: the certificate in %s expires on 20" % cert, report)
            self.assertEqual(report.count("expires on"), 1)

    def test_data_near_its_limit(self):
        with Cluster(1, flags={"max_data": 4 << 20}) as c:
            url = url_of(c[1])
            self.assertNotIn(b"warning", run("status", url, "--wait"))
            limit = c[1].status()["data_limit"]
            for i in range(17):
                c[1].put("/%d" % i, b"x" * (limit // 20))
            self.assertRegex(run("status", url).decode(), r"warning: member 1: the data uses \d+ % of its limit")


class StartingNode(BaseHTTPRequestHandler):
    """Responds as a new node does until it has applied the entries that add its members."""

    def do_GET(self):
        body = b'{"id":"1","members":[],"asking":false}\n'
        self.send_response(200)
        self.send_header("Content-Length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    def log_message(self, *_):
        pass


class Start(unittest.TestCase):
    def test_status_waits_for_a_node_without_members(self):
        server = self.enterContext(HTTPServer(("127.0.0.1", 0), StartingNode))
        threading.Thread(target=server.serve_forever, daemon=True).start()
        self.addCleanup(server.shutdown)
        url = "http://127.0.0.1:%d" % server.server_port
        self.assertIn("waiting: %s is starting" % url, run("status", url, "--wait", "--timeout", "2s", status=1))


if __name__ == "__main__":
    unittest.main()
