"""Send a request without a login to every route of every port. What answers must be exactly what
SECURITY.md lists.

We collect the paths, media types, headers and gRPC methods from the source, so a new route is tried
without a change here.
"""

import itertools
import pathlib
import re
import ssl
import unittest

from tests.lib.python import http2_frames as h2
from tests.lib.python.cluster import Cluster
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import Closed, Conn, http, request_bytes
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import ROOT
from tests.lib.python.tls import tls_context
from tests.lib.python.users import enable_users
from tests.lib.python.waiting import wait_for

METHODS = ("GET", "HEAD", "PUT", "POST", "DELETE", "OPTIONS")
KEY, VALUE = "/payroll/ann", "salary-4711"


# --- routes in the source ---


def source(*folders):
    return "".join(path.read_text() for folder in folders for path in pathlib.Path(ROOT, folder).rglob("*.[ch]"))


SERVER = source("httpapi", "transport", "src/server", "src/modules", "src/net", "src/rpc", "proto")
PATHS = sorted({"/", KEY, "/2", *re.findall(r'"(/[\w?][\w/?=.-]*)"', SERVER)})
TYPES = sorted(set(re.findall(r'"((?:application|text)/[\w.+-]+)', SERVER)))
HEADERS = re.findall(r'{"(X-[\w-]+)"', pathlib.Path(ROOT, "httpapi/headers.c").read_text())


def calls():
    """Yield the service, the name and the gateway's path of each gRPC method. The path may be None."""
    text = source("src/modules/etcdapi")
    for service, table in re.findall(r'{"([\w.]+)", (\w+_methods)}', text):
        rows = re.search(r"%s\[\] = {\n(.*?)\n    {\.name = nullptr}" % table, text, re.S)[1]
        for row in re.split(r"\n(?=    [^ /])", rows):
            if row.lstrip().startswith("/*") and '("' not in row:
                continue
            name, auth_path = re.search(r'\("(\w+)",(?:\s+"([\w/]+)")?', row).groups()
            path = re.search(r'\.path = "([\w/]+)"', row)
            yield service, name, "auth/" + auth_path if auth_path else path and path[1]


def requests():
    """Yield the method, the path and the headers of requests that reach all routes of HTTP."""
    yield from itertools.product(METHODS, PATHS, [{}])
    for path in ("/", "/?cluster", KEY):
        for method, kind in itertools.product(("GET", "POST"), TYPES):
            yield method, path, {"Accept": kind, "Content-Type": kind}
    for method, path, name in itertools.product(("GET", "POST", "DELETE"), (KEY, "/payroll/"), HEADERS):
        yield method, path, {name: "true" if name == "X-Recursive" else "1", "Accept": "application/x-ndjson"}


def listed(heading):
    """Return the paths and methods in the first column of a table in SECURITY.md."""
    table = pathlib.Path(ROOT, "SECURITY.md").read_text().partition("| " + heading)[2].partition("\n\n")[0]
    return {name for row in table.splitlines()[2:] for name in re.findall("`(.*?)`", row.split("|")[1])}


# --- requests without a login ---


def grpc_is_refused(port, context, path, login=None):
    with Conn(port, tls=context) as c, c.sock.makefile("rb") as f:
        head = {
            ":method": "POST",
            ":scheme": "https",
            ":path": path,
            ":authority": "localhost",
            "content-type": "application/grpc",
            **{name.lower(): value for name, value in (login or {}).items()},
        }
        c.send(
            h2.PREFACE
            + h2.frame(h2.SETTINGS)
            + h2.frame(h2.HEADERS, b"".join(itertools.starmap(h2.field, head.items())), h2.END_HEADERS, 1)
            + h2.frame(h2.DATA, bytes(5), h2.END_STREAM, 1)
        )
        while True:
            frame = f.read(9)
            payload = f.read(int.from_bytes(frame[:3], "big"))
            if frame[3] in (h2.DATA, h2.HEADERS):
                # A refusal is a single frame. Its grpc-status is too short to be compressed.
                return frame[3] == h2.HEADERS and bool(frame[4] & h2.END_STREAM) and b"\x0216" in payload


def websocket_is_refused(port, context, path):
    upgrade = {
        "Connection": "Upgrade",
        "Upgrade": "websocket",
        "Sec-WebSocket-Version": "13",
        "Sec-WebSocket-Key": "A" * 22 + "==",
    }
    with Conn(port, tls=context) as c, c.sock.makefile("rb") as f:
        c.send(request_bytes("GET", path, None, upgrade, close=False))
        if b" 101 " not in f.readline():
            return True  # this method has no WebSocket
        while f.readline().strip():
            pass
        c.send(b"\x81\x82\0\0\0\0{}")
        length = f.read(2)[1]
        text = f.read(length if length < 126 else int.from_bytes(f.read(2), "big"))
        return bool(re.search(rb'code":\s*16\b', text))


class OpenRoutes(unittest.TestCase):
    def answering_paths(self, port, context, refusals):
        """Return the paths that answer with a status other than `refusals`. None may show our key."""
        found = set()
        for method, path, headers in requests():
            r = http(port, method, path, None, headers, tls=context)
            self.assertNotRegex(r.body, b"payroll|" + VALUE.encode(), (method, path, headers))
            is_missing = r.status == 404 and path.startswith("/v3")
            is_allow = method == "OPTIONS" and r.status == 204
            if "init" in r.headers.get("content-type", ""):
                self.assertEqual(r.body, b"a member has data\n")
                found.add("init")
            elif r.status not in refusals and not is_missing and not is_allow:
                self.assertIn(method, ("GET", "HEAD"), (path, headers, r))
                if path in ("/", "/?cluster"):
                    self.assertIn("text/html", r.headers["content-type"], (path, headers, r))
                    found.add(path)
                else:
                    found.add("/" + path.partition("?")[0].strip("/"))
        return found

    def answering_calls(self, port, context):
        found = set()
        for service, name, path in calls():
            refused = [grpc_is_refused(port, context, "/%s/%s" % (service, name))]
            for prefix in ("/v3/", "/v3beta/") if path else ():
                refused.append(http(port, "POST", prefix + path, "{}", tls=context).status == 401)
                refused.append(websocket_is_refused(port, context, prefix + path))
            if not all(refused):
                found.add(name)
        return found

    def check_client_port(self, port, context):
        # 400 and 405 are for requests that we could not serve with a login either.
        self.assertEqual(
            self.answering_paths(port, context, (400, 401, 405)) | self.answering_calls(port, context),
            listed("request at the client port"),
        )

    def test_source_is_understood(self):
        self.assertLessEqual({"/raft/seat", "/times", "/?cluster", "/status?minutes"}, set(PATHS))
        self.assertIn("application/vnd.raftexample.rights", TYPES)
        self.assertIn("X-Undo-To", HEADERS)
        checked = re.findall(r'{"(\w+)", \w+, (?:true|false)}', source("src/modules/etcdapi"))
        self.assertLessEqual({"MemberAdd", *checked}, {name for _, name, _ in calls()})

    def test_secret(self):
        metrics = free_port()
        with SecretCluster(1, {"listen_metrics": "127.0.0.1:%d" % metrics}) as c:
            node, stranger = c.nodes[0], c.secret.context()
            for key in (KEY, "/payroll/ben", "/other/a"):
                self.assertEqual(node.put(key, VALUE).status, 204)
            self.check_client_port(node.port, stranger)
            self.assertEqual(self.answering_paths(metrics, None, (404, 405)), listed("request at the metrics port"))
            for method, path in itertools.product(METHODS, PATHS):
                with self.assertRaises((ssl.SSLError, ConnectionError, Closed), msg=path):
                    http(node.peer_port, method, path, tls=stranger)
                for port in (node.port, node.peer_port):
                    self.assertEqual(http(port, method, path).status, 400, "without TLS: " + path)

    def test_users_off_loopback(self):
        with Cluster(1, certs="certs") as c:
            root = enable_users(c[1])
            c[1].stop()
            node = c[1].start(host="0.0.0.0")
            wait_for(lambda: node.put(KEY, VALUE, headers=root).status == 204, "a write")
            self.check_client_port(node.port, tls_context(c.certs, has_cert=False))
