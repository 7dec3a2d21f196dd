"""Take over a running cluster: members of an etcd cluster are restarted as this program
with the same flags, and later as etcd again."""

import functools
import json
import os
import shutil
import tempfile
import unittest

from tests.foreign.backups import both_kinds
from tests.foreign.backups.both_kinds import all_keys, ctl, ctl_json, leases, new_lease, put, with_lease
from tests.lib.python import commands, golang
from tests.lib.python.etcd import Release, releases, run
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import http
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for


def prepare():
    """Return the usual releases of etcd, and 3.5 with the tools of 3.4."""
    server = golang.program(golang.ETCD, os.path.join(os.path.dirname(__file__), "etcd-3.5"))
    return [*releases(), Release("3.5", server, "etcdctl", "etcdctl")]


each_release = functools.partial(both_kinds.each_release, available=prepare)


def call(member, method, **body):
    """Return the response to a call of etcd's API, or None if it fails."""
    r = http(member.port, "POST", "/v3/" + method, json.dumps(body))
    return json.loads(r.body) if r.status == 200 else None


def initial_cluster(members):
    return "--initial-cluster=" + ",".join("%s=%s" % (m.name, m.peer_url) for m in members)


class Member(Process):
    def __init__(self, test, name):
        super().__init__(os.path.join(test.dir, name + ".log"))
        self.test, self.name = test, name
        self.data = os.path.join(test.dir, name)
        self.port, self.peer_port = free_port(), free_port()

    @property
    def peer_url(self):
        return "http://127.0.0.1:%d" % self.peer_port

    def start(self, program, members, *more):
        url = "http://127.0.0.1:%d" % self.port
        self.spawn(
            [
                *program,
                "--name=" + self.name,
                "--data-dir=" + self.data,
                "--listen-client-urls=" + url,
                "--advertise-client-urls=" + url,
                "--listen-peer-urls=" + self.peer_url,
                "--initial-advertise-peer-urls=" + self.peer_url,
                initial_cluster(members),
                *more,
            ]
        )
        self.test.addCleanup(self.kill)

    def answers(self):
        try:
            return http(self.port, "GET", "/health").status == 200
        except OSError:
            return False

    def wait_ready(self):
        self.wait(self.answers, self.name)

    def give_back(self):
        os.rename(self.data + "/member.etcd", self.data + "/member")


def run_all(members, program, *more):
    for m in members:
        m.start(program, members, *more)
    for m in members:
        m.wait_ready()


def stop_all(members):
    for m in members:
        assert m.stop() in (0, -15), m


def stop_when_applied(members):
    for m in members:
        all_keys(m)  # waits for all earlier entries
    stop_all(members)


class Takeover(unittest.TestCase):
    ours = (BINARY, "etcd")

    def found(self, release, names):
        """Create a cluster of etcd with keys, a lease and, if this release has it, data
        of the v2 API."""
        folder = tempfile.TemporaryDirectory(prefix="raftexample-takeover-")
        self.addCleanup(folder.cleanup)
        self.dir = folder.name
        self.etcd = (release.server,)
        self.v2 = ("--enable-v2",) if release.name < "3.6" else ()
        members = [Member(self, name) for name in names]
        run_all(members, self.etcd, *self.v2)
        put(members[0], *((b"key %d" % i, b"value %d" % i) for i in range(50)))
        with_lease(members[0], new_lease(members[0]))
        for name in "abc" if self.v2 else "":
            self.assertEqual(
                http(
                    members[0].port,
                    "PUT",
                    "/v2/keys/" + name,
                    "value=1",
                    headers={"Content-Type": "application/x-www-form-urlencoded"},
                ).status,
                201,
            )
        return members, all_keys(members[0])["kvs"], leases(members[0])

    def check_v2(self, member):
        self.assertEqual(bool(member.said("3 keys of the old v2 API")), bool(self.v2))

    def check_takeover(self, members, keys, held):
        run_all(members, self.ours)
        for m in members:
            self.assertEqual(all_keys(m)["kvs"], keys)
            self.assertEqual(leases(m), held)
            self.assertCountEqual(
                [found["peerURLs"] for found in ctl_json(m, "member", "list")["members"]],
                [[other.peer_url] for other in members],
            )
        stop_all(members)

    @each_release
    def test_last_requests_write_no_key(self, release):
        """etcd 3.4 does not record that it has applied them."""
        members, keys, _ = self.found(release, ["a", "b", "c"])
        stop_all(members)
        run_all(members, self.etcd)
        ctl(members[0], "del", "missing")
        ctl(members[0], "txn", stdin=b'version("missing") = "1"\n\nput a 1\n\n\n')
        ctl(members[0], "lease", "revoke", "%x" % new_lease(members[0]))
        new_lease(members[0])
        held = leases(members[0])
        stop_when_applied(members)
        self.check_takeover(members, keys, held)

    @each_release
    def test_crash_long_ago(self, release):
        """A crash in the second file of the log leaves a temporary file for good."""
        (member,), keys, held = self.found(release, ["a"])
        for _ in range(70):  # the lease is missing, so only the log grows
            call(member, "kv/put", key="YQ==", value="YWFh" * 340000, lease=1)
        member.wait(lambda: os.path.exists(member.data + "/member/wal/1.tmp"), "the next file")
        self.assertIn("etcd is running", run(*self.ours, "--data-dir=" + member.data, status=1))
        member.kill()
        run_all([member], self.etcd)
        stop_when_applied([member])
        self.check_takeover([member], keys, held)

    def miss_a_new_name(self, release):
        """Ids follow from the names, so the last member would take the id of the first."""
        members, keys, _ = self.found(release, ["a", "b", "c"])
        renamed, second, stale = members
        stop_when_applied([stale, renamed])
        renamed.name = "d"
        run_all([renamed], self.etcd)
        stop_when_applied([renamed, second])
        return members, keys

    @each_release
    def test_outdated_member_starts_first(self, release):
        members, keys = self.miss_a_new_name(release)
        *others, stale = members
        stale.start(self.ours, members)
        stale.wait_said("taken over")
        run_all(others, self.ours)
        stale.wait_said("another cluster")
        self.assertEqual(all_keys(others[0])["kvs"], keys)

    @each_release
    def test_outdated_member_starts_last(self, release):
        members, keys = self.miss_a_new_name(release)
        *others, stale = members
        run_all(others, self.ours)
        stale.start(self.ours, members)
        self.assertEqual(stale.wait_exit(), 1)
        self.assertTrue(stale.said("member remove and member add"))
        self.assertEqual(os.listdir(stale.data), ["member"])
        os.rename(stale.data + "/member", stale.data + "/member.old")
        ctl(others[0], "member", "remove", "2")
        ctl(others[0], "member", "add", stale.name, "--peer-urls=" + stale.peer_url)
        stale.start(self.ours, members, "--initial-cluster-state=existing")
        stale.wait_ready()
        self.assertEqual(all_keys(stale)["kvs"], keys)

    @each_release
    def test_promoted_learner(self, release):
        """kubeadm adds members this way. The database of etcd 3.5 misses the promotion."""
        (first,), keys, held = self.found(release, ["b"])
        second = Member(self, "a")
        added = call(first, "cluster/member/add", peerURLs=[second.peer_url], isLearner=True)
        second.start(self.etcd, [first, second], "--initial-cluster-state=existing")
        wait_for(lambda: call(first, "cluster/member/promote", ID=added["member"]["ID"]), "its vote")
        second.wait_ready()
        stop_when_applied([first, second])
        self.check_takeover([first, second], keys, held)

    @each_release
    def test_restored_cluster(self, release):
        """After a restore by etcdctl 3.4, the database also lists the old members."""
        (old,), keys, held = self.found(release, ["old"])
        backup = os.path.join(self.dir, "backup")
        release.save(old.port, backup)
        stop_all([old])
        members = [Member(self, name) for name in "abc"]
        for has_run in (True, False):
            for m in members:
                shutil.rmtree(m.data, ignore_errors=True)
                run(
                    release.tool,
                    "snapshot",
                    "restore",
                    backup,
                    "--name=" + m.name,
                    "--data-dir=" + m.data,
                    "--initial-advertise-peer-urls=" + m.peer_url,
                    initial_cluster(members),
                )
            if has_run:
                run_all(members, self.etcd)
                stop_when_applied(members)
            self.check_takeover(members, keys, held)

    @each_release
    def test_sole_member_with_another_name_and_address(self, release):
        """--wal-dir names the usual place, which is renamed by the takeover."""
        (member,), keys, held = self.found(release, ["old"])
        stop_all([member])
        member.name, member.peer_port = "new", free_port()
        for program in (self.etcd, self.ours, self.ours):
            run_all([member], program, "--wal-dir=%s/member/wal" % member.data)
            self.assertEqual(all_keys(member)["kvs"], keys)
            self.assertEqual(leases(member), held)
            if program == self.ours and member.said("taken over"):
                self.check_v2(member)
            stop_all([member])
        member.give_back()
        run_all([member], self.etcd)
        self.assertEqual(all_keys(member)["kvs"], keys)

    @each_release
    def test_data_of_an_image(self, release):
        """The directory is in the lower layer of an overlayfs, as in a container image,
        so its subdirectories cannot be renamed."""
        (member,), keys, _ = self.found(release, ["a"])
        stop_all([member])
        dirs = {name: os.path.join(self.dir, name) for name in ("upper", "work", "merged")}
        for path in dirs.values():
            os.mkdir(path)
        layers = "lowerdir=%s,upperdir=%s,workdir=%s" % (member.data, dirs["upper"], dirs["work"])
        if commands.run("-t", "overlay", "overlay", "-o", layers, dirs["merged"], program="mount").returncode != 0:
            self.skipTest("no overlayfs can be mounted")
        self.addCleanup(run, "umount", dirs["merged"])
        member.data = dirs["merged"]
        for program in (self.ours, self.ours):
            run_all([member], program)
            self.assertEqual(all_keys(member)["kvs"], keys)
            stop_all([member])
        member.give_back()
        run_all([member], self.etcd)
        self.assertEqual(all_keys(member)["kvs"], keys)
        stop_all([member])

    @each_release
    def test_three_members(self, release):
        members, keys, held = self.found(release, ["c", "a", "b"])
        # One member gets a new address, which is announced to the others with etcdctl.
        moved = members[1]
        listed = json.loads(ctl(moved, "member", "list", "-w", "json"))["members"]
        member_id = next(m["ID"] for m in listed if m["name"] == moved.name)
        stop_all([moved])
        moved.peer_port = free_port()
        ctl(members[0], "member", "update", "%x" % member_id, "--peer-urls=" + moved.peer_url)
        moved.start(self.etcd, members)
        moved.wait_ready()
        put(members[0], (b"last", b"1"))
        keys = all_keys(moved)["kvs"]
        stop_all(members)
        for _ in range(2):
            self.check_takeover(members, keys, held)
        for m in members:
            m.give_back()
        run_all(members, self.etcd)
        self.assertEqual(all_keys(moved)["kvs"], keys)

    @each_release
    def test_one_member_after_the_other(self, release):
        """While the others run etcd, a member is refused, and can run etcd again. Members
        that were stopped at different times lose no write."""
        members, _, _ = self.found(release, ["a", "b", "c"])
        first, second, third = members
        stop_all([first])
        first.start(self.ours, members)
        self.assertEqual(first.wait_exit(), 1)
        self.assertTrue(first.said("still runs etcd"))
        self.assertEqual(os.listdir(first.data), ["member"])
        first.start(self.etcd, members)
        first.wait_ready()
        stop_all([first])
        wait_for(second.answers, "the other two")
        put(second, (b"later", b"1"))
        keys = all_keys(third)["kvs"]
        stop_all([second, third])
        run_all(members, self.ours)
        for m in members:
            self.assertEqual(all_keys(m)["kvs"], keys)
