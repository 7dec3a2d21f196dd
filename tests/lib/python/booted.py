"""Boot systemd as process 1 of a container. This needs root on Debian, and systemd-nspawn.

The container sees our own root file system through an overlay, which keeps all changes in
memory. It runs in a new control group, and in the network namespace that the test provides.
"""

import os
import pathlib
import re
import subprocess
import tempfile
import uuid

from tests.lib.python import machines
from tests.lib.python.settings import ROOT
from tests.lib.python.waiting import wait_for

MISSING = machines.missing(("systemd-nspawn", "unshare", "nsenter", "setpriv", "findmnt", "ip"))
PATH = "/usr/sbin:/usr/bin:/sbin:/bin:/usr/local/bin"

# Boot with the directory $0 for the disk, and $1 as the control group. Further arguments are for
# systemd-nspawn. The overlay must not start the services that are enabled on our own machine, nor
# inherit an installed raftexample, or a policy that forbids packages to start services.
BOOT = """set -e; cd "$0"; echo $$ >"$1/cgroup.procs"; shift
mount -t tmpfs none /run
mount -t tmpfs none . && cd "$0" && mkdir upper work root
mount -t overlay -o lowerdir=/,upperdir=upper,workdir=work none root
rm -rf root/etc/systemd/system root/etc/rc?.d root/etc/fstab root/etc/machine-id root/usr/sbin/policy-rc.d \\
    root/etc/raftexample root/etc/default/raftexample* root/var/lib/raftexample* \\
    root/usr/local/bin/raftexample* root/usr/local/lib/systemd/system/raftexample*
mkdir root/etc/systemd/system
systemd-id128 new >root/etc/machine-id
exec systemd-nspawn --quiet --directory=root --register=no --keep-unit --console=passive \\
    --link-journal=no --resolv-conf=off --timezone=off "$@" --boot systemd.unit=basic.target
"""


def control_groups(kinds):
    """Return the directories at which hierarchies of control groups are mounted."""
    return subprocess.check_output(["findmnt", "--list", "-n", "-t", kinds, "-o", "TARGET"], text=True).split()


def is_process_1(pid):
    """Return whether a process has the id 1 in its own container."""
    try:
        return re.search(r"^NSpid:.*\t1$", pathlib.Path("/proc", pid, "status").read_text(), re.M)
    except OSError:
        return False


class Booted:
    """A running container, for a with statement. It shares the directory `shared` with us, and can
    read the repository."""

    def __init__(self, namespace, shared):
        self.shared = shared
        self.name = "raftexample-" + uuid.uuid4().hex[:8]
        self.group = pathlib.Path(control_groups("cgroup2")[0], self.name)
        self.group.mkdir()
        self.disk = tempfile.mkdtemp()
        self.console = tempfile.TemporaryFile("w+", errors="replace")
        # With --pdeathsig, the container shuts down even if the test is killed.
        self.nspawn = subprocess.Popen(
            namespace.command(
                "setpriv",
                "--pdeathsig",
                "TERM",
                "unshare",
                "--mount",
                "sh",
                "-c",
                BOOT,
                self.disk,
                self.group,
                "--machine=" + self.name,
                "--bind=" + shared,
                "--bind-ro=" + ROOT,
            ),
            env={"PATH": PATH, "SYSTEMD_NSPAWN_UNIFIED_HIERARCHY": "1"},
            stdin=subprocess.DEVNULL,
            stdout=self.console,
            stderr=self.console,
        )

    def __enter__(self):
        try:
            self.pid = wait_for(self.find_systemd, "systemd")
            wait_for(self.has_booted, "the end of the boot")
        except BaseException:
            self.console.seek(0)
            print(self.console.read())
            self.__exit__()
            raise
        return self

    def __exit__(self, *_):
        (self.group / "cgroup.kill").write_text("1")
        self.nspawn.wait()
        wait_for(lambda: "populated 0" in (self.group / "cgroup.events").read_text(), "the end of the container")
        self.console.close()
        os.rmdir(self.disk)
        # If our machine also has groups of version 1, systemd-nspawn has created ours there, too.
        for hierarchy in control_groups("cgroup,cgroup2"):
            for group, _, _ in os.walk(os.path.join(hierarchy, self.name), topdown=False):
                os.rmdir(group)

    def find_systemd(self):
        assert self.nspawn.poll() is None, "systemd-nspawn has failed"
        members = self.group / "payload/init.scope/cgroup.procs"
        return members.exists() and next(filter(is_process_1, members.read_text().split()), None)

    def has_booted(self):
        return machines.output(self.command("systemctl", "is-active", "basic.target"), check=False)

    def command(self, *words):
        """Return the words that run a command in the container, without our own variables."""
        return [
            "nsenter",
            "--all",
            "--target",
            self.pid,
            "env",
            "-i",
            "-C",
            self.shared,
            "PATH=" + PATH,
            "HOME=" + self.shared,
            *words,
        ]
