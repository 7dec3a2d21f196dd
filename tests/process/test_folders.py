"""`import DIR` and `export --into DIR` turn files into keys and back, and touch nothing else. The
output of a failed export cannot be imported."""

import fcntl
import json
import os
import random
import resource
import select
import shutil
import signal
import socket
import struct
import subprocess
import tempfile
import unittest

import pytest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, run, start_command
from tests.lib.python.folders import LIST, read_files, read_tree, write_files
from tests.lib.python.importing import TTL
from tests.lib.python.keys import b64, delete_all, stored
from tests.lib.python.namespaces import own_mounts
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY, PATIENCE
from tests.lib.python.small_volume import can_mount
from tests.lib.python.waiting import wait_for


class WithFolder(unittest.TestCase):
    """All tests of a class share a node, but each has its own keys and folders."""

    @classmethod
    def setUpClass(cls):
        c = cls.enterClassContext(Cluster(1))
        cls.node, cls.url = c[1], client_url(c[1])

    def setUp(self):
        # An export syncs its files, which is slow while other tests write to the disk.
        self.top = self.enterContext(tempfile.TemporaryDirectory(dir="/dev/shm" if os.path.isdir("/dev/shm") else None))
        self.dir = os.path.join(self.top, "app")
        delete_all(self.node)

    def path(self, name):
        return os.path.join(self.dir, name)

    def set_keys(self, files):
        """Make these the only keys, below /c/. Return the revision."""
        delete_all(self.node)
        for name, value in files.items():
            r = self.node.http(
                "POST", "/v3/kv/put", json.dumps({"key": b64(b"/c/" + os.fsencode(name)), "value": b64(value)}).encode()
            )
            self.assertEqual(r.status, 200, r.body)
        return json.loads(r.body)["header"]["revision"]


class Export(WithFolder):
    def export(self, *flags, prefix="/c/", source=None, status=0):
        r = run("export", source or self.url, prefix, "--into", self.dir, *flags)
        self.assertEqual(r.returncode, status, r.stderr)
        return r

    def deploy(self, files):
        self.set_keys(files)
        return self.export()

    def test_times_and_modes(self):
        self.deploy({"same": b"1", "db/changed": b"1", "old/gone": b"1"})
        self.assertEqual([os.stat(self.path(n)).st_mode & 0o777 for n in ("", "db", "same")], [0o700, 0o700, 0o600])
        os.utime(self.path("same"), (5, 5))
        os.chmod(self.path("db/changed"), 0o754)
        os.chmod(self.dir, 0o755)
        if os.getuid() == 0:
            os.chown(self.path("db/changed"), 7, 8)
        before = os.stat(self.path("db/changed"))
        with open(self.path("db/changed"), "rb") as reader:
            r = self.deploy({"same": b"1", "db/changed": b"2", "new/file": b""})
            self.assertEqual(reader.read(), b"1")
        self.assertIn("2 written, 1 deleted, 1 unchanged", r.stdout)
        self.assertEqual(sorted(os.listdir(self.dir)), [LIST, "db", "new", "same"])
        self.assertEqual(os.stat(self.path("same")).st_mtime, 5)
        after = os.stat(self.path("db/changed"))
        self.assertEqual((after.st_mode, after.st_uid, after.st_gid), (before.st_mode, before.st_uid, before.st_gid))
        self.assertEqual([os.stat(self.path(n)).st_mode & 0o777 for n in ("new", "new/file")], [0o750, 0o640])
        os.utime(self.dir, (5, 5))
        self.export()
        self.assertEqual(os.stat(self.dir).st_mtime, 5)

    def test_other_files_stay(self):
        self.deploy({"db/ours": b"1"})
        theirs = {"db/theirs": b"x", "other": b"x"}
        write_files(self.dir, theirs)
        for name in ("other", "other/below", "db", "db/theirs"):
            self.set_keys({"a": b"1", name: b"2"})
            self.assertIn("move it away", self.export(status=1).stderr)
            self.assertEqual(read_files(self.dir), {"db/ours": b"1", **theirs})
        self.deploy({"a": b"1"})
        self.assertEqual(read_files(self.dir), {"a": b"1", **theirs})

    def test_links_are_not_followed(self):
        self.deploy({"db/port": b"1", "file": b"1"})
        outside = os.path.join(self.top, "outside")
        os.rename(self.path("db"), outside)
        os.symlink(outside, self.path("db"))
        os.remove(self.path("file"))
        os.symlink(outside + "/port", self.path("file"))
        for name in ("db/port", "db/new", "file"):
            self.set_keys({name: b"2"})
            self.export(status=1)
        self.deploy({"other": b"1"})
        self.assertEqual(read_files(outside), {"port": b"1"})
        self.assertEqual(sorted(os.listdir(self.dir)), [LIST, "db", "file", "other"])

    def test_keys_that_cannot_be_files(self):
        bad = [
            "",
            "../up",
            "x/./y",
            "/abs",
            "x//y",
            "x/",
            "nul\0",
            "n" * 256,
            "d/" * 2100 + "f",
            ".git/config",
            "x/.GIT",
            LIST,
            ".raftexample-new/0",
            "a",
        ]
        self.set_keys(dict.fromkeys([*bad, "a.b", "a/b/c", "good"], b"1"))
        lines = self.export(status=1).stderr.splitlines()[:-1]
        self.assertCountEqual([line.split(": ")[0] for line in lines], ["/c/" + n.replace("\0", r"\x00") for n in bad])
        self.assertIn("such as /c/a/b/c", lines[-1])
        self.assertEqual(os.listdir(self.top), [])

    def test_wrong_prefix_changes_nothing(self):
        self.deploy({"a": b"1", "sub/b": b"2"})
        self.assertIn("no key begins with /d/", self.export(prefix="/d/", status=1).stderr)
        self.assertIn("holds the files of /c/", self.export(prefix="/c/sub/", status=1).stderr)
        self.assertIn("such as /c/", self.export(prefix="/c", status=2).stderr)
        self.assertEqual(read_files(self.dir), {"a": b"1", "sub/b": b"2"})

    def test_only_the_same_cluster_can_empty_a_folder(self):
        self.assertIn("no key begins with /c/", self.export(status=1).stderr)
        self.deploy({"a": b"1", "sub/b": b"2"})
        with Cluster(1) as other:
            self.assertIn("may not be the cluster", self.export(source=client_url(other[1]), status=1).stderr)
        self.export("--at", "1", status=1)
        self.assertEqual(read_files(self.dir), {"a": b"1", "sub/b": b"2"})
        delete_all(self.node)
        self.node.put("/c/lock", b"me", headers=TTL)
        for n_deleted in 2, 0:
            r = self.export()
            self.assertIn("%d deleted" % n_deleted, r.stdout)
            self.assertIn("has a lease: /c/lock\n", r.stderr)
            self.assertEqual(os.listdir(self.dir), [LIST])

    def test_prefix_whose_keys_are_no_files(self):
        self.set_keys({"": b"", "gone.raftexample-executable": b""})
        self.node.put("/l/lock", b"me", headers=TTL)
        for prefix in "/c/", "/l/":
            self.assertIn(
                "only keys that are no files begin with " + prefix, self.export(prefix=prefix, status=1).stderr
            )

    def test_equal_files_are_taken_over(self):
        files = {"a": b"1", "sub/b": b"1", "gone": b"1"}
        write_files(self.dir, files)
        os.chmod(self.path("a"), 0o755)
        self.assertIn("1 written, 0 deleted, 2 unchanged", self.deploy(files).stdout)
        self.deploy({"a": b"2", "sub": b"2"})
        self.assertEqual(read_tree(self.dir), {"a": (b"2", False), "sub": (b"2", False)})

    def test_only_the_right_to_execute_follows_the_keys(self):
        self.deploy({"run": b"1"})
        os.chmod(self.path("run"), 0o640)
        for keys, mode in ({"run.raftexample-executable": b""}, 0o750), ({}, 0o640):
            self.assertIn("1 written", self.deploy({"run": b"1", **keys}).stdout)
            self.assertEqual(os.stat(self.path("run")).st_mode & 0o777, mode)

    def test_marks_that_an_older_export_has_made_into_files(self):
        """Release 0.9 takes a mark for an ordinary key. The last mark here is somebody else's file."""
        mark = ".raftexample-executable"
        files = {"run": b"1", "run" + mark: b"", "sub/gone": b"1", "sub/gone" + mark: b"", "x": b"1", "x" + mark: b"1"}
        listed = "".join('{"key":"%s"}\n' % name for name in ["/c/", "sub/", *files])
        write_files(self.dir, {**files, LIST: listed.encode()})
        self.assertIn("1 written, 3 deleted", self.deploy({"run": b"1", "run" + mark: b"", "x": b"1"}).stdout)
        self.assertCountEqual(os.listdir(self.dir), [LIST, "run", "x", "x" + mark])
        self.assertEqual(read_tree(self.dir)["run"], (b"1", True))
        self.assertIn("0 written, 0 deleted", self.export().stdout)

    def test_file_that_replaces_a_deleted_executable_is_none(self):
        self.deploy({"run": b"1", "run.raftexample-executable": b"", "run2": b"1"})
        run("del", self.url, "/c/run", status=0)
        self.assertEqual(list(stored(self.node)), [b"/c/run2"])
        run("put", self.url, "/c/run", "2", status=0)
        self.export()
        self.assertEqual(read_tree(self.dir), {"run": (b"2", False), "run2": (b"1", False)})

    @unittest.skipUnless(hasattr(os, "setxattr"), "needs the ACLs of Linux")
    def test_acls_and_attributes(self):
        def acl(user):
            """The owner may read and write, `user` may read, and the group may not."""
            entries = (1, 6, -1), (2, 4, user), (4, 0, -1), (16, 4, -1), (32, 0, -1)
            return struct.pack("<I", 2) + b"".join(struct.pack("<HHi", *e) for e in entries)

        def attributes(name):
            return {a: os.getxattr(self.path(name), a) for a in os.listxattr(self.path(name))}

        self.deploy({"sub/shared": b"1", "sub/plain": b"1"})
        try:
            os.setxattr(self.path("sub/shared"), "system.posix_acl_access", acl(4001))
            os.setxattr(self.path("sub/shared"), "user.note", b"ours")
        except OSError as e:
            self.skipTest("this volume has no such attributes: %s" % e)
        os.setxattr(self.path("sub"), "system.posix_acl_default", acl(4002))
        before = attributes("sub/shared"), attributes("sub/plain")
        self.deploy({"sub/shared": b"2", "sub/plain": b"2", "sub/new/file": b"2"})
        self.assertEqual((attributes("sub/shared"), attributes("sub/plain")), before)
        self.assertIn(struct.pack("<HHi", 2, 4, 4002), attributes("sub/new/file")["system.posix_acl_access"])

    @unittest.skipUnless(os.getuid() == 0 and can_mount(), "needs the right to mount")
    def test_bind_mounts(self):
        write_files(self.top, {"host/file": b"1"})
        self.deploy({"a": b"1", "sub/b": b"1", "z": b"1"})
        with own_mounts():
            os.mkdir(self.top + "/volume")
            subprocess.run(["mount", "--bind", self.top + "/volume", self.path("sub")], check=True)
            for files in {"a": b"2", "sub/b": b"2", "sub/c/d": b"2", "z": b"1"}, {"a": b"2", "z": b"1"}:
                self.deploy(files)
                self.assertEqual(read_files(self.dir), files)
            subprocess.run(["mount", "--bind", self.top + "/host/file", self.path("z")], check=True)
            for keys in {"a": b"3", "z": b"3"}, {"a": b"3"}:
                self.set_keys(keys)
                self.assertIn("z: it is a mount point", self.export(status=1).stderr)
                self.assertEqual(read_files(self.dir), files)

    def test_it_says_that_it_waits(self):
        self.deploy({"a": b"1"})
        fd = os.open(self.dir, os.O_RDONLY)
        self.addCleanup(os.close, fd)
        fcntl.flock(fd, fcntl.LOCK_EX)
        with start_command("export", self.url, "/c/", "--into", self.dir) as export:
            try:
                said = wait_for(lambda: select.select([export.stderr], [], [], 0)[0], "a message")[0].readline()
                self.set_keys({"a": b"2"})
            finally:
                fcntl.flock(fd, fcntl.LOCK_UN)
            self.assertEqual(export.wait(60 * PATIENCE), 0)
        self.assertIn("waiting for another export", said)
        self.assertEqual(read_files(self.dir), {"a": b"2"})

    def test_whole_export_of_consul(self):
        def load(keys):
            text = json.dumps([{"key": k, "flags": 0, "value": b64(v)} for k, v in keys.items()])
            return run("import", self.url, "-", "--to", "/c/", stdin=text, status=0).stderr

        self.assertNotIn("warning", load({"app/": b"", "app/db/": b"", "app/db/port": b"1", "empty/": b"", "b": b""}))
        self.export()
        self.assertEqual(read_files(self.dir), {"app/db/port": b"1", "b": b""})
        self.assertEqual(os.listdir(self.path("empty")), [])
        self.assertIn("/c/x: it is also a folder, with keys such as /c/x/y", load({"x": b"1", "x/y": b"1"}))

    def test_earlier_states(self):
        old, new = {"a": b"\xff", "b/c/d": b""}, {"a/b": b"1", "b": b"2"}
        revision = self.set_keys(old)
        backup = os.path.join(self.top, "backup")
        self.assertEqual(run("backup", self.url, backup).returncode, 0)
        for flags, source in ((["--at", revision], None), ([], backup)):
            self.deploy(new)
            self.assertEqual(read_files(self.dir), new)
            self.export(*flags, source=source)
            self.assertEqual(read_files(self.dir), old)

    def test_exports_at_once(self):
        for version in (b"1", b"2"):
            files = {"%d/%d" % (i % 7, i + int(version)): version for i in range(50)}
            self.set_keys(files)
            exports = [
                start_command("export", self.url, "/c/", "--into", self.dir, stdout=subprocess.DEVNULL, stderr=None)
                for _ in range(4)
            ]
            self.assertEqual([e.wait(60 * PATIENCE) for e in exports], [0] * 4)
            self.assertEqual(read_files(self.dir), files)


class FailedExport(WithFolder):
    def check_refused(self, output, reason="the export that wrote it has failed"):
        """Not even a good export before and after it makes up for a failed one."""
        good = '{"key":"/c/0","value":"1"}\n'
        for text in (output.decode(), good + output.decode() + good):
            r = run("import", self.url, "-", "--prune", "/c/", "--yes", stdin=text)
            self.assertEqual(r.returncode, 1)
            self.assertIn(reason, r.stderr)

    def test_before_the_first_key(self):
        for words in ([self.url, "--at", "999999"], [self.url, "--no-such-flag"], [self.dir]):
            self.check_refused(run("export", *words).stdout.encode())

    def test_signal_before_the_first_key(self):
        for number in (signal.SIGINT, signal.SIGTERM):
            with (
                socket.create_server(("127.0.0.1", 0)) as silent,
                start_command(
                    "export",
                    "http://127.0.0.1:%d" % silent.getsockname()[1],
                    text=False,
                    preexec_fn=lambda: signal.signal(signal.SIGINT, signal.SIG_DFL),
                    stderr=None,
                ) as export,
                silent.accept()[0],
            ):
                export.send_signal(number)
                self.check_refused(export.stdout.read())
                self.assertEqual(export.wait(), -number)

    def test_signal_half_way(self):
        self.set_keys({str(i): b"x" * 4000 for i in range(50)})
        for number in (signal.SIGTERM, signal.SIGKILL):
            with start_command("export", self.url, text=False, stderr=None) as export:
                first = export.stdout.readline()
                export.send_signal(number)
                self.assertEqual(export.wait(60 * PATIENCE), -number)
                self.check_refused(first + export.stdout.read(), "line ")

    def test_file_that_is_full_after_a_line(self):
        self.set_keys({str(i): b"x" * 100 for i in range(3)})
        size = run("export", self.url).stdout.index("\n") + 1
        with tempfile.TemporaryFile() as f:
            run(
                "export", self.url, stdout=f, preexec_fn=lambda: resource.setrlimit(resource.RLIMIT_FSIZE, (size, size))
            )
            f.seek(0)
            self.check_refused(f.read())


class Import(WithFolder):
    def load(self, status=0):
        r = run("import", self.url, self.dir, "--to", "/c/")
        self.assertEqual(r.returncode, status, r.stderr)
        return r

    def test_what_is_left_out(self):
        write_files(
            self.dir, dict.fromkeys([".git/config", "sub/.git", "sub/a", ".env", LIST, ".raftexample-new/0"], b"1")
        )
        os.symlink("sub/a", self.path("file"))
        os.symlink(self.path("sub"), self.path("folder"))
        self.load()
        self.assertCountEqual(stored(self.node), [b"/c/.env", b"/c/file", b"/c/folder/a", b"/c/sub/a"])

    def test_names_that_cannot_be_files(self):
        write_files(self.dir, {"a": b"1"})
        for prefix in "/c//", "//", "/c//d/", "/c/../", "/c/.git/":
            self.assertIn("cannot be a folder", run("import", self.url, self.dir, "--to", prefix, status=2).stderr)
        line = '{"key":"/a","value":"1"}'
        self.assertIn("two slashes", run("import", self.url, "-", "--to", "/c/", stdin=line, status=1).stderr)
        write_files(self.dir, {"a.raftexample-executable": b""})
        self.assertIn("a.raftexample-executable: the name is reserved", self.load(status=1).stderr)
        self.assertEqual(stored(self.node), {})

    def test_names_are_not_glued_to_the_new_prefix(self):
        for key, flags, result in (
            ("app/a", ["--to", "/c"], None),
            ("app/a", ["--from", "app/", "--to", "/c"], None),
            ("/app/a", ["--from", "/app/", "--to", "/c"], None),
            ("/app/a", ["--to", "/c"], b"/c/app/a"),
            ("app/a", ["--from", "app", "--to", "/c"], b"/c/a"),
            ("/app1", ["--from", "/app", "--to", "/c"], b"/c1"),
        ):
            with self.subTest(key=key, flags=flags):
                delete_all(self.node)
                line = json.dumps({"key": key, "value": "1"})
                r = run("import", self.url, "-", *flags, stdin=line, status=0 if result else 1)
                self.assertEqual(list(stored(self.node)), [result] if result else [])
                self.assertEqual("let --to end in a slash" in r.stderr, result is None)

    def test_plan_speaks_of_modes_and_has_no_values(self):
        self.set_keys({"env": b"old secret", "run": b"1", "stop": b"1", "stop.raftexample-executable": b""})
        write_files(self.dir, {"env": b"new secret", "run": b"1", "stop": b"1"})
        os.chmod(self.path("run"), 0o755)
        self.assertEqual(
            run("import", self.url, self.dir, "--to", "/c/", "--dry-run", status=0).stdout,
            "change: /c/env\nexecutable: /c/run\nnot executable: /c/stop\n"
            "3 keys would be set: 0 new, 1 with another value, 2 with another mode, 0 unchanged\n",
        )
        before = stored(self.node)
        run("import", self.url, self.dir, "--to", "/c/", "--missing", status=0)
        self.assertEqual(stored(self.node), before)

    def test_mount_of_kubernetes(self):
        write_files(self.dir, {"..2027_01_05/app.yaml": b"1"})
        os.symlink("..2027_01_05", self.path("..data"))
        os.symlink("..data/app.yaml", self.path("app.yaml"))
        self.load()
        self.assertEqual(stored(self.node), {b"/c/app.yaml": b"1"})

    def test_refusals(self):
        write_files(self.top, {"app/a": b"1", "app/.git/config": b"token", "app2/secret": b"1"})
        for target, reason in (
            ("../app2/secret", "leaves the folder"),
            ("..", "leaves the folder"),
            (".git/config", "a file of git"),
            ("none", "points to nothing"),
            (".", "leads back"),
            ("z", "symbolic links"),
        ):
            os.symlink(target, self.path("z"))
            self.assertRegex(self.load(status=1).stderr, "app/z/?: .*" + reason)
            os.remove(self.path("z"))
        os.mkfifo(self.path("z"))
        self.assertIn("app/z: a pipe", self.load(status=1).stderr)
        self.assertEqual(stored(self.node), {})


@pytest.mark.needs("mkfs.exfat", "mount.exfat-fuse")
@unittest.skipUnless(os.getuid() == 0 and os.path.exists("/dev/fuse") and can_mount(), "needs the right to mount")
class VolumeThatIgnoresCase(WithFolder):
    def test_renames_and_twins(self):
        def export(files, status=0):
            self.set_keys(files)
            return run("export", self.url, "/c/", "--into", self.dir, status=status).stderr

        image = self.top + "/image"
        os.mkdir(self.dir)
        with open(image, "wb") as f:
            f.truncate(8 << 20)
        subprocess.run(["mkfs.exfat", image], check=True, capture_output=True)
        with own_mounts():
            if subprocess.run(["mount", "-t", "exfat-fuse", "-o", "loop", image, self.dir], check=False).returncode:
                self.skipTest("this machine has no loop devices")
            try:
                for files in {"App": b"1", "Sub/a": b"1"}, {"app": b"1", "sub/a": b"1"}, {"APP/a": b"1", "sub/A": b"2"}:
                    export(files)
                    self.assertEqual(read_files(self.dir), files)
                for twins in {"sub/a": b"2"}, {"x": b"1", "X": b"2"}:
                    self.assertIn("cannot tell this name", export({**files, "APP/a": b"new", **twins}, status=1))
                    self.assertEqual(read_files(self.dir), files)
            finally:
                subprocess.run(["umount", self.dir], check=True)


def random_files(rng):
    """Names come from few pieces, so that they recur as files and as folders."""
    pieces = ["a", " ", "é", "e\u0301", "%", "%20", "%C3%A9", "?", "#", "\n", "\udcff", "\\", '"', "..x", "-"]
    files = {}
    for _ in range(rng.randint(1, 40)):
        name = "/".join("".join(rng.choices(pieces, k=rng.randint(1, 2))) for _ in range(rng.randint(1, 3)))
        if not any(other.startswith(name + "/") or name.startswith(other + "/") for other in files):
            files[name] = rng.choice([b"", b"text\r\n", rng.randbytes(rng.randint(1, 3000))])
    return files


@unittest.skipUnless(os.uname().sysname == "Linux", "other systems do not keep every file name as it is")
class RoundTrip(unittest.TestCase):
    def test_random_folders_with_a_login_for_one_prefix(self):
        seed = int(os.environ.get("SEED", "1"))
        rng = random.Random(seed)
        with SecretCluster(1) as c, tempfile.TemporaryDirectory(dir="/dev/shm") as top:
            node, source, copy = c.listed[0], top + "/source", top + "/copy"

            def login(name, right):
                self.assertEqual(node.run("user", "add", name, right, "/config/").returncode, 0)
                return {"RAFTEXAMPLE_URL": node.client_url, "RAFTEXAMPLE_LOGIN": os.path.join(c.dir, name + ".pem")}

            def deploy():
                files = random_files(rng)
                shutil.rmtree(source, ignore_errors=True)
                write_files(source, files)
                done = node.run("import", source, "--to", "/config/", "--prune", "/config/", "--yes", env=writer)
                self.assertEqual(done.returncode, 0, (seed, done))
                return files

            def is_copied():
                try:
                    return read_files(copy) == files
                except OSError:  # an export is at work
                    return False

            writer, reader, stranger = login("ci", "--write"), login("app", "--read"), login("gone", "--read")
            for _ in range(15):
                files = deploy()
                done = node.run("export", "/config/", "--into", copy, env=reader)
                self.assertEqual(read_files(copy), files, (seed, done))

            self.assertEqual(node.run("user", "remove", "gone").returncode, 0)
            self.assertEqual(node.run("export", "/config/", "--into", copy, env=stranger).returncode, 1)
            self.assertEqual(read_files(copy), files)

            with start_command(
                "watch",
                "/config/",
                "--",
                BINARY,
                "export",
                "/config/",
                "--into",
                copy,
                env=reader,
                stdout=subprocess.DEVNULL,
                stderr=None,
            ) as watch:
                try:
                    for _ in range(2):
                        files = deploy()
                        wait_for(is_copied, "the files")
                finally:
                    watch.terminate()
