"""A node in place of etcd that accepts only programs with a certificate and a login.
The name in the certificate does not belong to a user."""

import json
import os

from tests.lib.python import etcd
from tests.lib.python.commands import command
from tests.lib.python.raw_http import http
from tests.lib.python.settings import BINARY, ROOT
from tests.lib.python.tls import make_certificates, tls_context

USER, PASSWORD = "program", "secret"


class Member(etcd.Member):
    def __init__(self, directory):
        certs = os.path.join(directory, "certs")
        make_certificates(certs)
        command(certs, "--client", "nobody", program=os.path.join(ROOT, "scripts", "certificates"))
        super().__init__([BINARY, "etcd"], directory, certs)
        self.ca, self.cert, self.key = (
            os.path.join(certs, path) for path in ("ca.pem", "nobody/client.pem", "nobody/client.key")
        )

    def __enter__(self):
        super().__enter__()
        for name, password, role in (("root", "root", "root"), (USER, PASSWORD, "all")):
            if role != "root":
                self.call("role/add", name=role)
                self.call("role/grant", name=role, perm={"permType": "READWRITE", "key": "AA==", "range_end": "AA=="})
            self.call("user/add", name=name, password=password)
            self.call("user/grant", user=name, role=role)
        self.call("enable")
        return self

    def call(self, method, **request):
        context = tls_context(self.certs, has_cert=False)
        context.load_cert_chain(self.cert, self.key)
        r = http(self.port, "POST", "/v3/auth/" + method, json.dumps(request), tls=context)
        assert r.status == 200, (method, r)
