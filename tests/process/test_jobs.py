"""How commands treat processes: what a job inherits, who reaps and who ends it, and what
happens to a command that is process 1 of a container. test_lock.py has the deadlines of a job."""

import contextlib
import os
import pty
import re
import signal
import socket
import subprocess
import sys
import unittest
from pathlib import Path

from tests.lib.python.command_help import help_of, names
from tests.lib.python.commands import command, start_command
from tests.lib.python.ports import free_port
from tests.lib.python.settings import BINARY, PATIENCE
from tests.lib.python.timed_commands import POLITE, STUBBORN, Locks
from tests.lib.python.waiting import wait_for

CONTAINER = ["unshare", "--pid", "--fork", "--kill-child", "--mount-proc"]


def proc_file(pid, name):
    return Path("/proc/%d/%s" % (pid, name)).read_text(encoding="utf-8")


def children(pid):
    try:
        return [int(child) for child in proc_file(pid, "task/%d/children" % pid).split()]
    except FileNotFoundError, ProcessLookupError:
        return []


def tree(pid):
    return [pid, *(other for child in children(pid) for other in tree(child))]


def has_our_name(pid):
    """Return whether killall, pidof or `pkill -f` would choose this process."""
    try:
        return "raftexample" in proc_file(pid, "comm") + proc_file(pid, "cmdline") or os.path.samefile(
            "/proc/%d/exe" % pid, BINARY
        )
    except FileNotFoundError, ProcessLookupError:
        return False


def kill_together(pids):
    """They are stopped first, so that none can react to the death of another."""
    for number in (signal.SIGSTOP, signal.SIGKILL):
        for pid in pids:
            with contextlib.suppress(ProcessLookupError):
                os.kill(pid, number)


class Inheritance(Locks):
    # Prints all that a process inherits. It is no shell, because a shell changes some of that.
    SHOW = [
        "grep",
        "-ahE",
        "^(Umask|SigIgn|SigBlk|Max )|=|^-?[0-9]+$",
        "/proc/self/status",
        "/proc/self/limits",
        "/proc/self/oom_score_adj",
        "/proc/self/environ",
    ]

    def setUp(self):
        super().setUp()
        Path(self.path("settings")).write_text("TZ=Asia/Tokyo\nAWS_REGION=ours\n", encoding="utf-8")
        os.chmod(self.path("settings"), 0o600)
        self.lock_words = [BINARY, "lock", self.url, "/l", "--env-file", self.path("settings"), "--"]

    def output(self, *words):
        return subprocess.run(
            words,
            env={"PATH": os.environ["PATH"], "TZ": "UTC"},
            umask=0o027,
            stdin=subprocess.DEVNULL,
            capture_output=True,
            text=True,
            check=True,
        ).stdout

    def test_settings(self):
        for signals in (["--default-signal"], ["--ignore-signal=PIPE,CHLD,HUP,XFSZ", "--block-signal=USR1,CHLD"]):
            with self.subTest(signals):
                start = ["prlimit", "--nofile=100:1000", "env", *signals]
                seen = self.output(*start, *self.lock_words, *self.SHOW)
                self.assertEqual(re.sub("RAFTEXAMPLE_FENCE=[0-9]+\0", "", seen), self.output(*start, *self.SHOW))

    def test_commands_of_watch_and_register(self):
        show = "grep SigIgn /proc/self/status >" + self.path("seen")
        for words in ["watch", self.url, "/w", "--", "sh", "-c"], ["register", self.url, "/r", "up", "--check"]:
            with self.subTest(words[0]):
                self.touch("seen")
                process = self.spawn("env", "--default-signal", BINARY, *words, show)
                seen = wait_for(lambda: self.read("seen"), "the command")
                self.assertEqual(seen.split(), ["SigIgn:", "0" * 16])
                process.kill()

    def test_open_files(self):
        start = ["sh", "-c", 'exec "$@" 7</dev/null <&-', "sh"]
        show = ["sh", "-c", "for n in $(seq 0 99); do [ ! -e /proc/$$/fd/$n ] || echo $n; done"]
        self.assertEqual(self.output(*start, *self.lock_words, *show).split(), ["1", "2", "7"])

    def test_only_the_main_process_has_its_connections(self):
        holder = self.hold()
        for pid in filter(has_our_name, tree(holder.proc.pid)[1:]):
            self.assertEqual([fd for fd in Path("/proc/%d/fd" % pid).iterdir() if fd.is_socket()], [])


class Killing(Locks):
    def test_job_ends_if_all_with_our_name_are_killed(self):
        holder = self.hold(STUBBORN + "wait")
        everybody = tree(holder.proc.pid)
        kill_together(list(filter(has_our_name, everybody)))
        wait_for(lambda: not self.is_job_alive(), "the end of the job")
        wait_for(lambda: not children(everybody[1]), "the sweeper to reap the job")

    def test_group_ends_even_if_the_sweeper_is_killed_too(self):
        """The job has closed all files that it might have inherited."""
        holder = self.hold(
            "exec %s -Sc 'import os; os.closerange(3, 1000); os.system(\"%s\")'"
            % (sys.executable, "exec 9>alive; flock -s 9; sleep 100 & touch started; wait")
        )
        kill_together(tree(holder.proc.pid)[:3])
        wait_for(lambda: not self.is_job_alive(), "the end of the job")

    def test_sweeper_outlives_a_sigterm_to_all(self):
        holder = self.hold("trap '' TERM;" + STUBBORN + "wait")
        main, sweeper, guard = tree(holder.proc.pid)[:3]
        for pid in (main, sweeper, guard):
            os.kill(pid, signal.SIGTERM)
        kill_together([main, guard])
        wait_for(lambda: not self.is_job_alive(), "the end of the job")

    @unittest.skipUnless(os.geteuid() == 0, "only root can mount")
    def test_lock_needs_no_shell(self):
        hide_shell = 'mount --bind /dev/null "$(realpath /bin/sh)" && exec "$@"'
        self.assertEqual(
            command(
                "lock", self.url, "/l", "--", "echo", "ran", before=["unshare", "--mount", "sh", "-c", hide_shell, "sh"]
            ),
            "ran\n",
        )


class Daemons(Locks):
    def test_script_restarts_its_daemon(self):
        """`kill -0` finds a zombie too, so the script hangs unless we reap the daemon."""
        self.touch("pids")
        self.spawn(
            BINARY,
            "watch",
            self.url,
            "/w/",
            "--",
            "sh",
            "-c",
            """
            old=$(tail -n 1 pids)
            [ -z "$old" ] || { kill "$old" && echo "$old" >>ended; while kill -0 "$old"; do sleep 0.01; done; }
            sleep 100 & echo $! >>pids""",
        )
        wait_for(lambda: self.read("pids"), "the first daemon")
        self.node.put("/w/a", "x")
        wait_for(lambda: len(self.read("pids").split()) == 2, "the second daemon")
        first, second = self.read("pids").split()
        self.assertEqual(self.read("ended").split(), [first])
        os.kill(int(second), signal.SIGKILL)
        wait_for(lambda: not os.path.exists("/proc/" + second), "the daemon to be reaped between two runs")


class CtrlC(Locks):
    def start(self, *job):
        self.terminal, theirs = pty.openpty()
        self.addCleanup(os.close, self.terminal)
        holder = start_command(
            "lock",
            self.url,
            "/l",
            "--ttl",
            "150s",
            "--",
            *job,
            before=["setsid", "--ctty"],
            cwd=self.c.dir,
            stdin=theirs,
            stdout=theirs,
            stderr=theirs,
        )
        os.close(theirs)
        self.addCleanup(holder.wait)
        self.addCleanup(holder.kill)
        self.wait_file("started")
        os.remove(self.path("started"))
        return holder

    def test_job_in_another_group(self):
        sleeper = [sys.executable, "-Sc", "import time; open('started', 'w'); time.sleep(1000)"]
        for before in (["timeout", "1000"], ["setsid"], ["sh", "-c", 'timeout 1000 "$@"; true', "sh"]):
            with self.subTest(before):
                holder = self.start(*before, *sleeper)
                os.write(self.terminal, b"\x03")
                self.assertNotEqual(holder.wait(60 * PATIENCE), 0)

    def test_ordinary_job_gets_it_once(self):
        """`lock` is stopped until the job has the terminal's signal, so a second one could not merge
        with it. It would come before SIGTERM, which takes the same way."""
        holder = self.start("sh", "-c", "trap 'echo INT >>signals' INT; trap exit TERM;" + POLITE)
        holder.send_signal(signal.SIGSTOP)
        os.write(self.terminal, b"\x03")
        self.wait_file("signals")
        holder.send_signal(signal.SIGCONT)
        wait_for(lambda: re.search(r"ShdPnd:\s0+\n", proc_file(holder.pid, "status")), "lock to take the signal")
        holder.terminate()
        holder.wait(60 * PATIENCE)
        self.assertEqual(self.read("signals"), "INT\n")


@unittest.skipUnless(os.geteuid() == 0, "only root makes containers")
class ProcessOne(Locks):
    SIGNALS = (signal.SIGTERM, signal.SIGINT, signal.SIGHUP)

    def contain(self, line):
        """Run a command line as process 1. Returns the container, and the id of that process."""
        box = self.spawn(*CONTAINER, "sh", "-c", 'exec "$0" ' + line, BINARY)
        return box, box.wait(lambda: children(box.proc.pid), "process 1")[0]

    def assert_ends(self, box, pid, number):
        os.kill(pid, number)
        self.assertEqual(box.wait_exit(), 128 + number, box.log())

    def open_writer(self, fifo):
        """Returns None as long as nobody reads."""
        with contextlib.suppress(OSError):
            return open(os.open(self.path(fifo), os.O_WRONLY | os.O_NONBLOCK), "wb")
        return None

    def test_every_command(self):
        """Each runs its example, and waits for a file of settings. `secret` waits for nothing, and
        `etcd` is a node."""
        os.mkfifo(self.path("fifo"))
        for name in sorted(set(names()) - {"secret", "etcd"}):
            example = help_of(name).splitlines()[0].removeprefix("example: raftexample " + name)
            for number in self.SIGNALS:
                with self.subTest(name, signal=number.name):
                    box, pid = self.contain(name + " --env-file fifo" + example)
                    with box.wait(lambda: self.open_writer("fifo"), "the command to read"):
                        self.assert_ends(box, pid, number)

    def test_waiting_for_a_member(self):
        """Some of these have handlers of their own by then."""
        for line in (
            "lock %s /l -- true",
            "watch %s /w/",
            "watch %s /w/ -- true",
            "changes %s --follow",
            "register %s /s v",
            "export %s",
            "backup %s file",
            "init %s",
        ):
            for number in self.SIGNALS:
                with self.subTest(line, signal=number.name), socket.create_server(("127.0.0.1", 0)) as silent:
                    silent.settimeout(60 * PATIENCE)
                    box, pid = self.contain(line % ("127.0.0.1:%d" % silent.getsockname()[1]))
                    with silent.accept()[0]:
                        self.assert_ends(box, pid, number)

    def test_during_and_after_a_job(self):
        for i, number in enumerate(self.SIGNALS):
            with self.subTest(signal=number.name):
                box, pid = self.contain("lock %s /l -- sh -c 'touch runs%d; exec sleep 100'" % (self.url, i))
                self.wait_file("runs%d" % i)
                self.assert_ends(box, pid, number)
                box, pid = self.contain("watch %s /w/ -- touch ran%d" % (self.url, i))
                self.wait_file("ran%d" % i)
                wait_for(lambda pid=pid: not children(pid), "the end of the run")
                self.assert_ends(box, pid, number)

    def test_view(self):
        command("backup", self.url, self.path("backup"))
        for number in self.SIGNALS:
            with self.subTest(signal=number.name):
                box, pid = self.contain("view backup --port %d" % free_port())
                box.wait_said("Only this token")
                os.kill(pid, number)
                self.assertEqual(box.wait_exit(), 0)

    def test_orphans_of_others_are_reaped(self):
        """`docker exec` leaves them behind."""
        os.mkfifo(self.path("fifo"))
        box, pid = self.contain("import %s fifo" % self.url)
        with box.wait(lambda: self.open_writer("fifo"), "the command to read"):
            subprocess.run(["nsenter", "--target", str(pid), "--pid", "sh", "-c", "sleep 100 &"], check=True)
            (orphan,) = children(pid)
            os.kill(orphan, signal.SIGKILL)
            box.wait(lambda: not children(pid), "the orphan to be reaped")
