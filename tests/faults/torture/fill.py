"""Fill nodes that have little memory up to their limit.

    python3 -m tests.faults.torture.fill [--secs N] [--seed N] [--mb N,N,...]

Four writers fill a cluster until writes are refused, and continue for some seconds. --mb
limits the address space of each node (ulimit -v). Then three quarters of the keys are
deleted, and the next round begins with another size of values. The seed chooses the first
size. In a cluster of three or more, a follower is paused or killed in each round, so that it
needs a snapshot. At the end all nodes are killed and restarted.

No node may exit. Each must refuse writes when it is full, and accept them again after
the deletions. All nodes must have the same data.
"""

import argparse
import base64
import json
import random
import threading
import time
from collections import Counter

from tests.lib.python.cluster import Cluster, Node
from tests.lib.python.raw_http import Closed, Conn, request_bytes
from tests.lib.python.settings import SEED
from tests.lib.python.waiting import rounds, wait_for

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
        size = run.size()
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
    def __init__(self, cluster, seed):
        self.nodes = [cluster[i + 1] for i in range(len(cluster.nodes))]
        self.cluster = cluster
        self.seed = seed
        self.round = 0
        self.is_full = False
        self.halt = threading.Event()
        self.pause = threading.Event()
        self.writers = [Writer(self, i) for i in range(WRITERS)]

    def size(self):
        return SIZES[(self.seed + self.round) % len(SIZES)]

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
        if (self.seed + self.round) % 3 == 1:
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

    def wait(self, condition, what):
        """Call wait_for, and fail at once if a node ends."""
        wait_for(lambda: any(node.check() for node in self.nodes) or condition(), what, 180)

    def fill_and_delete(self):
        refused = self.answers()[507]
        self.pause.clear()
        self.wait(lambda: self.answers()[507] > refused, "a refused write")
        self.is_full = True
        end = time.monotonic() + FULL_SECS
        if len(self.nodes) > 2:
            self.fall_behind()
        self.wait(lambda: time.monotonic() > end, "some seconds with a full store")
        self.pause.set()
        print(
            "values of %d bytes: %s; data %s, resident MB %s"
            % (self.size(), dict(self.answers()), self.data()[0], [n.rss() >> 20 for n in self.nodes]),
            flush=True,
        )
        self.delete_most()
        key, value = "/%d/new" % self.round, bytes(self.size())
        for node in self.nodes:
            self.wait(lambda node=node: node.put(key + str(node.id), value).status == 204, "a new key")
        self.is_full = False
        self.round += 1


def limited(node, mb):
    def command(**flags):
        return ["prlimit", "--as=%d" % (mb << 20)] + Node.command(node, **flags)

    node.command = command


def main():
    p = argparse.ArgumentParser(description=__doc__.splitlines()[0])
    p.add_argument("--secs", type=int, default=60)
    p.add_argument("--seed", type=int, default=SEED)
    p.add_argument("--mb", default="256,256,256", help="of each node")
    o = p.parse_args()
    limits = [int(mb) for mb in o.mb.split(",")]
    with Cluster(len(limits), {"tick_ms": 100, "election_ticks": 10}, start=False) as c:
        for node, mb in zip(c.nodes, limits, strict=True):
            limited(node, mb)
        c.start()
        fill = Fill(c, o.seed)
        wait_for(fill.are_well, "a cluster")
        for w in fill.writers:
            w.start()
        for _ in rounds(o.secs):
            fill.fill_and_delete()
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
        print("%d times full, and accepted writes again; responses: %s" % (fill.round, dict(fill.answers())))


if __name__ == "__main__":
    main()
