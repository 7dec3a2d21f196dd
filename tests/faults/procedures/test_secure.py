"""Follow the procedures for a cluster that has its own CA in place of a secret (tests/process/guides.py)."""

import time

from tests.process.guides import Guide, blocks, follows

PAGE = "secure.md"


class Secure(Guide):
    def wait_until_in_use(self, computer):
        """Wait until both ports of a node show the certificate that its folder in certs has."""
        for port in (12379, 12380):
            self.wait_until_succeeds(
                f"openssl s_client -connect {computer.address}:{port} 2>&1 | openssl x509 | cmp - certs/{computer.address}/node.pem"
            )

    @follows("secure.md", "Set up a cluster with certificates", "Renew a certificate", "Revoke a certificate")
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

    @follows("secure.md", "Replacing the CA")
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

    def turn_on_tokens(self):
        create, install, setting = blocks(PAGE, "Tokens")
        self.you.type(create)
        self.type_for_each(install)
        self.restart_one_at_a_time(setting)

    @follows("secure.md", "Tokens", "The token file")
    def test_tokens(self):
        self.set_up_three_with_own_ca()
        self.you.type("raftexample put '/my keys/a' 1")
        self.turn_on_tokens()
        self.you.type("grep -q hello " + self.make_daily_backup())

        self.you.type("unset RAFTEXAMPLE_TOKEN")
        as_deploy = "RAFTEXAMPLE_TOKEN=$(cat deploy.token) raftexample "
        self.you.type(as_deploy + "put /web/title Welcome")
        self.you.type("raftexample get /web/title", status=1)
        self.you.type(as_deploy + "get /greeting", status=1)

        (example,) = blocks(PAGE, "The token file")
        digest = self.you.type("printf %s $(cat deploy.token) | sha256sum").split()[0]
        self.you.write("tokens", self.filled_in(example, {"HASH": digest}))
        self.type_for_each(blocks(PAGE, "Tokens")[1].splitlines()[0])
        self.wait_until_succeeds(as_deploy + "get /greeting")
        self.wait_until_succeeds("raftexample get '/my keys/a'")
        self.you.type(as_deploy + "put /greeting changed", status=1)

    @follows("secure.md", "From tokens to users")
    def test_from_tokens_to_users(self):
        self.set_up_three_with_own_ca()
        self.turn_on_tokens()
        change_settings, drop_login = blocks(PAGE, "From tokens to users")
        create, install = blocks("run.md", "Make a secret")
        self.you.type(create)
        self.type_for_each(install)
        self.type_on_all(change_settings)
        self.type_on_all("systemctl restart raftexample")
        self.you.type(drop_login)
        self.connect()
        self.you.type("raftexample status --wait")
        self.you.type(blocks("run.md", "Give out logins")[0])
        self.you.type("RAFTEXAMPLE_LOGIN=shop.pem raftexample put /shop/title Welcome")
        with_token = "curl -s -o /dev/null -w %{http_code} --cacert ca.pem --oauth2-bearer $(cat admin.token) "
        self.assertEqual(self.you.type(with_token + "https://10.0.0.1:12380/greeting"), "401")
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
