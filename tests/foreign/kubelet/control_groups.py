"""Make control groups in which a container engine can make further ones. This needs root.

A machine has either version 1, with a hierarchy for each controller, or version 2, with one
for all. In version 2, a group can pass its controllers on only if it has no process itself.
"""

import contextlib
import os
import pathlib

from tests.lib.python.waiting import wait_for

TOP = pathlib.Path("/sys/fs/cgroup")
IS_VERSION_2 = (TOP / "cgroup.controllers").exists()


def pass_on_controllers(group):
    """Enable all controllers for the children of a group of version 2. Its processes first move to a
    child, which we return. Only the root of a machine may keep them, and only that group has no type."""
    leaf = group
    if (group / "cgroup.type").exists():
        leaf = group / "init"
        leaf.mkdir(exist_ok=True)
        while processes := (group / "cgroup.procs").read_text().split():
            for pid in processes:
                with contextlib.suppress(ProcessLookupError):
                    (leaf / "cgroup.procs").write_text(pid)
    controllers = (group / "cgroup.controllers").read_text().split()
    (group / "cgroup.subtree_control").write_text(" ".join("+" + name for name in controllers))
    return leaf


def parents():
    """Return the group below which we make ours, for each hierarchy. In version 1, that is the group
    of this process. In version 2 it is the top, which in a container is the container's group."""
    if IS_VERSION_2:
        pass_on_controllers(TOP)
        return [TOP]
    lines = (line.split(":", 2) for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines())
    groups = (TOP / (controllers.removeprefix("name=") or "unified") / path[1:] for _, controllers, path in lines)
    return [group for group in groups if group.is_dir()]


def remove(group):
    """Remove a group and its descendants. Returns False if one of them is still busy."""
    try:
        for directory, _, _ in os.walk(group, topdown=False):
            os.rmdir(directory)
    except OSError:
        return False
    return True


@contextlib.contextmanager
def new_group(parent, name):
    group = parent / name
    group.mkdir()
    try:
        # In version 1, a new cpuset accepts no process until it has processors and memory.
        for file in ("cpuset.cpus", "cpuset.mems"):
            if not IS_VERSION_2 and (group / file).exists():
                (group / file).write_text((parent / file).read_text())
        yield group
    finally:
        wait_for(lambda: remove(group), f"{group} to be empty")
