"""fill [--secs N] [--mb N,N,...]: fill nodes that have little memory up to their limit.

Four writers fill a cluster until writes are refused, and continue for some seconds. --mb
limits the address space of each node (ulimit -v). Then three quarters of the keys are
deleted, and the next round begins with another size of values. In a cluster of three or
more, a follower is paused or killed in each round, so that it needs a snapshot. At the end
all nodes are killed and restarted.

No node may exit. Each must refuse writes when it is full, and accept them again after
the deletions. All nodes must have the same data.
"""

import argparse
import base64
import json
import random
import sys
import threading
import time
from collections import Counter

from tests.lib.python.cluster import Cluster, Node
from tests.lib.python.raw_http import Closed, Conn, request_bytes
from tests.lib.python.waiting import wait_for

SIZES = [100, 1400000, 900, 5000, 30, 300000, 20000, 2500, 400, 70000]
WRITERS = 4
FULL_SECS = 8  # from the first refused write to the deletions
AWAY_SECS = 2
BATCH_BYTES = 1000000
BATCH_MAX = 200


class Writer(threading.Thread):
    def __init__(self, run, number):
        super().__init__(daemon=True)
        self.run_of = run
        self.number = number
        self.rnd = random.Random(number)
        self.answers = Counter()
        self.n_keys = 0
        self.sent = []  # numbers of the keys of the last batch
        self.stored = []  # numbers of the keys that exist

    def batch(self):
        run = self.run_of
        size = SIZES[run.round % len(SIZES)]
        self.sent = []
        for _ in range(max(1, min(BATCH_MAX, BATCH_BYTES // (size + 100)))):
            self.n_keys += 1
            key = self.n_keys
            if run.is_full and self.rnd.random() < 0.5:
                key = self.rnd.choice(self.stored or [key])
            self.sent.append(key)
            yield request_bytes(
                "PUT", "/%d/%d/%d" % (run.round, self.number, key), self.rnd.randbytes(1) * size, close=False
            )

    def run(self):
        node = self.run_of.nodes[self.number % len(self.run_of.nodes)]
        conn = None
        while not self.run_of.halt.is_set():
            if self.run_of.pause.is_set():
                self.stored = []
                time.sleep(0.05)
                continue
            try:
                conn = conn or Conn(node.port, timeout=60)
                requests = list(self.batch())
                conn.send(b"".join(requests))
                for key in self.sent:
                    status = conn.response().status
                    self.answers[status] += 1
                    if status == 204 and not self.run_of.is_full:
                        self.stored.append(key)
            except OSError, Closed:
                self.answers["lost"] += 1
                conn = None
                time.sleep(0.2)


class Fill:
    def __init__(self, cluster):
        self.nodes = [cluster[i + 1] for i in range(len(cluster.nodes))]
        self.cluster = cluster
        self.round = 0
        self.is_full = False
        self.halt = threading.Event()
        self.pause = threading.Event()
        self.writers = [Writer(self, i) for i in range(WRITERS)]

    def answers(self):
        return sum((w.answers for w in self.writers), Counter())

    def delete(self, prefix):
        def text(b):
            return base64.b64encode(b).decode()

        end = prefix[:-1] + bytes([prefix[-1] + 1])
        r = self.cluster.wait_leader().http(
            "POST", "/v3/kv/deleterange", json.dumps({"key": text(prefix), "range_end": text(end)})
        )
        assert r.status == 200, r

    def delete_most(self):
        for i in range(WRITERS):
            if i != self.round % WRITERS:
                self.delete(b"/%d/%d/" % (self.round, i))
        for old in range(self.round):
            self.delete(b"/%d/" % old)

    def fall_behind(self):
        """Let a follower miss the writes of some seconds."""
        node = self.cluster.followers()[0]
        if self.round % 3 == 1:
            node.pause()
            time.sleep(AWAY_SECS)
            node.resume()
        else:
            node.kill()
            time.sleep(AWAY_SECS)
            node.start()
            node.wait(node.status, "a status")

    def are_well(self):
        pages = [n.page("/health") for n in self.nodes if n.is_running()]
        return len(pages) == len(self.nodes) and all(p and p.status == 200 for p in pages)

    def data(self):
        return [(s["data_bytes"], s["data_limit"], s["keys"]) for s in (n.status() for n in self.nodes)]

    def agree(self):
        wait_for(lambda: len(set(self.data())) == 1, "nodes with the same data")

    def rounds(self, secs):
        """Fill and delete for `secs` seconds. Returns the number of rounds in which the
        nodes were full and accepted writes again."""
        end = time.monotonic() + secs
        refused = 0
        full_at = None
        while time.monotonic() < end:
            time.sleep(0.3)
            for n in self.nodes:
                assert n.is_running(), "node %d has ended:\n%s" % (n.id, n.log()[-2000:])
            now = self.answers()
            if full_at is None and now[507] > refused:
                full_at = time.monotonic()
                self.is_full = True
                if len(self.nodes) > 2:
                    self.fall_behind()
            if full_at is not None and time.monotonic() - full_at > FULL_SECS:
                self.pause.set()
                print(
                    "values of %d bytes: %s; data %s, resident MB %s"
                    % (SIZES[self.round % len(SIZES)], dict(now), self.data()[0], [n.rss() >> 20 for n in self.nodes]),
                    flush=True,
                )
                self.delete_most()
                refused, full_at, self.is_full = self.answers()[507], None, False
                self.round += 1
                self.pause.clear()
        return self.round


def limited(node, mb):
    def command(**flags):
        return ["prlimit", "--as=%d" % (mb << 20)] + Node.command(node, **flags)

    node.command = command


def main():
    p = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    p.add_argument("--secs", type=int, default=60)
    p.add_argument("--mb", default="256,256,256", help="of each node")
    o = p.parse_args()
    limits = [int(mb) for mb in o.mb.split(",")]
    with Cluster(len(limits), {"tick_ms": 100, "election_ticks": 10}, start=False) as c:
        for node, mb in zip(c.nodes, limits):
            limited(node, mb)
        c.start()
        fill = Fill(c)
        wait_for(fill.are_well, "a cluster")
        for w in fill.writers:
            w.start()
        n = fill.rounds(o.secs)
        fill.halt.set()
        for w in fill.writers:
            w.join(120)
        fill.agree()
        for node in fill.nodes:
            node.kill()
        for node in fill.nodes:
            node.start(wait=False)
        wait_for(fill.are_well, "a restart")
        fill.agree()
        print("%d times full, and accepted writes again; responses: %s" % (n, dict(fill.answers())))
        return 0 if n > 0 else 1


if __name__ == "__main__":
    sys.exit(main())
