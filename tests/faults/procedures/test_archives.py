"""Follow the procedures of docs/backup.md that tests/process leaves out (tests/process/guides.py)."""

import json
import pathlib
import re

from tests.lib.python.secret import Secret
from tests.lib.python.waiting import wait_for
from tests.process.guides import Guide, blocks, follows

PAGE = "backup.md"


class Archives(Guide):
    def write_and_archive(self, value, archive="s3://backups/config"):
        self.you.type("raftexample status --wait\nraftexample put /value " + value)
        self.wait_archived(value, archive)

    def keys_in_use(self):
        """Return the digits of the keys with which a full backup is encrypted."""
        return {m[1] for name in self.bucket.objects.copy() if (m := re.search(r"-age-(\w+)/.*base", name))}

    @follows("backup.md", "Restore")
    def test_restore_on_one_machine(self):
        """Any machine will do, so we do not take the first."""
        self.set_up_three()
        self.you.type(blocks(PAGE, "Back up")[0])
        self.you.type("scp cluster.backup 10.0.0.2:")
        for computer in self.three:
            computer.lose_disk()
        self.three[1].type(*blocks(PAGE, "Restore"))
        self.type_on_all("systemctl start raftexample")
        self.you.type("raftexample status --wait")
        self.assert_has_greeting()

    @follows("backup.md", "Restore automatically")
    def test_cluster_restores_itself(self):
        self.set_up_three_with_archive(*blocks(PAGE, "Restore automatically"))
        for computer in self.three:
            computer.lose_disk()
        self.type_on_all("systemctl start raftexample")
        self.you.type("raftexample status --wait")
        self.assert_has_greeting()

    @follows("backup.md", "Turn on encryption")
    def test_turn_encryption_on(self):
        self.set_up_three_with_archive()
        create, install, setting, verify, decrypt = blocks(PAGE, "Turn on encryption")
        self.you.type(create)
        self.type_for_each(install)
        self.restart_one_at_a_time(setting)
        self.you.type(verify)
        self.you.type("raftexample put /config/password swordfish")
        self.wait_archived("swordfish")

        text = ""
        for name, content in self.bucket.objects.copy().items():
            if "-age-" in name:
                pathlib.Path(self.you.root, "FILE").write_bytes(content)
                text += self.you.type(decrypt, {"zcat": "zcat | tr -cd a-z"})
        self.assertIn("swordfish", text)

        self.you.type("raftexample backup cluster.backup")
        for file in ("cluster.backup", self.make_daily_backup()):
            self.you.type("age -d -i archive.key %s | grep -a swordfish >/dev/null" % file)
        self.assertIn("swordfish", self.you.type(blocks("troubleshooting.md", "Keys are wrong")[0]))
        self.restore_all_machines()
        self.you.type("$ raftexample get /config/password\nswordfish")

    @follows("backup.md", "Replace the key", "Turn off encryption")
    def test_replace_the_key_and_turn_it_off(self):
        self.set_up_three_with_archive()
        create, install, setting, verify, _ = blocks(PAGE, "Turn on encryption")
        self.you.type(create)
        self.type_for_each(install)
        self.restart_one_at_a_time(setting)
        self.you.type(verify)
        self.write_and_archive("first")
        (old,) = wait_for(self.keys_in_use, "an encrypted full backup")

        add, install, check, remove = blocks(PAGE, "Replace the key")
        self.you.type(add)
        self.type_for_each(install)
        for computer in self.three:
            self.restart_one_at_a_time(computers=[computer])
            self.write_and_archive("after-" + computer.address)
        (new,) = wait_for(lambda: self.keys_in_use() - {old}, "a full backup with the new key")
        self.assertIn(old, self.you.type(check, status=1))
        self.leave_out_the_new_key(install)

        for name in self.bucket.objects.copy():
            if "-age-" + new not in name:
                del self.bucket.objects[name]  # as if it had expired
        self.you.type(check)
        self.you.type(remove)
        self.type_for_each(install)
        self.restart_one_at_a_time()
        self.write_and_archive("second")

        self.type_on_all(*blocks(PAGE, "Turn off encryption"))
        self.restart_one_at_a_time()
        self.you.type("unset RAFTEXAMPLE_ARCHIVE_KEY")
        self.write_and_archive("third", "s3://backups/plain")

    def leave_out_the_new_key(self, install):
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
