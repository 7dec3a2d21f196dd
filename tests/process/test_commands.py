"""Commands for operators on real clusters: backup, restore, recover, member,
move-leader, and joining by URL."""

import base64
import hashlib
import json
import os
import shutil
import ssl
import subprocess
import tempfile
import unittest
import urllib.request

from tests.lib.python.clock import TimedCluster
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, command, finish, start_command
from tests.lib.python.data_files import ALONE, files_of, make_members
from tests.lib.python.ports import free_port
from tests.lib.python.proxy import FakeServer
from tests.lib.python.raw_http import KeepAlive
from tests.lib.python.settings import BINARY, PATIENCE
from tests.lib.python.tls import make_certificates
from tests.lib.python.users import enable_users, token_of
from tests.lib.python.waiting import wait_for
from tests.lib.python.writer import Writer


def members(node):
    """Return the lines of `member list` by id."""
    lines = command("member", "list", client_url(node)).splitlines()[1:]
    return {int(line.split()[0]): line for line in lines}


def roles(node):
    """Return the roles by id. Only the JSON tells a copy for good from one that is catching up."""
    lines = command("member", "list", "--json", client_url(node)).splitlines()
    return {int(m["id"]): m["role"] for m in map(json.loads, lines)}


def put_all(node, pairs):
    with KeepAlive(node) as c:
        assert c.put_many(pairs.items()) == len(pairs)


def check_all(node, pairs):
    with KeepAlive(node) as c:
        for (key, value), r in zip(pairs.items(), c.get_many(pairs), strict=True):
            assert (r.status, r.body) == (200, value), (key, r)


def revision(node, key):
    return int(node.get(key).headers["etag"].strip('"'))


class Backups(unittest.TestCase):
    def test_node_whose_files_were_deleted(self):
        """Only the memory of the node still has the data."""
        with TimedCluster(1) as c:
            node = c[1]
            backup = os.path.join(c.dir, "backup")
            put_all(node, {"/k": b"kept"})
            shutil.rmtree(c.data)
            c.hurry_until(lambda: b"deleted or moved" in node.page("/health").body, "its notice")
            self.assertEqual(node.put("/k", "lost").status, 503)
            self.assertEqual(node.get("/k").body, b"kept")
            command("backup", client_url(node), backup)
            self.assertEqual(node.stop(), 0)
            shutil.rmtree(c.data)
            make_members(["restore"], backup, c)
            node.start()
            check_all(node, {"/k": b"kept"})

    def test_backup_under_writes_and_restore(self):
        pairs = {"/k/%d" % i: b"%d" % i * 10000 for i in range(200)}
        with Cluster(3, start=False) as old, Cluster(3, start=False) as new:
            backup = os.path.join(old.dir, "backup")
            old.flags["cluster_name"] = "shop"
            old.start()
            put_all(old[1], pairs)
            writer = Writer(old, "during")
            writer.start()
            wait_for(lambda: len(writer.acked) > 20, "writes")
            before = dict(writer.acked)
            out = command("backup", client_url(old[2]), backup)
            writer.stop()
            self.assertRegex(out, r": \d\.\d MiB, checksum verified, cluster shop\n$")
            self.assertEqual(os.listdir(old.dir).count("backup.part"), 0)
            # An existing file is never replaced.
            with open(backup, "rb") as f:
                content = f.read()
            said = command("backup", client_url(old[2]), backup, status=1)
            self.assertIn("already exists", said)
            with open(backup, "rb") as f:
                self.assertEqual(f.read(), content)

            make_members(["restore"], backup, new)
            said = command(
                "restore", backup, "--id", 1, "--cluster", ",".join(new[1].urls), "--data-dir", new.data, status=1
            )
            self.assertIn("has data", said)
            new.start()
            for node in new.nodes:
                check_all(node, {**pairs, **before})
            put_all(new[1], {"/k/0": b"new"})
            self.assertGreater(revision(new[1], "/k/0"), revision(old[1], "/k/0"))
            self.assertNotEqual(new[1].status()["cluster"], old[1].status()["cluster"])

    def test_members_from_different_backups_are_told_so(self):
        with Cluster(1) as old, Cluster(3, start=False) as new:
            for node in new.nodes:
                backup = os.path.join(old.dir, "backup-%d" % node.id)
                put_all(old[1], {"/k": b"%d" % node.id})
                command("backup", client_url(old[1]), backup)
                command("restore", backup, "--id", node.id, "--cluster", ",".join(node.urls), "--data-dir", new.data)
                node.start()
            for node in new.nodes:
                node.wait_said("Restore all members from one backup")
                self.assertFalse(node.said("correct its URL") or node.said("remove the URL"))

    def test_damaged_backups_are_refused(self):
        with Cluster(1) as c, Cluster(1, start=False) as new:
            backup = os.path.join(c.dir, "backup")
            put_all(c[1], {"/a": b"x" * 5000})
            command("backup", client_url(c[1]), backup)
            with open(backup, "rb") as f:
                content = f.read()
            for damage, says in (
                (content[:-600], "incomplete"),
                (content[:2000] + b"?" + content[2001:], "checksum"),
                (b"?" * 9000, "not a backup"),
            ):
                with open(backup, "wb") as f:
                    f.write(damage)
                said = command("restore", backup, *ALONE, "--data-dir", new.data, status=1)
                self.assertIn(says, said)
                self.assertEqual(os.listdir(new.data), [])

    def back_up_from(self, *blobs):
        """Run `backup` with a server that sends these parts of a file. Returns what the
        command says. It must fail, and leave no file."""
        lines = [
            json.dumps(
                {
                    "result": {
                        "remaining_bytes": str(sum(map(len, blobs[i + 1 :]))),
                        "blob": base64.b64encode(blob).decode(),
                    }
                }
            )
            + "\n"
            for i, blob in enumerate(blobs)
        ]

        def respond(request):
            if request.command == "POST":
                request.reply(200, "".join(lines))
            else:
                request.reply(501)

        with tempfile.TemporaryDirectory() as folder, FakeServer(respond) as member:
            said = command("backup", member.url, os.path.join(folder, "backup"), status=1)
            self.assertEqual(os.listdir(folder), [])
        return said

    def test_incomplete_database_is_no_backup(self):
        """etcd's database without the checksum at its end may be cut off."""
        database = bytearray(1024)
        database[16:20] = (0xED0CDAED).to_bytes(4, "little")
        self.assertIn("has sent an incomplete backup", self.back_up_from(database))

    def test_backup_that_cannot_be_restored(self):
        """The checksum of the file is right, but its content is not."""
        with Cluster(1) as c:
            path = os.path.join(c.dir, "backup")
            put_all(c[1], {"/a": b"x" * 5000})
            command("backup", client_url(c[1]), path)
            with open(path, "rb") as f:
                content = bytearray(f.read()[:-32])
        content[2000] ^= 1
        self.assertIn("cannot be restored", self.back_up_from(content, hashlib.sha256(content).digest()))

    def test_recover_from_one_of_three(self):
        pairs = {"/k/%d" % i: b"%d" % i for i in range(200)}
        with Cluster(3, {"snapshot_count": 100}) as old, Cluster(3, start=False) as new:
            put_all(old[1], pairs)
            put_all(old[2], {"/last/%d" % i: b"x" for i in range(50)})
            old.wait_caught_up()
            last = revision(old[1], "/last/49")
            lease = old[1].put("/lease", "x", headers={"X-TTL": "1h"})
            self.assertEqual(lease.status, 204)
            old.wait_caught_up()
            said = command("recover", old[3].wal_dir, *ALONE, "--data-dir", new.data, status=1)
            self.assertIn("is running", said)
            for node in old.nodes:
                node.kill()
            before = files_of(old.data)
            said = command("recover", *ALONE, old.data, "--data-dir", new.data, status=1)
            self.assertIn("several members", said)
            self.assertEqual(os.listdir(new.data), [])
            make_members(["recover"], old[3].wal_dir, new)
            self.assertEqual(files_of(old.data), before)
            said = command(
                "recover",
                old[3].wal_dir,
                "--id",
                1,
                "--cluster",
                ",".join(old[1].urls),
                "--data-dir",
                old.data,
                status=1,
            )
            self.assertIn("has data", said)
            self.assertEqual(files_of(old.data), before)
            new.start()
            for node in new.nodes:
                check_all(node, pairs)
            put_all(new[1], {"/after": b"x"})
            self.assertGreater(revision(new[1], "/after"), last)
            # The member's files may not say that this last write is committed.
            self.assertEqual(new[1].get("/lease").status, 200)
            # Another survivor has the whole log, too.
            with Cluster(1, start=False) as whole:
                make_members(["recover"], old[3].wal_dir, whole)
                whole.start()
                check_all(whole[1], {**pairs, "/lease": b"x"})

    @unittest.skipUnless(os.geteuid() == 0, "only root can give files away")
    def test_files_made_by_root_belong_to_the_service(self):
        with Cluster(1) as old:
            backup = os.path.join(old.dir, "backup")
            put_all(old[1], {"/a": b"1"})
            command("backup", client_url(old[1]), backup)
            old[1].stop()
            for name, source in (("restore", backup), ("recover", old.data)):
                with self.subTest(name), tempfile.TemporaryDirectory() as service:
                    os.chown(service, 4321, 1234)
                    for data in (service, os.path.join(service, "a", "b")):
                        command(name, source, "--id", 1, "--cluster", old[1].urls[0], "--data-dir", data)
                    made = [os.path.join(path, n) for path, folders, files in os.walk(service) for n in folders + files]
                    self.assertGreater(len(made), 10)
                    owners = {p: (os.stat(p).st_uid, os.stat(p).st_gid) for p in made}
                    self.assertEqual(set(owners.values()), {(4321, 1234)}, owners)


class Members(unittest.TestCase):
    def join(self, cluster, node_id, url):
        """Start a node that has only its own URL and that of a member."""
        node = cluster.add_node(node_id)
        node.urls = ["%d=%s" % (node_id, node.url)]
        node.join = False
        node.start(join=url)
        return node

    def test_join_by_url(self):
        with Cluster(3) as c:
            put_all(c[1], {"/a": b"1"})
            by_client = self.join(c, 4, client_url(c[1]))
            by_peer = self.join(c, 5, c[2].url)
            for node in (by_client, by_peer):
                wait_for(lambda n=node: n.get_local("/a").body == b"1", "the data")
                node.wait_said("has added this node")
            # The same command line works again, also when the member that it names is
            # stopped.
            wait_for(lambda: [m["role"] for m in c[1].status()["members"]] == ["voter"] * 5, "five voters")
            by_client.stop()
            c[1].stop()
            put_all(c[2], {"/a": b"2"})
            by_client.start(join=client_url(c[1]))
            wait_for(lambda: by_client.get("/a").body == b"2", "the data")
            self.assertFalse(by_client.said("has added this node"))

    def test_join_before_the_cluster_is_there(self):
        with Cluster(1, start=False) as c:
            new = c.add_node(2)
            new.urls = ["2=" + new.url]
            new.join = False
            new.start(join=client_url(c[1]), wait=False)
            new.wait_said("waiting for the cluster")
            new.wait_said("if the cluster is new, start its first member")
            self.assertEqual(new.stop(), 0)
            new.start(join=client_url(c[1]), wait=False)
            c[1].start()
            wait_for(lambda: c[1].put("/a", "1").status == 204, "a write")
            new.wait_said("has added this node")
            new.wait_listening()
            wait_for(lambda: new.get_local("/a").body == b"1", "the data")

    def test_list_add_remove_and_lead(self):
        with Cluster(3) as c:
            url = client_url(c[1])
            target = c.followers()[0]
            for node in c.nodes:  # through any member
                self.assertIn("leads", command("move-leader", client_url(node), target.id))
            wait_for(lambda: c.leader() is target, "the new leader")
            self.assertEqual(list(members(c[1])), [1, 2, 3])
            wait_for(lambda: [line.split()[1] for line in members(c[1]).values()].count("leader") == 1, "one leader")
            self.assertIn(client_url(c[3]), members(c[1])[3])
            peer = "http://127.0.0.1:%d" % free_port()
            said = command("member", "add", url, 4, peer)
            self.assertIn("--id 4 --cluster 4=%s" % peer, said)
            self.assertEqual(list(members(c[1])), [1, 2, 3, 4])
            self.assertEqual([line.split()[1] for line in members(c[2]).values()].count("voter"), 2)
            self.assertEqual((members(c[2])[4].split()[1], roles(c[2])[4]), ("non-voter", "learner"))
            command("member", "remove", url, 4)
            self.assertEqual(list(members(c[1])), [1, 2, 3])
            said = command("member", "add", url, 4, peer, status=1)
            self.assertIn("choose a new id", said)
            said = command("member", "list", c[1].url, status=1)
            self.assertIn("use the client URL", said)
            # Adding a running member under another id is refused, because it would lose
            # its own id.
            for peer_url, says in (
                (peer, "already exists at %s" % c[3].url),
                ("127.0.0.1:1", "http://host:port"),
                (client_url(c[1]), "is the client URL of a member"),
                (peer.replace("http", "https"), "https://"),
            ):
                said = command("member", "add", url, 3 if peer_url == peer else 5, peer_url, status=1)
                self.assertIn(says, said)
            said = command(
                "--id",
                3,
                "--cluster",
                "3=" + peer,
                "--port",
                free_port(),
                "--data-dir",
                os.path.join(c.dir, "3"),
                "--join",
                url,
                status=1,
            )
            self.assertIn("already exists at %s" % c[3].url, said)
            said = command("move-leader", url, 4, status=1)
            self.assertIn("not a voter", said)
            said = command("member", "remove", url, 9, status=1)
            self.assertIn("no member", said)
            c.followers()[0].kill()
            dead = next(n for n in c.nodes if not n.is_running())
            said = command("move-leader", client_url(c.wait_leader()), dead.id, status=1)
            self.assertIn("member %d did not become the leader" % dead.id, said)

    def test_start_command_has_no_flags_of_tls_without_tls(self):
        """The guides set a client certificate in the environment, also for other clusters."""
        with Cluster(1) as c:
            certs = os.path.join(c.dir, "certs")
            make_certificates(certs)
            said = command(
                "member",
                "add",
                client_url(c[1]),
                2,
                c.add_node(2).url,
                env={"RAFTEXAMPLE_CLIENT_CERT": certs + "/node.pem", "RAFTEXAMPLE_CLIENT_KEY": certs + "/node.key"},
            )
            self.assertIn("--join --port PORT --data-dir DIR\n", said)

    def test_replace_the_leader_under_writes(self):
        with Cluster(3) as c:
            old = c.wait_leader()
            other = c.others(old)[0]
            new = c.add_node(4)
            writer = Writer(c, "during")
            writer.start()
            args = ("member", "replace", client_url(other), old.id, 4, new.url)
            proc = start_command(*args)
            wait_for(lambda: 4 in members(other), "member 4")
            proc.kill()  # the operator's connection is lost
            proc.communicate()
            proc = start_command(*args)
            new.urls = ["4=" + new.url]
            new.join = False
            new.start(join=client_url(other))
            out = finish(proc)
            self.assertIn("member %d is removed" % old.id, out)
            self.assertEqual(
                out.splitlines()[-1].split("--cluster ")[1],
                ",".join("%d=%s" % (n.id, n.url) for n in c.nodes if n is not old),
            )
            self.assertEqual(old.wait_exit(), 0)
            n = len(writer.acked)
            wait_for(lambda: len(writer.acked) > n + 20, "further writes")
            writer.stop()
            c.wait_caught_up(c.running())
            writer.check(c.running())
            # Repeating the command is harmless.
            self.assertIn("there is no old member %d to remove" % old.id, command(*args))

    def test_replace_a_copy(self):
        """The new member gets no vote either. A voter's replacement votes, even if it
        was added as a copy."""
        with Cluster(1) as c:
            url = client_url(c[1])
            for id, copy in ((2, True), (3, True), (4, False)):
                new = c.add_node(id)
                new.urls = ["%d=%s" % (id, new.url)]
                new.join = False
                if copy:
                    command("member", "add", "--copy", url, id, new.url)
                new.start(join=url)
            wait_for(lambda: list(roles(c[1]).values()) == ["leader", "copy", "copy", "voter"], "the roles")
            c[2].kill()
            new = c.add_node(5)
            new.urls = ["5=" + new.url]
            new.join = False
            proc = start_command("member", "replace", url, 2, 5, new.url)
            wait_for(lambda: 5 in members(c[1]), "member 5")
            new.start(join=url)
            self.assertIn("member 5 has all data", finish(proc))
            self.assertEqual(roles(c[1])[5], "copy")
            urls = "http://127.0.0.1:1," + url  # the first healthy one is used
            self.assertIn("member 3 votes", command("member", "replace", urls, 4, 3, c[3].url))
            self.assertEqual([roles(c[1])[id] for id in (1, 3, 5)], ["leader", "voter", "copy"])

    def test_replace_a_disk(self):
        """The old member has lost its data. The new one uses its URL."""
        with Cluster(3) as c:
            old, other = c.followers()
            self.assertEqual(other.put("/k", "v").status, 204)
            args = ("member", "replace", client_url(other), old.id, 4, old.url + "/")
            said = command(*args, status=1)
            self.assertIn("member %d runs at %s: stop it" % (old.id, old.url), said)
            old.kill()
            proc = start_command(*args)
            wait_for(lambda: 4 in members(other), "member 4")
            new = c.add_node(4)
            new.peer_port = old.peer_port
            new.urls = ["4=" + new.url]
            new.join = False
            new.start(join=client_url(other))
            out = finish(proc)
            self.assertIn("member %d is removed, as the new one" % old.id, out)
            self.assertNotIn("%d=%s" % (old.id, old.url), out)
            self.assertEqual(new.get("/k").body, b"v")

    def test_refused_replacement_changes_nothing(self):
        with Cluster(3) as c:
            old, other = c.followers()
            url = client_url(other)
            copy = c.add_node(4)
            copy.urls = ["4=" + copy.url]
            copy.join = False
            command("member", "add", "--copy", url, 4, copy.url)
            copy.start(join=url)
            command("member", "add", url, 5, c.add_node(5).url)
            command("member", "remove", url, 5)
            old.kill()
            for old_id, new_id, peer_url, says in (
                (old.id, 5, old.url, "belongs to a removed member"),
                (old.id, 4, "ftp://db4", "is not a peer URL"),
                (old.id, 4, other.url, "already"),
                (9, 4, copy.url, "member replace %s %d 4 %s" % (url, old.id, copy.url)),
                (5, 6, "http://127.0.0.1:1", "member add %s 6 http://127.0.0.1:1" % url),
            ):
                self.assertIn(says, command("member", "replace", url, old_id, new_id, peer_url, status=1))
            listed = members(other)
            self.assertEqual(sorted(listed), [1, 2, 3, 4])
            self.assertEqual(roles(other)[4], "copy")

            # An empty directory under an old id would forget the votes of that member.
            said = command("member", "add", url, old.id, old.url)
            self.assertIn("member %d has already run" % old.id, said)
            self.assertNotIn("empty directory", said)

    def test_waiting_in_vain_is_no_success(self):
        with Cluster(3) as c:
            asked, lost = c.followers()
            url = client_url(asked)
            for id in (4, 5, 6):
                command("member", "add", "--copy", url, id, c.add_node(id).url)
            waiting = {
                "member 4 was removed": start_command("member", "promote", url, 4),
                "member 5 was demoted": start_command("member", "promote", url, 5),
                "cannot tell whether member 6 votes": start_command("member", "promote", client_url(lost), 6),
                "member 7 was removed": start_command("member", "replace", url, lost.id, 7, c.add_node(7).url),
            }
            for proc in waiting.values():
                self.addCleanup(proc.kill)
            for proc in waiting.values():
                self.assertTrue(any(line.startswith("waiting") for line in proc.stderr))
            for change, id in (("remove", 4), ("demote", 5), ("remove", 7)):
                command("member", change, url, id)
            lost.kill()
            for says, proc in waiting.items():
                self.assertIn(says, finish(proc, status=1))


class Security(unittest.TestCase):
    def make_certificate(self, folder):
        """Make a self-signed certificate that serves as CA, too."""
        files = [os.path.join(folder, n) for n in ("cert.pem", "key.pem")]
        subprocess.run(
            [
                "openssl",
                "req",
                "-x509",
                "-newkey",
                "ec",
                "-pkeyopt",
                "ec_paramgen_curve:prime256v1",
                "-nodes",
                "-days",
                "2",
                "-subj",
                "/CN=test",
                "-addext",
                "subjectAltName=IP:127.0.0.1",
                "-out",
                files[0],
                "-keyout",
                files[1],
            ],
            check=True,
            capture_output=True,
            timeout=60,
        )
        return files

    def test_tls_and_tokens(self):
        with Cluster(1, start=False) as c:
            cert, key = self.make_certificate(c.dir)
            c.flags.update(cert=cert, key=key, peer_cert=cert, peer_key=key, peer_ca=cert)
            c[1].urls = ["1=https://127.0.0.1:%d" % c[1].peer_port]
            c[1].start()
            url = "https://127.0.0.1:%d" % c[1].port
            client = ["--cacert", cert]
            c.tls = ssl.create_default_context(cafile=cert)
            c.tls.load_cert_chain(cert, key)
            c.wait_ready()
            enable_users(c[1])
            token = token_of(c[1], "root")
            allowed = client + ["--token=" + token]
            wait_for(lambda: " leader " in command("member", "list", url, *allowed), "a leader")
            command("backup", url, os.path.join(c.dir, "backup"), *client, env={"RAFTEXAMPLE_TOKEN": token})
            needed = "RAFTEXAMPLE_USER=NAME:PASSWORD"
            plain = url.replace("https", "http")
            other = self.make_certificate(c.data)[0]
            new = c.dir + "/new"
            for args, says in (
                (["member", "list", url], "set --cacert to the CA"),
                (["member", "list", url, "--cacert", other], "set --cacert to the CA"),
                (["member", "list", plain], "write https://"),
                (["member", "remove", url, 9, *client], needed),
                (["backup", url, new, *client], needed),
                (["backup", url, new, *client, "--token=x"], "not accept the token"),
                (
                    ["--id", 9, "--cluster", "9=http://127.0.0.1:%d" % free_port(), "--data-dir", new, "--join", url],
                    "set --client-ca to the CA",
                ),
            ):
                with self.subTest(args):
                    self.assertIn(says, command(*args, status=1))
            for asked in (url, c[1].urls[0][2:]):
                said = command(
                    "--id",
                    9,
                    "--cluster",
                    "9=https://127.0.0.1:%d" % free_port(),
                    "--peer-cert",
                    cert,
                    "--peer-key",
                    key,
                    "--peer-ca",
                    cert,
                    "--data-dir",
                    new,
                    "--join",
                    asked,
                    status=1,
                )
                self.assertIn("add this node with raftexample member add", said)
            node = c.add_node(len(c.nodes) + 1)
            said = command("member", "add", url, node.id, "https://127.0.0.1:%d" % node.peer_port, *allowed)
            self.start_as_printed(node, said.splitlines()[-1].split()[1:])
            self.wait_listed(url, allowed, node)

    def test_files_from_pipes(self):
        """A password manager passes the key in a pipe, which can be read only once."""
        with Cluster(1, start=False) as c:
            cert, key = self.make_certificate(c.dir)
            named = c.dir + "/pipe"
            os.mkfifo(named)
            with subprocess.Popen(["timeout", str(60 * PATIENCE), "cp", key, named]):
                c[1].start(cert=cert, key=named, client_ca=cert)
            url = "https://127.0.0.1:%d" % c[1].port
            command("put", url, "/a", 1, "--cacert", cert, "--cert", cert, "--key", key)
            for flags, says in (
                ("--cacert <(cat $2) --key <(cat $3)", " leader .* up"),
                ("--env-file <(echo RAFTEXAMPLE_CACERT=$2) --key $3", " leader .* up"),
                ("--cacert $2 --key <(false)", "pipe is empty"),
            ):
                script = '"$0" member list $1 --cert <(cat $2) ' + flags
                r = subprocess.run(
                    ["bash", "-c", script, BINARY, url, cert, key],
                    capture_output=True,
                    text=True,
                    timeout=60 * PATIENCE,
                )
                self.assertRegex(r.stdout + r.stderr, says)
            self.make_certificate(c.dir)
            c[1].wait_said("is a pipe")
            self.assertEqual(c[1].stop(), 0)

    def test_running_command_takes_renewed_files(self):
        with Cluster(1, start=False) as c:
            cert, key = self.make_certificate(c.dir)
            c.flags.update(cert=cert, key=key, client_ca=cert)
            c[1].start()
            args = ["https://127.0.0.1:%d" % c[1].port, "/a", "--cacert", cert, "--cert", cert, "--key", key]
            with start_command("watch", *args) as watch:
                os.set_blocking(watch.stdout.fileno(), False)

                def is_shown(value):
                    command("put", *args, value)
                    return value.encode() in (watch.stdout.buffer.read() or b"")

                try:
                    wait_for(lambda: is_shown("first"), "the watch")
                    c[1].kill()
                    self.make_certificate(c.dir)
                    c[1].start()
                    wait_for(lambda: is_shown("second"), "the watch with the new files")
                finally:
                    watch.kill()

    def test_user_and_ca_from_variables(self):
        """A daily backup can be made with a user, because the command gets a new
        token each time. It also works before users are enabled."""
        with TimedCluster(1, start=False) as c:
            cert, key = self.make_certificate(c.dir)
            c[1].start(cert=cert, key=key)
            url = "https://127.0.0.1:%d" % c[1].port
            backups = os.path.join(c.dir, "backups")
            os.mkdir(backups)
            backup = ["backup", url, backups, "--keep", 7]
            env = {"RAFTEXAMPLE_USER": "root:secret", "RAFTEXAMPLE_CACERT": cert}
            wait_for(lambda: " leader " in command("member", "list", url, env=env), "a leader")
            self.assertIn("checksum verified", command(*backup, env=env))

            def call(path, body):
                """Send a request to etcd's JSON gateway."""
                context = ssl.create_default_context(cafile=cert)
                request = urllib.request.Request(url + "/v3/auth/" + path, json.dumps(body).encode())
                urllib.request.urlopen(request, timeout=10 * PATIENCE, context=context).close()

            call("user/add", {"name": "root", "password": "secret"})
            call("user/grant", {"user": "root", "role": "root"})
            call("enable", {})
            c.pass_time(600, 10000)  # longer than the lifetime of a token
            self.assertIn("checksum verified", command(*backup, env=env))
            file = os.path.join(c.dir, "client.env")
            with open(file, "w") as f:
                f.write(
                    "BACKUP_KEEP=7\nRAFTEXAMPLE_USER=root\n"
                    "RAFTEXAMPLE_PASSWORD='secret'\nRAFTEXAMPLE_CACERT=%s\n" % cert
                )
            os.chmod(file, 0o644)
            self.assertIn("chmod 600", command(*backup, "--env-file", file, status=2))
            os.chmod(file, 0o600)
            self.assertIn("checksum verified", command(*backup, "--env-file", file))
            self.assertIn(" leader ", command("member", "list", url, "--env-file", file))
            env["RAFTEXAMPLE_USER"] = "root:wrong"
            self.assertIn("refuses to log in the user root: ", command(*backup, env=env, status=1))
            self.assertIn("is healthy", command("health", url, env=env))
            del env["RAFTEXAMPLE_USER"]
            self.assertIn("RAFTEXAMPLE_USER=NAME:PASSWORD", command(*backup, env=env, status=1))

    def test_what_a_port_speaks_and_asks_for(self):
        with Cluster(1, start=False) as c:
            cert, key = self.make_certificate(c.dir)
            url = "https://127.0.0.1:%d" % c[1].port
            c[1].start()
            self.assertIn("this port does not use TLS: use http://", command("member", "list", url, status=1))
            c[1].stop()
            c[1].start(cert=cert, key=key, client_ca=cert)
            client = ["--cacert", cert]
            self.assertIn(
                "the server requires a certificate: set --cert and --key",
                command("member", "list", url, *client, status=1),
            )
            command("member", "list", url, *client, "--cert", cert, "--key", key)
            other_cert, other_key = self.make_certificate(c.data)
            self.assertIn(
                "does not trust the CA that issued",
                command("member", "list", url, *client, "--cert", other_cert, "--key", other_key, status=1),
            )

    def wait_listed(self, url, allowed, node):
        client = "https://127.0.0.1:%d" % node.port
        wait_for(lambda: client in command("member", "list", url, *allowed), "member %d" % node.id)

    def start_as_printed(self, node, words):
        """Start a node with a printed command line, after replacing the
        placeholders."""
        values = {"PORT": str(node.port), "DIR": node.cluster.data}
        for i, word in enumerate(words):
            if word == "FILE":
                values[word] = node.cluster.flags[words[i - 1][2:].replace("-", "_")]
            words[i] = values.get(word, word)
        node.command = lambda **flags: [BINARY, *words]
        node.start()


class Usage(unittest.TestCase):
    def test_errors(self):
        for args, says in (
            (["member"], "member replace"),
            (["member", "lst"], "member lst: no such command"),
            (["member", "remove", "http://127.0.0.1:1", "0"], "member id"),
            (["backup", "a", "http://127.0.0.1:1"], '"a" is not a URL'),
            (["backup", "http://127.0.0.1:1"], "missing"),
            (["move-leader", "a:1", "2", "c"], "too many"),
            (["restore", *ALONE], "FILE|ARCHIVE|- is missing"),
            (["restore", "x"], "--id and --cluster are missing"),
            (["recover", "x"], "recover old-data --id 1 --cluster 1=http://"),
            (["restore", "x", *ALONE, "--salvage"], "no such flag"),
        ):
            self.assertIn(says, command(*args, status=2))
        for args, says in (
            (["member", "list", "127.0.0.1:1"], "http://127.0.0.1:1: connect"),
            (["restore", "/", *ALONE], "raftexample recover"),
            (["recover", BINARY, *ALONE], "raftexample restore"),
            (["restore", "/nonexistent", *ALONE], "No such file"),
        ):
            self.assertIn(says, command(*args, status=1))

    def test_help(self):
        for args, says in (
            (["backup"], "RAFTEXAMPLE_TOKEN"),
            (["member"], "  member list  "),
            (["member", "add"], "--cacert"),
            (["restore"], "--cluster"),
            (["recover"], "--salvage"),
            (["recover"], "create a member of a new cluster after"),
        ):
            self.assertIn(says, command(*args, "--help"))
