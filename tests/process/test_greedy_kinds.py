"""The generated requests of tests/faults/greedy cover the API, and a node understands them."""

import unittest
from contextlib import closing

from tests.faults.greedy import calls
from tests.faults.greedy.ballast import LEASE, Ballast
from tests.faults.greedy.clients import Crowd, Loop
from tests.faults.greedy.definitions import HEADERS, MESSAGES, Field
from tests.faults.greedy.floods import kinds_of, leader_revision
from tests.faults.greedy.generated import HEADER_VALUES, KINDS, WAYS, Draft, Store, preparation, value_of
from tests.lib.python.cluster import Cluster

KEYS = [f"{Ballast.FOLDER}{i}" for i in range(4)]
LEASES = range(LEASE + 1, LEASE + 2)

# What a node answers to a request that it does not understand.
MALFORMED = {"400", "405", "431", "501", "grpc 3", "grpc 12", "reset 1", "ended"}

# We send these without a real URL or version, so that the cluster stays as it is. A write with
# Content-Range is always refused.
REFUSED = (
    "Cluster/MemberAdd",
    "Cluster/MemberUpdate",
    "MemberAddRequest.",
    "MemberUpdateRequest.",
    "Maintenance/Downgrade",
    "DowngradeRequest.",
    "?vote",
    "content-range",
)


def prepared_store(loop, node):
    puts = [calls.put(key, b"x") for key in KEYS]
    for _ in Crowd(loop).write(node.port, "grpc", puts + preparation(LEASES), 1, quiet_s=60):
        loop.turn()
    revision = int(node.put(KEYS[0], b"y").headers["etag"].strip('"'))
    return Store(KEYS, b"x", revision, revision - 1, LEASES, leader_revision(node))


def first_answer(loop, node, api, call):
    crowd = Crowd(loop)
    crowd.connect(node.port, api, "writer").request(call)
    while not crowd.outcomes:
        loop.turn()
    loop.disconnect()
    return next(iter(crowd.outcomes))


def is_understood(loop, node, kind):
    """The gateway also has the status 400 for a failed precondition, so we then ask gRPC."""
    draft = Draft(kind, prepared_store(loop, node), kind)
    # A name may be too long. A lock or campaign with the known name would wait.
    draft.picks = {"long": False, "since": "lately", "known name": "Lock" not in kind and "Campaign" not in kind}
    call = draft.call()
    return any(first_answer(loop, node, api, call) not in MALFORMED for api in draft.apis[::-1])


class GreedyKinds(unittest.TestCase):
    def test_50_seeds_have_all_kinds(self):
        self.assertEqual({kind for seed in range(7, 57) for kind in kinds_of(seed)}, set(KINDS))

    def test_each_request_of_the_proto_file_has_a_method(self):
        """This fails if we overlook a table of methods in the sources."""
        reached = {field.message for field in WAYS}
        requests = {name for name in MESSAGES if name.endswith("Request") and MESSAGES[name]}
        self.assertEqual(requests - reached, set())

    def test_each_header_with_a_value_is_found_in_the_sources(self):
        """This fails if we overlook a way to look up headers. Only the parser of HTTP/1 reads
        Transfer-Encoding."""
        self.assertEqual(set(HEADER_VALUES) - set(HEADERS), {"transfer-encoding"})

    def test_a_new_field_needs_a_value(self):
        new = Field("PutRequest", "bytes", "novelty", 99, False, False)
        with self.assertRaisesRegex(KeyError, "PutRequest.novelty needs a costly value"):
            value_of(Draft("KV/Put", Store(KEYS, b"x", 2, 1, LEASES, 0), ""), new, ())

    def test_a_node_understands_each_kind(self):
        with Cluster(1) as c, closing(Loop(None)) as loop:
            self.assertEqual(
                [kind for kind in KINDS if not kind.startswith(REFUSED) and not is_understood(loop, c[1], kind)], []
            )
