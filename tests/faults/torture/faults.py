"""Inject random faults, and end them: a thread with a list of faults.

Several faults can be active at the same time, but only one at a time controls a node's
process. If a node ends without a fault that explains it, this is a finding.
"""

import errno
import json
import random
import signal
import time

from tests.lib.python.raw_http import Closed, http
from tests.lib.python.waiting import wait_for

MEMBERS_MAX = 5
NODES_MAX = 200  # ids are not reused


class Fault:
    """A fault. begin() returns whether it could begin."""

    seconds = (0.2, 3)
    victim = None

    def __init__(self, nemesis):
        self.nemesis = nemesis
        self.cluster = nemesis.cluster
        self.rng = nemesis.rng

    def begin(self):
        raise NotImplementedError

    def end(self):
        pass

    def take_victim(self):
        """Choose a running member that no other fault controls, often the leader."""
        free = [n for n in self.cluster.members() if not n.busy and n.is_running()]
        leader = self.cluster.leader() if self.rng.randrange(2) else None
        if not free:
            return False
        self.victim = leader if leader in free else self.rng.choice(free)
        self.victim.busy = True
        return True

    def give_back(self):
        self.victim.busy = False


class Kill(Fault):
    def begin(self):
        if not self.take_victim():
            return False
        self.victim.kill()
        return True

    def end(self):
        self.nemesis.restart(self.victim)
        self.give_back()


class KillAll(Fault):
    seconds = (0, 1)

    def begin(self):
        self.victims = [n for n in self.cluster.members() if not n.busy]
        for node in self.victims:
            node.busy = True
        for node in self.victims:
            node.kill()
        return bool(self.victims)

    def end(self):
        self.rng.shuffle(self.victims)
        for node in self.victims:
            self.nemesis.restart(node)
            node.busy = False


class Pause(Fault):
    seconds = (0.01, 6)

    def begin(self):
        if not self.take_victim():
            return False
        self.victim.pause()
        return True

    def end(self):
        self.victim.resume()
        self.give_back()


class HandOver(Fault):
    """SIGTERM: a leader must transfer its leadership."""

    def begin(self):
        if not self.take_victim():
            return False
        if not self.victim.said("serves clients"):
            self.give_back()  # its signal handler may not be installed yet
            return False
        self.victim.signal(signal.SIGTERM)
        return True

    def end(self):
        self.nemesis.expect_exit(self.victim, 0)
        self.nemesis.restart(self.victim)
        self.give_back()


class Isolate(Fault):
    """Disconnect one node in both directions."""

    def begin(self):
        members = self.cluster.members()
        one = self.rng.choice(members)
        leader = self.cluster.leader()
        if leader in members and self.rng.randrange(2):
            one = leader
        for other in members:
            if other is not one:
                self.nemesis.net("block", one, other)
                self.nemesis.net("block", other, one)
        return True

    def end(self):
        self.nemesis.heal_net()


class OneWay(Isolate):
    """One node can only send, or only receive."""

    def begin(self):
        members = self.cluster.members()
        one = self.rng.choice(members)
        outward = self.rng.randrange(2)
        for other in members:
            if other is not one:
                self.nemesis.net("block", *((one, other) if outward else (other, one)))
        return True


class Split(Isolate):
    """Cut random links in random directions."""

    def begin(self):
        members = self.cluster.members()
        for a in members:
            for b in members:
                if a is not b and self.rng.randrange(3) == 0:
                    self.nemesis.net("block", a, b)
        return True


class BadNet(Isolate):
    """Delay data, split it into pieces, or refuse connections."""

    def begin(self):
        members = self.cluster.members()
        for a in members:
            for b in members:
                rule = self.rng.randrange(6)
                if a is b:
                    continue
                if rule < 3:
                    self.nemesis.net("delay", a, b, self.rng.choice((5, 50, 300)))
                elif rule == 3:
                    self.nemesis.net("split", a, b)
                elif rule == 4:
                    self.nemesis.net("refuse", a, b)
        return True


class Reset(Fault):
    seconds = (0, 0)

    def begin(self):
        members = self.cluster.members()
        for a in members:
            for b in members:
                if a.id < b.id and self.rng.randrange(2):
                    self.nemesis.net("reset", a, b)
        return True


class SlowDisk(Fault):
    def begin(self):
        if not self.take_victim():
            return False
        self.victim.control["sync_delay_us"] = self.rng.choice((5000, 50000, 500000))
        return True

    def end(self):
        self.victim.control["sync_delay_us"] = 0
        self.give_back()


class HungDisk(Fault):
    seconds = (0.5, 15)

    def begin(self):
        if not self.take_victim():
            return False
        self.victim.control["hangs"] = 1
        return True

    def end(self):
        self.victim.control["hangs"] = 0
        self.give_back()


class ShortWrites(Fault):
    """Writes to files end early and must be continued."""

    def begin(self):
        if not self.take_victim():
            return False
        self.victim.control["short_writes"] = 20
        return True

    def end(self):
        self.victim.control["short_writes"] = 0
        self.give_back()


class BadDisk(Fault):
    """A failing or full disk must stop the node, and a repaired one must let it
    start."""

    seconds = (0.5, 4)
    field = "sync_errno"
    numbers = (errno.EIO,)

    def begin(self):
        if not self.take_victim():
            return False
        self.victim.control[self.field] = self.rng.choice(self.numbers)
        return True

    def end(self):
        node = self.victim
        if node.control["n_failed"]:
            # A failed snapshot is harmless. Whether the log has failed, too, may become
            # visible later.
            node.failed_life = node.lives
            try:
                wait_for(
                    lambda: not node.is_running() or node.said("not saved"),
                    "the end of node %d, or a line of its log" % node.id,
                    20,
                )
            except AssertionError as e:
                self.nemesis.finding(node, str(e))
                node.kill()
        node.control[self.field] = 0
        node.control["n_failed"] = 0
        if not node.is_running():
            if node.proc.returncode != 1:
                self.nemesis.expect_exit(node, 1)
            self.nemesis.restart(node)
        self.give_back()


class FullDisk(BadDisk):
    field = "write_errno"
    numbers = (errno.ENOSPC, errno.EIO, errno.EFBIG)


class WallClock(Fault):
    """Move the wall clock by years. Only the times in the log may change."""

    def begin(self):
        for node in self.cluster.members():
            node.control["wall_offset_s"] = self.rng.choice((-1, 1)) * 94608000
        return True

    def end(self):
        for node in self.cluster.members():
            node.control["wall_offset_s"] = 0


class AddMember(Fault):
    seconds = (0, 0)

    def begin(self):
        members = self.cluster.members()
        if len(members) >= MEMBERS_MAX or len(self.cluster.nodes) >= NODES_MAX:
            return False
        # Hide the new node from clients until it has started.
        node = self.cluster.add_node(max(n.id for n in self.cluster.nodes) + 1)
        node.removed = True
        if not self.nemesis.change("POST", node, node.url.encode()):
            return False
        node.removed = False
        self.nemesis.restart(node)
        return True


class RemoveMember(Fault):
    seconds = (0, 0)

    def begin(self):
        members = self.cluster.members()
        running = [n for n in members if n.is_running() and not n.busy]
        if len(members) <= 3 or not running:
            return False
        node = self.rng.choice(running)
        node.busy = True
        if not self.nemesis.change("DELETE", node):
            node.busy = False
            return False
        node.removed = True
        # The node exits after it has learned of its removal. If it is disconnected,
        # this may never happen.
        deadline = time.monotonic() + 10
        while node.is_running() and time.monotonic() < deadline:
            time.sleep(0.05)
        if node.is_running():
            node.kill()
        elif node.proc.returncode != 0:
            self.nemesis.finding(node, "removed, ended with %d" % node.proc.returncode)
        return True


# The frequency of each fault.
ALL = {
    Kill: 4,
    KillAll: 1,
    Pause: 3,
    HandOver: 1,
    Isolate: 3,
    OneWay: 2,
    Split: 2,
    BadNet: 3,
    Reset: 2,
    SlowDisk: 2,
    HungDisk: 2,
    ShortWrites: 1,
    BadDisk: 1,
    FullDisk: 1,
    WallClock: 1,
    AddMember: 2,
    RemoveMember: 2,
}


class Nemesis:
    def __init__(self, cluster, seed, kinds=None):
        self.cluster = cluster
        self.rng = random.Random(seed)
        self.kinds = kinds or ALL
        self.active = []  # (end time, fault)
        self.counts = {}
        self.findings = []
        self.n_dropped = 0

    # --- functions for faults ---

    def net(self, rule, a, b, *more):
        self.cluster.relay.tell(rule, a.id, b.id, *more)

    def heal_net(self):
        """Remove all rules of the network, including those of other faults."""
        self.cluster.relay.tell("heal")

    def finding(self, node, text):
        self.findings.append("node %d: %s\n%s" % (node.id, text, node.log()[-1500:]))

    def expect_exit(self, node, status, end=20):
        try:
            got = node.wait_exit(end)
        except AssertionError:
            self.finding(node, "did not end in time")
            node.kill()
            return
        if got != status:
            self.finding(node, "ended with %d, not %d" % (got, status))

    def restart(self, node):
        """Start a node with a random speed of its clock."""
        node.control["clock_percent"] = self.rng.choice((100, 100, 100, 50, 80, 150, 200))
        node.start()

    def can_spare(self, node):
        """Return whether the leader has a majority without this node."""
        self.step()
        leader = self.cluster.leader() or node  # leader() skips a node that is busy
        try:
            r = http(leader.peer_port, "GET", "/status", timeout=1)
        except OSError, Closed:
            return False
        return r.status == 200 and json.loads(r.body)["restart"].get(str(node.id), {}).get("safe")

    def change(self, method, node, body=None):
        """Request a membership change until its outcome is known. Returns whether it
        succeeded."""
        # Active faults may have cut off the voters that would remain. The removal must
        # then succeed after these faults have ended.
        may_be_unsafe = method == "DELETE" and bool(self.active)

        def settled():
            for asked in self.cluster.running():
                if asked is node or asked.busy:
                    continue
                try:
                    r = asked.http(method, "/%d" % node.id, body, timeout=10)
                except OSError, Closed:
                    continue
                if r.status == 204 or (method == "DELETE" and r.status == 404):
                    return True
                is_unsafe = may_be_unsafe and r.status == 409 and r.body.startswith(b"writes would stop")
                if r.status not in (503, 504) and not is_unsafe:
                    self.finding(asked, "%s /%d: %r" % (method, node.id, r))
            self.step()  # end other faults, because the change may need this
            return False

        try:
            if method == "DELETE" and not may_be_unsafe:  # a fault may just have ended
                wait_for(lambda: self.can_spare(node), "the other members to return", 60)
            return wait_for(settled, "%s /%d" % (method, node.id), 60)
        except AssertionError as e:
            self.finding(node, str(e))
            return False

    # --- the work of the thread ---

    def step(self):
        """End faults whose time is over, and look for nodes that have ended without a
        reason."""
        now = time.monotonic()
        for item in [i for i in self.active if i[0] <= now]:
            self.active.remove(item)
            item[1].end()
        self.check()

    def check(self):
        for node in self.cluster.members():
            if not node.busy and not node.is_running() and node.proc is not None:
                status = node.proc.returncode
                if status != 1 or node.failed_life != node.lives:
                    self.finding(node, "ended with %d for no reason" % status)
                self.restart(node)

    def draw(self):
        kinds = list(self.kinds)
        kind = self.rng.choices(kinds, [self.kinds[k] for k in kinds])[0]
        fault = kind(self)
        if not fault.begin():
            return
        self.counts[kind.__name__] = self.counts.get(kind.__name__, 0) + 1
        lo, hi = kind.seconds
        self.active.append((time.monotonic() + self.rng.uniform(lo, hi), fault))

    def run(self, seconds):
        deadline = time.monotonic() + seconds
        following = time.monotonic()
        while time.monotonic() < deadline:
            self.step()
            if time.monotonic() >= following and len(self.active) < 3:
                self.draw()
                following = time.monotonic() + self.rng.uniform(0.1, 1.5)
            time.sleep(0.02)
        self.heal()

    def heal(self):
        while self.active:
            self.active.pop()[1].end()
        self.heal_net()
        for node in self.cluster.members():
            node.control.heal()
        self.check()
