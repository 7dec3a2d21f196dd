"""Measure how long a member takes to catch up over a thin link.

    python3 -m tests.bench.network.thin PROGRAM [--mb 200] [--mbit 10] [--rtt 80] [--loss 0.01]
        [--rate 50] [--reads 0] [--missed MB] [--cut-at S] [--cut-for 60] [--secs 2000]

A follower is off while MB of generated configuration are written. With --missed, it has
that data, and misses only further writes. It returns behind the thin link, while RATE
writes of 1 KB and READS reads per second go to the leader. The status is 1 if it has not
caught up after SECS seconds.
"""

import argparse
import sys
import time

from tests.bench.network import lab

DEFAULTS = dict(mb=200, mbit=10, rtt=80, loss=0.01, rate=50, reads=0, missed=0, cut_at=0, cut_for=60, secs=2000)
REPORT_SECS = 20


def fall_behind(c, a):
    """Return the member that is off, and has missed writes."""
    leader, late, _ = c.roles()
    if not a.missed:
        c.stop(late)
    c.load("put", [leader], n=16, size=10000, keys=10**6, count=int(a.mb * 100), secs=300)
    if a.missed:
        time.sleep(3)
        c.stop(late)
        c.load("put", [leader], n=16, size=10000, count=int(a.missed * 100), secs=300)
    return late


def catch_up(c, a, late):
    """Return whether the member has caught up in time."""
    leader, others = c.leader(), [i for i in lab.MEMBERS if i != late]
    c.links_of(late, others, rtt=a.rtt, mbit=a.mbit, loss=a.loss)
    c.spawn("put", [leader], n=16, size=1000, rate=a.rate, secs=a.secs)
    if a.reads:
        c.spawn("get", [leader], n=16, rate=a.reads, secs=a.secs)
    term, before = int(c.status(leader)["raftTerm"]), c.tell("bytes", leader, late)
    c.start(late)
    began, shown = time.monotonic(), 0
    while True:
        time.sleep(1)
        t = time.monotonic() - began
        is_cut = 0 < a.cut_at < t < a.cut_at + a.cut_for
        c.links_of(late, others, loss=1 if is_cut else a.loss)
        last = int(c.status(leader).get("raftIndex", 0))
        behind = last - int(c.status(late).get("raftAppliedIndex", 0))
        sent = (c.tell("bytes", leader, late) - before) / 1e6
        has_caught_up = last > 0 and behind < a.rate + 10
        if has_caught_up or t > a.secs:
            break
        if t > shown + REPORT_SECS:
            shown = t
            print("%4.0f s: %6.1f MB sent, %d entries behind" % (t, sent, behind))
    print(
        "%s after %.0f s, with %.1f MB sent and %d new terms"
        % ("caught up" if has_caught_up else "NOT caught up", t, sent, int(c.status(c.leader())["raftTerm"]) - term)
    )
    return has_caught_up


def main():
    p = argparse.ArgumentParser(usage=__doc__)
    p.add_argument("program", type=lab.program)
    for name, value in DEFAULTS.items():
        p.add_argument("--" + name.replace("_", "-"), type=float, default=value)
    p.add_argument("--log", action="store_true", help="print the logs of the members")
    a = p.parse_args()
    lab.enter()
    with lab.Cluster(a.program) as c:
        has_caught_up = catch_up(c, a, fall_behind(c, a))
        for i in lab.MEMBERS if a.log or not has_caught_up else ():
            print("--- member %d\n%s" % (i + 1, c.log(i)[-5000:]))
    sys.exit(0 if has_caught_up else 1)


main()
