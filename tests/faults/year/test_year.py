"""A cluster with TLS, users, leases and an archive lives for a year, in jumps of five days.

Its certificates are renewed twice and its CA is replaced once, each before the warnings are
due, and all old ones expire within the year. No write may fail, and no alert may begin. At
the end, the old cluster must do the everyday jobs."""

import base64
import contextlib
import itertools
import json
import os
import re
import subprocess
import threading
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.lib.python.certified import DAY_S, CertifiedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command
from tests.lib.python.settings import ROOT
from tests.lib.python.waiting import wait_for

RULES = os.path.join(ROOT, "docs", "monitoring", "alerts.yml")
LOGIN = "root:secret"
AS_ROOT = {"Authorization": "Basic " + base64.b64encode(LOGIN.encode()).decode()}

JUMP_DAYS = 5
TTL_DAYS = 32
RENEWAL_DAYS = (100, 200)
FIRST_CERTIFICATES_END_DAY = 140
NEW_CA_DAY = 260
FIRST_CA_END_DAY = 300


class Year(unittest.TestCase):
    def setUp(self):
        self.c = c = CertifiedCluster({"archive": "archive", "snapshot_count": 200}, back_s=370 * DAY_S)
        self.addCleanup(c.__exit__, None, None, None)
        self.written = {}
        with c.days_ago(3650 - FIRST_CA_END_DAY):
            c.certificates(c.nodes[0].name)
        with c.days_ago(825 - FIRST_CERTIFICATES_END_DAY):
            c.renew(c.nodes)
        c.start()
        c.nodes[0].call("auth/user/add", name="root", password="secret")
        c.nodes[0].call("auth/user/grant", user="root", role="root")
        c.nodes[0].call("auth/enable")
        c.wait_caught_up()

    # --- clients ---

    def put(self, node, key, value):
        r = node.put(key, value, headers=AS_ROOT)
        self.assertEqual(r.status, 204, (key, r))
        self.written[key] = value.encode()

    def check_written(self, node):
        for key, value in self.written.items():
            self.assertEqual(node.get(key, headers=AS_ROOT).body, value, key)

    @contextlib.contextmanager
    def writing(self):
        end = threading.Event()

        def write():
            for i, node in enumerate(itertools.cycle(self.c.nodes)):
                self.put(node, "/busy/" + node.name, str(i))
                if end.wait(0.005):
                    return

        with ThreadPoolExecutor(1) as pool:
            writer = pool.submit(write)
            try:
                yield
            finally:
                end.set()
            writer.result()

    def command(self, *words):
        c = self.c
        files = c.files_of(c.nodes[0])
        env = {
            "RAFTEXAMPLE_URL": ",".join("https://127.0.0.1:%d" % n.port for n in c.nodes),
            "RAFTEXAMPLE_USER": LOGIN,
            "RAFTEXAMPLE_CACERT": files + "/ca.pem",
            "RAFTEXAMPLE_CLIENT_CERT": files + "/node.pem",
            "RAFTEXAMPLE_CLIENT_KEY": files + "/node.key",
        }
        return command(*words, env={**c.clock_env(), **env}, cwd=c.dir)

    # --- alerts ---

    def scrape(self):
        """Return the series that the rules use. Histograms are left out, because they measure the
        speed of this machine. Dates are relative, because promtool's time begins at 0."""
        with open(RULES) as f:
            used = {name for name in re.findall(r"(\w+)\{", f.read()) if not name.endswith("_bucket")}
        values = {}
        for node in self.c.nodes:
            page = node.page("/metrics").body.decode()
            self.assertIn("etcd_server_has_leader", page)
            page += "up 1\n"  # Prometheus adds this to each scrape
            for name, labels, value in re.findall(r"^(\w+)(?:\{(.*)\})? (\S+)$", page, re.M):
                if name not in used:
                    continue
                series = '%s{job="raftexample",instance="%s",%s}' % (name, node.name, labels)
                if name.endswith(("_timestamp_seconds", "_start_time_seconds")):
                    values[series] = int(float(value) - self.c.now())
                else:
                    values[series] = value
        return values

    def alerts(self, before, after):
        """Return promtool's report if a shipped alert is pending or firing after two scrapes."""
        series = [
            {"series": name, "values": "%s %s" % (before.get(name, 0) if "_total{" in name else value, value)}
            for name, value in after.items()
        ]
        path = os.path.join(self.c.dir, "alerts.json")
        with open(path, "w") as f:
            json.dump(
                {
                    "rule_files": [RULES],
                    "tests": [
                        {
                            "interval": "1m",
                            "input_series": series,
                            "promql_expr_test": [{"expr": "ALERTS", "eval_time": "1m", "exp_samples": []}],
                        }
                    ],
                },
                f,
            )
        p = subprocess.run(["promtool", "test", "rules", path], capture_output=True, text=True)
        return p.stdout + p.stderr if p.returncode != 0 else ""

    def check_no_alert(self, day, before):
        """Return a scrape without alerts. The nodes get a minute to recover from a jump, which
        is the shortest time for which a rule waits."""
        for _ in range(12):
            after = self.scrape()
            report = self.alerts(before, after)
            if not report:
                return after
            self.c.pass_time(5)
        raise AssertionError("day %d: %s" % (day, report))

    # --- the year ---

    def check_leases(self, day):
        """Write a key that expires, and check the two earlier ones that are closest to their end."""
        node = self.c.nodes[day % 3]

        def status_of(written_day):
            return node.get("/leased/%d" % written_day, headers=AS_ROOT).status

        r = node.put("/leased/%d" % day, "x", headers={**AS_ROOT, "X-TTL": "%dd" % TTL_DAYS})
        self.assertEqual(r.status, 204, r)
        oldest_alive = max(0, day - TTL_DAYS // JUMP_DAYS * JUMP_DAYS)
        self.assertEqual(status_of(oldest_alive), 200, "day %d" % day)
        wait_for(lambda: status_of(oldest_alive - JUMP_DAYS) == 404, "an expiry on day %d" % day)

    def live_a_year(self):
        c = self.c
        metrics = self.scrape()
        self.assertIn("RaftexampleCertificateEndsThisWeek", self.alerts(metrics, dict.fromkeys(metrics, 0)))
        for day in range(0, 365, JUMP_DAYS):
            self.put(c.nodes[day % 3], "/days/%d" % day, "day %d" % day)
            self.check_leases(day)
            if day in (*RENEWAL_DAYS, NEW_CA_DAY):
                with c.undisturbed(), self.writing():
                    if day == NEW_CA_DAY:
                        c.replace_ca()
                    else:
                        c.renew(c.nodes)
                    c.wait_renewed()
            c.pass_time(10)  # for the archive
            metrics = self.check_no_alert(day, metrics)
            c.pass_time(JUMP_DAYS * DAY_S, step_ms=1000 * JUMP_DAYS * DAY_S)
            c.pass_time(10)  # for connections that have timed out in the jump
        self.assertEqual([line for n in c.nodes for line in n.said("renew it")], [])

    # --- everyday jobs ---

    def undo_a_mistake(self):
        self.c.pass_time(120)
        self.command("put", "/days/0", "mistake")
        self.assertIn("mistake", self.command("changes", "/days/"))
        self.command("undo", "/days/", "--to", "1m", "--yes")

    def restore(self, source, *flags):
        with Cluster(1, start=False) as new:
            self.command("restore", source, *flags, "--id", "1", "--cluster", new[1].url, "--data-dir", new.data)
            new.start()
            self.check_written(new[1])

    def maintain_the_members(self):
        c = self.c
        follower = c.followers()[0]
        self.command("move-leader", follower.name)
        self.assertIs(c.wait_leader(), follower)
        for node in c.nodes:
            self.assertEqual(node.stop(), 0)
            node.start()
            c.wait_ready()
            self.put(node, "/restarted/" + node.name, "yes")
        follower.wipe()
        follower.start()
        c.wait_ready()

    def test_year(self):
        self.live_a_year()
        self.assertNotIn("certificate", self.command("status"))
        self.undo_a_mistake()
        self.command("backup", "year.backup")
        self.restore("year.backup", "--old-logins")
        self.maintain_the_members()
        for node in self.c.nodes:
            self.check_written(node)
        self.c.pass_time(30)  # for the archive
        self.command("archive", "archive", "--verify")
        self.restore("archive")
