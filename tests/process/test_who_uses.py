"""The log, /status and the commands show who uses the store, to those who may know it. A
client that holds all connections keeps nobody out."""

import base64
import json
import os
import socket
import struct
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, raw_command
from tests.lib.python.http2_frames import DATA, END_HEADERS, HEADERS, SETTINGS, frame
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import Conn, http, request_bytes
from tests.lib.python.serving import FD_LIMIT, limit_descriptors
from tests.lib.python.settings import PATIENCE
from tests.lib.python.terminal import at_terminal
from tests.lib.python.users import ALL_KEYS, add_user, enable_users, token_of, user_env
from tests.lib.python.waiting import wait_for

WATCH = request_bytes("GET", "/w", headers={"Accept": "text/event-stream"})
N_CONNS = 8  # connections that a node with FD_LIMIT descriptors accepts


def field(number, data):
    return bytes([number << 3 | 2, len(data)]) + data


def grpc_call(method, message, is_last, token=""):
    """Return the bytes of an HTTP/2 connection with one call."""
    fields = {
        ":method": "POST",
        ":scheme": "http",
        ":path": "/etcdserverpb." + method,
        ":authority": "127.0.0.1",
        "content-type": "application/grpc",
        "te": "trailers",
        **({"token": token} if token else {}),
    }
    head = b"".join(b"\0" + bytes([len(k)]) + k.encode() + bytes([len(v)]) + v.encode() for k, v in fields.items())
    return (
        b"PRI * HTTP/2.0\r\n\r\nSM\r\n\r\n"
        + frame(SETTINGS)
        + frame(HEADERS, head, END_HEADERS, 1)
        + frame(DATA, struct.pack(">BI", 0, len(message)) + message, is_last, 1)
    )


class SlowRequests(unittest.TestCase):
    def test_each_api(self):
        c = self.enterContext(Cluster(1, {"bcrypt_cost": 4}))
        add_user(c[1], "web", write=["/web/"])
        enable_users(c[1])
        token = token_of(c[1], "web")
        login = {"Authorization": "Bearer " + token}
        c[1].stop()
        key, value = b'/web/"\xff', b"the-value"
        put = json.dumps({"key": base64.b64encode(key).decode(), "value": base64.b64encode(value).decode()}).encode()
        watch = json.dumps({"create_request": {"key": base64.b64encode(key).decode()}}).encode()
        message = field(1, key) + field(2, value)
        upgrade = {
            "Connection": "Upgrade",
            "Upgrade": "websocket",
            "Sec-WebSocket-Version": "13",
            "Sec-WebSocket-Key": "dGhlIHNhbXBsZSBub25jZQ==",
            **login,
        }
        shown = r'key "/web/\"\xff", request %d bytes'
        cases = [
            (
                "put",
                request_bytes("PUT", "/web/a", value, login),
                'key "/web/a", request 9 bytes, response 0 bytes',
            ),
            (
                "get",
                request_bytes("GET", "/web/a", None, login),
                'key "/web/a", request 0 bytes, response 9 bytes',
            ),
            ("Put", request_bytes("POST", "/v3/kv/put", put, login), shown % len(message)),
            (
                "Watch",
                request_bytes("GET", "/v3/watch", None, upgrade, close=False)
                + bytes([0x81, 0x80 | len(watch)])
                + bytes(4)
                + watch,
                shown % (len(key) + 4),
            ),
            ("LeaseKeepAlive", grpc_call("Lease/LeaseKeepAlive", b"\x08\x07", False, token), "request 2 bytes"),
            ("Txn", grpc_call("KV/Txn", field(2, field(2, message)), True, token), shown % (len(message) + 4)),
        ]
        c.flags["slow_request"] = "1ms"
        for kind, request, sizes in cases:
            c.start()  # a node logs one slow request in 10 s
            with c[1].conn() as conn:
                conn.send(request)
                (line,) = c[1].wait_said("slow request stats: %s took" % kind)
                self.assertIn('client 127.0.0.1:%d, user "web", %s' % (conn.sock.getsockname()[1], sizes), line)
            self.assertNotRegex(c[1].log(), "the-value|" + token)
            c[1].kill()


class Names(unittest.TestCase):
    def test_store_that_one_prefix_fills(self):
        pages = free_port()
        with Cluster(2, start=False) as c:
            c[1].start(max_data="1MiB", listen_metrics="127.0.0.1:%d" % pages)
            c[2].start(max_data="1MiB")
            c.wait_ready()
            url = client_url(c[1])
            c[1].call("lease/grant", TTL=600)
            with c[2].conn() as a, c[2].conn() as b:
                for conn in (a, b):
                    conn.send(WATCH)
                wait_for(lambda: c[2].status()["watches"] == 2, "the watches")
                self.assertEqual(c[1].put("/registry/pods/a", b"x" * 20000).status, 204)
                for i in range(8):
                    self.assertEqual(c[1].put("/registry/events/%d/e" % i, b"x" * 90000).status, 204)
                self.assertRegex(
                    c[2].wait_said("largest prefixes")[0],
                    r'"/registry/events/" \(704\.\d KiB\), "/registry/pods/".* 1 leases, '
                    r"2 watches; largest clients: 127.0.0.1 \(2 connections",
                )
                size = 8 * (90000 + len("/registry/events/0/e"))
                events = {"prefix": "/registry/events/", "keys": 8, "bytes": size + 8 * 192}
                status = c[1].status()
                self.assertEqual(
                    (status["prefixes"][0], status["prefixes_estimated"], status["leases"]), (events, False, 1)
                )
                self.assertRegex(
                    raw_command("status", url).decode(),
                    r"(?s)leases 1,.*\n 97 % +704\.8 KiB +8 +/registry/events/\n.*"
                    r"Member 2: watches 2, connections 2 of \d+.\n"
                    r"  client 127.0.0.1: connections 2,",
                )
                report = json.loads(raw_command("status", url, "--json"))
                self.assertEqual(report["prefixes"][0], events)
                self.assertEqual(report["use"][1]["clients"][0]["connections"], 2)
                metrics = c[2].page("/metrics").body
            self.assertIn(b"\nraftexample_largest_client_connections 2\n", metrics)
            self.assertIn(b"\nraftexample_leases 1\n", metrics)
            self.assertNotRegex(metrics, b"registry|127.0.0.1")
            for path in ("/status", "/status?a"):
                self.assertNotIn(b"registry", http(pages, "GET", path).body)

            self.assertEqual(
                raw_command("ls", url, "/registry/", "--folders").split()[3:],
                b"703.3 KiB 8 /registry/events/ 19.5 KiB 1 /registry/pods/".split(),
            )
            self.assertEqual(
                json.loads(raw_command("ls", url, "--folders", "--json")),
                {"folder": "/registry/", "keys": 9, "bytes": size + 20016},
            )
            self.assertRegex(
                at_terminal("ls", url, "/registry/p")[1],
                rb"^/registry/pods/a\n\nSIZE.*\n19\.5 KiB +1 +/registry/pods/\n$",
            )

    def test_rights(self):
        with Cluster(1, {"bcrypt_cost": 4}) as c:
            node = c[1]
            add_user(node, "web", write=["/web/"])
            add_user(node, "reader", read=[ALL_KEYS])
            root = enable_users(node)
            etcd_put = json.dumps({"key": base64.b64encode(b"/secret\x1b\xff/a").decode()})
            self.assertEqual(node.http("POST", "/v3/kv/put", etcd_put, root).status, 200)

            def seen(**env):
                text = raw_command("status", client_url(node), env=env)
                report = json.loads(raw_command("status", client_url(node), "--json", env=env))
                self.assertEqual(report["keys"], 1)
                self.assertEqual(rb"$'/secret\x1b\xff/'" in text, report["prefixes"] is not None)
                return report["prefixes"] is not None, report["use"][0]["clients"] is not None

            self.assertFalse({"prefixes", "clients"} & set(node.status()))
            cluster = node.get("/", headers={"Accept": "application/vnd.raftexample.cluster+json"})
            self.assertNotRegex(cluster.body, b"prefix|address")
            self.assertEqual(seen(), (False, False))
            self.assertEqual(seen(**user_env("web")), (False, False))
            self.assertEqual(seen(**user_env("reader")), (True, False))
            self.assertEqual(seen(**user_env("root")), (True, True))

    def test_clients_need_a_certificate(self):
        with Cluster(1, start=False, certs="certs") as c:
            c.flags["client_ca"] = os.path.join(c.certs, "ca.pem")
            c.start()
            self.assertEqual(c[1].put("/secret/a", "1").status, 204)
            self.assertFalse({"prefixes", "clients"} & set(c[1].status()))
            r = c[1].get("/", headers={"Accept": "application/vnd.raftexample.use+json"})
            self.assertEqual(json.loads(r.body)["prefixes"][0]["prefix"], "/secret/")


class Hog(unittest.TestCase):
    def check(self, request):
        """One client begins more requests that never end than the node has connections."""
        with Cluster(1, start=False) as c:
            node = c[1]
            limit_descriptors(node, FD_LIMIT)
            c.start()
            wait_for(lambda: node.status()["connections"] == 0, "an empty port")
            conns = []
            for _ in range(N_CONNS + 2):
                conns.append(Conn(node.port))
                self.addCleanup(conns[-1].close)
                conns[-1].send(request)
            node.wait_said("127.0.0.1 holds %d of them" % N_CONNS)
            self.assertEqual(http(node.port, "GET", "/livez", timeout=8).status, 200)

            # Another address keeps its watch, although the hog connects again and again.
            with socket.create_connection(("127.0.0.1", node.port), 8 * PATIENCE, ("127.0.0.2", 0)) as modest:
                modest.sendall(WATCH)
                self.assertIn(b" 200 ", modest.recv(1000))
                conns.append(Conn(node.port))
                self.addCleanup(conns[-1].close)
                conns[-1].send(request)
                self.assertEqual(node.put("/w", "news", timeout=8).status, 204)
                wait_for(lambda: b"news" in modest.recv(1000), "the event", 8)
            self.assertNotIn(b"evicted_total 0\n", node.page("/metrics").body)
            self.assertFalse(conns[0].is_closed(0.05 / PATIENCE), "the oldest connection was evicted")
            node.kill()

    def test_watches(self):
        self.check(WATCH)

    def test_http2_sessions(self):
        self.check(grpc_call("Watch/Watch", field(1, field(1, b"/x")), False))

    def test_upload_limit(self):
        self.check(request_bytes("PUT", "/a", b"12345")[:-1])
