"""Check that a cluster heals itself under a supervisor that only restarts processes.

Each of up to five machines has a loopback address and a folder, and always runs

    BINARY --members n1=http://127.X.Y.1:P,n2=... --port Q --data-dir data --tick-ms 50

RAFTEXAMPLE_NAME stands for its host name. Only the list changes, to grow and to shrink. A node that exits is
started again, but one that crashes is a fault. Clients write all the time, and the judge keeps its own record
of the confirmed writes. After each accident, all listed machines must be ready, must vote, and must have all
these writes. The only command that the judge runs is `BINARY recover data --in-place`, after it has wiped a
majority.

Every accident happens once, in a random order. More follow until --secs have passed. A seed fixes the choices,
but not the timing. After a fault, the folders and logs are kept.

The exit status is 0 if all seeds pass, 1 after a fault, and 2 if the judge could not run.
"""

import argparse
import http.client
import json
import os
import random
import re
import shutil
import signal
import socket
import subprocess
import sys
import tempfile
import threading
import time
from pathlib import Path

from tests.lib.python.ports import free_port
from tests.lib.python.settings import BINARY

parser = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
parser.add_argument("binary", nargs="?", default=BINARY, metavar="BINARY")
parser.add_argument("--seed", type=int, default=random.randrange(10**6), help="the first seed (random)")
parser.add_argument("--seeds", type=int, default=1, help="number of seeds (1)")
parser.add_argument("--jobs", type=int, default=5, help="seeds that run side by side (5)")
parser.add_argument("--secs", type=float, default=300, help="time after which no accident is repeated (300)")
parser.add_argument("--only", metavar="ACCIDENT,...", help="select accidents, such as wipe,flip")
parser.add_argument("--patience", type=float, default=90, help="seconds for each recovery (90)")
parser.add_argument("--tick-ms", type=int, default=50, help="length of the nodes' ticks (50)")
ARGS = parser.parse_args()

PATIENCE, TICK_MS = ARGS.patience, ARGS.tick_ms
ELECTION = TICK_MS / 100  # seconds
LONG_WAIT = 36 * ELECTION  # longer than the 30 timeouts after which --cluster founds without a member
SHORT_WAIT = 8 * ELECTION
PEER, CLIENT = free_port(), free_port()
BEGIN = time.monotonic()


class Fault(Exception):
    pass


def say(text):
    """Print a line with the time of day, by which you can find the moment in the nodes' logs."""
    print(time.strftime("%H:%M:%S"), text, flush=True)


def names(machines):
    return ", ".join(m.name for m in machines)


class Machine:
    def __init__(self, root, net, number):
        self.name, self.ip = f"n{number}", f"{net}.{number}"
        self.url = f"http://{self.ip}:{PEER}"
        self.home = root / self.name
        self.home.mkdir()
        self.data, self.log = self.home / "data", self.home / "log"
        self.list = []  # the machines in its --members
        self.process = None  # None while it is switched off
        self.started = 0
        self.flips = 0  # the third damage of one disk may wait for a person

    def call(self, port, method, path, body=None, headers=None, timeout=3):
        """Return the status and the body. The status is 0 without an answer."""
        c = http.client.HTTPConnection(self.ip, port, timeout=timeout)
        try:
            c.request(method, path, body, headers or {})
            answer = c.getresponse()
            return answer.status, answer.read()
        except OSError, http.client.HTTPException:
            return 0, b""
        finally:
            c.close()

    def status(self):
        code, body = self.call(PEER, "GET", "/status")
        return json.loads(body) if code == 200 else {}

    def probe(self, page):
        return self.call(CLIENT, "GET", page)[0] == 200

    def last_line(self):
        lines = self.log.read_text(errors="replace").strip().splitlines() if self.log.exists() else []
        return next((x[-200:] for x in reversed(lines) if "stopped, status" not in x), "nothing")


class Judge:
    def __init__(self, binary, seed, root):
        self.binary, self.random = binary, random.Random(seed)
        net, self.claim = claim_net()
        self.all = [Machine(root, net, i) for i in range(1, 6)]
        self.listed = self.all[:3]
        self.lock = threading.RLock()  # for processes
        self.writing = threading.Lock()  # held during each write
        self.confirmed = {}
        self.clusters = []  # identities so far
        self.clusters_allowed = 0  # the founding and each `recover` allow one more
        self.spent = set()  # (cluster, id) of members whose directory was wiped or hidden
        self.fault = None
        self.is_over = False

    # --- the supervisor ---

    def launch(self, m):
        members = ",".join(f"{x.name}={x.url}" for x in m.list)
        with open(m.log, "ab") as log:
            m.process = subprocess.Popen(
                [
                    self.binary,
                    "--members",
                    members,
                    "--port",
                    str(CLIENT),
                    "--data-dir",
                    "data",
                    "--tick-ms",
                    str(TICK_MS),
                ],
                cwd=m.home,
                env=environment(m),
                stdin=subprocess.DEVNULL,
                stdout=log,
                stderr=log,
                start_new_session=True,
            )
        m.started = time.monotonic()

    def start(self, *machines, listing=None):
        with self.lock:
            for m in machines:
                m.list = listing or m.list
                if m.process is None:
                    self.launch(m)

    def stop(self, *machines, gently=False):
        with self.lock:
            processes = [m.process for m in machines if m.process]
            for m in machines:
                m.process = None
        for p in processes:
            signal_group(p, signal.SIGTERM if gently else signal.SIGKILL)
        for p in processes:
            try:
                p.wait(15)
            except subprocess.TimeoutExpired:
                pass
            signal_group(p, signal.SIGKILL)
            p.wait()
        time.sleep(0.1)  # children of a wrapper need a moment to end

    def supervise(self):
        with self.lock:
            for m in self.all:
                if self.is_over or m.process is None or m.process.poll() is None:
                    continue
                if m.process.returncode == 2:
                    raise Fault(f"the program refuses the command line with --members (status 2): {m.last_line()}")
                if m.process.returncode < 0:
                    raise Fault(f"{m.name} has crashed with signal {-m.process.returncode}: {m.last_line()}")
                if time.monotonic() - m.started > 0.5:
                    signal_group(m.process, signal.SIGKILL)
                    self.launch(m)

    # --- clients and observers ---

    def write(self, m):
        with self.writing:
            key, value = f"/w/{time.monotonic_ns()}", os.urandom(24).hex()
            is_confirmed = m.call(CLIENT, "PUT", key, value, timeout=1.5)[0] == 204
            if is_confirmed:
                self.confirmed[key] = value
            return is_confirmed

    def write_somewhere(self):
        running = [m for m in self.all if m.process]
        if running:
            self.write(random.choice(running))

    def observe(self):
        for m in self.all:
            cluster = m.status().get("cluster") if m.process else None
            if cluster and cluster not in self.clusters:
                self.clusters.append(cluster)
                if self.clusters_allowed == 0:
                    raise Fault(
                        f"{m.name} has founded a cluster, although a listed machine is silent and may have data"
                    )
                if len(self.clusters) > self.clusters_allowed:
                    raise Fault(f"second cluster: {m.name} is in {cluster[:8]}, beside {self.clusters[-2][:8]}")

    def repeat(self, work, pause):
        def loop():
            while not self.is_over:
                try:
                    work()
                except Exception as e:
                    self.fault = self.fault or e
                time.sleep(pause)

        threading.Thread(target=loop, daemon=True).start()

    def sleep(self, seconds):
        until = time.monotonic() + seconds
        while not self.fault and time.monotonic() < until:
            time.sleep(0.02)
        if self.fault:
            raise self.fault

    def wait(self, complaint):
        """Wait until complaint() returns nothing."""
        until = time.monotonic() + PATIENCE
        while text := complaint():
            if time.monotonic() > until:
                raise Fault(f"after {PATIENCE:.0f} s, {text}")
            self.sleep(0.1)

    # --- verdicts ---

    def has_all_writes(self, m):
        """Compare a linearizable list with the record. Returns False if the node does not serve."""
        expected = self.confirmed.copy()
        code, body = m.call(CLIENT, "GET", "/w/", headers={"Accept": "application/x-ndjson"}, timeout=8)
        if code not in (200, 404):
            return False
        found = {o.get("key"): o.get("value") for o in map(json.loads, body.splitlines() if code == 200 else [])}
        lost = [k for k in expected if found.get(k) != expected[k]]
        if lost:
            raise Fault(
                f"lost write: {m.name} lacks {len(lost)} of {len(expected)} confirmed writes, such as {lost[0]}"
            )
        return True

    def unready(self, *machines):
        for m in machines:
            if not m.probe("/readyz"):
                return f"{m.name} has not returned: /readyz is not 200. Its log ends with: {m.last_line()}"

    def wrong_members(self, m, voters):
        members = m.status().get("members", [])
        if sorted((x["url"], x["role"]) for x in members) != [(x.url, "voter") for x in voters]:
            return f"the members are not the voters {names(voters)}: {m.name} has {[(x['id'], x['url'], x['role']) for x in members]}"

    def settle(self):
        self.wait(
            lambda: (
                self.unready(*self.listed)
                or next(filter(None, (self.wrong_members(m, self.listed) for m in self.listed)), None)
            )
        )
        for m in self.listed:
            self.wait(lambda m=m: not self.write(m) and f"{m.name} accepts no write")
        for m in self.listed:
            self.wait(lambda m=m: not self.has_all_writes(m) and f"{m.name} serves no read")
            s = m.status()
            if (s.get("cluster"), s.get("id")) in self.spent:
                raise Fault(f"{m.name} runs under the old id {s['id']}, whose directory it has lost")
            logs = [
                p
                for p in m.data.rglob("raftexample-*")
                if re.fullmatch(r"raftexample-\d+", p.name) and "before-recover" not in p.parts
            ]
            if len(logs) > 2:
                raise Fault(f"{m.name} keeps {len(logs)} generations of its data")

    def expect_waiting(self, machines, seconds, why):
        """These machines must be alive, but neither ready nor of any use."""
        for m in machines:
            self.wait(lambda m=m: not m.probe("/livez") and f"/livez of {m.name} is not 200 {why}: {m.last_line()}")
        pids = [m.process.pid for m in machines]
        until = time.monotonic() + seconds
        while time.monotonic() < until:
            for m in machines:
                if self.write(m):
                    self.observe()
                    self.has_all_writes(m)
                    raise Fault(f"{m.name} confirms a write {why}")
            self.sleep(0.3)
        for m, pid in zip(machines, pids, strict=True):
            if m.process.pid != pid or m.probe("/readyz"):
                raise Fault(f"{m.name} {'exits instead of waiting' if m.process.pid != pid else 'is ready'} {why}")

    # --- parts of accidents ---

    def resize(self, *sizes):
        if len(self.listed) not in sizes:
            self.change_list(self.random.choice(sizes))
            self.settle()

    def minority(self):
        self.resize(3, 5)
        return self.random.sample(self.listed, self.random.randint(1, len(self.listed) // 2))

    def take_away(self, m, to=None, gently=False):
        """Stop a machine, and delete its directory or move it to `to`."""
        s = m.status()
        self.stop(m, gently=gently)
        if s.get("cluster"):
            self.spent.add((s["cluster"], s["id"]))
        if to:
            m.data.rename(to)
        else:
            shutil.rmtree(m.data, ignore_errors=True)
            m.flips = 0

    def put_back(self, m, directory):
        self.stop(m)
        shutil.rmtree(m.data, ignore_errors=True)
        directory.rename(m.data)

    def leave_behind(self, victim):
        """Stop as many others as possible, and write. Returns those that lack the writes, and the other holders."""
        others = [m for m in self.listed if m is not victim]
        self.random.shuffle(others)
        behind, holders = others[: len(others) // 2], others[len(others) // 2 :]
        self.stop(*behind)
        for _ in range(3):
            self.wait(lambda: not self.write(victim) and f"{victim.name} accepts no write, although a majority runs")
        return behind, holders

    def roll(self, machines, before=None):
        """A rolling update, as by a StatefulSet: from the last to the first, each as soon as the one before is ready."""
        for m in reversed(machines):
            if before:
                before(m)
            self.stop(m, gently=True)
            self.start(m, listing=self.listed)
            self.wait(lambda m=m: self.unready(m))

    def change_list(self, size):
        old, self.listed = self.listed, self.all[:size]
        new, gone = self.listed[len(old) :], old[size:]
        say(f"  from {len(old)} to {size} members")
        self.start(*new, listing=self.listed)
        self.wait(lambda: self.unready(*new))  # otherwise a StatefulSet never updates the others
        self.roll(old)
        if gone:
            self.wait(lambda: self.wrong_members(self.listed[0], self.listed))
            self.stop(*gone, gently=True)  # their directories stay, like the volumes of a StatefulSet

    # --- accidents ---

    def found(self):
        early = self.random.sample(self.listed, 2)
        self.start(*early, listing=self.listed)
        self.expect_waiting(early, LONG_WAIT, "before the third machine has started")
        self.clusters_allowed = 1
        self.start(*self.listed, listing=self.listed)
        self.wait(lambda: not any(self.write(m) for m in self.listed) and "no cluster is founded")
        if all(self.wrong_members(m, self.listed) for m in self.listed):
            raise Fault("the new cluster has confirmed a write before all its members had a vote")

    def wipe(self):
        victims = self.minority()
        say(f"  {names(victims)}")
        for m in victims:
            self.take_away(m)
        self.start(*victims)
        if self.random.random() < 0.5:  # once more, in the middle of the return
            self.sleep(self.random.uniform(0, 6 * ELECTION))
            self.stop(*victims)
            self.start(*victims)

    def wipe_a_holder(self):
        """The wiped member and those that lack a write are a majority of the seats, and must not elect anybody."""
        victim = self.minority()[0]
        behind, holders = self.leave_behind(victim)
        say(f"  {victim.name} is wiped; only {names(holders)} still has the last writes, and is down")
        self.stop(*holders)
        self.take_away(victim)
        self.start(victim, *behind)
        self.expect_waiting([victim, *behind], SHORT_WAIT, "while the only holders of a write are down")
        self.start(*holders)

    def flip(self):
        victims = self.minority()
        self.stop(*victims)
        for m in victims:
            files = sorted(p for p in m.data.glob("raftexample-*/*") if p.suffix in (".wal", ".snap", ".snap2"))
            logs = [p for p in files if p.suffix == ".wal"]
            if not logs or m.flips == 2:
                self.take_away(m)
                continue
            m.flips += 1
            path = self.random.choice(logs if self.random.random() < 0.75 else files)
            with open(path, "r+b") as f:
                used = f.read(8 << 20).rstrip(b"\0")
                at = int(self.random.random() * len(used))
                f.seek(at)
                f.write(bytes([used[at] ^ 1 << self.random.randrange(8)]))
            say(f"  {m.name}: byte {at} of {len(used)} in {path.name}")
        self.start(*victims)

    def hide(self):
        """A volume is not mounted, and returns when its member alone could outvote the holders of a write."""
        m = self.minority()[0]
        spent = set(self.spent)
        self.take_away(m, to=m.home / "hidden")
        self.start(m)
        if self.random.random() < 0.3:
            say(f"  the directory of {m.name} returns at once")
            self.sleep(self.random.uniform(0, 6 * ELECTION))
            self.put_back(m, m.home / "hidden")
            self.spent = spent  # it may still be the member
            self.start(m)
            return
        self.settle()
        behind, holders = self.leave_behind(m)
        say(f"  the old directory of {m.name} returns while {names(holders)} is down")
        self.stop(*holders)
        flips = m.flips
        self.take_away(m)
        self.put_back(m, m.home / "hidden")
        m.flips = flips
        self.start(m, *behind)
        self.expect_waiting([m, *behind], SHORT_WAIT, "while the only holders of a write are down")
        self.start(*holders)

    def old_image(self):
        """A disk is set back while all others run."""
        m = self.minority()[0]
        if m.flips == 2:
            self.take_away(m)
            self.start(m)
            self.settle()
        self.stop(m)
        shutil.copytree(m.data, m.home / "image")
        self.start(m)
        self.settle()
        say(f"  {m.name} is set back")
        m.flips += 1
        self.put_back(m, m.home / "image")
        self.start(m)

    def kill_one(self):
        m = self.random.choice(self.listed)
        self.stop(m)
        self.sleep(self.random.uniform(0, 4 * ELECTION))
        self.start(m)

    def kill_all(self):
        self.stop(*self.listed)
        for m in self.random.sample(self.listed, len(self.listed)):
            self.start(m)
            self.sleep(self.random.uniform(0, 2 * ELECTION))

    def roll_empty(self):
        """A rolling update in which no machine keeps its disk. Only an honest /readyz saves the data."""
        self.resize(3, 5)
        self.roll(self.listed, before=lambda m: self.take_away(m, gently=True))

    def grow(self):
        self.resize(1, 3)
        self.change_list(len(self.listed) + 2)

    def shrink(self):
        self.resize(3, 5)
        self.change_list(len(self.listed) - 2)

    def removed_returns(self):
        """A machine that has left is started with its old list. It may get the data, but never a vote."""
        self.resize(3)
        m = self.all[3]
        self.start(m, listing=self.all)
        self.wait(lambda: self.unready(m))
        until = time.monotonic() + SHORT_WAIT
        while time.monotonic() < until:
            if any(x["url"] == m.url and x["role"] == "voter" for x in self.listed[0].status().get("members", [])):
                raise Fault(f"{m.name} has a vote, although no other member lists it")
            self.sleep(0.2)
        self.stop(m)
        self.start(m, listing=self.listed)
        self.wait(lambda: self.wrong_members(self.listed[0], self.listed))
        self.stop(m)

    def wipe_majority(self):
        self.resize(3, 5)
        victims = self.random.sample(self.listed, len(self.listed) // 2 + 1)
        survivors = [m for m in self.listed if m not in victims]
        say(f"  {names(victims)}")
        with self.writing:  # so that the survivors have all confirmed writes
            for m in survivors:
                self.wait(lambda m=m: not self.has_all_writes(m) and f"{m.name} serves no read")
            self.stop(*survivors)
            for m in victims + self.all[len(self.listed) :]:  # leftovers would be of another cluster from now on
                self.take_away(m)
        self.start(*victims)
        self.expect_waiting(victims, LONG_WAIT, "while the members with the data are down")
        self.start(*survivors)
        self.expect_waiting(self.listed, SHORT_WAIT, "after a majority has lost its disks")
        self.clusters_allowed += 1
        for m in survivors:  # a survivor may refuse, because another one has the longer log
            done = subprocess.run(
                [self.binary, "recover", "data", "--in-place"],
                cwd=m.home,
                env=environment(m),
                capture_output=True,
                text=True,
                timeout=PATIENCE,
            )
            if done.returncode == 0:
                return
        raise Fault(f"recover --in-place fails on every survivor: {done.stderr.strip()[-200:]}")

    ACCIDENTS = [
        wipe,
        wipe_a_holder,
        flip,
        hide,
        old_image,
        kill_one,
        kill_all,
        roll_empty,
        grow,
        shrink,
        removed_returns,
        wipe_majority,
    ]

    def run(self, kinds, seconds):
        self.repeat(self.supervise, 0.05)
        self.repeat(self.observe, 0.3)
        self.repeat(self.write_somewhere, 0.05)
        self.now, deck, done = "found", [], []
        say(self.now)
        self.found()
        self.settle()
        while kinds and (len(done) < len(kinds) or time.monotonic() - BEGIN < seconds):
            deck = deck or self.random.sample(kinds, len(kinds))
            accident = deck.pop()
            self.now = accident.__name__
            say(self.now)
            accident(self)
            self.settle()
            done.append(accident)
        self.sleep(0)
        missed = ", ".join(a.__name__ for a in self.ACCIDENTS if a not in done)
        return f"{len(done)} accidents, {len(self.confirmed)} confirmed writes, none lost" + (
            missed and f"; not tried: {missed}"
        )


def environment(m):
    return {
        **{k: v for k, v in os.environ.items() if not k.startswith(("RAFTEXAMPLE_", "ETCD_"))},
        "RAFTEXAMPLE_NAME": m.name,
    }


def signal_group(process, number):
    try:
        os.killpg(process.pid, number)  # the group was created for this process
    except ProcessLookupError:
        pass


def claim_net():
    """Return a loopback network, and a socket that keeps other judges with the same ports out of it."""
    for _ in range(20):
        net = f"127.{random.randint(2, 250)}.{random.randint(0, 250)}"
        try:
            return net, socket.create_server((net + ".254", PEER))
        except OSError:
            pass
    raise OSError(f"port {PEER} is not free on any loopback address")


def run_seed(seed, kinds):
    """Run one seed in this process, and return the exit status."""
    root, judge, status = Path(tempfile.mkdtemp(prefix="judge-")), None, 2
    try:
        judge = Judge(os.path.abspath(ARGS.binary), seed, root)
        verdict, status = f"PASS (seed {seed}): {judge.run(kinds, ARGS.secs)}", 0
    except Fault as e:
        verdict, status = f"FAIL (seed {seed}, during '{judge.now}'): {e}", 1
    except (Exception, KeyboardInterrupt) as e:
        verdict = f"the judge could not run seed {seed}: {e!r}"
    if judge:
        judge.is_over = True
        judge.stop(*judge.all)
    if status == 1:
        for m in judge.all if os.environ.get("CI") else ():
            if m.log.exists():
                print(f"--- the end of {m.log}", *m.log.read_text(errors="replace").splitlines()[-40:], sep="\n")
        print(f"folders and logs are in {root}")
    else:
        shutil.rmtree(root, ignore_errors=True)
    print(verdict)
    return status


def run_seeds(seeds):
    """Run each seed in a process of its own. Print its verdict, or all its output if it fails."""
    waiting, running, statuses = list(seeds), {}, []
    try:
        while waiting or running:
            while waiting and len(running) < ARGS.jobs:
                output = tempfile.TemporaryFile("w+")
                command = [sys.executable, *sys.orig_argv[1:], "--seeds", "1", "--seed", str(waiting.pop(0))]
                running[subprocess.Popen(command, stdout=output, stderr=output, start_new_session=True)] = output
            time.sleep(0.2)
            for p in [p for p in running if p.poll() is not None]:
                with running.pop(p) as output:
                    output.seek(0)
                    print(*output.readlines()[-1 if p.returncode == 0 else 0 :], sep="", end="", flush=True)
                statuses.append(p.returncode)
    finally:
        for p in running:
            p.terminate()
        for p in running:
            p.wait()
    print(f"{statuses.count(0)} passed, {len(statuses) - statuses.count(0)} failed")
    return 1 if 1 in statuses else 2 if any(statuses) else 0


def main():
    known = {a.__name__: a for a in Judge.ACCIDENTS}
    chosen = ARGS.only.split(",") if ARGS.only else known
    if not os.access(ARGS.binary, os.X_OK):
        parser.error(f"{ARGS.binary} is not a program")
    if not set(chosen) <= set(known):
        parser.error("--only: the accidents are " + ", ".join(known))
    if ARGS.seeds > 1:
        return run_seeds(range(ARGS.seed, ARGS.seed + ARGS.seeds))
    return run_seed(ARGS.seed, [a for name, a in known.items() if name in chosen])


sys.exit(main())
