"""A file that the shell creates for credentials, or for the values of many keys, is hidden from other users."""

import os
import shutil
import stat
import subprocess
import unittest

from tests.lib.python.ports import free_port
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS, PATIENCE
from tests.lib.python.waiting import wait_for

SECRET = "hunter2"
PRIVATE = [
    "raftexample backup -",
    "raftexample export",
    "raftexample export ./saved",
    "raftexample changes --since 1",
    "raftexample changes ./archive --since 1 --json",
    "raftexample blame /db/password",
    "raftexample undo /db/ --to 1 --dry-run --json",
    "raftexample undo /db/ --to 1 --from ./archive --dry-run --json",
    "raftexample import lines --dry-run --json",
    "raftexample-dump db1",
    "raftexample user add anna --read /db/ --password",
]
PUBLIC = [
    "raftexample get /db/password",
    "raftexample ls",
    "raftexample ls --json",
    "raftexample undo /db/ --to 1 --dry-run",
    "raftexample import lines --dry-run",
    "raftexample status",
    "raftexample backup copy",
    "raftexample export /db/ --into files",
    "raftexample user add shop --read /db/",
]


class Redirections(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(SecretCluster(1, start=False))
        self.c.flags["archive"] = self.c.dir + "/archive"
        self.c.start()
        (node,) = self.c.nodes
        self.out = self.c.dir + "/out"
        self.env = {
            **NO_SYSTEM_CAS,
            "PATH": os.path.dirname(os.path.abspath(BINARY)) + ":" + os.environ["PATH"],
            "RAFTEXAMPLE_URL": node.client_url,
            "RAFTEXAMPLE_SECRET": self.c.secret.path,
        }
        self.shell("raftexample put /db/password %s && raftexample backup saved" % SECRET)
        self.shell("""echo '{"key":"/db/password","value":"new"}' >lines""")
        wait_for(lambda: node.status()["archive"].get("revision", 0) > 1, "the archive")

    def shell(self, script, status=0):
        done = subprocess.run(
            ["sh", "-c", script],
            cwd=self.c.dir,
            env=self.env,
            umask=0o002,
            capture_output=True,
            text=True,
            timeout=60 * PATIENCE,
        )
        self.assertEqual(done.returncode, status, done.stderr)
        return done.stderr

    def mode(self):
        return stat.S_IMODE(os.stat(self.out).st_mode)

    def test_only_secrets_change_the_mode(self):
        for commands, mode in (PRIVATE, 0o600), (PUBLIC, 0o664):
            for command in commands:
                with self.subTest(command):
                    self.shell("rm -f out; %s >out && test -s out" % command)
                    self.assertEqual(self.mode(), mode)

    def test_token_of_a_view(self):
        self.shell(
            "raftexample view saved --port %d >out & until grep -q token= out; do kill -0 $! || exit; sleep 0.01; done; "
            "kill $!; wait" % free_port()
        )
        self.assertEqual(self.mode(), 0o600)

    def test_watch(self):
        self.shell(
            "raftexample watch /db/ >out & until grep -q new out; do kill -0 $! || exit; raftexample put /db/a new; done; "
            "kill $!; wait"
        )
        self.assertEqual(self.mode(), 0o600)

    def test_file_that_is_shared_with_a_group_stays_so(self):
        self.shell("umask 027; raftexample export >out")
        self.assertEqual(self.mode(), 0o640)

    @unittest.skipUnless(os.geteuid() == 0 and shutil.which("setpriv"), "this needs root and setpriv")
    def test_file_of_another_user_gets_no_secret(self):
        """This happens with `sudo -u USER raftexample backup - >FILE`."""
        like_a_user = "setpriv --bounding-set=-fowner "

        def redirect(command, to=">out", umask="022", status=0):
            return self.shell(
                "rm -f out; umask %s; touch out; chown 65534 out; %s %s" % (umask, like_a_user + command, to), status
            )

        for command in PRIVATE:
            with self.subTest(command):
                self.assertIn('remove the file and run "umask 077" first', redirect(command, status=1))
                self.shell("! grep -a -e db/ -e password -e snapshot out")
        self.shell("raftexample rights >out && ! grep anna out")
        for advice in {"umask": "077"}, {"to": "| cat >out"}:
            redirect("raftexample export", **advice)
            self.shell("grep %s out" % SECRET)
