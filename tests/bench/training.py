"""Do what users do with a cluster, so that the compiler learns which code is hot.

    TEST_BINARY=PROGRAM python3 -m tests.bench.training

scripts/dist/build runs this with an instrumented program, to make the profile of a release. The
compiler favours the branches that were taken here, so add the paths whose speed matters. A profile
has counts and no times, so a slow client does no harm. The numbers of the fields are those of
proto/etcd.proto.
"""

import contextlib
import os
import random

from tests.bench.calls import Grpc, Http, batches, end_of
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command
from tests.lib.python.seated import Seat
from tests.lib.python.secret import Secret, SecretSeat

N_KEYS = 10_000
N_SINGLE = 200  # requests that are each sent after the answer to the previous one
N_LEASES = 500
N_WATCHES = 10
N_LISTS = 10
N_CONNECTIONS = 50
VALUE_SIZES = (8, 64, 256, 256, 1024)

APP = b"/app/"
ALL = {1: APP, 2: end_of(APP)}
LIST = {"Accept": "application/x-ndjson"}


class Training(Cluster):
    """Three nodes with --members. Unlike the clusters of tests, they have the real clock, because a
    static program cannot preload ours."""

    def __init__(self, has_secret):
        # With a long election timeout, a busy machine keeps its leader. A follower that is only
        # a little behind already gets a snapshot.
        super().__init__(0, {"tick_ms": 100, "election_ticks": 50, "snapshot_catchup_entries": 100}, start=False)
        self.env, self.login = {}, None
        if has_secret:
            self.secret = Secret(os.path.join(self.dir, "secret"))
            self.flags["secret"] = self.env["RAFTEXAMPLE_SECRET"] = self.secret.path
            self.tls = self.secret.context(self.secret.issue("root"))
            self.node_tls = self.secret.context(self.secret.issue("node"))
        seat = SecretSeat if has_secret else Seat
        self.nodes = self.listed = [seat(self, number) for number in (1, 2, 3)]

    def run(self, name, *words):
        """Run a command that takes the URL of the cluster."""
        url = client_url(*self.running())
        return command(*name.split(), url, *words, program=self.nodes[0].binary, env=self.env, cwd=self.dir)

    def bootstrap(self):
        for node in self.nodes:
            node.start()
        self.run("init")
        self.wait_ready()
        if self.tls:
            self.run("user add", "app", "--write", APP)
            self.login = os.path.join(self.dir, "app.pem")

    def client(self, kind, node):
        """Connect to a node with the class Grpc or Http, for a with statement."""
        return contextlib.closing(kind(node.port, None, set(), self.login and self.secret.context(self.login)))


def keys(n=N_KEYS):
    return [b"%s%d/key-%d" % (APP, i % 100, i) for i in random.sample(range(N_KEYS), n)]


def put(key):
    return {1: key, 2: random.randbytes(random.choice(VALUE_SIZES) // 2).hex().encode()}


def use_keys(etcd):
    etcd.many("KV/Put", map(put, keys()))
    etcd.many("KV/Put", map(put, keys(N_SINGLE)), at_once=1)
    etcd.many("KV/Range", ({1: key} for key in keys()))
    etcd.many("KV/Range", ({1: key} for key in keys(N_SINGLE)), at_once=1)
    etcd.many("KV/Range", ({1: key, 7: True} for key in keys(N_KEYS // 4)))
    etcd.many("KV/Range", (ALL | {1: key, 3: 20} for key in keys(N_SINGLE)))
    etcd.many("KV/Range", [ALL, ALL | {8: True}] * N_LISTS, at_once=1)


def use_transactions(etcd):
    """Compare and swap. Half of the conditions are false, because they have an old revision."""
    for batch in batches(keys(N_KEYS // 4)):
        answers = etcd.many("KV/Put", map(put, batch))
        revisions = [answer.messages(1)[0].numbers[3] - random.randrange(2) for answer in answers]
        etcd.many(
            "KV/Txn",
            (
                {1: {2: 2, 3: key, 6: revision}, 2: {2: put(key)}, 3: {1: {1: key}}}
                for key, revision in zip(batch, revisions, strict=True)
            ),
        )


def use_leases(etcd):
    leases = [answer.numbers[2] for answer in etcd.many("Lease/LeaseGrant", [{1: 600}] * N_LEASES)]
    etcd.many("KV/Put", (put(APP + b"leased/%d" % lease) | {3: lease} for lease in leases))
    etcd.stream(etcd.begin("Lease/LeaseKeepAlive"), [{1: lease} for lease in leases] * 20)
    etcd.many("Lease/LeaseRevoke", ({1: lease} for lease in leases))


def use_watches(etcd):
    watch = etcd.begin("Watch/Watch")
    etcd.stream(watch, [{1: ALL}] * N_WATCHES)
    watch.answers.clear()
    changed = keys(N_KEYS // 10)
    etcd.many("KV/DeleteRange", ({1: key} for key in changed))
    etcd.many("KV/Put", map(put, changed))
    n_events = 2 * len(changed) * N_WATCHES
    etcd.wait(lambda: sum(len(answer.strings.get(11, [])) for answer in watch.answers) == n_events)


def use_http(cluster, node):
    def requests(n):
        return [(key.decode(), {}) for key in keys(n)]

    with cluster.client(Http, node) as http:
        http.many("PUT", requests(N_KEYS // 2), 204)
        http.many("GET", requests(N_KEYS))
        for path, headers in requests(N_SINGLE):
            http.one("PUT", path, headers, 204)
            http.one("GET", path, headers)
        http.many("GET", [(APP.decode(), LIST)] * N_LISTS)
        with cluster.client(Http, node) as watch:
            watch.send("GET", [(APP.decode(), {"Accept": "text/event-stream"})])
            watch.read_events(b"event: synced")
            http.many("PUT", requests(N_KEYS // 10), 204)
            watch.read_events(b"event: put", N_KEYS // 10)
    for path, headers in requests(N_CONNECTIONS):
        with cluster.client(Http, node) as http:
            http.one("GET", path, headers)


def restart_nodes(cluster):
    """The first node misses many writes, so it catches up from a snapshot. The others replay their logs."""
    behind = cluster.followers()[0]
    assert behind.stop() == 0
    with cluster.client(Grpc, cluster.wait_leader()) as etcd:
        etcd.many("KV/Put", map(put, keys() + keys()))
    behind.start()
    cluster.wait_ready()
    for node in cluster.others(behind):
        assert node.stop() == 0
        node.start()
        cluster.wait_ready()


def copy_data(cluster):
    with open(os.path.join(cluster.dir, "keys.jsonl"), "w") as export:
        export.write(cluster.run("export", APP))
    cluster.run("import", export.name, "--from", APP, "--to", "/copy/")
    cluster.run("ls", "/copy/")
    cluster.run("changes", APP)
    cluster.run("del", "/copy/", "--prefix", "--yes")
    cluster.run("backup", "backup")
    member = ("--data-dir", "restored", "--members", cluster.nodes[0].url)
    command("restore", "backup", "--old-logins", *member, env=cluster.env, cwd=cluster.dir)


def train(has_secret):
    with Training(has_secret) as cluster:
        cluster.bootstrap()
        for node in (cluster.wait_leader(), cluster.followers()[0]):
            with cluster.client(Grpc, node) as etcd:
                use_keys(etcd)
                use_transactions(etcd)
                use_leases(etcd)
                use_watches(etcd)
            use_http(cluster, node)
        restart_nodes(cluster)
        copy_data(cluster)
        # A node that is killed writes no profile.
        for node in cluster.nodes:
            assert node.stop() == 0


if __name__ == "__main__":
    random.seed(1)
    train(has_secret=True)
    train(has_secret=False)
