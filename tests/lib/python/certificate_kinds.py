"""Kinds of certificates that people have, and whether etcd accepts a client or a peer that shows one.

tests/process/test_etcd_certificates.py holds `raftexample etcd` to this table, and
tests/foreign/interop/test_certificate_kinds.py holds the real etcd to it.
"""

import collections
import os
import pathlib
import ssl
import subprocess

from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import Closed, http

CA = "basicConstraints=critical,CA:TRUE\n"
BOTH = "extendedKeyUsage=serverAuth,clientAuth\n"
ANY = "extendedKeyUsage=anyExtendedKeyUsage\n"
VERSION_1 = None  # in place of extensions

# `chain` has the extensions of each certificate, beginning with the root. The node trusts the one at
# the index `trusted`, and the client sends all below it.
Kind = collections.namedtuple("Kind", "chain is_accepted trusted", defaults=[0])

USAGES = (
    "digitalSignature",
    "keyEncipherment",
    "keyAgreement",
    "nonRepudiation",
    "dataEncipherment",
    "keyCertSign",
    "digitalSignature,keyEncipherment",
)

KINDS = {
    **{"key usage " + usage: Kind([CA, BOTH + "keyUsage=critical," + usage], True) for usage in USAGES},
    "no usages": Kind([CA, ""], True),
    "any purpose": Kind([CA, ANY], True),
    "any purpose and another": Kind([CA, "extendedKeyUsage=codeSigning,anyExtendedKeyUsage"], True),
    "critical purposes": Kind([CA, "extendedKeyUsage=critical,serverAuth,clientAuth,emailProtection"], True),
    "only clientAuth": Kind([CA, "extendedKeyUsage=clientAuth"], True),
    "only serverAuth": Kind([CA, "extendedKeyUsage=serverAuth"], False),
    "only serverAuth, for encryption": Kind([CA, "extendedKeyUsage=serverAuth\nkeyUsage=keyEncipherment"], False),
    "only codeSigning": Kind([CA, "extendedKeyUsage=codeSigning"], False),
    "only server gated crypto": Kind([CA, "extendedKeyUsage=msSGC,nsSGC"], False),
    "only a private purpose": Kind([CA, "extendedKeyUsage=1.3.6.1.4.1.32473.1"], False),
    "Netscape's type for servers": Kind([CA, BOTH + "nsCertType=server"], True),
    "Netscape's type for clients": Kind([CA, BOTH + "nsCertType=client"], True),
    "Netscape's type, critical": Kind([CA, BOTH + "nsCertType=critical,client,server"], False),
    "unknown critical extension": Kind([CA, BOTH + "1.3.6.1.4.1.32473.2=critical,ASN1:NULL"], False),
    "leaf that is a CA": Kind([CA, CA + "keyUsage=keyCertSign,cRLSign"], True),
    "self-signed and trusted": Kind([BOTH + "keyUsage=keyEncipherment"], True),
    "trusted without its CA": Kind([CA, BOTH], True, trusted=1),
    "trusted, but for another purpose": Kind([CA, "extendedKeyUsage=codeSigning"], False, trusted=1),
    "root of version 1": Kind([VERSION_1, BOTH], True),
    "root for any purpose": Kind([CA + ANY, BOTH], True),
    "root for another purpose": Kind([CA + "extendedKeyUsage=emailProtection", BOTH], False),
    "root that is no CA": Kind(["basicConstraints=CA:FALSE", BOTH], False),
    "root without basicConstraints": Kind(["keyUsage=keyCertSign", BOTH], False),
    "root that may not sign": Kind([CA + "keyUsage=digitalSignature", BOTH], False),
    "root for other addresses": Kind([CA + "nameConstraints=critical,permitted;IP:10.0.0.0/255.0.0.0", BOTH], False),
    "two intermediates": Kind([CA, CA, CA, BOTH], True),
    "intermediate without its root": Kind([CA, CA, BOTH], True, trusted=1),
    "intermediate for any purpose": Kind([CA, CA + ANY, BOTH], True),
    "intermediate for servers": Kind([CA, CA + "extendedKeyUsage=serverAuth", ANY], False),
    "intermediate for servers, without its root": Kind(
        [CA, CA + "extendedKeyUsage=serverAuth", BOTH], False, trusted=1
    ),
    "intermediate of Netscape's type for mail": Kind([CA, CA + "nsCertType=emailCA", BOTH], True),
    "intermediate that is no CA": Kind([CA, "basicConstraints=CA:FALSE", BOTH], False),
    "intermediate without basicConstraints": Kind([CA, "keyUsage=keyCertSign", BOTH], False),
    "intermediate of version 1": Kind([CA, VERSION_1, BOTH], False),
    "intermediate that may not sign": Kind([CA, CA + "keyUsage=digitalSignature", BOTH], False),
    "path that is too long": Kind(["basicConstraints=CA:TRUE,pathlen:0", CA, BOTH], False),
}


def openssl(*args, text=None):
    return subprocess.run(["openssl", *args], input=text, check=True, capture_output=True, text=True).stdout


def issue(path, extensions, issuer):
    """Write a certificate and its key to the file `path`, and return the certificate."""
    request = openssl(
        "req",
        "-new",
        "-newkey",
        "ec",
        "-pkeyopt",
        "ec_paramgen_curve:P-256",
        "-nodes",
        "-keyout",
        path,
        "-subj",
        "/CN=" + os.path.basename(path),
    )
    flags = ["-CA", issuer, "-CAkey", issuer, "-set_serial", "2"] if issuer else ["-signkey", path]
    if extensions is not VERSION_1:
        pathlib.Path(path + ".ext").write_text(extensions + "\n")
        flags += ["-extfile", path + ".ext"]
    certificate = openssl("x509", "-req", *flags, text=request)
    pathlib.Path(path).write_text(certificate + pathlib.Path(path).read_text())
    return certificate


def make(directory, name, kind):
    """Add what a node must trust to ca.pem. Returns the file with the key and the chain to show."""
    path, chain = None, []
    for depth, extensions in enumerate(kind.chain, 1):
        if depth == len(kind.chain):
            extensions += "\nsubjectAltName=IP:127.0.0.1"
        issuer, path = path, "%s/%s-%d" % (directory, name, depth)
        chain.append(issue(path, extensions, issuer))
    with open(directory + "/ca.pem", "a") as cas, open(path, "a") as shown:
        cas.write(chain[kind.trusted])
        shown.writelines(reversed(chain[kind.trusted + 1 : -1]))
    return path


class Member(Process):
    """A member with etcd's flags, which has the certificate in the file `own` on both ports."""

    def __init__(self, directory, name, own):
        super().__init__("%s/%s.log" % (directory, name))
        self.directory, self.name, self.own = directory, name, own
        self.port, self.peer_port = free_port(), free_port()
        self.peer_url = "https://127.0.0.1:%d" % self.peer_port

    def start(self, command, members):
        url = "https://127.0.0.1:%d" % self.port
        tls = [
            "--" + port + flag
            for port in ("", "peer-")
            for flag in ("client-cert-auth", "cert-file=" + self.own, "key-file=" + self.own, "trusted-ca-file=ca.pem")
        ]
        self.spawn(
            [
                *command,
                "--name=" + self.name,
                "--listen-client-urls=" + url,
                "--advertise-client-urls=" + url,
                "--listen-peer-urls=" + self.peer_url,
                "--initial-advertise-peer-urls=" + self.peer_url,
                "--initial-cluster=" + ",".join(m.name + "=" + m.peer_url for m in members),
                *tls,
            ],
            self.directory,
        )

    def wait_ready(self):
        self.wait_said("ready to serve client requests")


def is_served(port, shown):
    context = ssl.SSLContext(ssl.PROTOCOL_TLS_CLIENT)
    context.check_hostname, context.verify_mode = False, ssl.CERT_NONE
    context.load_cert_chain(shown)
    try:
        return http(port, "GET", "/version", tls=context).status == 200
    except ssl.SSLError, ConnectionError, Closed:
        return False


def try_all(command, directory):
    """Start a member with `command`. Returns the names of the kinds that its client port serves, and
    of those that its peer port serves."""
    files = {name: make(directory, "kind%d" % i, kind) for i, (name, kind) in enumerate(KINDS.items())}
    member = Member(directory, "n1", files["no usages"])
    member.start(command, [member])
    try:
        member.wait_ready()
        return [
            {name for name, shown in files.items() if is_served(port, shown)}
            for port in (member.port, member.peer_port)
        ]
    finally:
        member.kill()


ACCEPTED = {name for name, kind in KINDS.items() if kind.is_accepted}
