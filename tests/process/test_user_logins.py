"""A cluster with a secret serves only logins, which `raftexample user` gives and takes."""

import glob
import json
import os
import re
import shutil
import tempfile
import threading
import unittest

from tests.lib.python.archives import bases_in
from tests.lib.python.commands import run
from tests.lib.python.raw_http import Closed, Conn, http, request_bytes
from tests.lib.python.secret import Secret, SecretCluster, openssl
from tests.lib.python.terminal import at_terminal
from tests.lib.python.tls import strict_context
from tests.lib.python.waiting import wait_for

WATCH = {"Accept": "text/event-stream"}


class Case(unittest.TestCase):
    """Requests go to the first member of the cluster `self.c`, unless they name another."""

    def path(self, name):
        return os.path.join(self.c.dir, name)

    def read(self, name):
        with open(self.path(name)) as f:
            return f.read()

    def command(self, *words, env=None, status=0):
        done = self.c.listed[0].run(*words, env=env)
        self.assertEqual(done.returncode, status, done)
        return (done.stdout + done.stderr).decode()

    def add(self, name, *flags):
        """Add a login, and return a TLS context with it."""
        self.command("user", "add", name, *flags)
        context = strict_context(self.path("ca.pem"))
        context.load_cert_chain(self.path(name + ".pem"))
        return context

    def status(self, login, method, target, body=None, headers=None, node=None):
        return http((node or self.c.listed[0]).port, method, target, body, headers, tls=login).status

    def call(self, login, method, **fields):
        return http(self.c.listed[0].port, "POST", "/v3/" + method, json.dumps(fields), tls=login)

    def are_users_enabled(self):
        return self.c.listed[0].call("auth/status").get("enabled", False)

    def tool(self, *words):
        return run(*words[1:], program=words[0], cwd=self.c.dir, env={"ETCDCTL_API": "3"})

    def watch(self, login, prefix, node):
        conn = self.enterContext(Conn(node.port, tls=login))
        conn.send(request_bytes("GET", prefix, headers=WATCH))
        self.assertIn(b" 200 ", conn.sock.recv(4096))
        return conn

    def wait_ended(self, watch):
        """Read until the node closes the connection. Otherwise the socket times out."""
        while watch.sock.recv(4096):
            pass


class ClosedCluster(Case):
    """The tests share one cluster, so each has users of its own."""

    @classmethod
    def setUpClass(cls):
        cls.c = cls.enterClassContext(SecretCluster(3, {"bcrypt_cost": 4}))

    def test_only_recorded_certificates_and_the_mark_of_root_are_logins(self):
        self.add("known", "--admin")
        secret = self.c.secret
        for what, path in (
            ("none", None),
            ("node", secret.issue("node", "root")),
            ("name root", secret.issue("user", "root")),
            ("unrecorded", secret.issue("user", "known")),
        ):
            with self.subTest(what):
                login = secret.context(path)
                for method, target in (("GET", "/a"), ("PUT", "/a"), ("DELETE", "/a"), ("DELETE", "/9")):
                    self.assertEqual(self.status(login, method, target), 401)
                for method in (
                    "kv/range",
                    "kv/txn",
                    "lease/leases",
                    "lease/grant",
                    "cluster/member/list",
                    "watch",
                    "maintenance/status",
                    "maintenance/snapshot",
                    "auth/login/add",
                ):
                    self.assertEqual(self.call(login, method).status, 401, method)
        self.assertEqual(self.status(secret.context(secret.issue("root", "known")), "PUT", "/by-root"), 204)
        self.assertEqual(json.loads(self.command("changes", "/by-root", "--json"))["by"], "root")

    def test_rights(self):
        web = self.add("web", "--write", "/web", "--read", "/config/", "--read", "/tea*")
        for key, put, get in (
            ("/web", 204, 200),
            ("/web/a", 204, 200),
            ("/webhooks", 403, 403),
            ("/config/a", 403, 404),
            ("/config", 403, 403),
            ("/teapot", 403, 404),
        ):
            self.assertEqual((self.status(web, "PUT", key, "1"), self.status(web, "GET", key)), (put, get), key)
        for method in ("maintenance/snapshot", "auth/user/list", "auth/login/add", "auth/login/end"):
            self.assertEqual(self.call(web, method).status, 403, method)
        self.assertEqual(json.loads(self.command("changes", "/web/", "--json"))["by"], "web")

        self.add("web")  # keeps the rights
        self.assertEqual(self.status(web, "PUT", "/web/a"), 204)
        self.command("user", "revoke", "web", "--read", "/config/", "--read", "/tea*", "--write", "/web")
        self.command("user", "grant", "web", "--read", "/web")
        self.assertEqual((self.status(web, "PUT", "/web/a"), self.status(web, "GET", "/config/a")), (403, 403))

    def test_administrator_cannot_record_a_login(self):
        boss = self.add("boss", "--admin")
        self.assertEqual(self.call(boss, "auth/user/list").status, 200)
        self.assertEqual(self.call(boss, "auth/login/add", name="x", admin=True, password="x").status, 403)

    def test_file_is_all_that_a_client_needs(self):
        self.add("shop", "--write", "/shop/", "--for", "90d")
        self.assertEqual(os.stat(self.path("shop.pem")).st_mode & 0o777, 0o600)
        self.assertCountEqual(
            re.findall(r"^url: (.*)", self.read("shop.pem"), re.M), [node.client_url for node in self.c.listed]
        )
        self.assertEqual([name for name in os.listdir(self.c.dir) if name.endswith(".part")], [])
        with open(os.open(self.path("shop.env"), os.O_WRONLY | os.O_CREAT, 0o600), "w") as f:
            f.write("RAFTEXAMPLE_LOGIN=shop.pem\n")
        self.command("put", "/shop/a", "1", env={"RAFTEXAMPLE_LOGIN": "shop.pem"})
        self.assertEqual(self.command("get", "/shop/a", "--login", "shop.pem", env={}).strip(), "1")
        self.assertEqual(self.command("get", "/shop/a", "--env-file", "shop.env", env={}).strip(), "1")
        self.command("lock", "/shop/lock", "--", "true", env={"RAFTEXAMPLE_LOGIN": "shop.pem"})

        url = self.c.listed[1].client_url
        self.assertEqual(
            self.tool("curl", "-sS", "--cacert", "ca.pem", "--cert", "shop.pem", url + "/shop/a").stdout, "1"
        )

    def test_file_is_all_that_etcdctl_needs(self):
        self.add("till", "--write", "/till/")
        url = self.c.listed[1].client_url
        etcdctl = ("etcdctl", "--endpoints", url, "--cacert", "ca.pem", "--cert", "till.pem", "--key", "till.pem")
        self.assertEqual(self.tool(*etcdctl, "put", "/till/b", "2").stdout, "OK\n")
        self.assertIn("permission denied", self.tool(*etcdctl, "get", "/other").stderr)

    def test_urls_of_the_file(self):
        self.add("roams", "--write", "/roams/")
        down = self.c.add_seat().client_url
        with open(self.path("roams-down.pem"), "w") as f:
            f.write("url: %s\n%s" % (down, self.read("roams.pem")))
        self.command("put", "/roams/a", "1", env={"RAFTEXAMPLE_LOGIN": "roams-down.pem"})
        self.assertIn(
            down,
            self.command("get", "/roams/a", status=1, env={"RAFTEXAMPLE_LOGIN": "roams.pem", "RAFTEXAMPLE_URL": down}),
        )

    def test_login_takes_priority_over_the_secret_in_the_environment(self):
        self.add("tried", "--read", "/tried/")
        env = {"RAFTEXAMPLE_LOGIN": "tried.pem", "RAFTEXAMPLE_SECRET": self.c.secret.path}
        self.assertIn("403", self.command("put", "/tried/a", "1", env=env, status=1))
        self.command("user", "add", "tried", env=env)

    def test_removal_works_at_once_and_for_good(self):
        gone = self.add("gone", "--write", "/gone/")
        shutil.copy(self.path("gone.pem"), self.path("gone-old.pem"))
        watches = [self.watch(gone, "/gone/", node) for node in self.c.listed]
        stream = self.enterContext(Conn(self.c.listed[1].port, tls=gone))
        stream.send(request_bytes("POST", "/v3/watch", b'{"create_request":{"key":"L2dvbmUvYQ=="}}'))
        self.assertIn(b" 200 ", stream.sock.recv(4096))
        self.command("user", "remove", "gone")
        self.wait_ended(stream)
        for node, watch in zip(self.c.listed, watches, strict=True):
            self.assertEqual(self.status(gone, "GET", "/gone/a", None, {"X-Consistency": "local"}, node), 401)
            self.wait_ended(watch)
        self.assertNotIn("gone", self.command("rights"))
        self.assertIn("there is no user gone", self.command("user", "remove", "gone", status=1))

        self.assertEqual(self.status(self.add("gone", "--write", "/gone/"), "PUT", "/gone/a"), 204)
        self.assertEqual(self.status(gone, "PUT", "/gone/a"), 401)
        self.assertRegex(
            self.command("get", "/gone/a", env={"RAFTEXAMPLE_LOGIN": "gone-old.pem"}, status=1),
            "gone-old.pem has been removed.*raftexample user add gone",
        )

    def test_login_is_replaced_while_clients_write(self):
        old = self.add("busy", "--write", "/busy/")
        logins = {"busy": old, "bystander": self.add("bystander", "--write", "/busy/")}
        answers, stop = {name: [] for name in logins}, threading.Event()

        def write(name):
            while not stop.is_set():
                node = self.c.listed[len(answers[name]) % 3]
                try:
                    answers[name].append(self.status(logins[name], "PUT", "/busy/" + name, node=node))
                except (OSError, Closed) as e:
                    answers[name].append(e)

        def wait_for_writes():
            before = len(answers["busy"])
            wait_for(lambda: len(answers["busy"]) > before + 3, "writes at all members")

        writers = [threading.Thread(target=write, args=[name]) for name in logins]
        for writer in writers:
            writer.start()
        try:
            new = self.add("busy", "--write", "/busy/")
            wait_for_writes()
            watch = self.watch(old, "/busy/quiet/", self.c.listed[2])
            logins["busy"] = new
            wait_for_writes()
            self.command("user", "remove", "busy", "--old")
            wait_for_writes()
        finally:
            stop.set()
            for writer in writers:
                writer.join()
        self.assertEqual({answer for some in answers.values() for answer in some}, {204})
        self.assertEqual(self.status(old, "PUT", "/busy/a"), 401)
        self.wait_ended(watch)

    def test_secret_from_a_pipe(self):
        done = self.c.listed[0].run(
            "user", "add", "piped", "--admin", "--secret", "/dev/stdin", stdin=self.c.secret.line.encode()
        )
        self.assertEqual(done.returncode, 0, done)

    def test_member_that_lags_cannot_write_for_a_removed_user(self):
        late = self.add("late", "--write", "/late/")
        follower = next(node for node in self.c.followers() if node is not self.c.listed[0])
        with Conn(follower.port, tls=late) as conn:
            follower.pause()
            try:
                self.command("user", "remove", "late")
                conn.send(request_bytes("PUT", "/late/a", b"1"))
            finally:
                follower.resume()
            self.assertIn(conn.response().status, (401, 503))
        self.assertEqual(follower.get("/late/a").status, 404)

    def test_password_and_the_ca_for_browsers(self):
        password = re.search(
            r"^password: (\w+)$", self.command("user", "add", "anna", "--read", "/anna/", "--password"), re.M
        )[1]
        self.assertFalse(os.path.exists(self.path("anna.pem")))
        for word, status in ((password, "404"), ("wrong", "401")):
            done = self.tool(
                "curl",
                "-sS",
                "--cacert",
                "browser-ca.pem",
                "-u",
                "anna:" + word,
                "-o",
                os.devnull,
                "-w",
                "%{http_code}",
                self.c.listed[1].client_url + "/anna/a",
            )
            self.assertEqual(done.stdout, status, done)

        secret = self.c.secret
        for host in ("DNS:bank.example", "IP:192.0.2.1"):
            with open(self.path("forged.crt"), "wb") as f:
                f.write(
                    openssl(
                        "req",
                        "-config",
                        os.devnull,
                        "-x509",
                        "-CA",
                        secret.ca,
                        "-CAkey",
                        secret.ca_key,
                        "-key",
                        secret.ca_key,
                        "-subj",
                        "/CN=node",
                        "-addext",
                        "subjectAltName=" + host,
                    )
                )
            self.assertEqual(self.tool("openssl", "verify", "-CAfile", "ca.pem", "forged.crt").returncode, 0)
            self.assertIn(
                "permitted subtree violation",
                self.tool("openssl", "verify", "-CAfile", "browser-ca.pem", "forged.crt").stderr,
            )

    def test_mistakes_change_nothing(self):
        with open(self.path("taken.pem"), "w") as f:
            f.write("mine")
        before = self.command("rights"), sorted(os.listdir(self.c.dir))
        for words, text in (
            (["root", "--admin"], "whoever has the secret"),
            (["CA", "--admin"], "file of the CA"),
            (["../x", "--admin"], "that of its file"),
            ([".x", "--admin"], "that of its file"),
            (["x" * 65, "--admin"], "that of its file"),
            (["x"], "needs rights"),
            (["x", "--read", "/a/*/b"], "only be at the end"),
            (["x", "--read", "/a/,/b/"], "one prefix"),
            (["x", "--admin", "--for", "6M"], "such as 90d"),
            (["x", "--admin", "--password", "--for", "1d"], "does not expire"),
        ):
            self.assertIn(text, self.command("user", "add", *words, status=2))
        self.assertIn("taken.pem already exists", self.command("user", "add", "taken", "--admin", status=1))
        self.assertIn(
            "RAFTEXAMPLE_SECRET",
            self.command("user", "add", "x", "--admin", status=2, env={"RAFTEXAMPLE_URL": self.c.listed[0].client_url}),
        )
        self.assertEqual(self.read("taken.pem"), "mine")
        self.assertEqual((self.command("rights"), sorted(os.listdir(self.c.dir))), before)

    def test_files_that_are_no_login_here(self):
        self.add("whole", "--admin")
        self.assertIn("it has no key", self.command("get", "/a", "--login", "ca.pem", env={}, status=2))
        other = Secret(self.path("other"))
        with open(self.path("foreign.pem"), "w") as f:
            f.write(self.read(other.issue("user", "whole")).partition("-----BEGIN CERT")[0])
            f.write(
                openssl(
                    "req",
                    "-config",
                    os.devnull,
                    "-x509",
                    "-CA",
                    other.ca,
                    "-CAkey",
                    other.ca_key,
                    "-key",
                    other.path + ".user.whole.pem",
                    "-subj",
                    "/CN=whole",
                    "-addext",
                    "basicConstraints=CA:FALSE",
                ).decode()
                + self.read(other.ca)
            )
        self.assertIn(
            "client certificate is for another cluster",
            self.command("get", self.c.listed[0].client_url, "/a", "--login", "foreign.pem", env={}, status=1),
        )

    def test_users_cannot_be_disabled(self):
        wait_for(self.are_users_enabled, "users to be enabled")
        self.assertIn(b"users cannot be disabled", self.call(self.c.tls, "auth/disable").body)

    def test_restore_brings_back_the_logins_of_its_moment(self):
        kept = self.add("kept", "--write", "/kept/")
        self.command("backup", "logins.db")
        later = self.add("later", "--admin")
        with SecretCluster(1, start=False) as copy:
            node = copy.listed[0]
            copy.flags["secret"], copy.tls, copy.node_tls = self.c.secret.path, self.c.tls, self.c.node_tls
            listed = self.command("restore", "logins.db", "--old-logins", *node.command()[1:], env={})
            self.assertRegex(listed, r"\n  kept: the file \w{12}\n")
            copy.start()
            self.assertEqual([self.status(login, "PUT", "/kept/a", node=node) for login in (kept, later)], [204, 401])


class OwnCluster(Case):
    def start(self, n, **flags):
        self.c = self.enterContext(SecretCluster(n, flags))
        self.nobody = self.c.secret.context()

    def lose_data(self):
        node = self.c.listed[0]
        wait_for(lambda: node.status()["archive"]["ok"], "a complete archive")
        self.assertEqual(node.stop(), 0)
        node.wipe()

    def restore(self, *words):
        """Replace the data of the only member, and return what the command prints."""
        node = self.c.listed[0]
        self.lose_data()
        said = self.command("restore", *words, *node.command()[1:], env={})
        self.c.start()
        return said

    def test_restore_to_an_earlier_moment_keeps_later_removals(self):
        archive = self.enterContext(tempfile.TemporaryDirectory())
        self.start(1, archive=archive)
        logins = [self.add(name, "--write", "/a") for name in ("stays", "leaves", "leaves-later")]
        at = re.search(r"revision (\d+)", self.command("put", "/a", "good"))[1]
        self.command("put", "/a", "bad")
        self.command("user", "remove", "leaves")

        def statuses():
            return [self.status(login, "PUT", "/a") for login in logins]

        self.assertIn("\n  leaves: the whole user", self.restore(archive, "--at", at))
        self.assertEqual(self.command("get", "/a").strip(), "good")
        self.assertEqual(statuses(), [204, 401, 204])
        self.command("user", "remove", "leaves-later")
        self.restore(archive, "--at", at)
        self.assertEqual(statuses(), [204, 401, 401])
        self.restore(archive, "--at", at, "--old-logins")
        self.assertEqual(statuses(), [204, 204, 204])

    def test_restore_keeps_the_removals_of_later_timelines(self):
        """The second timeline removes a login that it has inherited, and a user that it has added
        again. It never has the user `newer`."""
        archive = self.enterContext(tempfile.TemporaryDirectory())
        self.start(1, archive=archive)
        node = self.c.listed[0]
        logins = [self.add(name, "--write", "/a") for name in ("stays", "leaves")]
        early, _ = (re.search(r"revision (\d+)", self.command("put", "/a", value))[1] for value in "12")
        logins += [self.add(name, "--write", "/a") for name in ("newer", "twice")]
        late = re.search(r"revision (\d+)", self.command("put", "/a", "3"))[1]
        self.restore(archive, "--at", early)
        os.remove(self.path("twice.pem"))
        self.add("twice", "--write", "/a")
        for name in ("leaves", "twice"):
            self.command("user", "remove", name)
        self.command("put", "/a", "4")
        self.lose_data()
        first, second = sorted(glob.glob(archive + "/*"), key=os.path.getmtime)

        def restore(*words, status=0):
            said = self.command("restore", *words, *node.command()[1:], env={}, status=status)
            self.assertEqual(os.path.exists(node.data), status == 0)
            if status == 0:
                node.wipe()
            return said

        for words in ([archive, "--at", late], [first, "--at", late], [first]):
            with self.subTest(words):
                said = restore(*words)
                self.assertIn("\n  leaves: the whole user", said)
                self.assertEqual(re.findall(r"\n  (\w+): the file", said), ["newer", "stays"])

        with self.subTest("the end of the second timeline is damaged"), tempfile.TemporaryDirectory() as copy:
            shutil.copytree(archive, copy, dirs_exist_ok=True)
            for path in glob.glob(os.path.join(copy, os.path.basename(second), "*", "*.gz")):
                os.truncate(path, os.path.getsize(path) - 12)
            self.assertIn("add --old-logins", restore(copy, "--at", late, status=1))
            self.assertIn("\n  leaves: the file", restore(copy, "--at", late, "--old-logins"))

        self.command("restore", archive, "--at", late, *node.command()[1:], env={})
        self.c.start()
        self.assertEqual([self.status(login, "PUT", "/a") for login in logins], [204, 401, 204, 401])

    def check_question(self, source, reason, names):
        """The restore must ask whether the login files of these users may come back, for this reason."""
        node = self.c.listed[0]
        restore = ("restore", source, *node.command()[1:])
        said = self.command(*restore, env={}, status=1)
        self.assertRegex(said, "cannot tell which credentials were removed later: .*" + reason)
        self.assertEqual(re.findall(r"\n  (\w+): the file", said), names)
        self.assertIn("add --old-logins", said)
        self.assertEqual(at_terminal(*restore, answer=lambda: b"n\n")[0], 1)
        self.assertFalse(os.path.exists(node.data))
        self.assertEqual(at_terminal(*restore, answer=lambda: b"y\n")[0], 0)
        node.wipe()
        self.assertIn("\n  leaves: the file", self.command(*restore, "--old-logins", env={}))
        node.wipe()
        self.assertNotIn("the file", self.command(*restore, "--without-users", env={}))
        node.wipe()

    def test_restore_asks_if_a_fork_lacks_a_login(self):
        """Copies of one machine go on as the same cluster. The archive shows what a fork has removed, but
        not where the forks parted, so it cannot tell whether one has ever had a user that it lacks."""
        archive = self.enterContext(tempfile.TemporaryDirectory())
        self.start(1, archive=archive)
        node = self.c.listed[0]
        for name in ("stays", "leaves"):
            self.add(name, "--write", "/a")
        self.command("put", "/a", "shared")
        self.assertEqual(node.stop(), 0)
        image = shutil.move(node.data, self.path("image"))
        changes = {
            "keeps": ["rights"],
            "removes": ["user", "remove", "leaves"],
            "adds": ["user", "add", "newer", "--admin"],
        }
        folders = {}
        for fork, change in changes.items():
            shutil.copytree(image, node.data)
            self.c.flags["archive"] = own = self.path(fork)
            self.c.start()
            # The forks must overlap. Otherwise one could have followed the other after a gap.
            self.c.hurry_until(lambda own=own: bases_in(own), "a full backup")
            self.command("put", "/a", fork)
            self.command(*change)
            self.command("put", "/a", "last")
            self.lose_data()
            (folder,) = glob.glob(own + "/*/*")
            folders[fork] = shutil.copytree(folder, os.path.join(archive, os.path.relpath(folder, own)))
        self.assertIn("several timelines", self.command("export", archive, env={}, status=1))

        said = self.command("restore", folders["keeps"], *node.command()[1:], env={})
        self.assertIn("\n  leaves: the whole user", said)
        self.assertEqual(re.findall(r"\n  (\w+): the file", said), ["stays"])
        node.wipe()
        self.check_question(folders["adds"], "lacks some of them", ["newer", "stays"])

    def test_restore_asks_if_it_cannot_read_a_later_timeline(self):
        """That timeline has removed a user."""
        archive = self.enterContext(tempfile.TemporaryDirectory())
        self.start(1, archive=archive)
        for name in ("stays", "leaves"):
            self.add(name, "--write", "/a")
        self.command("put", "/a", "1")
        self.lose_data()
        (first,) = os.listdir(archive)
        self.command("restore", archive, *self.c.listed[0].command()[1:], env={})
        self.c.start()
        self.command("put", "/a", "2")
        self.command("user", "remove", "leaves")
        self.lose_data()
        (second,) = set(os.listdir(archive)) - {first}

        def make_unreadable(path):
            """Permissions would not stop root, but a link to itself does."""
            os.rename(path, self.enterContext(tempfile.TemporaryDirectory()) + "/away")
            os.symlink(os.path.basename(path), path)

        for pattern in ("", "/*", "/*/*.gz"):
            with self.subTest(pattern), tempfile.TemporaryDirectory() as copy:
                shutil.copytree(archive, copy, dirs_exist_ok=True)
                for path in glob.glob(f"{copy}/{second}{pattern}"):
                    make_unreadable(path)
                self.check_question(f"{copy}/{first}", second, ["leaves", "stays"])

    def test_automatic_restore_keeps_the_removals_of_a_cluster_on_other_machines(self):
        archive = self.enterContext(tempfile.TemporaryDirectory())
        self.start(1, archive=archive)
        logins = [self.add(name, "--write", "/a") for name in ("stays", "leaves")]
        self.command("put", "/a", "1")
        self.lose_data()
        with SecretCluster(1, {"archive": archive}, start=False) as moved:
            node = moved.listed[0]
            moved.flags["secret"], moved.tls, moved.node_tls = self.c.secret.path, self.c.tls, self.c.node_tls
            self.command("restore", archive, *node.command()[1:], env={})
            moved.start()
            node.call("auth/user/delete", name="leaves")
            wait_for(lambda: node.status()["archive"]["ok"], "a complete archive")
            self.assertEqual(node.stop(), 0)
        self.c.flags["if_empty"] = "restore"
        self.c.start()
        self.assertEqual([self.status(login, "PUT", "/a") for login in logins], [204, 401])

    def test_open_cluster_is_closed_by_its_last_member(self):
        self.start(3, insecure=True)
        first, _, last = self.c.listed
        shop = self.add("shop", "--write", "/shop/")
        self.assertEqual([self.status(login, "PUT", "/a") for login in (None, self.nobody, shop)], [204, 204, 403])
        self.assertIn("clients need no credentials", self.command("status"))

        # Whatever a stranger did to the users would outlast the closing of the cluster.
        for method, fields in (
            ("auth/user/add", {"name": "root", "password": "planted"}),
            ("auth/user/grant", {"user": "shop", "role": "root"}),
            ("auth/enable", {}),
        ):
            for stranger in (None, self.nobody):
                self.assertIn(b"need credentials", self.call(stranger, method, **fields).body, method)

        lease = first.call("lease/grant", TTL=600)["ID"]
        first.call("kv/put", key=b"/a", lease=lease)
        self.assertEqual(self.call(shop, "lease/revoke", ID=lease).status, 403)

        gone = self.add("gone", "--read", "/gone/")
        watch = self.watch(gone, "/gone/", last)
        self.command("user", "remove", "gone")
        self.wait_ended(watch)
        self.assertEqual(self.status(gone, "GET", "/a"), 401)

        del self.c.flags["insecure"]
        for node in self.c.listed:
            self.assertFalse(self.are_users_enabled())
            node.stop()
            node.start()
            self.c.wait_ready()
            self.assertEqual(
                [self.status(login, "PUT", "/shop/a", node=node) for login in (self.nobody, shop)], [401, 204]
            )
        wait_for(self.are_users_enabled, "users to be enabled")

        last.wipe()
        last.start(insecure=True)
        self.c.wait_ready()
        self.assertEqual([self.status(login, "GET", "/shop/a", node=last) for login in (None, shop)], [401, 200])

    def test_data_of_a_closed_cluster_stays_closed_without_the_secret(self):
        self.start(1)
        node = self.c.listed[0]
        self.assertEqual(node.put("/a", "1").status, 204)
        wait_for(self.are_users_enabled, "users to be enabled")
        node.stop()
        del self.c.flags["secret"]
        self.c.tls = self.c.node_tls = None
        self.c.start()
        self.assertEqual((node.get("/a").status, node.get_local("/a").status), (401, 401))

    def test_logins_while_the_secret_is_replaced(self):
        self.start(1)
        node, old = self.c.listed[0], self.c.secret
        before = self.add("shop", "--write", "/shop/")
        self.assertNotIn("ca.pem", self.command("user", "add", "other", "--admin"))
        new = Secret(self.path("new"))
        with open(old.path, "a") as f:
            f.write(new.line)
        self.c.hurry_until(lambda: node.said("reloaded the secret of the client port"), "the second line")
        with open(new.path, "a") as f:
            f.write(old.line)
        self.assertIn("replaced ca.pem", self.command("user", "add", "shop", "--secret", new.path))
        rights = self.command("rights", "--secret", new.path)
        first, second = re.search(r'signs as (".*"), and the second as (".*")', rights).groups()
        self.assertEqual(re.findall(r'signed by (".*")', rights), [second, second, first])
        self.command("put", "/shop/a", "1", env={"RAFTEXAMPLE_LOGIN": "shop.pem"})
        self.assertEqual(self.status(before, "PUT", "/shop/a"), 204)

    def test_login_expires(self):
        self.start(1)
        short = self.add("short", "--read", "/a", "--for", "3h")
        self.assertRegex(
            self.command("rights"), r'user "short"\n(  .*\n)*  file \w{12} of .*, signed by "raftexample \w{8}"'
        )
        self.assertNotIn("a login file expires", self.command("status"))
        self.assertIn(b'raftexample_warning{code="login_expires"} 0\n', self.c[1].get("/metrics").body)
        self.c.pass_time(9000, step_ms=9000 * 1000)
        self.assertIn("a login file expires at", self.command("status"))
        self.assertIn(b'raftexample_warning{code="login_expires"} 1\n', self.c[1].get("/metrics").body)
        self.assertEqual(self.status(short, "GET", "/a"), 404)
        self.c.pass_time(3600, step_ms=3600 * 1000)
        self.assertIn(": expired ", self.command("rights"))
        self.assertRegex(
            self.command("get", "/a", env={"RAFTEXAMPLE_LOGIN": "short.pem", **self.c.clock_env()}, status=1),
            "short.pem expired at .*raftexample user add short --for 3h",
        )
        self.add("short")
        self.assertNotIn("a login file expire", self.command("status"))
