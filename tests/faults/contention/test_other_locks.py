"""`raftexample lock` excludes `etcdctl lock` and the README's lock with curl, and they exclude it.

Jobs count up a number in a file, slowly enough that two jobs at a time would lose an update.
etcdctl and curl do not exclude each other, so each of them has a file of its own. The jobs of
`raftexample lock` count in both files.
"""

import collections
import concurrent.futures
import itertools
import pathlib
import random
import shutil
import time
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command
from tests.lib.python.settings import BINARY, SEED

KEY = "/locks/report"
TURNS = 40  # of each of the six contenders

# The arguments are the kind of the lock, and the files to count in.
COUNT = """
    echo "$0" >>order
    for file; do
        n=$(cat "$file")
        sleep 0.02
        echo $((n + 1)) >"$file"
    done"""

# The arguments are the URL of the lock, and the command.
WITH_CURL = """
    until curl -fs -X PUT -d anna -H 'If-None-Match: *' -H 'X-TTL: 10m' "$0"; do
        sleep 0.02
    done
    "$@" && curl -fsS -X DELETE "$0"
"""


def command_of(kind, node):
    url = "http://127.0.0.1:%d" % node.port
    count = ["sh", "-c", COUNT, kind]
    if kind == "etcdctl":
        return ["etcdctl", "--endpoints=" + url, "lock", KEY, "--", *count, "etcdctl.count"]
    if kind == "curl":
        return ["sh", "-c", WITH_CURL, url + KEY, *count, "curl.count"]
    return [BINARY, "lock", url, KEY, "--", *count, "etcdctl.count", "curl.count"]


def contend(kind, node):
    rng = random.Random("%d %s %d" % (SEED, kind, node.id))
    for _ in range(TURNS):
        program, *words = command_of(kind, node)
        command(*words, program=program, cwd=node.cluster.dir, env={"ETCDCTL_API": "3"}, end=120)
        # curl does not queue, so it only gets its turn if the others sometimes rest.
        time.sleep(rng.uniform(0, 0.3))


@unittest.skipUnless(shutil.which("etcdctl") and shutil.which("curl"), "needs etcdctl and curl")
class OtherLocks(unittest.TestCase):
    def test_no_update_is_lost(self):
        with Cluster(3) as cluster:
            folder = pathlib.Path(cluster.dir)
            files = [folder / "etcdctl.count", folder / "curl.count"]
            for file in files:
                file.write_text("0\n")
            with concurrent.futures.ThreadPoolExecutor(6) as pool:
                loops = [
                    pool.submit(contend, kind, cluster.nodes[number % 3])
                    for number, kind in enumerate(("lock", "lock", "etcdctl", "etcdctl", "curl", "curl"))
                ]
            for loop in loops:
                loop.result()
            self.assertEqual([int(file.read_text()) for file in files], [4 * TURNS] * 2)

            # The counts would also be right if the kinds had never met.
            order = (folder / "order").read_text().split()
            handovers = collections.Counter(itertools.pairwise(order))
            for other in ("etcdctl", "curl"):
                self.assertGreater(handovers["lock", other], 0, handovers)
                self.assertGreater(handovers[other, "lock"], 0, handovers)
            print("    handovers:", {"%s to %s" % pair: n for pair, n in sorted(handovers.items())})
