"""Check that the recipes end a job with all its processes, and that a
strict script goes on when nodes stop."""

import os
import signal
import socket

import test_recipes
from cluster import PATIENCE, wait_for

# Each process of this job writes its number to the file `pids`. They all ignore SIGTERM,
# and each hides in another way. The first process goes on until the file `quit` exists.
JOB = """
stubborn='trap "" TERM; echo $$ >> pids; exec sleep 600'
job()
{
    sh -c 'sh -c "$0"; :' "$stubborn" &
    (sh -c "$stubborn" &)
    (setsid sh -c "$stubborn" &)
    ( (trap '' TERM; sh -c 'echo $PPID >> pids'; while :; do sleep 5; done) & )
    if [ "${1-}" = with_empty_environment ]; then
        env -i sh -c "$stubborn" &
    else
        sh -c "$stubborn" &
    fi
    until [ -e quit ]; do sleep 1; done
    rm quit
}
"""
N_PROCESSES = 5

# This kill pauses before it sends SIGTERM to each process, as it may on a busy machine.
SLOW_KILL = """
kill()
{
    case $1 in
    -*) command kill "$@" ;;
    *) for pid; do command sleep 0.05; command kill "$pid"; done ;;
    esac
}
"""


def is_running(pid):
    try:
        with open("/proc/%d/stat" % pid, encoding="utf-8") as f:
            return f.read().rsplit(")", 1)[1].split()[0] != "Z"
    except OSError:
        return False


class Faults(test_recipes.Scripts):
    def setUp(self):
        super().setUp()
        self.addCleanup(self.kill_job)

    def kill_job(self):
        for pid in self.running():
            os.kill(pid, signal.SIGKILL)

    def pids(self):
        return [int(pid) for pid in self.read("pids").split()]

    def running(self):
        return [pid for pid in self.pids() if is_running(pid)]

    def start_job(self, line):
        self.write("pids")
        p = self.start(JOB + line)
        wait_for(lambda: len(self.pids()) == N_PROCESSES, "the job")
        return p

    def write(self, name):
        with open(os.path.join(self.dir, name), "w", encoding="utf-8"):
            pass

    def test_signals_end_the_whole_job(self):
        """Ctrl-C and service managers signal the process group, `kill` only the script."""
        for recipe in ("while_leader /l", "on_change /l"):
            for send, number in ((os.kill, signal.SIGTERM), (os.killpg, signal.SIGINT)):
                with self.subTest(recipe=recipe, signal=number):
                    p = self.start_job(recipe + " job with_empty_environment")
                    send(p.pid, number)
                    self.assertEqual(p.wait(60 * PATIENCE), 1)
                    self.assertEqual(self.running(), [])
                    self.cluster[1].http("DELETE", "/l")
            for number in (signal.SIGTERM, signal.SIGHUP):
                with self.subTest(recipe=recipe, group=number):
                    os.killpg(self.start_job(recipe + " job").pid, number)
                    wait_for(lambda: not self.running(), "the end of the job")
                    self.cluster[1].http("DELETE", "/l")

    def test_a_system_without_ps(self):
        p = self.start_job("ps() { return 127; }; while_leader /l job")
        p.terminate()
        self.assertEqual(p.wait(60 * PATIENCE), 1)
        self.assertEqual(self.running(), [])

    def test_a_system_without_proc(self):
        p = self.start(JOB + """grep() { return 2; }
            while_leader /l sh -c 'sh -c "$0"; :' "$stubborn" """)
        wait_for(self.pids, "the job")
        p.terminate()
        self.assertEqual(p.wait(60 * PATIENCE), 1)
        self.assertEqual(self.running(), [])

    def test_a_job_gets_time_to_clean_up(self):
        """A shell that waits would end without its trap if its child got the signal first."""
        p = self.start(SLOW_KILL + """unset -f sleep; while_leader /l sh -c '
            for i in $(seq %d); do
                (trap "sleep 1; echo >> cleaned; exit" TERM; sleep 600 & echo >> started; wait) &
            done
            wait'""" % N_PROCESSES)
        wait_for(lambda: len(self.read("started")) == N_PROCESSES, "the job")
        p.terminate()
        p.wait(60 * PATIENCE)
        self.assertEqual(self.read("cleaned"), "\n" * N_PROCESSES)

    def test_a_restart_ends_the_rest_of_the_job(self):
        # The leader must have seen a process that has no tag before its parent ends.
        self.start_job("date() { echo >> rounds; command date $1; }\n"
                       "while_leader /l job with_empty_environment")
        self.write("rounds")
        wait_for(lambda: len(self.read("rounds")) >= 2, "a whole round of the leader")
        first = self.pids()
        self.write("quit")
        wait_for(lambda: len(self.pids()) >= 2 * N_PROCESSES, "the restart")
        self.assertEqual([pid for pid in first if is_running(pid)], [])

    def test_a_leader_that_is_cut_off_ends_its_job_in_time(self):
        """The pauses have their real length here, because the key expires in real time."""
        relay = test_recipes.Forgetful(self.cluster[1])
        self.addCleanup(relay.close)
        cut_off = self.start_job("unset -f sleep; nodes=http://127.0.0.1:%d\n"
                                 "while_leader /l job with_empty_environment" % relay.port)
        self.start("while_leader /l sh -c 'echo > second; sleep 600'")
        relay.serve = lambda client: self.addCleanup(client.close)  # requests now hang
        wait_for(lambda: self.read("second"), "the next leader", 90)
        self.assertEqual(self.running(), [])
        self.assertIsNone(cut_off.poll())

    def test_ctrl_c_ends_the_job_before_it_releases_the_lock(self):
        os.killpg(self.start_job("with_lock /l 600 job").pid, signal.SIGINT)
        wait_for(lambda: self.cluster[1].get("/l").status == 404, "the release")
        self.assertEqual(self.running(), [])

    def test_the_lock_stays_while_processes_are_left(self):
        p = self.start_job("exec >out 2>&1; with_lock /l 600 job")
        self.write("quit")
        self.assertEqual(p.wait(60 * PATIENCE), 0)
        self.assertEqual(len(self.running()), N_PROCESSES)
        self.assertNotEqual(self.value("/l"), "")
        self.assertIn("the lock stays until it expires", self.read("out"))

    def test_a_failed_command_releases_the_lock(self):
        """The command keeps its input, and `set -e` still holds inside it."""
        p = self.start("f() { cat; (exit 7); echo on; }\necho input | with_lock /l 600 f")
        out, _ = p.communicate(timeout=60 * PATIENCE)
        self.assertEqual((p.returncode, out), (7, "input\n"))
        self.assertEqual(self.cluster[1].get("/l").status, 404)

    def test_recipes_outlast_the_loss_of_all_nodes(self):
        self.cluster[1].put("/config", "old")
        scripts = [self.start(text) for text in (
            'reload() { ask /config; echo "$body" > seen; }\non_change /config reload',
            "while_leader /l sh -c 'echo >> led; sleep 600'",
            'curl_key() { echo >> tries; url=$1$2; shift 2; curl -s "$@" "$url"; }\n'
            "register /s/a address")]
        wait_for(lambda: self.read("seen") and self.read("led") and self.value("/s/a"), "all")
        for node in self.cluster.nodes:
            node.kill()
        self.write("tries")
        wait_for(lambda: len(self.read("tries")) > 10, "several failed renewals")
        for node in self.cluster.nodes:
            node.start()
        self.cluster.wait_leader()
        self.run_script("ask /config -X PUT -d new; ask /s/a -X DELETE; ask /l -X DELETE")
        wait_for(lambda: self.read("seen") == "new\n", "the change")
        wait_for(lambda: self.value("/s/a"), "the registration")
        wait_for(lambda: len(self.read("led")) > 1, "the next term")
        self.assertEqual([p.poll() for p in scripts], [None] * 3)

    def test_a_watcher_outlasts_a_failed_command(self):
        self.start("reload() { echo >> runs; false; echo > on; }\non_change /config reload")
        wait_for(lambda: self.read("runs"), "the first run")
        wait_for(lambda: self.cluster[1].put("/config", "x") and len(self.read("runs")) > 1,
                 "the next run")
        self.assertEqual(self.read("on"), "")

    def test_update_with_a_command_that_does_not_read(self):
        self.cluster[1].put("/large", "line\n" * 40000)
        self.run_script("update /large echo small")
        self.assertEqual(self.value("/large").splitlines()[0], "small")

    def test_half_an_answer_is_no_answer(self):
        self.cluster[1].put("/key", "whole")
        with socket.create_server(("127.0.0.1", 0)) as dying:
            dying.settimeout(60 * PATIENCE)
            self.ports[0] = dying.getsockname()[1]
            p = self.start('ask /key; echo "$body"')
            with dying.accept()[0] as client:
                client.recv(65536)
                client.sendall(b"HTTP/1.1 200 OK\r\nContent-Length: 5\r\n\r\nwh")
        self.assertEqual(p.communicate(timeout=60 * PATIENCE)[0], "whole\n")
