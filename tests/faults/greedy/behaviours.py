"""What greedy clients do. Each behaviour draws its APIs, sizes and numbers from the seed, and
does a bounded amount of work. Its clients stay connected when it is done."""

import random
from collections.abc import Callable, Iterable, Iterator, Sequence
from typing import TypeVar

from tests.faults.greedy import calls
from tests.faults.greedy.ballast import Ballast
from tests.faults.greedy.calls import ALL, ETCD, FOLDER, KB, MB, PLAIN, Call
from tests.faults.greedy.clients import PACES, Crowd, Loop, Steps

T = TypeVar("T")

LARGE = [300 * KB, MB, 1500 * KB]  # sizes of values; a node accepts up to 1.5 MiB
WATCH_APIS = ALL + ["websocket"]
LEAK_PACES = ["fast", "fast", "fast", "windowless"]  # a client that does not read is stopped early
TLS_CLIENTS_MAX = 1000  # handshakes are slow, and these take the memory of 7,000 plain connections
ROOM_MAX = 40 * MB  # ballast that one behaviour may replace


class Greedy:
    """One run of a behaviour, with its choices and its clients."""

    def __init__(
        self,
        name: str,
        behaviour: Callable[[Greedy], Steps],
        seed: str,
        number: int,
        loop: Loop,
        ports: list[int],
        revision: Callable[[], int],
        ballast: Ballast | None,
    ) -> None:
        """Most clients use the first of `ports`. `revision` returns the current revision."""
        self.name, self.revision, self.ballast = name, revision, ballast
        self.room = 0  # bytes of ballast that this behaviour has deleted
        self.random = random.Random(seed)
        self.crowd = Crowd(loop)
        self.folder = f"{FOLDER}{number}/"
        self.key = self.folder + "key"
        self.lease = number + 1 << 32  # the first id for leases
        self.choices: list[str] = []
        self.ports = self.random.choice([ports[:1], ports[:1], ports])
        self.write_port = self.random.choice(ports)
        self.steps = behaviour(self)

    def draw(self, what: str, options: Sequence[T]) -> T:
        choice = self.random.choice(options)
        self.choices.append(f"{what}={choice}")
        return choice

    def value(self, size: int) -> bytes:
        """Return text, arbitrary bytes, or control characters, which grow sixfold in JSON."""
        kind = self.draw("bytes", ["text", "text", "binary", "control"])
        return self.random.randbytes(size) if kind == "binary" else (b"x" if kind == "text" else b"\1") * size

    def open(
        self,
        n: int,
        apis: list[str],
        call: Call,
        paces: Sequence[str] = tuple(PACES),
        depth: int = 1,
        withheld: int = 0,
    ) -> Steps:
        """Open `n` connections, each of which sends `call` `depth` times."""
        api, pace = self.draw("api", [*apis, "mixed"]), self.draw("reads", paces)
        if self.crowd.loop.tls:
            n = min(n, TLS_CLIENTS_MAX)
        for i in range(n):
            client = self.crowd.connect(
                self.ports[i % len(self.ports)], self.random.choice(apis) if api == "mixed" else api, pace
            )
            for _ in range(depth):
                client.request(call, withheld)
            if i * depth % 100 < depth:
                yield
        yield from self.crowd.settle()

    def write(self, requests: Iterable[Call], size: int, apis: list[str] = ALL) -> Steps:
        """Send writes of about `size` bytes each, and wait for their answers."""
        yield from self.crowd.write(self.write_port, self.draw("writer", apis), requests, min(4 * MB // size, 1000))

    def make_room(self, total: int) -> Steps:
        """Delete as much ballast as the keys of this behaviour need, so that the store stays
        about as full as it is."""
        deletions = []
        while self.ballast and self.ballast.folders and self.room < min(total, ROOM_MAX):
            deletions.append(calls.delete(self.ballast.folders.pop()))
            self.room += MB
        if deletions:
            yield from self.crowd.write(self.write_port, "http", deletions, 4)

    def fill(self, total: int, size: int, n_keys: int = MB) -> Steps:
        """Write `total` bytes to at most `n_keys` keys of the folder. If the node refuses most of
        them, write them again more gently, because the next steps need the data."""
        value, api, n = self.value(size), self.draw("writer", ALL), total // size
        yield from self.make_room(min(n, n_keys) * size)
        for in_flight in (4 * MB, 200 * KB):
            before = self.crowd.n_successes()
            puts = (calls.put(f"{self.folder}{i % n_keys}", value) for i in range(n))
            yield from self.crowd.write(self.write_port, api, puts, max(1, min(in_flight // size, 1000)))
            if self.crowd.n_successes() - before > n // 2:
                break

    def write_key(self, size: int, times: int = 1) -> Steps:
        yield from self.make_room(size)
        yield from self.write([calls.put(self.key, self.value(size))] * times, size)


def watchers(g: Greedy) -> Steps:
    """Many clients watch one large value."""
    yield from g.open(
        g.draw("clients", [150, 300, 600]), WATCH_APIS, calls.watch(g.key, previous=g.draw("previous", [False, True]))
    )
    yield from g.write_key(g.draw("size", LARGE), g.draw("writes", [2, 10]))


def deletion(g: Greedy) -> Steps:
    """A large folder is deleted while clients watch it with previous values."""
    yield from g.fill(g.draw("MB", [20, 40]) * MB, g.draw("size", [4 * KB, 50 * KB, MB]))
    yield from g.open(g.draw("clients", [24, 100]), WATCH_APIS, calls.watch(g.folder, True))
    yield from g.write([calls.delete(g.folder, g.draw("previous", [False, True]))], MB)


def history(g: Greedy) -> Steps:
    """Clients ask for the changes since an old revision, while the keys are overwritten."""
    start, size = g.revision(), g.draw("size", [2 * KB, 100 * KB, MB])
    yield from g.fill(8 * MB, size, n_keys=4)
    yield from g.open(g.draw("clients", [100, 300]), WATCH_APIS, calls.watch(g.folder, True, start))
    yield from g.open(50, PLAIN, calls.changes(g.folder, start))
    yield from g.fill(20 * MB, max(size, 20 * KB), n_keys=4)


def leaked_watches(g: Greedy) -> Steps:
    """Streams create watches and never cancel them. Then the watched key changes."""
    total, n = g.draw("watches", [60000, 200000]), g.draw("streams", [1, 10, 200])
    yield from g.open(n, [*ETCD, "websocket"], calls.watch(g.key, count=total // n), LEAK_PACES)
    yield from g.write_key(g.draw("size", [100, 20 * KB]))


def leaked_streams(g: Greedy) -> Steps:
    """Connections of HTTP/2 open streams and never close them."""
    total, n = g.draw("streams", [20000, 50000]), g.draw("connections", [1, 10, 200])
    yield from g.write([calls.grant(g.lease, 600)], KB, ETCD)
    if g.draw("of", ["watches", "watches", "keepalives"]) == "watches":
        yield from g.open(n, ["grpc", "http2"], calls.watch(g.key), LEAK_PACES, total // n)
    else:
        yield from g.open(n, ["grpc"], calls.keep_alive(g.lease), LEAK_PACES, total // n)
    yield from g.write_key(g.draw("size", [100, 20 * KB]))


def leaked_connections(g: Greedy) -> Steps:
    """Thousands of connections are never closed."""
    n, state = g.draw("clients", [1500, 4000]), g.draw("after", ["nothing", "get", "head", "watch"])
    yield from g.write_key(60 * KB)
    if state == "watch":
        yield from g.open(n, WATCH_APIS, calls.watch(g.key))
    elif state == "head":  # a long head without its end
        padded = Call(path=g.key, fields={"X-Padding": "x" * 15 * KB})
        yield from g.open(n, ["http"], padded, ["never"], withheld=2)
    else:
        yield from g.open(n, ALL, calls.get(g.key), ["fast"], depth=int(state == "get"))


def readers(g: Greedy) -> Steps:
    """Many clients read one large value at once, while it is replaced."""
    size, depth = g.draw("size", LARGE), g.draw("depth", [1, 1, 10, 100])
    for _ in range(2):
        yield from g.write_key(size)
        yield from g.open(max(300 // depth, 20), ALL, calls.get(g.key), depth=depth)


def pipelines(g: Greedy) -> Steps:
    """Clients send many small requests, long before they read the answers."""
    size = g.draw("size", [100, 4 * KB, 30 * KB])
    yield from g.write_key(size)
    is_write = g.draw("call", ["get", "put"]) == "put"
    call = calls.put(g.key, b"x" * min(size, KB), True) if is_write else calls.get(g.key)
    yield from g.open(g.draw("clients", [20, 100]), ALL, call, depth=300)


def ranges(g: Greedy) -> Steps:
    """Clients list a large folder, whose keys are then overwritten."""
    total, size = g.draw("MB", [10, 30]) * MB, g.draw("size", [3 * KB, 50 * KB, MB])
    yield from g.fill(total, size)
    yield from g.open(g.draw("clients", [20, 200]), ALL, calls.get(g.folder, g.draw("sorted", [False, True])))
    yield from g.fill(total, size)


def transactions(g: Greedy) -> Steps:
    """Small transactions have answers that are larger than the memory of a node."""
    yield from g.fill(3 * MB, g.draw("size", [10 * KB, *LARGE]))
    reads = [calls.get(g.folder)] * g.draw("ranges", [10, 127])
    writes = [calls.put(g.key, b"x")] * g.draw("writes", [0, 1])
    yield from g.open(g.draw("clients", [3, 60]), ETCD, calls.transaction(reads + writes))


def backups(g: Greedy) -> Steps:
    """Clients take backups, while the keys are overwritten."""
    size = g.draw("size", [20 * KB, MB])
    for _ in range(2):
        yield from g.fill(20 * MB, size)
        yield from g.open(g.draw("clients", [2, 30]), ETCD, calls.backup())


def undos(g: Greedy) -> Steps:
    """Many clients undo the same changes at once."""
    total, size = g.draw("MB", [4, 7]) * MB, g.draw("size", [KB, 20 * KB, MB])
    yield from g.fill(total, size)
    revision = g.revision()
    yield from g.fill(total, size - 1)
    yield from g.open(g.draw("clients", [3, 30, 100]), PLAIN, calls.undo(g.folder, revision))


def changing_sizes(g: Greedy) -> Steps:
    """Every other value shrinks, and the new values are too large for the gaps."""
    size = g.draw("size", [900, 3 * KB, 20 * KB, 100 * KB])
    n = min(40 * MB // size, 14000)
    yield from g.fill(n * size, size)
    yield from g.write((calls.put(f"{g.folder}{i}", b"") for i in range(0, n, 2)), KB)
    value = g.value(size * 7 // 3)
    yield from g.write((calls.put(f"{g.folder}{i}", value) for i in range(0, n, 4)), len(value))


def full_store(g: Greedy) -> Steps:
    """A client writes more than the store can hold, and then overwrites its keys."""
    size = g.draw("size", [10 * KB, *LARGE])
    yield from g.fill(100 * MB, size)
    yield from g.fill(g.draw("overwritten MB", [10, 30]) * MB, size)


def overwrites(g: Greedy) -> Steps:
    """A client overwrites a few keys, which fills history, log and snapshots."""
    yield from g.fill(g.draw("MB", [60, 150]) * MB, g.draw("size", [50 * KB, *LARGE]), n_keys=3)


def leases(g: Greedy) -> Steps:
    """A client takes a new lease for each write. Short leases expire all at once."""
    n, ttl = g.draw("leases", [5000, 20000]), g.draw("ttl", [2, 3600])
    by_grant = g.draw("by", ["grant", "X-TTL"]) == "grant"

    def batches() -> Iterator[Call]:
        for first in range(0, n, 1000):
            ids = range(g.lease + first, g.lease + first + 1000)
            yield from (calls.grant(lease, ttl) for lease in ids if by_grant)
            yield from (calls.put_expiring(f"{g.folder}{lease}", lease, ttl) for lease in ids)

    yield from g.write(batches(), KB, ETCD if by_grant else PLAIN)


def uploads(g: Greedy) -> Steps:
    """Many clients write large values at once."""
    size, depth = g.draw("size", [60 * KB, *LARGE]), g.draw("depth", [1, 1, 20])
    call = calls.put(g.key, g.value(size), g.draw("previous", [False, True]))
    yield from g.open(min(150 * MB // size, 1000) // depth, ALL, call, depth=depth)


def stalled_uploads(g: Greedy) -> Steps:
    """Many clients stop in the middle of a value, or just before its end."""
    size = g.draw("size", [60 * KB, *LARGE])
    call, withheld = calls.put(g.key, g.value(size)), g.draw("withheld", [1, size // 2])
    n = min(400 * MB // size, 2500)
    if g.draw("on", ["connections", "streams"]) == "connections":
        yield from g.open(n, ALL, call, ["fast"], withheld=withheld)
    else:
        yield from g.open(10, ["grpc", "http2"], call, ["fast"], n // 10, withheld)


BEHAVIOURS: dict[str, Callable[[Greedy], Steps]] = {
    behaviour.__name__.replace("_", "-"): behaviour
    for behaviour in (
        watchers,
        deletion,
        history,
        leaked_watches,
        leaked_streams,
        leaked_connections,
        readers,
        pipelines,
        ranges,
        transactions,
        backups,
        undos,
        changing_sizes,
        full_store,
        overwrites,
        leases,
        uploads,
        stalled_uploads,
    )
}
