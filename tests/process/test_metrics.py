"""The metrics at each port agree with the requests that were sent before."""

import json
import os
import re
import subprocess
import tempfile
import unittest

import pytest

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.ports import free_port
from tests.lib.python.raw_http import http
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import PATIENCE, ROOT
from tests.lib.python.waiting import wait_for

pytestmark = pytest.mark.slow

MONITORING = os.path.join(ROOT, "docs", "monitoring")

USER = {"name": "a", "password": "b"}

LINE = re.compile(r"^([a-z_]+)(?:\{(.*)\})? (\S+)$")


def read(port):
    """Return the metrics by name and sorted labels, and the whole page."""
    page = http(port, "GET", "/metrics")
    assert page.status == 200, page
    assert page.headers["content-type"].startswith("text/plain; version=0.0.4")
    figures = {}
    for line in page.body.decode().splitlines():
        if not line.startswith("#"):
            name, labels, value = LINE.match(line).groups()
            pairs = ["%s=%s" % p for p in re.findall(r'(\w+)="([^"]*)"', labels or "")]
            figures[" ".join([name] + sorted(pairs))] = float(value)
    return figures, page.body


def requests(kind, code):
    return "raftexample_request_duration_seconds_count code=%s kind=%s" % (code, kind)


@pytest.mark.needs("promtool")
class Metrics(unittest.TestCase):
    def promtool(self, *args, page=None):
        done = subprocess.run(["promtool", *args], input=page, capture_output=True, timeout=300 * PATIENCE)
        self.assertEqual((done.returncode, done.stderr), (0, b""), done.stdout)

    def check_requests(self, node, figures):
        want = {
            requests("put", "ok"): 20,
            requests("get", "ok"): 10,
            requests("get", "not_found"): 1,
            requests("txn", "changed"): 1,
            requests("delete", "ok"): 1,
            requests("list", "ok"): 1,
            "etcd_debugging_mvcc_keys_total": 19,
            "etcd_server_has_leader": 1,
            "etcd_server_proposals_failed_total": 0,
            "etcd_server_proposals_pending": 0,
            "etcd_server_id server_id=%x" % node.id: 1,
        }
        self.assertEqual({k: figures.get(k) for k in want}, want)
        for times in ("etcd_disk_wal_fsync", "raftexample_commit", "raftexample_apply"):
            self.assertGreaterEqual(figures[times + "_duration_seconds_count"], 20)
        # The difference is due to short connections that check the other members.
        self.assertLess(abs(figures["process_open_fds"] - node.n_fds()), 5)

    maxDiff = None

    def test_figures_are_those_of_what_was_done(self):
        pages = free_port()
        with Cluster(3, start=False) as c:
            node = c[1].start(listen_metrics="127.0.0.1:%d" % pages)
            c[2].start()
            c[3].start()
            c.wait_ready()
            for i in range(20):
                self.assertEqual(node.put("/k%d" % i, "v").status, 204)
            for i in range(10):
                self.assertEqual(node.get("/k%d" % i).status, 200)
            self.assertEqual(node.get("/none").status, 404)
            self.assertEqual(node.put("/k0", "v", headers={"If-None-Match": "*"}).status, 412)
            self.assertEqual(node.http("DELETE", "/k0").status, 204)
            self.assertEqual(node.http("GET", "/", headers={"Accept": "application/x-ndjson"}).status, 200)
            for port in (pages, node.peer_port, node.port):
                before = node.cpu_s()
                figures, page = read(port)
                # /proc rounds the time in the program and that in the kernel down to 0.01 s.
                self.assertTrue(
                    before <= figures["process_cpu_seconds_total"] + 0.001 <= node.cpu_s() + 0.021,
                    figures["process_cpu_seconds_total"],
                )
                if port == node.port:  # /metrics is first looked up as a key
                    figures[requests("get", "not_found")] -= 1
                self.check_requests(node, figures)
                self.promtool("check", "metrics", page=page)
            leaders = [read(n.peer_port)[0]["etcd_server_is_leader"] for n in c.nodes]
            self.assertEqual(sorted(leaders), [0, 0, 1])
            self.assertEqual(http(pages, "GET", "/health").status, 200)
            self.assertEqual(http(pages, "GET", "/raft/probing").status, 404)

    def test_members_that_are_down(self):
        with TimedCluster(3) as c:
            lead = c.wait_leader()
            self.assertEqual(lead.http("POST", "/v3/auth/user/add", json.dumps(USER)).status, 200)

            def figure(name):
                return read(lead.peer_port)[0][name]

            for down in c.others(lead):
                link = "etcd_network_active_peers Local=%x Remote=%x" % (lead.id, down.id)
                wait_for(lambda link=link: figure(link) == 1, "the link")
                down.kill()
                wait_for(lambda link=link: figure(link) == 0, "the end of the link")
            with c.hurried():
                wait_for(lambda: figure("etcd_server_has_leader") == 0, "the end of the leader")
                self.assertEqual(lead.put("/k", "v").status, 503)
                self.assertEqual(figure("etcd_server_proposals_failed_total"), 1)
                self.assertEqual(figure(requests("put", "unavailable")), 1)
                self.check_etcd_calls(lead, figure)

    def check_etcd_calls(self, node, figure):
        """Each failed write is counted once, regardless of its API and kind."""
        key, name = {"key": "YQ=="}, "etcd_server_proposals_failed_total"
        calls = [
            ("kv/put", key, 1),
            ("kv/deleterange", key, 1),
            ("kv/txn", {"success": [{"request_put": key}]}, 1),
            ("kv/txn", {"success": [{"request_range": key}]}, 0),
            ("kv/range", key, 0),
            ("lease/grant", {"TTL": "9"}, 1),
            ("auth/user/add", USER, 1),
            ("cluster/member/add", {"peerURLs": ["http://127.0.0.1:1"]}, 1),
            ("cluster/member/remove", {"ID": str(node.id)}, 1),
        ]
        for path, body, failed in calls:
            with self.subTest(path, body=body):
                before = figure(name)
                answer = node.http("POST", "/v3/" + path, json.dumps(body).encode())
                self.assertGreaterEqual(answer.status, 500, answer)
                self.assertEqual(figure(name) - before, failed)

    def test_errors_are_counted(self):
        """Snapshots cannot be saved here, which only the log reports."""
        with Cluster(1, {"snapshot_count": 10}) as c:

            def errors():
                return read(c[1].port)[0]["raftexample_log_errors_total"]

            c[1].wait_said("ready to serve")
            self.assertEqual(errors(), 0)
            os.rename(c[1].snap_dir, c[1].snap_dir + ".away")
            with open(c[1].snap_dir, "w"):
                pass  # a file, because a missing directory would be created again
            for i in range(30):
                self.assertEqual(c[1].put("/k", str(i)).status, 204)
            wait_for(lambda: errors() > 0, "the count of the error")
            c[1].wait_said("not saved")

    def test_each_verdict_has_an_alert(self):
        """Each check of /health, /livez and /readyz has an alert, including checks that
        are added later."""
        with Cluster(1) as c:
            c[1].wait_said("ready to serve")
            page = read(c[1].port)[1].decode()
        checks = re.findall(r"^etcd_server_healthcheck\{(.*)\} 1$", page, re.M)
        self.assertGreater(len(checks), 5)
        labels = 'job="raftexample", instance="a", '
        tests = [
            {
                "interval": "1m",
                "input_series": [
                    {"series": "etcd_server_healthcheck{%s%s}" % (labels, check), "values": "0x90"},
                    {"series": "up{%s}" % labels, "values": "1x90"},
                ],
                "promql_expr_test": [
                    {
                        "expr": 'count(ALERTS{alertstate="firing"})',
                        "eval_time": "90m",
                        "exp_samples": [{"labels": "{}", "value": 1}],
                    }
                ],
            }
            for check in checks
        ]
        with tempfile.NamedTemporaryFile("w", suffix=".json") as f:  # JSON is YAML
            json.dump(
                {"rule_files": [os.path.join(MONITORING, "alerts.yml")], "evaluation_interval": "1m", "tests": tests}, f
            )
            f.flush()
            self.promtool("test", "rules", f.name)

    def test_alerts_keep_the_labels_of_their_targets(self):
        """Alertmanager finds the owner of an alert by such labels. We add them to the rules as the chart
        does, and to all series and expected alerts in the tests of the rules, in which each alert fires."""
        job = 'job="raftexample"'
        with tempfile.TemporaryDirectory() as directory:
            for name in ("alerts.yml", "alerts_test.yml"):
                with open(os.path.join(MONITORING, name)) as old, open(os.path.join(directory, name), "w") as new:
                    new.write(old.read().replace(job, job + ', namespace="shop", service="db-members"'))
            self.promtool("test", "rules", os.path.join(directory, "alerts_test.yml"))

    def test_rules_and_dashboard(self):
        """The alerts and the dashboard use only metrics that exist."""
        self.promtool("check", "rules", os.path.join(MONITORING, "alerts.yml"))
        with SeatedCluster(1, start=False) as c:
            c.flags["archive"] = os.path.join(c.dir, "archive")
            c.start()
            page = read(c[1].port)[1].decode()
        there = set(re.findall(r"^# TYPE (\S+)", page, re.M))
        for name in ("alerts.yml", "grafana.json"):
            with open(os.path.join(MONITORING, name)) as f:
                used = re.findall(r"\b(?:etcd|grpc_server|process|raftexample)_\w+", f.read())
            used = {re.sub("_(bucket|count|sum)$", "", u) for u in used}
            self.assertGreater(len(used), 5)
            self.assertEqual(used - there, set(), name)
