"""Follow docs/from-etcd.md with the service of Debian's etcd, and with the machines and the
variables of docs/run.md (tests/process/guides.py)."""

import os
import re
import shutil
import unittest

import pytest

from tests.process.computers import UNITS
from tests.process.guides import Guide, blocks, follows

PAGE = "from-etcd.md"
ETCDCTL = "etcdctl --endpoints=10.0.0.9:2379 "
OLD_TOOL = {} if shutil.which("etcdutl") else {"etcdutl": "etcdctl"}


@pytest.mark.needs("etcd", "etcdctl")
@unittest.skipUnless(os.path.exists(UNITS["etcd"]), "Debian's etcd-server is not installed")
class FromEtcd(Guide):
    def start_etcd(self, *numbers):
        members = [self.add_machine(n) for n in numbers]
        self.cluster = ",".join("n%d=http://%s:2380" % (n, m.address) for n, m in enumerate(members, 1))
        for n, member in enumerate(members, 1):
            member.add_settings(
                "ETCD_NAME=n{0}\nETCD_INITIAL_CLUSTER={2}\nETCD_INITIAL_CLUSTER_STATE=new\n"
                "ETCD_LISTEN_PEER_URLS={1}:2380\nETCD_INITIAL_ADVERTISE_PEER_URLS={1}:2380\n"
                "ETCD_LISTEN_CLIENT_URLS={1}:2379\nETCD_ADVERTISE_CLIENT_URLS={1}:2379\n".format(
                    n, "http://" + member.address, self.cluster
                ),
                "etcd",
            )
        self.type_on_all("systemctl start etcd", members)
        members[0].type(ETCDCTL + "put /greeting hello")
        return members

    def expect(self, member, program, key, value):
        """Check which program a member of etcd runs, and that it has a key."""
        self.assertEqual(os.path.basename(os.readlink("/proc/%d/exe" % member.service("etcd").proc.pid)), program)
        member.type("$ etcdctl --endpoints=%s:2379 get %s --print-value-only\n%s" % (member.address, key, value))

    @follows("from-etcd.md", "Move with a snapshot", "Back to etcd")
    def test_snapshot_and_back(self):
        (etcd,) = self.start_etcd(9)
        self.prepare_three()
        restore, start = blocks(PAGE, "Move with a snapshot")
        self.three[0].type(restore)
        self.type_on_all(start)
        self.connect()
        self.you.type("raftexample status --wait\nraftexample put /later 1")
        self.assert_has_greeting()

        save, stop, restore, start, turn_off_logins = blocks(PAGE, "Back to etcd")
        add_user, save = self.filled_in(save).split("\n", 1)
        password = re.search(r"^password: (.*)", self.you.type(add_user), re.M)[1]
        self.you.type(save)
        self.you.type(stop)
        etcd.type(restore, OLD_TOOL)
        etcd.type(start)
        etcd.type(turn_off_logins, {"PASSWORD": password})
        self.expect(etcd, "etcd", "/later", "1")

    @follows(
        "from-etcd.md",
        "Replace etcd on its own machines",
        "Let members repair themselves",
        "Put etcd back on its machines",
    )
    def test_in_its_place_and_back(self):
        members = self.start_etcd(9, 8, 7)
        self.export_variables()
        check, allow, stop, swap, start = blocks(PAGE, "Replace etcd on its own machines")
        (heal,) = blocks(PAGE, "Let members repair themselves")
        (undo,) = blocks(PAGE, "Put etcd back on its machines")
        for member in members:
            self.install_package(member)
        self.you.type(check)
        for block in (allow, stop, swap, start):
            self.type_on_all(block, members)
        self.wait_until_succeeds(check)
        for member in members:
            member.type(heal)
            self.wait_until_succeeds(check)

        members[1].switch_off()
        members[1].type("rm -r /var/lib/etcd/default\nsystemctl start etcd")
        self.wait_until_succeeds(check)
        self.you.type(ETCDCTL + "put /later 1")
        for member in members:
            self.expect(member, "raftexample", "/greeting", "hello")

        _, stop, restore, start, _ = blocks(PAGE, "Back to etcd")
        self.you.type(ETCDCTL + "snapshot save raftexample.db")
        self.type_for_each(stop, members, "10.0.0.9")
        for n, member in enumerate(members, 1):
            member.type(
                restore,
                {
                    **OLD_TOOL,
                    "n1=http://10.0.0.9:2380": self.cluster,
                    "--name n1": "--name n%d" % n,
                    "10.0.0.9": member.address,
                },
            )
        self.type_on_all(undo, members)
        self.type_on_all(start, members)
        for member in members:
            self.expect(member, "etcd", "/later", "1")

    @follows("from-etcd.md", "Copy the keys while etcd is in use")
    def test_mirror(self):
        self.start_etcd(9)
        self.prepare_three()
        self.start_nodes()
        self.connect()
        self.you.type(blocks("run.md", "Bootstrap the cluster")[0])
        mirror, switch_over = blocks(PAGE, "Copy the keys while etcd is in use")
        self.you.type(mirror)
        self.wait_until_succeeds("raftexample get /greeting")
        self.you.type(ETCDCTL + "put /during 1")
        self.you.type(switch_over)
        self.you.jobs[-1].stop()
        self.you.type("$ raftexample get /during\n1")
        self.assert_has_greeting()
