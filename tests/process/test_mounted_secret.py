"""--env-file reads a secret as Kubernetes mounts it: with mode 644, behind a symbolic
link, on a read-only file system."""

import os
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url
from tests.lib.python.settings import BINARY, PATIENCE

MOUNT = """mount -t tmpfs secret "$0" && mkdir "$0/..data" && ln -s ..data/env "$0/env" &&
    echo RAFTEXAMPLE_TOKEN= > "$0/env" && chmod 644 "$0/env" &&
    mount -o "remount,bind,$1" "$0" && shift && exec "$@" """


def with_secret(folder, access, *command):
    return subprocess.run(
        ["unshare", "--map-root-user", "--mount", "sh", "-c", MOUNT, folder, access, *command],
        capture_output=True,
        text=True,
        timeout=60 * PATIENCE,
        check=False,
    )


class MountedSecret(unittest.TestCase):
    def test_only_a_read_only_mount_is_accepted(self):
        with Cluster(1) as c:
            folder = os.path.join(c.dir, "secret")
            os.mkdir(folder)
            if with_secret(folder, "ro", "true").returncode != 0:
                self.skipTest("needs a mount namespace")
            command = (BINARY, "member", "list", client_url(c[1]), "--env-file", folder + "/env")
            self.assertIn("chmod 600", with_secret(folder, "rw", *command).stderr)
            done = with_secret(folder, "ro", *command)
            self.assertEqual(done.returncode, 0, done.stderr)
