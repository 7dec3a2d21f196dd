"""An API server of Kubernetes. The program kube-apiserver must be in PATH."""

import os
import re
import subprocess

from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import http
from tests.lib.python.tls import strict_context

TOKEN = "secret"


class ApiServer(Process):
    """An API server that stores its objects in `cluster`, for a with statement. `flags`
    override the usual ones."""

    def __init__(self, cluster, *flags):
        self.flags = flags
        self.port = free_port()
        self.dir = os.path.join(cluster.dir, "api-server")
        self.ca = os.path.join(self.dir, "apiserver.crt")  # created by the server
        self.servers = ",".join(
            "%s://127.0.0.1:%d" % ("https" if cluster.tls else "http", n.port) for n in cluster.nodes
        )
        super().__init__(self.dir + ".log")

    def __enter__(self):
        os.mkdir(self.dir)
        key, tokens = (os.path.join(self.dir, name) for name in ("accounts.key", "tokens"))
        subprocess.run(["openssl", "genrsa", "-out", key, "2048"], check=True, capture_output=True)
        with open(tokens, "w", encoding="utf-8") as f:
            f.write(TOKEN + ",admin,1,system:masters\n")
        self.spawn(
            [
                "kube-apiserver",
                "--etcd-servers=" + self.servers,
                "--bind-address=127.0.0.1",
                "--advertise-address=127.0.0.1",
                "--secure-port=%d" % self.port,
                "--cert-dir=" + self.dir,
                "--token-auth-file=" + tokens,
                "--authorization-mode=RBAC",
                "--service-cluster-ip-range=10.0.0.0/24",
                "--endpoint-reconciler-type=none",
                "--service-account-issuer=https://test",
                "--service-account-key-file=" + key,
                "--service-account-signing-key-file=" + key,
                "--disable-admission-plugins=ServiceAccount",
                *self.flags,
            ]
        )
        self.wait(self.is_ready, "the API server")
        return self

    def __exit__(self, *_):
        self.stop()

    def get(self, path):
        return http(self.port, "GET", path, headers={"Authorization": "Bearer " + TOKEN}, tls=strict_context(self.ca))

    def is_ready(self):
        try:
            return os.path.exists(self.ca) and self.get("/readyz").status == 200
        except OSError:
            return False

    def failed_requests(self):
        """Return the counters of requests to the store that failed. Clients may not have
        noticed them, because the API server repeats some."""
        return re.findall(r"^etcd_request_errors_total.*", self.get("/metrics").body.decode(), re.M)
