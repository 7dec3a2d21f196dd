"""Measure how long a member of a large cluster is away after a restart, and after a wipe.

    python3 -m tests.bench.comeback PROGRAM... [--keys 500000] [--bytes 3000] [--rounds 3] [--idle 60]
        [--down 5] [--dir DIR]

A PROGRAM is the path of a server, or the word etcd. The programs take turns. In each round, three
members on loopback get KEYS random values of BYTES bytes, and then stay idle for IDLE seconds.

  restart   A follower is killed, and its files leave the page cache. The time runs from its start
            until it has answered a linearizable read.
  wipe      The other follower is killed, and loses its directory. It stays down for DOWN seconds,
            because a leader replaces no member that has just responded. The time runs from its
            start until it votes. Meanwhile a client writes 200 times per second, and its p99 is
            reported.
  copy      For comparison, a file with as many bytes as the values is copied and synced.
"""

import argparse
import base64
import json
import os
import pathlib
import shutil
import statistics
import struct
import subprocess
import tempfile
import time

from tests.bench.contenders import Etcd, Ours, ask, http_request
from tests.bench.network import lab

WRITES_PER_S = 200
LIMIT_S = 600


def wait_closely(condition, what):
    end = time.monotonic() + LIMIT_S
    while not (result := condition()):
        assert time.monotonic() < end, "waited %d s for %s" % (LIMIT_S, what)
        time.sleep(0.05)
    return result


def call(c, leader, verb, **fields):
    """Call a method of etcd's API for members, until it succeeds."""

    def accepted():
        r = ask(c.ports[leader], "POST", "/v3/cluster/member/" + verb, json.dumps(fields).encode())
        return r is not None and r.status == 200 and json.loads(r.body)

    return wait_closely(accepted, "member " + verb)


class Seated(Ours):
    """This program with --members, with which a wiped member returns by itself."""

    batch = 100  # keys that are sent together
    depth = batch  # requests for them

    def start_node(self, i):
        members = ",".join("n%d=%s" % (k, self.peer_url(k)) for k in range(self.n_nodes))
        return self.spawn(
            [
                self.binary,
                "--members",
                members,
                "--name",
                "n%d" % i,
                "--port",
                str(self.ports[i]),
                "--data-dir",
                "n%d" % i,
            ],
            "node%d.log" % i,
        )

    def try_status(self, i):
        status = super().try_status(i)
        return status if status and "role" in status else None

    def put(self, pairs):
        return b"".join(http_request("PUT", "/" + key, value) for key, value in pairs)

    def member(self, leader, i):
        return next(m for m in self.try_status(leader)["members"] if m["url"] == self.peer_url(i))

    def replace(self, leader, i):
        """A new member is ready once it votes. Polling /status would slow the leader down."""
        old = self.member(leader, i)["id"]
        self.start_again(i)
        wait_closely(lambda: getattr(ask(self.peer_ports[i], "GET", "/readyz"), "status", 0) == 200, "the vote")
        new = self.member(leader, i)
        assert new["role"] == "voter" and new["id"] != old, new


class Replaced(Etcd):
    """etcd, whose wiped member is removed, added as a learner, and promoted."""

    name = "etcd"
    batch = 25  # for more, the response would be chunked, which the load generator cannot read
    depth = 1

    def put(self, pairs):
        puts = [{"requestPut": {"key": encode(b"/" + key.encode()), "value": encode(value)}} for key, value in pairs]
        return http_request("POST", "/v3/kv/txn", json.dumps({"success": puts}).encode())

    def replace(self, leader, i):
        old = next(m for m in call(self, leader, "list")["members"] if m["name"] == "n%d" % i)
        call(self, leader, "remove", ID=old["ID"])
        new = call(self, leader, "add", peerURLs=[self.peer_url(i)], isLearner=True)["member"]
        self.flags = ["--initial-cluster-state", "existing"]
        self.start_again(i)
        call(self, leader, "promote", ID=new["ID"])


def encode(data):
    return base64.b64encode(data).decode()


def begin_load(c, leader, batches, *options):
    """Write the batches to a file, and start to send them."""
    path = os.path.join(c.directory, "batches")
    with open(path, "wb") as f:
        for batch in batches:
            f.write(struct.pack("<I", len(batch)) + batch)
        os.fsync(f.fileno())
    return subprocess.Popen(
        [os.path.join(lab.TOOLS, "load"), "--http", "--port", str(c.ports[leader]), *map(str, options), path],
        stdout=subprocess.PIPE,
    )


def end_load(load):
    result = json.loads(load.communicate()[0])
    assert result["errors"] == 0, result
    return result


def fill(c, a):
    """The keys arrive in no particular order, as they do from applications."""

    def batch(first):
        return c.put(("k/%08x" % (i * 2654435761 % 2**32), os.urandom(a.bytes)) for i in range(first, first + c.batch))

    end_load(
        begin_load(
            c,
            c.leader(),
            map(batch, range(0, a.keys, c.batch)),
            "--conns",
            8,
            "--depth",
            c.depth,
            "--count",
            a.keys // c.batch * c.depth,
        )
    )
    os.remove(os.path.join(c.directory, "batches"))


def uncache(path):
    with open(path, "rb") as f:
        os.fsync(f.fileno())
        os.posix_fadvise(f.fileno(), 0, 0, os.POSIX_FADV_DONTNEED)


def wait_read(c, i):
    request = json.dumps({"key": encode(b"/k/00000000")}).encode()
    wait_closely(lambda: b'"kvs"' in getattr(ask(c.ports[i], "POST", "/v3/kv/range", request), "body", b""), "a read")


def restart(c, i):
    c.processes[i].kill()
    for path in pathlib.Path(c.directory, "n%d" % i).rglob("*"):
        if path.is_file():
            uncache(path)
    began = time.monotonic()
    c.start_again(i)
    wait_read(c, i)
    return time.monotonic() - began


def wipe(c, leader, i, down_s):
    """Return the seconds until the member votes, and the p99 of writes in ms."""
    c.processes[i].kill()
    shutil.rmtree(os.path.join(c.directory, "n%d" % i))
    time.sleep(down_s)
    writer = begin_load(
        c,
        leader,
        [c.put([("steady", b"x" * 100)])],
        "--conns",
        32,
        "--depth",
        1,
        "--rate",
        WRITES_PER_S,
        "--secs",
        LIMIT_S,
    )
    began = time.monotonic()
    try:
        c.replace(leader, i)
        took = time.monotonic() - began
    finally:
        writer.terminate()
    p99 = end_load(writer)["p99"] / 1000
    wait_read(c, i)
    return took, p99


def copy(directory, size):
    source, target = os.path.join(directory, "source"), os.path.join(directory, "target")
    with open(source, "wb") as f:
        for _ in range(size // 2**20):
            f.write(os.urandom(2**20))
    uncache(source)
    began = time.monotonic()
    with open(source, "rb") as old, open(target, "wb") as new:
        shutil.copyfileobj(old, new, 2**20)
        new.flush()
        os.fsync(new.fileno())
    took = time.monotonic() - began
    os.remove(source)
    os.remove(target)
    return took


def measure(program, directory, a):
    c = (Replaced if os.path.basename(program) == "etcd" else Seated)(directory)
    c.binary = program
    with c:
        fill(c, a)
        time.sleep(a.idle)
        leader = c.leader()
        restarted = restart(c, (leader + 1) % 3)
        return (restarted, *wipe(c, leader, (leader + 2) % 3, a.down))


def main():
    p = argparse.ArgumentParser(usage=__doc__)
    p.add_argument("programs", nargs="+", type=lab.program)
    p.add_argument("--keys", type=int, default=500000)
    p.add_argument("--bytes", type=int, default=3000)
    p.add_argument("--rounds", type=int, default=3)
    p.add_argument("--idle", type=int, default=60)
    p.add_argument("--down", type=int, default=5)
    p.add_argument("--dir", default=lab.TOOLS)
    a = p.parse_args()
    line = "restart %5.1f s, wipe %5.1f s, p99 meanwhile %6.1f ms: %s"
    results, copies = {program: [] for program in a.programs}, []
    with tempfile.TemporaryDirectory(prefix="comeback-", dir=os.path.abspath(a.dir)) as directory:
        for _ in range(a.rounds):
            for program, runs in results.items():
                runs.append(measure(program, directory, a))
                print(line % (*runs[-1], program), flush=True)
            copies.append(copy(directory, a.keys * a.bytes))
    print("\nmedians; a copy takes %.1f s" % statistics.median(copies))
    for program, runs in results.items():
        print(line % (*map(statistics.median, zip(*runs)), program))


main()
