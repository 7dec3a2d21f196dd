"""Give container engines a machine of their own. This needs root, and control groups of
version 1.

A box has its own network, mounts, process ids and control groups. box-init describes its
mounts. The kernel ends all processes of a box together with the first one, which ends with
its pipe. So no process remains if a test dies.
"""

import os
import pathlib
import shutil
import subprocess
import tempfile

from tests.lib.python.machines import Namespace
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY, PATIENCE, ROOT
from tests.lib.python.waiting import wait_for
from tests.process.printed import Terminal

HERE = pathlib.Path(__file__).parent
ADDRESS = "10.77.0.1"  # of the box, for its containers
ADDRESS_6 = "fd00:77::1"


def own_control_groups():
    """Return the directory of this process's group in each hierarchy."""
    for line in pathlib.Path("/proc/self/cgroup").read_text().splitlines():
        _, controllers, path = line.split(":", 2)
        directory = pathlib.Path("/sys/fs/cgroup", controllers.removeprefix("name=") or "unified", path[1:])
        if directory.is_dir():
            yield directory


def remove_control_group(group):
    """Remove a group and its descendants. Returns False if one of them is still busy."""
    try:
        for directory, _, _ in os.walk(group, topdown=False):
            os.rmdir(directory)
    except OSError:
        return False
    return True


class Box:
    """A running box, which ends with `test`. The calling thread enters its network."""

    def __init__(self, test):
        self.test = test
        self.dir = pathlib.Path(tempfile.mkdtemp(prefix="raftexample-box-"))
        test.addCleanup(shutil.rmtree, self.dir)
        self.home = self.dir / "home"
        for name in ("deploy", "scripts"):
            shutil.copytree(os.path.join(ROOT, name), self.home / name)
        shutil.copy(os.path.join(ROOT, "compose.yaml"), self.home)
        (self.dir / "tmp").mkdir()

        self.make_network()
        self.groups = [self.make_control_group(parent) for parent in own_control_groups()]
        self.processes = []
        self.holder = subprocess.Popen(
            self.in_groups(
                "unshare",
                "--cgroup",
                "--mount",
                "--uts",
                "--ipc",
                "--pid",
                "--kill-child",
                "--mount-proc",
                HERE / "box-init",
                self.dir,
            ),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        test.addCleanup(self.close)
        test.assertEqual(self.holder.stdout.readline(), "ready\n")

    def make_network(self):
        network = Namespace()
        self.test.addCleanup(network.close)
        network.enter()
        network.run(
            "ip",
            "-batch",
            "-",
            stdin=f"""
            link add box0 type veth peer name box1
            address add {ADDRESS}/24 dev box0
            address add {ADDRESS_6}/64 dev box0 nodad
            link set box0 up
            link set box1 up
            route add 0.0.0.0/0 dev box0
            route add ::/0 dev box0
            """.strip(),
        )

    def make_control_group(self, parent):
        group = parent / self.dir.name
        group.mkdir()
        self.test.addCleanup(wait_for, lambda: remove_control_group(group), f"{group} to be empty")
        # A new cpuset accepts no process until it has processors and memory.
        for name in ("cpuset.cpus", "cpuset.mems"):
            if (group / name).exists():
                (group / name).write_text((parent / name).read_text())
        return group

    def close(self):
        self.holder.stdin.close()
        self.holder.stdout.close()
        self.holder.wait()
        for process in self.processes:
            process.wait_exit()

    def in_groups(self, *words):
        joins = "".join(f"echo $$ >'{group}/cgroup.procs' && " for group in self.groups)
        return ["sh", "-c", joins + 'exec "$@"', "sh", *map(str, words)]

    def command(self, *words):
        """Return the words that run a program in the box, in the user's home directory."""
        own = f"/proc/{self.holder.pid}/ns"
        return self.in_groups(
            "nsenter",
            f"--pid={own}/pid_for_children",
            f"--mount={own}/mnt",
            f"--net={own}/net",
            f"--cgroup={own}/cgroup",
            f"--uts={own}/uts",
            f"--ipc={own}/ipc",
            "env",
            "-i",
            "-C",
            self.home,
            f"HOME={self.home}",
            f"TMPDIR={self.dir}/tmp",
            f"PATH={HERE}/bin:{os.path.dirname(BINARY)}:{os.environ['PATH']}",
            "IMAGE=" + os.environ["IMAGE"],
            *words,
        )

    def run(self, *words, stdin=""):
        """Run a program, which must succeed, and return its output."""
        done = subprocess.run(
            self.command(*words), input=stdin, capture_output=True, text=True, timeout=300 * PATIENCE, check=False
        )
        self.test.assertEqual(done.returncode, 0, f"{words}\n{done.stdout}{done.stderr}")
        return done.stdout

    def write(self, path, text):
        """Write a file as the programs of the box see it, and return its path."""
        self.run("install", "-D", "-m", "644", "/dev/stdin", path, stdin=text)
        return path

    def start(self, *words):
        """Start a server that runs until the box ends."""
        process = Process(str(self.dir / f"{words[0]}.log")).spawn(self.command(*words))
        self.processes.append(process)
        return process

    def terminal(self):
        return Terminal(self.test, self.home, prefix=self.command())
