"""The command register. Its check passes while the file `healthy` exists.

We move the command's clock to begin its next round. The node keeps the real time, so no lease
expires by itself. tests/faults/services has the tests in real time, with nginx."""

import os
import shutil
import signal

from tests.lib.python.commands import raw_command
from tests.lib.python.keys import stored
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import BINARY
from tests.lib.python.timed_commands import STUBBORN, Locks
from tests.lib.python.waiting import wait_for

CHECK = "cat healthy"
TTL_S = 150


class Registrations(Locks):
    def register(self, *flags, key="/s/1", value="a:80"):
        return self.spawn(BINARY, "register", self.url, key, value, "--ttl", "%ds" % TTL_S, *flags)

    def registered(self, *flags, **more):
        command = self.register(*flags, **more)
        command.wait(lambda: command.said("is registered"), "the registration")
        return command

    def reaction(self, command, change):
        """Return the line that a command prints after `change`."""
        n = len(command.log().splitlines())
        change()
        return command.wait(lambda: command.log().splitlines()[n:], "a line")[0].removeprefix("raftexample register: ")

    def next_line(self, command):
        """Begin the next round of a command that pauses, and return the line that it prints."""
        return self.reaction(command, lambda: self.pass_time(TTL_S // 5))

    def pair(self):
        return self.node.call("kv/range", key=b"/s/1")["kvs"][0]

    def revision(self):
        return self.node.call("kv/range", key=b"/")["header"]["revision"]

    def assert_value(self, value):
        self.assertEqual(stored(self.node).get(b"/s/1"), value)


class Checks(Registrations):
    def test_key_follows_the_check(self):
        before = self.revision()
        command = self.register("--check", CHECK)
        command.wait_said("/s/1 is not registered, because its check has ended with status 1: cat: healthy: No such")
        self.assertEqual(self.revision(), before)
        self.touch("healthy")
        self.assertEqual(self.next_line(command), "/s/1 is registered, because its check has passed")
        self.assert_value(b"a:80")
        os.remove(self.path("healthy"))
        self.assertRegex(self.next_line(command), "^/s/1 is withdrawn, because its check has ended with status 1")
        self.assert_value(None)
        self.assertEqual(command.stop(), -signal.SIGTERM)
        self.assertEqual(len(command.log().splitlines()), 3)

    def test_only_the_end_of_the_output_is_shown(self):
        command = self.register("--check", r"cat; seq 100000; printf 'last\033[2J\n' >&2; false")
        (line,) = command.wait_said("is not registered")
        self.assertRegex(line, r"status 1: \.\.\..*\\n100000\\nlast\\x1b\[2J$")
        self.assertLess(len(command.log()), 600)

    def test_check_that_hangs_has_failed(self):
        self.touch("healthy")
        command = self.registered("--check", "test -e healthy && exit; echo connecting\n" + STUBBORN + "wait")
        os.remove(self.path("healthy"))
        self.pass_time(TTL_S // 5)
        self.wait_file("started")
        self.pass_time(TTL_S // 3)
        command.wait_said("is withdrawn, because its check has not ended within 50.0 s: connecting")
        self.assert_value(None)
        wait_for(lambda: not self.is_job_alive(), "the end of the check")

    def test_check_that_outlives_its_deadline_holds_nothing_up(self):
        """The check stops the process that would kill it. It then ends while we wait for the node to remove the key."""

        def outlive():
            self.node.pause()
            self.pass_time(TTL_S // 3 + 1)
            self.wait_script_ended()
            self.node.resume()

        self.touch("healthy")
        command = self.registered(
            "--check", "test -e healthy && exit; echo $PPID >pid; kill -STOP $PPID; touch started; sleep 100"
        )
        os.remove(self.path("healthy"))
        self.pass_time(TTL_S // 5)
        self.wait_file("started")
        self.touch("healthy")
        self.assertIn("is withdrawn", self.reaction(command, outlive))
        self.pass_time_until(lambda: len(command.said("because its check has passed")) == 2, "another check")

    def test_signal_during_a_check(self):
        self.touch("healthy")
        command = self.registered("--check", "test -e healthy && exit; trap '' HUP\n" + STUBBORN + "wait")
        os.remove(self.path("healthy"))
        self.pass_time(TTL_S // 5)
        self.wait_file("started")
        command.signal(signal.SIGHUP)
        self.assertEqual(command.wait_exit(), -signal.SIGHUP)
        self.assertIn("is withdrawn, because we were told to stop", command.log())
        self.assert_value(None)
        wait_for(lambda: not self.is_job_alive(), "the end of the check")

    def test_mistakes(self):
        self.assertIn("crul: not found", raw_command("register", self.url, "/s/1", "a", "--check", "crul", status=1))
        self.assertIn("VALUE is missing", raw_command("register", self.url, "/s/1", status=2))
        self.assertIn("/KEY is empty", raw_command("register", self.url, "", "a", status=2))
        self.assertEqual(stored(self.node), {})

    def test_machine_wakes_up_with_a_failed_service(self):
        self.touch("healthy")
        command = self.registered("--check", CHECK)
        command.pause()
        self.node.call("lease/revoke", ID=self.pair()["lease"])
        before = self.revision()
        os.remove(self.path("healthy"))
        self.pass_time(100 * TTL_S)
        command.resume()
        command.wait_said("is withdrawn")
        self.assertEqual(self.revision(), before)

    def test_check_from_before_a_suspension_does_not_count(self):
        """The check passes, and the command sees that only much later."""
        command = self.register(
            "--check", "test -e done && exit 1; touch started;until [ -e done ]; do sleep 0.01; done; echo $PPID >guard"
        )
        self.wait_file("started")
        command.pause()
        self.touch("done")
        wait_for(
            lambda: os.path.exists(self.path("guard")) and self.read("guard") and has_ended(self.read("guard")),
            "the end of the check",
        )
        before = self.revision()
        self.pass_time(100 * TTL_S)
        command.resume()
        command.wait_said("is not registered, because its check has ended with status 1")
        self.assertEqual(self.revision(), before)


def has_ended(pid):
    try:
        with open("/proc/%d/stat" % int(pid), encoding="utf-8") as f:
            return f.read().rpartition(")")[2].split()[0] == "Z"
    except FileNotFoundError, ProcessLookupError:
        return True


class Keys(Registrations):
    def test_key_comes_back_without_waiting_for_a_round(self):
        command = self.spawn(BINARY, "register", self.url, "/s/1", "a:80", "--ttl", "1d")
        command.wait_said("is registered")
        self.assertEqual(
            self.reaction(command, lambda: self.node.http("DELETE", "/s/1")),
            "/s/1 is registered again, because it had been deleted or overwritten",
        )
        self.assertEqual(
            self.reaction(command, lambda: self.node.call("lease/revoke", ID=self.pair()["lease"])),
            "/s/1 is registered again, because its lease had ended",
        )
        self.assert_value(b"a:80")

    def test_data_is_refused_even_while_the_check_fails(self):
        self.node.put("/s/1", "a:80")
        self.assertIn(
            "/s/1 holds data", raw_command("register", self.url, "/s/1", "a:80", "--check", "false", status=1)
        )
        self.assert_value(b"a:80")

    def test_data_that_comes_later_is_left_alone(self):
        command = self.registered()
        self.assertIn("has been written without a TTL", self.reaction(command, lambda: self.node.put("/s/1", "data")))
        self.assertEqual(
            self.reaction(command, lambda: self.node.http("DELETE", "/s/1")),
            "/s/1 is registered, because it has become free",
        )
        self.node.put("/s/1", "data")
        command.stop()
        self.assert_value(b"data")

    def test_keys_are_spelled_as_for_put(self):
        self.node.call("kv/put", key=b"/stra%C3%9Fe", value=b"data")
        self.assertIn("holds data", raw_command("register", self.url, "/straße", "a", status=1))
        self.registered(key="/s/a b")
        self.registered(key=r"$'s\x0a'")
        self.assertEqual(set(stored(self.node)), {b"/stra%C3%9Fe", b"/s/a b", b"s\n"})

    def test_successor_takes_over_without_a_gap(self):
        self.registered().kill()
        old = self.pair()
        self.assertIn("in place of an earlier registration", self.registered().log())
        self.node.call("lease/revoke", ID=old["lease"])
        self.assertEqual(self.pair()["create_revision"], old["create_revision"])

    def test_two_with_the_same_value_do_not_fight(self):
        first, second = self.registered(), self.registered()
        taken = self.pair()
        first.wait_said("is kept by somebody else")
        first.stop()
        self.assertEqual(self.pair(), taken)
        self.assertEqual(len(second.log().splitlines()), 1)

    def test_another_value_waits_for_its_turn(self):
        first, second = self.registered(), self.register(value="b:80")
        second.wait_said("is kept by somebody else")
        self.assert_value(b"a:80")
        self.assertEqual(self.reaction(second, first.stop), "/s/1 is registered, because it has become free")
        self.assert_value(b"b:80")


class Outages(Registrations):
    def test_start_before_the_cluster(self):
        self.node.stop()
        command, stopped = self.register(), self.register(key="/s/2")
        for waiting in command, stopped:
            self.pass_time_until(waiting.log, "a line about the wait")
        self.assertEqual(stopped.stop(), -signal.SIGTERM)
        self.node.start()
        self.pass_time_until(lambda: command.check() or command.said("is registered"), "the registration")

    def test_outage_is_no_change(self):
        command = self.registered()
        before = self.pair()
        self.node.stop()
        self.pass_time_until(lambda: command.said("cannot be renewed"), "a complaint")
        self.node.start()
        self.pass_time_until(lambda: command.said("is still registered"), "a renewal")
        self.assertEqual(self.pair(), before)

    def test_outage_is_said_once_with_a_long_ttl(self):
        command = self.registered("--ttl", "40")
        self.node.stop()
        self.pass_time_until(lambda: command.said("cannot be renewed"), "a complaint")
        self.assertFalse(command.said("waiting for the cluster"))

    def test_check_fails_during_an_outage(self):
        self.touch("healthy")
        command = self.registered("--check", CHECK)
        self.node.stop()
        os.remove(self.path("healthy"))
        self.pass_time_until(lambda: command.said("cannot be removed yet"), "a complaint")
        self.node.start()
        self.pass_time_until(lambda: command.said("is withdrawn"), "the removal")
        self.assert_value(None)

    def test_stop_during_an_outage(self):
        command = self.registered()
        self.node.stop()
        command.signal(signal.SIGTERM)
        self.pass_time_until(lambda: not command.is_running(), "the end of the command")
        self.assertEqual(command.wait_exit(), -signal.SIGTERM)
        self.assertIn("could not be removed, and will expire", command.log())

    def test_restore(self):
        """The backup has one of the keys. The restored cluster has a new id."""
        commands = [self.registered()]
        raw_command("backup", self.url, self.path("backup"))
        commands.append(self.registered(key="/s/2"))
        self.node.stop()
        for command in commands:
            self.pass_time_until(lambda command=command: command.said("cannot be renewed"), "a complaint")
        shutil.rmtree(self.c.data)
        os.mkdir(self.c.data)
        raw_command("restore", self.path("backup"), "--id", "1", "--cluster", self.node.url, "--data-dir", self.c.data)
        self.node.start()
        for command in commands:
            self.pass_time_until(lambda command=command: command.said("the cluster had been restored"), "the key")
        self.assertEqual(len(stored(self.node)), 2)
        for command in commands:
            command.stop()
        self.assertEqual(stored(self.node), {})

    def test_full_store(self):
        self.node.stop()
        self.node.start(max_data="1MiB")
        self.node.wait(lambda: self.node.put("/big", "x" * 1000000).status == 507, "the limit")
        old = self.registered(key="/s/old")
        n = 0
        for size in 100000, 10000, 1000, 0:
            while self.node.put("/fill/%d" % (n := n + 1), "x" * size).status == 204:
                pass
        new = self.register()
        new.wait_said("cannot be registered, and we keep trying")
        self.assertRegex(new.log(), "^[^\n]*trying: http[^\n]*space exceeded\n$")
        self.node.http("DELETE", "/fill/", headers={"X-Recursive": "true"})
        self.assertEqual(self.next_line(new), "/s/1 is registered")
        self.assertEqual(len(old.said("is registered")), 1)


class Logins(Registrations):
    def test_rights_for_the_key_are_enough(self):
        node = self.enterContext(SecretCluster(1)).listed[0]
        node.run("user", "add", "web", "--write", "/s/1", "--read", "/shown/").check_returncode()
        login = os.path.join(node.cluster.dir, "web.pem")
        for key in "/hidden/1", "/shown/1":
            done = node.run("register", key, "a", env={"RAFTEXAMPLE_LOGIN": login})
            self.assertEqual(done.returncode, 1, done)
            self.assertIn(key.encode(), done.stderr)

        command = self.spawn(
            "env", "RAFTEXAMPLE_LOGIN=" + login, BINARY, "register", "/s/1", "a", "--ttl", "%ds" % TTL_S
        )
        command.wait_said("is registered")
        node.run("user", "remove", "web").check_returncode()
        self.pass_time_until(lambda: command.said("and we keep trying"), "a complaint")
        os.remove(login)
        node.run("user", "add", "web", "--write", "/s/1").check_returncode()
        self.pass_time_until(lambda: command.check() or command.said("is still registered"), "a renewal")
        command.stop()
        self.assertEqual(node.get("/s/1").status, 404)
