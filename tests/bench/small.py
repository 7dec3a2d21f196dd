"""Measure what a small cluster costs: bytes written per day, wake-ups, memory.

    python3 -m tests.bench.small [--binary build/raftexample] [--tools build/bench] [--secs 120]
                         [--dir DIRECTORY --disk loop0] [--peers]

Three nodes run on this machine, first idle, then with the load of a small Kubernetes
cluster, which renews leases and writes statuses: WRITES writes per second at regular
intervals, of BYTES bytes each, on KEYS keys. This program, this program with
--sync-delay 100ms, and etcd are measured, through etcd's JSON gateway. With --peers, other
replicated stores are measured instead, by their client libraries.

  written    bytes that all nodes write per day, from write_bytes in /proc/PID/io, which
             does not include the journal of the file system. With --disk, all bytes
             that reach this disk are counted. Nothing else may use the disk, and
             DIRECTORY must be on it
  wake-ups   voluntary context switches per second of all threads of an idle node
  memory     resident memory of the largest node after the load
"""

import argparse
import base64
import glob
import json
import os
import sys
import tempfile
import time

from tests.bench import peers
from tests.bench.clients import Clients, memory
from tests.bench.contenders import ROOT, Etcd3, Ours, golang
from tests.lib.python.raw_http import Conn, request_bytes

WRITES = 10
BYTES = 1000
KEYS = 300
DAY = 86400


class Delayed(Ours):
    title = "the same with --sync-delay 100ms"
    flags = ["--sync-delay", "100ms"]


def written(pid):
    with open("/proc/%d/io" % pid) as f:
        return int(dict(line.split(": ") for line in f)["write_bytes"])


def wake_ups(pid):
    """Return the number of voluntary context switches of all running threads."""
    total = 0
    for path in glob.glob("/proc/%d/task/*/status" % pid):
        with open(path) as f:
            total += sum(int(line.split()[1]) for line in f if line.startswith("voluntary_ctxt_switches"))
    return total


def put(key):
    value = base64.b64encode(os.urandom(BYTES)).decode()
    name = base64.b64encode(b"/registry/%d" % key).decode()
    return request_bytes("POST", "/v3/kv/put", json.dumps({"key": name, "value": value}).encode(), close=False)


def load(c, secs):
    """Send writes at regular intervals to each node in turn, with at most one in flight
    per node. Peers receive them at the leader."""
    if not c.protocol:
        c.clients.etcd(
            "put", c.port("put"), store=c.store, seconds=secs, rate=WRITES, bytes=BYTES, keys=KEYS, prefix="registry-"
        )
        return
    ports = c.ports
    conns = [Conn(port, timeout=30) for port in ports]
    begin = time.monotonic()
    for i in range(secs * WRITES):
        conn = conns[i % len(conns)]
        if i >= len(conns):
            assert conn.response().status == 200
        time.sleep(max(0, begin + i / WRITES - time.monotonic()))
        conn.send(put(i % KEYS))
    for conn in conns:
        assert conn.response().status == 200
        conn.close()


def on_disk(disk):
    """Return the bytes written to the disk since boot."""
    with open("/sys/block/%s/stat" % disk) as f:
        return int(f.read().split()[6]) * 512


def measure(contender, directory, o):
    secs = o.secs

    with contender(directory) as c:
        c.clients = Clients(o.tools, directory)
        c.leader()
        load(c, KEYS // WRITES)  # so that most keys exist
        time.sleep(5)
        pids = c.pids()
        before = sum(map(wake_ups, pids))
        time.sleep(secs / 4)
        idle = (sum(map(wake_ups, pids)) - before) / (secs / 4) / len(pids)
        os.sync()
        before = on_disk(o.disk) if o.disk else sum(map(written, pids))
        load(c, secs)
        os.sync()
        after = on_disk(o.disk) if o.disk else sum(map(written, pids))
        return [(after - before) / secs * DAY / 1e9, idle, max(memory(pid, "VmRSS") for pid in pids) / 1e6]


def main():
    p = argparse.ArgumentParser(description=__doc__.split("\n")[0])
    p.add_argument("--binary", default=os.path.join(ROOT, "build", "raftexample"))
    p.add_argument("--tools", default=os.path.join(ROOT, "build", "bench"))
    p.add_argument("--secs", type=int, default=120)
    p.add_argument("--dir", help="for the data")
    p.add_argument("--disk", help="a name in /sys/block")
    p.add_argument("--peers", action="store_true")
    o = p.parse_args()
    print("%d writes a second of %d bytes on %d keys, for %d s" % (WRITES, BYTES, KEYS, o.secs))
    print("%-34s %12s %12s %10s" % ("", "written/day", "wake-ups/s", "memory"))
    contenders = (Ours, Delayed, Etcd3)
    if o.peers:
        contenders = peers.PEERS
        why = golang.build(Clients(o.tools, "").go_client, "./load")
        if why:
            sys.exit(why)
    for contender in contenders:
        why = contender.missing(o)
        if why:
            print("%s is left out: %s" % (contender.name, why))
            continue
        with tempfile.TemporaryDirectory(prefix="small-", dir=o.dir) as directory:
            figures = measure(contender, directory, o)
        print("%-34s %9.1f GB %12.0f %7.0f MB" % (contender.title.partition(",")[0], *figures), flush=True)


main()
