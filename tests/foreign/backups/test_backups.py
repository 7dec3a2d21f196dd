"""Exchange backups between etcd and a node: each restores what the other saved, with
the same keys, revisions, versions and leases. The commands of docs/from-etcd.md that move
a cluster are run as printed."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.foreign.backups.both_kinds import all_keys, ctl, ctl_json, each_release, leases, new_lease, put, with_lease
from tests.lib.python import commands, golang
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command, outcome
from tests.lib.python.etcd import Release, Server, releases, run
from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for
from tests.process.guides import blocks

BBOLT = "go.etcd.io/bbolt/cmd/bbolt"


def prepare():
    releases()
    golang.program(BBOLT)


def fill(server):
    """Write the same revisions on every server: keys with any bytes, large values, a
    lease, transactions, deletions."""
    ctl(server, "lease", "grant", "5000")
    put(
        server,
        *((b"key %d" % (i % 20), b"value %d" % i) for i in range(60)),
        (b"\x00\xff\xfe\n", b""),
        (b"large", b"x\n" * 700000),
    )
    ctl(server, "txn", stdin=b'\nput t1 1\nput t2 2\ndel "key 3"\n\n\n')
    ctl(server, "del", "key 1", "--prefix")
    ctl(server, "put", "key 1", "again")


def revision(server):
    return all_keys(server)["header"]["revision"]


def restore_here(cluster, path, *flags):
    node = cluster[1]
    return outcome("restore", path, "--id", "1", "--cluster", node.url, "--data-dir", cluster.data, *flags, end=120)


class Backups(unittest.TestCase):
    def save(self, release, node):
        path = os.path.join(node.cluster.dir, "backup-%d" % revision(node))
        release.save(node.port, path)
        self.assertEqual(run(golang.program(BBOLT), "check", path).strip(), "OK")
        return path

    def check_on_etcd(self, release, node):
        """etcd's tools accept a snapshot of the node, and an etcd server restores the
        same data from it."""
        before = all_keys(node)
        path = self.save(release, node)
        self.assertEqual(release.status(path)["revision"], before["header"]["revision"])
        with release.restore(path, node.cluster.dir) as server:
            after = all_keys(server)
            self.assertEqual(after["kvs"], before["kvs"])
            self.assertEqual(after["header"]["revision"], before["header"]["revision"])
            self.assertEqual(leases(server), leases(node))
            # Further writes work, although bbolt changes and frees the pages that the
            # node wrote.
            put(server, *((b"key %d" % i, b"new") for i in range(20)))
            ctl(server, "del", "", "--from-key")
            ctl(server, "compaction", "--physical", revision(server))
            ctl(server, "defrag")
            ctl(server, "put", "a", "1")

    @each_release
    def test_ours_on_etcd(self, release):
        with Cluster(1) as c:
            node = c[1]
            with release.restore(self.save(release, node), c.dir) as server:
                self.assertEqual(revision(server), 1)
            fill(node)
            with_lease(node, new_lease(node))
            node.put("/ttl", "1", headers={"X-TTL": "6000"})
            self.check_on_etcd(release, node)
            ctl(node, "compaction", revision(node) - 10)
            self.check_on_etcd(release, node)

    @each_release
    def test_restored_for_etcd(self, release):
        """restore --etcd-snapshot converts an archive, a backup, and a snapshot of etcd itself."""
        with Cluster(1, start=False) as c:
            archive, backup = c.dir + "/archive", c.dir + "/backup"
            c.flags.update(archive=archive)
            c.start()
            node = c[1]
            fill(node)
            lease = new_lease(node)
            with_lease(node, lease)
            ctl(node, "user", "add", "root:secret")
            ctl(node, "user", "grant-role", "root", "root")
            before, granted = all_keys(node), leases(node)
            ctl(node, "auth", "enable")
            ctl(node, "--user=root:secret", "put", "later", "1")
            command("backup", "127.0.0.1:%d" % node.port, backup, env={"RAFTEXAMPLE_USER": "root:secret"})
            wait_for(
                lambda: '"key"' in commands.run("export", archive, "later").stdout, "the last write in the archive"
            )
            node.stop()

            def start_etcd(source, *flags):
                path = tempfile.mkdtemp(dir=c.dir) + "/etcd.db"
                run(BINARY, "restore", source, "--etcd-snapshot", path, *flags)
                return release.restore(path, c.dir)

            with start_etcd(archive, "--at", str(before["header"]["revision"]), "--without-users") as server:
                self.assertEqual(all_keys(server)["kvs"], before["kvs"])
                self.assertEqual(revision(server), before["header"]["revision"])
                # An archive records only the leases that have keys.
                self.assertEqual(leases(server), {lease: granted[lease]})
            for source in (archive, backup, c.dir + "/of-etcd"):
                with start_etcd(source) as server:
                    self.assertIn("user name is empty", ctl(server, "get", "later", status=1))
                    self.assertEqual(ctl(server, "--user=root:secret", "get", "later"), "later\n1\n")
                    self.assertIn("%x" % lease, ctl(server, "--user=root:secret", "lease", "list"))
                    ctl(server, "--user=root:secret", "snapshot", "save", c.dir + "/of-etcd")
            # Our time must not live on in etcd.
            self.assertIn("age of this state is unknown", run(BINARY, "archive", c.dir + "/of-etcd"))

    @each_release
    def test_many_keys(self, release):
        """The database file has a tree of three levels."""
        with Cluster(1) as c:
            with KeepAlive(c[1]) as client:
                client.put_many(("/%06d" % i, b"%0100d" % i) for i in range(10000))
            self.check_on_etcd(release, c[1])

    @each_release
    def test_same_hash(self, release):
        """After the same writes, the database has the same hash as that of etcd."""
        with Cluster(1) as c, Server(release, c.dir) as server:
            for s in (c[1], server):
                fill(s)
                ctl(s, "compaction", "--physical", 50)
            with release.restore(self.save(release, c[1]), c.dir) as restored:
                self.assertEqual(*(ctl_json(s, "endpoint", "hashkv")[0]["HashKV"]["hash"] for s in (restored, server)))

    @each_release
    def test_etcd_here(self, release):
        with Cluster(1, start=False) as c, Cluster(1, start=False) as other:
            with Server(release, c.dir) as server:
                fill(server)
                with_lease(server, new_lease(server))
                ctl(server, "compaction", 40)
                before = all_keys(server)
                held = leases(server)
                path = os.path.join(c.dir, "backup")
                ctl(server, "snapshot", "save", path)
            run("gzip", path)
            path += ".gz"
            # The database file of a member that has stopped can be restored, too.
            for cluster, file in ((c, path), (other, server.data + "/member/snap/db")):
                status, said = restore_here(cluster, file)
                self.assertEqual(status, 0, said)
                self.assertEqual("has no checksum" in said, file != path)
                cluster.start()
                self.assertEqual(all_keys(cluster[1])["kvs"], before["kvs"])
                self.assertEqual(leases(cluster[1]), held)
                self.assertGreater(revision(cluster[1]), before["header"]["revision"])

    @each_release
    def test_directory_of_etcd(self, release):
        """Started in place of etcd, a node takes over the directory of the only member,
        if that has stopped cleanly, and a directory that etcdutl has restored."""
        with Cluster(1, start=False) as c:
            path = os.path.join(c.dir, "backup")
            etcd = os.path.join(c.dir, "etcd")
            os.symlink(BINARY, etcd)
            server = Server(release, c.dir)
            with server:
                fill(server)
                before = all_keys(server)
                ctl(server, "snapshot", "save", path)
                self.assertIn(
                    "etcd is running or was killed", run(etcd, "--name=n1", "--data-dir=" + server.data, status=1)
                )
            here = Release("here", etcd, release.client, release.tool)
            server.release = here
            for new in [server] + [here.restore(path, c.dir)] * (release.name != "3.4"):
                with new:
                    self.assertEqual(all_keys(new)["kvs"], before["kvs"])
                    self.assertGreater(revision(new), before["header"]["revision"])
                    ctl(new, "put", "a", "later")
                with new:
                    self.assertEqual(ctl(new, "get", "a"), "a\nlater\n")

    @each_release
    def test_users(self, release):
        """Users and roles move from etcd to a node and back: permissions for keys,
        ranges and prefixes, and a user without a password."""
        permissions = (
            ("--prefix=true", "readwrite", "/a/"),
            ("read", "one"),
            ("write", "c", "f"),
            ("--from-key=true", "read", "z"),
        )

        def settings(s):
            return [
                ctl(s, "--user=root:x", *what)
                for what in (
                    ("role", "get", "a"),
                    ("role", "get", "empty"),
                    ("role", "list"),
                    ("user", "get", "ann"),
                    ("user", "get", "cert"),
                    ("user", "list"),
                )
            ]

        def look(s):
            self.assertEqual(ctl(s, "--user=ann:word", "get", "/a/k"), "/a/k\n1\n")
            self.assertEqual(settings(s), before)
            self.assertIn("user name is empty", ctl(s, "get", "/a/k", status=1))
            ctl(s, "--user=ann:word", "put", "d", "1")
            ctl(s, "--user=ann:word", "get", "zz", "--from-key")
            for request in (("get", "/b"), ("get", "d"), ("put", "f", "1"), ("put", "one", "1")):
                self.assertIn("permission denied", ctl(s, "--user=ann:word", *request, status=1))
            return ctl(s, "--user=cert:x", "get", "/a/k", status=2).splitlines()[-1]

        with Cluster(1, start=False) as c, Cluster(1, start=False) as other:
            path = os.path.join(c.dir, "backup")
            with Server(release, c.dir) as server:
                ctl(server, "put", "/a/k", "1")
                ctl(server, "role", "add", "a")
                ctl(server, "role", "add", "empty")
                for permission in permissions:
                    ctl(server, "role", "grant-permission", "a", *permission)
                for user, grants in (("root:x", "root"), ("ann:word", "a"), ("ann:", "empty"), ("cert", "a")):
                    if user != "ann:":
                        ctl(server, "user", "add", user, *["--no-password"] * (user == "cert"))
                    ctl(server, "user", "grant-role", user.split(":")[0], grants)
                ctl(server, "auth", "enable")
                before = settings(server)
                refusal = look(server)
                ctl(server, "--user=root:x", "snapshot", "save", path)
            status, said = restore_here(c, path, "--old-logins")
            self.assertEqual(status, 0, said)
            c.start()
            self.assertIn("authentication failed", look(c[1]))
            again = os.path.join(c.dir, "again")
            ctl(c[1], "--user=root:x", "snapshot", "save", again)
            with release.restore(again, c.dir) as restored:
                self.assertEqual(look(restored), refusal)
            status, said = restore_here(other, path, "--without-users")
            self.assertEqual(status, 0, said)
            other.start()
            self.assertEqual(ctl(other[1], "get", "/a/k"), "/a/k\n1\n")


def without_logins(block):
    """Adapt a block to a cluster that has neither TLS nor users."""
    block = re.sub(r"raftexample user add .*\n", "", block)
    return re.sub(r" +--(dest-)?(cacert|cert|key) \S+", "", block.replace("\\\n", ""))


def wait_same(old, new, *keys):
    wait_for(lambda: ctl(new, "get", *keys) == ctl(old, "get", *keys), "the same keys")


class Manual(unittest.TestCase):
    """Run the commands of docs/from-etcd.md that move data with the newest etcd, on free ports
    and without TLS. test_from_etcd.py follows the whole page with Debian's etcd."""

    def start(self, commands, c, etcd):
        names = {
            "10.0.0.1:12380": "127.0.0.1:%d" % c[1].port,
            "10.0.0.9:2379": "127.0.0.1:%d" % etcd.port,
            "http://10.0.0.9:2380": etcd.peer_url,
            "/etc/default/raftexample": os.path.join(c.dir, "settings"),
            "/var/lib/etcd/default": etcd.data,
            "chown -R etcd:": "chown -R %d" % os.getuid(),
        }
        for name, value in names.items():
            commands = commands.replace(name, value)
        tools = os.path.join(c.dir, "bin")
        os.makedirs(tools, exist_ok=True)
        for name, path in (("raftexample", BINARY), ("etcdutl", shutil.which(releases()[-1].tool))):
            if not os.path.exists(os.path.join(tools, name)):
                os.symlink(path, os.path.join(tools, name))
        return subprocess.Popen(
            ["bash", "-ec", commands],
            cwd=c.dir,
            stdin=subprocess.DEVNULL,
            stdout=subprocess.PIPE,
            stderr=subprocess.STDOUT,
            text=True,
            env=dict(os.environ, PATH=tools + ":" + os.environ["PATH"], ETCDCTL_API="3"),
        )

    def run_all(self, commands, c, etcd):
        p = self.start(commands, c, etcd)
        said = p.communicate(timeout=120)[0]
        self.assertEqual(p.returncode, 0, said)

    def test_by_snapshot(self):
        there, _ = blocks("from-etcd.md", "Move with a snapshot")
        save, _, restore, _, _ = blocks("from-etcd.md", "Back to etcd")
        with Cluster(1, start=False) as c:
            with open(os.path.join(c.dir, "settings"), "w", encoding="utf-8") as settings:
                settings.write("RAFTEXAMPLE_MEMBERS=%s\nRAFTEXAMPLE_DATA_DIR=%s\n" % (c[1].url, c.data))
            with Server(releases()[-1], c.dir) as old:
                fill(old)
                before = all_keys(old)["kvs"]
                self.run_all(there, c, old)
            c.start()
            self.assertEqual(all_keys(c[1])["kvs"], before)
            ctl(c[1], "put", "a", "later")
            new = Server(releases()[-1], c.dir)
            shutil.copytree(old.data, new.data)
            self.run_all("export RAFTEXAMPLE_URL=10.0.0.1:12380\n" + without_logins(save) + restore, c, new)
            with new:
                self.assertEqual(all_keys(new), {**all_keys(c[1]), "header": all_keys(new)["header"]})
                self.assertEqual(revision(new), revision(c[1]))

    def test_by_mirror(self):
        there = without_logins(blocks("from-etcd.md", "Copy the keys while etcd is in use")[0])
        back = re.sub(r"(--endpoints=)(\S+) make-mirror (\S+)", r"\1\3 make-mirror \2", there)
        with Cluster(1) as c, Server(releases()[-1], c.dir) as etcd:
            for block, old, new in ((there, etcd, c[1]), (back, c[1], etcd)):
                ctl(old, "put", "before", old.port)
                mirror = self.start(block, c, etcd)
                self.addCleanup(mirror.stdout.close)
                try:
                    wait_same(old, new, "before")
                    ctl(old, "put", "during", old.port)
                    ctl(old, "del", "before")
                    wait_same(old, new, "", "--from-key")
                finally:
                    mirror.terminate()
                    mirror.wait()
