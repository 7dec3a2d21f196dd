"""Simulate power cuts with real file systems. The directory of each node is on its own
file system.

The file system is in a file that is mounted with a loop device. It is shut down with the
ioctl that the tests of ext4 and xfs use: synced data is there after the next mount, other
data is lost, and every call until then fails with EIO. This needs root.

No sync may be in progress at that moment, because after a shutdown ext4 reports success
for some syncs whose data is lost (2 of 40, in a small program that writes and syncs in a
loop). So the process is stopped between two calls before the cut. The simulator tests
power cuts during a sync.

Thin disks, whose storage runs out, are not tested, because the loop driver treats a short
write as complete, so a successful sync can lose data. (The node notices this at the next
heartbeat of the leader.)
"""

import ctypes
import errno
import fcntl
import os
import shutil
import struct
import subprocess
import tempfile

from tests.faults.torture.nodes import TortureCluster

libc = ctypes.CDLL(None)

# FS_IOC_SHUTDOWN, and the flag that prevents it from writing the journal. ext4 and xfs
# support both.
SHUTDOWN = 0x8004587D
NO_LOG_FLUSH = struct.pack("I", 2)

# The sizes leave room for the data of all tests, so that only fill() makes a disk full.
SIZES = {"ext4": "400M", "xfs": "600M"}
MKFS = {"ext4": ["mkfs.ext4", "-q", "-m0"], "xfs": ["mkfs.xfs", "-q"]}


def write_all(path):
    """Fill the file system, and sync."""
    with open(path, "wb") as f:
        size = 1 << 26
        while size >= 4096:
            try:
                os.posix_fallocate(f.fileno(), os.fstat(f.fileno()).st_size, size)
            except OSError as e:
                if e.errno != errno.ENOSPC:
                    raise
                size //= 2
        os.fsync(f.fileno())
    fd = os.open(os.path.dirname(path), os.O_RDONLY)
    os.fsync(fd)
    os.close(fd)


def write_back(directory):
    """Write the content of the files to disk, but not their metadata: blocks that were
    already in use get their new content, and data in new blocks is lost."""
    for name in os.listdir(directory):
        fd = os.open(os.path.join(directory, name), os.O_RDONLY)
        libc.sync_file_range(fd, ctypes.c_int64(0), ctypes.c_int64(0), 7)
        os.close(fd)


class Disk:
    """A mounted file system of `kind` in the file `image`."""

    def __init__(self, kind, image, mount_point):
        self.image = image
        self.mount_point = mount_point
        self.hog = os.path.join(mount_point, "hog")
        subprocess.run(["truncate", "-s", SIZES[kind], image], check=True)
        subprocess.run(MKFS[kind] + [image], check=True)
        self.mount()

    def mount(self):
        subprocess.run(["mount", "-o", "loop", self.image, self.mount_point], check=True)

    def cut(self):
        fd = os.open(self.mount_point, os.O_RDONLY)
        try:
            fcntl.ioctl(fd, SHUTDOWN, NO_LOG_FLUSH)
        finally:
            os.close(fd)

    def unmount(self):
        subprocess.run(["umount", self.mount_point], check=True)

    def fill(self):
        write_all(self.hog)

    def empty(self):
        os.unlink(self.hog)


def keeps_what_was_synced(disk):
    """Return whether a cut loses exactly the data that was not synced."""
    names = [os.path.join(disk.mount_point, n) for n in ("synced", "unsynced")]
    for name in names:
        with open(name, "wb") as f:
            f.write(b"x" * 1000)
            if name is names[0]:
                f.flush()
                os.fsync(f.fileno())
                os.sync()
    disk.cut()
    disk.unmount()
    disk.mount()
    return [os.path.exists(n) and os.path.getsize(n) for n in names] == [1000, 0]


def why_not(kind):
    """Return the reason why power cuts are not possible here, or None."""
    if os.geteuid() != 0:
        return "not root"
    if not shutil.which(MKFS[kind][0]):
        return "there is no " + MKFS[kind][0]
    with tempfile.TemporaryDirectory() as d:
        point = os.path.join(d, "mnt")
        os.mkdir(point)
        try:
            disk = Disk(kind, os.path.join(d, "image"), point)
        except (OSError, subprocess.CalledProcessError) as e:
            return "no loop mount: %s" % e
        try:
            if not keeps_what_was_synced(disk):
                return "a shutdown of the file system keeps what was not synced"
        except OSError as e:
            return "no shutdown of a file system: %s" % e
        finally:
            disk.unmount()
    return None


class PowerCluster(TortureCluster):
    def __init__(self, kind, n=3, flags=None):
        self.kind = kind
        self.disks = {}
        super().__init__(n, flags)

    def new_node(self, node_id):
        node = super().new_node(node_id)
        self.disks[node_id] = Disk(self.kind, os.path.join(self.dir, "image%d" % node_id), node.data)
        return node

    def __exit__(self, *why):
        # Unmount everything before the cluster deletes the directory.
        for node in self.nodes:
            if node.is_running():
                node.stop()
        for disk in self.disks.values():
            disk.unmount()
        super().__exit__(*why)

    def break_disk(self, node):
        """Let every further call on the disk fail."""
        node.pause()
        self.disks[node.id].cut()
        node.resume()

    def mend_disk(self, node):
        self.disks[node.id].unmount()
        self.disks[node.id].mount()

    def cut_power(self, nodes, torn=False):
        """Cut the power of all nodes at the same moment, so that nothing is
        acknowledged between two of them. With `torn`, the kernel has already written a
        part of the data that was not synced."""
        for node in nodes:
            if node.is_running():
                node.pause()
        for node in nodes:
            if torn:
                write_back(node.wal_dir)
            self.disks[node.id].cut()
        for node in nodes:
            node.kill()
            self.mend_disk(node)
