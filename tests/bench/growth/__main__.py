"""Check that cost grows no faster than the work.

Each row (table.py) runs on new nodes at a size and at ten times that size, and we compare the
processor time of the nodes, or with --count their instructions. A row fails if the larger run costs
more than twenty times as much. It also fails if that run costs less than twice as much, because
fixed costs would then hide a square. Whichever rows run, the check fails if a kind of request
has no row.
"""

import argparse
import resource
import sys
import time

from tests.bench import draw, kinds
from tests.bench.growth import rows_access, rows_etcd, rows_http
from tests.bench.growth.stage import SETTINGS, Instructions, ProcessorTime, Stage
from tests.bench.growth.table import ROWS
from tests.lib.python.ports import forget_ports
from tests.lib.python.raw_http import Closed

FILES_OF_ROWS = (rows_access, rows_etcd, rows_http)  # importing them has filled ROWS

LEAST, MOST = 2, 20

# Other programs can only add to our processor time, by taking the caches. So we repeat a row
# that seems to fail, and compare the lowest cost of each size.
ATTEMPTS = 3

WITHOUT_ROW = {
    "Downgrade": "it concerns only the version of the cluster",
    "Logout": "each needs a login, whose check of the password costs far more",
    "MemberExpect": "it concerns one member, and nothing that can be many",
    "MemberPromote": "it concerns one member, and nothing that can be many",
    "X-Force": "it only skips a check of the members",
    "Content-Type": "it only selects between gRPC and JSON, which both have rows",
}


def cost_of(row, size, meter):
    forget_ports()
    with Stage(SETTINGS[row.setting], meter) as stage:
        stage.start()
        row.function(stage, size)
        assert stage.cost is not None and stage.measured_kinds, "no request was measured"
        kinds.check_sent(row, stage.measured_kinds)
        return stage.cost


def judge(row, meter):
    """Run a row, print its line, and return whether it has passed."""
    print(f"{row.name:38} {row.setting:8} {row.size:5}", end=" ", flush=True)
    small = large = float("inf")
    for _ in range(ATTEMPTS):
        try:
            small = min(small, cost_of(row, row.size, meter))
            large = min(large, cost_of(row, 10 * row.size, meter))
        except (AssertionError, KeyError, OSError, Closed) as e:
            print(f"FAILED: {e!r}")
            return False
        if LEAST <= large / small <= MOST:
            break
    verdict = (
        "FAILED: grows too fast"
        if large / small > MOST
        else "FAILED: fixed costs hide the work"
        if large / small < LEAST
        else ""
    )
    print(f"{small:8.1f} {large:8.1f} {large / small:6.1f}", verdict, flush=True)
    return not verdict


def is_selected(row, word):
    name, _, setting = word.partition(":")
    return name in row.name and setting in ("", row.setting)


def kinds_without_row():
    return kinds.without_row(ROWS, WITHOUT_ROW)


def options():
    p = argparse.ArgumentParser(description=__doc__, formatter_class=argparse.RawDescriptionHelpFormatter)
    p.add_argument("words", nargs="*", metavar="NAME[:SETTING]", help="select the rows whose name contains NAME")
    p.add_argument("--draw-for", type=int, metavar="SECONDS", help="draw rows by SEED for this time")
    p.add_argument("--count", action="store_true", help="count instructions in place of time")
    o = p.parse_args()
    for word in o.words:
        if not any(is_selected(row, word) for row in ROWS):
            p.error(f"there is no row {word}")
    return o


def main():
    o = options()
    rows = [row for row in ROWS if not o.words or any(is_selected(row, word) for word in o.words)]
    most_files = resource.getrlimit(resource.RLIMIT_NOFILE)[1]
    resource.setrlimit(resource.RLIMIT_NOFILE, (most_files, most_files))
    meter = Instructions() if o.count else ProcessorTime()
    print(f"{'row':38} {'setting':8} {'n':>5} {meter.unit + ' at n':>8} {'at 10 n':>8} {'factor':>6}")
    deadline = time.monotonic() + o.draw_for if o.draw_for else None
    passed = [judge(row, meter) for row in draw.drawn(rows, deadline)]
    if o.draw_for:
        print(draw.describe(len(passed), len(rows)))
    for kind in kinds_without_row():
        print(f"FAILED: no row sends {kind}")
        passed.append(False)
    print(f"{passed.count(True)} passed, {passed.count(False)} failed")
    return not all(passed)


if __name__ == "__main__":
    sys.exit(main())
