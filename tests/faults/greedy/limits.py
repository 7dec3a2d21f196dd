"""Members with little memory and a small volume.

Memory is limited by a control group below that of this process, or else by ulimit -d. The volume
has ext4, on an image or on a spare disk of tests/faults/with-cgroup-v2. Otherwise it is a directory
that volume.c limits. A tmpfs would not do, because its pages count as memory of the control group
that writes them."""

import contextlib
import ctypes
import os
import re
import subprocess
from pathlib import Path

from tests.lib.python.cluster import Node
from tests.lib.python.compiling import preloaded_library, preloading

MiB = 1 << 20
DISKS = {128 * MiB: 256 * MiB, 256 * MiB: 640 * MiB}  # size of the volume for each size of memory

M_TRIM_THRESHOLD, M_MMAP_THRESHOLD = -1, -3


def keep_own_memory() -> None:
    """Tell malloc to reuse the memory that this process frees. By default it maps each large
    buffer anew, and page faults are slow in tests/faults/with-cgroup-v2."""
    libc = ctypes.CDLL(None)
    libc.mallopt(M_MMAP_THRESHOLD, 32 * MiB)
    libc.mallopt(M_TRIM_THRESHOLD, 1024 * MiB)


def succeeds(*command: str | Path) -> bool:
    try:
        return subprocess.run(command, capture_output=True, check=False).returncode == 0
    except FileNotFoundError:
        return False


def data_limit(memory: int) -> int:
    """Return the ulimit -d with which a node plans for `memory` (src/os/memory.c). It also counts
    the unused stacks of threads, and gaps between blocks of memory."""
    return 80 * MiB + memory * 4 // 3


def make_group(name: str, memory: int) -> Path | None:
    """Make a control group without swap. Returns None if that is not permitted."""
    for line in Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, own = line.split(":", 2)
        if controllers == "memory":
            limits = {"memory.limit_in_bytes": memory, "memory.swappiness": 0}
        elif controllers == "":
            limits = {"memory.max": memory, "memory.swap.max": 0}
        else:
            continue
        group = Path(f"/sys/fs/cgroup/{controllers}{own}", name)
        if not (group.parent / "cgroup.procs").exists():
            continue
        try:
            group.mkdir()
            for file, limit in limits.items():
                (group / file).write_text(str(limit))
            return group
        except OSError:
            with contextlib.suppress(OSError):
                group.rmdir()
    return None


def held_at_last_kill() -> str:
    """Return what a control group of version 2 held when the kernel last killed one of its
    processes, if we may read the kernel's log."""
    log = subprocess.run("dmesg -t", shell=True, capture_output=True, text=True, check=False).stdout
    held = dict(re.findall(r"^\s*(anon|file|kernel|sock) (\d+)$", log, re.M))
    return "".join(f", {name} {int(n) // MiB} MiB" for name, n in held.items())


def mount_volume(directory: Path, size: int, number: int) -> bool:
    """Mount an empty file system of `size` bytes. It has no journal and ignores flushes, which
    saves time, because no test cuts the power."""
    if spare_disks := os.environ.get("SPARE_DISKS"):
        disk, options = Path(spare_disks.split()[number]), "nobarrier"
    else:
        disk, options = directory.with_suffix(".img"), "loop,nobarrier"
        with disk.open("wb") as f:
            f.truncate(size)
    return succeeds(
        "mkfs.ext4", "-qF", "-m0", "-b4096", "-N1024", "-O", "^has_journal", disk, f"{size // MiB}M"
    ) and succeeds("mount", "-o", options, disk, directory)


class Member:
    """The limits of a node, and the most that it has used."""

    def __init__(self, node: Node, memory: int, may_group: bool, may_mount: bool) -> None:
        self.node, self.memory, self.disk = node, memory, DISKS[memory]
        self.peak_memory = self.peak_sockets = self.peak_disk = 0
        self.directory = Path(node.cluster.dir, f"volume{node.id}")
        self.directory.mkdir()
        self.is_mounted = may_mount and mount_volume(self.directory, self.disk, node.id - 1)
        self.group = make_group(f"greedy-{os.getpid()}-{node.id}", memory) if may_group else None
        self.is_version_2 = bool(self.group and (self.group / "memory.max").exists())

    def counters(self, file: str) -> dict[str, int]:
        assert self.group
        return {name: int(n) for name, n in map(str.split, (self.group / file).read_text().splitlines())}

    def is_under_version_2(self) -> bool:
        """Return whether the node runs in a control group of version 2 that has its limit, and
        that counts its memory."""
        if not self.group or not self.is_version_2:
            return False
        return (
            str(self.node.proc.pid) in (self.group / "cgroup.procs").read_text().split()
            and int((self.group / "memory.max").read_text()) == self.memory
            and self.counters("memory.stat")["anon"] > 0
        )

    def was_killed(self) -> bool:
        """Return whether the kernel has killed the node for its memory."""
        file = "memory.events" if self.is_version_2 else "memory.oom_control"
        return bool(self.group and self.counters(file)["oom_kill"])

    def describe(self) -> str:
        memory_by = f"control group v{1 + self.is_version_2}" if self.group else "ulimit -d"
        disk_by = "ext4" if self.is_mounted else "volume.c"
        return f"{self.memory // MiB} MiB of memory by {memory_by}, {self.disk // MiB} MiB of disk by {disk_by}"

    def limiter(self) -> list[str]:
        """Return the words that run a command with the limit of memory."""
        if self.group:
            return ["sh", "-c", 'echo $$ >"$0" && exec "$@"', str(self.group / "cgroup.procs")]
        return ["prlimit", f"--data={data_limit(self.memory)}"]

    def start(self) -> None:
        env = (
            {}
            if self.is_mounted
            else preloading(
                preloaded_library("tests/faults/greedy/volume.c"),
                {"VOLUME_DIR": str(self.directory), "VOLUME_BYTES": str(self.disk)},
            )
        )
        self.node.spawn(self.limiter() + self.node.command(data_dir=self.directory), env=env)

    def measure(self) -> None:
        """Update the peaks. The peak of a control group says nothing, because the page cache fills
        each group, so take the resident memory of the process."""
        with contextlib.suppress(OSError):
            status = Path(f"/proc/{self.node.proc.pid}/status").read_text()
            for kib in re.findall(r"VmHWM:\s*(\d+)", status):
                self.peak_memory = max(self.peak_memory, int(kib) << 10)
        if self.is_version_2:
            self.peak_sockets = max(self.peak_sockets, self.counters("memory.stat")["sock"])
        used = 0
        for folder, _, names in os.walk(self.directory):
            for name in names:
                with contextlib.suppress(FileNotFoundError):
                    used += os.stat(os.path.join(folder, name)).st_blocks * 512
        self.peak_disk = max(self.peak_disk, used)

    def fault(self) -> str:
        """Return how the member has failed, or an empty string."""
        if not self.node.is_running():
            status = self.node.proc.returncode
            why = f" (out of memory{held_at_last_kill()})" if self.was_killed() else ""
            return f"member {self.node.id} has ended with status {status}{why}"
        if self.peak_memory > self.memory or self.peak_disk > self.disk:
            return f"member {self.node.id} has exceeded its limits"
        return ""

    def close(self) -> None:
        if self.node.is_running():
            self.node.kill()
        if self.group:
            self.group.rmdir()
        if self.is_mounted:
            subprocess.run(["umount", self.directory], check=True)
