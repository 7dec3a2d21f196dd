"""Give container engines a machine of their own. This needs root.

A box has its own network, mounts, process ids and control groups. box-init describes its
mounts. The kernel ends all processes of a box together with the first one, which ends with
its pipe. So no process remains if a test dies.
"""

import contextlib
import os
import pathlib
import shutil
import subprocess
import tempfile
import unittest

from tests.foreign.kubelet import control_groups
from tests.lib.python import commands, machines
from tests.lib.python.processes import Process
from tests.lib.python.settings import ROOT
from tests.process.printed import Terminal
from tests.releases.dist import files

HERE = pathlib.Path(__file__).parent
ADDRESS = "10.77.0.1"  # of the box, for its containers
ADDRESS_6 = "fd00:77::1"

NEEDED = "age-keygen catatonit containerd dnsmasq docker-registry ip iptables nft podman podman-compose runc".split()

NETWORK = f"""\
link add box0 type veth peer name box1
address add {ADDRESS}/24 dev box0
address add {ADDRESS_6}/64 dev box0 nodad
link set box0 up
link set box1 up
route add 0.0.0.0/0 dev box0
route add ::/0 dev box0
"""


class Box(contextlib.ExitStack):
    """A running box, for a with statement. Meanwhile, the calling thread is in its network.
    What is entered in this stack ends before the box does."""

    def __enter__(self):
        if why := machines.missing(NEEDED):
            raise unittest.SkipTest(why)
        try:
            self.make_directory()
            self.enter_network()
            self.boot()
        except BaseException:
            self.close()
            raise
        return self

    def make_directory(self):
        # A box has its own /dev/shm, where tests keep their files by default.
        place = os.environ.get("TMPDIR", "/tmp")
        self.dir = pathlib.Path(self.enter_context(tempfile.TemporaryDirectory(prefix="raftexample-box-", dir=place)))
        self.home = self.dir / "home"
        for name in ("deploy", "scripts"):
            shutil.copytree(os.path.join(ROOT, name), self.home / name)
        shutil.copy(os.path.join(ROOT, "compose.yaml"), self.home)
        (self.dir / "tmp").mkdir()

    def enter_network(self):
        network = self.enter_context(contextlib.closing(machines.Namespace()))
        network.run("ip", "-batch", "-", stdin=NETWORK)
        self.callback(os.setns, self.enter_context(open("/proc/thread-self/ns/net")))
        network.enter()

    def boot(self):
        parents = control_groups.parents()
        self.groups = [self.enter_context(control_groups.new_group(parent, self.dir.name)) for parent in parents]
        self.processes = []
        namespaces = ("--cgroup", "--mount", "--uts", "--ipc", "--pid", "--kill-child", "--mount-proc")
        self.holder = subprocess.Popen(
            self.in_groups("unshare", *namespaces, HERE / "box-init", self.dir),
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            text=True,
        )
        self.callback(self.power_off)
        assert self.holder.stdout.readline() == "ready\n", "box-init has failed"
        if control_groups.IS_VERSION_2:
            self.groups = [control_groups.pass_on_controllers(group) for group in self.groups]

    def power_off(self):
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
            f"PATH={HERE}/bin:{files.unpacked(files.NATIVE)}/bin:{os.environ['PATH']}",
            f"IMAGE={files.image(files.NATIVE)}",
            *words,
        )

    def run(self, *words, status=0, stdin=""):
        """Run a program, and check its status. Returns its stdout, or its stderr if it is to fail."""
        program, *arguments = self.command(*words)
        return commands.command(*arguments, program=program, status=status, stdin=stdin, end=300)

    def write(self, path, text):
        """Write a file as the programs of the box see it, and return its path."""
        self.run("install", "-D", "-m", "644", "/dev/stdin", path, stdin=text)
        return path

    def start(self, *words):
        """Start a server that runs until the box ends."""
        process = Process(str(self.dir / f"{words[0]}.log")).spawn(self.command(*words))
        self.processes.append(process)
        return process

    def terminal(self, test):
        return Terminal(test, self.home, prefix=self.command())
