"""Mistakes of new users: the log contains the mistake and the next step. If nothing was
written yet, nothing is lost."""

import json
import os
import shutil
import subprocess
import unittest

from tests.lib.python import clock
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.proxy import FakeServer
from tests.lib.python.waiting import wait_for


class Mistakes(unittest.TestCase):
    def check_join_forgotten(self, level):
        with TimedCluster(3, start=False) as c:
            for node in c.nodes:
                node.start(level=level)
            c.hurry_until(c.leader, "a leader")  # level 1 waits for the election timeout
            c.wait_level(level)
            four = c.add_node(4)
            self.assertEqual(c[1].http("POST", "/4", four.url).status, 204)
            four.join = False
            four.start(wait=False, level=level)
            self.assertEqual(four.wait_exit(), 1)
            error = four.said(" error ")[0]
            self.assertIn("--join is missing", error)
            # As the log suggests, the same id can be used again.
            self.assertIn("raftexample-4 and raftexample-4-snap", error)
            shutil.rmtree(four.wal_dir)
            shutil.rmtree(four.snap_dir)
            four.join = True
            four.start()
            wait_for(lambda: four.put("/k", "v").status == 204, "a write")

    def test_join_forgotten(self):
        """At level 1, the new node takes part until the log shows the mistake. At level
        2, the members refuse it."""
        for level in (1, 2):
            with self.subTest(level=level):
                self.check_join_forgotten(level)

    def test_join_and_level_forgotten(self):
        with TimedCluster(3, start=False) as c:
            for node in c.nodes:
                node.start(level=1)
            c.hurry_until(c.leader, "a leader")
            c.wait_ready()
            four = c.add_node(4)
            self.assertEqual(c[1].http("POST", "/4", four.url).status, 204)
            four.join = False
            four.start()
            c.hurry_until(lambda: four.said("--level 2") and four.said("--join"), "both flags")

    def test_join_without_the_post(self):
        with TimedCluster(3) as c:
            four = c.add_node(4)
            four.start()
            with c.hurried():
                four.wait_said("add it with raftexample member add")
            self.assertEqual(c[1].http("POST", "/4", four.url).status, 204)
            wait_for(lambda: four.put("/k", "v").status == 204, "a write")

    def lose_data(self, node):
        node.kill()
        shutil.rmtree(node.wal_dir)
        shutil.rmtree(node.snap_dir)
        node.join = True

    def test_lost_disk_is_not_joined_again(self):
        with Cluster(3) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            self.lose_data(c[3])
            c[3].start(wait=False)
            self.assertEqual(c[3].wait_exit(), 1)
            error = c[3].said(" error ")[-1]
            for word in ("is a voter of this cluster", "member replace"):
                self.assertIn(word, error)

    def test_wrong_directory_is_named_before_a_replacement(self):
        """The running members would only tell that the data is missing."""
        with Cluster(3) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            c[3].stop()
            member = ("--id", 3, "--cluster", ",".join(n.url for n in c.nodes), "--port", c[3].port)
            swapped = os.path.join(c.dir, "swapped")
            shutil.copytree(c[3].wal_dir, os.path.join(swapped, "raftexample-2"))
            for join in (("--join",), ()):  # without --join, the node creates its files
                for folder, cause in (
                    (c.data + "-misspelt", c.data + " has the data of a stopped member"),
                    (swapped, "which has the data of member 2"),
                    (c[3].wal_dir, "is the log of a member"),
                ):
                    self.assertIn(cause, command(*member, "--data-dir", folder, *join, status=1))

    def test_wrong_directory_adds_no_member(self):
        with Cluster(3) as c:
            four = c.add_node(4)
            said = command(
                "--id",
                4,
                "--cluster",
                "4=" + four.url,
                "--port",
                four.port,
                "--data-dir",
                c[3].wal_dir,
                "--join",
                client_url(c[1]),
                status=1,
            )
            self.assertIn("is the log of a member", said)
            self.assertEqual(len(c[1].status()["members"]), 3)

    def test_founding_member_comes_with_join(self):
        """A founding member that starts with --join for the first time is accepted,
        because it cannot have lost data."""
        with TimedCluster(3, clock.FEW_TICKS, start=False) as c:
            c[1].start()
            c[2].start()
            c.force_founding()
            c.hurry_until(lambda: c[1].put("/k", "v").status == 204, "a write")
            c[3].join = True
            c[3].start()
            wait_for(lambda: c[3].get("/k").body == b"v", "the write")
            c.wait_ready()
            self.lose_data(c[3])
            c[3].start(wait=False)
            self.assertEqual(c[3].wait_exit(), 1)

    def test_lost_disk_does_not_vote(self):
        """A member that lost its disk must not vote, although no other member is
        running that could refuse it. Otherwise it could elect the member that lacks a
        write."""
        with TimedCluster(3, clock.FEW_TICKS) as c:
            c[2].stop()
            wait_for(lambda: c[1].put("/k", "v").status == 204, "a write")
            self.lose_data(c[3])
            c[1].stop()
            c[3].start()
            c[2].start()
            with c.hurried():
                c[3].wait_said("raftexample recover")
                self.assertEqual(c[2].put("/k", "w").status, 503)
            c[1].start()
            wait_for(lambda: c[3].get("/k").body == b"v", "the write")

    def test_old_image_stops_and_stays_stopped(self):
        with TimedCluster(3, clock.FEW_TICKS) as c:
            c.wait_level(3)
            c[3].stop()
            images = {d: shutil.copytree(d, d + ".image") for d in (c[3].wal_dir, c[3].snap_dir)}
            c[3].start()
            for i in range(5):
                c.hurry_until(lambda i=i: c[3].put("/k%d" % i, "v").status == 204, "a write")
            c[3].stop()
            c[3].start()  # its first hello tells the others how long its log is
            c.hurry_until(lambda: c[3].get("/k4").status == 200, "a read")
            for node in (c[1], c[3]):
                node.kill()
            for d, image in images.items():
                shutil.rmtree(d)
                os.rename(image, d)
            for _ in range(2):  # the second time, nobody is left who could tell it
                c[3].start(wait=False)
                with c.hurried(pause_s=0.01):
                    self.assertEqual(c[3].wait_exit(), 1)
                error = c[3].said(" error ")[-1]
                for words in ("this disk", "raftexample member replace"):
                    self.assertIn(words, error)
                c[2].kill()
            self.assertIn("was rolled back", error)

    def test_mistyped_url_of_the_second_member(self):
        """Writes continue, because a new member has no vote before it has started."""
        with Cluster(1) as c:
            self.assertEqual(c[1].http("POST", "/2", "http://127.0.0.1:1").status, 204)
            self.assertEqual(c[1].put("/k", "v").status, 204)
            self.assertEqual(c[1].http("DELETE", "/2").status, 204)
            three = c.add_node(3)
            self.assertEqual(c[1].http("POST", "/3", three.url).status, 204)
            three.start()
            wait_for(
                lambda: [m["role"] for m in json.loads(c[1].page("/members").body)] == ["voter", "voter"], "it to vote"
            )
            self.assertEqual(three.get("/k").body, b"v")

    def test_lists_in_different_order(self):
        with Cluster(3, start=False) as c:
            c[3].urls = [c[2].url, c[1].url, c[3].url]
            for node in c.nodes:
                node.start()
            c[3].wait_said("must have the same list ID=URL,... on all nodes")

    def test_client_at_the_peer_port(self):
        """A client that uses the peer port gets the right URL, in a response of its own
        protocol."""
        call = ("-H", "Content-Type: application/grpc", "-H", "TE: trailers", "--data-binary", "")
        with Cluster(1) as c:
            right = "http://127.0.0.1:%d" % c[1].port
            for options, status in (
                ((), 404),
                (("-X", "PUT", "-d", "x"), 404),
                (("--http2-prior-knowledge",), 404),
                (("--http2-prior-knowledge", *call), 200),
            ):
                with self.subTest(options):
                    p = subprocess.run(
                        ["curl", "-sSi", "-m", "20", *options, c[1].url + "/etcdserverpb.KV/Range"],
                        capture_output=True,
                        text=True,
                    )
                    self.assertEqual(p.returncode, 0, p)
                    self.assertEqual(int(p.stdout.split()[1]), status)
                    self.assertIn(right, p.stdout)
            # A gRPC status is required, because clients repeat a call without one.
            self.assertIn("grpc-status: 12", p.stdout)

    def test_commands_at_the_peer_port(self):
        """Commands report that they need the client URL, and print nothing else,
        because an export may be the only copy of the keys."""
        with Cluster(1) as c:
            pairs = os.path.join(c.dir, "pairs")
            with open(pairs, "w", encoding="utf-8") as f:
                f.write('{"key":"/a","value":"b"}\n')
            for words in (
                ("export",),
                ("export", "/"),
                ("export", "a"),
                ("changes",),
                ("changes", "a"),
                ("undo", "/*", "--to", "5m", "--yes"),
                ("import", pairs),
                ("backup", os.path.join(c.dir, "b")),
                ("member", "list"),
                ("move-leader", "1"),
            ):
                with self.subTest(words):
                    n = 2 if words[0] == "member" else 1
                    said = command(*words[:n], c[1].url, *words[n:], status=1)
                    self.assertIn("use the client URL, not the peer URL", said)

    def test_browser_at_the_peer_port_gets_http_1(self):
        """TLS at the peer port does not offer HTTP/2 to browsers, because it would be
        refused."""
        with Cluster(1, certs="certs") as c:
            cert = os.path.join(c.certs, "node.pem")
            p = subprocess.run(
                [
                    "curl",
                    "-s",
                    "-m",
                    "20",
                    "-w",
                    "%{http_version}",
                    "--cert",
                    cert,
                    "--key",
                    os.path.join(c.certs, "node.key"),
                    "--cacert",
                    os.path.join(c.certs, "ca.pem"),
                    c[1].url + "/health",
                ],
                capture_output=True,
                text=True,
            )
            self.assertEqual(p.stdout, '{"health":"true"}\n1.1', p)

    def test_all_with_the_same_id(self):
        with Cluster(1) as c:
            again = c.add_node(2)
            again.command = lambda: c[1].command(port=again.port)
            again.start(wait=False)
            self.assertEqual(again.wait_exit(), 1)
            self.assertIn("check --id 1", again.said(" error ")[0])

    def test_directories_of_another_member(self):
        with Cluster(3) as c:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            c.wait_caught_up()
            for node in c.nodes:
                node.stop()

            def exchange():
                for a, b in ((c[2].wal_dir, c[3].wal_dir), (c[2].snap_dir, c[3].snap_dir)):
                    os.rename(a, a + ".away")
                    os.rename(b, a)
                    os.rename(a + ".away", b)

            exchange()
            c[2].start(wait=False)
            self.assertEqual(c[2].wait_exit(), 1)
            c[2].wait_said("has the data of member 3, but this is member 2: correct --id")
            exchange()
            c.start()
            self.assertEqual(c[2].get("/k").body, b"v")

    def test_log_of_another_cluster(self):
        """Two clusters of one member each have the same --wal-dir."""
        with Cluster(1, start=False) as a, Cluster(1, start=False) as b:
            a.flags["wal_dir"] = b.flags["wal_dir"] = os.path.join(a.dir, "logs")
            a.start()
            self.assertEqual(a[1].put("/k", "v").status, 204)
            a[1].wait_snapshots()
            a[1].stop()
            b[1].start(wait=False)
            self.assertEqual(b[1].wait_exit(), 1)
            b[1].wait_said("but its snapshots are missing")
            a.start()
            self.assertEqual(a[1].get("/k").body, b"v")

    def test_restored_directories_of_another_member(self):
        with Cluster(1) as c, Cluster(3, start=False) as new:
            self.assertEqual(c[1].put("/k", "v").status, 204)
            backup = os.path.join(c.dir, "backup")
            command("backup", "http://127.0.0.1:%d" % c[1].port, backup)
            command("restore", backup, "--id", "2", "--cluster", ",".join(new[2].urls), "--data-dir", new.data)
            os.rename(new[2].wal_dir, new[3].wal_dir)
            os.rename(new[2].snap_dir, new[3].snap_dir)
            new[3].start(wait=False)
            self.assertEqual(new[3].wait_exit(), 1)
            new[3].wait_said("has the data of member 2, but this is member 3")


class AnotherProgram(unittest.TestCase):
    def test_no_command_succeeds_at_its_port(self):
        """`health` goes by the status alone, because a key can replace its page. The other program
        answers every request with 200, like the default site of a proxy."""
        server = self.enterContext(FakeServer(lambda request: request.reply(200, server.body)))
        env = {"RAFTEXAMPLE_URL": "127.0.0.1:%d" % server.port}
        for server.body in (b"", b"<html>Please sign in</html>\n", b"{}\n"):
            for line in (
                "put /a 1",
                "put a 1",
                "get /a",
                "del /a",
                "del /a --prefix --yes",
                "ls",
                "ls /a",
                "changes",
                "blame /a",
                "export",
                "export /a",
                "backup -",
                "undo /* --to 5 --yes",
                "status",
                "rights",
                "member list",
                "member remove 2",
                "member demote 2",
                "member add 2 http://127.0.0.1:1",
                "move-leader 1",
            ):
                with self.subTest(line, body=server.body):
                    command(*line.split(), env=env, status=1)
