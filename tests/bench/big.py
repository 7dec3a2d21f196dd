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
import shutil
import statistics
import subprocess
import tempfile
import threading
import time

from tests.bench.clients import memory
from tests.bench.etcd_cluster import EtcdCluster
from tests.bench.network import lab

DOWN_SECS = 20
PERIOD = re.compile(r" *(\d+) s: (\d+)/s, p50 (-?\d+) ms, p99 (-?\d+) ms")


def restart_leader(c, seconds):
    leader = c.wait_leader()
    leader.kill()
    time.sleep(DOWN_SECS)
    began = time.monotonic()
    leader.start(wait=False)
    leader.wait(leader.is_ready, "the killed leader to be healthy", seconds)
    print("the killed leader is healthy %.0f s after its start" % (time.monotonic() - began))


def run_load(c, a, client):
    """Return the end, the rate, the p50 and the p99 of each period of 10 s."""
    endpoints = ",".join(node.client_url for node in c.nodes)
    options = {"endpoints": endpoints, "objects": a.objects, "nodes": a.nodes, "seconds": a.secs, "lean": a.lean}
    load = subprocess.Popen([client, *("-%s=%s" % pair for pair in options.items())], stdout=subprocess.PIPE, text=True)
    killer = threading.Timer(a.kill_at, restart_leader, [c, a.secs - a.kill_at - DOWN_SECS])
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
    os.makedirs(a.dir, exist_ok=True)
    tempfile.tempdir = os.path.abspath(a.dir)
    with EtcdCluster(a.program, ["--quota-backend-bytes", str(8 << 30)]) as c:
        c.start()
        summarise(run_load(c, a, client), a)
        print("peaks of memory:", ", ".join("%d MB" % (memory(node.proc.pid, "VmHWM") >> 20) for node in c.nodes))
        for node in c.nodes:
            shutil.copy(node.log_path, "%s/big-%d.log" % (a.dir, node.id))


main()
