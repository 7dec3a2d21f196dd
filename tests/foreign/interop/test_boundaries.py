"""Record where etcd and a node cut their streams into HTTP chunks, WebSocket frames and gRPC
messages, and compare the places."""

import itertools
import tempfile
import unittest

from tests.lib.python import boundaries, etcd
from tests.lib.python.boundaries import Chunks, Frames, Messages
from tests.lib.python.settings import BINARY

prepare = etcd.newest

ROUTES = (Chunks, Frames, Messages)


def wide_revision(port, name):
    """A deletion of 10,000 keys that needs several fragments. A header of etcd can be a few bytes
    longer than ours, so the events are of a size that leaves room at the end of a fragment."""
    for i in range(10):
        boundaries.put_many(port, b"%s/%d" % (name, i), 1000, 700)
        yield 1000
    boundaries.delete(port, name)
    yield 10000


def revisions_of_responses(route, port, name, start, n_events):
    """Catch up from `start`. Returns the revisions of the events in each response."""
    responses = []
    with boundaries.watch(route, port, name, start=start) as stream:
        while sum(map(len, responses)) < n_events:
            responses.append([int(e["kv"]["mod_revision"]) - start for e in stream.next()["events"]])
    return responses


class Boundaries(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.ports = [
            self.enterContext(etcd.Member(command + boundaries.FLAGS, directory)).port
            for command in ([etcd.newest().server], [BINARY, "etcd"])
        ]

    def compare(self, scene):
        theirs, ours = (boundaries.play(scene, port, ROUTES) for port in self.ports)
        self.assertEqual(ours, theirs)
        print("    %s, with fragments: %s" % (scene.__name__, [s.events for s in theirs[Frames, True]]))

    def test_values_up_to_the_limit(self):
        self.compare(boundaries.values_up_to_the_limit)

    def test_revisions_of_10000_events(self):
        self.compare(boundaries.revisions_of_10000_events)

    def test_deletion_of_several_mb(self):
        self.compare(boundaries.deletion_of_several_mb)

    def test_fragments_of_10000_events(self):
        self.compare(wide_revision)

    def test_catching_up(self):
        """etcd sends 1,000 revisions at a time, and a node sends fewer if they are large. Both
        send the same events, and cut only between two revisions."""
        sent = []
        for port in self.ports:
            start = boundaries.put(port, b"old/first", 1)
            for i in range(1200):
                boundaries.put_many(port, b"old", 10000 if i == 600 else 3, 100)
            for route in (Chunks, Frames):
                responses = revisions_of_responses(route, port, b"old", start, 1 + 3597 + 10000)
                for before, after in itertools.pairwise(responses):
                    self.assertLess(before[-1], after[0])
                sent.append(sum(responses, []))
            print("    revisions in each response:", [len(set(r)) for r in responses])
        self.assertEqual(sent, [sent[0]] * 4)

    def test_observer(self):
        sizes = [1, 70000, 300001, boundaries.VALUE_MAX]
        for port in self.ports:
            self.assertEqual(boundaries.observed_sizes(port, sizes), sizes)

    def test_renewals(self):
        for port in self.ports:
            boundaries.call(port, "lease/grant", {"1 TTL": 600, "2 ID": 7})
            for route in (Chunks, Frames):
                with route(port, "lease/keepalive", {"1 ID": 7}) as stream:
                    self.assertEqual(stream.next()["TTL"], "600")

    def test_snapshot(self):
        """The databases differ in size, but come in blobs of 32 KiB, and then the checksum."""
        for port in self.ports:
            for i in range(3):
                boundaries.put(port, b"k%d" % i, boundaries.VALUE_MAX)
            sizes = boundaries.blob_sizes(port)
            self.assertGreater(sum(sizes), 3 * boundaries.VALUE_MAX)
            self.assertEqual(set(sizes[:-2]), {32768})
