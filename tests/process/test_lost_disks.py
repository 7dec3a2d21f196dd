"""Clusters with --members that have lost most or all of their disks: recover --in-place,
and --if-empty with an archive."""

import functools
import os
import shutil
import subprocess
import unittest

from cluster import BINARY, PATIENCE, Cluster, wait_for


def data_of(node):
    return os.path.join(node.cluster.dir, "data%d" % node.id)


def command_of(node, **flags):
    members = ",".join("n%d=%s" % (n.id, n.url) for n in node.cluster.nodes)
    args = [BINARY, "--members", members, "--name", "n%d" % node.id, "--port", str(node.port),
            "--data-dir", data_of(node), "--tick-ms", "20"]
    for name, value in flags.items():
        args += ["--" + name.replace("_", "-"), value]
    return args


def start(nodes, **flags):
    for node in nodes:
        node.command = functools.partial(command_of, node)
        node.start(**flags)


def wait_ready(nodes):
    for node in nodes:
        node.wait(lambda: node.page("/readyz").status == 200, "readiness")


def wipe(nodes):
    for node in nodes:
        node.kill()
    for node in nodes:
        shutil.rmtree(data_of(node))


def run(*args):
    done = subprocess.run([BINARY, *args], capture_output=True, text=True, timeout=60 * PATIENCE)
    return done.returncode, done.stdout + done.stderr


def recover(node, *flags):
    return run("recover", data_of(node), "--in-place", *flags)


def put(node, key):
    wait_for(lambda: node.put(key, "kept").status == 204, "a write")


def check(nodes, key):
    for node in nodes:
        wait_for(lambda: node.get(key).body == b"kept", "the value")


class LostDisks(unittest.TestCase):
    def test_recover_in_place(self):
        with Cluster(3, start=False) as c:
            status, said = recover(c[1])
            self.assertEqual(status, 1)
            self.assertIn("no node with --members runs in", said)
            self.assertEqual(recover(c[1], "--id", "1")[0], 2)
            start(c.nodes)
            wait_ready(c.nodes)
            put(c[1], "/k")
            check(c.nodes, "/k")

            # The third machine is silent, and returns after the recovery.
            c[3].kill()
            self.assertIn("no node with --members runs in", recover(c[3])[1])
            wipe([c[2]])
            start([c[2]])
            self.assertIn("no usable data", recover(c[2])[1])
            wait_for(lambda: "--force" in recover(c[1])[1], "the advice to force it")
            status, said = recover(c[1], "--force")
            self.assertEqual(status, 0, said)
            self.assertIn("new cluster", said)
            start([c[3]])
            c[3].wait_said("before-recover")
            wait_ready(c.nodes)
            check(c.nodes, "/k")
            self.assertEqual(len(os.listdir(os.path.join(data_of(c[3]), "before-recover"))), 2)

    def test_archive_is_restored_only_on_request(self):
        with Cluster(2, start=False) as c:
            archive = os.path.join(c.dir, "archive")
            start(c.nodes, archive=archive)
            wait_ready(c.nodes)
            put(c[1], "/k")
            check(c.nodes, "/k")
            wait_for(lambda: "/k" in run("changes", archive, "--since", "1h")[1], "the archive")
            wipe(c.nodes)
            start(c.nodes, archive=archive)
            c[1].wait_said("--if-empty restore")
            self.assertEqual(c[1].get("/k").status, 503)
            for node in c.nodes:
                node.stop()
            start(c.nodes, archive=archive, if_empty="restore")
            wait_ready(c.nodes)
            check(c.nodes, "/k")
