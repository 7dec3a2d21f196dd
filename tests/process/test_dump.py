"""raftexample-dump: output and exit status for a directory in use, a damaged one and a
missing one. The command must not change anything."""

import base64
import json
import os
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.data_files import DUMP, dump
from tests.lib.python.raw_http import KeepAlive


def everything(directory):
    """Return names, sizes, times and contents of all files below a directory."""
    found = {}
    for root, dirs, files in os.walk(directory):
        for name in dirs + files:
            path = os.path.join(root, name)
            st = os.stat(path)
            content = open(path, "rb").read() if name in files else None
            found[path] = (st.st_mode, st.st_size, st.st_mtime_ns, content)
    return found


def value(line):
    """Return the value of a line. Snapshots without revisions have it in
    hexadecimal."""
    if "value_hex" in line:
        return bytes.fromhex(line["value_hex"])
    if "value_base64" in line:
        return base64.b64decode(line["value_base64"])
    return line["value"].encode()


class Dump(unittest.TestCase):
    def lines(self, *args, status=0):
        r = dump("--json", *args)
        self.assertEqual(r.returncode, status, r.stderr)
        return [json.loads(line) for line in r.stdout.decode().splitlines()]

    def test_directory_of_a_running_node_and_after_kill9(self):
        with Cluster(1, {"snapshot_count": 20}) as c:
            with KeepAlive(c[1]) as k:
                for i in range(50):
                    self.assertEqual(k.put("/k%d" % i, b"v\xff%d" % i).status, 204)
            c[1].wait_snapshots()
            for _ in range(2):
                lines = self.lines(c.data)
                puts = [line for line in lines if line["kind"] == "entry" and line["type"] == "put"]
                self.assertEqual([line["key"] for line in puts], ["/k%d" % i for i in range(50)])
                self.assertEqual(
                    [bytes.fromhex(line["value_hex"]) for line in puts], [b"v\xff%d" % i for i in range(50)]
                )
                snaps = [line for line in lines if line["kind"] == "snapshot"]
                self.assertTrue(snaps)
                self.assertEqual(snaps[-1]["members"], [{"id": 1, "url": c[1].url}])
                self.assertEqual(lines[-1]["kind"], "start")
                self.assertEqual(lines[-1]["index"], snaps[-1]["index"])
                after = lines[lines.index(snaps[-1]) :]
                pairs = {line["key"]: value(line) for line in after if line["kind"] in ("pair", "key")}
                self.assertGreaterEqual(len(pairs), 20)
                self.assertEqual(len(pairs), snaps[-1]["keys"])
                self.assertEqual(pairs, {"/k%d" % i: b"v\xff%d" % i for i in range(len(pairs))})
                if c[1].is_running():
                    c[1].kill()
            before = everything(c.data)
            self.assertEqual(dump(c.data).returncode, 0)
            self.assertEqual(dump(c[1].wal_dir).returncode, 0)
            self.assertEqual(everything(c.data), before)

    def test_level_3(self):
        """The log and a snapshot contain a lease, a condition and a deletion."""
        with Cluster(1, {"snapshot_count": 20}) as c:
            node = c[1]
            self.assertEqual(node.put("/lock", "a", headers={"X-TTL": "1000s"}).status, 204)
            self.assertEqual(node.put("/b\xff", b"\xff", headers={"If-None-Match": "*"}).status, 204)
            self.assertEqual(node.http("DELETE", "/b\xff").status, 204)
            for i in range(30):
                self.assertEqual(node.put("/k", "%d" % i).status, 204)
            node.wait_snapshots()
            lines = self.lines(c.data)
            txns = [line for line in lines if line["kind"] == "entry" and line["type"] == "txn"]
            self.assertEqual([list(line["success"][0]) for line in txns], [["put"], ["put"], ["delete_range"]])
            self.assertEqual(txns[0]["success"][0]["put"]["ttl"], 1000)
            # The condition covers all spellings of the key: /b%FF, /b%ff, and the byte
            # itself.
            self.assertEqual([c["result"] for c in txns[1]["compare"]], ["EQUAL"] * 3)
            snaps = [line for line in lines if line["kind"] == "snapshot"]
            self.assertEqual({line["state"] for line in snaps}, {"ok"})
            after = lines[lines.index(snaps[-1]) :]
            leases = [line for line in after if line["kind"] == "lease"]
            self.assertEqual([line["ttl"] for line in leases], [1000])
            keys = {line["key"]: line for line in after if line["kind"] == "key"}
            self.assertEqual(sorted(keys), ["/k", "/lock"])
            self.assertEqual(keys["/lock"]["lease"], leases[0]["lease"])
            self.assertEqual(keys["/k"]["revision"], keys["/k"]["created"] + keys["/k"]["version"] - 1)
            changes = [line for line in after if line["kind"] == "change"]
            self.assertEqual([line["change"] for line in changes[:4]], ["put", "put", "delete", "put"])

    def test_damage_has_a_line_and_status_1(self):
        with Cluster(1) as c:
            for i in range(5):
                self.assertEqual(c[1].put("/k%d" % i, "v").status, 204)
            c[1].kill()
            entries = [
                line
                for line in self.lines(c.data)
                if line["kind"] == "record" and line.get("entry", {}).get("key") == "/k2"
            ]
            path = os.path.join(c[1].wal_dir, "0" * 16 + "-" + "0" * 16 + ".wal")
            with open(path, "r+b") as f:
                f.seek(entries[0]["offset"] + 30)
                byte = f.read(1)[0]
                f.seek(entries[0]["offset"] + 30)
                f.write(bytes([byte ^ 1]))
            before = everything(c.data)
            lines = self.lines(c.data, status=1)
            ends = [line for line in lines if line["kind"] == "end"]
            self.assertEqual([(e["state"], e["offset"]) for e in ends], [("damaged", entries[0]["offset"])])
            r = dump(c.data)
            self.assertEqual(r.returncode, 1)
            self.assertIn(b"STOPS HERE", r.stdout)
            self.assertIn(os.path.basename(path).encode(), r.stderr)
            self.assertEqual(everything(c.data), before)
            # The server refuses to start with the same message.
            c[1].start(wait=False)
            self.assertEqual(c[1].wait_exit(), 1)
            c[1].wait_said(ends[0]["why"].split(": ", 1)[1])

    def test_usage_and_output(self):
        for args, status in (
            ((), 2),
            (("--nope", "."), 2),
            ((".", "."), 2),
            (("--help",), 0),
            (("--version",), 0),
            (("/nonexistent",), 1),
        ):
            r = dump(*args)
            self.assertEqual(r.returncode, status, args)
            self.assertEqual(bool(r.stderr), status != 0, args)
        with Cluster(1) as c:
            c[1].put("/k", "v")
            with open("/dev/full", "w") as full:
                r = subprocess.run([DUMP, c.data], stdout=full, stderr=subprocess.PIPE)
            self.assertEqual(r.returncode, 1)
            self.assertIn(b"could not be written", r.stderr)
