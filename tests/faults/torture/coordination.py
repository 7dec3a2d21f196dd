"""Counters that several clients increment, and a watcher that must see each change.

A counter is incremented as docs/keys.md describes: read, write with If-Match, and
repeat the same write after a lost response. So each increment happens once, and the last
value is their number. The watcher must have received every write exactly once, at the
same revision.

A full disk shortens the history of the whole cluster (docs/limits.md). Only then may a
watch be reset, if its revision is really gone, and it must get the right state instead.
"""

import random
import re
import threading
import time

from tests.lib.python.raw_http import Closed, Conn, request_bytes
from tests.lib.python.waiting import wait_for

COUNTERS = 2
CLIENTS = 4
PREFIX = "/count/"


class Coordination:
    """State that the counters and the watcher of a run share."""

    def __init__(self, cluster, links, seed):
        self.cluster = cluster
        self.halt = threading.Event()
        self.odd = []
        self.fills_disks = False  # only then may a node answer with 507, or reset a watch
        self.lock = threading.Lock()
        self.written = {}  # revision -> (key, word)
        self.read = {}  # word -> revision at which a counter has read it
        self.counters = [Counter(self, links(), i, seed) for i in range(CLIENTS)]
        self.watcher = Watcher(self, seed)

    def start(self):
        for t in [*self.counters, self.watcher]:
            t.start()

    def note(self, revision, key, word):
        with self.lock:
            other = self.written.setdefault(revision, (key, word))
        if other != (key, word):
            self.odd.append("revision %d is %s and %s" % (revision, other, (key, word)))

    def check_reset(self, node, since):
        assert self.fills_disks, "a watch was reset, although no disk was full"
        r = node.get(PREFIX + "0", headers={"X-Revision": str(since)})
        if r.status in (503, 504):
            raise Closed("the node cannot confirm the reset")
        assert r.status == 410, "a watch was reset, but revision %d gives %r" % (since, r)

    def stop(self):
        """Stop after the faults have ended. Returns a line for the report."""
        self.halt.set()
        for c in self.counters:
            c.join(120)
            assert not c.is_alive(), "a counter never ended"
        self.watcher.finish(max(self.written, default=0))
        self.check()
        return (
            "%d increments, of which %d were in doubt for a while; a watcher saw each "
            "once, over %d connections, except at %d resets"
            % (
                len(self.written),
                sum(c.n_doubts for c in self.counters),
                self.watcher.n_connections,
                len(self.watcher.resets),
            )
        )

    def check(self):
        last = {}
        for revision in sorted(self.written):
            key, word = self.written[revision]
            number = int(word.split()[0])
            if number != last.get(key, 0) + 1:
                self.odd.append("%s goes from %d to %s at revision %d" % (key, last.get(key, 0), word, revision))
            last[key] = number
        seen = self.watcher.seen
        if [r for r, _, _ in seen] != sorted({r for r, _, _ in seen}):
            self.odd.append("a watcher had events twice, or not in order")
        expected = self.written
        for since, until, state in self.watcher.resets:
            if state != dict(self.written[r] for r in sorted(self.written) if r <= until):
                self.odd.append("a watcher was reset to %s at revision %d" % (state, until))
            expected = {r: change for r, change in expected.items() if not since < r <= until}
        if {r: (k, w) for r, k, w in seen} != expected:
            missing = sorted(set(expected) - {r for r, _, _ in seen})
            extra = sorted({r for r, _, _ in seen} - set(expected))
            self.odd.append("a watcher missed revisions %s and had %s too much" % (missing[:5], extra[:5]))


class Counter(threading.Thread):
    def __init__(self, shared, links, number, seed):
        super().__init__(daemon=True)
        self.shared = shared
        self.links = links
        self.number = number
        self.rng = random.Random(seed * 100 + number)
        self.n_words = 0
        self.n_doubts = 0

    def run(self):
        try:
            while not self.shared.halt.is_set():
                self.raise_one(PREFIX + str(self.rng.randrange(COUNTERS)))
        except Exception as e:
            self.shared.odd.append("counter %d ended with %r" % (self.number, e))
            raise

    def ask(self, method, key, body=None, headers=None):
        """Send a request to a random node once. Returns the response, None if the
        outcome is unknown, or False if there was no connection."""
        node = self.rng.choice(self.shared.cluster.serving())
        data = request_bytes(method, key, body, headers, close=False)
        try:
            return self.links.ask(node, data)
        except OSError, Closed:
            return None
        except Exception as e:
            if type(e).__name__ != "Gone":
                raise
            time.sleep(0.005)
            return False

    def read(self, key):
        """Read a counter and record its word. Returns None if that failed."""
        r = self.ask("GET", key)
        if r and r.status == 200:
            self.shared.read[r.body.decode()] = int(r.headers["etag"].strip('"'))
        return r if r and r.status in (200, 404) else None

    def raise_one(self, key):
        r = self.read(key)
        if not r:
            return
        number = int(r.body.split()[0]) if r.status == 200 else 0
        tag = r.headers["etag"].strip('"') if r.status == 200 else None
        self.n_words += 1
        word = "%d %d-%d" % (number + 1, self.number, self.n_words)
        condition = {"If-Match": '"%s"' % tag} if tag else {"If-None-Match": "*"}
        self.write(key, word, condition, int(tag or 1))  # revision 1 is the empty store

    def write(self, key, word, condition, since):
        """Repeat a write until it is known whether the word was written."""
        in_doubt = False
        while True:
            r = self.ask("PUT", key, word.encode(), condition)
            if r is None or r and r.status in (500, 504):
                self.n_doubts += not in_doubt
                in_doubt = True
            elif r and r.status == 204:
                self.shared.note(int(r.headers["etag"].strip('"')), key, word)
                return
            elif r and r.status == 412:
                if in_doubt:
                    self.look_for(key, word, since)
                return
            elif r and r.status != 503 and not (r.status == 507 and self.shared.fills_disks):
                self.shared.odd.append("PUT %s: %r" % (key, r))
                return

    def look_for(self, key, word, since):
        """Search the changes since then for the word, to find out whether an earlier
        attempt succeeded."""
        for _ in range(1000):
            node = self.rng.choice(self.shared.cluster.serving())
            try:
                for event in events(node, key, since, 5):
                    if event[0] == "reset":
                        self.shared.check_reset(node, since)
                        self.look_in_reads(key, word)
                        return
                    if event[0] == "synced":
                        return
                    if event[3] == word:
                        self.shared.note(event[1], key, word)
                        return
            except OSError, Closed, StopIteration:
                time.sleep(0.02)
        raise AssertionError("no node has returned the changes since a write with an unknown outcome")

    def look_in_reads(self, key, word):
        """Like look_for, without the history. A word that was written is still there, or
        was read by the counter that has replaced it."""
        wait_for(lambda: self.read(key), "a read of " + key)
        if word in self.shared.read:
            self.shared.note(self.shared.read[word], key, word)


def events(node, prefix, since, timeout):
    """Yield (name, id, key, value) for each event after a revision. This does not
    end."""
    headers = {"Accept": "text/event-stream", "Last-Event-ID": str(since)}
    with Conn(node.port, timeout) as conn:
        conn.send(request_bytes("GET", prefix, None, headers, close=False))
        stream = conn.sock.makefile("rb")
        head = stream.readline()
        if b" 200 " not in head:
            raise Closed("the node has opened no event stream: %r" % head)
        while stream.readline() not in (b"\r\n", b""):
            pass
        text = b""
        while True:
            size = int(stream.readline().strip() or b"0", 16)
            if size == 0:
                raise Closed("the stream ended")
            text += stream.read(size)
            if stream.readline() != b"\r\n":
                raise Closed("the stream ended")
            *whole, text = text.split(b"\n\n")
            for event in whole:
                yield parse(event.decode())


def parse(event):
    def field(pattern):
        found = re.search(pattern, event, re.M)
        return found.group(1) if found else ""

    return (
        field(r"^event: (.*)$"),
        int(field(r"^id: (\d+)$") or 0),
        field(r'"key":"([^"]*)"'),
        field(r'"value":"([^"]*)"'),
    )


class Watcher(threading.Thread):
    """Watches all counters from the beginning, at one node after the other."""

    def __init__(self, shared, seed):
        super().__init__(daemon=True)
        self.shared = shared
        self.rng = random.Random(seed)
        self.seen = []  # (revision, key, word)
        self.resets = []  # (revision before, revision after, words by key)
        self.last = 1  # revision 1 is the empty store
        self.until = None
        self.n_connections = 0

    def run(self):
        while self.until is None or self.last < self.until:
            node = self.rng.choice(self.shared.cluster.serving())
            try:
                self.follow(node)
            except OSError, Closed:
                time.sleep(0.02)
            except Exception as e:
                self.shared.odd.append("the watcher ended with %r" % e)
                raise

    def follow(self, node):
        """Watch at one node. After a random time, return to continue at another node,
        even if this one works."""
        stay = time.monotonic() + self.rng.uniform(0.2, 5)
        stream = events(node, PREFIX, self.last, 5)
        for name, revision, key, word in stream:
            self.n_connections += name == "synced"
            if name == "reset":
                self.shared.check_reset(node, self.last)
                revision = self.take_state(stream)
            if name == "put":
                self.seen.append((revision, key, word))
            self.last = max(self.last, revision)
            if self.until is not None and self.last >= self.until or time.monotonic() > stay:
                return

    def take_state(self, stream):
        """Record the keys that follow a reset, and return their revision."""
        state = {}
        for name, revision, key, word in stream:  # noqa: B007 - we need the last revision
            if name == "put":
                state[key] = word
            elif name == "synced":
                break
        self.resets.append((self.last, revision, state))
        return revision

    def finish(self, revision):
        self.until = revision
        self.join(120)
        assert not self.is_alive(), "the watcher never had everything"
