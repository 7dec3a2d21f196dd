"""Start this program in place of etcd, with etcd's flags and variables, and with
command lines that users of etcd often copy."""

import json
import os
import pathlib
import re
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.python.commands import run
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.proxy import FakeServer
from tests.lib.python.raw_http import Closed, http
from tests.lib.python.settings import BINARY, PATIENCE, ROOT
from tests.lib.python.tls import make_certificates, tls_context
from tests.lib.python.waiting import wait_for

# The timers of cluster.STEADY, in ms.
STEADY_ETCD = {"ETCD_HEARTBEAT_INTERVAL": "20", "ETCD_ELECTION_TIMEOUT": "10000"}


def url(port, scheme="http"):
    return "%s://127.0.0.1:%d" % (scheme, port)


class Member(Process):
    """A process with the settings of an etcd member."""

    def __init__(self, test, name, scheme="http"):
        super().__init__(os.path.join(test.dir, name + ".log"))
        self.test, self.name, self.scheme = test, name, scheme
        self.port, self.peer_port = free_port(), free_port()

    @property
    def peer_url(self):
        return url(self.peer_port, self.scheme)

    def flags(self, members, *more):
        return [
            "--name",
            self.name,
            "--listen-client-urls",
            url(self.port, self.scheme),
            "--advertise-client-urls",
            url(self.port, self.scheme),
            "--listen-peer-urls",
            self.peer_url,
            "--initial-advertise-peer-urls",
            self.peer_url,
            "--initial-cluster",
            ",".join("%s=%s" % (m.name, m.peer_url) for m in members),
            *more,
        ]

    def start(self, flags=(), env=None):
        self.spawn([self.test.etcd, *flags], self.test.dir, {**STEADY_ETCD, **(env or {})})
        self.test.addCleanup(self.kill)

    def wait_ready(self):
        self.wait(lambda: self.said("ready to serve client requests"), self.name)

    def call(self, path, **request):
        r = http(self.port, "POST", "/v3/" + path, json.dumps(request))
        self.test.assertEqual(r.status, 200, r)
        return json.loads(r.body)

    def members(self):
        """Return the members by name."""
        return {m.get("name"): m for m in self.call("cluster/member/list")["members"]}


class EtcdPlace(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="raftexample-etcd-")
        self.addCleanup(folder.cleanup)
        self.dir = folder.name
        self.etcd = os.path.join(self.dir, "etcd")
        os.symlink(BINARY, self.etcd)

    def run_etcd(self, *args, status=0, env=None):
        p = subprocess.run(
            [self.etcd, *args],
            cwd=self.dir,
            capture_output=True,
            text=True,
            timeout=60 * PATIENCE,
            env=dict(os.environ, **(env or {})),
            check=False,
        )
        self.assertEqual(p.returncode, status, p.stdout + p.stderr)
        return p.stdout + p.stderr

    def test_version_is_that_of_the_etcd_that_we_test_against(self):
        def found(path, pattern):
            return set(re.findall(pattern, pathlib.Path(ROOT, path).read_text()))

        (version,) = found("tests/foreign/etcd/go.mod", r"go.etcd.io/etcd/\S+ v(\S+)")
        self.assertEqual(found("tests/faults/robustness/go.mod", r"go.etcd.io/etcd/\S+ v(\S+)"), {version})
        self.assertEqual(found("docs/kubernetes-store.md", r"(?:etcd:|imageTag: )([\d.]+)-0"), {version})
        m = Member(self, "one")
        m.start(m.flags([m]))
        m.wait_ready()
        self.assertIn("etcd Version: %s\n" % version, self.run_etcd("--version"))
        self.assertEqual(m.call("maintenance/status")["version"], version)
        said = json.loads(http(m.port, "GET", "/version").body)
        self.assertEqual((said["etcdserver"], said["etcdcluster"]), (version, version.rpartition(".")[0] + ".0"))
        self.assertIn('server_version="%s"' % version, http(m.port, "GET", "/metrics").body.decode())

    def test_names_that_look_like_advice_are_logged_unchanged(self):
        name = "kept.--history a new id"
        os.mkdir(os.path.join(self.dir, name))
        m = Member(self, "one")
        m.start(m.flags([m], "--data-dir", name))
        m.wait_ready()
        self.assertEqual(m.stop(), 0)
        self.assertIn(name + "/", m.log())
        self.assertNotIn("kept.", m.log().replace(name, ""))

    def test_lowered_limit_gets_a_warning_and_the_error_of_etcd(self):
        m = Member(self, "one")
        m.start(m.flags([m], "--max-txn-ops=100000"))
        m.wait_ready()
        self.assertRegex(m.log(), '"warn".*--max-txn-ops=100000 is not in force: .* uses 10000"')
        read = {"request_range": {"key": "aw=="}}
        self.assertEqual(len(m.call("kv/txn", success=[read] * 10000)["responses"]), 10000)
        for txn in (
            {"success": [read] * 10001},
            {"compare": [{"key": "aw=="}] * 12000},
            {"failure": [{"request_txn": {"success": [read] * 12000}}]},
        ):
            r = http(m.port, "POST", "/v3/kv/txn", json.dumps(txn))
            self.assertEqual(
                (r.status, json.loads(r.body)["message"]), (400, "etcdserver: too many operations in txn request")
            )

    def test_revision_mode_does_not_compact_at_once(self):
        m = Member(self, "one")
        m.start(
            m.flags([m], "--auto-compaction-mode=revision", "--auto-compaction-retention=10", "--election-timeout=100")
        )
        m.wait_ready()
        first = m.call("kv/put", key="aw==")["header"]["revision"]
        for _ in range(50):
            m.call("kv/put", key="aw==")
        # The lease expires only after many ticks, each of which could have compacted.
        lease = m.call("lease/grant", TTL=1)["ID"]
        wait_for(lambda: m.call("lease/timetolive", ID=lease).get("TTL") == "-1", "the lease")
        self.assertEqual(m.call("kv/range", key="aw==", revision=first)["count"], "1")

    def test_errors_name_the_flags_of_etcd(self):
        m = Member(self, "one")
        m.port = m.peer_port
        self.assertIn(
            "--listen-client-urls: %d is this node's peer port" % m.port, self.run_etcd(*m.flags([m]), status=1)
        )

    def test_names_with_spaces_and_umlauts(self):
        members = [Member(self, n) for n in ("Büro 1", "Bob's rack keys", "東京")]
        for m in members:
            m.start(m.flags(members))
        for m in members:
            m.wait_ready()
            wait_for(lambda m=m: set(m.members()) == {o.name for o in members}, "their names")
        members[0].wait_said("raftexample '--name=Büro 1' --id=2 ")
        self.assertEqual(members[0].stop(), 0)
        members[0].start(members[0].flags(members))
        members[0].wait_ready()
        self.assertEqual(members[0].members()["Büro 1"]["ID"], "2")

    def test_cluster_restart_and_new_member(self):
        members = [Member(self, n) for n in ("infra2", "infra1", "infra3")]
        for m in members:
            # The order of the list differs between the members.
            m.start(
                m.flags(
                    [m] + [o for o in members if o is not m],
                    "--enable-pprof",
                    "--logger=zap",
                    "--initial-cluster-state",
                    "new",
                )
            )
        for m in members:
            m.wait_ready()
        members[0].wait_said("no effect in this program: enable-pprof, logger")
        members[0].wait_said("raftexample --name=infra2 --id=2 --cluster=1=http:")
        self.assertEqual(http(members[0].port, "PUT", "/a", "1").status, 204)
        for path in ("/v2/keys/lock?prevExist=false", "/v1/kv/lock?acquire=1"):
            self.assertEqual(http(members[0].port, "PUT", path, "value=1").status, 404)
        wait_for(
            lambda: (
                {n: m["ID"] for n, m in members[0].members().items()} == {"infra1": "1", "infra2": "2", "infra3": "3"}
            ),
            "their names",
        )

        # If there is data, flags about the cluster are ignored.
        first = members[0]
        self.assertEqual(first.stop(), 0)
        first.start(first.flags([first], "--initial-cluster-state=existing"))
        first.wait_ready()
        self.assertEqual(http(first.port, "GET", "/a").body, b"1")

        # Use the variables that `etcdctl member add` prints. The new node may be
        # started before it is added.
        new = Member(self, "infra4")
        env = {
            "ETCD_NAME": new.name,
            "ETCD_INITIAL_CLUSTER_STATE": "existing",
            "ETCD_INITIAL_ADVERTISE_PEER_URLS": new.peer_url,
            "ETCD_INITIAL_CLUSTER": ",".join("%s=%s" % (m.name, m.peer_url) for m in members + [new]),
        }
        args = [
            "--listen-client-urls",
            url(new.port),
            "--listen-peer-urls",
            new.peer_url,
            "--wal-dir",
            os.path.join(self.dir, "log"),
        ]
        new.start(args, env)
        self.assertEqual(new.wait_exit(), 1)
        new.wait_said("etcdctl member add NAME --peer-urls=" + new.peer_url)
        first.call("cluster/member/add", peerURLs=[new.peer_url])
        # Simulate a node that died during its first start.
        os.makedirs(os.path.join(self.dir, "infra4.etcd", "raftexample-4-snap"))
        new.start(args, env)
        new.wait_ready()
        wait_for(lambda: http(new.port, "GET", "/a").body == b"1", "the data")
        wait_for(lambda: first.members().get("infra4", {}).get("ID") == "4", "its name")
        self.assertEqual(new.stop(), 0)
        new.start(args, env)
        new.wait_ready()
        self.assertEqual(http(new.port, "GET", "/a").body, b"1")

    def test_state_auto(self):
        """With the same flags, members found a cluster, and one returns from an empty
        disk. Commands show and accept their names."""
        members = first, _, last = [Member(self, n) for n in "abc"]
        # A founding takes three election timeouts.
        more = ("--initial-cluster-state=auto", "--heartbeat-interval=20", "--election-timeout=500")
        for m in members:
            m.start(m.flags(members, *more))
        wait_for(lambda: last.said("ready to serve") and http(last.port, "PUT", "/a", "1").status == 204, "a write")
        last.kill()
        shutil.rmtree(os.path.join(self.dir, "c.etcd"))
        last.start(last.flags(members, *more))
        wait_for(lambda: last.said("ready to serve") and http(last.port, "GET", "/a").body == b"1", "the data")

        def command(*words):
            return run(*words, env={"RAFTEXAMPLE_URL": url(first.port)})

        def table():
            rows = [line.split() for line in command("member", "list").stdout.splitlines()]
            return {row[0]: row[1:] for row in rows}

        rows = wait_for(lambda: set(t := table()) == {"NAME", "a", "b", "c"} and t, "the names")
        self.assertEqual(rows["NAME"], ["ROLE", "STATE", "PEER-URL", "CLIENT-URL", "ID"])
        self.assertEqual(rows["c"][2:4], [last.peer_url, url(last.port)])
        self.assertGreater(int(rows["c"][4]), 3)
        wait_for(lambda: command("move-leader", "c").stdout == "member c leads\n", "c to lead")
        wait_for(lambda: 'no member has the name "d"' in command("member", "remove", "d").stderr, "the refusal")
        self.assertIn("--in-place", self.run_etcd(*first.flags(members, *more, "--force-new-cluster"), status=1))

    def test_forced_new_cluster(self):
        """One of three members continues alone, once for each use of the flag."""
        members = [Member(self, n) for n in "abc"]
        for m in members:
            m.start(m.flags(members, "--force-new-cluster"))
        for m in members:
            m.wait_ready()
        last = members[2]
        last.wait_said("no effect on a new member")
        for i in range(20):
            self.assertEqual(http(last.port, "PUT", "/%d" % i, "1").status, 204)
        revision = int(last.call("kv/range", key="Lw==")["header"]["revision"])
        for m in members:
            m.kill()

        # A flag that was present at the first start does not remove members.
        flags = last.flags(members, "--force-new-cluster")
        last.start(flags)
        wait_for(lambda: "took effect at an earlier start" in last.log(), "the line")
        last.kill()
        last.start(last.flags(members))
        wait_for(lambda: "serves clients" in last.log(), "the start")
        last.kill()

        last.start(flags)
        last.wait_ready()
        last.wait_said("without the 2 other members")
        wait_for(lambda: list(last.members()) == ["c"], "its name")
        for i in range(20):
            self.assertEqual(http(last.port, "GET", "/%d" % i).body, b"1")
        self.assertEqual(http(last.port, "PUT", "/new", "1").status, 204)
        now = int(last.call("kv/range", key="Lw==")["header"]["revision"])
        self.assertGreater(now, revision + 10**9)

        # The unit file still lists all three.
        self.assertEqual(last.stop(), 0)
        last.start(last.flags(members))
        last.wait_ready()
        self.assertEqual(http(last.port, "GET", "/new").body, b"1")
        self.assertEqual(last.stop(), 0)
        last.start(flags)
        last.wait_ready()

        # A member of the old cluster cannot return, and a new one can join.
        members[0].start(members[0].flags(members))
        new = Member(self, "d")
        last.call("cluster/member/add", peerURLs=[new.peer_url])
        new.start(new.flags([last, new], "--initial-cluster-state=existing"))
        new.wait_ready()
        wait_for(lambda: http(new.port, "GET", "/new").body == b"1", "the data")
        self.assertEqual(last.stop(), 0)
        last.start(flags)
        last.wait_ready()
        wait_for(lambda: set(last.members()) == {"c", "d"}, "both names")

    def test_founders_that_died_at_their_first_start(self):
        """Founders that left empty directories still form one cluster."""
        members = [Member(self, n) for n in "abc"]
        for i, m in enumerate(members, 1):
            os.makedirs(os.path.join(self.dir, m.name + ".etcd", "raftexample-%d" % i))
            m.start(m.flags(members))
        for m in members:
            m.wait_ready()
            self.assertEqual(len(m.call("cluster/member/list")["members"]), 3)

    def test_new_member_waits_for_the_cluster(self):
        old, new = Member(self, "old"), Member(self, "new")
        new.start(new.flags([old, new], "--initial-cluster-state=existing"))
        wait_for(lambda: "waiting for the cluster" in new.log(), "the line")
        self.assertEqual(new.stop(), 0)
        new.start(new.flags([old, new], "--initial-cluster-state=existing"))
        old.start(old.flags([old]))
        old.wait_ready()
        self.assertEqual(new.wait_exit(), 1)
        new.wait_said("has no member with the URL " + new.peer_url)

    def test_new_members_that_wait_for_each_other(self):
        members = [Member(self, n) for n in "ab"]
        for m in members:
            m.start(m.flags(members, "--initial-cluster-state=existing"))
        for m in members:
            wait_for(lambda m=m: 'start them with \\"new\\"' in m.log(), "the advice")

    def test_no_first_start_beside_etcd(self):
        """A member without data is refused while another one responds like etcd.
        tests/foreign/backups does the same with the data of a real etcd."""

        def respond(request):
            request.reply(200 if request.command == "GET" else 501, '{"etcdserver":"3.5.21","etcdcluster":"3.5.0"}')

        members = own, _, other = [Member(self, n) for n in "abc"]
        with FakeServer(respond, other.peer_port):
            for state in ("new", "existing"):
                said = self.run_etcd(*own.flags(members, "--initial-cluster-state", state), status=1)
                self.assertIn("the member at %s still runs etcd" % other.peer_url, said)
                self.assertFalse(os.path.exists(os.path.join(self.dir, "a.etcd")))

    def test_machine_with_a_new_address(self):
        """A member with a new address continues regardless of --initial-cluster. Its
        URL is updated with etcdctl."""
        members = [Member(self, n) for n in "abc"]
        for m in members:
            m.start(m.flags(members))
        for m in members:
            m.wait_ready()
        moved = members[1]
        # The first snapshot records the URLs of the founders.
        wait_for(
            lambda: json.loads(http(moved.peer_port, "GET", "/status").body)["pending"] == [], "the first snapshot"
        )
        for other in (members[0], members[2]):  # also without the previous leader
            self.assertEqual(moved.stop(), 0)
            moved.peer_port = free_port()
            # --initial-cluster may contain only this member, or all of them.
            moved.start(moved.flags([moved] if other is members[0] else members))
            moved.wait_ready()
            self.assertEqual(http(moved.port, "PUT", "/a", moved.peer_url).status, 204)
            self.assertEqual(other.stop(), 0)
            wait_for(lambda: http(moved.port, "PUT", "/b", "1").status == 204, "a majority")
            other.start(other.flags(members))
            other.wait_ready()
            moved.wait_said("set its new URL with etcdctl member update")
        moved.call("cluster/member/update", ID="2", peerURLs=[moved.peer_url])
        wait_for(lambda: members[0].members()["b"]["peerURLs"] == [moved.peer_url], "its URL")
        for m in members:
            for word in ("--join", "--moved", "raftexample member"):
                self.assertNotIn(word, m.log())

    def test_only_variables(self):
        """Start a member only with variables, as Debian's service does."""
        node = Member(self, "host1")
        second = free_port()
        node.start(
            env={
                "ETCD_NAME": "host1",
                "ETCD_DATA_DIR": os.path.join(self.dir, "d"),
                "ETCD_LISTEN_CLIENT_URLS": url(node.port),
                "ETCD_ADVERTISE_CLIENT_URLS": url(node.port),
                "ETCD_LISTEN_PEER_URLS": "%s,%s" % (node.peer_url, url(second)),
            }
        )
        node.wait_ready()
        for port in (node.peer_port, second):
            self.assertEqual(http(port, "GET", "/readyz").body, b"ok\n")
        wait_for(lambda: list(node.members()) == ["host1"], "its name")
        self.assertIn("raftexample-1", os.listdir(os.path.join(self.dir, "d")))

    def test_log_goes_to_files(self):
        node = Member(self, "a")
        paths = [os.path.join(self.dir, n) for n in ("1.log", "2.log")]
        with open(paths[0], "w", encoding="utf-8") as f:
            f.write('{"level":"info","ts":"-","caller":"-","msg":"an earlier start"}\n')
        node.start(node.flags([node], "--log-outputs", ",".join(["stdout", *paths])))
        node.wait_ready()
        self.assertEqual(node.stop(), 0)
        for path in paths:
            with open(path, encoding="utf-8") as f:
                lines = [json.loads(line) for line in f]
            self.assertEqual(list(lines[0]), ["level", "ts", "caller", "msg"])
            self.assertEqual(lines[0]["msg"] == "an earlier start", path == paths[0])
            self.assertEqual(lines[-1]["msg"], "stopped, status 0")
        said = self.run_etcd("--log-outputs=/missing/log", status=1)
        self.assertIn("write the log to /missing/log", said)

    def test_manifest_of_kubeadm(self):
        certs = os.path.join(self.dir, "pki")
        make_certificates(certs)
        files = {n: os.path.join(certs, n) for n in ("node.pem", "node.key", "ca.pem")}
        node = Member(self, "cp1", "https")
        metrics, second = free_port(), free_port()
        node.start(
            [
                "--advertise-client-urls=" + url(node.port, "https"),
                "--cert-file=" + files["node.pem"],
                "--client-cert-auth=true",
                "--data-dir=" + os.path.join(self.dir, "data"),
                "--feature-gates=InitialCorruptCheck=true",
                "--initial-advertise-peer-urls=" + node.peer_url,
                "--initial-cluster=cp1=" + node.peer_url,
                "--key-file=" + files["node.key"],
                "--listen-client-urls=%s,%s" % (url(node.port, "https"), url(second, "https")),
                "--listen-metrics-urls=" + url(metrics),
                "--listen-peer-urls=" + node.peer_url,
                "--name=cp1",
                "--peer-cert-file=" + files["node.pem"],
                "--peer-client-cert-auth=true",
                "--peer-key-file=" + files["node.key"],
                "--peer-trusted-ca-file=" + files["ca.pem"],
                "--snapshot-count=10000",
                "--trusted-ca-file=" + files["ca.pem"],
                "--watch-progress-notify-interval=5s",
            ]
        )
        node.wait_ready()
        for probe in ("/livez", "/readyz", "/health?serializable=true"):
            self.assertEqual(http(metrics, "GET", probe).status, 200, probe)
        for port in (node.port, second):
            self.assertEqual(http(port, "GET", "/version", tls=tls_context(certs)).status, 200)
            with self.assertRaises((OSError, Closed)):
                http(port, "GET", "/version", tls=tls_context(certs, has_cert=False))

    def test_probes_without_a_majority(self):
        """Probes are answered at once on each port, also by a node that has never had a
        leader."""
        node, away = Member(self, "a"), Member(self, "b")
        metrics = free_port()
        node.start(node.flags([node, away], "--listen-metrics-urls=" + url(metrics)))
        wait_for(lambda: "serves clients at" in node.log(), "its ports")
        for port in (node.port, node.peer_port, metrics):
            for page, status in (
                ("/livez", 200),
                ("/health?serializable=true", 200),
                ("/health", 503),
                ("/readyz", 503),
                ("/metrics", 200),
                ("/version", 200),
            ):
                with self.subTest(port=port, page=page):
                    self.assertEqual(http(port, "GET", page, timeout=3).status, status)

    def test_what_does_not_start(self):
        """Wrong command lines lead to etcd's exit codes."""
        self.assertIn("etcd Version: 3.", self.run_etcd("--version"))
        self.assertIn("--initial-cluster", self.run_etcd("--help"))
        self.assertIn("no such flag", self.run_etcd("--nmae=a", status=2))
        self.assertIn(
            "is not in --initial-cluster", self.run_etcd("--name=a", "--initial-cluster=b=http://127.0.0.1:1", status=1)
        )
        data = os.path.join(self.dir, "data")
        os.makedirs(os.path.join(data, "member", "wal"))
        self.assertIn("the data of an etcd server", self.run_etcd("--data-dir", data, status=1))
        self.assertEqual(os.listdir(data), ["member"])
        shutil.rmtree(data)
