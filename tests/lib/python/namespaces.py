"""Give a test its own network or mounts, and a process its own /etc/hosts. This needs root on Linux."""

import contextlib
import os
import shutil
import subprocess
import tempfile


@contextlib.contextmanager
def own_network():
    """Move this thread into a new network, which has only a loopback device, for a with statement.
    The threads and processes that it starts meanwhile are there, too."""
    with open("/proc/thread-self/ns/net") as outside:
        os.unshare(os.CLONE_NEWNET)
        try:
            subprocess.run(["ip", "link", "set", "lo", "up"], check=True)
            yield
        finally:
            os.setns(outside)


@contextlib.contextmanager
def own_mounts():
    """Like own_network, for mounts. No other namespace sees the new ones, and they end with the last
    process that does."""
    with open("/proc/thread-self/ns/mnt") as outside:
        os.unshare(os.CLONE_NEWNS)
        try:
            subprocess.run(["mount", "--make-rprivate", "/"], check=True)
            yield
        finally:
            # The return changes the working directory, so Linux refuses it while other threads share ours.
            directory = os.getcwd()
            os.unshare(os.CLONE_FS)
            os.setns(outside)
            os.chdir(directory)


def with_hosts(path):
    """Return the beginning of a command that replaces /etc/hosts by `path`. A minimal
    Debian has no such file as a mount point, so an overlay is mounted on /etc."""
    return [
        "unshare",
        "--mount",
        "sh",
        "-c",
        """
        if [ -e /etc/hosts ]; then
            mount --bind "$0" /etc/hosts
        else
            mkdir -p "$0.layer" && cp "$0" "$0.layer/hosts" &&
            mount -t overlay overlay -o "lowerdir=$0.layer:/etc" /etc
        fi && exec "$@" """,
        path,
    ]


def can_have_hosts():
    """Return whether a process can get its own /etc/hosts."""
    with tempfile.NamedTemporaryFile() as hosts:
        command = [*with_hosts(hosts.name), "cmp", hosts.name, "/etc/hosts"]
        can = subprocess.run(command, stderr=subprocess.DEVNULL, stdout=subprocess.DEVNULL, check=False).returncode == 0
        shutil.rmtree(hosts.name + ".layer", ignore_errors=True)
    return can
