"""A login ends when it should, at every member, and never without a word. It does not return by itself."""

import json
import os
import re
import shutil
import ssl
import unittest

from tests.lib.python import clock
from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, environment, run
from tests.lib.python.keys import encoded
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import Closed, http, request_bytes
from tests.lib.python.replacing import ReplacingCluster, careless_connection
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

DAY_S = 24 * 60 * 60
FLAGS = {"bcrypt_cost": 4}


def basic(name, password):
    return {"Authorization": "Basic " + encoded(f"{name}:{password}")}


def status_at(node, login=None, headers=None):
    """Return the status of a read of a missing key, or None if the node refuses the certificate."""
    try:
        with careless_connection(node, login) as conn:
            conn.send(request_bytes("GET", "/missing", headers=headers))
            return conn.response().status
    except ssl.SSLError, ConnectionError, Closed:
        return None


class Case(unittest.TestCase):
    def start(self, n, **options):
        self.c = self.enterContext(ReplacingCluster(n, FLAGS, **options))
        self.node = self.c.listed[0]

    def command(self, *words, login=None, env=None, status=0):
        usual = {"RAFTEXAMPLE_URL": client_url(self.node), "RAFTEXAMPLE_SECRET": self.c.secret.path}
        return run(*words, env=usual | {"RAFTEXAMPLE_LOGIN": login} | (env or {}), status=status, cwd=self.c.dir)

    def add(self, name, *flags, copy="deployed.pem"):
        """Add a login, and return the path of a copy of its file."""
        self.command("user", "add", name, *flags)
        return shutil.copy(f"{self.c.dir}/{name}.pem", f"{self.c.dir}/{copy}")

    def add_password(self, name, *flags):
        said = self.command("user", "add", name, *flags, "--password").stdout
        return re.search(r"^password: (.*)", said, re.M)[1]

    def warnings(self, **options):
        return "\n".join(json.loads(self.command("status", "--json", status=None, **options).stdout)["warnings"])

    def watch(self, node, login=None, headers=None):
        conn = self.enterContext(careless_connection(node, login))
        conn.send(request_bytes("GET", "/w/", headers={"Accept": "text/event-stream", **(headers or {})}))
        self.assertIn(b" 200 ", conn.sock.recv(4096))
        return conn

    def wait_ended(self, watch):
        """Read until the node closes the connection. Otherwise the socket times out."""
        while watch.sock.recv(4096):
            pass

    def replace(self, last=None):
        """Replace the secret, and return the old one."""
        old, new = self.c.secret, self.c.new_secret()
        self.c.install(old, new)
        self.c.install(new, old)
        self.c.install(new, at=last)
        self.c.hurry_until(
            lambda: len(json.loads(self.command("rights", "--json").stdout)["secrets"]) == 1, "the record"
        )
        self.c.wait_caught_up()
        return old


class Expiry(Case):
    def set_day(self, day):
        self.c.shared[clock.BACK_MS] = -1000 * DAY_S * day

    def test_login_without_an_end_lasts(self):
        self.start(1)
        login = self.add("web", "--write", "/w/")
        self.set_day(20 * 365)
        self.assertEqual(self.command("put", "/w/a", "1", login=login, env=self.c.clock_env()).stderr, "")
        self.assertNotIn("login", self.warnings())

    def test_everybody_hears_of_an_end_although_there_is_a_newer_file(self):
        self.start(1)
        login = self.add("web", "--write", "/w/", "--for", "90d")
        self.add("web", copy="newer.pem")
        service = Process(self.c.dir + "/register.log")
        self.addCleanup(service.kill)
        words = [BINARY, "register", "--login", login, "/w/1", "up"]
        service.spawn(words, self.c.dir, environment(self.c.clock_env()))
        wait_for(lambda: self.node.get("/w/1").status == 200, "the registration")

        def put():
            return self.command("put", "/w/a", "1", login=login, env=self.c.clock_env()).stderr

        self.set_day(59)
        self.assertEqual((put(), service.said("expires"), "login" in self.warnings()), ("", [], False))
        self.set_day(61)
        self.assertRegex(put(), r"the login file \S+ expires at .* raftexample user add web --for 90d\n$")
        self.c.hurry_until(lambda: service.said("expires at"), "the running command to warn")
        with open(login) as f:
            file_id = re.search(r"the id (\w+)", f.readline())[1]
        self.assertRegex(
            self.warnings(),
            rf"\(file {file_id} of web\): .* raftexample user add web --for 90d, "
            f".* raftexample user remove web --file {file_id}",
        )
        # Only an administrator learns the name.
        self.assertIn("a login file expires at", self.warnings(login=login))
        self.assertNotIn("web", self.warnings(login=login))
        self.command("user", "remove", "web", "--file", file_id)
        self.assertNotIn("login", self.warnings())

    def test_expiry_ends_an_open_watch(self):
        self.start(1)
        watch = self.watch(self.node, self.add("guest", "--read", "/w/", "--for", "1d"))
        self.set_day(2)
        self.wait_ended(watch)

    def test_one_wrong_clock_decides_nothing(self):
        self.start(3)
        short = self.add("guest", "--admin", "--for", "1d", copy="short.pem")
        longer = self.add("guest", "--for", "10d")
        self.set_day(2)
        wrong = self.c.listed[2]
        for days in (-30, 30):
            with self.subTest(days), TimedCluster(0, back_s=-days * DAY_S, start=False) as other:
                wrong.stop()
                wrong.start(env=other.clock_env())
                wait_for(lambda: (status_at(wrong, short), status_at(wrong, longer)) == (401, 404), "the right time")


class NewSecret(Case):
    def test_stolen_disk_opens_nothing(self):
        """Its key would let a thief make a token for any user. We let a node on that disk make one."""
        self.start(1)
        password = self.add_password("anna", "--admin")
        self.node.stop()
        own, stolen = self.node.data, shutil.copytree(self.node.data, self.c.dir + "/stolen")

        def restart(data):
            self.node.stop()
            self.node.data = data
            self.node.start()
            self.c.wait_ready()

        restart(stolen)
        forged = {"Authorization": self.node.call("auth/authenticate", name="anna", password=password)["token"]}
        restart(own)
        self.assertEqual(status_at(self.node, headers=forged), 404)
        self.replace()
        wait_for(lambda: status_at(self.node, headers=forged) != 503, "a new key")
        self.assertEqual(status_at(self.node, headers=forged), 401)
        restart(own)
        self.assertEqual(status_at(self.node, headers=forged), 401)

    def test_dropped_secret_opens_no_port_of_a_member_that_still_has_it(self):
        self.start(3)
        missed = self.c.listed[2]
        login = self.add("shop", "--admin")
        password = basic("shop", self.add_password("shop"))
        self.node.call("auth/user/add", name="chosen", password="word")
        watches = [self.watch(missed, login), self.watch(missed, headers=password)]
        old = self.replace(last=self.c.listed[:2])

        for watch in watches:
            self.wait_ended(watch)
        for headers in (password, basic("chosen", "word")):
            self.assertEqual(status_at(missed, headers=headers), 401)
        self.assertEqual([status_at(missed, path) for path in (login, old.issue("root"))], [None, None])
        impostor = self.c.secret.context(old.issue("node"))
        with self.assertRaises((OSError, Closed)):
            http(missed.peer_port, "GET", "/status", tls=impostor)
        self.assertEqual(self.command("rights").stdout.count("ended, because that secret was dropped"), 3)
        self.assertIn("two secrets", self.warnings())
        self.c.hurry_until(lambda: "trusts other secrets" in self.warnings(), "the warning")

        # The operator puts the old secret back.
        self.c.install(self.c.secret, old, at=self.c.listed[:2])
        self.c.hurry_until(lambda: status_at(missed, login) == 404, "the login to work again")
        self.assertEqual(status_at(missed, headers=password), 404)

    def test_forgotten_client_gets_the_new_file_that_its_error_asks_for(self):
        self.start(1)
        self.add("billing", "--write", "/b/", "--for", "36h")
        self.add_password("leaver", "--admin")
        advice = "user add billing --for 36h"
        old, new = self.c.secret, self.c.new_secret()
        self.c.install(old, new)
        for lines in (new, old), (new,):
            self.c.install(*lines)
            said = self.command("put", "/b/a", "1", login="billing.pem", status=1).stderr
            self.assertIn(f"raftexample {advice}\n", said)
        self.c.hurry_until(lambda: "secret_dropped" in self.command("rights", "--json").stdout, "the record")

        self.command("user", "remove", "leaver")
        self.assertIn("replaced browser-ca.pem", self.command("user", "add", "zed", "--admin", "--password").stdout)
        self.assertIn("replaced billing.pem", self.command(*advice.split()).stdout)
        self.command("put", "/b/a", "1", login="billing.pem")

    def test_passwords_end_if_the_secret_changes_while_all_nodes_are_down(self):
        self.start(1)
        password = basic("anna", self.add_password("anna", "--admin"))
        self.node.stop()
        self.c.write(self.node.name, [self.c.new_secret()])
        self.node.start()
        seen = set()
        self.c.hurry_until(lambda: seen.add(status_at(self.node, headers=password)) or 401 in seen, "the refusal")
        self.assertNotIn(404, seen)


class OldCredentials(Case):
    def restore(self, backup, *flags, status=0):
        return run("restore", backup, *flags, *self.node.command()[1:], status=status, cwd=self.c.dir)

    def test_restore_brings_back_a_removed_login_only_if_asked(self):
        self.start(1)
        login = self.add("leaver", "--admin")
        self.add_password("anna", "--admin")
        self.command("backup", "nightly")
        self.command("user", "remove", "leaver")
        self.node.wipe()
        said = self.restore("nightly", status=1).stderr
        self.assertRegex(said, r"\n  anna: a password\n  leaver: the file \w{12}\n")
        self.assertFalse(os.path.exists(self.node.data))
        for flag, status in (("--without-users", 401), ("--old-logins", 404)):
            with self.subTest(flag):
                self.assertIn(flag, said)
                self.restore("nightly", flag)
                self.node.start()
                self.c.wait_ready()
                self.assertEqual(status_at(self.node, login), status)
                self.node.wipe()

    def test_restore_with_another_secret_replaces_files_only_at_the_old_address(self):
        """At another address, it may be a staging cluster, and the files may still be in use."""
        self.start(1)
        self.add("shop", "--write", "/shop/")
        self.add_password("anna", "--admin")
        self.command("backup", "nightly")
        self.node.wipe()
        secret = self.c.secret = self.c.new_secret()
        self.c.tls, self.c.node_tls = (secret.context(secret.issue(kind)) for kind in ("root", "node"))
        self.c.write(self.node.name, [secret])
        real_port, self.node.port = self.node.port, free_port()
        self.restore("nightly", "--old-logins")
        self.node.start()
        self.c.wait_ready()
        self.c.hurry_until(lambda: "secret_dropped" in self.command("rights", "--json").stdout, "the record")
        for words in (["shop"], ["anna", "--password"], ["new", "--admin"]):
            self.assertIn("already exists", self.command("user", "add", *words, status=1).stderr)

        self.node.stop()
        self.node.port = real_port
        self.node.start()
        self.c.wait_ready()
        self.add("shop")
        self.add_password("anna")
        self.command("put", "/shop/a", "1", login="shop.pem")

    def test_restore_refuses_a_dropped_secret(self):
        """A cluster trusts the secret that most members have, so it would trust this one again."""
        self.start(1, start=False)
        archive = self.c.flags["archive"] = self.c.dir + "/archive"
        self.c.start()
        self.add("leaked", "--admin")
        before = re.search(r"revision (\d+)", self.command("put", "/a", "1").output)[1]
        self.command("put", "/a", "2")
        old = self.replace()
        self.command("backup", "nightly")
        wait_for(lambda: self.node.status()["archive"]["ok"], "a complete archive")
        self.assertEqual(self.node.stop(), 0)
        self.node.wipe()
        earlier = [archive, "--at", before]
        sources = (["nightly", "--old-logins"], ["nightly", "--without-users"], [archive], earlier)
        sources += ([*earlier, "--without-users"],)
        for lines in ([old], [self.c.secret, old]):
            self.c.write(self.node.name, lines)
            for source in sources:
                with self.subTest(source, n_lines=len(lines)):
                    said = self.restore(*source, status=1).stderr
                    self.assertRegex(
                        said, rf"line {len(lines)} of \S+ has the secret .*, which the cluster has dropped"
                    )
                    self.assertFalse(os.path.exists(self.node.data))
        self.node.start(wait=False, if_empty="restore")
        self.node.wait_said("line 2 of --secret has the secret")
        self.node.stop()
        self.node.wipe()
        self.restore(*earlier, "--old-logins")
        self.node.wipe()
        self.c.write(self.node.name, [self.c.secret])
        self.restore("nightly", "--old-logins")
        self.node.start()
        self.c.wait_ready()
        self.assertEqual([status_at(self.node, secret.issue("root")) for secret in (self.c.secret, old)], [404, None])

    def test_forgotten_password_does_not_come_alive(self):
        self.start(1, start=False)
        with Cluster(1, FLAGS) as open_one:
            open_one[1].call("auth/user/add", name="root", password="root")
            run("backup", client_url(open_one[1]), self.c.dir + "/open", status=0)
        self.restore("open")
        self.node.start(insecure=True)
        self.c.wait_ready()
        password = self.add_password("anna", "--admin")
        self.node.stop()
        self.node.start()
        self.c.wait_whole()
        self.assertEqual(status_at(self.node, headers=basic("root", "root")), 401)
        self.assertEqual(status_at(self.node, headers=basic("anna", password)), 404)

    def test_member_that_does_not_confirm_is_named(self):
        self.start(3)
        self.add("leaver", "--admin", "--for", "1d")
        self.add("second", "--admin")
        done = self.command("user", "remove", "second", login="second.pem")
        self.assertNotIn("confirmed", done.stderr)
        self.assertEqual(done.stdout, "user second is removed, and its credentials no longer work\n")
        absent = self.c.listed[2]
        absent.stop()
        self.c.wait_leader()
        for words in (("revoke", "leaver", "--admin"), ("remove", "leaver", "--old"), ("remove", "leaver")):
            done = self.command("user", *words)
            self.assertEqual(re.findall(r"member (\w+) at \S+ has not confirmed", done.stderr), [absent.name])
        self.assertEqual(done.stdout, "user leaver is removed\n")
