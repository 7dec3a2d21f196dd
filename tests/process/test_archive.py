"""Restore a cluster from its archive after all machines are lost, as it was at any
second. Clients record when each write began and ended. MOMENTS is the number of seconds
that are compared."""

import glob
import json
import os
import random
import re
import shlex
import shutil
import subprocess
import threading
import time
import unittest

from tests.lib.python.archives import bases_in, replace_data, text_of, wait_archived, wait_begun
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, run, start_command
from tests.lib.python.ports import free_port
from tests.lib.python.settings import PATIENCE, SEED
from tests.lib.python.waiting import wait_for

KEYS = 4
MOMENTS = int(os.environ.get("MOMENTS", "5"))

rng = random.Random(SEED)


class Client(threading.Thread):
    """Writes one key repeatedly, and sometimes deletes it."""

    def __init__(self, cluster, key):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.key = key
        self.writes = []  # (start, end, value or None)
        self.ends = False
        self.rng = random.Random(rng.random())

    def run(self):
        n = 0
        while not self.ends:
            n += 1
            value = None if n % 10 == 0 else b"%d" % n
            node = self.rng.choice(self.cluster.nodes)
            began = self.cluster.now()
            if value is None:
                answer = node.http("DELETE", self.key)
            else:
                answer = node.put(self.key, value)
            assert answer.status == 204, answer
            self.writes.append((began, self.cluster.now(), value))
            time.sleep(self.rng.random() / 50)

    def values_at(self, second):
        """Return the possible values of the key at the beginning of this second. There
        are several if a write was in progress."""
        values = [None]
        for began, ended, value in self.writes:
            if int(ended) < second:
                values = [value]
            elif int(began) < second:
                values.append(value)
        return values


def revision_of(answer):
    return int(answer.headers["etag"].strip('"'))


def folder_of(archive, member):
    """Return the folder of a member that has been started once."""
    (folder,) = glob.glob(os.path.join(archive, "*", "%d-*" % member))
    return folder


class Archive(unittest.TestCase):
    def write_for(self, cluster, seconds):
        clients = [Client(cluster, "/k%d" % i) for i in range(KEYS)]
        for client in clients:
            client.start()
        for _ in range(10 * seconds):
            goal = sum(len(client.writes) for client in clients) + KEYS
            cluster.pass_time(0.1)
            wait_for(lambda goal=goal: sum(len(client.writes) for client in clients) >= goal, "writes")
        for client in clients:
            client.ends = True
            client.join()
        return clients

    def check(self, node, clients, second):
        for client in clients:
            answer = node.get(client.key)
            value = answer.body if answer.status == 200 else None
            self.assertIn(value, client.values_at(second), (client.key, text_of(second)))

    def check_moment(self, archive, clients, second):
        """Restore a second, and check the keys. Returns whether the archive contains
        this second."""
        with Cluster(1, start=False) as new:
            args = (
                "restore",
                archive,
                "--at",
                text_of(second),
                "--id",
                "1",
                "--cluster",
                "1=" + new[1].url,
                "--data-dir",
                new.data,
            )
            try:
                command(*args)
            except AssertionError as e:
                if "does not have this moment" not in str(e):
                    raise
                return False
            new.start()
            self.check(new[1], clients, second)
            return True

    def test_each_second_comes_back(self):
        with TimedCluster(3, start=False, back_s=3600) as c:
            archive = os.path.join(c.dir, "archive")
            c.flags["archive"] = archive
            c.start()
            wait_begun(c, archive)
            c.pass_time(1.1)  # a moment begins with its second
            begin = int(c.now()) + 1
            clients = self.write_for(c, 4 + max(MOMENTS, 10))
            end = int(c.now()) - 1
            last = {}
            for client in clients:
                last[client.key] = client.writes[-1][2]

            wait_archived(c[1])
            for node in c.nodes:
                node.kill()
            shutil.rmtree(c.data)
            for _ in range(MOMENTS):
                self.assertTrue(self.check_moment(archive, clients, rng.randint(begin, end)))
            self.check_torn(archive, clients, begin, end)
            self.check_commands(archive, clients, begin, end)

            os.mkdir(c.data)
            for node in c.nodes:  # all folders contain the same state
                command(
                    "restore",
                    folder_of(archive, node.id),
                    "--id",
                    node.id,
                    "--cluster",
                    ",".join(node.urls),
                    "--data-dir",
                    c.data,
                )
            c.start()
            for key, value in last.items():
                answer = c[2].get(key)
                self.assertEqual(answer.body if answer.status == 200 else None, value)
            c.hurry_until(lambda: len(os.listdir(archive)) == 2, "an archive of the new cluster")

    def test_the_printed_commands(self):
        """Restore one member as of some seconds ago, and the others with the commands
        that this prints. All must have the same state."""
        with TimedCluster(3, start=False, back_s=3600) as c:
            archive = os.path.join(c.dir, "archive")
            c.flags["archive"] = archive
            c.start()
            self.assertEqual(c[1].put("/a", "").status, 204)
            wait_begun(c, archive)
            middle = c.now() + 10
            for i in range(20):
                self.assertEqual(c[1].put("/a", b"%d" % i).status, 204)
                c.pass_time(1, 1000)
            wait_archived(c[1])
            for node in c.nodes:
                node.kill()
            shutil.rmtree(c.data)
            os.mkdir(c.data)
            (cluster,) = os.listdir(archive)
            said = command(
                "restore",
                archive,
                "--at",
                "%ds" % (c.now() - middle),
                "--id",
                1,
                "--cluster",
                ",".join(c[1].urls),
                "--data-dir",
                c.data,
                env=c.clock_env(),
            )
            printed = re.findall(r"^  (.* restore .*)", said, re.M)
            self.assertEqual(len(printed), 2, said)
            for line in printed:
                self.assertIn(" --at 20", line)
                subprocess.run(line, shell=True, check=True, stdout=subprocess.DEVNULL)
            for node in c.nodes:
                with open(os.path.join(node.snap_dir, "archive.json"), encoding="utf-8") as f:
                    self.assertEqual(json.load(f)["parent"]["cluster"], cluster)
            c.start()
            self.assertEqual(c[3].get("/a").status, 200)
            self.check_list(archive, cluster)

    def test_undo_before_a_restore(self):
        """After the restore of an earlier state, an undo goes back to a moment of the
        former cluster. It ignores changes that the restore has left out, and so refuses
        a moment whose state had them."""
        with TimedCluster(1, start=False, back_s=3600) as c:
            archive = os.path.join(c.dir, "archive")
            c.flags["archive"] = archive
            c.start()
            c.hurry_until(lambda: bases_in(archive), "a base")
            for key in ("/a", "/b", "/c"):
                good = revision_of(c[1].put(key, b"good"))
            for key in ("/a", "/b", "/c"):
                restored = revision_of(c[1].put(key, b"bad"))
            before_loss = text_of(c.next_second())
            lost = revision_of(c[1].put("/c", b"lost"))
            after_loss = text_of(c.next_second())
            c.hurry_until(lambda: c[1].status()["archive"]["revision"] >= lost, "the archive")
            self.assertEqual(c[1].stop(), 0)
            (parent,) = glob.glob(archive + "/*")
            replace_data(c, archive, "--at", restored)
            c.start()
            self.check_young_cluster(c)
            c.hurry_until(lambda: len(bases_in(archive)) == 2, "a new base")
            c[1].put("/b", b"worse")
            last = revision_of(c[1].put("/new", b"1"))
            c.hurry_until(lambda: c[1].status()["archive"].get("revision", 0) >= last, "the archive")
            undo = ("undo", client_url(c[1]), "/*", "--from", archive, "--to")
            for moment in (lost, after_loss):
                self.assertRegex(
                    command(*undo, moment, "--yes", status=1),
                    r"a restore has left out.*\n.*\n.* --to %d --yes\n" % restored,
                )
            for args in ([restored], [before_loss], [lost, "--by", "-"]):
                self.assertIn("2 keys would be changed", command(*undo, *args, "--dry-run"))
            said = command(*undo[:3], "--from", parent, "--to", restored, "--dry-run", status=1)
            words = shlex.split(re.search(r"^  \S+ (undo .*)", said, re.M)[1])
            self.assertIn("2 keys would be changed", command(*words))
            out = command(*undo, good, "--yes")
            self.assertIn("4 keys are as they were", out)
            for key in ("/a", "/b", "/c"):
                self.assertEqual(c[1].get(key).body, b"good")
            self.assertEqual(c[1].get("/new").status, 404)

    def test_trial_restore(self):
        """Each restore says what it leaves out. A cluster from an earlier state replaces
        the original only after a write. Until then, commands ask, and empty nodes wait."""
        with TimedCluster(1, start=False, back_s=3600) as c:
            archive = c.flags["archive"] = os.path.join(c.dir, "archive")
            c.start()
            early = wait_archived(c[1])
            for key in ("/a", "/b"):
                c[1].put(key, b"late")
            wait_archived(c[1])
            self.assertEqual(c[1].stop(), 0)
            (original,) = glob.glob(archive + "/*")
            for writes in (False, True):
                said = replace_data(c, archive, "--at", early)
                self.assertRegex(said, r"as of \S+\+09:00, [\d.]+ \w+ ago")
                self.assertIn("left out: 3 later revisions, the last one at 20", said)
                (left_out,) = self.list_left_out(said)
                self.assertEqual(left_out.count("new: late"), 2)
                n = len(bases_in(archive))
                c.start()
                c.hurry_until(lambda n=n: len(bases_in(archive)) > n, "a new base")
                if writes:
                    c[1].put("/new", b"")
                    wait_archived(c[1])
                self.assertEqual(c[1].stop(), 0)
                if not writes:
                    self.check_question(c, archive, original)
                    c.next_second()  # clusters that begin in the same second have no order
            said = command("changes", archive, "--since", "2h", status=1)
            self.assertNotIn("new: late", said)
            lists = [command(*words.split()) for words in re.findall(r"^  \S+ (changes .*)", said, re.M)]
            self.assertEqual([(x.count("new: late"), x.count("/new")) for x in lists], [(2, 0), (0, 1)])
            said = replace_data(c, archive)
            self.assertIn("has 2 keys", said)
            self.assertIn("the archive has no newer changes", said)
            for source in (archive, original):
                said = replace_data(c, source, "--at", early + 1)
                self.assertEqual(re.findall(r"left out: (\d+) later", said), ["2", "2"])
                own, restored = self.list_left_out(said)
                self.assertEqual(
                    [(text.count("new: late"), "/new" in text) for text in (own, restored)], [(1, False), (0, True)]
                )

    def list_left_out(self, said):
        """Run the commands that a restore has printed, in a shell that has the URL of a cluster."""
        env = {"RAFTEXAMPLE_URL": "http://127.0.0.1:%d" % free_port()}
        return [command(*line.split(), env=env) for line in re.findall(r"To list them: raftexample (.*)", said)]

    def check_question(self, c, archive, original):
        said = command("export", archive, status=1)
        self.assertIn("several timelines that may be meant", said)
        self.assertEqual(said.count("without writes"), 1, said)
        first, trial = re.findall(r"^  \S+ export (.*)", said, re.M)
        self.assertEqual(first, original)
        self.assertEqual([command("export", path).count('"late"') for path in (first, trial)], [2, 0])

    def test_stop_right_after_the_start(self):
        """A node that needs several turns to read its log begins to archive only 100 ms after its start."""
        with TimedCluster(1, start=False) as c:
            archive = c.flags["archive"] = os.path.join(c.dir, "archive")
            c.start()
            command(
                "import", client_url(c[1]), "-", stdin="".join('{"key":"/%d/","value":""}\n' % i for i in range(10000))
            )
            wait_archived(c[1])
            self.assertEqual(c[1].stop(), 0)
            for i in range(3):
                c[1].start()
                self.assertEqual(c[1].put("/k", b"%d" % i).status, 204)
                self.assertEqual(c[1].stop(), 0)
                self.assertIn('"value":"%d"' % i, command("export", archive, "/k"))

    def test_undo_beside_a_copy(self):
        """A machine was set back, so the archive has two pasts with the same revisions.
        An undo reads that of the running member."""
        with TimedCluster(1, start=False, back_s=3600) as c:
            archive = c.flags["archive"] = os.path.join(c.dir, "archive")
            c.start()
            wait_archived(c[1])
            self.assertEqual(c[1].stop(), 0)
            disks = [shutil.copytree(c.data, c.data + name) for name in ("-a", "-b")]

            def run_on(disk):
                c.data = disk
                c.start()

            for disk in disks:
                run_on(disk)
                good = revision_of(c[1].put("/k", disk.encode()))
                c[1].put("/k", b"bad")
                wait_archived(c[1])
                self.assertEqual(c[1].stop(), 0)
            for name in ("export", "changes"):
                said = command(name, archive, "/other/", status=1)
                self.assertEqual(len(re.findall(r'last change: "/end" at [^ ]+:$', said, re.M)), 2, said)
            for disk in disks:
                run_on(disk)
                command("undo", client_url(c[1]), "/k", "--to", good, "--from", archive, "--yes")
                self.assertEqual(c[1].get("/k").body, disk.encode())
                self.assertEqual(c[1].stop(), 0)

    def check_young_cluster(self, c):
        """A restored cluster lists the changes that it has. If the user asks for more, it says where
        they begin, in the time zone of the request."""
        c[1].put("/a", b"young")
        self.assertIn("bad -> young", command("changes", client_url(c[1])))
        for since, zone in (("2h", "+09:00"), ("2020-01-01 10:00-03:30", "-03:30")):
            r = run("changes", client_url(c[1]), "--since", since, status=0, env={"TZ": "JST-9"})
            self.assertIn("bad -> young", r.stdout)
            self.assertIn(zone + " or revision", r.stderr)

    def test_undo_without_all_values(self):
        """The member runs for a while without --archive, at first and later again. An undo
        of that time is refused, because it would miss the key /b."""
        with TimedCluster(1, start=False, back_s=3600) as c:
            archive = os.path.join(c.dir, "archive")
            c.flags["history"] = "1s"
            for value in (b"1", b"2"):
                c.start()
                first = revision_of(c[1].put("/b", value))

                def is_forgotten(first=first):
                    c[1].put("/a", b"early")
                    return c[1].get("/a", headers={"X-Revision": str(first)}).status == 410

                c.hurry_until(is_forgotten, "the first value to be forgotten")
                self.assertEqual(c[1].stop(), 0)
                n = len(bases_in(archive))
                c[1].start(archive=archive)
                c.hurry_until(lambda n=n: len(bases_in(archive)) > n, "a base")
                c[1].put("/a", b"late")
                wait_archived(c[1])
                args = ("undo", client_url(c[1]), "/*", "--from", archive, "--yes")
                said = command(*args, "--to", first - 1, status=1)
                self.assertIn(
                    "does not have this moment with all values" if value == b"1" else "export it with --at", said
                )
                command(*args, "--to", re.search(r"--to (\d+)$", said, re.M)[1])
                self.assertEqual(c[1].get("/a").body, b"early")
                self.assertEqual(c[1].stop(), 0)

    def test_changes_name_the_gap_before_a_recovery(self):
        """The last write of the old cluster reaches the new one, but not the archive."""
        with TimedCluster(1, start=False, back_s=3600) as c:
            node, archive, new = c[1], c.dir + "/archive", c.dir + "/new"
            node.start(archive=archive)
            kept = wait_archived(node)
            self.assertEqual(node.stop(), 0)
            node.start()
            lost = revision_of(node.put("/b", b"1"))
            self.assertEqual(node.stop(), 0)
            command("recover", node.wal_dir, "--id", 1, "--cluster", node.url, "--data-dir", new)
            node.start(archive=archive, data_dir=new)
            last = wait_archived(node)
            proc = start_command("changes", archive, "--since", "2h", "--json")
            self.addCleanup(proc.kill)
            shown, notes = proc.communicate(timeout=60 * PATIENCE)
            self.assertEqual(proc.returncode, 1, notes)
            self.assertEqual([json.loads(line)["revision"] for line in shown.splitlines()], [kept, last])
            self.assertIn("after revision %d and up to %d are missing" % (kept, lost), notes)
            since = re.search(r"--since (\d+)", notes)[1]
            self.assertEqual(json.loads(command("changes", archive, "--since", since, "--json"))["revision"], last)

    def check_list(self, archive, cluster):
        """The list has the cluster, and finds a damaged file."""
        base = min(glob.glob(os.path.join(archive, cluster, "*", "base-*.gz")))
        folder = os.path.dirname(base)
        line = command("archive", os.path.dirname(folder), "--json", "--verify")
        self.assertEqual(json.loads(line)["keys"], 2)
        self.assertEqual(json.loads(line)["problems"], [])
        self.assertIn("no file is damaged", command("archive", os.path.dirname(folder), "--verify"))
        self.assertNotIn("damaged", command("archive", os.path.dirname(folder)))
        with open(base, "r+b") as f:
            f.seek(60)
            byte = f.read(1)[0]
            f.seek(60)
            f.write(bytes([byte ^ 1]))
        said = run("archive", archive, "--verify")
        self.assertEqual(said.returncode, 1)
        self.assertRegex(said.stdout, r"\d (bytes|KiB|MiB)\n  problem: ")
        self.assertIn("problem: " + base, said.stdout)

    def check_commands(self, archive, clients, begin, end):
        """The commands read the archive without a running node."""
        for second in range(begin, end):
            found = dict(
                re.findall(r'"key":"(\S+?)","value":"(\d+)"', command("export", archive, "/k", "--at", text_of(second)))
            )
            for client in clients:
                value = found.get(client.key)
                self.assertIn(value and value.encode(), client.values_at(second))
        for client in clients:
            lines = [
                json.loads(line)
                for line in command(
                    "changes", archive, client.key, "--since", text_of(begin - 1), "--json"
                ).splitlines()
            ]
            values = [line["value"].encode() if "value" in line else None for line in lines]
            self.assertEqual(values, [value for _, _, value in client.writes])
            self.assertEqual([line.get("before") for line in lines[1:]], [line.get("value") for line in lines[:-1]])

    def check_torn(self, archive, clients, begin, end):
        """A file of a member is cut at a random byte. Each second must be
        restored correctly, or be reported as missing."""
        copy = shutil.copytree(folder_of(archive, 2), archive + "-torn")
        path = rng.choice(sorted(glob.glob(os.path.join(copy, "changes-*.gz"))))
        size = os.path.getsize(path)
        os.truncate(path, rng.randint(size // 3, size))
        found = [self.check_moment(copy, clients, s) for s in sorted(rng.randint(begin, end) for _ in range(MOMENTS))]
        self.assertEqual(found, sorted(found, reverse=True))
