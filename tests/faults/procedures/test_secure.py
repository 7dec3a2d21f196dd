"""Follow the procedures of docs/secure.md and docs/run.md that tests/process leaves out
(tests/process/guides.py)."""

import time

from cluster import wait_for
from guides import Guide, blocks, follows, needs

PAGE = "secure.md"


class Secure(Guide):
    def wait_until_in_use(self, computer):
        """Wait until both ports of a node show the certificate that its folder in certs has."""
        for port in (12379, 12380):
            self.wait_until_succeeds(
                "openssl s_client -connect {0}:{1} 2>&1 | openssl x509 | cmp - certs/{0}/node.pem".format(
                    computer.address, port))

    @follows("secure.md", "Add TLS to a cluster", "Renew a certificate")
    def test_add_tls_and_renew(self):
        reset, settings, start = blocks("run.md", "Start the nodes")
        for computer in self.three:
            self.install_package(computer)
            computer.type(reset.partition("install")[0])
            computer.add_settings("".join(settings.splitlines(keepends=True)[:2]).replace("https", "http"))
        self.type_on_all(start)
        variables, check = blocks("run.md", "Connect")
        self.you.type(variables.splitlines()[0])
        self.you.type(check.partition("$ curl")[0])

        stop, start = blocks(PAGE, "Add TLS to a cluster")
        for block in blocks("run.md", "Make certificates"):
            self.you.type(block)
        self.type_for_each(stop)
        for computer in self.three:
            computer.add_settings(settings)
        self.type_for_each(start)
        self.you.type(variables)
        self.assertEqual(self.you.type("raftexample status --wait").count(" https://"), 3)
        self.assert_has_greeting()
        self.assertFalse(self.you.succeeds("curl -f http://10.0.0.1:12380/greeting"))

        self.you.type(*blocks(PAGE, "Renew a certificate"))
        self.wait_until_in_use(self.three[0])
        self.you.type("raftexample status --wait")

    def test_keep_the_keys_of_a_single_node(self):
        """run.md says to leave out the `rm` on the machine whose keys you want to keep."""
        reset, settings, start = blocks("run.md", "Start the nodes")
        for block in blocks("run.md", "Make certificates"):
            self.you.type(block)
        first, kept, third = self.three
        self.install_package(kept)
        kept.type("raftexample status --wait\nraftexample put /greeting hello")
        kept.type("".join(line for line in reset.splitlines(keepends=True) if not line.startswith("rm ")))
        kept.add_settings(settings)
        self.prepare(first)
        self.prepare(third)
        self.type_on_all(start)
        self.you.type(blocks("run.md", "Connect")[0])
        self.you.type("raftexample status --wait")
        self.assert_has_greeting()

    @follows("secure.md", "Replacing the CA")
    def test_replace_the_ca(self):
        """The nodes also have a list of revoked certificates, which the old CA has signed."""
        self.set_up_three()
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
        self.type_for_each(install_list)
        self.you.type("raftexample get /greeting --cert old/client.pem --key old/client.key", status=1)
        self.restart_one_at_a_time()
        self.assert_has_greeting()

    @follows("secure.md", "Tokens", "The token file")
    def test_tokens(self):
        self.set_up_three()
        self.turn_on_tokens()
        self.you.type("grep -q hello " + self.make_daily_backup())
        self.you.type("unset RAFTEXAMPLE_TOKEN")
        *_, install, _, use = blocks(PAGE, "Tokens")
        self.assertEqual(self.you.type(use), "Welcome")
        self.you.type("raftexample get /web/title", status=1)
        as_deploy = "RAFTEXAMPLE_TOKEN=$(cat deploy.token) raftexample "
        self.you.type(as_deploy + "get /greeting", status=1)

        (example,) = blocks(PAGE, "The token file")
        digest = self.you.type("printf %s $(cat deploy.token) | sha256sum").split()[0]
        self.you.type("sed -i /^deploy:/d tokens")
        self.you.type("RAFTEXAMPLE_TOKEN=$(cat admin.token) raftexample put '/my keys/a' 1")
        self.type_for_each(install)
        wait_for(lambda: not self.you.succeeds(as_deploy + "put /web/title Welcome"), "the end of the token")

        self.you.write("tokens", self.filled_in(example, {"HASH": digest}), "a")
        self.type_for_each(install)
        self.wait_until_succeeds(as_deploy + "get /greeting")
        self.wait_until_succeeds("raftexample get '/my keys/a'")
        self.you.type(as_deploy + "put /greeting changed", status=1)

    @needs("etcdctl")
    @follows("secure.md", "Users")
    @follows("troubleshooting.md", "The root password is lost")
    def test_users_and_a_lost_root_password(self):
        self.set_up_three()
        self.three[0].add_settings("RAFTEXAMPLE_TOKEN=of-earlier-times\n", "raftexample-backup")
        define, create, give_to_backups, enable = blocks(PAGE, "Users")
        self.you.type(define)
        self.you.type(create)
        self.type_for_each(give_to_backups)
        self.assertIn("root", self.you.type(enable))
        self.assert_has_greeting()
        self.you.type("grep -q hello " + self.make_daily_backup())
        self.you.type("export RAFTEXAMPLE_USER=root:FORGOTTEN")
        self.you.type("raftexample get /greeting", status=1)

        create, set_password, revoke, install, setting, restart = blocks(
            "troubleshooting.md", "The root password is lost")
        as_root = "RAFTEXAMPLE_USER= raftexample get /greeting --cert certs/root/client.pem --key certs/root/client.key"
        self.you.type(create)
        self.you.type(set_password)
        self.you.type(as_root)
        self.you.type(revoke)
        self.type_for_each(install)
        self.apply_settings(setting, restart)
        self.you.type(as_root, status=1)
        self.assert_has_greeting()
