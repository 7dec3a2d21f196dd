"""The command lock: its keys, its job, and the blocks of docs/locks.md.

Jobs report through files in the cluster's directory. Each process of a job holds a lock on
the file `alive`, so we can tell whether any of them is left. The tests with faults of
nodes take longer, and are in tests/faults."""

import json
import os
import pty
import select
import shutil
import signal
import socket
import subprocess
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, raw_command
from tests.lib.python.keys import stored
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY, PATIENCE
from tests.lib.python.timed_commands import POLITE, STUBBORN, Locks
from tests.lib.python.users import add_user, enable_users, user_env
from tests.lib.python.waiting import wait_for
from tests.process import printed


class Keys(Locks):
    def test_status_and_fence(self):
        fences = [int(raw_command("lock", self.url, "/l", "--", "printenv", "RAFTEXAMPLE_FENCE")) for _ in range(3)]
        self.assertEqual(fences, sorted(set(fences)))
        command("lock", self.url, "/l", "--", "sh", "-c", "exit 7", status=7)
        command("lock", self.url, "/l", "--", "sh", "-c", "kill -9 $$", status=137)
        self.assertIn("cannot run /none", command("lock", self.url, "/l", "--", "/none", status=127))
        command("lock", self.url, "/l", "--", "/etc", status=126)
        self.assertEqual(stored(self.node), {})

    def test_mistakes(self):
        for args, text in (
            (["/l"], "COMMAND is missing"),
            (["/l", "--"], "COMMAND is missing"),
            (["/l", "ls", "-l"], "COMMAND is missing"),
            (["--", "true"], "/KEY is missing"),
            (["", "--", "true"], "is empty"),
            (["/l", "--timeout", "soon", "--", "true"], "a duration"),
        ):
            self.assertIn(text, command("lock", self.url, *args, status=2))
        self.assertEqual(raw_command("lock", self.url, "/l", "--", "echo", "--ttl", "--", "-h"), b"--ttl -- -h\n")

    def test_waiters_see_the_holder_and_come_in_order(self):
        holder = self.hold()
        name = "%s, process %d" % (socket.gethostname(), holder.proc.pid)
        self.assertEqual(self.node.get("/l").body.decode(), name)
        self.skips()
        self.assertIn(
            "held by " + name, command("lock", self.url, "/l", "--timeout", "50ms", "--", "false", status=124)
        )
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
        self.assertEqual(self.node.put("/a%20b", "anna", headers=take).status, 204)
        waiter = self.lock(POLITE, key="/a%20b")
        waiter.wait_said("waiting for a client that has written this key with a TTL")
        self.assertNotIn("anna", waiter.log())
        self.assertFalse(os.path.exists(self.path("started")))
        self.node.http("DELETE", "/a%20b")
        self.wait_file("started")
        self.assertEqual(self.node.put("/a%20b", "ben", headers=take).status, 412)
        self.touch("done")
        self.assertEqual(waiter.wait_exit(), 0)
        self.assertEqual(self.node.put("/a%20b", "ben", headers=take).status, 204)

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

    def test_holder_with_a_negative_lease_id(self):
        """A client may choose its id. Go then names its ticket with a minus sign, and C with all 64 bits."""
        self.node.call("lease/grant", ID=-42, TTL=3600)
        for ticket in b"/l/-2a", b"/l/ffffffffffffffd6":
            self.node.call("kv/put", key=ticket, lease=-42)
            self.skips()
            self.node.call("kv/deleterange", key=ticket)
        self.node.call("lock/lock", name=b"/l", lease=-42)
        self.assertEqual(list(stored(self.node)), [b"/l/-2a"])
        waiter = self.lock("true")
        waiter.wait_said("waiting for the client with the lease -2a")
        self.node.call("lease/revoke", ID=-42)
        self.assertEqual(waiter.wait_exit(), 0)

    def test_other_keys_below_the_name_are_no_obstacle(self):
        self.node.put("/l/abc", "data")
        self.hold(key="/l/1")
        command("lock", self.url, "/l", "--timeout", "0", "--", "true")

    def test_key_with_data_is_no_lock(self):
        self.node.put("/l", "hunter2")
        for flags in ((), ("--timeout", "0")):
            said = command("lock", self.url, "/l", *flags, "--", "true", status=1)
            self.assertIn("/l holds data", said)
            self.assertNotIn("hunter2", said)
        self.assertEqual(stored(self.node), {b"/l": b"hunter2"})

    def test_freed_lock_has_not_expired(self):
        command("lock", self.url, "/l", "--", "true")
        self.assertRegex(raw_command("changes", self.url, "/l", "--since", "1").decode(), "deleted")
        for headers in ({"X-Since": "1"}, {"X-Versions": "5"}):
            r = self.node.get("/l", headers={"Accept": "application/x-ndjson", **headers})
            self.assertEqual({line.get("expired") for line in map(json.loads, r.body.splitlines())}, {None})

    def test_waiter_whose_ticket_is_deleted_queues_again(self):
        self.hold()
        before = set(stored(self.node))
        waiter = self.lock("true")
        waiter.wait_said("waiting for")
        (ticket,) = set(stored(self.node)) - before
        command("del", self.url, ticket)
        wait_for(lambda: set(stored(self.node)) - before, "a new ticket")
        self.touch("done")
        self.assertEqual(waiter.wait_exit(), 0)


class Losses(Locks):
    """The job ignores SIGTERM, and the grace would be 30 s. So the job only ends in time
    if it gets none."""

    DEAF = "exec 9>alive; flock -s 9; trap '' TERM; touch started; while :; do sleep 0.05; done"
    NEXT = "flock -n alive touch next"

    def assert_killed(self, holder, why):
        self.assertEqual(holder.wait_exit(end=10), 125)
        self.assertFalse(self.is_job_alive())
        self.assertIn(why, holder.log())
        os.remove(self.path("started"))

    def restore(self, backup):
        self.node.kill()
        shutil.rmtree(self.c.data)
        command("restore", backup, "--id", 1, "--cluster", self.node.url, "--data-dir", self.c.data)
        self.node.start()
        self.c.wait_ready()

    def test_holder_kills_its_job_when_its_lock_is_gone(self):
        for damage in (
            lambda keys: raw_command("del", self.url, keys[0]),
            lambda keys: raw_command("del", self.url, keys[1]),
            lambda keys: raw_command("del", self.url, "/l", "--prefix", "--yes"),
            lambda keys: self.node.call("lease/revoke", ID=self.lease_of(keys[0])),
            lambda keys: self.node.call("kv/put", key=keys[0], value=b"mine"),
        ):
            holder = self.hold(self.DEAF)
            damage(sorted(stored(self.node)))
            self.assert_killed(holder, "deleted or overwritten")

    def test_undo_and_prune_leave_a_lock_alone(self):
        self.node.put("/a", "1")
        self.hold()
        self.node.put("/b", "1")
        keys = set(stored(self.node)) - {b"/b"}
        command("undo", self.url, "/*", "--to", "2", "--yes")
        raw_command("import", self.url, "-", "--prune", "/*", "--yes", stdin=b'{"key":"/a","value":"2"}\n')
        self.assertEqual(set(stored(self.node)), keys)

    def test_next_holder_waits_for_one_that_does_not_know_of_the_deletion(self):
        holder = self.hold(self.DEAF)
        waiter = self.lock(self.NEXT)
        waiter.wait_said("waiting for")
        holder.pause()
        (line,) = printed.blocks(printed.parts("docs/locks.md")["Break a stuck lock"], "bash")
        command(*line.replace("/billing/locks/invoices", "/l").split()[1:], "--yes", env={"RAFTEXAMPLE_URL": self.url})
        waiter.wait_said("process %d, whose lock was deleted" % holder.proc.pid)

        # A client that has never seen the holder must wait too.
        self.assertEqual(waiter.stop(), -signal.SIGTERM)
        self.skips()
        newcomer = self.lock(self.NEXT)
        newcomer.wait_said("whose lock was deleted")
        holder.resume()
        self.assert_killed(holder, "deleted or overwritten")
        self.assertEqual(newcomer.wait_exit(), 0)

    def test_revocation_ends_the_wait_for_a_dead_holder(self):
        self.hold().kill()
        command("del", self.url, "/l", "--prefix", "--yes")
        waiter = self.lock("true")
        (said,) = waiter.wait_said("whose lock was deleted")
        self.node.call("lease/revoke", ID=str(int(said.split()[-2], 16)))
        self.assertEqual(waiter.wait_exit(), 0)

    def test_restore_of_a_backup_without_the_lock(self):
        command("backup", self.url, self.path("backup"))
        holder = self.hold("echo $RAFTEXAMPLE_FENCE >old;" + self.DEAF)
        holder.pause()
        self.restore(self.path("backup"))
        newcomer = self.lock("echo $RAFTEXAMPLE_FENCE >new;" + self.NEXT, flags=["--timeout", "0"])
        newcomer.wait_said("from before the restore")
        holder.resume()
        self.assert_killed(holder, "was lost")
        self.pass_time(15)
        self.assertEqual(newcomer.wait_exit(), 0)
        self.assertGreater(int(self.read("new")), int(self.read("old")))

    def test_cluster_that_is_set_back(self):
        """The cluster keeps its id, and repeats its revisions."""
        self.node.stop()
        shutil.copytree(self.c.data, self.path("image"))
        self.node.start()
        self.c.wait_ready()
        holder = self.hold(self.DEAF)
        waiter = self.lock(self.NEXT)
        waiter.wait_said("waiting for")
        self.node.kill()
        shutil.rmtree(self.c.data)
        os.rename(self.path("image"), self.c.data)
        self.node.start()
        self.assert_killed(holder, "was lost")
        waiter.wait_said("from before the restore")
        self.pass_time(15)
        self.assertEqual(waiter.wait_exit(), 0)


class AtLeast(Locks):
    LONG = ["--at-least", "1h"]

    def test_lock_outlasts_a_job_that_has_failed(self):
        self.assertEqual(self.lock("exit 3", flags=self.LONG).wait_exit(), 3)
        self.skips()
        self.assertEqual(self.node.put("/l", "curl", headers={"If-None-Match": "*"}).status, 412)
        lease = self.node.call("lease/timetolive", ID=self.lease_of(b"/l"))
        self.assertEqual(lease["grantedTTL"], "3600")
        command("del", self.url, "/l", "--prefix", "--yes")
        command("lock", self.url, "/l", "--timeout", "0", "--", "true")

    def test_lock_outlasts_a_dead_holder(self):
        holder = self.hold(flags=self.LONG)
        waiter = self.lock("true", flags=["--at-least", "2h"])
        waiter.wait_said("waiting for")
        lease = self.lease_of(b"/l")
        holder.kill()
        waiter.pause()
        self.node.call("lease/revoke", ID=lease)  # in place of its expiry
        waiter.resume()
        self.skips()
        self.assertNotIn(b"/l", stored(self.node))
        self.assertEqual(waiter.stop(), -signal.SIGTERM)
        self.skips()
        self.assertEqual(len(self.node.call("lease/leases")["leases"]), 1)

    def test_long_job_keeps_the_lock_until_it_ends(self):
        holder = self.hold(flags=self.LONG)
        (reservation,) = (key for key, value in stored(self.node).items() if b"--at-least" in value)
        self.node.call("lease/revoke", ID=self.lease_of(reservation))  # in place of its expiry
        self.skips()
        self.touch("done")
        self.assertEqual(holder.wait_exit(), 0)
        self.assertEqual(stored(self.node), {})

    def test_cron_line_runs_a_short_job_once(self):
        (crontab,) = printed.blocks(printed.page("docs/locks.md"), "crontab")
        words = crontab.splitlines()[1].split()[7:-1]
        script = ["sh", "-c", "echo ran >>runs"]
        at_once = [self.spawn(BINARY, words[0], self.url, *words[1:], *script) for _ in range(3)]
        self.assertEqual(sorted(p.wait_exit() for p in at_once), [0, 124, 124])
        late = self.spawn(BINARY, words[0], self.url, *words[1:], *script)
        self.assertEqual(late.wait_exit(), 124)
        self.assertEqual([p.log() for p in [*at_once, late]], [""] * 4)
        self.assertEqual(self.read("runs"), "ran\n")


class FullStore(unittest.TestCase):
    def test_cleanup_job_gets_its_lock(self):
        with Cluster(1, {"max_data": "2MiB"}) as c:
            for size in (100000, 5000, 200, 1):
                n = 0
                while c[1].put("/f/%d/%d" % (size, n), "x" * size).status == 204:
                    n += 1
            url = client_url(c[1])
            command("lock", url, "/locks/other", "--at-least", "1h", "--", "true")
            self.assertIn(b"--at-least", c[1].get("/locks/other").body)
            self.assertEqual(c[1].put("/ttl", "x", headers={"X-TTL": "1h"}).status, 507)
            command("lock", url, "/locks/cleanup", "--", BINARY, "del", url, "/f/", "--prefix", "--yes", "--no-undo")
            self.assertEqual(c[1].put("/new", "x").status, 204)


class Jobs(Locks):
    def test_signals_reach_the_job(self):
        holder = self.hold(
            'for s in HUP USR1 USR2; do trap "touch $s" $s; done;'
            "trap 'until [ -e done ]; do touch TERM; done; exit 3' TERM;" + POLITE
        )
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
        holder = self.hold("trap 'touch gently' TERM;" + STUBBORN + "wait")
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
        holder = self.hold("trap 'touch gently' TERM;" + STUBBORN + "wait")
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
        shell = subprocess.Popen(
            ["setsid", "--ctty", "bash", "--norc", "-i"],
            cwd=self.c.dir,
            stdin=theirs,
            stdout=theirs,
            stderr=theirs,
            env={
                **os.environ,
                **self.clock.clock_env(),
                "HISTFILE": os.devnull,
                "LOCK": "%s lock %s /l --" % (BINARY, self.url),
            },
        )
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
        self.type("$LOCK sh -c 'echo $$ >pid; touch started; read -r word </dev/tty; echo \"<$word>\"'\n")
        self.wait_file("started")
        self.type("\x1a")
        self.expect("Stopped")
        # The shell only knows of `lock`. Until the job has stopped too, it could read our keys.
        wait_for(lambda: ") T " in self.read("/proc/%d/stat" % int(self.read("pid"))), "the job to stop")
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
    def test_tls_and_a_user_for_a_prefix(self):
        with Cluster(1, {"bcrypt_cost": 4}, certs="certs") as c:
            add_user(c[1], "job", write=["/locks/"])
            enable_users(c[1])
            env = {
                **user_env("job"),
                "RAFTEXAMPLE_CACERT": c.certs + "/ca.pem",
                "RAFTEXAMPLE_URL": client_url(c[1]),
            }
            self.assertIn(
                "is taken",
                command(
                    "lock",
                    "/locks/a",
                    "--",
                    BINARY,
                    "lock",
                    "/locks/a",
                    "--timeout",
                    "50ms",
                    "--",
                    "true",
                    env=env,
                    status=124,
                ),
            )
            self.assertEqual(raw_command("ls", "/locks/", env=env), b"")
            self.assertIn("permission denied", command("lock", "/other", "--", "true", env=env, status=1))


class Manual(unittest.TestCase):
    def test_unit_needs_only_its_login_file(self):
        (unit,) = printed.blocks(printed.section("docs/locks.md", "Elect a leader"), "ini")
        lines = dict(line.split("=", 1) for line in unit.splitlines() if "=" in line)
        variable, path = lines["Environment"].split("=")
        words = lines["ExecStart"].replace("/usr/local/bin/mailer", "echo mailed").split()[1:]
        with SecretCluster(1) as c:
            self.assertEqual(c[1].run("user", "add", "shop", "--write", "/shop/leaders/mailer").returncode, 0)
            self.assertEqual(c[1].run(*words, env={variable: os.path.basename(path)}).stdout, b"mailed\n")
