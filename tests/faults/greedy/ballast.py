"""The keys that keep the store 98 % full."""

import math
import random
import time
from collections.abc import Iterator
from contextlib import closing

from tests.faults.greedy import calls
from tests.faults.greedy.calls import FOLDER, KB, MB, Call
from tests.faults.greedy.clients import Crowd, Loop, Steps
from tests.faults.greedy.modest import ANSWER_S, Grpc, Wrong, expect, status_of
from tests.lib.python.cluster import Node
from tests.lib.python.settings import PATIENCE

FULL = 0.98
KEY_BYTES = 192 + 24  # what a key of the ballast counts beside its value
LEASE_BYTES = 192  # what it counts in addition if it has a lease
LEASE, LEASE_TTL = 1000, 3600

# With more bytes in flight, the nodes would map new memory for each batch of writes. That is slow
# in tests/faults/with-cgroup-v2.
IN_FLIGHT = 100 * KB


class Ballast:
    """Values of one size, in folders of 1 MB. A quarter of the keys share one lease.
    Two further keys have values of nearly the largest size."""

    FOLDER = FOLDER + "ballast/"
    LARGE_KEYS = [f"{FOLDER}large/{i}" for i in range(2)]
    LARGE_SIZE = 1400000

    def __init__(self, loop: Loop, node: Node, size: int, seed: int) -> None:
        self.loop, self.node, self.size = loop, node, size
        self.depth = max(IN_FLIGHT // size, 1)  # writes that we send at once
        self.random = random.Random(f"ballast {seed}")
        self.value = self.random.randbytes(size)
        self.large_value = self.random.randbytes(self.LARGE_SIZE)
        self.folders: list[str] = []  # a behaviour may delete one after it has taken it from here
        self.n_folders = 0
        self.known_keys: list[str] = []

    def count(self, folder: str) -> int:
        with closing(Grpc(self.node)) as grpc:
            return grpc.ask(calls.count(self.FOLDER + folder)).numbers.get(4, 0)

    def keys(self) -> list[str]:
        """Return the keys in the folders that exist now."""
        if self.count("k/") != len(self.known_keys):
            with closing(Grpc(self.node)) as grpc:
                self.known_keys = [
                    kv.strings[1][0].decode() for kv in grpc.ask(calls.names(self.FOLDER + "k/")).messages(2)
                ]
        return self.known_keys

    def room(self) -> int:
        status = status_of(self.node)
        return int(status["data_limit"] * FULL - status["data_bytes"])

    def puts(self, room: int, lease: int) -> Iterator[Call]:
        """Return writes that fill `room` bytes with new folders."""
        cost = self.size + KEY_BYTES + LEASE_BYTES * bool(lease)
        for i in range(math.ceil(room / cost)):
            if i % (MB // self.size) == 0:
                self.n_folders += 1
                folder = f"{self.FOLDER}k/{self.n_folders}/"
                self.folders.insert(self.random.randint(0, len(self.folders)), folder)
            yield calls.put(f"{folder}{i}", self.value, lease=lease)

    def write(self, crowd: Crowd) -> Steps:
        """Send the writes that the store needs to be 98 % full."""
        port, depth = self.node.port, self.depth
        self.known_keys = []
        if self.count("large/") < len(self.LARGE_KEYS):
            large = [calls.put(key, self.large_value) for key in self.LARGE_KEYS]
            yield from crowd.write(port, "http", large, 1, ANSWER_S)
        yield from crowd.write(port, "http", self.puts(self.room() * 3 // 4, 0), depth, ANSWER_S)
        yield from crowd.write(port, "grpc", self.puts(self.room(), LEASE), depth, ANSWER_S)

    def fill(self) -> Steps:
        """Make the store 98 % full. A new cluster must accept all our writes. After greedy clients,
        it may need a moment to free their memory, so we try again."""
        crowd, is_new, deadline = Crowd(self.loop), self.n_folders == 0, 0.0
        least_room = math.inf
        # When this write is answered, the node has also applied those of clients that have left.
        yield from crowd.write(self.node.port, "grpc", [calls.grant(LEASE, LEASE_TTL)], 1, ANSWER_S)
        while (room := self.room()) > 0:
            if room < least_room:
                least_room, deadline = room, time.monotonic() + ANSWER_S * PATIENCE
            elif time.monotonic() > deadline:
                raise Wrong(f"the store is not full, but takes no keys: {dict(crowd.outcomes)}")
            yield from self.write(crowd)
            if is_new:
                expect(set(crowd.outcomes) - {"204", "grpc 0"}, set())
                is_new = False
