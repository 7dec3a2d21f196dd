"""Deploy folders with a login for one prefix, while leaders and imports are killed.

A watcher applies the events of each revision to its own copy of the keys, which must then be one
whole version. After each deployment that has printed an undo, we run it, and expect the version
before. SEED chooses the order and the moments of the accidents."""

import base64
import http.client
import itertools
import json
import os
import random
import shutil
import signal
import subprocess
import threading
import time
import unittest

from tests.lib.python.commands import start_command
from tests.lib.python.importing import WithRelay, undo, undo_commands
from tests.lib.python.keys import b64
from tests.lib.python.secret import SecretCluster
from tests.lib.python.settings import PATIENCE, SEED, time_for
from tests.lib.python.waiting import rounds, wait_for

SECONDS = time_for(15)
ACCIDENTS = [None, None, "leader", signal.SIGKILL, signal.SIGTERM]
FOLDER = {"key": b64(b"/config/"), "range_end": b64(b"/config0")}


def version(number):
    """Return 500 keys. From one version to the next, some stay, some change, and some are replaced."""
    return {
        "/config/%d/%d" % (i % 7, i): "same" if i % 5 == 0 else "version %d\n" % number
        for i in range(number % 3 * 20, number % 3 * 20 + 500)
    }


def decoded(kv, field):
    return base64.b64decode(kv.get(field, "")).decode()


class Watcher(threading.Thread):
    def __init__(self, cluster, login):
        super().__init__(daemon=True)
        self.ports = [node.port for node in cluster.listed]
        self.tls = cluster.secret.context(login)
        self.keys, self.revision, self.mixtures, self.n_seen = {}, 1, [], 0
        self.is_stopped = False

    def take(self, events):
        for revision, group in itertools.groupby(events, lambda e: int(e["kv"]["mod_revision"])):
            for e in group:
                if e.get("type") == "DELETE":
                    del self.keys[decoded(e["kv"], "key")]
                else:
                    self.keys[decoded(e["kv"], "key")] = decoded(e["kv"], "value")
            if self.keys != version(int(self.keys.get("/config/3/101", "version 0").split()[1])):
                self.mixtures.append(revision)
            self.n_seen += 1
            self.revision = revision

    def run(self):
        for port in itertools.takewhile(lambda _: not self.is_stopped, itertools.cycle(self.ports)):
            conn = http.client.HTTPSConnection("127.0.0.1", port, context=self.tls)
            try:
                conn.request(
                    "POST", "/v3/watch", json.dumps({"create_request": {**FOLDER, "start_revision": self.revision + 1}})
                )
                for line in conn.getresponse():
                    self.take(json.loads(line).get("result", {}).get("events", []))
            except OSError, http.client.HTTPException, json.JSONDecodeError:
                time.sleep(0.05)
            finally:
                conn.close()


class Deployments(unittest.TestCase):
    def setUp(self):
        self.c = self.enterContext(SecretCluster(3, {"max_value_size": "4KiB"}))  # so that imports have pieces
        wait_for(
            lambda: self.c.listed[0].run("user", "add", "deploy", "--write", "/config/").returncode == 0, "the login"
        )
        self.login = os.path.join(self.c.dir, "deploy.pem")
        self.env = {"RAFTEXAMPLE_LOGIN": self.login}
        self.rng = random.Random(SEED)

    def save(self, number):
        folder = os.path.join(self.c.dir, "files")
        shutil.rmtree(folder, ignore_errors=True)
        for key, value in version(number).items():
            path = key.replace("/config", folder, 1)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            with open(path, "w", encoding="utf-8") as f:
                f.write(value)
        return folder

    def deploy(self, number, accident=None):
        """Return the exit status and the messages. The accident strikes soon after the plan is shown."""
        url, folder = self.rng.choice(self.c.listed).client_url, self.save(number)
        leader = self.c.wait_leader()
        words = ["import", url, folder, "--to", "/config/", "--prune", "/config/", "--yes"]
        with start_command(*words, env=self.env, stdout=subprocess.DEVNULL) as p:
            said = p.stderr.readline() + p.stderr.readline()
            time.sleep(self.rng.uniform(0, 0.03))
            if accident == "leader":
                leader.kill()
            elif accident is not None:
                p.send_signal(accident)
            said += p.stderr.read()
            p.wait(60 * PATIENCE)
        if accident == "leader":
            leader.start()
            self.c.wait_ready()
        return p.returncode, said

    def stored(self):
        r = self.c.wait_leader().http("POST", "/v3/kv/range", json.dumps(FOLDER).encode())
        self.assertEqual(r.status, 200, r)
        body = json.loads(r.body)
        self.revision = int(body["header"]["revision"])
        return {decoded(kv, "key"): decoded(kv, "value") for kv in body["kvs"]}

    def test_whole_versions(self):
        watcher = Watcher(self.c, self.login)
        watcher.start()
        self.addCleanup(setattr, watcher, "is_stopped", True)
        self.assertEqual(self.deploy(0)[0], 0)
        n_undone = 0
        accidents = (accident for _ in rounds(SECONDS) for accident in self.rng.sample(ACCIDENTS, len(ACCIDENTS)))
        for number, accident in enumerate(accidents, 1):
            before = self.stored()
            status, said = self.deploy(number, accident)
            story = "deployment %d, accident %s, status %d: %s" % (number, accident, status, said[-600:])
            is_written = self.stored() == version(number)
            self.assertTrue(is_written or status != 0, story)
            self.assertTrue(status == 0 or accident is not None, story)
            if accident != signal.SIGKILL:
                self.assertEqual(is_written, undo_commands(said) != [], story)
            if undo_commands(said):
                undo(said, **self.env)
                self.assertTrue(self.stored() == before, story)
                n_undone += 1
            if number % 4 == 0:  # so that the version before is not always the same
                wait_for(lambda number=number: self.deploy(number)[0] == 0, "a deployment")
        self.stored()
        wait_for(lambda: watcher.revision == self.revision, "the watcher")
        self.assertEqual(watcher.mixtures, [])
        self.assertGreater(n_undone, number // 3)
        self.assertGreater(watcher.n_seen, 2 * n_undone)
        print("    SEED=%d: %d deployments, of which %d were undone" % (SEED, number, n_undone))


class LostCluster(WithRelay):
    has_pieces = False

    def test_undo_after_an_unknown_outcome(self):
        """The only node dies after it has written the second part, and the import gives up."""
        self.start(max_value_size="1KiB")
        old = {"/app/%d" % i: "o" * 500 for i in range(30)}
        self.fill(old)

        def die(n):
            if n == 2:
                self.node.kill()
                return "lose"

        said = self.deploy(dict.fromkeys(old, "n" * 500), status=1, after=die)
        self.node.start()
        wait_for(self.node.is_ready, "the node")
        self.assertIn("more may have been", said)
        undo(said)
        self.assertEqual(self.pairs(), old)
