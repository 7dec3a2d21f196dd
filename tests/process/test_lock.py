"""The command lock: its keys, its job, and the blocks of docs/locks.md.

Jobs report through files in the cluster's directory. Each process of a job holds a lock on
the file `alive`, so we can tell whether any of them is left. The tests with faults of
nodes take longer, and are in tests/faults."""

import fcntl
import hashlib
import os
import pty
import select
import shutil
import signal
import socket
import subprocess
import unittest

import printed
from clock import TimedCluster
from cluster import BINARY, PATIENCE, Cluster, Process, wait_for
from secret import SecretCluster
from test_key_commands import run, stored, url_of

# A start script whose descendants are hard to end: one ignores SIGTERM, one has a process
# group of its own, and one has left both its session and its parent.
STUBBORN = """exec 9>alive; flock -s 9; echo $$ >pid
sh -c 'trap "" TERM; touch deaf; sleep 100' &
timeout 100 sh -c 'trap "touch asked; exit" TERM; touch apart; sleep 100 & wait' &
(setsid sh -c 'trap "" TERM; touch away; sleep 100' &)
until [ -e deaf ] && [ -e apart ] && [ -e away ]; do sleep 0.01; done
touch started
"""

# Runs until the file `done` exists.
POLITE = "touch started; until [ -e done ]; do sleep 0.01; done"


class Locks(unittest.TestCase):
    """The commands have a clock that tests can move. The node keeps the real time, so no
    lease expires, and the next holder can only begin because a lock was freed."""

    def setUp(self):
        self.c = self.enterContext(Cluster(1))
        self.clock = self.enterContext(TimedCluster(0, start=False))
        self.node, self.url = self.c[1], url_of(self.c[1])
        self.n_started = 0

    def path(self, name):
        return os.path.join(self.c.dir, name)

    def touch(self, name):
        open(self.path(name), "w", encoding="utf-8").close()

    def read(self, name):
        with open(self.path(name), encoding="utf-8") as f:
            return f.read()

    def wait_file(self, name):
        wait_for(lambda: os.path.exists(self.path(name)), "the file " + name)

    def spawn(self, *args):
        self.n_started += 1
        process = Process(self.path("command%d.log" % self.n_started))
        # The new session has no terminal, wherever this test runs.
        process.spawn(["setsid", *args], self.c.dir, self.clock.clock_env())
        self.addCleanup(process.kill)
        return process

    def lock(self, script, key="/l"):
        """With ten times the default TTL, a slow machine does not run into a deadline."""
        return self.spawn(BINARY, "lock", self.url, key, "--ttl", "150s", "--", "sh", "-c", script)

    def hold(self, script=POLITE, **more):
        holder = self.lock(script, **more)
        self.wait_file("started")
        return holder

    def is_job_alive(self):
        with open(self.path("alive"), encoding="utf-8") as f:
            try:
                fcntl.flock(f, fcntl.LOCK_EX | fcntl.LOCK_NB)
            except BlockingIOError:
                return True
        return False

    def pass_time(self, seconds):
        self.clock.pass_time(seconds, 1000 * seconds)

    def pass_time_until(self, condition, what):
        wait_for(lambda: condition() or self.pass_time(50), what)

    def wait_script_ended(self):
        wait_for(lambda: not os.path.exists("/proc/" + self.read("pid").strip()), "the script's end")

    def guard_of(self, holder):
        pid = holder.proc.pid
        for _ in ("the sweeper", "the guard"):
            with open("/proc/%d/task/%d/children" % (pid, pid), encoding="utf-8") as f:
                pid = int(f.read())
        return pid


class Keys(Locks):
    def test_status_and_fence(self):
        fences = [int(run("lock", self.url, "/l", "--", "printenv", "RAFTEXAMPLE_FENCE"))
                  for _ in range(3)]
        self.assertEqual(fences, sorted(set(fences)))
        run("lock", self.url, "/l", "--", "sh", "-c", "exit 7", status=7)
        run("lock", self.url, "/l", "--", "sh", "-c", "kill -9 $$", status=137)
        self.assertIn("cannot run /none", run("lock", self.url, "/l", "--", "/none", status=127))
        run("lock", self.url, "/l", "--", "/etc", status=126)
        self.assertEqual(stored(self.node), {})

    def test_mistakes(self):
        for args, text in ((["/l"], "COMMAND is missing"), (["/l", "--"], "COMMAND is missing"),
                           (["/l", "ls", "-l"], "COMMAND is missing"),
                           (["--", "true"], "/KEY is missing"), (["", "--", "true"], "is empty"),
                           (["/l", "--timeout", "soon", "--", "true"], "a duration")):
            self.assertIn(text, run("lock", self.url, *args, status=2))
        self.assertEqual(run("lock", self.url, "/l", "--", "echo", "--ttl", "--", "-h"),
                         b"--ttl -- -h\n")
        self.assertIn("refused", run("lock", "127.0.0.1:1", "/l", "--", "true", status=1))

    def test_waiters_see_the_holder_and_come_in_order(self):
        holder = self.hold()
        name = "%s, process %d" % (socket.gethostname(), holder.proc.pid)
        self.assertEqual(self.node.get("/l").body.decode(), name)
        for limit in ("0", "50ms"):
            self.assertIn("held by " + name, run("lock", self.url, "/l", "--timeout", limit,
                                                 "--", "false", status=124))
        waiters = []
        for i in range(5):
            waiters.append(self.lock("echo %d >>order" % i))
            waiters[-1].wait_said("waiting for " + name)
        waiters[1].signal(signal.SIGTERM)
        self.assertEqual(waiters.pop(1).wait_exit(), -signal.SIGTERM)
        self.touch("done")
        self.assertEqual([p.wait_exit() for p in [holder, *waiters]], [0] * 5)
        self.assertEqual(self.read("order").split(), ["0", "2", "3", "4"])
        self.assertEqual(stored(self.node), {})

    def test_lock_of_curl(self):
        """curl writes a name with percent-escapes as plain text."""
        take = {"If-None-Match": "*", "X-TTL": "10m"}
        self.assertEqual(self.node.put("/a%20b", "anna\x1b", headers=take).status, 204)
        waiter = self.lock(POLITE, key="/a%20b")
        waiter.wait_said("waiting for anna\\x1b")
        self.assertFalse(os.path.exists(self.path("started")))
        self.node.http("DELETE", "/a%20b")
        self.wait_file("started")
        self.assertEqual(self.node.put("/a%20b", "ben", headers=take).status, 412)
        self.touch("done")
        self.assertEqual(waiter.wait_exit(), 0)
        self.assertEqual(self.node.put("/a%20b", "ben", headers=take).status, 204)

    @unittest.skipUnless(shutil.which("etcdctl"), "there is no etcdctl")
    def test_lock_of_etcdctl(self):
        def etcdctl(script):
            return self.spawn("etcdctl", "--endpoints", self.url, "lock", "/l", "--", "sh", "-c", script)
        first = etcdctl(POLITE + "; echo first >>order")
        self.wait_file("started")
        ours = self.lock("until [ -e more ]; do sleep 0.01; done; echo ours >>order")
        ours.wait_said("waiting for the client with the lease")
        last = etcdctl("echo last >>order")
        wait_for(lambda: len(stored(self.node)) == 3, "three tickets")
        self.touch("done")
        wait_for(lambda: b"/l" in stored(self.node), "our turn")
        self.touch("more")
        self.assertEqual([p.wait_exit() for p in (first, ours, last)], [0, 0, 0])
        self.assertEqual(self.read("order").split(), ["first", "ours", "last"])

    def test_other_keys_below_the_name_are_no_obstacle(self):
        self.node.put("/l/abc", "data")
        self.hold(key="/l/1")
        run("lock", self.url, "/l", "--timeout", "0", "--", "true")

    def test_holder_notices_that_its_keys_are_gone(self):
        for damage in (lambda keys: run("del", self.url, keys[0]),
                       lambda keys: run("del", self.url, keys[1]),
                       lambda keys: run("put", self.url, keys[0], "mine")):
            holder = self.hold()
            damage(sorted(stored(self.node)))
            self.assertEqual(holder.wait_exit(), 125)
            self.assertTrue(holder.said("deleted or overwritten"))
            os.remove(self.path("started"))

    def test_waiter_whose_ticket_is_deleted_queues_again(self):
        self.hold()
        before = set(stored(self.node))
        waiter = self.lock("true")
        waiter.wait_said("waiting for")
        ticket, = set(stored(self.node)) - before
        run("del", self.url, ticket)
        wait_for(lambda: set(stored(self.node)) - before, "a new ticket")
        self.touch("done")
        self.assertEqual(waiter.wait_exit(), 0)


class Jobs(Locks):
    def test_signals_reach_the_job(self):
        holder = self.hold("for s in HUP USR1 USR2; do trap \"touch $s\" $s; done;"
                           "trap 'until [ -e done ]; do touch TERM; done; exit 3' TERM;" + POLITE)
        for name in ("HUP", "USR1", "USR2", "TERM"):
            holder.signal(getattr(signal, "SIG" + name))
            self.wait_file(name)
        self.assertIn(b"/l", stored(self.node))
        self.touch("done")
        self.assertEqual(holder.wait_exit(), 3)

    def test_sigterm_ends_all_of_the_job_before_the_next_holder(self):
        holder = self.hold(STUBBORN + "wait")
        waiter = self.lock("flock -n alive true")
        waiter.wait_said("waiting for")
        holder.signal(signal.SIGTERM)
        self.wait_script_ended()
        self.assertIn("process %d" % holder.proc.pid, self.node.get("/l").body.decode())
        waiter.pause()  # it must not get the lock in the middle of a jump of its clock
        self.pass_time_until(lambda: not holder.is_running(), "the end of the job")
        waiter.resume()
        self.assertEqual(holder.wait_exit(), -signal.SIGTERM)
        self.assertEqual(waiter.wait_exit(), 0)

    def test_leftovers_are_ended(self):
        holder = self.hold(STUBBORN + "exit 4")
        self.wait_script_ended()
        self.pass_time(2)
        self.wait_file("asked")
        self.pass_time_until(lambda: not holder.is_running(), "the end of the job")
        self.assertFalse(self.is_job_alive())
        self.assertEqual(holder.wait_exit(), 4)
        self.assertTrue(holder.said("left behind"))

    def test_job_ends_if_lock_is_killed(self):
        holder = self.hold(STUBBORN + "trap 'touch gently' TERM; wait")
        os.killpg(holder.proc.pid, signal.SIGKILL)
        self.wait_file("gently")
        self.pass_time(31)
        wait_for(lambda: not self.is_job_alive(), "the end of the job")
        self.assertIn(b"/l", stored(self.node))

    def test_job_ends_if_its_guard_is_killed(self):
        holder = self.hold(STUBBORN + "wait")
        os.kill(self.guard_of(holder), signal.SIGKILL)
        self.assertEqual(holder.wait_exit(), 1)
        self.assertFalse(self.is_job_alive())

    def test_job_ends_before_the_lease_if_lock_is_stopped(self):
        holder = self.hold(STUBBORN + "trap 'touch gently' TERM; wait")
        holder.pause()
        self.pass_time(100)
        self.wait_file("gently")
        self.pass_time(30)
        wait_for(lambda: not self.is_job_alive(), "the end of the job")
        holder.resume()
        self.assertEqual(holder.wait_exit(), 125)

    def test_job_ends_if_the_cluster_is_gone(self):
        holder = self.hold(STUBBORN + "wait")
        self.node.kill()
        self.pass_time_until(lambda: not holder.is_running(), "the end of the job")
        self.assertFalse(self.is_job_alive())
        self.assertEqual(holder.wait_exit(), 125)
        self.assertTrue(holder.said("was lost, so the command was ended"))


class Terminal(Locks):
    """An interactive bash runs the commands, so there is job control."""

    def setUp(self):
        super().setUp()
        self.mine, theirs = pty.openpty()
        self.addCleanup(os.close, self.mine)
        shell = subprocess.Popen(["setsid", "--ctty", "bash", "--norc", "-i"], cwd=self.c.dir,
                                 stdin=theirs, stdout=theirs, stderr=theirs,
                                 env={**os.environ, **self.clock.clock_env(), "HISTFILE": os.devnull,
                                      "LOCK": "%s lock %s /l --" % (BINARY, self.url)})
        os.close(theirs)
        self.addCleanup(shell.wait)
        self.addCleanup(shell.kill)

    def type(self, text):
        os.write(self.mine, text.encode())

    def expect(self, text):
        shown = b""
        while text.encode() not in shown:
            self.assertTrue(select.select([self.mine], [], [], 60 * PATIENCE)[0], shown)
            shown += os.read(self.mine, 4096)

    def test_job_reads_the_terminal_and_can_be_suspended(self):
        self.type("$LOCK sh -c 'touch started; read -r word </dev/tty; echo \"<$word>\"'\n")
        self.wait_file("started")
        self.type("\x1a")
        self.expect("Stopped")
        self.type("fg\n")
        self.expect("touch started")
        self.type("tea\n")
        self.expect("<tea>")

    def test_ctrl_c_ends_the_job_and_the_script_around_it(self):
        self.type("bash -c \"$LOCK sh -c 'touch started; exec sleep 100'; touch went-on\"\n")
        self.wait_file("started")
        self.type("\x03")
        wait_for(lambda: not stored(self.node), "the lock to be free")
        self.type("echo status=$?\n")
        self.expect("status=130")
        self.assertFalse(os.path.exists(self.path("went-on")))

    def test_all_of_the_job_ends_there_too(self):
        with open(self.path("job"), "w", encoding="utf-8") as f:
            f.write(STUBBORN + "wait")
        self.type("$LOCK sh job\n")
        self.wait_file("started")
        os.kill(int(self.node.get("/l").body.split()[-1]), signal.SIGKILL)
        self.pass_time_until(lambda: not self.is_job_alive(), "the end of the job")


class Access(unittest.TestCase):
    def test_tls_and_a_token_for_a_prefix(self):
        with Cluster(1, start=False, certs="certs") as c:
            c.flags["tokens"] = os.path.join(c.dir, "tokens")
            with open(c.flags["tokens"], "w", encoding="utf-8") as f:
                f.write("%s read,write /locks/\n" % hashlib.sha256(b"secret").hexdigest())
            c.start()
            env = {"RAFTEXAMPLE_TOKEN": "secret", "RAFTEXAMPLE_CACERT": c.certs + "/ca.pem",
                   "RAFTEXAMPLE_URL": url_of(c[1])}
            self.assertIn("is taken", run("lock", "/locks/a", "--", BINARY, "lock", "/locks/a",
                                          "--timeout", "50ms", "--", "true", env=env, status=124))
            self.assertEqual(run("ls", "/locks/", env=env), b"")
            self.assertIn("permission denied", run("lock", "/other", "--", "true", env=env, status=1))


class Manual(Locks):
    def test_blocks(self):
        commands = printed.page("docs/locks.md")
        export, report, cleanup, watch = printed.blocks(commands, "shell")
        for port in ("12380", "22380", "32380"):
            export = export.replace(port, str(self.node.port))
        script = ["PATH=%s:$PATH" % os.path.dirname(BINARY), "set -e", export, report, cleanup, "exec " + watch]
        shell = self.spawn("sh", "-c", "\n".join(script))
        self.wait_file("app.jsonl")
        self.node.put("/config/size", "large")
        shell.wait(lambda: "large" in self.read("app.jsonl"), "the new value")
        for name in ("report.txt", "cleanup.txt"):
            self.assertTrue(os.path.exists(self.path(name)), name)

    def test_unit_needs_only_its_login_file(self):
        unit, = printed.blocks(printed.section("docs/locks.md", "Elect a leader"), "ini")
        lines = dict(line.split("=", 1) for line in unit.splitlines()[1:])
        variable, path = lines["Environment"].split("=")
        words = lines["ExecStart"].replace("/usr/local/bin/mailer", "echo mailed").split()[1:]
        with SecretCluster(1) as c:
            self.assertEqual(c[1].run("user", "add", "mailer", "--write", "/leaders/mailer").returncode, 0)
            self.assertEqual(c[1].run(*words, env={variable: os.path.basename(path)}).stdout, b"mailed\n")


if __name__ == "__main__":
    unittest.main()
