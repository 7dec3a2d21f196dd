"""Nodes of RabbitMQ find each other through etcd, with a login, and a certificate whose
name does not belong to a user. The plugin requests the status before it logs in, takes
a lock, and keeps a lease."""

import json
import os
import tempfile
import unittest

from tests.foreign.programs.protected import PASSWORD, USER, Member
from tests.lib.python.commands import run
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process

PROGRAMS = "/usr/lib/rabbitmq/bin/"

SETTINGS = """
listeners.tcp.1 = 127.0.0.1:{port}
cluster_formation.peer_discovery_backend = etcd
cluster_formation.etcd.endpoints.1 = localhost:{etcd}
cluster_formation.etcd.username = {user}
cluster_formation.etcd.password = {password}
cluster_formation.etcd.ssl_options.verify = verify_peer
cluster_formation.etcd.ssl_options.cacertfile = {ca}
cluster_formation.etcd.ssl_options.certfile = {cert}
cluster_formation.etcd.ssl_options.keyfile = {key}
"""


class Broker(Process):
    def __init__(self, name, directory, epmd, member):
        self.name = name + "@localhost"
        self.dir = os.path.join(directory, name)
        os.makedirs(self.dir)
        super().__init__(self.dir + ".log")
        with open(self.dir + "/rabbitmq.conf", "w", encoding="ascii") as f:
            f.write(
                SETTINGS.format(
                    port=free_port(),
                    etcd=member.port,
                    user=USER,
                    password=PASSWORD,
                    ca=member.ca,
                    cert=member.cert,
                    key=member.key,
                )
            )
        with open(self.dir + "/plugins", "w", encoding="ascii") as f:
            f.write("[rabbitmq_peer_discovery_etcd].\n")
        self.env = dict(
            HOME=directory,
            RUNNING_UNDER_SYSTEMD="true",  # run as one process
            ERL_EPMD_PORT=str(epmd),
            ERL_EPMD_ADDRESS="127.0.0.1",
            RABBITMQ_NODENAME=self.name,
            RABBITMQ_DIST_PORT=str(free_port()),
            RABBITMQ_MNESIA_BASE=self.dir,
            RABBITMQ_LOG_BASE=self.dir,
            RABBITMQ_CONFIG_FILE=self.dir + "/rabbitmq",
            RABBITMQ_ENABLED_PLUGINS_FILE=self.dir + "/plugins",
            RABBITMQ_SERVER_ADDITIONAL_ERL_ARGS="-kernel inet_dist_use_interface {127,0,0,1}",
        )
        self.spawn([PROGRAMS + "rabbitmq-server"], self.dir, self.env)

    def running(self):
        """Return the nodes of the broker's cluster."""
        r = run(
            "-n", self.name, "cluster_status", "--formatter", "json", program=PROGRAMS + "rabbitmqctl", env=self.env
        )
        return sorted(json.loads(r.stdout)["running_nodes"]) if r.returncode == 0 else []


@unittest.skipUnless(os.path.exists(PROGRAMS + "rabbitmq-server"), "there is no RabbitMQ")
class RabbitMQ(unittest.TestCase):
    def test_nodes_find_each_other(self):
        with tempfile.TemporaryDirectory() as d, Member(d) as member:
            epmd = free_port()
            names = Process(os.path.join(d, "epmd.log"))
            names.spawn(["epmd", "-port", str(epmd), "-address", "127.0.0.1"])
            self.addCleanup(names.kill)
            brokers = [Broker(name, d, epmd, member) for name in "ab"]
            for b in brokers:
                self.addCleanup(b.kill)
            for b in brokers:  # without rabbitmqctl, which slows them down
                b.wait(lambda b=b: b.said("completed with 2 plugins"), "the start", 180)
            self.assertEqual(brokers[0].running(), ["a@localhost", "b@localhost"])
