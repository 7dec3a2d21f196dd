"""Whatever we do to the keys of a repository, two machines have exactly the files of our model.

The commits are like those of large public repositories of configuration. We feed the output of each
command to the next, while a lock and a registration live in the same folder. SEED draws the steps,
and SECS=n goes on for that long."""

import os
import random
import shutil
import subprocess
import tempfile
import unittest

from tests.lib.python.cluster import Cluster
from tests.lib.python.commands import client_url, run, start_command
from tests.lib.python.folders import read_tree, write_files
from tests.lib.python.importing import undo, undo_commands
from tests.lib.python.keys import revision_of
from tests.lib.python.settings import SEED
from tests.lib.python.waiting import rounds, wait_for

SERVICES = ["web", "db", "mail"]
PARTS = ["tasks", "Tasks", "main.yml", "run.sh", ".env", "a b", "é"]
FIRST = {"README": (b"x", False), "web/run.sh": (b"#!/bin/sh\n", True), "db/tasks/main.yml": (b"", False)}


def clash(a, b):
    return a.startswith(b + "/") or b.startswith(a + "/")


def below(tree, folder):
    return {name.removeprefix(folder): file for name, file in tree.items() if name.startswith(folder)}


def without(tree, folder):
    return {name: file for name, file in tree.items() if not name.startswith(folder)}


def commit(rng, tree):
    """Return the next version of `tree`, which has the content and the executable bit of each file."""
    tree = dict(tree)

    def add(name, file):
        for other in [other for other in tree if clash(name, other)]:
            del tree[other]
        tree[name] = file

    def new_file():
        size = rng.choices([0, 30, 3000, 1000000], [3, 10, 3, 1])[0]
        is_small = size < 1000000 or all(len(content) < size for content, _ in tree.values())
        return rng.randbytes(size if is_small else 1), rng.random() < 0.3

    for _ in range(rng.randint(1, 6)):
        name = rng.choice([name for name in tree if "/" in name] or ["web/run.sh"])
        file = tree.get(name) or new_file()
        folder, _, last = name.rpartition("/")
        match rng.choice(["add", "add", "edit", "mode", "copy", "delete", "case", "to folder", "to file", "service"]):
            case "add":
                add("/".join([rng.choice(SERVICES), *rng.choices(PARTS, k=rng.randint(1, 3))]), new_file())
            case "edit":
                add(name, (new_file()[0], file[1]))
            case "mode":
                add(name, (file[0], not file[1]))
            case "copy" if len(file[0]) < 1000000:
                add(rng.choice(SERVICES) + "/" + last, file)
            case "delete":
                tree.pop(name, None)
            case "case":
                tree.pop(name, None)
                add(folder + "/" + last.swapcase(), file)
            case "to folder":
                add(name + "/main.yml", file)
            case "to file" if "/" in folder:
                add(folder, file)
            case "service":
                tree = without(tree, rng.choice(SERVICES) + "/")
    return tree


class Repository(unittest.TestCase):
    def setUp(self):
        self.node = self.enterContext(Cluster(1))[1]
        self.url = client_url(self.node)
        self.top = self.enterContext(tempfile.TemporaryDirectory())
        self.repo = self.top + "/repo"
        self.rng = random.Random(SEED)
        self.tree = {}

    def run_ok(self, command, *words, **options):
        return run(command, self.url, *words, status=0, **options)

    def hold(self, command, key, *words):
        holder = self.enterContext(
            start_command(command, self.url, key, *words, stdout=subprocess.DEVNULL, stderr=None)
        )
        self.addCleanup(holder.terminate)
        wait_for(lambda: self.node.get(key).status == 200, key)
        return holder

    def leased(self):
        return [
            kv
            for kv in self.node.call("kv/range", key=b"/c/", range_end=b"/c0", keys_only=True)["kvs"]
            if "lease" in kv
        ]

    def check_out(self, tree):
        """Of several equal files, some are links to the first."""
        shutil.rmtree(self.repo, ignore_errors=True)
        first = {}
        for name, file in tree.items():
            path = os.path.join(self.repo, name)
            os.makedirs(os.path.dirname(path), exist_ok=True)
            if file in first and self.rng.random() < 0.5:
                os.symlink(os.path.relpath(first[file], os.path.dirname(path)), path)
            else:
                write_files(self.repo, {name: file[0]})
                os.chmod(path, 0o755 if file[1] else 0o644)
                first[file] = path

    def load(self, source, *flags, status=0):
        return run("import", self.url, source, "--to", "/c/", "--yes", *flags, status=status)

    def check_machines(self):
        for prefix, machine in ("", "/all"), ("db/", "/db"):
            self.run_ok("export", "/c/" + prefix, "--into", self.top + machine)
            self.assertTrue(read_tree(self.top + machine) == below(self.tree, prefix), machine)

    def arrive_at(self, tree, result):
        """A command has made `tree` the model. Sometimes we run the undo that it has printed."""
        before, self.tree = self.tree, tree
        self.assertEqual(undo_commands(result.output) != [], tree != before, result.output)
        if tree != before and self.rng.random() < 0.4:
            self.check_machines()
            undo(result.output)
            self.tree = before

    def deploy(self):
        tree = commit(self.rng, self.tree)
        self.check_out(tree)
        r = self.load(self.repo, "--prune", "/c/")
        n_changed = sum(self.tree.get(name) != file for name, file in tree.items())
        self.assertIn("%d keys have changed" % n_changed, r.stderr)
        self.assertIn("%d keys are set\n%d keys are deleted" % (len(tree), len(self.tree.keys() - tree)), r.stdout)
        self.arrive_at(tree, r)

    def import_some_files(self):
        files = {name: file for name, file in commit(self.rng, self.tree).items() if self.tree.get(name) != file}
        files["README"] = self.tree["README"]
        tree = {**self.tree, **files}
        if sum(len(content) for content, _ in tree.values()) > 1400000:
            return
        self.check_out(files)
        if any(clash(new, old) for new in files for old in self.tree):
            self.assertIn("cannot both be files", self.load(self.repo, status=1).stderr)
        else:
            self.arrive_at(tree, self.load(self.repo))

    def forget_submodule(self):
        service = self.rng.choice(SERVICES) + "/"
        self.check_out(without(self.tree, service))
        os.mkdir(os.path.join(self.repo, service))
        self.load(self.repo, "--prune", "/c/", status=1 if below(self.tree, service) else 0)

    def delete_service(self):
        service = self.rng.choice(["db/", "mail/"])
        if below(self.tree, service):
            self.arrive_at(without(self.tree, service), self.run_ok("del", "/c/" + service, "--prefix", "--yes"))

    def return_to_export(self):
        text, tree = self.run_ok("export", "/c/").stdout, self.tree
        self.rng.choice([self.deploy, self.delete_service])()
        self.arrive_at(tree, self.run_ok("import", "-", "--prune", "/c/", "--yes", stdin=text))

    def import_from_machine(self):
        before = revision_of(self.node)
        self.load(self.top + "/all", "--prune", "/c/")
        self.assertEqual(revision_of(self.node), before)

    def test_machines_follow_the_model(self):
        holders = [
            self.hold("lock", "/c/web/leader", "--ttl", "60", "--", "sleep", "100000"),
            self.hold("register", "/c/web/instances/1", "10.0.0.1:80", "--ttl", "60"),
        ]
        leased = self.leased()
        self.tree = FIRST
        self.check_out(FIRST)
        self.load(self.repo)
        self.check_machines()
        kinds = [self.deploy] * 5 + [
            self.import_some_files,
            self.import_some_files,
            self.forget_submodule,
            self.delete_service,
            self.return_to_export,
            self.import_from_machine,
        ]
        for number in rounds(float(os.environ.get("SECS") or 0)):
            for step in self.rng.sample(kinds, len(kinds)):
                try:
                    step()
                    self.check_machines()
                    self.assertEqual(self.leased(), leased)
                except AssertionError as e:
                    e.add_note("SEED=%d, round %d, step %s" % (SEED, number, step.__name__))
                    raise
        self.assertEqual([holder.poll() for holder in holders], [None, None])
        print("    SEED=%d: %d steps" % (SEED, (number + 1) * len(kinds)))
