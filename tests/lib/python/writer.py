"""Keep writing to a cluster while a test disturbs it, and check later that nothing was lost."""

import itertools
import threading

from tests.lib.python.raw_http import Closed, KeepAlive
from tests.lib.python.settings import PATIENCE
from tests.lib.python.waiting import wait_for


class Writer(threading.Thread):
    """Writes to one node after the other, and records the responses. Each write has its own key
    below /NAME/, so that every 204 can be checked. Use a with statement, or start() and stop().

    `nodes` is a function that returns the nodes to write to, by default all that are running. A
    write is offered to `tries` of them, until one confirms it. `pause_s` is the time between two writes."""

    def __init__(self, cluster, name, value_size=0, nodes=None, tries=1, pause_s=0):
        super().__init__(daemon=True)
        self.nodes = nodes or cluster.running
        self.prefix = "/%s/" % name
        self.value_size = value_size
        self.tries = tries
        self.pause_s = pause_s
        self.acked = {}  # values by key, for writes with response 204
        self.refused = {}  # writes that only got 503, and so must never be visible
        self.unknown = 0  # number of writes that got 504, or no response
        self.odd = []  # responses with other status codes
        self.failures = []  # for each write without a 204, its status codes and exceptions
        self.halt = threading.Event()

    def __enter__(self):
        self.start()
        return self

    def __exit__(self, *_):
        self.stop()

    def run(self):
        numbers = itertools.count()
        while not self.halt.wait(self.pause_s):
            if nodes := self.nodes():
                self.write(next(numbers), nodes)
            else:
                self.halt.wait(0.01)

    def write(self, number, nodes):
        key = "%s%d" % (self.prefix, number)
        value = ("v%d-%s" % (number, self.prefix)).encode().ljust(self.value_size, b"x")
        outcomes = []
        for i in range(self.tries):
            outcomes.append(self.offer(nodes[(number + i) % len(nodes)], key, value))
            if outcomes[-1] == 204:
                self.acked[key] = value
                return
        self.failures.append(outcomes)
        if set(outcomes) == {503}:
            self.refused[key] = value
        elif any(outcome == 504 or isinstance(outcome, Exception) for outcome in outcomes):
            self.unknown += 1

    def offer(self, node, key, value):
        """Return the status of the response, or the exception if there is none."""
        try:
            response = node.put(key, value, timeout=15)
        except (OSError, Closed) as error:
            self.halt.wait(0.005)
            return error
        if response.status not in (204, 503, 504):
            self.odd.append((key, response))
        return response.status

    def wait_more(self, n=10):
        """Wait until `n` more writes are confirmed."""
        before = len(self.acked)
        wait_for(lambda: len(self.acked) >= before + n, "more writes")

    def stop(self):
        self.halt.set()
        self.join(60 * PATIENCE)
        assert not self.is_alive(), "a request never ended"

    def check(self, nodes):
        """Check that every node has all acknowledged writes, and no refused one."""
        assert not self.odd, self.odd[:3]
        for node in nodes:
            with KeepAlive(node) as c:
                for (key, value), r in zip(self.acked.items(), c.get_many(self.acked), strict=True):
                    assert r.status == 200 and r.body == value, "node %d: %s: %r" % (node.id, key, r)
                for key, r in zip(self.refused, c.get_many(self.refused), strict=True):
                    assert r.status == 404, "node %d: refused, but there: %s: %r" % (node.id, key, r)
