"""Which cluster a list of URLs stands for, and which member gets the requests of a command."""

import re
import socket
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, raw_command, run
from tests.lib.python.keys import stored
from tests.lib.python.ports import free_port
from tests.lib.python.relay import Relay, tamper
from tests.lib.python.seated import SeatedCluster
from tests.lib.python.secret import SecretCluster
from tests.lib.python.small_volume import MB, SmallCluster, can_mount
from tests.lib.python.timed_commands import Commands
from tests.lib.python.waiting import wait_for


def refusal(status, fields=""):
    return ("HTTP/1.1 %d No\r\n%sContent-Length: 0\r\n\r\n" % (status, fields)).encode()


def is_write(request):
    return request.startswith((b"PUT", b"POST /v3/kv/txn", b"POST /v3/kv/large"))


class OtherCluster(Commands):
    """Another open cluster takes the client port of one member of production."""

    def setUp(self):
        super().setUp()
        self.c = self.enterContext(Cluster(3))
        self.gone, *self.left = self.c.followers() + [self.c.wait_leader()]
        self.urls = client_url(self.gone, *self.left)
        wait_for(
            lambda: all(raw_command("member", "list", client_url(n)).count(b"http://") == 6 for n in self.left),
            "the URLs",
        )

    def start_other(self, **flags):
        self.gone.kill()
        other = self.enterContext(Cluster(1, flags, start=False))
        other[1].port = self.gone.port
        other.start()
        return other[1]

    def test_commands_use_the_cluster_that_lists_the_urls(self):
        other = self.start_other()
        self.write("keys.json", '{"key":"/imported","value":"v"}\n')
        put = self.spawn("put", self.urls, "/put", "v")
        self.assertEqual(put.wait_exit(), 0)
        self.assertTrue(put.said("skipping " + client_url(other)))
        raw_command("import", self.urls, self.path("keys.json"))
        raw_command("backup", self.urls, self.path("backup"))
        self.assertIn(b"/put", raw_command("export", self.path("backup")))
        status = self.spawn("status", self.urls)
        status.wait_exit()
        self.assertTrue(status.said(client_url(self.left[0])), status.log())
        for _ in range(12):  # each begins at a random URL
            raw_command("lock", self.urls, "/l", "--", "true")
        self.assertEqual(set(stored(self.left[0])), {b"/put", b"/imported"})
        self.assertEqual(other.call("kv/range", key=b"/")["header"]["revision"], "1")

    def test_unrelated_clusters_are_refused(self):
        other = self.enterContext(Cluster(1))[1]
        for urls in client_url(other, *self.left), client_url(*self.left, other):
            for name, *rest in (
                ("put", "/k", "v"),
                ("get", "/k"),
                ("lock", "/l", "--", "true"),
                ("watch", "/k"),
                ("health",),
            ):
                said = raw_command(name, urls, *rest, status=1)
                self.assertIn("belong to different clusters", said)
                self.assertIn(client_url(other), said)
        self.assertEqual((stored(other), stored(self.left[0])), ({}, {}))

    def test_refused_write_does_not_go_to_another_cluster(self):
        other = self.start_other()
        full = tamper(self, self.left[0], lambda request, _: refusal(507) if is_write(request) else None)
        self.assertIn("507", raw_command("put", full.url + "," + client_url(other), "/k", "v", status=1))
        self.assertEqual(stored(other), {})

    def test_failed_backup_is_not_taken_from_another_cluster(self):
        """The first member lists the second URL, so only its failure makes the command look there."""
        other = self.start_other()
        self.left[0].put("/production", "v")
        failing = tamper(self, self.left[0], lambda request, _: refusal(500) if b"/snapshot" in request else None)
        raw_command("backup", ",".join((failing.url, client_url(other), client_url(self.left[1]))), self.path("backup"))
        self.assertIn(b"/production", raw_command("export", self.path("backup")))

    def test_trial_does_not_replace_a_cluster_that_is_down(self):
        self.expect_no_replacement(cluster_name="trial")

    def test_stray_cluster_does_not_replace_one_that_is_down(self):
        self.expect_no_replacement()

    def expect_no_replacement(self, **flags):
        service = self.spawn("register", self.urls, "/s", "here")
        service.wait_said("is registered")
        watch = self.watch(self.urls, "/k")
        service.pause()
        watch.pause()
        trial = self.start_other(**flags)
        for node in self.left:
            node.kill()
        service.resume()
        watch.resume()

        def n_questions():
            counts = re.findall(
                rb'^grpc_server_started_total{.*"MemberList".* (\d+)$', trial.get("/metrics").body, re.M
            )
            return sum(map(int, counts))

        self.pass_time_until(lambda: n_questions() > 8 or stored(trial))
        for node in self.left:
            node.start()
        self.c.wait_leader().put("/key", "v")
        watch.wait_said("/key")
        self.assertEqual(stored(trial), {})

    def test_service_goes_over_to_the_one_survivor_of_a_recovery(self):
        """The survivor has only one of the URLs, but it can prove where its data comes from."""
        c = self.enterContext(SeatedCluster(3))
        survivor, *lost = c.nodes
        service = self.spawn("register", client_url(*c.nodes), "/s", "here")
        service.wait_said("is registered")
        for node in lost:
            node.kill()
        c.wait_reason(survivor, "no majority")
        with c.hurried():
            raw_command("recover", survivor.data, "--in-place", "--force")
        self.pass_time_until(lambda: service.said("is registered again"))

    def test_service_notices_another_cluster_on_a_new_connection(self):
        """The service knows only the URL that changes hands, and sees no request fail."""
        service = self.spawn("register", client_url(self.gone), "/s", "here", "--ttl", "1000s")
        service.wait_said("is registered")
        service.pause()
        other = self.start_other()
        self.left[0].http("DELETE", "/s")
        service.resume()
        self.pass_time_until(lambda: stored(self.left[0]) or stored(other), 5)
        self.assertEqual(stored(other), {})

    def test_service_that_began_during_an_outage_finds_its_cluster(self):
        other = self.start_other()
        for node in self.left:
            node.pause()
        service = self.spawn("register", self.urls, "/s", "here", "--ttl", "1000s")
        self.pass_time_until(lambda: stored(other))
        for node in self.left:
            node.resume()
        self.pass_time_until(lambda: stored(self.left[0]), 20)
        service.wait_said("is registered again")


class OneCluster(Commands):
    def test_listed_urls_cost_no_connection(self):
        self.c = self.enterContext(SecretCluster(3, start=False))
        relays = [self.enterContext(Relay(node.port)) for node in self.c.nodes]
        urls = ["https://127.0.0.1:%d" % relay.port for relay in relays]
        for node, url in zip(self.c.nodes, urls, strict=True):
            node.start(client_url=url, wait=False)
        self.c.wait_ready()
        login = ("--secret", self.c.secret.path)
        wait_for(
            lambda: all(
                url.encode() in raw_command("member", "list", self.c.nodes[0].client_url, *login) for url in urls
            ),
            "the URLs",
        )

        def has_used_one():
            """A command that is held up for a moment tries another member."""
            before = sum(len(relay.links) for relay in relays)
            raw_command("put", ",".join(urls), "/k", "v", *login)
            return sum(len(relay.links) for relay in relays) == before + 1

        wait_for(has_used_one, "a run with a single connection")

    def test_time_limit_covers_the_handshake(self):
        self.c = self.clock
        mute = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        lock = self.spawn("lock", "https://127.0.0.1:%d" % mute.getsockname()[1], "/l", "--timeout", "0", "--", "true")
        self.assertEqual(self.wait_end(lock, 1), 1)
        self.assertIn("has not answered in time", lock.log())

    def test_refusals_of_one_member_lead_to_the_next(self):
        self.c = self.enterContext(Cluster(1))
        node = self.c[1]
        for answer in refusal(401), refusal(429), refusal(507), refusal(503, "Retry-After: 1\r\n"):
            # The proxy refuses the lease, which the write needs.
            first = tamper(
                self, node, lambda request, _, answer=answer: answer if b"/v3/lease/grant" in request else None
            )
            raw_command("put", first.url + "," + client_url(node), "no path", answer, "--ttl", "1h")
            self.assertEqual(stored(node)[b"no path"], answer)

    def test_write_that_may_have_happened_is_not_repeated(self):
        """A proxy, or a real etcd, answers 503 although the write was applied."""
        self.c = self.enterContext(Cluster(1))
        node = self.c[1]
        for status in 500, 503, 504:
            first = tamper(self, node, lambda request, _, status=status: refusal(status) if is_write(request) else None)
            self.assertIn(
                str(status), raw_command("put", first.url + "," + client_url(node), "/%d" % status, "v", status=1)
            )
            self.assertEqual(node.call("kv/range", key=b"/%d" % status)["kvs"][0]["version"], "1")

    def test_read_that_is_cut_off_goes_to_the_next(self):
        self.c = self.enterContext(Cluster(1))
        self.c[1].put("/k", "v")
        first = tamper(self, self.c[1], lambda request, _: b"" if b"/v3/kv/range" in request else None)
        self.assertEqual(raw_command("get", first.url + "," + client_url(self.c[1]), "/k"), b"v")

    def test_write_that_never_connected(self):
        """One port refuses connections, one has a full backlog, and one never shakes hands."""
        self.c = self.clock
        mute = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        full = self.enterContext(socket.create_server(("127.0.0.1", 0), backlog=0))
        self.enterContext(socket.create_connection(full.getsockname()))
        urls = [
            "http://127.0.0.1:%d" % free_port(),
            "http://127.0.0.1:%d" % full.getsockname()[1],
            "https://127.0.0.1:%d" % mute.getsockname()[1],
        ]
        commands = [
            self.spawn(name, url, *rest)
            for url in urls
            for name, *rest in (("put", "/a", "1", "--if-missing"), ("put", "/a b", "1"), ("del", "/a"))
        ]
        for command in commands:
            self.assertEqual(self.wait_end(command, 2), 1)
            self.assertIn("nothing was sent", command.log())

    @unittest.skipUnless(can_mount(), "no mount namespace")
    def test_full_disk_of_the_first_member(self):
        self.c = self.enterContext(Cluster(3, start=False))
        volume = self.enterContext(SmallCluster(200 * MB))
        full, *others = self.c.nodes
        for node in others:
            node.start(wait=False)
        full.start(data_dir=volume.data)
        self.c.wait_ready()
        raw_command("move-leader", client_url(full), 2)
        volume.fill()
        wait_for(lambda: full.put("/k", bytes(MB // 2)).status == 507, "a refusal")
        urls = client_url(full, *others)
        self.write("keys.json", '{"key":"/imported","value":"v"}\n')
        raw_command("import", urls, self.path("keys.json"))

        def is_undone():
            """The full member has no room for a history, so the leader may compact before our undo."""
            revision = others[0].put("/k", "old").headers["etag"].strip('"')
            raw_command("put", urls, "/k", "new")
            undo = run("undo", urls, "/k", "--exact", "--to", revision, "--yes")
            self.assertTrue(undo.returncode == 0 or "answers 410" in undo.stderr, undo.stderr)
            return undo.returncode == 0

        wait_for(is_undone, "an undo")
        raw_command("lock", client_url(full), "/l", "--", "true")
        self.assertEqual(stored(others[0]), {b"/k": b"old", b"/imported": b"v"})
        self.assertEqual(full.put("/k", "v").status, 507)
        full.kill()
