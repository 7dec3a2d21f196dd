"""Start a program in the background, read its log, and send it signals."""

import os
import signal
import subprocess

from tests.lib.python.logs import remember_log
from tests.lib.python.waiting import wait_for


class Process:
    """A program whose output is appended to a file. log() and said() return only the
    output since its last start."""

    proc = None
    is_paused = False

    def __init__(self, log_path):
        self.log_path = log_path

    def __str__(self):
        return os.path.basename(self.log_path)

    def spawn(self, args, cwd=None, env=None):
        assert not self.is_running()
        with open(self.log_path, "ab") as log:
            remember_log(self.log_path)
            self.log_start = log.tell()
            self.is_paused = False
            self.proc = subprocess.Popen(
                args, stdin=subprocess.DEVNULL, stdout=log, stderr=log, cwd=cwd, env=dict(os.environ, **(env or {}))
            )
        return self

    def check(self):
        """Raise an error with the end of the log if the process has ended."""
        if self.proc.poll() is not None:
            raise AssertionError("%s: ended with %s:\n%s" % (self, self.proc.returncode, self.log()[-3000:]))

    def wait(self, condition, what, end=60):
        """Call wait_for, and fail at once if the process ends."""
        return wait_for(lambda: self.check() or condition(), what, end)

    def log(self):
        """Return the output since the last start."""
        with open(self.log_path, "rb") as f:
            f.seek(self.log_start)
            return f.read().decode("utf-8", "replace")

    def said(self, text):
        return [line for line in self.log().splitlines() if text in line]

    def wait_said(self, text, end=60):
        """Wait for lines that contain `text`, and return them. A node writes its log in
        another thread, so a line may appear later than the response or the state that
        it describes."""
        return wait_for(lambda: self.said(text), "%s to say: %s" % (self, text), end)

    def is_running(self):
        return self.proc is not None and self.proc.poll() is None

    def wait_exit(self, end=30):
        """Wait for the end of the process. Returns its exit status, which is negative
        for a signal."""
        wait_for(lambda: self.proc.poll() is not None, "the end of %s" % self, end)
        return self.proc.returncode

    def signal(self, number):
        self.proc.send_signal(number)

    def stop(self):
        """Send SIGTERM, and return the exit status."""
        self.signal(signal.SIGTERM)
        return self.wait_exit()

    def kill(self):
        self.signal(signal.SIGKILL)
        self.proc.wait()

    def pause(self):
        """Stop the process with SIGSTOP, and wait until all of its threads have
        stopped. On a busy machine they run for another 20 ms, and could still
        respond."""
        self.is_paused = True
        self.signal(signal.SIGSTOP)
        tasks = "/proc/%d/task" % self.proc.pid

        def is_stopped(task):
            with open("%s/%s/stat" % (tasks, task)) as f:
                return f.read().rsplit(")", 1)[1].split()[0] == "T"

        wait_for(lambda: all(map(is_stopped, os.listdir(tasks))), "%s to stand still" % self)

    def resume(self):
        self.signal(signal.SIGCONT)
        self.is_paused = False

    def rss(self):
        """Return the resident memory in bytes."""
        with open("/proc/%d/statm" % self.proc.pid) as f:
            return int(f.read().split()[1]) * os.sysconf("SC_PAGE_SIZE")

    def cpu_s(self):
        """Return the processor time used so far, in seconds."""
        with open("/proc/%d/stat" % self.proc.pid) as f:
            user, system = f.read().rpartition(")")[2].split()[11:13]
        return (int(user) + int(system)) / os.sysconf("SC_CLK_TCK")

    def n_fds(self):
        return len(os.listdir("/proc/%d/fd" % self.proc.pid))
