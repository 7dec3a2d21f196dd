"""Make certificates with scripts/certificates, and the TLS contexts of clients that use them."""

import os
import ssl
import subprocess

from tests.lib.python.settings import NO_SYSTEM_CAS, ROOT


def make_certificates(directory, *hosts):
    subprocess.run(
        [os.path.join(ROOT, "scripts", "certificates"), directory, *hosts],
        check=True,
        stdout=subprocess.DEVNULL,
        env={**os.environ, **NO_SYSTEM_CAS},
    )


def strict_context(ca):
    """Return a TLS context that trusts `ca`. Python checks certificates with VERIFY_X509_STRICT."""
    return ssl.create_default_context(cafile=ca)


def tls_context(directory, has_cert=True):
    """Return a TLS context that trusts the CA of scripts/certificates. With `has_cert`
    it also contains the certificate of a node."""
    context = strict_context(os.path.join(directory, "ca.pem"))
    if has_cert:
        context.load_cert_chain(os.path.join(directory, "node.pem"), os.path.join(directory, "node.key"))
    return context
