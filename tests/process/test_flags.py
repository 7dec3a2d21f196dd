"""Flags whose effect is only visible in a running node: a separate disk for the log,
long transactions, slow requests, and accepted certificates."""

import base64
import json
import os
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import Closed, http
from tests.lib.python.tls import make_certificates, tls_context
from tests.lib.python.waiting import wait_for


def puts(n):
    ops = [{"requestPut": {"key": base64.b64encode(b"%d" % i).decode()}} for i in range(n)]
    return json.dumps({"success": ops})


class Flags(unittest.TestCase):
    def test_log_in_another_directory(self):
        with Cluster(1, start=False) as c:
            log = os.path.join(c.dir, "log")
            c[1].start(wal_dir=log)
            self.assertEqual(c[1].put("/a", "1").status, 204)
            self.assertEqual(os.listdir(log), ["raftexample-1"])
            self.assertFalse(os.path.exists(c[1].wal_dir))
            c[1].kill()
            # Without the flag, the member must not start, because it would have an
            # empty log and forget its votes.
            c[1].start(wait=False)
            self.assertEqual(c[1].wait_exit(), 1)
            c[1].start(wal_dir=log)
            self.assertEqual(c[1].get("/a").body, b"1")

    def test_transactions_and_slow_requests(self):
        with Cluster(3, {"max_txn_ops": 300, "slow_request": "1ms"}) as c:
            leader = c.wait_leader()
            for node in (leader, c.others(leader)[0]):
                self.assertEqual(node.http("POST", "/v3/kv/txn", puts(300)).status, 200)
                r = node.http("POST", "/v3/kv/txn", puts(301))
                self.assertIn(b"too many operations", r.body)
            # Repeat writes until one waits for the disk.
            wait_for(lambda: leader.put("/a", "1").status and leader.said("slow request stats"), "slow request stats")

    def test_names_and_revoked_certificates(self):
        with Cluster(1, start=False) as c:
            certs = os.path.join(c.dir, "certs")
            make_certificates(certs)
            files = {"cert": certs + "/node.pem", "key": certs + "/node.key", "client_ca": certs + "/ca.pem"}
            second = free_port()
            hosts = "127.0.0.1,127.0.0.1:%d" % second

            def may_read(port):
                try:
                    return http(port, "GET", "/livez", tls=tls_context(certs)).status == 200
                except OSError, Closed:
                    return False

            c[1].start(host=hosts, client_names="127.0.0.1", **files)
            self.assertTrue(may_read(c[1].port))
            self.assertTrue(may_read(second))
            c[1].stop()
            c[1].start(host=hosts, client_names="somebody", **files)
            self.assertFalse(may_read(c[1].port))
            self.assertFalse(may_read(second))
            c[1].stop()
            crl = self.revoke(certs)
            c[1].start(client_crl=crl, **files)
            self.assertFalse(may_read(c[1].port))
            c[1].wait_said("certificate revoked")

    def revoke(self, certs):
        """Revoke the node's certificate, and return the CA's revocation list."""
        with open(certs + "/ca.cnf", "w", encoding="utf-8") as f:
            f.write(
                "[ca]\ndefault_ca = d\n[d]\ndatabase = %s/index\ndefault_md = sha256\ndefault_crl_days = 1\n" % certs
            )
        with open(certs + "/index", "w", encoding="utf-8"):
            pass
        ca = ["openssl", "ca", "-config", certs + "/ca.cnf", "-cert", certs + "/ca.pem", "-keyfile", certs + "/ca.key"]
        for more in (["-revoke", certs + "/node.pem"], ["-gencrl", "-out", certs + "/crl"]):
            subprocess.run(ca + more, check=True, capture_output=True, timeout=60)
        return certs + "/crl"
