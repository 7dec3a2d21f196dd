"""Each response of a stream is one HTTP chunk, WebSocket frame, line or gRPC message, however
large it is. tests/foreign/interop/test_boundaries.py plays the same scenes beside etcd."""

import tempfile
import unittest

from tests.lib.python import boundaries, etcd
from tests.lib.python.boundaries import Chunks, Frames, Lines, Messages, Shape
from tests.lib.python.settings import BINARY

ONE = Shape(1, False)


class Boundaries(unittest.TestCase):
    def setUp(self):
        directory = self.enterContext(tempfile.TemporaryDirectory())
        self.port = self.enterContext(etcd.Member([BINARY, "etcd", *boundaries.FLAGS], directory)).port

    def expect(self, scene, whole, fragments=None):
        played = boundaries.play(scene, self.port, (Chunks, Frames, Lines, Messages))
        for (route, fragment), shapes in played.items():
            self.assertEqual(shapes, fragments if fragment and fragments else whole, route)

    def test_values_up_to_the_limit(self):
        self.expect(boundaries.values_up_to_the_limit, [ONE] * 10)

    def test_revisions_of_10000_events(self):
        self.expect(boundaries.revisions_of_10000_events, [Shape(10000, False)] * 3)

    def test_deletion_of_several_mb(self):
        self.expect(
            boundaries.deletion_of_several_mb,
            [ONE] * 12 + [Shape(12, False)],
            [ONE] * 12 + [Shape(5, True), Shape(4, True), Shape(3, False)],
        )

    def test_observer_of_large_values(self):
        sizes = [70000, 300001, boundaries.VALUE_MAX]
        self.assertEqual(boundaries.observed_sizes(self.port, sizes), sizes)
