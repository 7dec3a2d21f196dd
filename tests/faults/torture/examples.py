"""Kill the example programs under load.

    python3 -m tests.faults.torture.examples [--secs N] [--seed N]

We install libetcdraft-member, and compile its examples. While their processes are killed and
restarted, every answer is recorded. After a failure, the record and the directories are kept.

counter.c:           each process adds 1 per second, and all answers must differ.
replicated_sqlite.c: clients insert rows and draw numbers as fast as possible, through the
                     whole life of a group: kills, pauses, an upgrade, the replacement of a
                     member that differs, the loss of two members, a recovery, and a restore.
                     No command may be applied twice. A confirmed one may be lost only in the
                     recovery, and only if the survivor has not confirmed it itself.
                     build/tests/linear checks that writes and reads of other rows are
                     linearizable until then.
"""

import argparse
import collections
import contextlib
import os
import random
import shutil
import signal
import sqlite3
import subprocess
import tempfile
import threading
import time

from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.settings import ROOT, SEED
from tests.lib.python.sqlite_example import Client, ask
from tests.lib.python.waiting import rounds, wait_for

PATIENCE = 60  # seconds
CLIENTS = 4  # of each member

# `kind` is "insert" or "next", and `outcome` the last line of the answer up to its colon.
Answer = collections.namedtuple("Answer", "member kind name outcome rows")


def build(prefix, name, program, packages, *options):
    """Compile an example as its first comment says."""
    flags = subprocess.check_output(
        ["pkg-config", "--cflags", "--libs"] + packages.split(),
        text=True,
        env=dict(os.environ, PKG_CONFIG_PATH=os.path.join(prefix, "lib", "pkgconfig")),
    )
    source = os.path.join(prefix, "share/doc/etcdraft/examples", name + ".c")
    subprocess.run(["cc", "-O2", "-pthread", *options, "-o", program, source] + flags.split(), check=True)
    return program


class Group(contextlib.AbstractContextManager):
    """The processes of one example, by the numbers of their members."""

    def __init__(self, program, directory, seed):
        os.mkdir(directory)
        self.rng = random.Random(seed)  # for the faults
        self.directory = directory
        self.programs = collections.defaultdict(lambda: program)
        self.addresses = collections.defaultdict(lambda: "127.0.0.1:%d" % free_port())
        self.founders = ",".join("%d=%s" % (i, self.addresses[i]) for i in (1, 2, 3))
        self.processes = {}
        self.kills = 0

    def __exit__(self, *_):
        for process in self.processes.values():
            process.kill()

    def data(self, i):
        return os.path.join(self.directory, str(i))

    def start(self, i, *arguments):
        place = self.founders if i <= 3 and self.founders else self.addresses[i]
        self.processes[i] = Process(self.data(i) + ".log").spawn(
            [self.programs[i], str(i), self.data(i), place, *arguments]
        )

    def kill(self, *members):
        """Kill processes, none of which may have ended by itself."""
        for i in members:
            self.processes[i].check()
            self.processes[i].proc.kill()
            self.kills += 1
        for i in members:
            self.processes[i].proc.wait()

    def restart_all(self):
        self.kill(*self.processes)
        for i in self.processes:
            self.start(i)

    def wait(self, condition, what):
        """Call wait_for, and fail at once if a process ends."""
        return wait_for(lambda: any(p.check() for p in self.processes.values()) or condition(), what, PATIENCE)


def count(program, directory, seconds, seed):
    def answers():
        result = []
        for i in (1, 2, 3):
            with open(group.data(i) + ".log", encoding="utf-8") as f:
                result += [int(line) for line in f if line.strip().isdigit()]
        return result

    with Group(program, directory, seed) as group:
        for i in (1, 2, 3):
            group.start(i)
        group.wait(answers, "the first answer")
        for _ in rounds(seconds):
            time.sleep(group.rng.uniform(0.1, 0.8))
            i = group.rng.randint(1, 3)
            group.kill(i)
            group.start(i)
        group.restart_all()
        seen = len(answers())
        group.wait(lambda: len(answers()) > seen + 3, "answers after the restart")
        group.kill(1, 2, 3)
    counts = answers()
    print("counter: %d kills, %d answers, counted to %d" % (group.kills, len(counts), max(counts)))
    assert len(set(counts)) == len(counts), "two commands have the same answer"
    # A killed process may not have printed its last answer.
    assert max(counts) - len(counts) <= group.kills, "answers are missing"


class Database(Group):
    """A group of replicated_sqlite, with its clients and their record."""

    def __init__(self, program, directory, seed):
        super().__init__(program, directory, seed)
        self.answers = []
        self.history = []  # lines of tests/lib/history_file.h
        self.confirmed = collections.Counter()  # number of commands, by member
        self.sequence = None  # name for .next, when the clients use that command
        self.clients = []
        self.is_over = False
        self.errors = []  # of the threads

    def __exit__(self, *_):
        self.is_over = True
        super().__exit__()
        for client in self.clients:
            client.join()
        with open(os.path.join(self.directory, "answers"), "w", encoding="utf-8") as f:
            f.writelines("%s\n" % (a,) for a in self.answers)

    def must(self, i, line):
        """Return the rows of the answer, as soon as the member does what the line says."""

        def attempt():
            last, rows = ask(self.data(i), line)
            assert last == "ok" or last.startswith("not done"), "%s: %s" % (line, last)
            return last == "ok" and [rows]

        return self.wait(attempt, line)[0]

    # --- clients ---

    def use_register(self, client, number):
        """Write or read a row, and record this in the history. The row changes often,
        because the check of a row with many operations takes too long."""
        key, value = "k%d" % (len(self.history) // 1000), "%x" % random.getrandbits(64)
        is_read = random.random() < 0.5
        if is_read:
            event, sql = "get " + key, "SELECT value FROM registers WHERE key = '%s'" % key
        else:
            event = "put %s %s" % (key, value)
            sql = "REPLACE INTO registers VALUES ('%s', '%s')" % (key, value)
        self.history.append("%d invoke %s" % (number, event))
        last, rows = client.ask(sql)
        assert not last.startswith("error"), last
        if last == "ok":
            event = "ok get " + (rows or ["nil"])[0] if is_read else "ok put"
        else:
            event = "fail" if is_read or last.startswith("not done") else "info"
        self.history.append("%d %s" % (number, event))

    def send_command(self, client, i):
        if self.sequence and random.random() < 0.3:
            kind, name = "next", self.sequence
            last, rows = client.ask(".next " + name)
            last = last.replace("error: unknown command", "not done")  # from version 1
        else:
            kind, name = "insert", "%x" % random.getrandbits(64)
            last, rows = client.ask("INSERT INTO log VALUES ('%s') RETURNING rowid" % name)
        assert not last.startswith("error"), last
        self.answers.append(Answer(i, kind, name, last.split(":")[0], rows))
        if last == "ok":
            self.confirmed[i] += 1
        else:
            time.sleep(0.02)

    def use(self, i, number):
        client = Client(self.data(i))
        try:
            while not self.is_over and i in self.processes:
                if random.random() < 0.2:
                    self.use_register(client, number)
                self.send_command(client, i)
        except Exception as e:
            self.errors.append(e)
        client.close()

    def start_clients(self, *members):
        self.is_over = False
        for i in members * CLIENTS:
            self.clients.append(threading.Thread(target=self.use, args=(i, len(self.clients))))
            self.clients[-1].start()

    def stop_clients(self):
        self.is_over = True
        for client in self.clients:
            client.join()
        assert not self.errors, self.errors

    def wait_commands(self, *members):
        for i in members:
            goal = self.confirmed[i] + 10
            self.wait(lambda i=i, goal=goal: self.errors or self.confirmed[i] >= goal, "commands of %d" % i)
            assert not self.errors, self.errors

    # --- events ---

    def kill_some(self, seconds):
        """Kill members, most of them while the group works, and some while they start."""
        for _ in rounds(seconds):
            time.sleep(self.rng.uniform(0, 0.4))
            i = self.rng.choice(list(self.processes))
            self.kill(i)
            time.sleep(self.rng.choice([0, 0, 0, 0.3, 0.3, 2]))
            self.start(i)
            if self.rng.random() < 0.7:
                self.wait_commands(i)

    def stall(self, *members):
        """Pause a majority for longer than the time limit of a request. Unlike kills, this
        lets the third member repeat commands whose first attempts take effect later."""
        self.wait_commands(*self.processes)
        for i in members:
            self.processes[i].signal(signal.SIGSTOP)
        time.sleep(6)
        for i in members:
            self.processes[i].signal(signal.SIGCONT)
        self.wait_commands(*self.processes)

    def upgrade(self, i, program):
        assert "ok" != ask(self.data(self.rng.randint(1, 3)), ".next early")[0], (
            "the new command was accepted before all members could apply it"
        )
        self.processes[i].proc.terminate()
        assert self.processes[i].proc.wait(PATIENCE) == 0, self.processes[i].log()
        self.programs[i] = program
        self.start(i)
        self.wait_commands(i)

    def must_end(self, i, reason):
        process = self.processes[i]
        assert process.proc.wait(PATIENCE) == 1 and reason in process.log(), process.log()

    def downgrade(self, i, earlier):
        """An earlier program ends at a command that it lacks, and loses nothing."""
        self.kill(i)
        other = min(set(self.processes) - {i})
        assert ask(self.data(other), ".next missed") == ("ok", ["1"])
        later, self.programs[i] = self.programs[i], earlier
        self.start(i)
        self.must_end(i, "unknown command")
        self.programs[i] = later
        self.start(i)
        assert self.must(i, "SELECT n FROM sequences WHERE name = 'missed'") == ["1"]

    def damage(self, i):
        """A member ends if its database was changed behind its back."""
        self.kill(i)
        with contextlib.closing(sqlite3.connect(os.path.join(self.data(i), "database"))) as db:
            db.executescript("UPDATE log SET name = 'wrong' WHERE rowid = 1")
        self.start(i)
        self.must_end(i, "differs from that of a majority")
        del self.processes[i]

    def lose(self, *members):
        self.kill(*members)
        for i in members:
            del self.processes[i]
            shutil.rmtree(self.data(i))

    def add(self, i, by):
        self.programs[i] = self.programs[by]
        self.start(i)
        self.must(by, ".add %d %s" % (i, self.addresses[i]))
        self.start_clients(i)
        self.wait_commands(i)

    # --- checks ---

    def state(self, i):
        """Return the position of each row of the log, and the values of the sequences."""
        log = [row.split("|") for row in self.must(i, "SELECT name, rowid FROM log")]
        assert len(dict(log)) == len(log), "a row was inserted twice"
        return dict(log), dict(row.split("|") for row in self.must(i, "SELECT * FROM sequences"))

    def check(self, title, may_be_lost=frozenset()):
        """Compare the members with each other and with the record. `may_be_lost` has
        positions in the record."""
        self.stop_clients()
        states = [self.state(i) for i in self.processes]
        assert all(s == states[0] for s in states), "the members differ"
        log, sequences = states[0]
        drawn, attempts, lost = collections.defaultdict(list), collections.Counter(), 0
        for position, a in enumerate(self.answers):
            if a.kind == "insert":
                is_there = a.name in log
                assert not is_there or a.outcome != "not done", "%s has an effect" % (a,)
                assert not is_there or a.rows in ([], [log[a.name]]), "%s has moved" % (a,)
            else:
                is_there = all(int(n) <= int(sequences.get(a.name, 0)) for n in a.rows)
                drawn[a.name] += a.rows
                attempts[a.name] += a.outcome != "not done"
            if a.outcome in ("ok", "applied") and not is_there:
                assert position in may_be_lost, "%s is lost" % (a,)
                lost += 1
        for name, numbers in drawn.items():
            assert len(set(numbers)) == len(numbers), "a number was drawn twice"
            assert int(sequences.get(name, 0)) <= attempts[name], ".next was applied twice"
        outcomes = collections.Counter(a.outcome for a in self.answers)
        print(
            "replicated_sqlite, %s: %d kills; %s; %d rows, %d numbers; 0 twice, %d lost"
            % (
                title,
                self.kills,
                ", ".join("%d %s" % (n, o) for o, n in outcomes.most_common()),
                len(log),
                sum(int(sequences.get(name, 0)) for name in drawn),
                lost,
            ),
            flush=True,
        )
        return states[0]

    def check_history(self):
        path = os.path.join(self.directory, "history")
        with open(path, "w", encoding="ascii") as f:
            f.write("\n".join(self.history) + "\n")
        subprocess.run([os.path.join(ROOT, "build", "tests", "linear"), path], check=True)


def live(group, programs, seconds):
    """Everything that a group must survive without a loss."""
    for i in (1, 2, 3):
        group.start(i)
    group.must(1, "CREATE TABLE log (name TEXT); CREATE TABLE registers (key PRIMARY KEY, value)")
    group.start_clients(1, 2, 3)
    group.wait_commands(1, 2, 3)
    group.kill_some(seconds / 4)
    for i in (1, 2, 3):
        group.wait_commands(1, 2, 3)
        group.upgrade(i, programs[1])
        group.sequence = "first"  # refused until the last member is upgraded
        group.kill_some(seconds / 8)
    group.restart_all()
    group.kill_some(3 * seconds / 8)
    for i in (1, 2, 3):
        group.stall(*{1, 2, 3} - {i})
    for i in (1, 2, 3):
        group.must(i, ".next each")
    group.check("after the kills and the upgrade")
    group.downgrade(2, programs[0])
    group.start_clients(1, 2)
    group.damage(3)
    group.must(1, ".remove 3")
    group.add(4, by=1)
    group.check("after a replacement")


def recover(group, seconds):
    """Lose two members under load, and build a new group from the third."""
    survivor = group.rng.choice(list(group.processes))
    first = len(group.answers)
    group.start_clients(*group.processes)
    group.wait_commands(*group.processes)
    time.sleep(group.rng.uniform(0, 1))
    group.lose(*set(group.processes) - {survivor})
    group.kill(survivor)
    group.stop_clients()
    at_risk = {n for n in range(first, len(group.answers)) if group.answers[n].member != survivor}
    group.founders, group.sequence = None, "second"
    group.start(survivor, "recover")
    group.start_clients(survivor)
    group.wait_commands(survivor)
    group.add(5, by=survivor)
    group.add(6, by=5)
    group.kill_some(seconds)
    return group.check("after the recovery", at_risk)


def restore(group, state):
    backup = os.path.join(group.directory, "backup")
    group.must(5, ".backup " + backup)
    group.lose(*group.processes)
    group.programs[7] = group.programs[5]
    group.start(7, "restore", backup)
    assert group.state(7) == state, "the restored state differs"
    group.add(8, by=7)
    group.stop_clients()
    assert group.state(7) == group.state(8), "the members differ after the restore"


def main():
    parser = argparse.ArgumentParser(description=__doc__.split("\n", maxsplit=1)[0])
    parser.add_argument("--secs", type=int, default=60, help="time for the random kills")
    parser.add_argument("--seed", type=int, default=SEED)
    o = parser.parse_args()
    work = tempfile.mkdtemp()
    print("working in", work, flush=True)
    prefix = work + "/installed"
    subprocess.run(["make", "-s", "-C", ROOT, "PREFIX=" + prefix, "install-lib"], stdout=subprocess.DEVNULL, check=True)
    programs = [
        build(
            prefix,
            "replicated_sqlite",
            "%s/version-%d" % (work, version),
            "etcdraft-member sqlite3",
            "-DVERSION=%d" % version,
        )
        for version in (1, 2)
    ]
    with Database(programs[0], work + "/sqlite", o.seed) as group:
        live(group, programs, 0.6 * o.secs)
        group.check_history()
        restore(group, recover(group, 0.1 * o.secs))
    count(build(prefix, "counter", work + "/counter", "etcdraft-member"), work + "/counts", 0.3 * o.secs, o.seed)
    shutil.rmtree(work)
    print("2 passed, 0 failed")


if __name__ == "__main__":
    main()
