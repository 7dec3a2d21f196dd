"""Logins pass through pipelines and editors, and certificates must suit the programs of others."""

import base64
import itertools
import pathlib
import re
import socket
import ssl
import unittest

from tests.lib.python.commands import client_url, run
from tests.lib.python.replacing import ReplacingCluster
from tests.lib.python.secret import openssl
from tests.lib.python.tls import strict_context

HOSTS = "app,db1.example.,a..b,-x.example,.example," + "x" * 64


class InTransit(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.c = cls.enterClassContext(ReplacingCluster(1, {"bcrypt_cost": 4, "hosts": HOSTS}))
        cls.node, cls.dir = cls.c.listed[0], pathlib.Path(cls.c.dir)
        cls.node.run("user", "add", "app", "--admin").check_returncode()
        said = cls.node.run("user", "add", "app", "--password").stdout.decode()
        cls.password = re.search(r"^password: (.*)", said, re.M)[1]
        cls.pem = (cls.dir / "app.pem").read_text()
        cls.node.put("/a", "1")

    def get(self, *flags, status, **variables):
        env = {"RAFTEXAMPLE_" + name: value for name, value in {"CACERT": "ca.pem", **variables}.items()}
        return run("get", client_url(self.node), "/a", *flags, env=env, status=status, cwd=self.dir).output

    def shake_hands(self, context, host):
        with socket.create_connection(("127.0.0.1", self.node.port)) as plain:
            with context.wrap_socket(plain, server_hostname=host) as s:
                return s.getpeercert()

    def test_content_in_place_of_a_path_is_never_repeated(self):
        key = "".join(re.search(r"KEY-----\n(.*?)-----END", self.pem, re.S)[1].split())
        data = self.pem.encode()
        forms = (self.pem, key, base64.b64encode(data).decode(), base64.encodebytes(b"\n" + data).decode(), data.hex())
        for content, name in itertools.product(forms, ("LOGIN", "SECRET", "CACERT", "CLIENT_KEY", "CLIENT_CERT")):
            with self.subTest(name, content=content[:20]):
                pair = {"CLIENT_KEY": "app.pem", "CLIENT_CERT": "app.pem"} if "CLIENT" in name else {}
                said = self.get(status=None, **{**pair, name: content})
                self.assertIn("not its content", said)
                self.assertEqual([i for i in range(0, len(content) - 24, 12) if content[i : i + 24] in said], [])

    def test_key_in_place_of_a_value_is_never_repeated(self):
        key = self.pem[self.pem.index("-----BEGIN PRIVATE") :]
        for words in ((key,), (key.replace("\n", " "),), ("one", " " + key)):
            said = run("put", "127.0.0.1:1", "/k", *words, status=2).stderr
            self.assertNotIn(key.splitlines()[1][-20:], said)

    def test_changed_file_works_or_the_message_names_the_change(self):
        lines = self.pem.splitlines()
        for what, content, cause in (
            ("UTF-16", self.pem.replace("\n", "\r\n").encode("utf-16"), None),
            ("byte order mark", self.pem.encode("utf-8-sig"), None),
            ("indented", "".join(f"    {line}\n" for line in lines).encode(), None),
            ("no last line end", self.pem.rstrip().encode(), None),
            ("joined", " ".join(lines).encode(), "joined into one"),
            ("escaped", "\\n".join(lines).encode(), "joined into one"),
            ("quoted", "".join(f"> {line}\n" for line in lines).encode(), "changed its lines"),
            ("doubled line ends", "\n\n".join(lines).encode(), "changed its lines"),
            ("no-break spaces", self.pem.replace(" ", "\xa0").encode(), "changed its lines"),
            ("base64", base64.encodebytes(self.pem.encode()), "base64 -d"),
        ):
            (self.dir / "copy.pem").write_bytes(content)
            for flags in (("--login", "copy.pem"), ("--cert", "app.pem", "--key", "copy.pem")):
                with self.subTest(what, flags=flags):
                    said = self.get(*flags, status=None)
                    self.assertIn(cause, said) if cause else self.assertEqual(said.strip(), "1")

    def test_password_with_a_line_end_is_explained(self):
        for variables in ({"USER": f"app:{self.password}\n"}, {"USER": "app\r", "PASSWORD": self.password}):
            self.assertIn("with a line end", self.get(status=1, **variables))
        self.assertNotIn("line end", self.get(status=1, USER="app:wrong"))

    def test_certificate_has_only_valid_names(self):
        names = self.shake_hands(strict_context(self.dir / "ca.pem"), "db1.example")["subjectAltName"]
        self.assertEqual({name for kind, name in names if kind == "DNS"}, {"app", "db1.example", "localhost"})

    def test_ca_for_browsers_vouches_for_no_name_below_a_host(self):
        self.shake_hands(strict_context(self.dir / "browser-ca.pem"), "app")
        secret = self.c.secret
        for host, is_trusted in (("app", True), ("bank.app", False), ("x.db1.example", False)):
            with self.subTest(host):
                signed = ("-CA", secret.ca, "-CAkey", secret.ca_key, "-key", secret.ca_key, "-subj", "/CN=node")
                pem = openssl("req", "-config", "/dev/null", "-x509", *signed, "-addext", "subjectAltName=DNS:" + host)
                done = run("verify", "-CAfile", self.dir / "browser-ca.pem", program="openssl", stdin=pem.decode())
                self.assertEqual(done.returncode == 0, is_trusted, done)

    def test_tls_1_2_has_no_suites_with_cbc(self):
        context = strict_context(self.dir / "ca.pem")
        context.maximum_version = ssl.TLSVersion.TLSv1_2
        self.shake_hands(context, "app")
        context.set_ciphers("ALL:!AESGCM:!CHACHA20:!AESCCM:!ARIAGCM")
        with self.assertRaises(ssl.SSLError):
            self.shake_hands(context, "app")

    def test_login_of_two_secrets_is_one_chain(self):
        """Java demands that. The CA that the old secret has signed must not make the new one trusted."""
        new = self.c.new_secret()
        with ReplacingCluster(1) as c:
            old, node = c.secret, c.listed[0]
            c.install(old, new)
            env = {"RAFTEXAMPLE_URL": client_url(node), "RAFTEXAMPLE_SECRET": c.write("both", [new, old])}
            run("user", "add", "shop", "--admin", env=env, cwd=c.dir, status=0)
            login = pathlib.Path(c.dir, "shop.pem")
            certificates = re.findall(r"-----BEGIN CERT.*?END CERTIFICATE-----\n", login.read_text(), re.S)

            def names(kind):
                return [openssl("x509", "-noout", kind, stdin=pem.encode()).partition(b"=")[2] for pem in certificates]

            self.assertEqual(names("-issuer")[:2], names("-subject")[1:])
            for secrets, status in (((old, new), 0), ((new, old), 0), ((new,), 0), ((old,), 1)):
                if secrets != (old, new):
                    c.install(*secrets)
                run("ls", "--login", login, status=status)
