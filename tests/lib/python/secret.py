"""Run clusters that have a secret.

We derive the CA and sign certificates here with the openssl command, not with the product. So these
tests also check that the derivation stays as docs/dev/formats.md describes it.
"""

import hmac
import os
import secrets
import subprocess

from tests.lib.python.commands import run
from tests.lib.python.raw_http import Closed, http
from tests.lib.python.seated import Seat, SeatedCluster
from tests.lib.python.settings import NO_SYSTEM_CAS
from tests.lib.python.tls import strict_context

# An ECPrivateKey on the curve P-256 (RFC 5915) has these bytes around its 32 own ones.
BEFORE_KEY, AFTER_KEY = bytes.fromhex("30310201010420"), bytes.fromhex("a00a06082a8648ce3d030107")


def openssl(*words, stdin=None):
    return subprocess.run(
        ["openssl", *words], input=stdin, check=True, capture_output=True, env={**os.environ, **NO_SYSTEM_CAS}
    ).stdout


class Secret:
    """The secret in the file `path`, which we create unless it exists. Its CA and its certificates
    are stored beside it."""

    def __init__(self, path):
        if not os.path.exists(path):
            with open(os.open(path, os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
                f.write(secrets.token_hex(32) + "\n")
        with open(path) as f:
            self.path, self.line = path, f.readline()
        self.ca, self.ca_key = path + ".ca.pem", path + ".ca.key"
        mac = hmac.digest(self.line.strip().encode(), b"raftexample ca 1", "sha256")
        openssl(
            "pkey",
            "-inform",
            "DER",
            "-out",
            self.ca_key,
            stdin=BEFORE_KEY + bytes([mac[0] & 0x7F]) + mac[1:] + AFTER_KEY,
        )
        point = openssl("pkey", "-in", self.ca_key, "-pubout", "-outform", "DER")[-64:]
        openssl(
            "req",
            "-config",
            os.devnull,
            "-x509",
            "-key",
            self.ca_key,
            "-days",
            "3650",
            "-out",
            self.ca,
            "-subj",
            "/CN=raftexample " + point[:4].hex(),
            "-addext",
            "basicConstraints=critical,CA:TRUE",
            "-addext",
            "keyUsage=critical,keyCertSign",
            "-addext",
            "subjectKeyIdentifier=hash",
        )

    def issue(self, kind, name=None):
        """Return the path of a file with a new key and its certificate. `kind` is "node", "user" or
        "root"."""
        name = name or kind
        path = "%s.%s.%s.pem" % (self.path, kind, name)
        pem = openssl(
            "req",
            "-config",
            os.devnull,
            "-x509",
            "-CA",
            self.ca,
            "-CAkey",
            self.ca_key,
            "-newkey",
            "ec",
            "-pkeyopt",
            "ec_paramgen_curve:P-256",
            "-nodes",
            "-keyout",
            "-",
            "-days",
            "3650",
            "-subj",
            "/OU=raftexample %s/CN=%s" % (kind, name),
            "-addext",
            "extendedKeyUsage=clientAuth" + (",serverAuth" if kind == "node" else ""),
        )
        with open(path, "wb") as f:
            f.write(pem)
        return path

    def context(self, login=None):
        """Return a TLS context that trusts our CA, and presents the certificate in the file `login`."""
        context = strict_context(self.ca)
        if login is not None:
            context.load_cert_chain(login)
        return context


class SecretSeat(Seat):
    """Requests to the client port are root's. Those to the peer port are a node's."""

    @property
    def client_url(self):
        return "https://127.0.0.1:%d" % self.port

    def page(self, path):
        try:
            return http(self.peer_port, "GET", path, timeout=10, tls=self.cluster.node_tls)
        except OSError, Closed:
            return None

    def run(self, *words, env=None, stdin=b""):
        """Run a command in the cluster's directory, and return the finished process. Without `env`, it
        calls this node with the secret."""
        if env is None:
            env = {"RAFTEXAMPLE_URL": self.client_url, "RAFTEXAMPLE_SECRET": self.cluster.secret.path}
        return run(*words, env=env, text=False, stdin=stdin, cwd=self.cluster.dir)


class SecretCluster(SeatedCluster):
    """A cluster with --members and --secret, as the manual sets it up."""

    def __init__(self, n=3, flags=None, start=True):
        super().__init__(n, flags, start=False)
        try:
            self.secret = Secret(os.path.join(self.dir, "secret"))
            self.flags["secret"] = self.secret.path
            self.tls = self.secret.context(self.secret.issue("root"))
            self.node_tls = self.secret.context(self.secret.issue("node"))
            if start:
                self.start()
        except BaseException as e:
            self.__exit__(type(e), e, None)
            raise

    def add_seat(self):
        self.nodes.append(SecretSeat(self, len(self.nodes) + 1))
        return self.nodes[-1]
