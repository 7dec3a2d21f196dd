"""Run a node on a small volume, which a test can fill."""

import errno
import os
import subprocess

from tests.lib.python.cluster import Cluster

MB = 1000000
UNSHARE = ["unshare", "--mount"] + ([] if os.geteuid() == 0 else ["--map-root-user"])


def can_mount():
    try:
        return (
            subprocess.run(
                UNSHARE + ["mount", "-t", "tmpfs", "none", "/mnt"], capture_output=True, check=False
            ).returncode
            == 0
        )
    except OSError:
        return False


class SmallCluster(Cluster):
    """One node, whose data directory is on a volume of `size` bytes. A process that waits
    for the end of its input holds the volume, and the node reaches it through /proc."""

    def __init__(self, size):
        super().__init__(1, start=False)
        self.holder = subprocess.Popen(
            UNSHARE + ["sh", "-c", 'mount -t tmpfs -o size=$1 none "$0" && echo && exec cat', self.data, str(size)],
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
        )
        assert self.holder.stdout.readline(), "no volume"
        self.data = "/proc/%d/root%s" % (self.holder.pid, self.data)
        self.other = os.path.join(self.data, "other")

    def __exit__(self, *why):
        try:
            super().__exit__(*why)
        finally:
            self.holder.communicate()

    def used(self):
        st = os.statvfs(self.data)
        return (st.f_blocks - st.f_bfree) * st.f_frsize

    def fill(self):
        """Take all free space, as another program would."""
        with open(self.other, "ab", buffering=0) as f:
            try:
                while True:
                    f.write(bytes(MB))
            except OSError as e:
                assert e.errno == errno.ENOSPC, e
