"""Follow the procedures for a cluster that has its own CA in place of a secret (tests/process/guides.py)."""

import re
import time

from tests.process import printed
from tests.process.guides import Guide, blocks, follows

PAGE = "own-ca.md"


class Secure(Guide):
    def wait_until_in_use(self, computer):
        """Wait until both ports of a node show the certificate that its folder in certs has."""
        for port in (12379, 12380):
            self.wait_until_succeeds(
                f"openssl s_client -connect {computer.address}:{port} 2>&1 | openssl x509 | cmp - certs/{computer.address}/node.pem"
            )

    @follows("own-ca.md", "Set up a cluster with certificates", "Renew a certificate", "Revoke a certificate")
    def test_renew_and_revoke(self):
        self.set_up_three_with_own_ca()
        self.you.type("grep -q hello " + self.make_daily_backup())
        self.you.type(*blocks(PAGE, "Renew a certificate"))
        self.wait_until_in_use(self.three[0])

        revoke, install, lists = blocks(PAGE, "Revoke a certificate")
        as_alice = "raftexample get /greeting --cert certs/alice/client.pem --key certs/alice/client.key"
        self.you.type("raftexample-certificates certs --client alice")
        self.you.type(as_alice)
        self.you.type(revoke)
        self.type_for_each(install)
        self.restart_one_at_a_time(lists)
        self.you.type(as_alice, status=1)
        self.assert_has_greeting()

    @follows("own-ca.md", "Replacing the CA")
    def test_replace_the_ca(self):
        """The nodes also have a list of revoked certificates, which the old CA has signed."""
        self.set_up_three_with_own_ca()
        revoke, install_list, lists = blocks(PAGE, "Revoke a certificate")
        self.you.type("raftexample-certificates certs --client alice")
        self.you.type(revoke)
        self.type_for_each(install_list)
        self.restart_one_at_a_time(lists)
        self.you.type("cp -r certs/admin old")

        new_ca, install, renew, drop_old_ca = blocks(PAGE, "Replacing the CA")
        for step in (new_ca, renew, drop_old_ca):
            self.you.type(step)
            self.type_for_each(install)
            time.sleep(10)  # as the page says
            for computer in self.three:
                self.wait_until_in_use(computer)
            self.you.type("raftexample status\nraftexample put /a 1")
        self.you.type("raftexample get /greeting --cert old/client.pem --key old/client.key", status=1)
        self.type_for_each(install_list)
        self.restart_one_at_a_time()
        self.assert_has_greeting()

    @follows("own-ca.md", "Rights for certificates")
    @follows("secure.md", "Change rights")
    def test_rights_for_certificates(self):
        self.set_up_three_with_own_ca()
        for name in ("alice", "bob"):
            self.you.type("raftexample-certificates certs --client " + name)
        self.you.type("raftexample put /prices/tea 3")

        def type_as(name, command, status=0):
            files = f" --cert certs/{name}/client.pem --key certs/{name}/client.key"
            return self.you.type("raftexample " + command + files, status=status)

        type_as("bob", "get /greeting")
        self.you.type(*blocks(PAGE, "Rights for certificates"))
        type_as("bob", "get /greeting", status=1)
        type_as("alice", "put /shop/title Welcome")
        self.assertIn("alice may not read", type_as("alice", "get /prices/tea", status=1))
        self.assert_has_greeting()
        self.you.type("grep -q hello " + self.make_daily_backup())

        grant, revoke = self.filled_in(*blocks("secure.md", "Change rights"), {"shop": "alice"}).splitlines()
        self.you.type(grant)
        type_as("alice", "get /prices/tea")
        self.you.type(revoke)
        type_as("alice", "get /prices/tea", status=1)

    @follows("own-ca.md", "Move to a secret")
    def test_move_to_a_secret(self):
        """A client with its new files reaches every node after each restart."""
        self.set_up_three_with_own_ca()
        _, second, third = re.split(r"^\d\. ", printed.parts("docs/" + PAGE)["Move to a secret"], flags=re.M)[1:]
        create, install = blocks("run.md", "Make a secret")
        self.you.type(create)
        self.type_for_each(install)
        self.restart_one_at_a_time("RAFTEXAMPLE_SECRET=/etc/raftexample/secret\n")
        self.you.type("unset RAFTEXAMPLE_CLIENT_CERT RAFTEXAMPLE_CLIENT_KEY")
        self.connect()
        self.you.type(blocks("secure.md", "Users")[0])
        self.you.type("raftexample put /shop/a 1 --login shop.pem\ncat ca.pem certs/admin/ca.pem >both.pem")
        write = "curl -f --cacert both.pem -X PUT -d 1 https://10.0.0.1:12380/shop/a "
        as_admin = write + "--cert certs/admin/client.pem --key certs/admin/client.key"

        for step in (second, third):
            self.type_for_each(as_admin)
            for computer in self.three:
                for name in re.findall(r"RAFTEXAMPLE_\w+", step):
                    computer.type(f"sed -i /^{name}=/d /etc/default/raftexample")
                self.restart_one_at_a_time(computers=[computer])
                self.type_for_each(write + "--cert shop.pem")
        self.type_for_each("! " + as_admin)
        self.you.type("unset RAFTEXAMPLE_CACERT")
        self.assert_has_greeting()
        self.you.type("grep -q hello " + self.make_daily_backup())

    @follows("troubleshooting.md", "The root password is lost")
    def test_lost_root_password(self):
        self.set_up_three_with_own_ca()
        for command in ("user add root:FORGOTTEN", "user grant-role root root", "auth enable"):
            self.you.type(
                "etcdctl --endpoints=10.0.0.1:12380 --cacert certs/admin/ca.pem "
                "--cert certs/admin/client.pem --key certs/admin/client.key " + command
            )
        self.you.type("raftexample get /greeting", status=1)

        create, set_password, revoke, install, setting = blocks("troubleshooting.md", "The root password is lost")
        as_root = "RAFTEXAMPLE_USER= raftexample get /greeting --cert certs/root/client.pem --key certs/root/client.key"
        self.you.type(create)
        self.you.type(set_password)
        self.you.type(as_root)
        self.you.type(revoke)
        self.type_for_each(install)
        self.restart_one_at_a_time(setting)
        self.you.type(as_root, status=1)
        self.assert_has_greeting()
