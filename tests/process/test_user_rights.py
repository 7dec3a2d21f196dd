"""Each command of `raftexample user` does one job, and each command that a message prints works."""

import json
import re
import shlex
import shutil
import unittest
from pathlib import Path

from tests.lib.python.commands import client_url, etcdctl, run
from tests.lib.python.replacing import ReplacingCluster
from tests.lib.python.waiting import wait_for


class UserRights(unittest.TestCase):
    """The tests share one cluster, so each has users of its own."""

    @classmethod
    def setUpClass(cls):
        cls.c = cls.enterClassContext(ReplacingCluster(1, {"bcrypt_cost": 4}))
        cls.node = cls.c.listed[0]

    def command(self, *words, login=None, status=0):
        env = {"RAFTEXAMPLE_URL": client_url(self.node), "RAFTEXAMPLE_SECRET": self.c.secret.path}
        return run(*words, env=env | {"RAFTEXAMPLE_LOGIN": login}, status=status, cwd=self.c.dir)

    def type(self, line):
        self.command(*shlex.split(line)[1:])

    def user(self, name):
        users = json.loads(self.command("rights", "--json").stdout)["users"]
        return next((user for user in users if user["name"] == name), None)

    def rights(self, name):
        """Return the rights of a user as flags."""
        user = self.user(name)
        listed = [right for role in user["roles"] for right in role["rights"]]
        flags = [f"{'--write' if right['write'] else '--read'} {right['prefix']}" for right in listed]
        return " ".join(["--admin"] * user["admin"] + flags)

    def as_etcd_admin(self, *words):
        root = self.c.secret.issue("root")
        etcdctl(client_url(self.node), "--cacert", self.c.secret.ca, "--cert", root, "--key", root, *words)

    # --- user add ---

    def test_other_rights_are_refused_and_each_choice_works(self):
        had, named = "--read /config/ --write /shop/", "--read /prices/ --write /shop/"
        for name, meaning, then in (
            ("a", "to add your rights to these", "--read /config/ --read /prices/ --write /shop/"),
            ("b", "to leave it only your rights", named),
            ("c", "for new credentials with the rights that it has", had),
            ("d", "for a separate user with your rights", had),
        ):
            with self.subTest(meaning):
                self.command("user", "add", name, *had.split())
                said = self.command("user", "add", name, *named.split(), status=1).stderr
                self.assertIn("choices above", said)
                self.assertEqual((self.rights(name), len(self.user(name)["files"])), (had, 1))
                for line in re.search(meaning + r":\n((?:  .*\n)+)", said)[1].splitlines():
                    self.type(line)
                self.assertEqual(self.rights(name), then)
        self.assertEqual(len(self.user("c")["files"]), 2)
        self.assertEqual(self.rights("d-2"), named)

    def test_short_login_of_an_administrator_promotes_no_file(self):
        self.command("user", "add", "shop", "--write", "/shop/")
        self.command("user", "add", "shop-2", "--write", "/shop/")
        said = self.command("user", "add", "shop", "--admin", "--for", "1h", status=1).stderr
        choices = re.findall(r"(?m)^  (raftexample .*)", said)
        self.assertEqual(choices[0], "raftexample user add shop-3 --for 1h --admin")
        for choice in choices:
            self.type(choice)
        self.assertEqual([self.rights(name) for name in ("shop", "shop-2")], ["--write /shop/"] * 2)
        self.command("rights", login="shop-3.pem")

    def test_cluster_itself_refuses_other_rights(self):
        """A command of 0.9 does not look first."""
        self.command("user", "add", "raw", "--read", "/raw/")
        r = self.node.http("POST", "/v3/auth/login/add", '{"name":"raw","password":"word","admin":true}')
        self.assertIn(b"the user has other rights", r.body)
        self.assertEqual((self.rights("raw"), self.user("raw")["password"]), ("--read /raw/", None))

    def test_repeated_setup_ends_no_file(self):
        self.command("user", "add", "web", "--write", "/web/", "--read", "/config")
        shutil.copy(self.c.dir + "/web.pem", self.c.dir + "/first.pem")
        for _ in range(17):
            self.command("user", "add", "web", "--read", "/config", "--write", "/web/")
        self.command("put", "/web/1", "up", login="first.pem")
        self.assertEqual({(f["state"], f["expires"]) for f in self.user("web")["files"]}, {("valid", None)})

    def test_output_says_what_has_become_of_earlier_logins(self):
        def add(*flags):
            return self.command("user", "add", "guest", *flags).stdout

        self.assertNotRegex(add("--read", "/g/", "--for", "1h"), "older|earlier")
        self.assertRegex(add(), "this one does not expire.*\nolder login files keep working")
        self.assertNotIn("does not expire", add())
        self.assertNotIn("earlier password", add("--password"))
        self.assertIn("the earlier password of guest has ended", add("--password"))
        self.assertIn("the password of guest keeps working", self.command("user", "remove", "guest", "--old").stdout)
        self.command("user", "remove", "guest")
        self.assertNotRegex(add("--read", "/g/"), "older|earlier")

    def test_file_of_another_cluster_with_the_same_secret_is_kept(self):
        self.command("user", "add", "kept", "--read", "/k/")
        path = Path(self.c.dir, "kept.pem")
        text = re.sub(r"(?m)^url: .*", "url: https://127.0.0.1:1", path.read_text())
        path.write_text(text := re.sub(r"(?m)^cluster: .*", "cluster: 1234", text))
        self.assertIn("none of this cluster's URLs", self.command("user", "add", "kept", status=1).stderr)
        self.assertEqual((path.read_text(), len(self.user("kept")["files"])), (text, 1))

    def test_file_from_before_a_move_is_replaced(self):
        self.command("user", "add", "moved", "--read", "/m/")
        path = Path(self.c.dir, "moved.pem")
        path.write_text(re.sub(r"(?m)^url: .*", "url: https://127.0.0.1:1", path.read_text()))
        self.assertIn("replaced moved.pem", self.command("user", "add", "moved").stdout)

    def test_old_files_are_not_ended_in_favour_of_an_expired_one(self):
        self.command("user", "add", "svc", "--read", "/s/")
        self.command("user", "add", "svc", "--for", "1s")
        wait_for(lambda: self.user("svc")["files"][1]["state"] == "expired", "the end of the file")
        said = self.command("user", "remove", "svc", "--old", status=1).stderr
        self.assertRegex(said, "the newest file has ended.* raftexample user add svc --for 1s first")
        self.assertEqual([f["state"] for f in self.user("svc")["files"]], ["valid", "expired"])

    # --- user grant and user revoke ---

    def test_administrator_needs_no_secret_and_sees_the_change(self):
        self.command("user", "add", "boss", "--admin")
        self.command("user", "add", "team", "--write", "/team/")
        head = "the rights of team, and so of all its credentials:\n"
        few, more = "--write /team/", "--read '/p*' --write /reports --write /team/"
        flags = ("team", "--write", "/reports", "--read", "/p*")
        granted = self.command("user", "grant", *flags, login="boss.pem").stdout
        self.assertEqual(granted, f"{head}  before: {few}\n  now:    {more}\n")
        self.assertIn("    --read '/p*'\n    --write /reports\n    --write /team/\n", self.command("rights").stdout)
        revoked = self.command("user", "revoke", *flags, login="boss.pem").stdout
        self.assertEqual(revoked, f"{head}  before: {more}\n  now:    {few}\n")
        self.assertEqual((self.rights("team"), len(self.user("team")["files"])), (few, 1))
        self.command("user", "grant", "team", "--admin", login="team.pem", status=1)
        self.assertIn("there is no user taem", self.command("user", "grant", "taem", "--admin", status=1).stderr)

    def test_grant_takes_nothing_away(self):
        self.command("user", "add", "writer", "--write", "/w/")
        self.command("user", "grant", "writer", "--read", "/w/")
        self.assertEqual(self.rights("writer"), "--write /w/")

    def test_revocation_of_a_right_that_was_not_granted_is_refused(self):
        self.command("user", "add", "wide", "--write", "/a/", "--read", "/r", "--write", "/web")
        before = self.user("wide")
        for flags in ("--write /a/c/", "--read /a/", "--admin", "--write /web/", "--write /web/*", "--read /r/"):
            with self.subTest(flags):
                said = self.command("user", "revoke", "wide", *flags.split(), status=1).stderr
                self.assertIn("lacks a right", said)
                self.assertIn("wide has: --write /a/ --read /r --write /web\n", said)
        self.assertEqual(self.user("wide"), before)

    def test_each_right_can_be_revoked_by_itself(self):
        for n, (kept, revoked, is_still_open) in enumerate(
            (
                ("--read /config/", "--read /config/shop/", True),
                ("--read /config/shop/", "--read /config/", False),
                ("--read /web", "--write /web/", False),
                ("--write /web/", "--read /web", True),
            )
        ):
            with self.subTest(kept=kept, revoked=revoked):
                name = f"single{n}"
                self.command("user", "add", name, *kept.split(), *revoked.split())
                done = self.command("user", "revoke", name, *revoked.split(), status=1 if is_still_open else 0)
                self.assertIn(f"  now:    {kept}\n", done.stdout)
                self.assertIn(f'  role "user:{name}":\n    {kept}\n  file', self.command("rights").stdout)
                self.assertEqual("another right" in done.stderr, is_still_open)

    def test_revocation_fails_if_a_role_opens_the_same_keys(self):
        self.command("user", "add", "reader", "--read", "/r/")
        self.as_etcd_admin("role", "add", "readers")
        self.as_etcd_admin("role", "grant-permission", "readers", "--prefix", "read", "/r/")
        self.as_etcd_admin("user", "grant-role", "reader", "readers")
        done = self.command("user", "revoke", "reader", "--read", "/r/", status=1)
        self.assertIn('  now:    the role "readers" with --read /r/\n', done.stdout)
        self.assertIn("another right", done.stderr)

    def test_role_of_a_deleted_user_does_not_return(self):
        self.command("user", "add", "again", "--write", "/old/")
        self.as_etcd_admin("user", "delete", "again")
        self.as_etcd_admin("user", "add", "again", "--no-password")
        self.command("user", "grant", "again", "--read", "/new/")
        self.assertEqual(self.rights("again"), "--read /new/")

    def test_refusal_prints_the_grant_that_helps(self):
        self.command("user", "add", "curious", "--read", "/c/")
        for words in (("put", "/billing/it's", "1"), ("ls", "/prices/"), ("ls",)):
            with self.subTest(words):
                said = self.command(*words, login="curious.pem", status=1).stderr
                self.type(re.search(r"to run (raftexample user grant .*)", said)[1])
                self.command(*words, login="curious.pem")

    def test_refusal_of_a_lock_or_a_registration_prints_the_grant_that_helps(self):
        for name, right in (("locker", "--write"), ("looker", "--read")):
            with self.subTest(name):
                self.command("user", "add", name, right, "/other/")
                said = self.command("register", "/services/a", "x", login=f"{name}.pem", status=1).stderr
                self.assertIn(f"raftexample user grant {name} --write /services/a\n", said)
                said = self.command("lock", "/locks/a", "--", "true", login=f"{name}.pem", status=1).stderr
                self.type(re.search(r"to run (raftexample user grant .*)", said)[1])
                self.command("lock", "/locks/a", "--", "true", login=f"{name}.pem")

    # --- what a right includes ---

    def test_name_allows_its_list_and_its_undo_but_hides_neighbours(self):
        self.command("user", "add", "site", "--write", "/site")
        before = self.command("put", "/site/a", "1").stdout.split()[-1]
        for key in ("/site", "/site/a", "/sitemap"):
            self.command("put", key, "2")
        self.assertEqual(self.command("ls", "/site", login="site.pem").stdout, "/site\n/site/a\n")
        said = self.command("undo", "/site", "--to", before, "--yes", login="site.pem").output
        self.assertNotIn("map", said)
        self.assertEqual([self.node.get(key).body for key in ("/site/a", "/sitemap")], [b"1", b"2"])
        self.assertEqual(self.node.get("/site").status, 404)
        self.command("undo", "/site", "--prefix", "--to", before, "--yes", login="site.pem", status=1)
        self.command("undo", "/sitem", "--to", before, "--yes", login="site.pem", status=1)
        self.command("ls", "/sit", login="site.pem", status=1)

    # --- rights ---

    def test_list_has_each_file_and_password(self):
        self.command("user", "add", "anna", "--admin", "--password")
        self.command("user", "add", "anna", "--for", "1d")
        with open(self.c.dir + "/anna.pem") as f:
            file_id, end = re.search(r"the id (\w+), valid until (\S+)\.", f.readline()).groups()
        listed = json.loads(self.command("rights", "--json").stdout)
        (secret,) = listed["secrets"]
        anna = self.user("anna")
        self.assertEqual(anna["password"], {"state": "valid", "secret": secret})
        self.assertEqual([(f["id"], f["expires"], f["secret"]) for f in anna["files"]], [(file_id, end, secret)])
        self.assertRegex(
            self.command("rights").stdout,
            f'user "anna"\n  role "root": everything\n  file {file_id} of \\S+, signed by "{secret}": expires {end}\n'
            f'  password, set with "{secret}": does not expire\n',
        )
        self.assertIn("no such login file", self.command("user", "remove", "anna", "--file", "0" * 12, status=1).stderr)
        self.command("user", "remove", "anna", "--file", file_id[:2], status=2)
        self.assertEqual(self.user("anna"), anna)
