"""Follow guides while something is wrong with a machine (tests/process/guides.py). tests/faults/together
follows them on healthy ones."""

import json
import re

import pytest

from tests.lib.python.secret import Secret
from tests.lib.python.waiting import wait_for
from tests.process.guides import Guide, blocks, follows


class Mishaps(Guide):
    def write_and_archive(self, value):
        self.you.type("raftexample status --wait\nraftexample put /value " + value)
        self.wait_archived(value)

    def test_member_lacks_the_new_key_of_the_archive(self):
        self.set_up_three_with_archive()
        create, install, setting, give_key, _ = blocks("backup.md", "Turn on encryption")
        self.you.type(create)
        self.type_for_each(install)
        self.restart_one_at_a_time(setting)
        self.you.type(give_key)
        self.write_and_archive("first")

        add, install, *_ = blocks("backup.md", "Replace the key")
        self.you.type(add)
        self.type_for_each(install)
        self.restart_one_at_a_time()
        self.write_and_archive("second")
        wait_for(lambda: len(self.keys_in_use()) == 2, "a full backup with the new key")

        secret = Secret(self.you.root + "/cluster.secret")
        as_member = "curl -s --cacert %s --cert %s " % (secret.ca, secret.issue("node"))

        def alarm():
            return json.loads(self.you.type(as_member + "https://10.0.0.1:12379/status")).get("archive", {})

        self.you.type("cp archive.key both.key\ncp old.key archive.key")
        self.you.type(install)
        self.restart_one_at_a_time(computers=self.three[:1])
        self.you.type("cp both.key archive.key")
        wait_for(lambda: "lacks the key" in alarm().get("reason", ""), "the alarm")
        self.you.type(install)
        self.restart_one_at_a_time(computers=self.three[:1])
        self.you.type("raftexample move-leader 10.0.0.1")
        self.write_and_archive("again")
        wait_for(lambda: alarm().get("ok"), "the end of the alarm")

    @pytest.mark.needs("ping")
    @follows("troubleshooting.md", "Writes are slow")
    def test_link_loses_large_packets(self):
        self.set_up_three()
        status, read_log, ping, ticks = blocks("troubleshooting.md", "Writes are slow")
        leader = self.computers[re.search(r"leader .* https://(.*):", self.you.type(status))[1]]
        other = next(computer for computer in self.three if computer is not leader)
        to_other = {"10.0.0.2": other.address}
        self.assertIn("leader is", leader.type(read_log))
        leader.type(ping, to_other)

        link = "ip link set v%d mtu " % other.namespace.id
        self.you.type(link + "1400")
        leader.type(ping, to_other, status=1)
        self.you.type(link + "1500")

        self.restart_one_at_a_time(ticks)
        self.assert_has_greeting()
