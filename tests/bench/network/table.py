"""Print the median latencies, in ms, for round trips and syncs of several durations.

    python3 -m tests.bench.network.table PROGRAM... [--rtt 1,10,80] [--sync 1,5,30] [--secs 1.5]

PROGRAM is the path of a server, or the word etcd. A row takes 25 s. The client is on the
machine of the member that it asks: L is the leader, F a follower. "limit" is one round trip
and one sync. "busy" requests are sent while 100 writes per second go to the leader. The
rates are those of 32 clients.
"""

import argparse
import os
import time

from tests.bench.network import lab

COLUMNS = (
    "put L",
    "put F",
    "busy put L",
    "get L",
    "get F",
    "busy get L",
    "busy get F",
    "watch L",
    "watch F",
    "lock L",
    "lock F",
    "puts/s L",
    "puts/s F",
)


def measure(c, secs):
    """Return the cells of a row, and a note if they cannot be trusted."""
    leader, follower, _ = c.roles()
    row = {}
    c.load("put", [leader], secs=0.5)
    for where, i in (("L", leader), ("F", follower)):
        for op in ("put", "get", "watch", "lock"):
            row[op + " " + where] = c.load(op, [i, leader], secs=secs)
        writes = c.spawn("put", [leader], n=32, rate=100, secs=secs + 0.3)
        time.sleep(0.2)
        row["busy get " + where] = c.load("get", [i], n=16, rate=70, secs=secs)
        row["busy put L"] = lab.result(writes)
        row["puts/s " + where] = c.load("put", [i], n=32, secs=secs)
    is_calm = c.leader() == leader and not any(r["errors"] for r in row.values())
    return (
        ["%.0f" % row[k]["rate"] if "/s" in k else "%.1f" % row[k]["p50"] for k in COLUMNS],
        "" if is_calm else " errors or a new leader",
    )


def numbers(text):
    return [float(word) for word in text.split(",")]


def main():
    p = argparse.ArgumentParser(usage=__doc__)
    p.add_argument("programs", nargs="+", type=lab.program)
    p.add_argument("--rtt", type=numbers, default="1,10,80")
    p.add_argument("--sync", type=numbers, default="1,5,30")
    p.add_argument("--secs", type=float, default=1.5)
    a = p.parse_args()
    lab.enter()
    print("| round trip | sync | limit | program | %s |" % " | ".join(COLUMNS))
    print("|" + " --- |" * (4 + len(COLUMNS)))
    for rtt in a.rtt:
        for sync in a.sync:
            for program in a.programs:
                with lab.Cluster(program, rtt, sync) as c:
                    cells, note = measure(c, a.secs)
                print(
                    "| %g | %g | %g | %s | %s |%s"
                    % (rtt, sync, rtt + sync, os.path.basename(program), " | ".join(cells), note)
                )


main()
