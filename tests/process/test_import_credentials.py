"""`import` does not publish the cluster's secret or a login file, in whatever form they are saved."""

import base64
import json
import os
import tempfile
import unittest
from pathlib import Path

from tests.lib.python.folders import write_files
from tests.lib.python.importing import as_lines
from tests.lib.python.keys import b64
from tests.lib.python.secret import Secret, SecretCluster, openssl

# Our commands log in with a file in each of these forms.
READABLE = {
    "plain": str.encode,
    "utf-16-le": lambda text: ("\ufeff" + text).encode("utf-16-le"),
    "utf-16-be": lambda text: ("\ufeff" + text.replace("\n", "\r\n")).encode("utf-16-be"),
    "cr": lambda text: text.replace("\n", "\r").encode(),
    "marks": lambda text: "".join("\ufeff" + line for line in text.splitlines(keepends=True)).encode(),
    "indented": lambda text: "".join("\t %s \r\n" % line for line in text.splitlines()).encode(),
}
# From these, a reader of the keys easily gets the file back.
WRAPPED = {
    "no-mark": lambda text: text.encode("utf-16-le"),
    "yaml": lambda text: b"file: |\n" + READABLE["indented"](text),
    "base64": lambda text: base64.encodebytes(text.encode()),
    "manifest": lambda text: b"data:\n  file: %s\nkind: Secret\n" % base64.b64encode(text.encode()).rstrip(b"="),
    "json": lambda text: json.dumps({"file": text.replace("\n", "\r\n")}).replace("/", "\\/").encode(),
    "comment": lambda text: "".join("# " + line for line in text.splitlines(keepends=True)).encode(),
    "joined": lambda text: " ".join(text.split()).encode(),
    "large": lambda text: text.encode() + b"".join(b"sum: %064d\n" % n for n in range(200)),
    "base64-of-utf-16": lambda text: base64.b64encode(text.encode("utf-16")),
}


def named(done, reason):
    lines = [line.removeprefix("warning: ") for line in done.stderr.decode().splitlines() if reason in line]
    return [line.split(":")[0] for line in lines]


class Credentials(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.c = cls.enterClassContext(SecretCluster(1))
        cls.node = cls.c.listed[0]
        assert cls.node.run("user", "add", "ci", "--write", "/c/").returncode == 0
        cls.login, cls.secret = Path(cls.c.dir, "ci.pem").read_text(), Path(cls.c.secret.path).read_text()
        cls.url = {"RAFTEXAMPLE_URL": cls.node.client_url}
        cls.as_ci = {**cls.url, "RAFTEXAMPLE_LOGIN": os.path.join(cls.c.dir, "ci.pem")}

    def setUp(self):
        self.dir = self.enterContext(tempfile.TemporaryDirectory())
        self.addCleanup(self.node.run, "del", "/c/", "--prefix", "--yes")

    def run_command(self, *words, status=0, **options):
        done = self.node.run(*words, **options)
        self.assertEqual(done.returncode, status, done.stderr)
        return done

    def in_forms(self, forms):
        texts = {"login": self.login, "secret": self.secret}
        return {"%s/%s" % (kind, form): forms[form](texts[kind]) for kind in texts for form in forms}

    def test_readable_forms_log_in(self):
        for name, content in self.in_forms(READABLE).items():
            path = Path(self.dir, "file")
            path.touch(0o600)
            path.write_bytes(content)
            with self.subTest(name):
                self.run_command("ls", "/c/", "--" + name.split("/")[0], str(path), env=self.url)

    def test_folder(self):
        refused = self.in_forms(READABLE | WRAPPED)
        refused["app.env"] = b"SECRET=" + self.secret.encode()
        refused["other.secret"] = b"b" * 64 + b"\n"
        refused["without-ca"] = self.login.rpartition("-----BEGIN CERT")[0].encode()
        ordinary = {
            "image.sha256": b"a" * 64 + b"\n",
            "tls.key": self.login.partition("-----BEGIN CERT")[0].encode(),
            "ca.pem": Path(self.c.secret.ca).read_bytes(),
            "web.pem": self.bundle("web"),
        }
        write_files(self.dir, refused | ordinary)
        for env in self.as_ci, None:
            done = self.run_command("import", self.dir, "--to", "/c/", env=env, status=1)
            self.assertCountEqual(named(done, ": it is "), refused)
        self.assertEqual(self.run_command("ls", "/c/").stdout, b"")

    def test_logged_in_with_a_secret_from_a_pipe(self):
        write_files(self.dir, {"notes": self.secret.encode()})
        words = "import", self.dir, "--to", "/c/", "--secret", "/dev/stdin"
        done = self.run_command(*words, stdin=self.secret.encode(), env=self.url, status=1)
        self.assertEqual(named(done, ": it is "), ["notes"])

    def bundle(self, name):
        """Return a key and its certificate, followed by a CA that is not from a secret."""
        ca = os.path.join(self.c.dir, name + "-ca.pem")
        new = ["req", "-config", os.devnull, "-x509", "-newkey", "ed25519", "-nodes", "-keyout", "-"]
        Path(ca).write_bytes(openssl(*new, "-subj", "/CN=%s CA" % name, "-addext", "basicConstraints=CA:TRUE"))
        holder = openssl(*new, "-subj", "/CN=" + name, "-CA", ca, "-addext", "basicConstraints=CA:FALSE")
        return holder + openssl("x509", "-in", ca)

    def test_login_file_from_your_own_ca(self):
        own = self.bundle("own")
        trusting = self.login.encode() + own[own.rindex(b"-----BEGIN") :]
        write_files(self.dir, {"f/own.pem": own, "f/web.pem": self.bundle("web"), "login.pem": trusting})
        done = self.run_command(
            "import", self.dir + "/f", "--to", "/c/", "--login", self.dir + "/login.pem", env=self.url, status=1
        )
        self.assertEqual(named(done, ": it is "), ["own.pem"])

    def test_lines_cannot_publish_the_live_secret(self):
        secrets = {"/c/" + form: encode(self.secret) for form, encode in (READABLE | WRAPPED).items()}
        ours = as_lines({"key": key, "value_base64": b64(value)} for key, value in secrets.items())
        consul = as_lines({"key": key, "flags": 0, "value": b64(value)} for key, value in secrets.items())
        for text, env, flags in (ours, None, []), (consul, self.as_ci, []), (ours, None, ["--dry-run", "--json"]):
            done = self.run_command("import", "-", *flags, stdin=text.encode(), env=env, status=1)
            self.assertCountEqual(named(done, ": it is the secret of this cluster"), secrets)
            self.assertEqual(done.stdout, b"")
        self.assertEqual(self.run_command("ls", "/c/").stdout, b"")

    def test_other_credentials_can_be_copied_and_restored(self):
        values = {"/c/login": self.login, "/c/old.secret": Secret(self.dir + "/old").line, "/c/sum": "a" * 64}
        text = as_lines({"key": key, "value": value} for key, value in values.items())
        done = self.run_command("import", "-", stdin=text.encode())
        self.assertEqual(named(done, ": it is "), ["/c/login", "/c/old.secret"])
        self.assertEqual({key: self.run_command("get", key).stdout.decode() for key in values}, values)

    def test_dry_run_of_an_export_names_the_leaked_keys(self):
        leaked = {"/c/" + name: value for name, value in self.in_forms(READABLE).items()}
        for key, value in {**leaked, "/c/sum": b"a" * 64}.items():
            self.run_command("put", key, stdin=value)
        done = self.run_command("import", "-", "--dry-run", stdin=self.run_command("export").stdout)
        self.assertCountEqual(named(done, ": it is "), leaked)
        for part in self.secret.strip(), "PRIVATE KEY":
            self.assertNotIn(part.encode(), done.stdout + done.stderr)
