"""Computers on which a test types commands as their administrator does.

Each is a network namespace, with a directory in place of /etc and /var/lib. The test plays
ssh, scp, systemctl and journalctl. It runs the services of the packages' unit files, but as
root, so the owners of files are not checked.
"""

import functools
import glob
import os
import pathlib
import re
import shlex
import shutil
import socket

from tests.lib.python import booted
from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY, ROOT
from tests.lib.python.waiting import wait_for
from tests.process import printed

UNITS = {
    "raftexample": ROOT + "/debian/raftexample.service",
    "raftexample-backup": ROOT + "/debian/raftexample.raftexample-backup.service",
    "raftexample-backup.timer": ROOT + "/debian/raftexample.raftexample-backup.timer",
    "etcd": "/lib/systemd/system/etcd.service",
}

# Commands that run until they are interrupted, or until somebody acts on another computer.
KEEPS_RUNNING = re.compile(r"raftexample (--id|view|member replace \S+ \d+ \d+) |etcdctl \S+ make-mirror ")
# The program knows the real directory of the package's service, but not the one that replaces it here.
RESTORES_SERVICE = re.compile(r"raftexample restore .*--env-file /etc/default/raftexample\b")
ASKS = re.compile(r"raftexample (undo|del) ")


def assignments(text):
    """Return the pairs of name and value in a unit file, or in a file of settings."""
    return re.findall(r"^(\w+)=(.*)", text, re.M)


class Service(Process):
    """A unit of systemd. Its log is the journal."""

    def __init__(self, computer, name):
        super().__init__("%s-%s.log" % (computer.root, name))
        self.computer, self.name = computer, name
        self.load()

    def load(self):
        drop_ins = glob.glob(self.computer.own("/etc/systemd/system/%s.service.d/*.conf" % self.name))
        text = "".join(pathlib.Path(path).read_text() for path in (UNITS[self.name], *drop_ins))
        self.lines = assignments(text.replace("%p", self.name).replace("%H", "localhost"))
        self.unit = dict(self.lines)

    def variables(self):
        own = self.computer.own
        file = pathlib.Path(own(self.unit["EnvironmentFile"].lstrip("-")))
        defaults = "".join(value + "\n" for name, value in self.lines if name == "Environment")
        return dict(assignments(own(defaults) + (file.read_text() if file.exists() else "")))

    def load_credential(self):
        """Copy the file of LoadCredential, and return the variable that leads to the copy."""
        if "LoadCredential" not in self.unit:
            return {}
        name, path = self.unit["LoadCredential"].split(":")
        directory = self.log_path + ".credentials"
        os.makedirs(directory, exist_ok=True)
        shutil.copy(self.computer.own(path), os.path.join(directory, name))
        return {"CREDENTIALS_DIRECTORY": directory}

    def start(self):
        """Return whether the service has reported that it is ready, or has done its job."""
        if self.is_running():
            return True
        directory = self.computer.own("/var/lib/" + self.unit.get("StateDirectory", ""))
        os.makedirs(directory, exist_ok=True)
        pathlib.Path(self.log_path).touch()
        journal = os.stat(self.log_path)
        command = "exec " + self.unit["ExecStart"].replace("/usr/bin/raftexample", shlex.quote(BINARY))
        with socket.socket(socket.AF_UNIX, socket.SOCK_DGRAM) as notices:
            address = self.log_path + ".notify"
            pathlib.Path(address).unlink(missing_ok=True)
            notices.bind(address)
            notices.setblocking(False)
            self.spawn(
                self.computer.namespace.command("sh", "-c", command),
                directory,
                {
                    **self.computer.test.env,
                    **self.variables(),
                    **self.load_credential(),
                    "NOTIFY_SOCKET": address,
                    "JOURNAL_STREAM": "%d:%d" % (journal.st_dev, journal.st_ino),
                },
            )

            def is_ready():
                try:
                    while b"READY=1" not in notices.recv(4096):
                        pass
                    return True
                except BlockingIOError:
                    return False

            wait_for(lambda: is_ready() or not self.is_running(), "the start of %s" % self)
        return self.proc.poll() == (0 if self.unit["Type"] == "oneshot" else None)

    def journal(self, option, value):
        """Return the lines that journalctl shows with -n N, or with -p err. A line without a
        level counts as an error, because the unit has SyslogLevel=err."""
        lines = pathlib.Path(self.log_path).read_text().splitlines(keepends=True)
        if (option, value) == ("-p", "err"):
            return "".join(line for line in lines if not re.match("<[4-7]>", line))
        assert option == "-n"
        return "".join(lines[-int(value) :])


class Computer:
    """`test` is a guides.Guide."""

    PLAYED = ("ssh", "scp", "systemctl", "journalctl")  # the methods of these names replace the programs

    def __init__(self, test, namespace, address):
        self.test, self.namespace, self.address = test, namespace, address
        self.root = os.path.join(test.dir, address)
        self.data = self.own("/var/lib/raftexample")
        for path in ("/etc/default", "/etc/raftexample", "/var/lib/raftexample"):
            os.makedirs(self.own(path))
        self.services = {}
        self.jobs = []  # the commands of KEEPS_RUNNING
        test.addCleanup(self.switch_off)

    @functools.cached_property
    def terminal(self):
        return printed.Terminal(self.test, self.root, self.test.env, self.namespace.command())

    @property
    def node(self):
        return self.service("raftexample")

    def service(self, name):
        if name not in self.services:
            self.services[name] = Service(self, name)
        return self.services[name]

    def own(self, text):
        """Replace the paths of a real computer by those of this one."""
        if RESTORES_SERVICE.match(text):
            text += " --data-dir /var/lib/raftexample"
        text = re.sub(r" -[go] raftexample\b", "", text)
        text = re.sub(r"(?<![\w/.])(/etc/|/var/lib\b)", lambda m: self.root + m[0], text)
        return text.replace("/usr/share/doc/raftexample", ROOT)

    def write(self, path, text, mode="w"):
        with open(os.path.join(self.root, self.own(path)), mode, encoding="utf-8") as f:
            f.write(self.own(self.test.filled_in(text)))

    def add_settings(self, lines, service="raftexample"):
        """A later line for a variable replaces an earlier one."""
        self.write("/etc/default/" + service, lines, "a")

    def switch_off(self):
        for process in (*self.services.values(), *self.jobs):
            if process.is_running():
                process.kill()

    def lose_disk(self):
        self.switch_off()
        shutil.rmtree(self.data)
        os.mkdir(self.data)

    # --- typing ---

    def type(self, block, own_values=None, status=0):
        """Type the commands of a block, each of which must end with `status`, and return the
        output of the last one. `own_values` maps texts to what the reader writes instead."""
        output = ""
        for command, shown in printed.steps(self.test.filled_in(block, own_values)):
            output = self.enter(command, shown, status)
        return output

    def succeeds(self, command):
        return self.terminal.run(self.own(self.test.filled_in(command)))[0] == 0

    def enter(self, command, shown=None, status=0):
        program = command.split()[0]
        if " | ssh " in command:
            return self.pipe_to_ssh(*command.split(" | ssh "))
        if program in self.PLAYED:
            return getattr(self, program)(*shlex.split(command)[1:]) or ""
        command = self.own(command)
        if KEEPS_RUNNING.match(command):
            self.start_job(command)
            return ""
        if ASKS.match(command):
            command = "echo y | script -qec %s /dev/null" % shlex.quote(command)
        if status == 0:
            return self.terminal.type(command, shown)
        got, output = self.terminal.run(command + " 2>&1")
        self.test.assertEqual(got, status, output)
        return output

    def start_job(self, command):
        """Start a command with the variables of the terminal, which stays free for others."""
        script = self.terminal.type("export -p") + "exec " + self.terminal.type("printf '%q ' " + command)
        job = Process("%s-job%d.log" % (self.root, len(self.jobs)))
        self.jobs.append(job.spawn(self.namespace.command("bash", "-c", script), self.root))

    def ssh(self, host, *words):
        remote = self.test.computers[host]
        if words[-1].startswith("<"):  # our own shell opens this file
            words = (*words[:-1], "<" + os.path.join(self.root, words[-1][1:]))
        if "|" not in words:
            return remote.enter(" ".join(words))
        end, pipe = words.index("|"), self.root + "/pipe"
        remote.enter("%s >%s" % (" ".join(words[:end]), pipe))
        return self.enter("%s '<%s'" % (shlex.join(words[end + 1 :]), pipe))

    def pipe_to_ssh(self, command, arguments):
        host, *words = shlex.split(arguments)
        pipe = self.root + "/pipe"
        self.enter("%s >%s" % (command, pipe))
        return self.ssh(host, *words, "<" + pipe)

    def scp(self, *words):
        host, path = words[-1].split(":")
        remote = self.test.computers[host]
        remote.terminal.type(
            "(cd %s && cp %s %s)" % (self.root, " ".join(words[:-1]), os.path.join(remote.root, remote.own(path)))
        )

    def systemctl(self, verb, *words):
        if verb == "daemon-reload":
            for service in self.services.values():
                service.load()
            return
        service = self.service(words[-1])
        if verb in ("enable", "disable"):
            self.test.assertIn("WantedBy", service.unit)
            if "--now" not in words or "OnCalendar" in service.unit:
                return
            verb = "start" if verb == "enable" else "stop"
        self.test.assertIn(verb, ("start", "stop", "restart"))
        if verb != "start" and service.is_running():
            service.stop()
        if verb != "stop":
            self.test.assertTrue(service.start(), service.log())

    def journalctl(self, unit_option, name, *options):
        self.test.assertEqual(unit_option, "-u")
        return self.service(name).journal(*options)


class BootedComputer(Computer):
    """A computer that runs the real systemd (booted.py)."""

    PLAYED = ("ssh", "scp")
    JOURNAL = ()  # the arguments of journalctl that select what we show if the test fails

    def __init__(self, test, namespace, address):
        self.test, self.namespace, self.address = test, namespace, address
        self.root = os.path.join(test.dir, address)
        os.mkdir(self.root)
        self.container = test.enterContext(booted.Booted(namespace, test.dir))
        self.terminal = printed.Terminal(test, self.root, prefix=self.container.command("env", "-C", self.root))
        # The runner keeps the output of each Process if the test fails.
        journal = Process(self.root + "-journal.log")
        journal.spawn(self.container.command("journalctl", "-f", *self.JOURNAL), self.root)
        test.addCleanup(journal.kill)

    def own(self, text):
        return text

    def write(self, path, text, mode="w"):
        if path.startswith("/"):
            path = "/proc/%s/root%s" % (self.container.pid, path)
        super().write(path, text, mode)
