"""How the commands that run for long stay in touch with their cluster: at the start, across
lost connections and name servers, and when their login is replaced. Short commands keep their
connection too."""

import os
import pty
import select
import shutil
import socket

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, raw_command, start_command
from tests.lib.python.compiling import preloaded_library, preloading
from tests.lib.python.ports import free_port
from tests.lib.python.relay import Relay, tamper
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY, PATIENCE
from tests.lib.python.timed_commands import POLITE, Commands
from tests.lib.python.users import ALL_KEYS, add_user, enable_users, token_of
from tests.lib.python.waiting import wait_for

DAY_S = 24 * 3600


def prepare():
    return preloaded_library("tests/lib/python/names.c")


class Start(Commands):
    def test_commands_wait_for_the_cluster(self):
        self.c = self.enterContext(Cluster(1, start=False))
        urls = "127.0.0.1:%d,%s" % (free_port(), client_url(self.c[1]))
        commands = [
            self.spawn("lock", urls, "/l", "--", "sh", "-c", "echo locked; " + POLITE),
            self.spawn("watch", urls, "/k"),
            self.spawn("watch", urls, "/k", "--", "echo", "has run"),
            self.spawn("changes", urls, "/k", "--follow", "--since", "1"),
            self.spawn("register", urls, "/s", "here"),
        ]
        for command in commands:
            self.assertIn("refused", command.wait_said("waiting for the cluster")[0])
        self.pass_time(3600)
        self.c.start()
        commands[1].wait_said("watching for changes")
        self.c[1].put("/key", "v")
        for command, text in zip(commands, ("locked", "/key", "has run", "/key", "is registered"), strict=True):
            command.wait_said(text)
            self.assertEqual(len(command.said("waiting for the cluster")), 1)
        self.assert_job_ends_well(commands[0])

    def test_timeout_ends_the_wait(self):
        """One URL refuses connections, and the other never answers."""
        self.c = self.enterContext(Cluster(1, start=False))
        mute = self.enterContext(socket.create_server(("127.0.0.1", 0)))
        for url, why in (
            (client_url(self.c[1]), "refused"),
            ("127.0.0.1:%d" % mute.getsockname()[1], "not answered in time"),
        ):
            for timeout in ("0", "30s"):
                lock = self.spawn("lock", url, "/l", "--timeout", timeout, "--", "touch", "started")
                self.assertEqual(self.wait_end(lock, 5), 1)
                self.assertRegex(lock.log().splitlines()[-1], "the cluster is not available: .*" + why)
        self.assertFalse(os.path.exists(self.path("started")))

    def test_mistakes_do_not_wait(self):
        self.c = self.enterContext(Cluster(1))
        https = "https://127.0.0.1:%d" % self.c[1].port
        for args, text in (
            ([self.c[1].url], "not the peer URL"),
            ([https], "does not use TLS"),
            ([https, "--cacert", "/none"], "/none"),
        ):
            for name, *rest in (("lock", "--", "true"), ("changes", "--follow")):
                said = raw_command(name, *args, "/l", *rest, status=1)
                self.assertIn(text, said)
                self.assertNotIn("waiting", said)


class Connections(Commands):
    def renew(self, relay):
        """Let a holder renew its lock."""
        before = relay.n_requests
        self.pass_time_until(lambda: relay.n_requests > before, 20)

    def test_follower_keeps_its_tls_connection(self):
        self.c = self.enterContext(Cluster(1, certs="certs"))
        relay = self.enterContext(Relay(self.c[1].port))
        follow = self.spawn(
            "changes", "https://127.0.0.1:%d" % relay.port, "--follow", "--cacert", self.c.certs + "/ca.pem"
        )
        follow.wait_said("no changes")
        before = len(relay.links), relay.n_requests
        self.pass_time_until(lambda: relay.n_requests > before[1] + 4, 0.25)
        self.assertEqual(len(relay.links), before[0])

    def test_steady_state_needs_no_new_connection(self):
        """A service, a holder and a waiting client each have one connection for their requests, and one for
        their watch. The node keeps the real time, so their watches stay silent."""
        self.c = self.enterContext(SecretCluster(1, start=False))
        relay = self.enterContext(Relay(self.c[1].port))
        url = self.c.flags["client_url"] = "https://127.0.0.1:%d" % relay.port
        self.c.start()
        login = ("--secret", self.c.secret.path)
        holder = self.hold(url, *login)
        self.spawn("lock", url, *login, "/l", "--ttl", "1000s", "--", "true").wait_said("is taken")
        self.spawn("register", url, *login, "/s", "here", "--ttl", "1000s").wait_said("is registered")

        def is_steady():
            """The first renewal needs a connection, and so does a command that is held up for a moment."""
            before = len(relay.links)
            for _ in range(2):
                n_requests = relay.n_requests
                self.pass_time(201)
                # Each has renewed its lease, read its keys, and listed the members.
                wait_for(lambda n=n_requests: relay.n_requests >= n + 9 or self.pass_time(0.1), "the renewals")
            return len(relay.links) == before

        wait_for(is_steady, "renewals without a new connection")
        self.assert_job_ends_well(holder)

    def test_short_command_keeps_its_connection(self):
        self.c = self.enterContext(Cluster(1))
        relay = self.enterContext(Relay(self.c[1].port))
        for version in range(20):
            self.c[1].put("/a", b"first\n%d\n" % version)
        blame = self.spawn("blame", "http://127.0.0.1:%d" % relay.port, "/a")
        self.assertEqual(blame.wait_exit(), 0, blame.log())
        self.assertGreater(relay.n_requests, 20)
        self.assertEqual(len(relay.links), 1)

    def assert_needs_one_connection(self, relay, *args):
        """A command that is held up for a moment opens a second connection, so we try again."""

        def has_used_one():
            before = len(relay.links)
            command = self.spawn(*args)
            self.assertEqual(command.wait_exit(), 0, command.log())
            return len(relay.links) == before + 1

        wait_for(has_used_one, "a run with a single connection")

    def test_user_add_does_not_come_back_to_its_first_member(self):
        self.c = self.enterContext(SecretCluster(1))
        relay = self.enterContext(Relay(self.c.listed[0].port))
        self.assert_needs_one_connection(
            relay,
            "user",
            "add",
            "https://127.0.0.1:%d" % relay.port,
            "shop",
            "--read",
            "/shop/",
            "--secret",
            self.c.secret.path,
        )

    def test_short_command_does_not_write_on_an_idle_connection(self):
        """A firewall forgets the connection while the user reads the question."""
        self.c = self.enterContext(Cluster(1))
        relay = self.enterContext(Relay(self.c[1].port))
        self.c[1].put("/app/a", b"1")
        mine, theirs = pty.openpty()
        self.addCleanup(os.close, mine)
        self.addCleanup(os.close, theirs)
        undo = self.enterContext(
            start_command(
                "undo",
                "http://127.0.0.1:%d" % relay.port,
                "/app/",
                "--to",
                "1",
                env=self.env,
                stdin=theirs,
                stdout=theirs,
                stderr=theirs,
            )
        )
        self.addCleanup(undo.kill)
        said = b""
        while b"restore 1 key" not in said:
            self.assertTrue(select.select([mine], [], [], 60 * PATIENCE)[0], said)
            said += os.read(mine, 4096)
        relay.silence()
        self.pass_time(60)
        os.write(mine, b"y\n")
        self.assertEqual(undo.wait(60 * PATIENCE), 0)
        self.assertEqual(self.c[1].get("/app/a").status, 404)

    def test_holder_outlives_closed_and_dead_connections(self):
        """The member announces the relay, so there is no other way to it."""
        self.c = self.enterContext(Cluster(1, start=False))
        relay = self.enterContext(Relay(self.c[1].port))
        url = "http://127.0.0.1:%d" % relay.port
        self.c[1].start(client_url=url)
        holder = self.hold(url)
        relay.hang_up()
        self.renew(relay)
        relay.silence()
        self.renew(relay)
        self.assert_job_ends_well(holder)
        self.assertEqual(self.c[1].get("/l").status, 404)


class Spreading(Commands):
    def test_commands_spread_again_after_a_rolling_restart(self):
        """Three relays stand for the members. Each service has two connections."""
        self.c = self.enterContext(Cluster(1, start=False))
        relays = [self.enterContext(Relay(self.c[1].port)) for _ in range(3)]
        urls = ["http://127.0.0.1:%d" % relay.port for relay in relays]
        self.c[1].start(client_url=urls[0])
        self.c.wait_ready()
        commands = []

        def spread():
            return [sum(link.is_open for link in relay.links) for relay in relays]

        def is_settled():
            return sum(spread()) == 2 * len(commands)

        def pass_time_until(condition):
            """A jump of the clock during a request would time it out, and move the service."""

            def step():
                if all(relay.is_quiet() for relay in relays):
                    self.pass_time(15)

            wait_for(lambda: condition() or step(), "the effect of the time")

        while not commands or 0 in spread():
            self.assertLess(len(commands), 60)
            commands.append(self.spawn("register", ",".join(urls), "/s%d" % len(commands), "v", "--ttl", "100s"))
            commands[-1].wait_said("is registered")
            pass_time_until(is_settled)
        before = spread()
        for i, relay in enumerate(relays):
            relay.close()
            pass_time_until(lambda i=i: spread()[i] == 0 and is_settled())
            relays[i] = self.enterContext(Relay(self.c[1].port, port=relay.port))
        pass_time_until(lambda: spread() == before)


class Rollback(Commands):
    """The node returns to an image, and uses the same revisions for other writes."""

    def setUp(self):
        super().setUp()
        self.c = self.enterContext(Cluster(1))
        self.node, self.url = self.c[1], client_url(self.c[1])
        self.node.put("/w/a", "v1")
        self.restart(lambda: shutil.copytree(self.c.data, self.path("image")))

    def restart(self, meanwhile):
        self.node.stop()
        meanwhile()
        self.node.start()
        self.c.wait_ready()

    def write_others(self):
        for i in range(5):
            self.node.put("/other", str(i))

    def roll_back(self):
        shutil.rmtree(self.c.data)
        os.rename(self.path("image"), self.c.data)

    def deploy_after_rollback(self, command):
        command.pause()
        self.restart(self.roll_back)
        self.node.put("/w/a", "v3")
        self.write_others()
        self.write_others()
        command.resume()

    def test_command_of_a_watch_runs_again(self):
        self.write_others()
        self.node.put("/w/a", "v2")
        watch = self.spawn("watch", self.url, "/w/", "--", BINARY, "get", self.url, "/w/a")
        watch.wait_said("v2")
        self.deploy_after_rollback(watch)
        watch.wait_said("v3")

    def test_rollback_of_what_only_the_command_has_seen(self):
        """The watch has its revision from before the image, and its command reads a later one."""
        script = 'touch started; until [ -e go ]; do sleep 0.01; done; "$0" get "$1" /w/a; ' + POLITE
        watch = self.spawn("watch", self.url, "/w/", "--", "sh", "-c", script, BINARY, self.url)
        wait_for(lambda: os.path.exists(self.path("started")), "the run")
        shutil.rmtree(self.path("image"))
        self.restart(lambda: shutil.copytree(self.c.data, self.path("image")))
        self.node.put("/w/a", "v2")
        self.write("go", "")
        wait_for(lambda: watch.log() == "v2", "the first value")
        self.restart(self.roll_back)
        self.write("done", "")
        wait_for(lambda: watch.log() == "v2v1", "the second run")

    def test_export_does_not_join_two_histories(self):
        """Its list breaks off after the first key."""
        self.node.put("/w/b", "lost")

        def roll_back_once(_, response):
            if b'"/w/b"' not in response or not os.path.exists(self.path("image")):
                return None
            self.restart(self.roll_back)
            self.node.put("/w/b", "other")
            return response.partition(b'{"key":"/w/b"')[0]

        self.assertIn(
            "rolled back", raw_command("export", tamper(self, self.node, roll_back_once).url, "/w/", status=1)
        )

    def test_commands_that_print_changes_fail(self):
        commands = [self.watch(self.url, "/w/"), self.spawn("changes", self.url, "/w/", "--follow")]
        self.restart(lambda: None)  # a new leader continues the same history
        self.write_others()
        self.node.put("/w/a", "v2")
        for command in commands:
            command.wait_said("v2")
        commands[1].pause()
        self.deploy_after_rollback(commands[0])
        commands[1].resume()
        for command in commands:
            self.assertEqual(command.wait_exit(), 1)
            self.assertIn("rolled back", command.log().splitlines()[-1])


class Names(Commands):
    """The commands ask the name servers of tests/lib/python/names.c."""

    def start(self, n):
        self.c = self.enterContext(Cluster(n, start=False))
        self.env = preloading(prepare(), {**self.env, "TEST_NAMES": self.c.dir})
        self.write("answered", "")
        for node in self.c.nodes:
            self.write("db%d.test" % node.id, "127.0.0.1")
            node.start(client_url=self.url(node), wait=False)
        self.c.wait_ready()
        wait_for(lambda: raw_command("member", "list", client_url(self.c[1])).count(b".test:") == n, "the URLs")

    def url(self, node):
        return "http://db%d.test:%d" % (node.id, node.port)

    def answered(self):
        with open(self.path("answered"), encoding="utf-8") as f:
            return set(f.read().split())

    def test_commands_move_to_another_member_without_name_servers(self):
        self.start(3)
        first, second = self.c.followers()
        watch = self.watch(self.url(first), "/k")
        wait_for(lambda: len(self.answered()) == 3, "the lookups of the watch")
        self.write("answered", "")
        holder = self.hold(self.url(first))
        wait_for(lambda: len(self.answered()) == 3, "the lookups of the holder")
        self.write("silent", "")
        first.kill()
        second.put("/key", "v")
        watch.wait_said("/key")
        self.assert_job_ends_well(holder)
        self.assertEqual(second.get("/l").status, 404)

    def test_name_that_fails_and_then_moves(self):
        self.start(1)
        node = self.c[1]
        old = self.enterContext(Relay(node.port, "127.0.0.2"))
        self.write("db1.test", "127.0.0.2")
        watch = self.watch("http://db1.test:%d" % old.port, "/k")
        os.remove(self.path("db1.test"))
        old.hang_up()
        node.put("/k1", "v")
        watch.wait_said("/k1")
        self.enterContext(Relay(node.port, "127.0.0.3", old.port))
        old.close()
        self.write("db1.test", "127.0.0.3")
        node.put("/k2", "v")
        watch.wait_said("/k2")

    def test_silent_name_server_at_the_start_is_named(self):
        self.start(1)
        self.write("silent", "")
        lock = self.spawn("lock", self.url(self.c[1]), "/l", "--timeout", "0", "--", "true")
        self.assertEqual(self.wait_end(lock, 2), 1)
        self.assertTrue(lock.said("the name server for"), lock.log())


class Logins(Commands):
    def start_with_token(self):
        """Start a node, and return a token of the user job, which is also in the file env."""
        self.c = self.enterContext(Cluster(1, {"bcrypt_cost": 4}))
        add_user(self.c[1], "job", write=[ALL_KEYS])
        self.c[1].login = enable_users(self.c[1])
        token = token_of(self.c[1], "job")
        self.write("env", "RAFTEXAMPLE_URL=%s\nRAFTEXAMPLE_TOKEN=%s\n" % (client_url(self.c[1]), token))
        return token

    def end_token(self, token):
        self.c[1].call("auth/logout", {"Authorization": token})
        self.assertEqual(self.c[1].put("/key", "v").status, 204)

    def test_token_is_read_again(self):
        token = self.start_with_token()
        watch, holder = self.watch("--env-file", "env", "/k"), self.hold("--env-file", "env")
        self.end_token(token)
        self.pass_time_until(lambda: watch.said("waiting for new credentials"), 0.25)
        self.write("env", "RAFTEXAMPLE_TOKEN=%s\n" % token_of(self.c[1], "job"))
        watch.wait_said("/key")
        self.assert_job_ends_well(holder)
        self.assertFalse(holder.said("could not be freed"))

    def test_refused_token_is_named_although_other_members_are_down(self):
        token = self.start_with_token()
        urls = "%s,127.0.0.1:%d" % (client_url(self.c[1]), free_port())
        watch, holder = self.watch(urls, "--env-file", "env", "/k"), self.hold(urls, "--token", token)
        self.end_token(token)

        def has_ended(command):
            """A jump of the clock must not overtake the node's answer, or the command names a timeout instead."""
            self.c[1].status()
            return not command.is_running()

        self.pass_time_until(lambda: has_ended(watch), 5)
        self.pass_time_until(lambda: has_ended(holder), 50)
        self.assertEqual((watch.wait_exit(), holder.wait_exit()), (1, 125))
        for command in watch, holder:
            self.assertIn("does not accept the token", command.log().splitlines()[-1])

    def test_password_is_read_again(self):
        self.c = self.enterContext(Cluster(1))
        node = self.c[1]
        enable_users(node, "old")
        self.write("env", "RAFTEXAMPLE_USER=root:old\n")
        watch = self.watch(client_url(node), "--env-file", "env", "/k")
        holder = self.hold(client_url(node), "--env-file", "env")
        self.write("env", "RAFTEXAMPLE_USER=root:new\n")
        token = node.call("auth/authenticate", name="root", password="old")["token"]
        node.call("auth/user/changepw", {"Authorization": token}, name="root", password="new")
        node.stop()
        node.start()
        self.c.wait_ready()
        raw_command("put", client_url(node), "/key", "v", env={"RAFTEXAMPLE_USER": "root:new"})
        watch.wait_said("/key")
        self.assert_job_ends_well(holder)
        self.assertFalse(holder.said("could not be freed"))

    def test_holder_logs_in_again_when_its_token_has_expired(self):
        self.c = self.clock = self.enterContext(TimedCluster(1))
        node = self.c[1]
        enable_users(node, "old")
        self.env.update(self.c.clock_env(), RAFTEXAMPLE_USER="root:old")
        holder = self.hold(client_url(node))
        self.pass_time(400)
        node.wait_said("has expired")
        login = {"Authorization": node.call("auth/authenticate", name="root", password="old")["token"]}
        lease = node.call("kv/range", login, key=b"/l")["kvs"][0]["lease"]
        wait_for(lambda: int(node.call("lease/timetolive", login, ID=lease)["TTL"]) > 900, "a renewal")
        self.assert_job_ends_well(holder)

    def test_login_file_is_read_again_with_its_urls(self):
        self.c = self.enterContext(SecretCluster(1, start=False))
        node = self.c[1]
        old, new = self.enterContext(Relay(node.port)), self.enterContext(Relay(node.port))
        self.c.flags["client_url"] = "https://127.0.0.1:%d" % old.port
        self.c.start()

        def issue(url):
            self.assertEqual(node.run("user", "add", "shop", "--write", "/k/").returncode, 0)
            with open(self.path("shop.pem"), encoding="utf-8") as f:
                lines = [line for line in f if not line.startswith("url:")]
            os.remove(self.path("shop.pem"))
            self.write("login", "url: %s\n%s" % (url, "".join(lines)))

        issue("https://127.0.0.1:%d" % old.port)
        watch = self.watch("--login", "login", "/k/")
        watch.pause()
        self.assertEqual(node.run("user", "remove", "shop").returncode, 0)
        issue("https://127.0.0.1:%d" % new.port)
        old.close()
        node.put("/k/1", "v")
        watch.resume()
        watch.wait_said("/k/1")

    def test_secret_works_for_more_than_a_day(self):
        """The certificate that a command issues to itself has expired by then."""
        self.c = self.enterContext(SecretCluster(1))
        node = self.c[1]
        self.env.update(self.c.clock_env())
        watch = self.watch(node.client_url, "--secret", self.c.secret.path, "/k")
        node.kill()
        self.c.pass_time(2 * DAY_S, 2000 * DAY_S)
        node.start()
        self.c.wait_ready()
        node.put("/key", "v")
        watch.wait_said("/key")
