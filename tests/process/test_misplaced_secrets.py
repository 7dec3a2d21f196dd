"""An error about a setting goes to a log, so it must not repeat a secret in that setting.
The tests take the flags from the help, so they also cover one that is added later."""

import base64
import os
import re
import tempfile
import unittest

from tests.lib.python.commands import run
from tests.lib.python.ports import free_port
from tests.lib.python.tls import make_certificates

SECRET = "open-sesame"
PEM = "-----BEGIN PRIVATE KEY-----\n%s\n-----END PRIVATE KEY-----\n" % SECRET
ENCODED = base64.b64encode(PEM.encode()).decode()
PASTED = (PEM, PEM.replace("\n", " ").strip(), '"%s"' % PEM.replace("\n", "\\n"), ENCODED)
URL = "http://root:%s@127.0.0.1:1" % SECRET


class MisplacedSecrets(unittest.TestCase):
    def setUp(self):
        self.dir = tempfile.TemporaryDirectory(prefix="raftexample-secrets-")
        self.addCleanup(self.dir.cleanup)

    def refused(self, why, *args, **env):
        with self.subTest(args=args, env=env):
            p = run(*args, env=env, cwd=self.dir.name)
            self.assertIn(p.returncode, (1, 2))
            self.assertIn(why, p.stderr)
            self.assertNotIn(SECRET, p.stdout + p.stderr)
            self.assertNotIn(ENCODED[40:50], p.stdout + p.stderr)

    def refused_by_all(self, kind, value, why):
        """Give the value to each flag that takes this kind, and to its variable."""
        flags = re.findall(r"^  --([a-z-]+) \S*%s" % kind, run("help", "flags").stdout, re.M)
        self.assertTrue(flags)
        for flag in flags:
            self.refused(why, "--%s=%s" % (flag, value))
            self.refused(why, **{"RAFTEXAMPLE_" + flag.upper().replace("-", "_"): value})

    def test_key_in_place_of_its_file(self):
        why = "the name of the file, not its content"
        make_certificates(os.path.join(self.dir.name, "certs"))
        for key in PASTED:
            self.refused_by_all("FILE", key, why)
            self.refused(why, "ls", "https://127.0.0.1:1", "--cert=certs/node.pem", "--key", key)
            self.refused(why, "--auth-token", "jwt,sign-method=ES256,priv-key=" + key)
            url = "https://127.0.0.1:%d" % free_port()
            self.refused(
                why,
                "etcd",
                "--cert-file=certs/node.pem",
                "--listen-client-urls",
                url,
                "--advertise-client-urls",
                url,
                ETCD_KEY_FILE=key,
            )

    def test_token_with_stray_text(self):
        for form in ("%s\n", "%s\r", "%s # db1"):
            self.refused("token", "ls", "127.0.0.1:1", "--token=" + form % SECRET)
            self.refused("token", "ls", "127.0.0.1:1", RAFTEXAMPLE_TOKEN=form % SECRET)
        self.refused("--token: no such flag", "--token=" + SECRET)

    def test_password_in_a_url(self):
        self.refused_by_all("URL", URL, "URL")
        for login in ("root:", "me@example:p@", "root:two words ", 'root:a"'):
            for scheme in ("http://", ""):
                self.refused("***@127.0.0.1:1", "ls", RAFTEXAMPLE_URL=URL.replace("http://root:", scheme + login))
        self.refused("http://***@", "etcd", "--listen-client-urls", URL)
        self.refused("http://***@", "etcd", URL)

    def test_password_that_is_split_or_cut(self):
        for rest in (",more", "x" * 300, "x" * 900):
            url = URL.replace("@", rest + "@")
            self.refused_by_all("URL", url, "help flags")
            self.refused("***", "ls", url)
            self.refused("***", "etcd", "--listen-client-urls", url)
            self.refused("***", "etcd", "--name=a", "--initial-cluster", "a=" + url)

    def test_address_after_a_url_stays(self):
        typed = "http://127.0.0.1:1 --by me@example"
        self.refused(typed, "ls", RAFTEXAMPLE_URL=typed)

    def test_flag_of_another_program(self):
        self.refused("--password: no such flag", "--password=" + SECRET)
        self.refused("--user: no such flag", "ls", "127.0.0.1:1", "--user=root:" + SECRET)
        self.refused("--password: etcd has no such flag", "etcd", "--password=" + SECRET)
