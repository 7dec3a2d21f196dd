"""Measure what clients notice of grey failures, and check that nothing is lost.

    python3 -m tests.bench.network.grey PROGRAM [FAULT...] [--secs 20] [--after 12] [--rtt 2] [--sync 2]
        [--flags "FLAGS"] [--log] [--search SECS]

Four clients, one for each member and one for all, each send 20 writes and 20 reads per
second, with a limit of 3 s. /health is asked once a second at each member. L is the first
leader, F and G are its followers. Without a FAULT, all are tried. With --search, they come
in an order that SEED chooses, and none begins after that time. The status is 1 if a
read was stale, or a write was lost or applied twice.
"""

import argparse
import collections
import signal
import statistics
import subprocess
import sys
import threading
import time

from tests.bench import draw
from tests.bench.network import lab

LIMIT_SECS = 3

# --- faults: generators that begin a fault, yield, and end it


def during(c, x, peers, **change):
    before = {k: c.links[x, peers[0]][k] for k in change}
    c.links_of(x, peers, **change)
    yield
    c.links_of(x, peers, **before)


def one_way(c, pairs, loss):
    for x, y in pairs:
        c.link(x, y, both=False, loss=loss)
    yield
    for x, y in pairs:
        c.link(x, y, loss=0)


def kill(c, x):
    c.stop(x)
    yield
    c.start(x)


def power(c, x, moves=False):
    others = [y for y in lab.HOSTS if y != x]
    c.links_of(x, others, loss=1)
    c.stop(x)
    # The host forgets its connections, without a word to the other ends.
    subprocess.run(["ip", "netns", "exec", f"h{x}", "ss", "-K", "-t"], capture_output=True)
    yield
    if moves:
        c.addrs[x] = lab.NET + "9"
        lab.sh(f"ip -n h{x} addr flush dev eth{x}")
        lab.sh(f"ip -n h{x} addr add {c.addrs[x]}/24 dev eth{x}")
        c.tell("addr", x + 1, -1)
        c.tell("addr", 9, x)
        c.write_hosts()
    c.links_of(x, others, loss=0)
    c.start(x)


def repeat(begin, on_secs, end, off_secs):
    is_over = threading.Event()

    def loop():
        while not is_over.is_set():
            begin()
            is_over.wait(on_secs)
            end()
            is_over.wait(off_secs)

    thread = threading.Thread(target=loop)
    thread.start()
    yield
    is_over.set()
    thread.join()


def flap(c, x, peers, down_secs, up_secs):
    return repeat(lambda: c.links_of(x, peers, loss=1), down_secs, lambda: c.links_of(x, peers, loss=0), up_secs)


def throttle(c, x):
    return repeat(lambda: c.members[x].signal(signal.SIGSTOP), 0.25, lambda: c.members[x].signal(signal.SIGCONT), 0.03)


def slow_disk(c, x):
    c.disk(x, 300)
    yield
    c.disk(x, a.sync)


def forget(c):
    c.all_links(idle=300)
    c.tell("forget")
    yield


def large_values(c, followers):
    """Links of 10 Mbit/s, and every 3 s a value of 1.4 MB at each follower."""
    c.all_links(mbit=10, rtt=30)
    loads = [c.spawn("put", [i], size=1400000, rate=1 / 3, secs=a.secs - 6) for i in followers]
    yield
    print("large values:", [lab.result(load) for load in loads])


FAULTS = {
    "none": lambda c, L, F, G: iter([None]),
    "kill-L": lambda c, L, F, G: kill(c, L),
    "power-L": lambda c, L, F, G: power(c, L),
    "power-F": lambda c, L, F, G: power(c, F),
    "new-address-L": lambda c, L, F, G: power(c, L, moves=True),
    "deaf-L": lambda c, L, F, G: one_way(c, [(F, L), (G, L)], 1),
    "mute-L": lambda c, L, F, G: one_way(c, [(L, F), (L, G)], 1),
    "lossy-L": lambda c, L, F, G: one_way(c, [(L, F), (L, G)], 0.2),
    "lossy5-L": lambda c, L, F, G: during(c, L, [F, G], loss=0.05),
    "cut-L-F": lambda c, L, F, G: during(c, L, [F], loss=1),
    "flap-L": lambda c, L, F, G: flap(c, L, [F, G], 0.7, 1.3),
    "flap-F": lambda c, L, F, G: flap(c, F, [L, G], 2, 2),
    "blip-all": lambda c, L, F, G: repeat(lambda: c.all_links(loss=1), 3.5, lambda: c.all_links(loss=0), 99),
    "mtu-L": lambda c, L, F, G: during(c, L, [F, G], mtu=1400),
    "mtu-L-alone": lambda c, L, F, G: during(c, L, [F, G], mtu=1400),  # only L has clients
    "mtu-F": lambda c, L, F, G: during(c, F, [L, G], mtu=1400),
    "thin-big": lambda c, L, F, G: large_values(c, (F, G)),
    "firewall-forgets": lambda c, L, F, G: forget(c),
    "disk-L": lambda c, L, F, G: slow_disk(c, L),
    "disk-F": lambda c, L, F, G: slow_disk(c, F),
    "cpu-L": lambda c, L, F, G: throttle(c, L),
    "cpu-F": lambda c, L, F, G: throttle(c, F),
    "far-L": lambda c, L, F, G: during(c, L, [F, G], rtt=80),
}

# --- observing a fault


def ask_health(c, members):
    """Ask for as long as the fault lasts. Returns the counts of the answers of each member."""
    answers = {i: collections.Counter() for i in members}
    end = time.monotonic() + a.secs

    def ask(i):
        while (left := end - time.monotonic()) > 1:
            answers[i][c.get(i, "/health", timeout=left).strip() or "no answer"] += 1
            time.sleep(max(0, min(1, end - time.monotonic())))

    threads = [threading.Thread(target=ask, args=(i,)) for i in members]
    for thread in threads:
        thread.start()
    time.sleep(a.secs)
    for thread in threads:
        thread.join()
    return answers


def describe(records):
    ms = sorted((r["End"] - r["Begin"]) * 1000 for r in records if not r["Err"]) or [0]
    failed = sum(1 for r in records if r["Err"])
    return "%d of %d failed, p50 %.0f ms, p99 %.0f ms" % (
        failed,
        len(records),
        statistics.median(ms),
        ms[len(ms) * 99 // 100],
    )


def run(name):
    """Return whether the history is right."""
    with lab.Cluster(a.program, a.rtt, a.sync, a.flags.split(), names="address" in name) as c:
        roles = c.roles()
        asked = roles[:1] if "alone" in name else roles
        load = c.spawn("history", asked, limit="%ds" % LIMIT_SECS, size=2000 if "mtu" in name else 100)
        time.sleep(3)
        term = int(c.status(roles[0])["raftTerm"])
        logged = [len(c.log(i)) for i in lab.MEMBERS]
        fault, began = FAULTS[name](c, *roles), time.time()
        next(fault)
        health = ask_health(c, roles)
        next(fault, None)
        healed = time.time()
        time.sleep(a.after)
        h = lab.result(load)
        leader = c.leader()

        ends = sorted(r["End"] for r in h["records"] if r["Put"] and not r["Err"] and r["End"] > began - 1)
        pause = max(y - x for x, y in zip([began - 1] + ends, ends + [healed + a.after], strict=True))
        wrong = {k: h[k] for k in ("stale", "lost", "twice", "unread") if h[k]}
        print(
            "%s: at most %.2f s without a write, %d new terms, %s leads; history %s"
            % (
                name,
                pause,
                int(c.status(leader)["raftTerm"]) - term,
                "LFG"[roles.index(leader)],
                "WRONG: %s" % wrong if wrong else "right",
            )
        )
        for k, i in enumerate(roles):
            mine = [r for r in h["records"] if r["Client"] == k and began < r["Begin"] < healed - LIMIT_SECS]
            if i in asked:
                print(
                    "  %s: puts: %s; gets: %s"
                    % ("LFG"[k], describe([r for r in mine if r["Put"]]), describe([r for r in mine if not r["Put"]]))
                )
            print("  %s: health: %s" % ("LFG"[k], dict(health[i])))
            if a.log:
                print(c.log(i)[logged[i] :])
        return not wrong


p = argparse.ArgumentParser(usage=__doc__ + "\nFAULT: " + " ".join(FAULTS))
p.add_argument("program", type=lab.program)
p.add_argument("faults", nargs="*")
p.add_argument("--secs", type=float, default=20)
p.add_argument("--after", type=float, default=12)
p.add_argument("--rtt", type=float, default=2)
p.add_argument("--sync", type=float, default=2)
p.add_argument("--flags", default="")
p.add_argument("--log", action="store_true")
p.add_argument("--search", type=float)
a = p.parse_args()
if not set(a.faults) <= set(FAULTS):
    p.error("no such fault")
lab.enter()
names = draw.drawn(a.faults or list(FAULTS), time.monotonic() + a.search if a.search else None)
sys.exit(0 if all([run(name) for name in names]) else 1)
