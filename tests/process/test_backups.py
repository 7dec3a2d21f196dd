"""Store backups in difficult places: a directory for several clusters, after a wrong
clock, shares with fewer functions than a disk, pipes, and full disks."""

import bz2
import errno
import gzip
import json
import lzma
import os
import pathlib
import re
import shutil
import struct
import subprocess
import unittest

from tests.lib.python.bucket import Bucket
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, finish, run, start_command
from tests.lib.python.data_files import ALONE, make_members
from tests.lib.python.faulty_disk import WithShim
from tests.lib.python.ports import free_port
from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for

DAY = 24 * 3600


def saved(said):
    """Return the path of the backup from the output of the command."""
    return said.partition(": ")[0]


def positions(node):
    """Return how far `node` remembers the logs of the other members to have got, by id."""
    path = pathlib.Path(node.snap_dir, "positions")
    return dict(struct.iter_unpack(">QQ", path.read_bytes()[:256])) if path.exists() else {}


class Backups(WithShim):
    def setUp(self):
        self.c = self.enterContext(TimedCluster(1))
        self.url = client_url(self.c[1])
        self.dir = os.path.join(self.c.dir, "kept")
        os.mkdir(self.dir)
        self.n_written = 0

    def write(self):
        self.n_written += 1
        self.assertEqual(self.c[1].put("/n", str(self.n_written)).status, 204)

    def back_up(self, *args, env=None):
        """Write a key and make a backup. Returns the name of the backup."""
        self.write()
        path = saved(command("backup", self.url, self.dir, *args, env=env))
        self.assertTrue(os.path.exists(path), path)
        return os.path.basename(path)

    def kept(self):
        return set(os.listdir(self.dir))

    def restored(self, *args, **how):
        """Restore a backup into a new cluster, and return the value of its counter."""
        with Cluster(1, start=False) as new:
            r = run(
                "restore", *args, "--id", "1", "--cluster", "1=" + new[1].url, "--data-dir", new.data, text=False, **how
            )
            self.assertEqual(r.returncode, 0, r.stderr)
            self.assertEqual(os.listdir(new.data).count("raftexample-1"), 1)
            self.assertFalse([n for n in os.listdir(new.data) if n.endswith(".part")])
            new.start()
            return int(new[1].get("/n").body)

    # --- which backups --keep keeps ---

    def test_clock_was_wrong(self):
        """One backup has a time in the future, one a time in 1970, and one a name of an
        earlier release."""
        env = self.env(self.c)
        names = []
        for offset in (0, 100 * 365 * DAY // 4, -50 * 365 * DAY, 0):
            self.disk["wall_offset_s"] = offset
            names.append(self.back_up(env=env))
        self.disk["wall_offset_s"] = 0
        self.assertEqual(len(set(re.findall(r"-(\d{4})\d{4}T", " ".join(names)))), 3)
        old = "raftexample-20991231T000000Z.backup"
        os.rename(os.path.join(self.dir, names[2]), os.path.join(self.dir, old))
        new = self.back_up("--keep", 3)
        self.assertEqual(self.kept(), {new, names[3], old})
        new = self.back_up("--keep", 1)
        self.assertEqual(self.kept(), {new})
        self.assertEqual(self.restored(os.path.join(self.dir, new)), self.n_written)

    def test_files_of_others(self):
        mine = self.back_up()
        others = {
            "notes",
            "raftexample-20200101T000000Z.backup",
            "raftexample-20200101T000000Z-before-upgrade.backup",
            mine.replace(".backup", "-keep.backup"),
            mine[:-7] + ".bak",
        }
        for name in others:
            with open(os.path.join(self.dir, name), "wb") as f:
                if name.startswith("raftexample-2020"):
                    f.write(b"another file")
                else:
                    with open(os.path.join(self.dir, mine), "rb") as backup:
                        f.write(backup.read())
        with Cluster(1) as c:
            self.assertEqual(c[1].put("/n", "1").status, 204)
            for _ in range(2):
                other = saved(command("backup", client_url(c[1]), self.dir, "--keep", 1))
            self.assertEqual(self.kept(), others | {mine, os.path.basename(other)})
        new = self.back_up("--keep", 1)
        self.assertEqual(self.kept(), others | {new, os.path.basename(other)})

    def test_at_the_same_moment(self):
        """Simultaneous backups to a directory are all kept. If they go to the same
        file, only the first succeeds."""
        with Cluster(1) as c:
            procs = [
                start_command("backup", url, self.dir, "--keep", 9) for url in (self.url, client_url(c[1]), self.url)
            ]
            names = {os.path.basename(saved(finish(p))) for p in procs}
        self.assertEqual(self.kept(), names)
        self.assertGreaterEqual(len(names), 2)
        path = os.path.join(self.dir, "one")
        self.write()
        procs = [start_command("backup", self.url, path) for _ in range(4)]
        said = [p.communicate(timeout=60 * PATIENCE) for p in procs]
        self.assertEqual(sorted(p.returncode for p in procs), [0, 1, 1, 1], said)
        self.assertEqual(self.kept(), names | {"one"})
        self.assertEqual(self.restored(path), self.n_written)

    # --- file systems with fewer functions ---

    def test_share_that_syncs_nothing(self):
        env = self.env(self.c)
        for error in (errno.EINVAL, errno.ENOTSUP, errno.ENOSYS):
            self.disk["sync_errno"] = error
            new = self.back_up("--keep", 1, env=env)
            self.assertEqual(self.kept(), {new})

    def test_full_disk(self):
        before = {self.back_up(), self.back_up()}
        env = self.env(self.c)
        for call, error in (("write_errno", errno.ENOSPC), ("sync_errno", errno.EDQUOT), ("sync_errno", errno.EIO)):
            self.disk[call] = error
            said = command("backup", self.url, self.dir, "--keep", 1, env=env, status=1)
            self.disk[call] = 0
            self.assertIn("write" if error == errno.EIO else "free some space", said)
            self.assertEqual(self.kept(), before)

    @unittest.skipUnless(os.geteuid() == 0, "only root mounts")
    def test_old_one_that_cannot_be_deleted(self):
        """If an old backup cannot be deleted, the exit status reports it, and the new
        backup is complete and named."""
        old = os.path.join(self.dir, self.back_up())
        self.write()
        r = run(
            "backup",
            self.url,
            self.dir,
            "--keep",
            "1",
            before=["unshare", "--mount", "sh", "-c", 'mount --bind "$0" "$0" && exec "$@"', old],
        )
        self.assertEqual(r.returncode, 1, r.stderr)
        self.assertIn("delete " + old, r.stderr)
        self.assertTrue(os.path.exists(saved(r.stdout)), r.stdout)

    def test_what_a_killed_command_left(self):
        left = [os.path.join(self.dir, "raftexample-%016x.part" % i) for i in range(3)]
        for path in left:
            with open(path, "w", encoding="ascii"):
                pass
        os.utime(left[0], (0, 0))
        os.utime(left[1], (4e9, 4e9))
        new = self.back_up()
        self.assertEqual(self.kept(), {new, os.path.basename(left[2])})

    # --- restoring the same backup twice ---

    def test_member_of_an_earlier_restore(self):
        """Two of three members are restored again, and the third still has the data of
        the first restore. The third must stop, whichever of them has written more."""
        backup = os.path.join(self.dir, self.back_up())
        for before, after in ((30, 3), (3, 30)):
            with self.subTest(before), TimedCluster(3, start=False) as c:
                make_members(["restore"], backup, c)
                c.start()
                for i in range(before):
                    self.assertEqual(c[1].put("/first/%d" % i, "1").status, 204)
                c.wait_caught_up()
                c.hurry_until(lambda n=before: min(positions(c[3]).get(id, 0) for id in (1, 2)) > n, "the positions")
                for node in c.nodes:
                    self.assertEqual(node.stop(), 0)
                c.pass_time(2, 2000)
                for node in c.nodes[:2]:
                    shutil.rmtree(node.wal_dir)
                    shutil.rmtree(node.snap_dir)
                    command(
                        "restore",
                        backup,
                        "--id",
                        node.id,
                        "--cluster",
                        ",".join(node.urls),
                        "--data-dir",
                        c.data,
                        env=c.clock_env(),
                    )
                    node.start()
                c.hurry_until(lambda: c[1].put("/second/0", "2").status == 204, "a leader")
                for i in range(after):
                    self.assertEqual(c[2].put("/second/%d" % i, "2").status, 204)
                c[3].start(wait=False)
                c[3].wait_exit()
                c[3].wait_said("run raftexample member replace")
                self.assertEqual(c[1].put("/second/0", "3").status, 204)
                self.assertEqual(c[2].get("/first/0").status, 404)

    # --- which member sends the backup ---

    def test_member_without_the_last_writes(self):
        with TimedCluster(3) as c:
            self.assertEqual(c[1].put("/k", "old").status, 204)
            c.wait_caught_up()
            os.rename(c[1].wal_dir, c[1].wal_dir + ".away")
            c.hurry_until(lambda: c[1].page("/health").status == 503, "the member to miss its log")
            wait_for(lambda: c[2].put("/k", "new").status == 204, "a write without it")
            urls = [client_url(n) for n in c.nodes]
            revision = c[2].get("/k").headers["etag"].strip('"')
            name = saved(command("backup", ",".join(urls), self.dir))
            self.assertTrue(name.endswith("-%s.backup" % revision), name)
            c[2].kill()
            c[3].kill()
            r = run("backup", urls[0], os.path.join(self.dir, "old"), status=0)
            self.assertIn("the last writes may be missing", r.stderr)

    def test_backup_of_a_member_that_is_cut_off_has_the_age_of_its_data(self):
        with TimedCluster(2) as c:
            self.assertEqual(c[1].put("/k", "old").status, 204)
            written = json.loads(c[1].http("GET", "/k", headers={"X-Versions": "1"}).body)["time"]
            c[2].kill()
            c.hurry_until(lambda: c[1].page("/health").status == 503, "the member to be cut off")
            c.pass_time(5)
            path = saved(command("backup", client_url(c[1]), self.dir))
            self.assertIn("the state as of " + written, command("archive", path, env={"TZ": "UTC"}))
            self.assertEqual(c[1].status()["protection"]["last_backup"], 0)

    def test_member_without_files(self):
        """The backup of a member without files is a database of etcd. It does not
        replace other backups in the directory."""
        before = [self.back_up(), self.back_up()]
        os.rename(self.c[1].wal_dir, self.c[1].wal_dir + ".away")
        self.c.hurry_until(lambda: self.c[1].page("/health").status == 503, "the member to miss its log")
        path = saved(command("backup", self.url, self.dir, "--keep", 1))
        self.assertEqual(self.kept(), {*before, os.path.basename(path)})
        self.assertEqual(self.restored(path), self.n_written)
        r = run("backup", self.url, "-", status=0, env={"TMPDIR": self.dir + "/nothing"}, text=False)
        self.assertEqual(self.restored("-", stdin=r.stdout), self.n_written)

    # --- pipes ---

    def test_pipes(self):
        """Backups through pipes also work in a container without a directory for
        temporary files."""
        self.write()
        urls = "http://127.0.0.1:%d,%s" % (free_port(), self.url)
        for tmp in (self.dir, os.path.join(self.dir, "nothing")):
            r = run("backup", urls, "-", status=0, env={"TMPDIR": tmp}, text=False)
            self.assertEqual(self.kept(), set())
            self.assertEqual(self.restored("-", stdin=r.stdout), self.n_written)
            fifo = os.path.join(self.c.dir, "fifo")
            os.mkfifo(fifo)
            with subprocess.Popen(["sh", "-c", 'cat >"$0"', fifo], stdin=subprocess.PIPE) as cat:
                cat.stdin.write(r.stdout)
                cat.stdin.close()
                self.assertEqual(self.restored(fifo), self.n_written)
            os.unlink(fifo)

    def new_backup(self):
        with open(os.path.join(self.dir, self.back_up()), "rb") as f:
            return f.read()

    def file_of(self, content):
        with open(os.path.join(self.c.dir, "file"), "wb") as f:
            f.write(content)
            return f.name

    def refusal(self, *args):
        new = os.path.join(self.c.dir, "new")
        said = command("restore", *args, *ALONE, "--data-dir", new, status=1)
        self.assertFalse(os.path.exists(new))
        return said

    def test_gzip(self):
        plain = self.new_backup()
        for packed in (gzip.compress(plain), gzip.compress(plain[:600]) + gzip.compress(plain[600:])):
            self.assertEqual(self.restored(self.file_of(packed)), 1)
            self.assertEqual(self.restored("-", stdin=packed + bytes(512)), 1)
            self.assertIn("unpack ", self.refusal(self.file_of(packed[:-1])))
        with Bucket() as bucket:
            bucket.objects["backup.gz"] = packed
            self.assertEqual(self.restored("s3://b/backup.gz", env=bucket.env), 1)

    def test_other_packers_are_named(self):
        def check(path, packer):
            self.assertIn("packed with " + packer, self.refusal(path))
            self.assertIn("packed with ", command("import", self.url, path, status=1))

        plain = self.new_backup()
        check(self.file_of(bz2.compress(plain)), "bzip2")
        check(self.file_of(lzma.compress(plain)), "xz")
        for form, packer in (("zip", "zip"), ("tar", "tar"), ("gztar", "tar")):
            check(shutil.make_archive(self.dir, form, self.dir), packer)
        command("import", self.url, self.file_of(b'{"key":"/k","value":"'.ljust(256) + b'mustard"}'))

    def test_a_backup_has_no_other_moment(self):
        plain = self.new_backup()
        for content in (gzip.compress(plain), plain):
            self.assertIn("only one state", self.refusal(self.file_of(content), "--at", 1))

    def test_without_users(self):
        self.write()
        for call, body in (
            ("user/add", {"name": "root", "password": "x"}),
            ("user/grant", {"user": "root", "role": "root"}),
            ("enable", {}),
        ):
            self.assertEqual(self.c[1].http("POST", "/v3/auth/" + call, json.dumps(body)).status, 200)
        path = saved(command("backup", self.url, self.dir, env={"RAFTEXAMPLE_USER": "root:x"}))
        self.assertEqual(self.restored(path, "--without-users"), 1)

    def test_wrong_use(self):
        command("backup", self.url, os.path.join(self.dir, "file"), "--keep", 2, status=2)
        command("backup", self.url, self.dir, "--keep", 0, status=2)
        said = command("backup", self.url, os.path.join(self.dir, "new/"), status=1)
        self.assertIn("create it first", said)
        self.assertIn("s3://BUCKET", command("backup", self.url, "s3:bucket/file", status=2))
        said = command(
            "restore", "-", "--id", 1, "--cluster", "http://127.0.0.1:9021", "--data-dir", self.dir, status=1
        )
        self.assertIn("not a backup of raftexample", said)
        self.assertEqual(self.kept(), set())
