"""The judge of the file that the jobs write (see `job`).

All processes append to one file, so the order of its lines is the order in time. We need
no clock: if a job has written a line after a later job began, the two have overlapped.
"""

import collections
import itertools

Line = collections.namedtuple("Line", "fence job role")


def parse(text):
    fence, job, role = text.split(" ")
    return Line(int(fence), job, role)


def turns(lines):
    """Return the first line of each stretch that one job wrote with one fence."""
    return [
        line
        for before, line in itertools.pairwise([None, *lines])
        if before is None or (before.fence, before.job) != (line.fence, line.job)
    ]


def violations(lines):
    """Return a sentence for each overlap, and for each fence that did not rise."""
    found = []
    begun = set()
    for before, line in itertools.pairwise([None, *turns(lines)]):
        if line.job in begun:
            found.append("overlap: %s wrote after %s" % (line, before))
        elif before is not None and line.fence <= before.fence:
            found.append("the fence did not rise: %s began after %s" % (line, before))
        begun.add(line.job)
    return found
