"""Make certificates for several machines with scripts/certificates."""

import os
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.python.settings import ROOT

SCRIPT = os.path.join(ROOT, "scripts", "certificates")


class Certificates(unittest.TestCase):
    def setUp(self):
        self.dir = tempfile.TemporaryDirectory(prefix="raftexample-certificates-")
        self.addCleanup(self.dir.cleanup)

    def run_in_dir(self, *command, status=0):
        p = subprocess.run(command, cwd=self.dir.name, capture_output=True, text=True)
        self.assertEqual(p.returncode, status, p.stderr)
        return p.stdout + p.stderr

    def read(self, path):
        with open(os.path.join(self.dir.name, path), encoding="utf-8") as f:
            return f.read()

    def names(self, path):
        return self.run_in_dir("openssl", "x509", "-in", path, "-noout", "-ext", "subjectAltName")

    def test_several_machines(self):
        said = self.run_in_dir(SCRIPT, "certs", "10.0.0.1", "db1.example")
        self.assertRegex(
            said,
            r"^certs/10\.0\.0\.1 has node\.pem, node\.key and ca\.pem for "
            r"10\.0\.0\.1 db1\.example, until .* 20\d\d",
        )
        first = self.read("certs/10.0.0.1/node.key")
        self.run_in_dir(SCRIPT, "certs", "db2.example")
        self.assertEqual(self.read("certs/10.0.0.1/node.key"), first)
        self.assertIn("IP Address:10.0.0.1, DNS:db1.example", self.names("certs/10.0.0.1/node.pem"))
        self.assertIn("DNS:db2.example", self.names("certs/db2.example/node.pem"))
        for machine in ("10.0.0.1", "db2.example"):
            self.run_in_dir(
                "openssl",
                "verify",
                "-x509_strict",
                "-CAfile",
                "certs/%s/ca.pem" % machine,
                "certs/%s/node.pem" % machine,
            )
        # The files at the top of the directory are those that were made last.
        for name in ("node.pem", "node.key"):
            self.assertEqual(self.read("certs/" + name), self.read("certs/db2.example/" + name))

    def test_renewal(self):
        self.run_in_dir(SCRIPT, "certs")
        ca, old = self.read("certs/ca.pem"), self.read("certs/node.pem")
        self.run_in_dir(SCRIPT, "certs")
        self.assertEqual(self.read("certs/ca.pem"), ca)
        self.assertNotEqual(self.read("certs/node.pem"), old)

    def test_ca_of_an_earlier_release(self):
        """The CA of earlier releases has no keyUsage. Its certificates stay valid, and
        the old ca.pem still works."""
        os.mkdir(self.dir.name + "/certs")
        for command in (
            ["genpkey", "-algorithm", "EC", "-pkeyopt", "ec_paramgen_curve:P-256", "-out", "certs/ca.key"],
            [
                "req",
                "-x509",
                "-new",
                "-key",
                "certs/ca.key",
                "-days",
                "3650",
                "-out",
                "old-ca.pem",
                "-subj",
                "/CN=raftexample 1766337000",
            ],
            [
                "req",
                "-new",
                "-newkey",
                "rsa:2048",
                "-nodes",
                "-keyout",
                "old.key",
                "-subj",
                "/CN=raftexample node",
                "-out",
                "request",
            ],
            [
                "x509",
                "-req",
                "-in",
                "request",
                "-CA",
                "old-ca.pem",
                "-CAkey",
                "certs/ca.key",
                "-set_serial",
                "7",
                "-out",
                "old.pem",
            ],
        ):
            self.run_in_dir("openssl", *command)
        shutil.copy(self.dir.name + "/old-ca.pem", self.dir.name + "/certs/ca.pem")
        self.run_in_dir(SCRIPT, "certs")
        self.run_in_dir("openssl", "verify", "-x509_strict", "-CAfile", "certs/ca.pem", "certs/node.pem")
        for ca in ("certs/ca.pem", "old-ca.pem"):
            self.run_in_dir("openssl", "verify", "-CAfile", ca, "certs/node.pem", "old.pem")

    def test_ca_of_others(self):
        """A CA that another program made is not changed."""
        os.mkdir(self.dir.name + "/certs")
        self.run_in_dir(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "rsa:2048",
            "-nodes",
            "-keyout",
            "certs/ca.key",
            "-out",
            "certs/ca.pem",
            "-subj",
            "/CN=Example Ltd",
        )
        before = self.read("certs/ca.pem")
        self.run_in_dir(SCRIPT, "certs")
        self.assertEqual(self.read("certs/ca.pem"), before)

    def make_ca(self, days):
        os.makedirs(self.dir.name + "/certs", exist_ok=True)
        self.run_in_dir(
            "openssl",
            "req",
            "-x509",
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-keyout",
            "certs/ca.key",
            "-out",
            "certs/ca.pem",
            "-subj",
            "/CN=short",
            "-days",
            str(days),
        )

    def test_nothing_outlives_its_ca(self):
        self.make_ca(days=10)
        for words, cert in ((["db1"], "certs/db1/node.pem"), (["--client", "a"], "certs/a/client.pem")):
            self.assertRegex(self.run_in_dir(SCRIPT, "certs", *words), "only 9 days.* --new-ca")
            for days, status in ((8, 0), (9, 1)):
                self.run_in_dir("openssl", "x509", "-in", cert, "-checkend", str(days * 86400 + 1), status=status)
        self.make_ca(days=1)
        self.assertIn("--new-ca", self.run_in_dir(SCRIPT, "certs", "db1", status=1))
        os.unlink(self.dir.name + "/certs/ca.key")  # a new CA does not need the old key
        self.run_in_dir(SCRIPT, "certs", "--new-ca")
        self.assertNotIn("expires", self.run_in_dir(SCRIPT, "certs", "db1"))

    def test_replacing_the_ca(self):
        def verify(cert, status=0):
            return self.run_in_dir(
                "openssl",
                "verify",
                "-x509_strict",
                "-crl_check",
                "-CRLfile",
                "certs/crl.pem",
                "-CAfile",
                "certs/a b/ca.pem",
                cert,
                status=status,
            )

        for words in (["fd00::1", "*.example", "10.0.0.1"], ["--client", "a b"], ["--client", "gone"]):
            self.run_in_dir(SCRIPT, "certs", *words)
        shutil.copy(self.dir.name + "/certs/node.pem", self.dir.name + "/old.pem")
        self.assertIn("has no old CA", self.run_in_dir(SCRIPT, "certs", "--drop-old-ca", status=1))
        self.run_in_dir(SCRIPT, "certs", "--new-ca")
        self.assertIn("already has a new CA", self.run_in_dir(SCRIPT, "certs", "--new-ca", status=1))
        self.run_in_dir(SCRIPT, "certs", "--revoke", "gone")
        self.assertIn("revoked", verify("certs/gone/client.pem", status=2))

        renewals = self.run_in_dir(SCRIPT, "certs", "--drop-old-ca", status=1).splitlines()[1:]
        self.assertEqual(len(renewals), 2)
        for command in renewals:
            self.run_in_dir("bash", "-c", command)
        self.assertEqual(self.names("certs/node.pem"), self.names("old.pem"))
        verify("old.pem")
        verify("certs/node.pem")

        self.run_in_dir(SCRIPT, "certs", "--drop-old-ca")
        verify("old.pem", status=2)
        verify("certs/node.pem")
        verify("certs/a b/client.pem")

    def test_file_for_browsers(self):
        """It has the newest certificate, a password, and algorithms that older systems can read."""
        for _ in range(2):
            self.run_in_dir(SCRIPT, "certs", "--client", "a b")
        own = "certs/a b/client."
        unpack = ("openssl", "pkcs12", "-in", own + "p12", "-info", "-nodes", "-passin")
        shown = self.run_in_dir(*unpack, "file:" + own + "password")
        for ending in ("pem", "key"):
            self.assertIn(self.run_in_dir("cat", own + ending), shown)
        self.assertIn("MAC: sha1", shown)
        self.assertEqual(shown.count("pbeWithSHA1And3-KeyTripleDES-CBC"), 2)
        self.run_in_dir(*unpack, "pass:", status=1)

    def test_client(self):
        self.run_in_dir(SCRIPT, "certs")
        member = self.read("certs/node.pem")
        for name in ("alice", "J\u00f6rg B+b", "a,b=c\\d"):
            with self.subTest(name):
                said = self.run_in_dir(SCRIPT, "certs", "--client", name)
                self.assertIn("certs/%s has client.pem, client.key and ca.pem" % name, said)
                cert = "certs/%s/client.pem" % name
                shown = self.run_in_dir(
                    "openssl",
                    "x509",
                    "-in",
                    cert,
                    "-noout",
                    "-subject",
                    "-nameopt",
                    "utf8,sep_multiline",
                    "-ext",
                    "extendedKeyUsage",
                )
                self.assertIn("CN=%s\n" % name, shown)
                self.assertIn("Client Authentication", shown)
                self.assertNotIn("Server", shown)
                self.run_in_dir(
                    "openssl", "verify", "-x509_strict", "-purpose", "sslclient", "-CAfile", "certs/ca.pem", cert
                )
        self.assertEqual(self.read("certs/node.pem"), member)
        for purpose in ("sslclient", "sslserver"):
            self.run_in_dir("openssl", "verify", "-purpose", purpose, "-CAfile", "certs/ca.pem", "certs/node.pem")
        for name, why in (
            ("a/b", "not a valid client name"),
            (".", "not a valid client name"),
            ("", "usage:"),
            ("a\nb", "not a valid client name"),
        ):
            with self.subTest(name):
                self.assertIn(why, self.run_in_dir(SCRIPT, "certs", "--client", name, status=2))
        self.assertIn("string too long", self.run_in_dir(SCRIPT, "certs", "--client", "x" * 65, status=1))
        self.assertIn("not for both", self.run_in_dir(SCRIPT, "certs", "10.0.0.1", "--client", "a", status=2))

    def test_revocation(self):
        """All certificates of a name are revoked, those that were renewed, too. Later
        ones are valid."""

        def verify(cert, status):
            said = self.run_in_dir(
                "openssl",
                "verify",
                "-crl_check",
                "-CRLfile",
                "certs/crl.pem",
                "-CAfile",
                "certs/ca.pem",
                cert,
                status=status,
            )
            self.assertEqual("revoked" in said, status != 0, said)

        self.assertIn(
            "there is no certificate for bob",
            self.run_in_dir(SCRIPT, "certs", "--client", "a b")
            and self.run_in_dir(SCRIPT, "certs", "--revoke", "bob", status=1),
        )
        shutil.copy(self.dir.name + "/certs/a b/client.pem", self.dir.name + "/old.pem")
        self.run_in_dir(SCRIPT, "certs", "--client", "a b")
        self.run_in_dir(SCRIPT, "certs", "10.0.0.1", "db1.example")
        self.run_in_dir(SCRIPT, "certs", "10.0.0.2")
        self.assertIn(
            "certs/crl.pem lists the certificates of a b", self.run_in_dir(SCRIPT, "certs", "--revoke", "a b")
        )
        for cert, status in (("old.pem", 2), ("certs/a b/client.pem", 2), ("certs/10.0.0.1/node.pem", 0)):
            verify(cert, status)
        os.unlink(self.dir.name + "/certs/issued")  # as an earlier release leaves it
        self.run_in_dir(SCRIPT, "certs", "--revoke", "10.0.0.1")
        self.run_in_dir(SCRIPT, "certs", "--client", "a b")
        for cert, status in (
            ("old.pem", 2),
            ("certs/a b/client.pem", 0),
            ("certs/10.0.0.1/node.pem", 2),
            ("certs/10.0.0.2/node.pem", 0),
        ):
            verify(cert, status)

    def test_with_a_shell_that_is_not_bash(self):
        self.run_in_dir("sh", SCRIPT, "certs", "db1.example")
        self.assertIn("db1.example", self.names("certs/node.pem"))

    def test_help(self):
        self.assertIn("certificates DIR [HOST...]", self.run_in_dir(SCRIPT, "--help"))
        self.assertIn("usage:", self.run_in_dir(SCRIPT, status=2))
        self.assertIn("usage:", self.run_in_dir(SCRIPT, "--days", status=2))
        self.assertEqual(os.listdir(self.dir.name), [])

    def test_mistakes_leave_nothing(self):
        for host in ("", "a b", "a,DNS:b", "../a", "-a"):
            with self.subTest(host):
                said = self.run_in_dir(SCRIPT, "certs", host, status=2)
                self.assertIn("'%s' is not a valid host name" % host, said)
        self.assertEqual(os.listdir(self.dir.name), [])
        self.assertIn("bad ip address", self.run_in_dir(SCRIPT, "certs", "10.0.0", status=1))
        self.assertEqual(sorted(os.listdir(self.dir.name + "/certs")), ["ca.key", "ca.pem"])
        os.unlink(self.dir.name + "/certs/ca.key")
        said = self.run_in_dir(SCRIPT, "certs", "10.0.0.1", status=1)
        self.assertIn("certs/ca.key is missing", said)
