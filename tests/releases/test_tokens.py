"""A cluster that has the token file of release 0.9 gets users, as the changelog says, and is then upgraded.
If that step is skipped, the upgrade must not open the keys to every client."""

import hashlib
import os
import pathlib
import ssl
import unittest
from concurrent.futures import ThreadPoolExecutor

from tests.lib.python import users
from tests.lib.python.commands import command
from tests.lib.python.data_files import DUMP
from tests.lib.python.raw_http import Conn, request_bytes
from tests.lib.python.released import OLD, Releases, cluster_of
from tests.lib.python.settings import BINARY
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer
from tests.process import printed
from tests.process.guides import Guide
from tests.releases.manual import old_manual

ADVICE = "give each client a user, and enable users"


class Deployer:
    """The connection of a client on the reader's computer to one member. A Writer uses it in place of a node."""

    def __init__(self, test, computer):
        self.test, self.address = test, computer.address

    def put(self, key, value, timeout):
        with Conn(12380, timeout, self.address, self.test.deployer_tls) as connection:
            connection.send(request_bytes("PUT", key, value, self.test.deployer_login))
            return connection.response()


@unittest.skipIf(old_manual.MISSING, old_manual.MISSING)
class ReplaceTokens(Guide):
    @classmethod
    def setUpClass(cls):
        cls.old_page = printed.parts(old_manual.unpack(cls) + "/docs/secure.md")

    def use_program(self, computer, program):
        """Let a machine run this program from the next start of a service on."""
        for name in ("raftexample", "raftexample-backup"):
            folder = pathlib.Path(computer.own("/etc/systemd/system/%s.service.d" % name))
            folder.mkdir(parents=True, exist_ok=True)
            _, *words = computer.service(name).unit["ExecStart"].split()
            (folder / "program.conf").write_text("ExecStart=" + " ".join([program, *words]))
        computer.type("systemctl daemon-reload")

    def use_commands_of(self, program):
        os.remove(self.dir + "/raftexample")
        os.symlink(program, self.dir + "/raftexample")

    def set_up_last_release(self):
        self.use_commands_of(OLD)
        for computer in self.three:
            self.use_program(computer, OLD)
        create, install, setting = printed.blocks(self.old_page["Tokens"], None)
        self.set_up_three_with_own_ca()
        self.you.type(create)
        self.type_for_each(install)
        self.restart_one_at_a_time(setting)
        self.you.type("raftexample-certificates certs --client pipeline")

    def start_writer(self):
        certs = self.you.root + "/certs/pipeline/"
        self.deployer_tls = ssl.create_default_context(cafile=certs + "ca.pem")
        self.deployer_tls.load_cert_chain(certs + "client.pem", certs + "client.key")
        members = [Deployer(self, computer) for computer in self.three]
        writer = Writer(None, "web", nodes=lambda: members, pause_s=0.01)
        # A thread begins in the network of the one that starts it.
        with ThreadPoolExecutor(1, initializer=self.network.network.enter) as inside:
            inside.submit(writer.start).result()
        self.addCleanup(writer.stop)
        return writer

    def check_access(self, writer):
        """Each member gives the token its rights and no others, and gives none to a certificate alone."""
        writer.wait_more()
        curl = (
            "curl -s -o /dev/null -w %{http_code} --cacert certs/pipeline/ca.pem --cert certs/pipeline/client.pem "
            "--key certs/pipeline/client.key https://10.0.0.1:12380"
        )
        as_deploy = " -u deploy:$(cat deploy.token)"
        self.type_for_each(f"$ {curl}/jobs/1 -X PUT -d 1 {as_deploy}\n204")
        self.type_for_each(f"$ {curl}/greeting {as_deploy}\n403")
        self.type_for_each(f"{curl}/jobs/1 | grep -x '40[13]'")
        self.assert_has_greeting()
        self.you.type("grep -q hello " + self.make_daily_backup())

    def test_no_client_is_refused(self):
        step = printed.page("CHANGELOG.md").split("\n#### Replace tokens\n")[1].split("\n###")[0]
        for_backups, add_users, remove_setting = printed.blocks(step)
        self.set_up_last_release()
        token = self.you.type("cat deploy.token").strip()
        self.deployer_login = {"Authorization": "Bearer " + token}
        writer = self.start_writer()
        self.check_access(writer)

        self.deployer_login = users.basic("deploy", token)
        self.you.type("export RAFTEXAMPLE_USER=admin:$RAFTEXAMPLE_TOKEN; unset RAFTEXAMPLE_TOKEN")
        self.type_on_all(for_backups)
        self.check_access(writer)
        self.assertEqual(writer.failures, [])

        self.you.type(add_users)
        self.check_access(writer)
        self.assertIn(writer.failures, ([], [[503]]), "only the write that `auth enable` overtakes may fail")
        writer.failures.clear()

        writer.tries = 3  # one member at a time is down from now on
        self.use_commands_of(BINARY)
        for computer in self.three:
            computer.type(remove_setting)
            self.use_program(computer, BINARY)
            self.restart_one_at_a_time(computers=[computer])
            self.assertEqual(os.readlink("/proc/%d/exe" % computer.node.proc.pid), os.path.realpath(BINARY))
            self.check_access(writer)
        writer.stop()
        self.assertEqual((writer.odd, writer.failures), ([], []))
        self.assertLessEqual(set(writer.acked), set(self.you.type("raftexample ls /web/").split()))

        self.you.type("raftexample user revoke deploy --write /jobs/")
        as_deploy = "RAFTEXAMPLE_USER=deploy:$(cat deploy.token) raftexample put "
        self.you.type(as_deploy + "/web/title Welcome")
        self.assertIn("deploy may not write", self.you.type(as_deploy + "/jobs/1 2", status=1))


def give_tokens(c, **rights):
    """Write a token file, in which each token is the same as its name."""
    c.flags["tokens"] = path = pathlib.Path(c.dir, "tokens")
    path.write_text("".join(f"{name}:{hashlib.sha256(name.encode()).hexdigest()} {rights[name]}\n" for name in rights))


class OldLog(Releases):
    def test_guards_and_denials_apply_as_before(self):
        """A token's commands with a lease have a guard. If the lease has got a foreign key on their way, the
        leader has replaced them with denials."""
        root, app = users.basic("root", "root"), users.basic("app", "app")
        with cluster_of(OLD) as c:
            give_tokens(c, root="read,write,members,admin", app="read,write /app/")
            c.start()
            c.wait_level(3)
            leader = c.wait_leader()
            node = c.others(leader)[0]
            node.call("lease/grant", root, ID=1, TTL=3600)
            node.call("kv/put", app, key=b"/app/allowed", lease=1)

            with node.conn() as first, node.conn() as second:
                leader.pause()
                first.send(request_bytes("POST", "/v3/kv/put", b'{"key":"L3ByaXZhdGU=","lease":1}', root))
                node.status()  # so the node has read that request
                second.send(request_bytes("POST", "/v3/lease/revoke", b'{"ID":1}', app))
                node.status()
                leader.resume()
                self.assertEqual((first.response().status, second.response().status), (200, 403))
            self.assertIn("permission_denied", command(node.wal_dir, program=DUMP))

            def state(member, login=None):
                found = member.call("kv/range", login, key=b"/", range_end=b"0")
                return found["header"]["revision"], found["kvs"]

            before = state(node, root)
            self.assertEqual(len(before[1]), 2)
            # Enabling users would take a snapshot, and nobody would read the log again.
            del c.flags["tokens"]
            for member in c.nodes:
                member.kill()
                member.binary = BINARY
            c.start()
            for member in c.nodes:
                member.wait(lambda member=member: member.get("/private").status == 200, "the keys")
                self.assertEqual(state(member), before)


class SkippedStep(Releases):
    def test_member_refuses_clients_until_users_are_enabled(self):
        as_admin = users.basic("root", "root")
        with cluster_of(OLD, {"bcrypt_cost": 4}) as c:
            give_tokens(c, root="read,write,members,admin")
            c.start()
            self.assertEqual(c[1].put("/a", "private", headers=as_admin).status, 204)
            c.wait_caught_up()

            upgraded = c.followers()[0]
            old = c.others(upgraded)[0]
            self.assertEqual(upgraded.stop(), 0)
            upgraded.binary = BINARY
            upgraded.start(wait=False)
            self.assertEqual(upgraded.wait_exit(), 2)
            self.assertIn(ADVICE, upgraded.log())

            def refusals():
                """Each request must be refused from the first moment on. Returns the texts."""
                answers = upgraded.get("/a"), upgraded.get_local("/a"), upgraded.put("/a", "defaced")
                self.assertEqual([r.status for r in answers], [503] * 3, answers)
                return [r.body.decode() for r in answers]

            del c.flags["tokens"]
            upgraded.start()
            wait_for(lambda: all("most other members" in text and ADVICE in text for text in refusals()), "the reason")

            old.login = as_admin
            users.enable_users(old, "root")
            wait_for(lambda: upgraded.get("/a", headers=as_admin).body == b"private", "the member to serve")
            self.assertEqual((upgraded.get("/a").status, upgraded.get_local("/a").status), (401, 401))
