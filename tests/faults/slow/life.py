"""What a cluster must be able to do on any network: form, heal, write its archive, and serve the commands."""

import os
import re

from tests.faults.slow.network import DEAD, FAR, HERE, NO_ROUTE
from tests.lib.python.bucket import Bucket, settings
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command, start_command
from tests.lib.python.seated import Seat
from tests.lib.python.tls import make_certificates, strict_context
from tests.lib.python.waiting import wait_for

HOSTS = ["db1.test", "db2.test", "db3.test"]
NAMES = {name: [NO_ROUTE, DEAD, *FAR] for name in [*HOSTS, "bucket.test", "sts.test"]}

DEFAULT_TIMING = {"tick_ms": 100, "election_ticks": 10}
LONG_S = 180


class DistantSeat(Seat):
    """A node that the others reach by its name."""

    @property
    def url(self):
        return "https://%s.test:%d" % (self.name, self.peer_port)


def bucket_settings(bucket, directory):
    """Return variables that lead to the bucket by its name. Its keys must be fetched from STS."""
    token = os.path.join(directory, "token")
    with open(token, "w") as f:
        f.write("WEB")
    return {
        **settings("http://bucket.test:%d" % bucket.server_port),
        "AWS_ENDPOINT_URL_STS": "http://sts.test:%d" % bucket.server_port,
        "AWS_ACCESS_KEY_ID": "",
        "AWS_WEB_IDENTITY_TOKEN_FILE": token,
        "AWS_ROLE_ARN": "arn:aws:iam::1:role/a",
    }


def use_tls(c):
    """Give all nodes one certificate for HOSTS. Returns the file of its CA."""
    certs = os.path.join(c.dir, "certs")
    make_certificates(certs, *HOSTS)
    ca = os.path.join(certs, "ca.pem")
    cert, key = (os.path.join(certs, HOSTS[0], name) for name in ("node.pem", "node.key"))
    c.flags.update(cert=cert, key=key, peer_cert=cert, peer_key=key, peer_ca=ca)
    c.tls = strict_context(ca)
    c.tls.load_cert_chain(cert, key)
    return ca


def await_ready(nodes):
    for node in nodes:
        node.wait(node.is_ready, node.name + " to be ready", LONG_S)


def write(node, key):
    node.wait(lambda: node.put(key, "v").status == 204, "a write", LONG_S)


def exported(bucket):
    """Return the keys in the archive so far. We read them without the long link."""
    return start_command("export", "s3://b/archive", env=settings(bucket.url)).communicate()[0]


def live(test):
    """Run the life of a cluster, in a Network that has NAMES."""
    with Bucket(host=HERE) as bucket, Cluster(0, DEFAULT_TIMING, start=False) as c:
        ca = use_tls(c)
        c.flags.update(listen_peers="0.0.0.0", host="0.0.0.0", insecure=True, archive="s3://b/archive")
        env = bucket_settings(bucket, c.dir)
        c.flags["if_empty"] = "found"
        c.nodes = c.listed = [DistantSeat(c, number) for number in (1, 2, 3)]
        for node in c.nodes:
            node.start(env, wait=False)
        await_ready(c.nodes)
        write(c.nodes[0], "/before")

        wiped = wait_for(c.leader, "a leader")
        old_id = wiped.id
        wiped.wipe()
        wiped.start(env, wait=False)
        await_ready([wiped])
        test.assertNotEqual(wiped.id, old_id)
        test.assertEqual(wiped.get_local("/before").body, b"v")
        write(wiped, "/after")

        at = ["--cacert", ca, "https://%s.test:%d" % (wiped.name, wiped.port)]
        status = command("status", "--wait", *at)
        test.assertEqual(len(re.findall(r" (?:leader|voter) +up", status)), 3, status)
        command("backup", *at, "s3://b/backup", env=env)
        test.assertIn("backup", bucket.objects)

        wait_for(lambda: "/after" in exported(bucket), "the last write in the archive", LONG_S)
