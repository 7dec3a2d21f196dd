"""Run the load of the largest Kubernetes clusters on three members on loopback.

    python3 -m tests.bench.big PROGRAM [--objects 1000000] [--nodes 130000] [--secs 600] [--kill-at S]
        [--lean] [--dir DIR]

PROGRAM is the path of a server, or the word etcd. The client (tests/foreign/etcd/nodes)
creates OBJECTS keys of 3 KB. Then each of NODES nodes renews its lease every 10 s, while
three API servers watch. The defaults need 16 GB of memory, and 30 GB in DIR. etcd's
client needs a core of its own for this load. --lean sends the same requests with less.

After S seconds of renewals, the leader is killed, and started again 20 s later. The periods
from then on do not count for the ratio of the worst to the median p99.
"""

import argparse
import os
import re
import statistics
import subprocess
import tempfile
import threading
import time
import urllib.request

from tests.bench.network import lab
from tests.lib.python.ports import free_port

DOWN_SECS = 20
PERIOD = re.compile(r" *(\d+) s: (\d+)/s, p50 (-?\d+) ms, p99 (-?\d+) ms")


class Cluster:
    def __init__(self, program, directory):
        self.program, self.directory = program, directory
        self.urls = ["http://127.0.0.1:%d" % free_port() for _ in range(3)]
        self.peers = ["http://127.0.0.1:%d" % free_port() for _ in range(3)]
        self.procs = [self.start(i) for i in range(3)]

    def start(self, i):
        word = [] if os.path.basename(self.program) == "etcd" else ["etcd"]
        with open("%s/%d.log" % (self.directory, i), "a") as log:
            return subprocess.Popen(
                [
                    self.program,
                    *word,
                    "--name",
                    "n%d" % i,
                    "--data-dir",
                    "%s/%d" % (self.directory, i),
                    "--listen-client-urls",
                    self.urls[i],
                    "--advertise-client-urls",
                    self.urls[i],
                    "--listen-peer-urls",
                    self.peers[i],
                    "--initial-advertise-peer-urls",
                    self.peers[i],
                    "--initial-cluster",
                    ",".join("n%d=%s" % pair for pair in enumerate(self.peers)),
                    "--quota-backend-bytes",
                    str(8 << 30),
                ],
                stdout=log,
                stderr=log,
            )

    def page(self, i, path):
        try:
            with urllib.request.urlopen(self.urls[i] + path, timeout=2) as r:
                return r.read().decode()
        except OSError:
            return ""

    def wait_healthy(self, i, seconds):
        end = time.monotonic() + seconds
        while "true" not in self.page(i, "/health") and time.monotonic() < end:
            time.sleep(0.5)

    def restart_leader(self, seconds):
        i = next(i for i in range(3) if "\netcd_server_is_leader 1" in self.page(i, "/metrics"))
        self.procs[i].kill()
        self.procs[i].wait()
        time.sleep(DOWN_SECS)
        self.procs[i] = self.start(i)
        began = time.monotonic()
        self.wait_healthy(i, seconds)
        print("the killed leader is healthy %.0f s after its start" % (time.monotonic() - began))

    def peak_mb(self, i):
        with open("/proc/%d/status" % self.procs[i].pid) as f:
            return int(re.search(r"VmHWM:\s*(\d+)", f.read())[1]) // 1024

    def stop(self):
        for p in self.procs:
            p.kill()
            p.wait()


def run_load(c, a, client):
    """Return the end, the rate, the p50 and the p99 of each period of 10 s."""
    load = subprocess.Popen(
        [
            client,
            "-endpoints",
            ",".join(c.urls),
            "-objects",
            str(a.objects),
            "-nodes",
            str(a.nodes),
            "-seconds",
            str(a.secs),
            "-lean=%s" % a.lean,
        ],
        stdout=subprocess.PIPE,
        text=True,
    )
    killer = threading.Timer(a.kill_at, c.restart_leader, [a.secs - a.kill_at - DOWN_SECS])
    periods = []
    try:
        for line in load.stdout:
            print(line, end="", flush=True)
            if line.startswith("created") and a.kill_at:
                killer.start()
            if match := PERIOD.match(line):
                periods.append(tuple(map(int, match.groups())))
    finally:
        load.kill()
        killer.cancel()
        if killer.is_alive():
            killer.join()
    return periods


def summarise(periods, a):
    calm = [p99 for end, _, _, p99 in periods if not a.kill_at or end <= a.kill_at]
    median = max(statistics.median(calm), 1)
    print(
        "p99 of %d periods: median %d ms, worst %d ms, which is %.1f times the median"
        % (len(calm), median, max(calm), max(calm) / median)
    )
    if a.kill_at:
        late = [end for end, rate, _, p99 in periods if end > a.kill_at and (p99 > 1000 or rate < 0.95 * a.nodes / 10)]
        last = max(late, default=0) - a.kill_at - DOWN_SECS
        print(
            "the backlog stays until the end"
            if a.secs in late
            else "no backlog is left %d s after the start of the killed leader" % max(last, 0)
        )


def main():
    p = argparse.ArgumentParser(usage=__doc__)
    p.add_argument("program", type=lab.program)
    p.add_argument("--objects", type=int, default=1000000)
    p.add_argument("--nodes", type=int, default=130000)
    p.add_argument("--secs", type=int, default=600)
    p.add_argument("--kill-at", type=int, default=0)
    p.add_argument("--lean", action="store_true")
    p.add_argument("--dir", default=lab.TOOLS)
    a = p.parse_args()
    client = lab.built("nodes", "./nodes")
    with tempfile.TemporaryDirectory(prefix="big-", dir=a.dir) as directory:
        c = Cluster(a.program, directory)
        try:
            for i in range(3):
                c.wait_healthy(i, 30)
            summarise(run_load(c, a, client), a)
            print("peaks of memory:", ", ".join("%d MB" % c.peak_mb(i) for i in range(3)))
        finally:
            c.stop()
            for i in range(3):
                os.replace("%s/%d.log" % (directory, i), "%s/big-%d.log" % (a.dir, i + 1))


main()
