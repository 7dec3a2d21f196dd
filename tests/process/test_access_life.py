"""Play the life of a cluster's logins in a random order, and compare the cluster with a model.

After each step, we try every credential that was ever issued at every member. The seed draws the
order, but each kind of step is in every run.
"""

import contextlib
import copy
import random
import re
import shutil
import ssl
import time
import unittest

from tests.lib.python import clock
from tests.lib.python.access_model import ADMIN, NEVER, Credential, Model, User, allows, merged
from tests.lib.python.commands import client_url, run
from tests.lib.python.keys import encoded
from tests.lib.python.raw_http import Closed, request_bytes
from tests.lib.python.replacing import ReplacingCluster, careless_connection
from tests.lib.python.settings import SEED, time_for
from tests.lib.python.waiting import wait_for

DAY_S = 24 * 60 * 60
NAMES = ("anna", "shop")
RIGHTS = (ADMIN, ("--read", "/a/"), ("--write", "/a/"), ("--write", "/b"), ("--read", "/b*"))
KEYS = ("/a/x", "/b/x", "/bb")

STEPS = (
    *["add"] * 4,
    *["renew", "grant", "revoke", "log_in"] * 2,
    *["change_secret"] * 5,
    *["remove_file", "remove_old", "remove_user", "log_out", "expire", "wipe", "back_up", "restore"],
)


def flags_of(rights):
    return [word for right in sorted(rights) for word in right]


def expected_of(rights):
    """Return what observe() must see for a credential with these rights."""
    if rights is None:
        return None
    return {
        **{("read", key): allows(rights, "--read", key) for key in KEYS},
        **{("write", key): allows(rights, "--write", key) for key in KEYS},
        "lease": any(right[0] != "--read" for right in rights),
        "admin": ADMIN in rights,
    }


def headers_of(credential):
    if credential.kind == "password":
        return {"Authorization": "Basic " + encoded(f"{credential.user}:{credential.text}")}
    return {"Authorization": credential.text} if credential.kind == "token" else {}


def observe(node, credential):
    """Return what a member allows a credential, or None if it refuses the login."""
    requests = {
        **{("read", key): ("GET", key, None, {"X-Consistency": "local"}) for key in KEYS},
        **{("write", key): ("PUT", key, b"v", {}) for key in KEYS},
        "lease": ("POST", "/v3/lease/grant", b'{"TTL":60}', {}),
        "admin": ("POST", "/v3/auth/user/list", b"{}", {}),
    }
    certificate = credential.text if credential.kind in ("secret", "file") else None
    seen, conn = {}, None
    with contextlib.ExitStack() as connections:
        for what, (method, target, body, headers) in requests.items():
            try:
                conn = conn or connections.enter_context(careless_connection(node, certificate))
                conn.send(request_bytes(method, target, body, headers | headers_of(credential), close=False))
                r = conn.response()
            except (ssl.SSLError, ConnectionError, Closed) as error:
                return repr(error) if seen else None
            if r.status == 401 and not seen:
                return None
            seen[what] = {200: True, 204: True, 404: True, 403: False}.get(r.status, r.status)
            # A node that refuses a request with a body closes the connection.
            conn = None if r.headers.get("connection") == "close" else conn
    return seen


class Life:
    """Each method that is named in STEPS does that step, both to the cluster and to the model."""

    def __init__(self, test, c, chance):
        self.test, self.c, self.chance = test, c, chance
        self.model = Model({c.secret.line})
        self.issued = [self.root_of(c.secret)]
        self.signer = [c.secret]  # the lines of the administrator's own file
        self.secret_steps = self.replace_secrets()
        self.saved = None  # the model at the last backup

    # --- what the steps share ---

    def root_of(self, secret):
        return Credential("secret", secret.issue("root"), secret=secret.line)

    def command(self, *words, status=0):
        print("raftexample", *words)
        env = {"RAFTEXAMPLE_URL": client_url(*self.c.listed), "RAFTEXAMPLE_SECRET": self.c.write("own", self.signer)}
        return run(*words, env=env, status=status, cwd=self.c.dir).stdout

    def some_user(self):
        """Return the name of a user, whom we add if there is none."""
        while not self.model.users:
            self.add()
        return self.chance.choice(sorted(self.model.users))

    def issue(self, name, rights, kind):
        """Run `user add`, which must succeed. A "guest" is a file that ends before the next `expire`."""
        flags, end_day, line = flags_of(rights), NEVER, self.signer[0].line
        user = self.model.users.setdefault(name, User(merged(rights)))
        if kind == "password":
            said = self.command("user", "add", name, *flags, "--password")
            user.password = Credential("password", re.search(r"^password: (.*)", said, re.M)[1], name, line)
            user.tokens.clear()
            self.issued.append(user.password)
            return
        if kind == "guest":
            # Commands have the real time, and the nodes are ahead of it.
            end_day = self.model.day + 1
            flags += ["--for", f"{end_day}d"]
        self.command("user", "add", name, *flags)
        # The command would not replace a file of a secret that it no longer has.
        path = shutil.move(f"{self.c.dir}/{name}.pem", f"{self.c.dir}/{len(self.issued)}.pem")
        user.files.append(Credential("file", path, name, line, end_day))
        self.issued.append(user.files[-1])

    def differences(self):
        return [
            f"{node.name}: {credential} may {seen}, but has the rights {self.model.rights_of(credential)}"
            for credential in self.issued
            for node in self.c.listed
            if (seen := observe(node, credential)) != expected_of(self.model.rights_of(credential))
        ]

    def settle(self):
        """Wait for the end of a step that no command confirms. If it does not come, check() says why."""
        with contextlib.suppress(AssertionError), self.c.hurried(pause_s=0.02):
            wait_for(lambda: not self.differences(), "the members to follow", 20)

    def check(self):
        self.test.assertEqual(self.differences(), [])

    # --- users and their logins ---

    def add(self):
        name, rights = self.chance.choice(NAMES), set(self.chance.sample(RIGHTS[1:], 2))
        rights = {ADMIN} if self.chance.random() < 0.2 else rights
        if name in self.model.users and self.model.users[name].rights != merged(rights):
            self.command("user", "add", name, *flags_of(rights), status=1)
        else:
            self.issue(name, rights, self.chance.choice(("file", "guest", "password")))

    def renew(self):
        self.issue(self.some_user(), set(), self.chance.choice(("file", "password")))

    def grant(self):
        name, right = self.some_user(), self.chance.choice(RIGHTS)
        self.command("user", "grant", name, *right)
        self.model.users[name].rights = merged(self.model.users[name].rights | {right})

    def revoke(self):
        name = self.some_user()
        rights = self.model.users[name].rights
        right = self.chance.choice(sorted(rights) or RIGHTS)
        # The command fails if the user lacks the right, or if --admin still includes it.
        closes = right in rights and (right == ADMIN or ADMIN not in rights)
        self.command("user", "revoke", name, *right, status=0 if closes else 1)
        rights.discard(right)

    def remove_file(self):
        name = self.some_user()
        self.issue(name, set(), "file")
        files = self.model.users[name].files
        with open(files.pop(self.chance.randrange(len(files))).text) as f:
            self.command("user", "remove", name, "--file", re.search(r"the id (\w+)", f.readline())[1])

    def remove_old(self):
        name = self.some_user()
        files = self.model.users[name].files
        keeps_valid_file = bool(files) and self.model.rights_of(files[-1]) is not None
        self.command("user", "remove", name, "--old", status=0 if keeps_valid_file else 1)
        if keeps_valid_file:
            del files[:-1]

    def remove_user(self):
        name = self.some_user()
        self.command("user", "remove", name)
        del self.model.users[name]

    def log_in(self):
        name = self.some_user()
        user = self.model.users[name]
        if user.password is None or self.model.rights_of(user.password) is None:
            self.issue(name, set(), "password")
        answer = self.chance.choice(self.c.listed).call("auth/authenticate", name=name, password=user.password.text)
        token = Credential("token", answer["token"], name, user.password.secret)
        self.c.wait_caught_up()
        user.tokens.add(token)
        self.issued.append(token)

    def log_out(self):
        self.log_in()
        token = self.issued[-1]
        self.chance.choice(self.c.listed).call("auth/logout", headers=headers_of(token))
        self.c.wait_caught_up()
        self.model.users[token.user].tokens.remove(token)

    def expire(self):
        self.issue(self.some_user(), set(), "guest")
        self.check()
        self.model.day += 2
        self.c.shared[clock.BACK_MS] = -1000 * DAY_S * self.model.day
        self.settle()

    # --- the secret ---

    def replace_secrets(self):
        """Follow "Replace the secret" again and again, and yield after each of its steps."""
        while True:
            old, new = self.signer[0], self.c.new_secret()
            self.c.install(old, new)
            self.model.secrets.add(new.line)
            self.issued.append(self.root_of(new))
            yield
            self.signer = [new, old]
            self.renew()
            yield
            self.c.install(new, old)
            self.log_in()
            yield
            # The last step misses a machine at first.
            self.c.install(new, at=self.chance.sample(self.c.listed, 2))
            self.model.secrets.remove(old.line)
            self.model.end_tokens()
            self.signer = [new]
            yield
            self.c.install(new)
            yield

    def change_secret(self):
        next(self.secret_steps)
        self.settle()

    # --- accidents ---

    def wipe(self):
        node = self.chance.choice(self.c.listed)
        node.wipe()
        node.start()
        self.c.wait_whole()

    def back_up(self):
        self.some_user()
        self.backup = f"{self.c.dir}/{time.monotonic_ns()}.backup"
        self.command("backup", self.backup)
        self.saved = copy.deepcopy(self.model.users)

    def restore(self):
        if self.saved is None:
            self.back_up()
            self.remove_user()
        for node in self.c.listed:
            node.wipe()
        run("restore", self.backup, "--old-logins", *self.c.listed[0].command()[1:], status=0)
        for node in self.c.listed:
            node.start()
        self.c.wait_whole()
        self.model.users = copy.deepcopy(self.saved)
        self.model.end_tokens()
        self.settle()


class AccessLife(unittest.TestCase):
    def test_every_credential_has_the_rights_of_the_model(self):
        chance = random.Random(SEED)
        steps = list(STEPS) * time_for(1)
        chance.shuffle(steps)
        with ReplacingCluster(3, {"bcrypt_cost": 4, "auth_token_ttl": "3650d"}) as c:
            life = Life(self, c, chance)
            for step in steps:
                print("step:", step)
                getattr(life, step)()
                life.check()
