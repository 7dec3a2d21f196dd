"""The trial of a backup never answers at a client URL of the original cluster, whichever way it was
made. A real restore does, and keeps all logins."""

import hashlib
import os
import pathlib
import re
import shlex
import shutil
import tempfile

from tests.lib.python.ports import free_port
from tests.lib.python.secret import SecretCluster
from tests.lib.python.waiting import wait_for
from tests.process import strays
from tests.process.strays import keys_of, url_of

REFUSAL = "looks like a trial"


def drop_name(path):
    """Give a backup the header of release 0.9."""
    data = pathlib.Path(path).read_bytes()[:-32]
    data = re.sub(rb"cluster-name .*\n", b"", data[:512]).ljust(512, b"\0") + data[512:]
    pathlib.Path(path).write_bytes(data + hashlib.sha256(data).digest())


class Trials(strays.Strays):
    def lose_third(self, **flags):
        """Fill and back up a cluster of three, and stop the node on whose machine the trial runs."""
        *self.others, node = self.found(3, flags)
        self.keys = self.fill(node, "real", 2)
        self.wait_listed(node)
        self.back_up(node)
        self.assertEqual(node.stop(), 0)
        node.listing = [node]
        return node

    def wait_listed(self, node):
        """Wait until the log has the client URL of the node, which then also has its name on disk."""

        def is_in_backup():
            path = pathlib.Path(self.c.dir, "probe")
            path.unlink(missing_ok=True)
            self.must("backup", url_of(node), str(path))
            return url_of(node).encode() in path.read_bytes()

        self.c.hurry_until(is_in_backup, "the client URL to be recorded")
        wait_for(lambda: list(pathlib.Path(node.data).glob("*-snap/cluster-name")), "the file with the name")

    def refusal(self, node, **flags):
        node.start(wait=False, **flags)
        with self.c.hurried():
            self.assertEqual(node.wait_exit(), 1)
        said = node.wait_said(REFUSAL)[-1]
        self.assertIn("reach it at http://%s: start a trial with another --port" % url_of(node), said)
        return said

    def assert_runs_only_elsewhere(self, trial):
        """A write does not turn the trial into the successor of the cluster."""
        self.refusal(trial, cluster_name="trial")
        real_port, trial.port = trial.port, free_port()
        trial.start(cluster_name="trial")
        self.wait_keys([trial], self.keys)
        self.put(trial, "/k/trial")
        self.assertEqual(trial.stop(), 0)
        trial.port = real_port
        self.refusal(trial, cluster_name="trial")
        self.wait_keys(self.others, self.keys)

    def test_from_a_backup(self):
        trial = self.lose_third()
        trial.wipe()
        said = self.must(
            "restore",
            self.c.dir + "/backup",
            "--members",
            trial.url,
            "--port",
            str(trial.port),
            "--cluster-name",
            "trial",
            "--data-dir",
            trial.data,
        )
        self.assertIn("it will not start yet: this node " + REFUSAL, said)
        self.assert_runs_only_elsewhere(trial)

    def test_from_a_backup_without_a_name(self):
        trial = self.lose_third(cluster_name="shop")
        drop_name(self.c.dir + "/backup")
        trial.wipe()
        self.restore(trial)
        self.assert_runs_only_elsewhere(trial)

        # With the full list, the name is that of the lost cluster.
        for node in self.c.nodes:
            node.wipe()
        self.restore(trial)
        self.start(self.c.nodes, self.c.listed)
        self.wait_keys(self.c.nodes, self.keys)

    def test_started_without_its_name_at_first(self):
        trial = self.lose_third()
        trial.wipe()
        self.restore(trial)
        for node in self.others:
            node.kill()
        trial.start()
        self.wait_keys([trial], self.keys)
        self.assertEqual(trial.stop(), 0)
        self.refusal(trial, cluster_name="trial")

    def test_from_the_archive(self):
        archive = self.enterContext(tempfile.TemporaryDirectory())
        trial = self.lose_third(archive=archive)
        self.keys |= self.fill(self.others[0], "late", 1)
        for node in self.others:
            self.assertEqual(node.stop(), 0)
        trial.wipe()
        self.must("restore", archive, "--id", "1", "--cluster", "1=" + trial.url, "--data-dir", trial.data)
        self.refusal(trial, cluster_name="trial")
        trial.wipe()
        self.refusal(trial, cluster_name="trial", if_empty="restore")

    def test_from_copied_files(self):
        trial = self.lose_third(cluster_name="shop")
        copy = self.c.dir + "/copy"
        os.rename(trial.data, copy)
        self.must("recover", copy, "--id", "1", "--cluster", "1=" + trial.url, "--data-dir", trial.data)
        self.assert_runs_only_elsewhere(trial)

        trial.wipe()
        os.rename(copy, trial.data)
        for node in self.others:
            node.kill()
        trial.start(wait=False, cluster_name="trial")
        trial.wait_listening()
        self.let_nodes_compare()
        self.command("recover", trial.data, "--in-place", "--force")
        self.assertEqual(trial.wait_exit(), 1)
        self.refusal(trial, cluster_name="trial")

    def test_ways_for_a_cluster_that_replaces_the_original(self):
        (node,) = self.found(1, {"cluster_name": "the shop"})
        keys = self.fill(node, "real", 1)
        self.wait_listed(node)
        self.back_up(node)
        node.wipe()
        self.restore(node)
        ways = re.search(r"start it with --cluster-name (.*), or delete (\S+)", self.refusal(node, cluster_name="new"))
        saved = shutil.copytree(node.data, self.c.dir + "/saved")

        # Once a client has written, the cluster can get any name.
        node.start(cluster_name=shlex.split(ways[1])[0])
        self.put(node, "/probe")
        self.assertEqual(node.stop(), 0)
        node.start(cluster_name="new")
        self.wait_keys([node], keys)

        node.wipe()
        os.rename(saved, node.data)
        os.unlink(ways[2])
        node.start(cluster_name="new")
        self.wait_keys([node], keys)

    def test_logins_work_in_a_trial_and_after_a_real_restore(self):
        c = self.c = self.enterContext(SecretCluster(1))
        (node,) = c.nodes

        def must(*words, **more):
            done = node.run(*words, **more)
            self.assertEqual(done.returncode, 0, done.stderr)
            return done.stdout

        def has_url():
            return node.client_url.encode() in must("backup", "-")

        must("put", "/k/a", "1")
        must("user", "add", "shop", "--write", "/k/", "--for", "1d")
        c.hurry_until(has_url, "the client URL to be recorded")
        must("backup", "backup")
        node.wipe()
        self.restore(node, "--old-logins")
        node.start(wait=False, cluster_name="trial")
        self.assertEqual(node.wait_exit(), 1)
        node.wait_said(REFUSAL)
        for port, flags in ((free_port(), {"cluster_name": "trial"}), (node.port, {})):
            node.port = port
            node.start(**flags)
            c.wait_ready()
            self.assertEqual(keys_of(node), {"/k/a"})
            login = {"RAFTEXAMPLE_LOGIN": "shop.pem", "RAFTEXAMPLE_URL": node.client_url}
            self.assertEqual(must("get", "/k/a", env=login).strip(), b"1")
            self.assertEqual(node.stop(), 0)
