"""Follow each guide to a job on a new cluster (tests/process/jobs.py). The guide to serving
Kubernetes is in tests/faults/procedures/test_watching.py."""

import shutil
import unittest

import pytest

from tests.lib.python import booted
from tests.lib.python.waiting import wait_for
from tests.process import jobs
from tests.process.guides import follows

prepare = jobs.install_coredns


@unittest.skipIf(booted.MISSING, booted.MISSING)
@pytest.mark.needs("busybox", "cron", "flock", "pgrep")
class EachJob(jobs.Jobs):
    def setUp(self):
        super().setUp()
        self.set_up_three()
        self.give_out_logins()
        self.add_app_hosts()

    @follows("config.md", "Import the files", "Keep the files on a machine up to date", "Take a deployment back")
    def test_configuration(self):
        self.deploy_configuration()

    @pytest.mark.needs("nginx")
    @follows("services.md", "Register a service", "Feed nginx")
    def test_nginx(self):
        self.feed_nginx()

    @follows("locks.md", "Run a job under a lock", "Run a cron job once", "Elect a leader")
    def test_locks(self):
        self.run_a_cron_job_once()
        self.elect_a_leader()

    def answers(self, kind):
        """Return the TTL and the data of each record, without the name of an SRV record's host."""
        output = self.you.type("dig @10.0.0.12 +noall +answer web.internal %s || true" % kind)
        records = [line.split() for line in output.splitlines() if line and not line.startswith(";")]
        return sorted((record[1], record[4 if kind == "A" else 6]) for record in records)

    @pytest.mark.needs("dig")
    @follows("services.md", "Find services through DNS")
    def test_coredns(self):
        if not shutil.which("coredns"):
            self.skipTest("this needs coredns")
        self.feed_coredns()
        self.you.type("""raftexample put /dns/internal/web/other '{"host":"192.0.2.1","port":8080,"ttl":5}'""")
        self.assertEqual(self.answers("A"), [("5", self.hosts[0].address), ("5", "192.0.2.1")])
        self.assertEqual(self.answers("SRV"), [("5", "8080")] * 2)

        self.three[0].type("systemctl stop raftexample")
        self.hosts[0].type("systemctl stop web")
        wait_for(lambda: self.answers("A") == [("5", "192.0.2.1")], "one address")

        self.you.type("raftexample put /dns/internal/web/wrong 192.0.2.2")
        self.assertEqual(self.answers("A"), [])
