"""Give a process its own /etc/hosts, in a mount namespace."""

import shutil
import subprocess
import tempfile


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
