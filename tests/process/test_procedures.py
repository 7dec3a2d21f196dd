"""The procedures of docs/members.md in a new cluster, and the details of `member replace NAME
PEER-URL`. tests/faults/procedures has the procedures under worse conditions."""

from tests.lib.python.processes import Process
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for
from tests.process import procedures

REPLACE = "raftexample member replace db3 https://10.0.0.4:12379"


class Procedures(procedures.Procedure):
    def test_grow_and_shrink(self):
        self.begin(3)
        self.start_writer()
        self.grow()
        self.shrink()
        self.expect_voters(self.listing)

    def test_move(self):
        self.begin(3)
        self.start_writer()
        self.move()
        self.expect_voters(self.listing)

    def test_replace(self):
        self.begin(3)
        self.lose(3)
        self.start_writer()
        (replace,) = self.read("Replace a member")
        with self.hurried():
            self.assertRegex(self.type(replace), "--members on db[12], db[12] lacks member db4")
            self.machine(3).start()
            self.machine(3).wait_said("is a non-voter until ")
            self.assertIn("no old member db3", self.type(REPLACE))
            self.assertIn("db3 is a non-voter, because", self.type("raftexample status --wait"))
            self.restart_one_at_a_time((1, 2))
        self.expect_voters(self.listing)


class Replace(procedures.Procedure):
    def refuses(self, words, status, text):
        with self.hurried():
            got = self.terminal.run(self.localize("raftexample member replace %s 2>&1" % words))
        self.assertIn(text, got[1])
        self.assertEqual(got[0], status)

    def test_status_names_the_command(self):
        """New lists would need restarts, which stop the writes while a voter is dead."""
        self.begin(3)
        self.lose(3)
        self.read("Replace a member")
        self.type("ssh 10.0.0.4 systemctl start raftexample")
        command = self.localize(REPLACE)
        with self.hurried():
            wait_for(lambda: command in self.terminal.run("raftexample status")[1], "the advice")
            self.assertNotIn("--members", self.terminal.run("raftexample status")[1])

    def test_mistakes_change_nothing(self):
        self.begin(3)
        self.refuses("db3 https://10.0.0.4:12379", 1, "db3 is running")
        self.lose(3)
        self.refuses("db9 https://10.0.0.4:12379", 2, 'has the name "db9"')
        self.refuses("db3 4", 2, "PEER-URL is missing")
        self.refuses("db3 https://10.0.0.2:12379", 1, "is the URL of member db2")
        # db2 stands for a new member that has joined already.
        for typo in ("db9", "db2"):
            self.refuses(typo + " https://10.0.0.2:12379", 1, "db3 does not answer. To replace that one, give")
        self.assertEqual([m["role"] for m in self.machine(1).status()["members"]], ["voter"] * 3)

    def test_command_comes_first_and_outlasts_the_leader(self):
        self.begin(3)
        self.lose(3)
        leader, new = self.c.wait_leader(), self.machine(4)
        command = Process(self.c.dir + "/command.log")
        command.spawn([BINARY, "member", "replace", "127.0.0.1:%d" % leader.port, "db3", new.url])
        self.addCleanup(command.kill)
        with self.hurried():
            command.wait_said(",db3=" + new.url)
            leader.kill()
            leader.start()
            new.name, new.listing = "db3", [*self.c.nodes[:2], new]
            new.start()
            self.start_writer()
            wait_for(lambda: not command.is_running(), "the end of the command")
        self.assertEqual(command.proc.returncode, 0, command.log())
        self.expect_voters(new.listing)

    def test_no_write_fails(self):
        """The clock is not hurried, so that no request ends by a timeout of the test."""
        self.begin(3)
        self.lose(3)
        self.read("Replace a member")
        self.type("ssh 10.0.0.4 systemctl start raftexample")
        self.c.wait_ready()
        term = self.machine(1).status()["term"]
        self.start_writer()
        self.type(REPLACE)
        self.writer.stop()
        self.assertEqual((self.writer.refused, self.writer.unknown), ({}, 0))
        self.assertEqual(self.machine(1).status()["term"], term)
        self.writer.check(self.listing)

    def test_copy_is_replaced_by_a_copy(self):
        self.begin(3)
        self.lose(3)
        self.type("raftexample member demote db3")
        with self.hurried():
            self.assertRegex(self.type(self.read("Replace a member")[0]), "db4 +non-voter +up")

    def test_interruption_after_the_removal(self):
        self.begin(3)
        self.lose(3)
        self.type("raftexample member remove db3")
        with self.hurried():
            self.assertRegex(self.type(self.read("Replace a member")[0]), "db4 +(voter|leader) +up")
