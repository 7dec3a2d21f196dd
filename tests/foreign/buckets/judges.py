"""Servers of S3 that others wrote, on loopback ports, and a record of writes to compare
restored states with."""

import json
import os
import random
import shutil
import tempfile
import textwrap
import threading
import time
import urllib.parse
import uuid

from tests.lib.python import cached
from tests.lib.python.bucket import KEY, SECRET, settings
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command, run
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.proxy import Proxy
from tests.lib.python.raw_http import Closed, KeepAlive
from tests.lib.python.tls import make_certificates
from tests.lib.python.waiting import wait_for


def use_servers():
    cached.use_conda("rclone")
    cached.use_conda("seaweedfs")


class Server(Process):
    """A running server with the bucket "judge". `env` leads a program to it."""

    def __init__(self):
        use_servers()
        self.dir = tempfile.mkdtemp(prefix="raftexample-test-")
        super().__init__(self.dir + "/server.log")
        os.mkdir(self.dir + "/data")
        try:
            self.start(free_port())
            self.wait(
                lambda: (
                    self.rclone("mkdir", "s3:judge").returncode
                    == 0
                    == self.rclone("copy", __file__, "s3:judge/ready").returncode
                ),
                "the bucket",
                120,
            )
        except BaseException:
            self.close()
            raise

    def client_env(self):
        """Return the variables with which rclone has this server as the remote "s3:"."""
        remote = {
            "TYPE": "s3",
            "PROVIDER": "Other",
            "ENDPOINT": self.env["AWS_ENDPOINT_URL"],
            "ACCESS_KEY_ID": KEY,
            "SECRET_ACCESS_KEY": SECRET,
        }
        return {
            **self.env,
            "AWS_CA_BUNDLE": "",
            "SSL_CERT_FILE": self.env.get("AWS_CA_BUNDLE", ""),
            **{"RCLONE_CONFIG_S3_" + name: value for name, value in remote.items()},
        }

    def rclone(self, *args):
        flags = ["--config", "", "--retries=1", "--low-level-retries=1"]
        return run(*flags, *args, program="rclone", env=self.client_env(), end=300)

    def files(self, prefix):
        return json.loads(
            self.rclone("lsjson", "-R", "--files-only", "--no-modtime", "--no-mimetype", "s3:judge/" + prefix).stdout
        )

    def close(self):
        if self.proc:
            self.kill()
        shutil.rmtree(self.dir)


class Rclone(Server):
    def start(self, port):
        certs = self.dir + "/certs"
        make_certificates(certs)
        self.env = {**settings("https://127.0.0.1:%d" % port), "AWS_CA_BUNDLE": certs + "/ca.pem"}
        self.spawn(
            [
                "rclone",
                "--config",
                "",
                "serve",
                "s3",
                self.dir + "/data",
                "--addr",
                "127.0.0.1:%d" % port,
                "--auth-key",
                KEY + "," + SECRET,
                "--cert",
                certs + "/node.pem",
                "--key",
                certs + "/node.key",
            ]
        )


class Seaweed(Server):
    def start(self, port):
        self.env = settings("http://127.0.0.1:%d" % port)
        with open(self.dir + "/keys.json", "w") as f:
            json.dump(
                {
                    "identities": [
                        {"name": "test", "actions": ["Admin"], "credentials": [{"accessKey": KEY, "secretKey": SECRET}]}
                    ]
                },
                f,
            )
        ports = ["master.port", "volume.port", "filer.port"]
        ports += [name + ".grpc" for name in [*ports, "s3.port"]]
        self.spawn(
            [
                "weed",
                "-logtostderr",
                "server",
                "-dir=data",
                "-ip=127.0.0.1",
                "-master.telemetry=false",
                "-master.volumeSizeLimitMB=200",
                "-volume.max=40",
                "-volume.minFreeSpace=0",
                "-filer.localSocket=filer.sock",
                "-s3",
                "-s3.config=keys.json",
                "-s3.port=%d" % port,
                "-s3.port.iceberg=0",
                "-s3.localSocket=s3.sock",
                *("-%s=%d" % (name, free_port()) for name in ports),
            ],
            self.dir,
            {**self.env, "AWS_ACCESS_KEY_ID": "", "AWS_SECRET_ACCESS_KEY": ""},
        )


class Ceph(Server):
    """Ceph's gateway, on a monitor and one storage daemon that keeps its data in memory."""

    CONFIG = """
        [global]
        fsid = {fsid}
        mon host = [v2:127.0.0.1:{mon_port}]
        public addr = 127.0.0.1
        cluster addr = 127.0.0.1
        ms bind msgr1 = false
        auth cluster required = none
        auth service required = none
        auth client required = none
        ms mon client mode = crc
        run dir = {dir}
        crash dir = {dir}
        admin socket = ""
        log file = ""
        mon cluster log file = ""
        mon data = {dir}/mon
        mon data avail crit = 0
        osd data = {dir}/data
        osd objectstore = memstore
        memstore device bytes = 4294967296
        osd crush chooseleaf type = 0
        osd pool default size = 1
        osd pool default pg num = 1
        osd pool default pg autoscale mode = off
        rgw data = {dir}
        rgw frontends = beast endpoint=127.0.0.1:{port}
        rgw thread pool size = 16
        [mon]
        public addr = v2:127.0.0.1:{mon_port}
    """

    def __init__(self):
        cached.need("ceph-mon", "ceph-osd", "radosgw")
        self.daemons = []
        super().__init__()

    def start(self, port):
        self.env = settings("http://127.0.0.1:%d" % port)
        fsid, mon_port = str(uuid.uuid4()), free_port()
        with open(self.dir + "/ceph.conf", "w") as f:
            f.write(textwrap.dedent(self.CONFIG).format(fsid=fsid, dir=self.dir, mon_port=mon_port, port=port))
        self.run("monmaptool", "--create", "--fsid", fsid, "--addv", "a", "[v2:127.0.0.1:%d]" % mon_port, "monmap")
        self.run("ceph-mon", "--id", "a", "--mkfs", "--monmap", "monmap")
        self.start_daemon("ceph-mon", "--id", "a")
        osd = str(uuid.uuid4())
        self.run("ceph", "osd", "new", osd)
        self.run("ceph-osd", "--id", "0", "--mkfs", "--osd-uuid", osd)
        self.start_daemon("ceph-osd", "--id", "0")
        self.run(
            "radosgw-admin",
            "user",
            "create",
            "--uid",
            "test",
            "--display-name",
            "test",
            "--access-key",
            KEY,
            "--secret",
            SECRET,
        )
        self.spawn(self.with_config("radosgw", "-d"), self.dir)

    def with_config(self, program, *args):
        return [program, "--conf", self.dir + "/ceph.conf", *args]

    def run(self, *args):
        program, *words = self.with_config(*args)
        command(*words, program=program, cwd=self.dir, end=120)

    def start_daemon(self, program, *args):
        self.daemons.append(
            Process("%s/%s.log" % (self.dir, program)).spawn(self.with_config(program, "-d", *args), self.dir)
        )

    def close(self):
        for daemon in self.daemons:
            daemon.kill()
        super().close()


class LossyProxy(Proxy):
    """An HTTP proxy in front of `server`, for a with statement. It passes each request on, but
    loses the first response to each one that changes something."""

    def __init__(self, server):
        super().__init__(urllib.parse.urlsplit(server.env["AWS_ENDPOINT_URL"]).port, self.relay, keeps_alive=True)
        self.lost = set()  # methods and paths

    def relay(self, request):
        request.path = urllib.parse.urlsplit(request.path)._replace(scheme="", netloc="").geturl()
        response = request.ask()
        if request.command == "GET" or (request.command, request.path) in self.lost:
            request.pass_back(response)
        else:
            response.read()  # the server has done its work only when the body has ended
            self.lost.add((request.command, request.path))


class Recorder(threading.Thread):
    """Writes and deletes its own keys one after the other, and repeats each change until it
    is acknowledged."""

    def __init__(self, cluster, name):
        super().__init__(daemon=True)
        self.cluster = cluster
        self.keys = ["/%s/%d" % (name, i) for i in range(50)]
        self.changes = []  # key, value or None, time of sending, time of acknowledgement
        self.halt = threading.Event()
        self.start()

    def run(self):
        while not self.halt.wait(0.005):
            value = random.randbytes(random.randint(8, 200)) if random.random() < 0.8 else None
            change = [random.choice(self.keys), value, time.time(), float("inf")]
            self.changes.append(change)
            while not self.halt.is_set() and not self.send(*change[:2]):
                time.sleep(0.01)
            change[3] = float("inf") if self.halt.is_set() else time.time()

    def send(self, key, value):
        try:
            return random.choice(self.cluster.running()).http(
                "DELETE" if value is None else "PUT", key, value
            ).status in (204, 404)
        except OSError, Closed, IndexError:
            return False

    def read(self, node):
        with KeepAlive(node) as c:
            responses = c.get_many(self.keys)
        assert {r.status for r in responses} <= {200, 404}, responses
        return {key: r.body for key, r in zip(self.keys, responses, strict=True) if r.status == 200}

    def spans_of(self, found):
        """Return the times at which the keys can have been `found`, as a sorted list of
        pairs of begin and end."""
        state, spans = {}, []
        ends = [change[3] for change in self.changes[1:]] + [float("inf")]
        for (key, value, sent, _), end in zip(self.changes, ends, strict=True):
            state[key] = value
            if value is None:
                del state[key]
            if state == found:
                spans.append((sent, end))
        assert spans, "the keys never had this state: %r" % found
        return spans


def restored_spans(archive, recorders, env, second=None):
    """Restore a node, and return the result of spans_of for each recorder."""
    at = [time.strftime("--at=%Y-%m-%dT%H:%M:%SZ", time.gmtime(second))] if second else []
    with Cluster(1, start=False) as new:
        command("restore", archive, *at, "--id", "1", "--cluster", new[1].url, "--data-dir", new.data, env=env, end=300)
        new.start()
        return [recorder.spans_of(recorder.read(new[1])) for recorder in recorders]


def wait_archived(cluster):
    """Wait until a member reports that the archive has all acknowledged writes."""
    revision = int(cluster.wait_leader().put("/mark", "1").headers["etag"].strip('"'))
    wait_for(
        lambda: any(n.status()["archive"]["revision"] >= revision for n in cluster.running()),
        "the archive to have revision %d" % revision,
    )
