"""Take over a running cluster: members of an etcd cluster are restarted as this program
with the same flags, and later as etcd again."""

import json
import os
import subprocess
import tempfile
import unittest

from cluster import BINARY, Process, free_port, http, wait_for
from test_backups import all_keys, ctl, each_release, leases, new_lease, put, with_lease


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
        self.spawn([*program, "--name=" + self.name, "--data-dir=" + self.data,
                    "--listen-client-urls=" + url, "--advertise-client-urls=" + url,
                    "--listen-peer-urls=" + self.peer_url,
                    "--initial-advertise-peer-urls=" + self.peer_url,
                    "--initial-cluster=" + ",".join("%s=%s" % (m.name, m.peer_url)
                                                    for m in members), *more])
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
            self.assertEqual(http(members[0].port, "PUT", "/v2/keys/" + name, "value=1", headers={
                "Content-Type": "application/x-www-form-urlencoded"}).status, 201)
        return members, all_keys(members[0])["kvs"], leases(members[0])

    def check_v2(self, member):
        self.assertEqual(bool(member.said("3 keys of the old v2 API")), bool(self.v2))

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
        if subprocess.run(["mount", "-t", "overlay", "overlay", "-o",
                           "lowerdir=%s,upperdir=%s,workdir=%s" % (
                               member.data, dirs["upper"], dirs["work"]), dirs["merged"]],
                          capture_output=True, check=False).returncode != 0:
            self.skipTest("no overlayfs can be mounted")
        self.addCleanup(subprocess.run, ["umount", dirs["merged"]], check=True)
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
            run_all(members, self.ours)
            for m in members:
                self.assertEqual(all_keys(m)["kvs"], keys)
                self.assertEqual(leases(m), held)
            stop_all(members)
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


if __name__ == "__main__":
    unittest.main()
