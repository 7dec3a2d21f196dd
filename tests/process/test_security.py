"""TLS for clients and members, and the rights of users over HTTP and the gateway."""

import base64
import glob
import json
import os
import pathlib
import re
import socket
import ssl
import subprocess
import threading
import unittest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.keys import encoded
from tests.lib.python.raw_http import Conn, http, request_bytes
from tests.lib.python.serving import MiB, Serving
from tests.lib.python.settings import PATIENCE, ROOT
from tests.lib.python.tls import make_certificates, tls_context
from tests.lib.python.users import ALL_KEYS, add_user, basic, enable_users
from tests.lib.python.waiting import wait_for
from tests.lib.python.watches import Stream

EC = ["-newkey", "ec", "-pkeyopt", "ec_paramgen_curve:P-256"]


def serial(port, context):
    """Return the serial number of the certificate that a port uses."""
    with Conn(port, tls=context) as c:
        return c.sock.getpeercert()["serialNumber"]


class Tls(Serving):
    def test_cluster(self):
        with Cluster(3, certs="certs") as c:
            leader = c.wait_leader()
            big = os.urandom(1500000)
            self.assertEqual(leader.put("/big", big).status, 204)
            for node in c.nodes:
                self.assertEqual(node.get("/big").body, big)
            leader.kill()
            others = [n for n in c.nodes if n is not leader]
            wait_for(lambda: others[0].put("/a", "1").status == 204, "another leader")
            leader.start()
            wait_for(lambda: leader.get_local("/a").body == b"1", "the node that was away")

    def refused(self, port, context):
        """Return the reason for which TLS refuses a client. The client must receive it
        although it has already sent a request."""
        with self.assertRaises(ssl.SSLError) as e:
            http(port, "PUT", "/a", b"x" * 100000, tls=context)
        return e.exception.reason

    def client_context(self, certs, name):
        subprocess.run(
            [os.path.join(ROOT, "scripts", "certificates"), certs, "--client", name],
            check=True,
            stdout=subprocess.DEVNULL,
        )
        context = tls_context(certs, has_cert=False)
        context.load_cert_chain(os.path.join(certs, name, "client.pem"), os.path.join(certs, name, "client.key"))
        return context

    def test_members_need_a_certificate(self):
        with Cluster(1, certs="certs") as c:
            node = c.nodes[0]
            self.assertEqual(node.page("/health").status, 200)
            other = os.path.join(c.dir, "other")
            make_certificates(other)
            stranger = tls_context(c.certs, has_cert=False)
            stranger.load_cert_chain(os.path.join(other, "node.pem"), os.path.join(other, "node.key"))
            nobody = tls_context(c.certs, has_cert=False)
            # Clients without a certificate cannot fill the log.
            for _ in range(30):
                self.assertEqual(self.refused(node.peer_port, nobody), "TLSV13_ALERT_CERTIFICATE_REQUIRED")
            self.assertLess(len(node.said("certificate")), 5)
            # They do not suppress messages about wrong certificates.
            self.assertEqual(self.refused(node.peer_port, stranger), "TLSV1_ALERT_UNKNOWN_CA")
            node.wait_said("certificate: CN=raftexample")
            node.wait_said("rejected connection on peer endpoint from 127.0.0.1:")
            # The client port requires no certificate.
            self.assertEqual(http(node.port, "GET", "/health", tls=nobody).status, 200)

    def test_certificate_of_a_client(self):
        """The certificate of a client opens the client port, but not the peer port."""
        with Cluster(1, certs="certs") as c:
            node = c.nodes[0]
            node.stop()
            node.start(client_ca=c.flags["peer_ca"])
            wait_for(lambda: node.put("/a", "1").status == 204, "a write")
            self.assertEqual(
                self.refused(node.port, tls_context(c.certs, has_cert=False)), "TLSV13_ALERT_CERTIFICATE_REQUIRED"
            )
            client = self.client_context(c.certs, "J\u00f6rg B")
            self.assertEqual(http(node.port, "GET", "/a", tls=client).body, b"1")
            self.assertEqual(http(node.port, "PUT", "/b", "2", tls=client).status, 204)
            r = http(node.port, "GET", "/b", None, {"Accept": "application/x-ndjson", "X-Since": "1"}, tls=client)
            self.assertEqual(json.loads(r.body)["by"], "J\u00f6rg B")
            self.assertEqual(self.refused(node.peer_port, client), "SSLV3_ALERT_UNSUPPORTED_CERTIFICATE")
            node.wait_said("certificate purpose: CN=J\u00f6rg B")

    def test_protocols(self):
        """A client that offers none of the supported protocols is refused at once [RFC
        7301 3.2]."""
        with Cluster(1, certs="certs") as c:
            node = c.nodes[0]
            for port, offers, chosen in (
                (node.port, [], None),
                (node.port, ["h2", "http/1.1"], "h2"),
                (node.port, ["x", "http/1.1"], "http/1.1"),
                (node.port, ["http/1.0"], "http/1.0"),
                (node.port, ["http/0.9", "x"], ""),
                (node.peer_port, ["x"], ""),
                (node.peer_port, ["http/1.1"], "http/1.1"),
            ):
                with self.subTest(offers):
                    context = tls_context(c.certs)
                    context.set_alpn_protocols(offers)
                    if chosen == "":
                        with self.assertRaisesRegex(ssl.SSLError, "(?i)no.application.protocol"):
                            http(port, "GET", "/health", tls=context)
                        continue
                    with Conn(port, tls=context) as conn:
                        self.assertEqual(conn.sock.selected_alpn_protocol(), chosen)

    def test_sessions_are_resumed(self):
        """Python's client resumes sessions of TLS 1.3, but none of TLS 1.2."""
        with Cluster(1, certs="certs", start=False) as c:
            c[1].start(client_ca=c.flags["peer_ca"], wait=False)
            wait_for(lambda: getattr(c[1].page("/health"), "status", 0) == 200, "a leader")
            for version, resumes in ((ssl.TLSVersion.TLSv1_3, True), (ssl.TLSVersion.TLSv1_2, False)):
                context = self.client_context(c.certs, "alice")
                context.maximum_version = version
                session = None
                for i in range(3):
                    with (
                        socket.create_connection(("127.0.0.1", c[1].port), 30 * PATIENCE) as plain,
                        context.wrap_socket(plain, server_hostname="127.0.0.1", session=session) as s,
                    ):
                        s.sendall(request_bytes("PUT", "/a", b"1"))
                        self.assertIn(b" 204 ", s.recv(100))
                        self.assertEqual(s.session_reused, resumes and i > 0)
                        session = s.session

    def test_plain_connection_is_told(self):
        with Cluster(1, certs="certs") as c:
            for port in (c.nodes[0].port, c.nodes[0].peer_port):
                r = http(port, "GET", "/a")
                self.assertEqual((r.status, r.body), (400, b"this port speaks HTTPS: write https://\n"))

    def test_new_certificate_is_taken(self):
        with Cluster(1, certs="certs") as c:
            node = c.nodes[0]
            old = serial(node.port, c.tls)
            with node.conn() as open_before:
                make_certificates(c.certs)
                wait_for(lambda: serial(node.port, c.tls) != old, "the new certificate")
                open_before.send(b"GET /health HTTP/1.1\r\nHost: a\r\n\r\n")
                self.assertEqual(open_before.response().status, 200)
            # An invalid certificate is not used.
            new = serial(node.port, c.tls)
            with open(os.path.join(c.certs, "node.pem"), "w") as f:
                f.write("nothing\n")
            node.wait_said("new certificate of the client port cannot be used")
            node.wait_said("new certificate of the peer port cannot be used")
            self.assertEqual(serial(node.port, c.tls), new)

    def test_renewal_under_load(self):
        """Certificate and key are replaced one after the other, also with another type
        of key. No client may be refused."""
        with Cluster(3, certs="certs") as c:
            leader = c.wait_leader()
            url = "https://127.0.0.1:%d/version" % leader.port
            ca = os.path.join(c.certs, "ca.pem")
            commands = (
                ["curl", "-sS", "-f", "--cacert", ca, url],
                [
                    "openssl",
                    "s_client",
                    "-connect",
                    "127.0.0.1:%d" % leader.port,
                    "-CAfile",
                    ca,
                    "-verify_return_error",
                    "-quiet",
                ],
            )
            done = threading.Event()
            failed = []
            counts = [0] * 3

            def connect(i):
                while not done.is_set():
                    counts[i] += 1
                    if i < len(commands):
                        p = subprocess.run(
                            commands[i],
                            capture_output=True,
                            timeout=60 * PATIENCE,
                            input=request_bytes("GET", "/version"),
                        )
                        if b"etcdserver" not in p.stdout:
                            failed.append((p.stdout, p.stderr))
                    elif http(leader.port, "GET", "/version", tls=c.tls).status != 200:
                        failed.append("python")

            threads = [threading.Thread(target=connect, args=(i,)) for i in range(len(counts))]
            for t in threads:
                t.start()
            try:
                for kind in (["-newkey", "rsa:2048"], EC):
                    old = serial(leader.port, c.tls)
                    self.replace_slowly(c, leader, kind)
                    for node in c.nodes:
                        wait_for(lambda n=node, old=old: serial(n.port, c.tls) != old, "the new certificate")
                    before = counts[:]
                    wait_for(lambda b=before: all(n > m + 1 for n, m in zip(counts, b, strict=True)), "clients")
            finally:
                done.set()
                for t in threads:
                    t.join()
            self.assertEqual(failed, [])

    def new_certificate(self, c, kind, days=99):
        """Make new.pem and new.key in the directory of the cluster. Returns their path
        without the suffix."""
        new = os.path.join(c.dir, "new")
        with open(new + ".ext", "w") as f:
            f.write("subjectAltName=IP:127.0.0.1\nauthorityKeyIdentifier=keyid\n")
        for command in (
            ["req", "-new", *kind, "-nodes", "-keyout", new + ".key", "-out", new + ".csr", "-subj", "/CN=new"],
            [
                "x509",
                "-req",
                "-in",
                new + ".csr",
                "-CA",
                c.certs + "/ca.pem",
                "-CAkey",
                c.certs + "/ca.key",
                "-set_serial",
                "%d" % (len(kind) + 7),
                "-days",
                "%d" % days,
                "-extfile",
                new + ".ext",
                "-out",
                new + ".pem",
            ],
        ):
            subprocess.run(["openssl", *command], check=True, capture_output=True)
        return new

    def replace_slowly(self, c, node, kind):
        """Replace the certificate, and the key only after the node has noticed the new
        certificate."""
        new = self.new_certificate(c, kind)
        said = len(node.said("is not the key of the certificate in"))
        os.replace(new + ".pem", os.path.join(c.certs, "localhost", "node.pem"))
        wait_for(lambda: len(node.said("is not the key of the certificate in")) == said + 2, "both ports")
        os.replace(new + ".key", os.path.join(c.certs, "localhost", "node.key"))

    def test_ends_of_certificates(self):
        """The end of certificates is in the log, and in /metrics of each member for its
        own and those of the others."""
        with Cluster(2, certs="certs", start=False) as c:
            new = self.new_certificate(c, EC, days=5)
            for name in ("node.pem", "node.key"):
                os.replace(new + name[4:], os.path.join(c.certs, "localhost", name))
            for node in c.nodes:
                node.start()
            for node, other in (c.nodes, c.nodes[::-1]):
                node.wait_said("the certificate in %s/node.pem expires on 20" % c.certs)
                wait_for(
                    lambda n=node, o=other: n.said("the certificate of the member at %s expires on 20" % o.url),
                    "the other's",
                )
                self.assertEqual(len(node.said("expires on")), 2)
                page = node.get("/metrics").body.decode()
                for labels in (
                    'kind="own",port="client"',
                    'kind="own",port="peer"',
                    'kind="ca",port="peer"',
                    'kind="member",port="peer",source="%s"' % other.url,
                ):
                    self.assertIn("raftexample_certificate_expiry_timestamp_seconds{" + labels, page)

    def test_revocation_ends_connections(self):
        """The revocation of a certificate ends its open connections, those of members, too.
        Others stay open."""
        with TimedCluster(3, start=False, certs="certs") as c:
            script = os.path.join(ROOT, "scripts", "certificates")

            def certificates(*args):
                subprocess.run([script, c.certs, *args], check=True, stdout=subprocess.DEVNULL)

            alice, bob = (self.client_context(c.certs, name) for name in ("alice", "bob"))
            certificates("--client", "nobody")
            certificates("--revoke", "nobody")
            crl = c.certs + "/crl.pem"
            own = {}
            for node in c.nodes:
                certificates("127.0.0.%d" % node.id, "127.0.0.1")
                files = c.certs + "/127.0.0.%d/node" % node.id
                own[node] = {"peer_cert": files + ".pem", "peer_key": files + ".key", "peer_crl": crl}
                node.start(client_ca=c.flags["peer_ca"], client_crl=crl, **own[node])
            wait_for(lambda: http(c[1].port, "GET", "/health", tls=bob).status == 200, "a leader")
            conns = [Conn(c[1].port, tls=context) for context in (alice, bob)]
            for conn in conns:
                self.addCleanup(conn.close)
                conn.send(request_bytes("GET", "/health", close=False))
                self.assertEqual(conn.response().status, 200)
            certificates("--revoke", "alice")
            self.assertTrue(conns[0].is_closed(), "alice")
            c[1].wait_said("certificate revoked: CN=alice")
            certificates("--revoke", "127.0.0.3")
            c[1].wait_said("certificate revoked: CN=raftexample node")
            for node in c.nodes[:2]:
                c.hurry_until(lambda n=node: http(n.port, "PUT", "/a", "1", tls=bob).status == 204, "a write")
            c.hurry_until(lambda: http(c[3].port, "GET", "/health", tls=bob).status == 503, "member 3 to be alone")
            conns[1].send(request_bytes("GET", "/a"))
            self.assertEqual(conns[1].response().body, b"1")

    def test_handshakes_that_go_nowhere(self):
        """Unfinished handshakes do not depose a leader, and its memory stays
        bounded."""
        with Cluster(3, certs="certs") as c:
            leader = c.wait_leader()
            term = leader.status()["term"]
            self.note_memory(leader)
            hello = ssl.MemoryBIO()
            client = c.tls.wrap_bio(ssl.MemoryBIO(), hello, server_hostname="127.0.0.1")
            with self.assertRaises(ssl.SSLWantReadError):
                client.do_handshake()
            hello = hello.read()
            socks = []
            for port in (leader.port, leader.peer_port):
                for i in range(300):
                    s = socket.create_connection(("127.0.0.1", port))
                    s.sendall([hello, hello[:50], hello[:5] + b"\xff" * 200][i % 3])
                    socks.append(s)
            self.assertEqual(leader.put("/a", "1").status, 204)
            self.limit_memory(leader, 64 * MiB)
            for s in socks:
                s.close()
            self.assertEqual(leader.status()["term"], term)

    def test_flags(self):
        with Cluster(1, start=False) as c:
            make_certificates(c.dir)
            cert, key = (os.path.join(c.dir, name) for name in ("node.pem", "node.key"))
            for flags, why in (
                ({"cert": "x"}, "--cert and --key must be set together"),
                ({"cert": "x", "key": "y"}, "x: No such file or directory"),
                ({"cert": cert, "key": "y"}, "y: No such file or directory"),
                ({"cert": cert, "key": cert}, cert + ": no private key"),
                ({"cert": cert, "key": key, "client_ca": "z"}, "z: No such file or directory"),
                ({"cert": key, "key": key}, key + ": no certificate in PEM form"),
                ({"peer_cert": "x"}, "--peer-key and --peer-ca"),
            ):
                with self.subTest(why):
                    node = c.nodes[0].start(wait=False, **flags)
                    self.assertIn(node.wait_exit(), (1, 2))
                    node.wait_said(why)

    def test_copy_with_the_old_time_is_read(self):
        """`cp -p` keeps the modification time. We also keep the size and the inode."""
        with Cluster(1, start=False) as c:
            path = os.path.join(c.dir, "both.pem")

            def write(certs):
                make_certificates(certs)
                text = "".join(pathlib.Path(certs, name).read_text() for name in ("node.pem", "node.key"))
                pathlib.Path(path).write_text(text.ljust(10000, "\n"))
                os.utime(path, (5, 5))

            write(c.dir + "/old")
            c[1].start(cert=path, key=path)
            context = tls_context(c.dir + "/old", has_cert=False)
            old = serial(c[1].port, context)
            write(c.dir + "/new")
            context.load_verify_locations(c.dir + "/new/ca.pem")
            wait_for(lambda: serial(c[1].port, context) != old, "the new certificate")

    def test_key_with_a_passphrase_and_chain_in_reverse(self):
        with Cluster(1, start=False) as c:
            make_certificates(c.dir)
            subprocess.run(
                "cat ca.pem node.pem >reverse.pem && "
                "openssl pkey -in node.key -aes128 -passout pass:secret -out locked.key",
                shell=True,
                check=True,
                cwd=c.dir,
            )
            for cert, key, why in (
                ("node.pem", "locked.key", "needs its passphrase"),
                ("reverse.pem", "node.key", "must come before"),
            ):
                # In a new session, OpenSSL finds no terminal to ask.
                p = subprocess.run(
                    c[1].command(cert=cert, key=key),
                    cwd=c.dir,
                    text=True,
                    input="",
                    capture_output=True,
                    start_new_session=True,
                    timeout=60,
                )
                self.assertEqual(p.returncode, 1)
                self.assertIn(why, p.stderr)


class PeerClientCertificate(unittest.TestCase):
    def test_node_refuses_to_start_until_members_are_named(self):
        with Cluster(1, certs="certs") as c:
            node = c[1]
            subprocess.run(
                [os.path.join(ROOT, "scripts", "certificates"), c.certs, "--client", "out"],
                check=True,
                stdout=subprocess.DEVNULL,
            )
            flags = {"peer_client_cert": c.certs + "/out/client.pem", "peer_client_key": c.certs + "/out/client.key"}
            node.stop()
            node.start(wait=False, **flags)
            self.assertEqual(node.wait_exit(), 1)
            self.assertTrue(node.said("list the members in --peer-names"))
            node.start(**flags, peer_names="out,127.0.0.1")
            self.assertEqual(node.put("/a", "1").status, 204)


class Users(unittest.TestCase):
    def setUp(self):
        self.cluster = self.enterContext(Cluster(1, {"bcrypt_cost": 4}))
        self.node = self.cluster[1]
        add_user(self.node, "web", read=["/public/"], write=["/web/", "/jobs/"])
        enable_users(self.node)
        self.assertEqual(self.status("PUT", "/public/a", "root", "1"), 204)

    def add(self, name, **rights):
        add_user(self.node, name, by=basic("root"), **rights)

    def remove(self, name):
        self.node.call("auth/user/delete", basic("root"), name=name)

    def status(self, method, target, user=None, body=None, headers=None):
        return self.node.http(method, target, body, {**(headers or {}), **(basic(user) if user else {})}).status

    def test_rights(self):
        for method, target, user, status in (
            ("GET", "/public/a", None, 401),
            ("GET", "/public/a", "web", 200),
            ("PUT", "/public/a", None, 401),
            ("PUT", "/public/a", "web", 403),
            ("PUT", "/web/a", "web", 204),
            ("PUT", "/web", "web", 403),
            ("GET", "/web/a", None, 401),
            ("GET", "/web/a", "wrong", 401),
            ("DELETE", "/web/a", "web", 204),
            ("DELETE", "/7", "web", 403),
            ("DELETE", "/7", "root", 404),
            ("GET", "/health", None, 200),  # for health checks
        ):
            with self.subTest(method=method, target=target, user=user):
                body = "1" if method == "PUT" else None
                self.assertEqual(self.status(method, target, user, body), status)
        every = {"Accept": "application/x-ndjson"}
        self.assertEqual(self.status("GET", "/", "web", headers=every), 403)
        self.assertEqual(self.status("GET", "/web/", "web", headers=every), 200)
        r = self.node.get("/", headers=dict(every, **basic("web"), **{"X-Delimiter": "/"}))
        self.assertEqual(
            [json.loads(line) for line in r.body.splitlines()],
            [{"folder": "/jobs/"}, {"folder": "/public/"}, {"folder": "/web/"}],
        )

    def test_letters_in_a_prefix(self):
        """A right for one spelling of a folder is a right for the folder: with letters,
        or in the spelling of curl under an earlier release."""
        self.add("new", write=["/stra\u00dfe/"])
        self.add("old", write=["/stra%c3%9fe/"])
        target = "/stra%C3%9Fe/a"
        first = {"If-None-Match": "*"}
        self.assertEqual(self.status("PUT", target, "new", "1", first), 204)
        self.assertEqual(self.status("PUT", target, "old", "1", first), 412)
        for user in ("new", "old", "root"):
            self.assertEqual(self.status("GET", target, user), 200)
        self.assertEqual(self.status("GET", target), 401)

    def test_gateway(self):
        def code(user, path, body):
            return self.status("POST", "/v3/" + path, user, body)

        key = base64.b64encode(b"/web/a").decode()
        put = '{"key":"%s","value":"MQ=="}' % key
        self.assertEqual(code("web", "kv/put", put), 200)
        self.assertEqual(code(None, "kv/put", put), 400)
        # A transaction requires the permissions of all its operations.
        txn = '{"success":[{"request_put":%s},{"request_range":{"key":"YQ=="}}]}' % put
        self.assertEqual(code("web", "kv/txn", txn), 403)
        self.assertEqual(code("root", "kv/txn", txn), 200)
        # A missing key stands for the first of all keys, which this client may not use.
        for path, body in (
            ("kv/range", '{"range_end":"AA=="}'),
            ("kv/deleterange", '{"range_end":"AA=="}'),
            ("kv/txn", '{"compare":[{"range_end":"AA==","version":"1"}]}'),
        ):
            with self.subTest(path):
                self.assertEqual(code("web", path, body), 403)
        watch = Stream(self.node, "POST", "/v3/watch", '{"create_request":{"range_end":"AA=="}}', basic("web"))
        self.addCleanup(watch.conn.close)
        self.assertEqual(watch.begin(), 200)  # as in etcd, only this watch of the stream is canceled
        watch.until(b"permission denied")
        self.assertEqual(code("web", "maintenance/snapshot", "{}"), 403)
        self.assertEqual(code("web", "cluster/member/remove", '{"ID":"7"}'), 403)

    def test_administration(self):
        """Changes of users and backups need the role root. Rights for all keys are not enough."""
        self.add("all", write=[ALL_KEYS])
        self.add("ops", is_admin=True)
        new = '{"name":"by-%s","options":{"no_password":true}}'
        for user, status in (("web", 403), ("all", 403), ("ops", 200)):
            with self.subTest(user):
                self.assertEqual(self.status("POST", "/v3/auth/user/add", user, new % user), status)
                self.assertEqual(self.status("POST", "/v3/maintenance/snapshot", user, "{}"), status)

    def test_pages_without_a_login(self):
        """SECURITY.md lists each page that needs no login, and no others."""
        with open(os.path.join(ROOT, "SECURITY.md"), encoding="utf-8") as f:
            listed = set(re.findall(r"`(/[a-z/]*)`", f.read().split("## What is shown without credentials")[1]))
        source = ""
        for path in glob.glob(os.path.join(ROOT, "src/modules", "*", "*.c")):
            with open(path, encoding="utf-8") as f:
                source += f.read()
        paths = set(re.findall(r'"(/[a-z]+(?:/[a-z]+)*)"', source)) | {"/"}
        self.assertIn("/metrics", paths)
        is_open = {path for path in paths if self.status("GET", path, headers={"Accept": "text/html"}) == 200}
        self.assertEqual(is_open, listed - {"/status", "/members"})

    def test_leases_of_others(self):
        """A client may neither renew nor end a lease, nor attach keys to it, unless it may
        write all keys of the lease."""
        self.add("jobs", write=["/jobs/"])

        def code(user, path, **fields):
            return self.status("POST", "/v3/" + path, user, json.dumps(fields))

        key = base64.b64encode(b"/jobs/a").decode()
        for lease in (7, 8):
            self.assertEqual(code("web", "lease/grant", ID=lease, TTL=100), 200)
            self.assertEqual(code("web", "kv/put", key="L3dlYi9h", lease=lease), 200)
        attached = {"key": key, "lease": 8}
        for path, fields in (
            ("kv/put", attached),
            ("kv/txn", {"success": [{"request_put": attached}]}),
            ("kv/txn", {"failure": [{"request_txn": {"success": [{"request_put": attached}]}}]}),
            ("lock/lock", {"name": key, "lease": 8}),
            ("election/campaign", {"name": key, "lease": 8}),
            ("election/proclaim", {"leader": attached}),
            ("lease/keepalive", {"ID": 8}),
            ("lease/revoke", {"ID": 8}),
            ("lease/timetolive", {"ID": 8, "keys": True}),
        ):
            with self.subTest(path=path, fields=fields):
                self.assertEqual(code("jobs", path, **fields), 403)
        self.assertEqual(code("web", "lease/keepalive", ID=8), 200)
        # An undo must not attach the key /jobs/a to the lease again.
        self.assertEqual(code("jobs", "lease/grant", ID=9, TTL=100), 200)
        self.assertEqual(code("jobs", "kv/put", key=key, lease=9), 200)
        revision = self.node.get("/jobs/a", headers=basic("web")).headers["etag"]
        self.assertEqual(self.status("PUT", "/jobs/a", "jobs", "2"), 204)
        undo = {"X-Undo-To": revision.strip('"')}
        self.assertEqual(code("web", "kv/put", key="L3dlYi9h", lease=9), 200)
        self.assertEqual(self.status("POST", "/jobs/", "jobs", None, undo), 403)
        self.assertEqual(self.node.get("/jobs/a", headers=basic("web")).body, b"2")
        self.assertEqual(self.status("POST", "/jobs/", "web", None, undo), 200)
        self.assertEqual(self.node.get("/jobs/a", headers=basic("web")).body, b"")

    def test_removal_during_an_upload(self):
        """The rights are checked again when the request is complete."""
        with self.node.conn() as upload, self.node.conn() as call:
            upload.send(request_bytes("PUT", "/web/a", b"1234", basic("web"))[:-2])
            call.send(request_bytes("POST", "/v3/kv/put", b'{"key":"L3dlYi9h"}', basic("web"))[:-2])
            wait_for(lambda: self.status("GET", "/web/a", "web") == 404, "both requests")
            self.remove("web")
            upload.send(b"34")
            call.send(b'"}')
            self.assertEqual(upload.response().status, 401)
            self.assertEqual(call.response().status, 401)
        self.assertEqual(self.status("GET", "/web/a", "root"), 404)

    def test_names(self):
        """Each change contains the name of the user who made it."""
        self.add("deploy", write=["/n/"])
        self.add("other", write=["/n/"])

        def post(path, **fields):
            return self.node.call(path, basic("deploy"), **fields)

        def undo():
            r = self.node.http("POST", "/n/", None, {**basic("deploy"), "X-Undo-To": "1"})
            self.assertEqual(r.status, 200, r)

        lease = post("lease/grant", TTL=100)["ID"]
        for change, by in (
            (lambda: self.status("PUT", "/n/a", "other", "1"), "other"),
            (lambda: self.status("PUT", "/n/a", "deploy", "2"), "deploy"),
            (lambda: self.status("DELETE", "/n/a", "deploy"), "deploy"),
            (lambda: post("kv/put", key=encoded("/n/b"), value=encoded("1")), "deploy"),
            (lambda: post("kv/deleterange", key=encoded("/n/b")), "deploy"),
            (lambda: post("kv/txn", success=[{"request_put": {"key": encoded("/n/b"), "value": ""}}]), "deploy"),
            (lambda: post("lock/lock", name=encoded("/n/lock"), lease=lease), "deploy"),
            (lambda: post("lease/revoke", ID=lease), "deploy"),
            (undo, "deploy"),
        ):
            change()
            r = self.node.get("/n/", headers={"Accept": "application/x-ndjson", "X-Since": "1", **basic("other")})
            self.assertEqual(json.loads(r.body.splitlines()[-1]).get("by"), by, r.body)

    def test_log_does_not_repeat_an_unknown_token(self):
        self.assertEqual(self.status("GET", "/a", headers={"Authorization": "Bearer secret"}), 401)
        self.node.wait_said("login failed: the token is unknown")
        self.assertEqual(self.node.said("secret"), [])

    def test_watches_of_a_removed_user_end(self):
        """Watches of other users continue."""

        def begin(user):
            streams = [
                Stream(self.node, method, target, body, {"Accept": "text/event-stream", **basic(user)})
                for method, target, body in (
                    ("GET", "/web/", None),
                    ("POST", "/v3/watch", '{"create_request":{"key":"L3dlYi9h"}}'),
                )
            ]
            for s in streams:
                self.addCleanup(s.conn.close)
                self.assertEqual(s.begin(), 200)
            return streams

        removed, others = begin("web"), begin("root")
        self.remove("web")
        for s in removed:
            with self.assertRaisesRegex(OSError, "the watch has ended"):
                s.until(b"no such line")
        self.assertEqual(self.status("PUT", "/web/a", "root", "1"), 204)
        for s, key in zip(others, (b"/web/a", b"L3dlYi9h"), strict=True):
            s.until(key)

    def test_lock_of_a_removed_user(self):
        """A client whose user is removed while it waits does not get the lock."""
        name = '{"name":"%s"}' % base64.b64encode(b"/web/lock").decode()
        keys = {"Accept": "application/x-ndjson"}
        r = self.node.http("POST", "/v3/lock/lock", name, basic("root"))
        with self.node.conn() as waiting:
            waiting.send(request_bytes("POST", "/v3/lock/lock", name.encode(), basic("web")))
            wait_for(
                lambda: self.node.get("/web/lock/", headers=dict(keys, **basic("root"))).body.count(b"\n") == 2,
                "both clients",
            )
            self.remove("web")
            self.assertEqual(waiting.response().status, 403)
        unlock = json.dumps({"key": json.loads(r.body)["key"]})
        self.assertEqual(self.status("POST", "/v3/lock/unlock", "root", unlock), 200)
        wait_for(lambda: self.node.get("/web/lock/", headers=dict(keys, **basic("root"))).body == b"", "no keys")
