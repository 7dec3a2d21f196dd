"""Keep backups and an archive in a bucket, directly and through a proxy."""

import base64
import hashlib
import json
import os
import signal
import threading
import unittest

from tests.lib.python.bucket import SECRET, Bucket
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, finish, run, start_command
from tests.lib.python.data_files import as_only_member
from tests.lib.python.ports import free_port
from tests.lib.python.proxy import FakeServer
from tests.lib.python.tls import make_certificates
from tests.lib.python.waiting import wait_for

NO_TMP = {"TMPDIR": "/nonexistent"}


def state_in(backup):
    """Cut off the first block, which has the time of the backup, and the checksum that covers it."""
    return backup[512:-32]


def blob(data, remaining):
    return {"result": {"blob": base64.b64encode(data).decode(), "remaining_bytes": remaining}}


class Buckets(unittest.TestCase):
    @classmethod
    def setUpClass(cls):
        cls.cluster = cls.enterClassContext(Cluster(1))
        cls.cluster.wait_level(3)
        cls.certs = os.path.join(cls.cluster.dir, "certs")
        make_certificates(cls.certs)

    def setUp(self):
        self.bucket = Bucket(self.certs)
        self.addCleanup(self.bucket.__exit__)

    def command(self, *args, status=0, **env):
        output = run(*args, status=status, env={**self.bucket.env, **env}, end=120).output
        self.assertNotIn(SECRET, output)
        return output

    def backup(self, *args, **more):
        return self.command("backup", "127.0.0.1:%d" % self.cluster[1].port, *args, **more)

    def test_backup_and_restore(self):
        self.assertEqual(self.cluster[1].put("/a", "1").status, 204)
        self.assertIn("s3://b/x y/ä+: ", self.backup("s3://b/x y/ä+"))
        self.assertEqual(list(self.bucket.objects), ["x y/ä+"])
        self.assertIn("already exists", self.backup("s3://b/x y/ä+", status=1))
        with Cluster(1, start=False) as new:
            restore = ["restore", "s3://b/x y/ä+", *as_only_member(new)]
            whole = self.bucket.objects["x y/ä+"]
            self.bucket.objects["x y/ä+"] = whole[:-1] + bytes([whole[-1] ^ 1])
            self.assertIn("checksum", self.command(*restore, status=1))
            self.bucket.objects["x y/ä+"] = whole
            self.bucket.frozen.add("x y/ä+")
            self.assertIn("403 InvalidObjectState", self.command(*restore, status=1))
            self.bucket.frozen.clear()
            self.command(*restore)
            new.start()
            self.assertEqual(new[1].get("/a").body, b"1")

    def test_backup_needs_only_the_right_to_write(self):
        self.bucket.denied = {"GET", "DELETE"}
        self.backup("s3://b/p/")
        self.backup("s3://b/f")
        self.assertIn("already exists", self.backup("s3://b/f", status=1))

    def test_folder_keeps_the_last_backups(self):
        self.bucket.objects["p/other"] = b"1"
        names = []
        for i in range(3):
            self.assertEqual(self.cluster[1].put("/k", str(i)).status, 204)
            names.append(self.backup("s3://b/p/", "--keep", "2").split(": ")[0][len("s3://b/") :])
        self.assertEqual(set(self.bucket.objects), {"p/other", *names[1:]})

    def test_streamed_backup_needs_only_the_right_to_write(self):
        self.backup("s3://b/copied")
        self.bucket.denied = {"GET", "DELETE"}
        said = self.backup("s3://b/f", **NO_TMP)
        self.assertEqual(state_in(self.bucket.objects["f"]), state_in(self.bucket.objects["copied"]))
        self.assertIn("%.1f KiB" % (len(self.bucket.objects["f"]) / 1024), said)
        self.assertIn("already exists", self.backup("s3://b/f", status=1, **NO_TMP))
        names = [self.backup("s3://b/p/", **env).split(": ")[0].split("-") for env in ({}, NO_TMP)]
        self.assertEqual(*[(cluster, revision) for _, cluster, _, revision in names])

    def broken_member(self, *lines):
        """Return the URL of a member that seems healthy, and sends `lines` as its backup."""

        def respond(request):
            if request.command == "GET":
                request.reply(200, '{"health":"true"}')
            elif request.path == "/v3/cluster/member/list":
                request.reply(200, json.dumps(self.cluster[1].call("cluster/member/list")))
            else:
                request.reply(200, "".join(json.dumps(line) + "\n" for line in lines))

        return self.enterContext(FakeServer(respond)).url

    def test_streamed_backup_is_stored_only_if_it_is_whole(self):
        for end in [], [blob(bytes(32), 0)]:
            url = self.broken_member(blob(bytes(512), 32), *end)
            self.assertIn("was not stored", self.command("backup", url, "s3://b/f", status=1, **NO_TMP))
            self.assertEqual(self.bucket.objects, {})

    def test_streamed_backup_begins_again_at_the_next_member(self):
        url = self.broken_member(blob(bytes(512), 32), {"error": {"message": "disk on fire"}})
        said = self.command("backup", url + "," + client_url(self.cluster[1]), "s3://b/f", **NO_TMP)
        self.assertIn("disk on fire", said)
        self.backup("s3://b/copied")
        self.assertEqual(state_in(self.bucket.objects["f"]), state_in(self.bucket.objects["copied"]))

    def test_streamed_backup_that_cannot_be_restored_replaces_none(self):
        self.assertEqual(self.cluster[1].put("/k", "swordfish").status, 204)
        self.backup("s3://b/p/")
        ((name, good),) = self.bucket.objects.items()
        at = good.index(b"swordfish")
        bad = good[: at - 16] + b"\xff" * 16 + good[at:-32]
        url = self.broken_member(blob(bad, 32), blob(hashlib.sha256(bad).digest(), 0))
        said = self.command("backup", url, "s3://b/p/", "--keep", "1", status=1, **NO_TMP)
        self.assertIn("--keep has deleted no backup", said)
        self.assertIn(name, self.bucket.objects)

    def test_node_names_a_refusal_and_shows_no_secret(self):
        self.bucket.refusal = (403, "InvalidAccessKeyId")
        with Cluster(1, start=False) as c:
            node = c[1].start({**self.bucket.env, "AWS_SESSION_TOKEN": SECRET}, archive="s3://b/p")
            node.wait_said("403 InvalidAccessKeyId")
            self.assertEqual(node.put("/a", "1").status, 204)
            self.assertFalse(node.status()["archive"]["ok"])
            self.assertIn("InvalidAccessKeyId", node.status()["archive"]["reason"])
            self.assertNotIn(
                SECRET, node.log() + "".join(node.page(path).body.decode() for path in ("/", "/status", "/metrics"))
            )
            node.kill()
            node.start(self.bucket.env, wait=False, archive="s3://key:%s@b/p" % SECRET)
            self.assertNotEqual(node.wait_exit(), 0)
            self.assertIn("s3://BUCKET/PREFIX", node.log())
            self.assertNotIn(SECRET, node.log())

    def start_archiving(self, cluster):
        node = cluster[1].start(self.bucket.env, archive="s3://b/p")
        cluster.wait_ready()
        wait_for(lambda: node.status()["archive"]["ok"], "the archive")
        return node

    def test_stop_waits_for_a_slow_upload(self):
        with Cluster(1, start=False) as c:
            node = self.start_archiving(c)
            may_go_on = threading.Event()
            self.bucket.before = lambda request: may_go_on.wait()
            self.assertEqual(node.put("/a", "last").status, 204)
            node.signal(signal.SIGTERM)
            node.wait_said("may still lack revisions 2 to 2")
            may_go_on.set()
            self.assertEqual(node.wait_exit(), 0)
            self.assertNotIn("keep the data", node.log())
            self.assertIn('"last"', self.command("export", "s3://b/p"))

    def test_stop_names_the_missing_revisions(self):
        with Cluster(1, start=False) as c:
            node = self.start_archiving(c)
            self.bucket.denied = {"PUT"}
            for key in ("/a", "/b"):
                self.assertEqual(node.put(key, "1").status, 204)
            node.signal(signal.SIGTERM)
            self.assertEqual(node.wait_exit(), 1)
            self.assertIn("s3://b/p may lack revisions 2 to 3: keep the data", node.log())

    def test_undo_waits_for_the_first_file(self):
        """The command reads a bucket that gets the node's files only later."""
        with Bucket() as late, Cluster(1, start=False) as c:
            node = c[1].start(self.bucket.env, archive="s3://b/p")
            c.wait_ready()
            self.assertEqual(node.put("/a", "1").status, 204)
            wait_for(lambda: node.status()["archive"]["revision"] > 1, "the archive")
            undo = start_command("undo", client_url(node), "/*", "--to", 1, "--yes", "--from", "s3://b/p", env=late.env)
            wait_for(lambda: undo.poll() is not None or len(late.requests) > 1, "a second listing")
            late.objects = self.bucket.objects
            finish(undo)
            self.assertEqual(node.get("/a").status, 404)

    def test_credentials(self):
        self.assertIn(
            "403 SignatureDoesNotMatch: correct the secret key",
            self.backup("s3://b/f", status=1, AWS_SECRET_ACCESS_KEY="wrong"),
        )
        with Bucket() as sts, open(self.certs + "/token", "w") as token:
            print("WEB", file=token, flush=True)
            self.backup(
                "s3://b/f",
                AWS_ACCESS_KEY_ID="",
                AWS_WEB_IDENTITY_TOKEN_FILE=token.name,
                AWS_ROLE_ARN="arn:aws:iam::1:role/a",
                AWS_ENDPOINT_URL_STS=sts.url,
            )
        self.assertEqual((list(self.bucket.objects), sts.objects), (["f"], {}))

    def test_pod_identity_avoids_the_proxy(self):
        with Bucket() as agent:
            self.backup(
                "s3://b/f",
                AWS_ACCESS_KEY_ID="",
                AWS_CONTAINER_AUTHORIZATION_TOKEN="POD",
                AWS_CONTAINER_CREDENTIALS_FULL_URI=agent.url + "/v1/credentials",
                http_proxy=self.bucket.url,
            )
        self.assertEqual(self.bucket.proxied, ["GET", "PUT"])

    def test_proxy(self):
        # No server listens at the endpoint, so only the proxy can answer.
        endpoint = "127.0.0.1:%d" % free_port()
        # In the password, "+" is no space, and a "%" without two digits stands for itself.
        proxy = self.bucket.url.replace("//", "//anna:%40" + SECRET + "+%2B%-%21@")
        login = "anna:@" + SECRET + "++%-!"
        self.bucket.proxy_login = "Basic " + base64.b64encode(login.encode()).decode()
        self.backup("s3://b/plain", AWS_ENDPOINT_URL="http://" + endpoint, http_proxy=proxy)
        self.backup(
            "s3://b/tunnel",
            AWS_ENDPOINT_URL="https://" + endpoint,
            https_proxy=proxy,
            AWS_CA_BUNDLE=self.certs + "/ca.pem",
        )
        self.backup("s3://b/direct", http_proxy=proxy, no_proxy="a.example, 127.0.0.1")
        self.assertEqual(self.bucket.proxied, ["GET", "PUT", "CONNECT"])
        self.assertEqual(set(self.bucket.objects), {"plain", "tunnel", "direct"})

        self.assertIn(
            "set AWS_CA_BUNDLE",
            self.backup("s3://b/", status=1, AWS_ENDPOINT_URL="https://" + endpoint, https_proxy=proxy),
        )
        self.assertIn(
            "refused with status 407",
            self.backup("s3://b/", status=1, AWS_ENDPOINT_URL="https://" + endpoint, https_proxy=self.bucket.url),
        )
