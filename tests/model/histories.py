#!/usr/bin/env python3
"""Breadth-first search through the accidents that bring two histories under one list.

Raft itself is left to seats.pml. Here a log is a set of writes, and a majority of the voters
confirms a write in one step. Each search begins with an accident. From then on, any node may
stop, start, ask another one, write, move or recover at any moment. Nodes ask one at a time, so
answers are old when they are used. compare and must_stop follow src/seats/compare.c.

Checked: no node confirms a write while it lacks a confirmed write that another node has shown
to it. A stray node never stops a majority.
Not modelled: clocks, terms, and the choice of a person.

usage: histories.py [-v]
"""
import sys
from collections import deque, namedtuple
from itertools import combinations

SEATS = (0, 1, 2)
ORIGINAL = 3  # a node that is not listed, and from which the listed ones were copied
WRITES_MAX = 2

# cluster: its ancestors and itself, oldest first;  base: the writes with which it began
# home:    the seat to which the files belong
Files = namedtuple("Files", "cluster base voters home log")
# unasked: the nodes that it has not asked since its start;  kept: those that stand in its way
# shown:   the writes that others have shown to it, which only the check uses
Node = namedtuple("Node", "files runs unasked kept shown")
NONE = frozenset()


def put(t, i, **changes):
    return t[:i] + (t[i]._replace(**changes),) + t[i + 1:]


def descends(files, old):
    return files.cluster != old.cluster and files.cluster[:len(old.cluster)] == old.cluster


def compare(own, other, variant):
    if own.cluster != other.cluster:
        if descends(other, own) and len(own.log) <= len(other.base):
            return "successor"
        return "predecessor" if descends(own, other) and len(other.log) <= len(own.base) else "rival"
    # The other node is the same member as the lone one, or a member that it has never had.
    is_clone = 1 in (len(own.voters), len(other.voters))
    if is_clone and variant != "only ids differ":
        return "rival"
    return "ahead" if len(other.log) > len(own.log) else "behind" if len(other.log) < len(own.log) else "same"


def must_stop(own, other, variant):
    relation = compare(own, other, variant)
    if own.home == ORIGINAL:
        return relation == "ahead"
    if relation != "rival":
        return relation == "successor"
    is_newer = descends(other, own) and other.log != other.base
    return is_newer or len(own.voters) == 1 or variant == "every rival stops"


def ask(s, i, k, variant):
    node, other = s[i], s[k]
    kept, shown = node.kept, node.shown
    if other.runs and other.files:
        stops = must_stop(node.files, other.files, variant)
        if variant == "a majority does not ask" and len(node.files.voters) > 1:
            stops = False
        kept = kept | {k} if stops else kept - {k}
        # A recovery gives up the writes of its parent that it was not shown.
        shown |= NONE if descends(node.files, other.files) else other.files.log
    elif variant == "last round only":
        kept -= {k}
    return put(s, i, unasked=node.unasked - {k}, kept=kept, shown=shown)


def is_open(s, i):
    return s[i].runs and s[i].files and s[i].files.home == i and not s[i].kept


def writes(s, i):
    own = s[i].files
    peers = [k for k in own.voters if k != i and is_open(s, k)
             and s[k].files.cluster == own.cluster and s[k].files.log <= own.log]
    for others in combinations(peers, len(own.voters) // 2):
        if not s[i].shown <= own.log:
            yield f"{i} confirms a write", "a write that a node has shown is missing"
        elif len(own.log) < WRITES_MAX:
            log, t = own.log | {(own.cluster, own.voters, len(own.log))}, s
            for k in (i, *others):
                t = put(t, k, files=t[k].files._replace(log=log))
            yield f"{i} confirms a write", t


def recoveries(s, i, variant):
    """The command needs new answers from all nodes, and a lost majority."""
    own = s[i].files
    if len(own.cluster) > 1 or len(own.voters) == 1 or not all(s[k].runs for k in SEATS):
        return
    others = {k: s[k].files for k in SEATS if k != i and s[k].files}
    if any(files.home in (k, ORIGINAL) for k, files in others.items()):
        return
    reported = [] if variant == "only own files are reported" else others.values()
    if all(compare(own, files, variant) in ("same", "behind") for files in reported):
        child = own._replace(cluster=own.cluster + (i,), base=own.log, voters=(i,))
        yield f"{i} recovers", put(s, i, files=child, shown=s[i].shown.union(*(f.log for f in others.values())))


def steps(s, variant):
    """Yield (step, next state or the text of a fault)."""
    for i, node in enumerate(s):
        # A node need not ask the members that it is connected to, or would move with.
        absent = frozenset(k for k in range(len(s)) if k != i and i != ORIGINAL and node.files
                           and (len(s) == 3 or k == ORIGINAL))
        if not node.runs:
            yield f"{i} starts", put(s, i, runs=True, unasked=absent)
            continue
        kept = NONE if variant == "a restart forgets" else node.kept
        yield f"{i} stops", put(s, i, runs=False, unasked=NONE, kept=kept)
        for k in absent:
            if node.files.home == ORIGINAL or (node.files.home == i and k != ORIGINAL):
                yield f"{i} asks {k}", ask(s, i, k, variant)
        if i == ORIGINAL or not node.files or node.kept or node.unasked:
            continue
        if node.files.home == ORIGINAL and all(s[k].runs for k in SEATS):
            yield f"{i} moves", put(s, i, files=node.files._replace(home=i))
        elif node.files.home == i:
            yield from writes(s, i)
            yield from recoveries(s, i, variant)


def member(i, *log, **changes):
    return Files(("first",), NONE, SEATS, i, frozenset(log))._replace(**changes)


CLONES = [member(0, "a", voters=(0,)), member(0, "a", voters=(1,), home=1), None]
RETURNED = [member(0, "new", cluster=("first", 0), voters=(0,)), member(1, "old"), member(2)]
COPIES = [member(i, "a", home=ORIGINAL) for i in SEATS] + [member(0, "a", "b", home=ORIGINAL)]
SWAPPED = [member(0), member(2, "a"), member(1, "a")]
STRAY = [member(0, "a"), member(1, "a"), member(0, voters=(2,), home=2)]


def search(accident, variant):
    """Return the number of states, a fault or None, and the steps that lead to it."""
    first = tuple(Node(files, False, NONE, NONE, NONE) for files in accident)
    came, queue = {first: None}, deque([first])

    def path(s):
        return path(came[s][0]) + [came[s][1]] if came[s] else []

    while queue:
        s = queue.popleft()
        for step, t in steps(s, variant):
            if isinstance(t, str):
                return len(came), t, path(s) + [step]
            if accident is STRAY and (t[0].kept or t[1].kept):
                return len(came), "a stray node stops the majority", path(s) + [step]
            # What a stray node confirms before anybody answers it is a limit of the design.
            if t not in came and not (accident is STRAY and t[2].files.log):
                came[t] = (s, step)
                queue.append(t)
    return len(came), None, []


def main():
    status = 0
    for what, accident, variant in [
        ("clones of a lone node", CLONES, None),
        ("wrong: a rival is known only by its cluster id", CLONES, "only ids differ"),
        ("volumes return after a recovery", RETURNED, None),
        ("wrong: a majority does not ask", RETURNED, "a majority does not ask"),
        ("wrong: a restart forgets the newer history", RETURNED, "a restart forgets"),
        ("copies wait under new names", COPIES, None),
        ("wrong: only the last round of answers counts", COPIES, "last round only"),
        ("two volumes are swapped", SWAPPED, None),
        ("wrong: files of another seat are not reported", SWAPPED, "only own files are reported"),
        ("a stray clone beside a majority", STRAY, None),
        ("wrong: every rival stops a node", STRAY, "every rival stops"),
    ]:
        n, fault, path = search(accident, variant)
        unexpected = (variant is None) != (fault is None)
        status |= unexpected
        print(f"{what:<62} {n:>9} states  {'fault: ' + fault if fault else 'safe'}{' (UNEXPECTED)' * unexpected}")
        if "-v" in sys.argv or unexpected:
            for step in path:
                print("      " + step)
    return status


sys.exit(main())
