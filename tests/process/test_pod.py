"""Nodes with the variables that deploy/raftexample.yaml gives to a pod. The tests that need
Helm or Kubernetes are in tests/foreign."""

import pathlib
import re
import socket
import unittest

from tests.lib.python.bucket import Bucket
from tests.lib.python.cluster import Cluster
from tests.lib.python.compiling import preloaded_library, preloading
from tests.lib.python.lost_disks import start
from tests.lib.python.ports import free_port
from tests.lib.python.settings import ROOT

NO_IPV6 = "tests/lib/python/no_ipv6.c"


def prepare():
    preloaded_library(NO_IPV6)


def source(path):
    return pathlib.Path(ROOT, path).read_text()


def setting(name):
    """Return the value of RAFTEXAMPLE_name in the first pod of the namespace shop."""
    value = re.search(r'name: RAFTEXAMPLE_%s\s+value: "(.*)"' % name, source("deploy/raftexample.yaml"))[1]
    return value.replace("$(NAMESPACE)", "shop").replace("$(RAFTEXAMPLE_NAME)", "raftexample-0")


class Pod(unittest.TestCase):
    def check_ports(self, hosts, env):
        with Cluster(1, start=False) as c:
            node, metrics_port = c[1], free_port()
            node.start(
                env=env,
                insecure=True,
                if_empty="found",
                host=setting("HOST"),
                listen_peers=setting("LISTEN_PEERS").replace("12379", str(node.peer_port)),
                listen_metrics=setting("LISTEN_METRICS").replace("12381", str(metrics_port)),
            )
            self.assertEqual(node.put("/k", "v").status, 204)
            for host in hosts:
                for port in (node.port, node.peer_port, metrics_port):
                    socket.create_connection((host, port)).close()

    def test_ports_accept_ipv4_and_ipv6(self):
        try:
            socket.create_server(("::1", 0), family=socket.AF_INET6).close()
        except OSError:
            self.skipTest("this machine has no IPv6")
        self.check_ports(["127.0.0.1", "::1"], {})

    def test_kernel_without_ipv6(self):
        self.check_ports(["127.0.0.1"], preloading(preloaded_library(NO_IPV6), {}))

    def test_browsers_may_use_the_names_of_the_services(self):
        with Cluster(1, {"hosts": setting("HOSTS")}) as c:

            def status(host):
                return (
                    c[1]
                    .http(
                        "GET",
                        "/",
                        headers={
                            "Host": host + ":12380",
                            "Accept": "text/html",
                            "User-Agent": "Mozilla/5.0",
                            "Upgrade-Insecure-Requests": "1",
                        },
                    )
                    .status
                )

            for name in ("raftexample", "raftexample-members", "raftexample-0.raftexample-members"):
                for domain in ("", ".shop", ".shop.svc", ".shop.svc.cluster.local"):
                    self.assertEqual(status(name + domain), 200, name + domain)
            self.assertEqual(status("raftexample.example"), 421)

    def test_waiting_pod_logs_how_to_restart_all(self):
        with Bucket() as bucket, Cluster(1, start=False) as c:
            bucket.refusal = (403, "InvalidAccessKeyId")
            start(c.nodes, env=bucket.env, archive="s3://b/a", restart_hint=setting("RESTART_HINT"))
            c[1].wait_said("InvalidAccessKeyId")
            self.assertIn("kubectl -n shop delete pods -l ", c[1].wait_said("restart all members")[0])

    def test_grace_period_covers_the_stop_of_the_archive(self):
        stop_ms = re.search(r"#define STOP_MS (\d+)", source("src/modules/archive/module.c"))[1]
        grace_s = re.search(r"terminationGracePeriodSeconds: (\d+)", source("deploy/raftexample.yaml"))[1]
        self.assertGreater(int(grace_s) * 1000, int(stop_ms))

    def test_chart_has_our_alert_rules(self):
        """Helm reads no file outside of the chart."""
        self.assertEqual(
            source("deploy/chart/alerts.yml"),
            source("docs/monitoring/alerts.yml"),
            "run: cp docs/monitoring/alerts.yml deploy/chart",
        )
