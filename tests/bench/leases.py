"""Measure how punctually a million leases end, through changes of the leader.

    python3 -m tests.bench.leases [--binary build/raftexample] [--leases 1000000] [--ttl 120]

First a single node grants the leases, to show the memory for each. Then three nodes with the
default timeouts get as many keys with a TTL. When the leader has logged their remaining times,
it hands over, the next one is killed, and all nodes restart from snapshots. The keys then expire
almost at once.

We follow a sample of the keys. Meanwhile we take locks of 2 s, and measure how long they live.
The exit status is 1 if a key ends early or later than docs/guarantees.md allows, if a lock lives
for more than 3 s, or if the load causes an election.
"""

import argparse
import os
import re
import selectors
import socket
import sys
import time

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.raw_http import KeepAlive, request_bytes
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for

FLAGS = {"tick_ms": 100, "election_ticks": 10}
CONNECTIONS = 200
DEPTH = 50  # requests that a connection sends together
SAMPLES = 100
LOCK_S, LOCK_LIMIT_S = 2, 3
CROWD_LIMIT_S = 30  # for the revocation of all keys
problems: list[str] = []


def send_all(node, n, request_of, status):
    """Send n requests, and expect the status for each. Returns the times at which they were sent,
    one for every DEPTH requests."""
    answer = b"HTTP/1.1 %d" % status
    sent_at = []
    selector = selectors.DefaultSelector()

    def send_more(sock):
        first = len(sent_at) * DEPTH
        if first >= n:
            sock.close()
            return
        numbers = range(first, min(first + DEPTH, n))
        sent_at.append(time.monotonic())
        sock.sendall(b"".join(map(request_of, numbers)))
        selector.register(sock, selectors.EVENT_READ, (len(numbers), bytearray()))

    for _ in range(CONNECTIONS):
        send_more(socket.create_connection(("127.0.0.1", node.port)))
    while selector.get_map():
        for key, _ in selector.select():
            sock, (count, received) = key.fileobj, key.data
            assert isinstance(sock, socket.socket)
            data = sock.recv(65536)
            assert data, "the node has closed a connection"
            received += data
            if len(re.findall(rb"HTTP/1\.1 \d{3}", received)) == count:
                assert received.count(answer) == count, bytes(received[-300:])
                selector.unregister(sock)
                send_more(sock)
    return sent_at


def new_cluster(n_nodes, args):
    c = Cluster(n_nodes, FLAGS, start=False)
    for node in c.nodes:
        node.binary = os.path.abspath(args.binary)
    return c


def report_memory(args):
    grant = request_bytes("POST", "/v3/lease/grant", b'{"TTL":3600}', close=False)
    with new_cluster(1, args) as c:
        c.start()
        c.wait_level(3)
        before = c[1].rss()
        send_all(c[1], args.leases, lambda _: grant, 200)
        time.sleep(3)  # for a snapshot that is being saved
        print("memory for each lease: %d bytes" % ((c[1].rss() - before) / args.leases), flush=True)


def longest_turn_s(c):
    """Return the limit of the highest bucket with turns, on any node since its start."""
    longest = 0.0
    for node in c.running():
        buckets = re.findall(
            r'raftexample_turn_duration_seconds_bucket\{le="(.*)"\} (\d+)', node.page("/metrics").body.decode()
        )
        longest = max(longest, next(float(le) for le, n in buckets if n == buckets[-1][1]))
    return longest


class Run:
    """A cluster with the keys, and what we know about the sample."""

    def __init__(self, c, args):
        self.c, self.args = c, args
        put = request_bytes("PUT", "/session/%08d", b"x", {"X-TTL": "%ds" % args.ttl}, close=False)
        leader = c.wait_leader()
        self.term = leader.status()["term"]
        sent_at = send_all(leader, args.leases, lambda i: put % i, 204)
        self.earliest = {
            "/session/%08d" % i: sent_at[i // DEPTH] + args.ttl
            for i in range(0, args.leases, max(1, args.leases // SAMPLES))
        }
        self.lease_ids = {key: leader.call("kv/range", key=key.encode())["kvs"][0]["lease"] for key in self.earliest}
        self.ends = self.ask_ends()

    def ask_ends(self):
        """Return when each key of the sample will end. The leader rounds down to seconds."""
        leader = self.c.wait_leader()
        return {
            key: int(leader.call("lease/timetolive", ID=lease)["TTL"]) + time.monotonic()
            for key, lease in self.lease_ids.items()
        }

    def life_of_lock(self):
        with KeepAlive(self.c.wait_leader()) as k:
            begin = time.monotonic()
            assert k.request("PUT", "/lock", b"x", {"X-TTL": "%ds" % LOCK_S}).status == 204
            while k.get("/lock").status != 404:
                time.sleep(0.02)
        life = time.monotonic() - begin
        if not LOCK_S <= life <= LOCK_LIMIT_S:
            problems.append("a lock of %d s lived for %.2f s" % (LOCK_S, life))
        return life

    def expect_same_term(self, when):
        if self.c.wait_leader().status()["term"] != self.term:
            problems.append("there was an election " + when)

    def change_leader(self, name, change):
        self.expect_same_term("before " + name)
        self.ends, begin = self.ask_ends(), time.monotonic()
        change()
        self.term = self.c.wait_leader().status()["term"]
        pause = time.monotonic() - begin
        life = self.life_of_lock()
        before, self.ends = self.ends, self.ask_ends()
        added = max(self.ends[key] - before[key] for key in before)
        if added > min(self.args.ttl / 2, 300) + pause + 1:
            problems.append("%s has extended a lease by %.0f s" % (name, added))
        print(
            "%s: no leader for %.1f s, then a lock lived %.2f s; leases extended by up to %.0f s; "
            "turns up to %g s" % (name, pause, life, added, longest_turn_s(self.c)),
            flush=True,
        )

    def hand_over(self):
        old = self.c.wait_leader()
        new = self.c.others(old)[0]
        old.call("maintenance/transfer-leadership", targetID=new.id)
        wait_for(lambda: self.c.leader() is new, "the new leader")

    def take_snapshots(self):
        """A backup makes the node take a snapshot, so that its log has no remaining times."""
        for node in self.c.running():
            path = os.path.join(self.c.dir, "backup-%d" % node.id)
            command("backup", client_url(node), path, program=node.binary, end=600)

    def restart_all(self):
        for node in self.c.running():
            node.kill()
        self.c.start()

    def watch_expiry(self):
        """Poll the sample until it is gone. A new lock begins whenever the last one has ended."""
        leader, gone_at, lives = self.c.wait_leader(), {}, []
        lock_began = None
        with KeepAlive(leader) as k:
            while len(gone_at) < len(self.ends) or lock_began is not None:
                if lock_began is None:
                    lock_began = time.monotonic()
                    assert k.request("PUT", "/lock", b"x", {"X-TTL": "%ds" % LOCK_S}).status == 204
                elif k.get("/lock").status == 404:
                    lives.append(time.monotonic() - lock_began)
                    lock_began = None
                for key in self.ends.keys() - gone_at.keys():
                    if k.request("GET", key, None, {"X-Consistency": "local"}).status == 404:
                        gone_at[key] = time.monotonic()
                time.sleep(0.05)
        wait_for(lambda: leader.status()["leases"] == 0, "the end of all leases")
        self.expect_same_term("while the keys expired")
        late = max(gone_at[key] - self.ends[key] for key in gone_at)
        if any(gone_at[key] < self.earliest[key] for key in gone_at):
            problems.append("a key has expired early")
        if late > CROWD_LIMIT_S or max(lives) > LOCK_LIMIT_S:
            problems.append("keys or locks have expired late")
        print(
            "expiry: all keys ended within %.1f s, each at most %.1f s late; locks lived up to "
            "%.2f s; turns up to %g s"
            % (max(gone_at.values()) - min(gone_at.values()), late, max(lives), longest_turn_s(self.c)),
            flush=True,
        )


def main():
    parser = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    parser.add_argument("--binary", default=BINARY)
    parser.add_argument("--leases", type=int, default=1000000)
    parser.add_argument("--ttl", type=int, default=120)
    args = parser.parse_args()
    report_memory(args)
    with new_cluster(3, args) as c:
        c.start()
        c.wait_level(3)
        before = c.wait_leader().rss()
        run = Run(c, args)
        print("memory for each key with a TTL: %d bytes" % ((c.wait_leader().rss() - before) / args.leases), flush=True)
        time.sleep(min(args.ttl / 2, 300) + 1)
        run.change_leader("a handover", run.hand_over)
        killed = c.wait_leader()
        run.change_leader("a killed leader", killed.kill)
        killed.start()
        c.wait_caught_up()
        run.take_snapshots()
        run.change_leader("a restart of all nodes", run.restart_all)
        run.watch_expiry()
    for problem in problems:
        print("FAILED:", problem)
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
