"""The process of a node with --members: its flags, its ports while it waits, starting over,
and who may take a seat. The simulator has the accidents, and tests/faults/judge.py has them
with real processes."""

import glob
import json
import os
import shutil
import socket
import subprocess
import tempfile
import unittest
import unittest.mock

from tests.lib.python.commands import client_url, command, run
from tests.lib.python.compiling import preloaded_library, preloading
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import Closed, http
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS, PATIENCE
from tests.lib.python.tls import make_certificates
from tests.lib.python.users import basic, enable_users, user_env
from tests.lib.python.waiting import wait_for

SILENT_NAMES = "tests/lib/python/silent_names.c"


def prepare():
    preloaded_library(SILENT_NAMES)


def names_of(node):
    """Return the names that `member list` reads."""
    r = node.http("POST", "/v3/cluster/member/list", "{}")
    return sorted(m["name"] for m in json.loads(r.body)["members"])


class Flags(unittest.TestCase):
    def test_mistakes(self):
        two = "--members=a=http://127.0.0.1:1,b=http://127.0.0.1:2"
        for args, env, text in (
            ([two, "--id=1"], {}, "--members excludes --id"),
            ([two], {"RAFTEXAMPLE_CLUSTER": "http://127.0.0.1:1"}, "--members excludes"),
            ([two, "--join"], {}, "--members excludes"),
            ([two, "--moved"], {}, "--members excludes"),
            ([two, "--level=2"], {}, "--level below 3"),
            (["--if-empty=restore"], {}, "--if-empty restore needs --members"),
            ([two, "--if-empty=never"], {}, "is not found, restore or wait"),
            ([two, "--if-empty=restore"], {}, "needs --archive"),
            (["--members=db1"], {}, "--members: "),
            ([two], {}, "several members could be"),
            ([two], {"RAFTEXAMPLE_NAME": "c"}, "no member is c: add this machine"),
            (["--members=https://127.0.0.1:1"], {}, "https:// needs --secret, or --peer-cert"),
        ):
            with self.subTest(args), tempfile.TemporaryDirectory() as d:
                done = run(*args, cwd=d, env=env, end=30)
                self.assertEqual((done.returncode, os.listdir(d)), (2, []), done.stderr)
                self.assertIn(text, done.stderr)

    def spawned(self, members, *args):
        """Start a node in a directory of its own. The name silent.test does not resolve."""
        d = tempfile.mkdtemp()
        self.addCleanup(shutil.rmtree, d)
        p = Process(d + "/log")
        p.port = free_port()
        p.spawn(
            [BINARY, "--members", members, "--port", str(p.port), *args],
            d,
            preloading(preloaded_library(SILENT_NAMES), NO_SYSTEM_CAS),
        )
        self.addCleanup(lambda: self.assertEqual(p.stop(), 0))
        return p

    def test_finding_itself(self):
        """By its host name, by --name as a host, and by the only address that is here."""
        here, other = "http://127.0.0.1:%d", "http://127.0.0.1:%d" % free_port()
        host = socket.gethostname()
        for members, args, name in (
            ("%s=%s,b=%s" % (host, here, other), [], host),
            ("http://localhost:%d," + other, ["--name=localhost"], "localhost"),
            (here + ",http://silent.test:1", [], "127.0.0.1"),
        ):
            if name.isdigit():
                continue  # no valid name
            with self.subTest(members):
                port = free_port()
                p = self.spawned(members % port, *args)
                p.wait(lambda p=p: p.said("waiting for"), "a reason")
                self.assertIn(name + " has no data", p.log())
                self.assertRegex(json.loads(http(p.port, "GET", "/status").body)["seat"], ":%d$" % port)
        self.assertIn("silent.test, which may have data: its name does not resolve", p.log())

    def test_own_name_that_does_not_resolve(self):
        for args, text in (
            ([], "some hosts do not resolve"),
            (["--name=silent", "--insecure"], "listen on silent.test:1"),
        ):
            p = self.spawned("http://silent.test:1", *args)
            p.wait(lambda p=p: p.said("waiting: "), "a reason")
            self.assertIn(text, p.log())


class Waiting(unittest.TestCase):
    def test_ports_of_a_waiting_node(self):
        with SeatedCluster(2, start=False) as c, socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as manager:
            first, last = sorted(c.nodes, key=lambda n: n.url)
            why = "waiting for %s, which may have data: " % last.name
            manager.bind(c.dir + "/notify")
            manager.settimeout(60 * PATIENCE)
            metrics = free_port()
            first.start(env={"NOTIFY_SOCKET": c.dir + "/notify"}, listen_metrics=":%d" % metrics)
            c.wait_reason(first, why)
            states = b""
            while b"READY=1" not in states or b"STATUS=" + why.encode() not in states:
                states += manager.recv(1000)
            for port in (first.port, first.peer_port, metrics):
                for path, status in (
                    ("/livez", 200),
                    ("/health?serializable=true", 200),
                    ("/readyz?ordered", 200),
                    ("/readyz", 503),
                    ("/health", 503),
                    ("/status", 503),
                    ("/key", 503),
                ):
                    r = http(port, "GET", path)
                    self.assertEqual((r.status, why in r.body.decode()), (status, status == 503))
                self.assertIn(b'raftexample_waiting{for="members"} 1\n', http(port, "GET", "/metrics").body)
                self.assertEqual(http(port, "GET", "/raft/seat").status, 200 if port == first.peer_port else 503)
            self.assertEqual(first.put("/livez", "a key of this name").status, 503)
            self.assertEqual(http(first.peer_port, "POST", "/raft/seat", b"\xff").status, 400)
            error = json.loads(first.http("POST", "/v3/kv/range", "{}").body)
            self.assertEqual((error["code"], why in error["message"]), (14, True))
            if shutil.which("curl"):
                grpc = subprocess.run(
                    [
                        "curl",
                        "-si",
                        "--http2-prior-knowledge",
                        "--noproxy",
                        "*",
                        "-d",
                        "",
                        "-H",
                        "Content-Type: application/grpc",
                        "http://127.0.0.1:%d/etcdserverpb.KV/Range" % first.port,
                    ],
                    capture_output=True,
                    text=True,
                    timeout=60 * PATIENCE,
                ).stdout
                self.assertIn("grpc-status: 14", grpc)
                self.assertIn("grpc-message: " + why, grpc)
            self.assertEqual(first.stop(), 0)

            last.start()
            c.wait_reason(last, "waiting for " + first.name)
            self.assertEqual(last.probe("/readyz?ordered"), 503)

    def test_probes_while_the_data_is_loaded(self):
        """The server opens the key of --auth-token before its data, and a pipe in its place holds it
        up. A request that is on its way at the end still gets its answer."""

        def has_loaded(node):
            try:
                return node.get("/a").status != 503
            except OSError, Closed:
                return True

        with SeatedCluster(1) as c:
            node, key = c.nodes[0], c.dir + "/key"
            self.assertEqual(node.put("/a", "1").status, 204)
            self.assertEqual(node.stop(), 0)
            os.mkfifo(key)
            for is_stopped in (True, False):
                node.start(auth_token="jwt,sign-method=HS256,priv-key=" + key)
                self.assertEqual((node.get("/livez").status, node.get("/a").status), (200, 503))
                self.assertEqual(node.waits_for(), "loading the data")
                if is_stopped:
                    self.assertEqual(node.stop(), 0)
            with socket.create_connection(("127.0.0.1", node.port), 60 * PATIENCE) as late:
                late.sendall(b"GET /a HTTP/1.1\r\n")
                with open(key, "wb") as pipe:
                    pipe.write(b"k" * 32)
                wait_for(lambda: has_loaded(node), "the end of loading")
                late.sendall(b"Host: 127.0.0.1\r\n\r\n")
                self.assertEqual(late.recv(12, socket.MSG_WAITALL), b"HTTP/1.1 503")
            c.wait_ready()
            self.assertEqual(node.get("/a").body, b"1")


class Healing(unittest.TestCase):
    def test_damage_and_removal_in_one_process(self):
        with SeatedCluster() as c:
            leader = c.wait_leader()
            node = c.others(leader)[0]
            self.assertEqual(node.put("/a", "precious").status, 204)
            self.assertEqual(node.put("/b", "later").status, 204)
            self.assertEqual(node.stop(), 0)
            with open(glob.glob(node.data + "/raftexample-*/*.wal")[0], "r+b") as f:
                f.seek(f.read(1 << 20).index(b"precious"))
                f.write(b"P")
            node.start()
            c.wait_ready()
            self.assertEqual((node.id, node.get("/a").body), (4, b"precious"))
            self.assertTrue(os.path.isdir(node.data + "/aside"))
            self.assertEqual((node.status()["seat"], node.waits_for()), (node.url, ""))
            self.assertIn(
                b'raftexample_replacements_total{name="%s"} 1\n' % node.name.encode(), leader.page("/metrics").body
            )

            self.assertEqual(leader.http("DELETE", "/4", headers={"X-Force": "true"}).status, 204)
            c.hurry_until(lambda: node.is_ready() and node.id == 5, "a new member at the seat")
            self.assertEqual((node.lives, node.get("/a").body), (2, b"precious"))
            self.assertNotRegex(node.log(), "stopp|--cluster|--join|member replace")
            wait_for(lambda: names_of(leader) == ["db1", "db2", "db3"], "the names")
            self.assertIn(node.name, [m["name"] for m in leader.status()["members"]])
            self.assertEqual(node.stop(), 0)

    def test_copy_that_recovers_says_how_to_give_up_its_vote(self):
        def hurried_command(*args):
            with c.hurried():
                return command(*args)

        def learners():
            r = voter.http("POST", "/v3/cluster/member/list", "{}")
            return [m["peerURLs"] for m in json.loads(r.body)["members"] if m.get("isLearner")]

        with SeatedCluster(2, start=False) as c:
            voter, copy = c.nodes
            voter.start()
            copy.start(copy=True)
            c.hurry_until(lambda: copy.probe("/health") == 200, "the copy")
            self.assertEqual(copy.put("/a", "1").status, 204)
            voter.wipe()
            voter.start()
            c.wait_reason(copy, "--in-place")
            said = hurried_command("recover", copy.data, "--in-place")
            self.assertIn("raftexample member demote %d" % copy.id, said)
            c.wait_ready()
            self.assertEqual(learners(), [])
            hurried_command("member", "demote", client_url(voter), copy.id)
            c.hurry_until(lambda: voter.put("/b", "2").status == 204, "a write")
            self.assertEqual((learners(), copy.get("/a").body), ([[copy.url]], b"1"))

    def test_tls_at_only_one_node(self):
        with SeatedCluster(2, start=False) as c:
            secure, plain = c.nodes
            members = ",".join("%s=https://127.0.0.1:%d" % (n.name, n.peer_port) for n in c.nodes)
            secure.start(wait=False, members=members, peer_auto_tls=True)
            plain.start(wait=False)
            secure.wait_said("the other end does not use TLS")
            c.wait_reason(plain, "it uses TLS, but this node does not")

    def test_with_tls_and_users(self):
        """A wiped member returns without any password."""
        with SeatedCluster(flags={"bcrypt_cost": 4}, certs="certs") as c:
            leader = c.wait_leader()
            self.assertEqual(leader.put("/a", "1").status, 204)
            enable_users(leader)
            node = c.others(leader)[0]
            node.wipe()
            node.start()
            c.wait_ready()
            self.assertEqual((node.id, node.get("/a").status), (4, 401))
            self.assertEqual(node.get("/a", headers=basic("root")).body, b"1")


class Wipes(unittest.TestCase):
    def test_call_is_in_flight_when_the_node_takes_its_seat(self):
        with SeatedCluster(1) as c:
            new, mute = c.add_seat(), c.add_seat()
            new.listing = c.nodes
            with socket.create_server(("127.0.0.1", mute.peer_port)):
                new.start()
                c.wait_ready()

    def test_wiped_node_reports_no_twin(self):
        with SeatedCluster(3) as c:
            for choose in (lambda: c.followers()[0], c.wait_leader):
                node = choose()
                node.wipe()
                node.start()
                c.wait_ready()
                self.assertNotRegex(node.log(), "another process|two processes")


class Guests(unittest.TestCase):
    def start_unlisted(self, c):
        guest = c.add_seat()
        guest.listing = c.listed + [guest]
        return guest.start()

    def start_refused(self, c):
        guest = self.start_unlisted(c)
        c.wait_reason(guest, "may not add a member")
        c.pass_time(10)
        self.assertEqual(len(c.nodes[0].status()["members"]), 1)
        return guest

    def test_former_guest_does_not_call_itself_one(self):
        with SeatedCluster(1) as c:
            guest = self.start_unlisted(c)
            guest.wait_said("is a non-voter until ")
            c.nodes[0].listing = guest.listing
            self.assertEqual(c.nodes[0].stop(), 0)
            c.nodes[0].start()
            guest.wait_said("votes now")
            c.wait_ready()
            self.assertEqual(guest.put("/k", "v").status, 204)
            guest.kill()
            guest.start()
            c.wait_ready()
            self.assertEqual((guest.stop(), guest.said("is a non-voter until ")), (0, []))

    def test_users(self):
        """A login of the node does not help, but one of the administrator who adds it does."""
        root = user_env("root")
        with SeatedCluster(1, {"bcrypt_cost": 4}) as c, unittest.mock.patch.dict(os.environ, root):
            enable_users(c.nodes[0])
            guest = self.start_refused(c)
            command("member", "add", client_url(c.nodes[0]), "9", guest.url, env=root)
            c.wait_ready()
            self.assertEqual(len(guest.status()["members"]), 2)

    def test_certificates(self):
        """A certificate of --peer-ca replaces the login. One of another CA does not."""
        with SeatedCluster(1, {"bcrypt_cost": 4}, certs="certs") as c:
            enable_users(c.nodes[0])
            guest, other = c.add_seat(), c.dir + "/other"
            guest.listing = c.listed + [guest]
            make_certificates(other)
            with open(other + "/ca.pem", "a") as both, open(c.certs + "/ca.pem") as ours:
                both.write(ours.read())
            guest.start(peer_cert=other + "/node.pem", peer_key=other + "/node.key", peer_ca=other + "/ca.pem")
            c.hurry_until(lambda: guest.said("which may have data"), "the stranger to wait")
            c.nodes[0].wait_said("rejected connection on peer endpoint")
            self.assertEqual((guest.stop(), len(c.nodes[0].status()["members"])), (0, 1))
            guest.start()
            c.wait_ready()
            self.assertTrue(guest.status()["members"][1]["guest"])

    def test_insecure(self):
        """Only the leader's own list admits a node."""
        with SeatedCluster(1, {"insecure": True}) as c:
            guest = self.start_refused(c)
            c.nodes[0].listing = guest.listing
            self.assertEqual(c.nodes[0].stop(), 0)
            c.nodes[0].start()
            c.wait_ready()
            self.assertEqual([m["role"] for m in guest.status()["members"]], ["voter"] * 2)
