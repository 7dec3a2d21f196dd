"""Stand in for CoreDNS: dnsmasq serves the names of services and of their pods."""

import collections
import contextlib
import json
import signal
import threading
import time

from tests.foreign.kubelet.box import ADDRESS
from tests.lib.python.processes import Process

BUCKET_HOST = "s3.example"


class Names:
    """A name server at ADDRESS that follows an API server, for a with statement."""

    def __init__(self, box, server):
        self.server = server
        self.hosts = box.dir / "hosts"
        self.dnsmasq = Process(str(box.dir / "dnsmasq.log"))
        self.lag_s = 0
        self.is_over = threading.Event()
        self.thread = threading.Thread(target=self.follow)

    def __enter__(self):
        self.hosts.touch()
        self.dnsmasq.spawn(
            [
                "setpriv",
                "--pdeathsig=KILL",
                "dnsmasq",
                "--no-daemon",
                "--conf-file=/dev/null",
                "--no-resolv",
                "--no-hosts",
                "--local=/#/",
                "--local-ttl=5",
                f"--addn-hosts={self.hosts}",
                f"--listen-address={ADDRESS}",
                "--bind-interfaces",
            ]
        )
        self.dnsmasq.wait_said("started")
        self.thread.start()
        return self

    def __exit__(self, *_):
        self.is_over.set()
        self.thread.join()
        self.dnsmasq.stop()

    def items(self, path):
        return json.loads(self.server.get(path).body)["items"]

    def records(self):
        """Yield pairs of an address and a name."""
        yield ADDRESS, BUCKET_HOST
        for service in self.items("/api/v1/services"):
            for address in service["spec"]["clusterIPs"]:
                if address != "None":
                    yield address, "{name}.{namespace}.svc.cluster.local".format(**service["metadata"])
        for part in self.items("/apis/discovery.k8s.io/v1/endpointslices"):
            service = part["metadata"]["labels"]["kubernetes.io/service-name"]
            domain = f"{service}.{part['metadata']['namespace']}.svc.cluster.local"
            for endpoint in part["endpoints"] or []:
                if "hostname" in endpoint and endpoint["conditions"]["ready"]:
                    yield endpoint["addresses"][0], f"{endpoint['hostname']}.{domain}"

    @contextlib.contextmanager
    def lagging(self, seconds):
        """Publish the changes during the with statement so much later, as a cache would."""
        self.lag_s = seconds
        try:
            yield
        finally:
            self.lag_s = 0

    def follow(self):
        pending = collections.deque()  # pairs of a time, and of the records to publish then
        while not self.is_over.wait(1):
            records = "".join(f"{address} {name}\n" for address, name in sorted(self.records()))
            pending.append((time.monotonic() + self.lag_s, records))
            while pending and pending[0][0] <= time.monotonic():
                self.publish(pending.popleft()[1])

    def publish(self, records):
        if records != self.hosts.read_text():
            self.hosts.write_text(records)
            self.dnsmasq.signal(signal.SIGHUP)
