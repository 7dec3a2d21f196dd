"""Patroni keeps a primary and a replica of PostgreSQL on three nodes, through the JSON
gateway. The primary holds a key with a lease, and demotes itself if it cannot renew the
lease. That must not happen while the leaders of the nodes are killed. The replica must
take over when the primary itself is killed."""

import base64
import contextlib
import glob
import json
import os
import secrets
import shutil
import signal
import sys
import tempfile
import unittest

from tests.lib.python import cached
from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import command
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import Closed, http
from tests.lib.python.waiting import wait_for

POSTGRESQL = max(map(os.path.dirname, glob.glob("/usr/lib/postgresql/*/bin/postgres")), default=None)
PASSWORD = secrets.token_hex()

# The shortest lease that Patroni permits. It pauses for loop_wait seconds after each of
# its cycles, so KILLS times CYCLES of them outlast a lease that is not renewed.
TIMES = {"ttl": 20, "loop_wait": 1, "retry_timeout": 9}
KILLS, CYCLES = 8, 4

# PostgreSQL refuses to run as root. The other user may still read all files, because our Python
# and its packages can be in root's home directory.
MAY_READ = ["--inh-caps=+dac_read_search", "--ambient-caps=+dac_read_search"]
AS_USER = ["setpriv", "--reuid=nobody", "--regid=nogroup", "--clear-groups", *MAY_READ] if os.geteuid() == 0 else []


def prepare():
    """Return the directory of Patroni."""
    if POSTGRESQL is None:
        raise unittest.SkipTest("there is no PostgreSQL; see scripts/tools")
    return cached.python_packages("patroni", "patroni[etcd3]==5.0.0", "psycopg2-binary==2.9.13")


@contextlib.contextmanager
def workplace():
    """Return a directory for the user of PostgreSQL."""
    with tempfile.TemporaryDirectory() as d:
        if AS_USER:
            shutil.chown(d, "nobody")
        yield d


class Database(Process):
    """Patroni with its PostgreSQL, for a with statement."""

    def __init__(self, name, directory, cluster):
        self.name = name
        self.data = os.path.join(directory, name)
        self.port, self.api_port = free_port(), free_port()
        super().__init__(self.data + ".log")
        address, api = "127.0.0.1:%d" % self.port, "127.0.0.1:%d" % self.api_port
        with open(self.data + ".yml", "w", encoding="ascii") as f:
            json.dump(
                {
                    "scope": "test",
                    "name": name,
                    "etcd3": {"hosts": ["127.0.0.1:%d" % n.port for n in cluster.nodes]},
                    "restapi": {"listen": api, "connect_address": api},
                    "bootstrap": {"dcs": TIMES, "initdb": ["no-sync"]},
                    "watchdog": {"mode": "off"},
                    "postgresql": {
                        "listen": address,
                        "connect_address": address,
                        "data_dir": self.data,
                        "bin_dir": POSTGRESQL,
                        "pgpass": self.data + ".pgpass",
                        "authentication": {
                            "superuser": {"username": "postgres", "password": PASSWORD},
                            "replication": {"username": "replicator", "password": PASSWORD},
                        },
                        "basebackup": {"checkpoint": "fast"},
                        "pg_hba": ["host all,replication all 127.0.0.1/32 scram-sha-256"],
                        "parameters": {"unix_socket_directories": "", "fsync": "off"},
                    },
                },
                f,
            )
        self.spawn(
            [*AS_USER, sys.executable, "-m", "patroni", self.data + ".yml"],
            directory,
            {"HOME": directory, "LC_ALL": "C", "PYTHONPATH": prepare()},
        )

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.crash()

    def crash(self):
        """End Patroni, so that it cannot give up its key, and then PostgreSQL. SIGQUIT
        ends all of its processes without a checkpoint."""
        self.kill()
        path = self.data + "/postmaster.pid"
        with contextlib.suppress(FileNotFoundError, ProcessLookupError):
            with open(path, encoding="ascii") as f:
                os.kill(abs(int(f.readline())), signal.SIGQUIT)  # negative during initdb
            wait_for(lambda: not os.path.exists(path), "the end of PostgreSQL")

    def state_as(self, role):
        """Return Patroni's report, or None unless PostgreSQL runs in this role."""
        try:
            r = http(self.api_port, "GET", "/" + role)
        except OSError, Closed:
            return None
        return json.loads(r.body) if r.status == 200 else None

    def psql(self, *args):
        return [
            POSTGRESQL + "/psql",
            "-XqAt",
            "-v",
            "ON_ERROR_STOP=1",
            *args,
            "postgresql://postgres:%s@127.0.0.1:%d/postgres" % (PASSWORD, self.port),
        ]

    def sql(self, statement):
        psql, *words = self.psql("-c", statement)
        return command(*words, program=psql)

    def n_rows(self):
        return int(self.sql("SELECT count(*) FROM writes"))

    def n_cycles(self):
        """Return the number of cycles in which Patroni has found all in order."""
        return len(self.said("INFO: no action. I am (%s)" % self.name))


class Session(Process):
    """One connection that inserts rows, for a with statement. It ends at its first
    error."""

    def __init__(self, database):
        super().__init__(database.data + "-session.log")
        with open(database.data + ".sql", "w", encoding="ascii") as f:
            f.write("INSERT INTO writes DEFAULT VALUES \\watch 0.02\n")
        self.spawn(database.psql("-f", f.name))

    def __enter__(self):
        return self

    def __exit__(self, *_):
        self.kill()


def primary_key(cluster):
    """Return the key that names the primary, with its revisions and its lease."""
    key = base64.b64encode(b"/service/test/leader").decode()
    r = cluster.wait_leader().http("POST", "/v3/kv/range", json.dumps({"key": key}))
    assert r.status == 200, r
    return json.loads(r.body).get("kvs")


def wait_for_progress(session, a, b):
    n_a, n_b, n_rows = a.n_cycles(), b.n_cycles(), a.n_rows()
    session.wait(
        lambda: a.n_cycles() >= n_a + CYCLES and b.n_cycles() > n_b and b.n_rows() > n_rows,
        "cycles and writes without a node",
    )


class Patroni(unittest.TestCase):
    def test_only_the_end_of_the_primary_promotes_the_replica(self):
        prepare()
        with workplace() as d, Cluster() as cluster, Database("a", d, cluster) as a:
            a.wait(a.n_cycles, "the primary", 180)
            a.sql("CREATE TABLE writes (id serial)")
            with Database("b", d, cluster) as b:
                b.wait(lambda: b.n_cycles() and b.state_as("replica"), "the replica", 180)
                self.kill_leaders(cluster, a, b)
                self.kill_primary(cluster, a, b)

    def kill_leaders(self, cluster, a, b):
        key = primary_key(cluster)
        self.assertEqual(base64.b64decode(key[0]["value"]), b"a")
        with Session(a) as session:
            for _ in range(KILLS):
                leader = cluster.wait_leader()
                leader.kill()
                wait_for_progress(session, a, b)
                self.assertEqual(primary_key(cluster), key)
                leader.start()
                cluster.wait_ready()
            session.check()
        self.assertNotRegex(a.log() + b.log(), "(?i)demot|promot")
        self.assertEqual(a.state_as("primary")["timeline"], 1)
        self.assertEqual(b.state_as("replica")["timeline"], 1)

    def kill_primary(self, cluster, a, b):
        a.sql("INSERT INTO writes VALUES (0)")
        b.wait(lambda: b.sql("SELECT id FROM writes WHERE id = 0"), "the last row")
        a.crash()
        # Patroni reports the new role before PostgreSQL has taken it.
        b.wait(
            lambda: (
                b.said("no action. I am (b), the leader with the lock") and b.sql("SELECT pg_is_in_recovery()") == "f\n"
            ),
            "the promotion",
            120,
        )
        self.assertRegex(b.log(), "promoted self to leader")
        self.assertEqual(b.state_as("primary")["timeline"], 2)
        self.assertEqual(base64.b64decode(primary_key(cluster)[0]["value"]), b"b")
        b.sql("INSERT INTO writes VALUES (0)")
        self.assertEqual(b.sql("SELECT count(*) FROM writes WHERE id = 0"), "2\n")
