"""A crowd of clients that all send one kind of generated request (generated.py) to a full store."""

import itertools
import math
import random
from collections.abc import Iterator
from contextlib import closing, contextmanager

from tests.faults.greedy import calls
from tests.faults.greedy.ballast import LEASE, Ballast
from tests.faults.greedy.behaviours import Greedy
from tests.faults.greedy.calls import KB, MB, Call
from tests.faults.greedy.clients import Client, Crowd, Steps
from tests.faults.greedy.generated import KINDS, LEADER_KEY, Draft, Store, preparation
from tests.faults.greedy.modest import Grpc
from tests.lib.python.cluster import Node
from tests.lib.python.settings import PATIENCE

KINDS_PER_SEED = 9
N_CLIENTS = 110
LEASES = range(LEASE + 1, LEASE + 1 + N_CLIENTS)
OPS_MAX = 20000  # in all requests of a crowd
BYTES_MAX = 160 * MB  # likewise; this is more than a node has free
DISTINCT_BYTES_MAX = 20 * MB  # beyond this, the clients repeat their requests
OVERWRITTEN = 400 * KB  # before the crowd comes, and again while it is there
LARGE = 300 * KB  # a request of this size overflows the buffer of a new connection
N_STALLED_TURNS = 5  # of our loop; enough for the clients to send a small request

# A node holds the most at the beginning, when all requests have arrived. The clients do not stay
# until it has worked through them.
FLOOD_S = 2 * PATIENCE


def kinds_of(seed: int) -> list[str]:
    """Return the next kinds of a fixed order, so that consecutive seeds go through all of them."""
    order = random.Random("kinds").sample(sorted(KINDS), len(KINDS))
    return [order[(seed * KINDS_PER_SEED + i) % len(order)] for i in range(KINDS_PER_SEED)]


def overwrite_some(g: Greedy, ballast: Ballast, keys: list[str]) -> Steps:
    """Make changes for watches to report, and old versions for requests to read or restore."""
    puts = [calls.put(key, ballast.value) for key in keys[: math.ceil(OVERWRITTEN / ballast.size)]]
    yield from Crowd(g.crowd.loop).write(g.write_port, "http", puts, ballast.depth)


def leader_revision(node: Node) -> int:
    """Return 0 if the store had no room for the leader of the election."""
    with closing(Grpc(node)) as grpc:
        return sum(kv.numbers[2] for kv in grpc.ask(calls.get(LEADER_KEY)).messages(2))


def size_of(call: Call, api: str) -> int:
    encoded = getattr(call, api)
    return len(encoded) if isinstance(encoded, bytes) else sum(map(len, encoded))


def use_before(clients: list[Client]) -> Steps:
    """Send a burst of requests on each connection, as in a pool that has been in use for a while.
    The kernel enlarges a buffer only if the node reads it quickly, so the clients take turns."""
    call = calls.padded_read(30 * KB)
    for client in clients:
        pace, client.pace = client.pace, "writer"
        for _ in range(16):
            client.request(call)
        while client.n_waiting:
            yield
        client.pace = pace


@contextmanager
def stalled(nodes: list[Node]) -> Iterator[None]:
    """Stop the nodes for a moment, as the limit on a container's processor time does. Otherwise
    they would serve each request before we have sent the next, and none would arrive together."""
    for node in nodes:
        node.pause()
    try:
        yield
    finally:
        for node in nodes:
            node.resume()


def flood(g: Greedy) -> Steps:
    """The name of `g` is the kind."""
    assert g.ballast
    yield from Crowd(g.crowd.loop).write(g.write_port, "grpc", preparation(LEASES), N_CLIENTS)
    keys, past = g.ballast.keys(), g.revision()
    yield from overwrite_some(g, g.ballast, keys)
    store = Store(keys, g.ballast.value, g.revision(), past, LEASES, leader_revision(g.ballast.node))
    draft = Draft(g.name, store, str(g.random.random()))
    first = draft.call()
    api = g.draw("api", draft.apis)
    size = size_of(first, api)
    g.choices += [f"{what}={choice}" for what, choice in draft.picks.items() if choice is not False]

    depth = 1 if api == "websocket" else g.draw("depth", [1, 10])
    n_requests = min(N_CLIENTS * depth, BYTES_MAX // size, OPS_MAX // draft.n_ops)
    n_distinct = min(n_requests, DISTINCT_BYTES_MAX // size)
    requests: Iterator[Call] = itertools.cycle([draft.call() for _ in range(n_distinct)])

    g.crowd.has_small_buffers = False
    pace = g.draw("reads", ["fast", "slow", "never"])
    clients = [g.crowd.connect(g.ports[i % len(g.ports)], api, pace) for i in range(min(N_CLIENTS, n_requests))]
    if size > LARGE and api in ("http", "gateway"):
        yield from use_before(clients)
    while any(client.handshake_events or client.out for client in clients if not client.is_closed):
        yield
    with stalled(g.ballast.node.cluster.nodes):
        for client in itertools.islice(itertools.cycle(clients), n_requests):
            if not client.is_closed:
                client.request(next(requests))
        for _ in range(N_STALLED_TURNS):
            yield
    yield from g.crowd.settle(FLOOD_S)
    yield from overwrite_some(g, g.ballast, keys)
