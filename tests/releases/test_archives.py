"""Each state that the last release reads from an archive can still be read, at worst by
a command that a refusal prints. That release writes the archive, with restarts, a
rollback and a restore. Random files are then deleted."""

import glob
import os
import random
import re
import shlex
import shutil
import subprocess

from tests.lib.python.clock import TimedCluster
from tests.lib.python.commands import command
from tests.lib.python.data_files import as_only_member
from tests.lib.python.released import OLD, Releases
from tests.lib.python.settings import BINARY, PATIENCE, SEED
from tests.lib.python.waiting import rounds

# One copy of the archive loses files, and further ones until this time has passed.
SECONDS = int(os.environ.get("SECS", "0"))


def export(*argv):
    """Return the exported keys or None, and the commands that a refusal prints."""
    r = subprocess.run(argv, capture_output=True, text=True, timeout=60 * PATIENCE, check=False)
    assert r.returncode in (0, 1), r
    commands = [shlex.split(line) for line in re.findall(r"^  (\S+ export .*)", r.stderr, re.M)]
    return (r.stdout if r.returncode == 0 else None), commands


class Archives(Releases):
    def serve(self, c):
        """Run the node for some writes, each of which gets a file of its own."""
        c.start()
        for _ in range(4):
            answer = c[1].put("/k", b"%d" % len(self.revisions))
            self.revisions.append(int(answer.headers["etag"].strip('"')))
            c.hurry_until(lambda: c[1].status()["archive"].get("revision", 0) >= self.revisions[-1], "the archive")
        self.assertEqual(c[1].stop(), 0)

    def write_archive(self, c):
        c[1].binary = OLD
        archive = c.flags["archive"] = os.path.join(c.dir, "archive")
        self.revisions = []
        self.serve(c)
        self.serve(c)
        image = shutil.copytree(c.data, c.data + "-image")
        self.serve(c)
        c.data = image
        self.serve(c)
        c.data += "-restored"
        command("restore", archive, "--at", "4", *as_only_member(c), program=OLD)
        self.serve(c)
        return archive

    def states(self, *args):
        """Return the state that this release exports, or all that it offers."""
        state, commands = export(BINARY, "export", *args)
        states = [state] if state is not None else [export(*argv)[0] for argv in commands]
        self.assertNotIn(None, states, commands)
        return states

    def compare(self, archive):
        """Return the number of states that were compared."""
        n = 0
        paths = [archive, *glob.glob(archive + "/*/*")]
        for revision in sorted(set(self.revisions)):
            at = ("--at", str(revision))
            readable = {path: state for path in paths if (state := export(OLD, "export", path, *at)[0]) is not None}
            states = self.states(archive, *at) if readable else []
            for path, state in readable.items():
                self.assertIn(state, states, (path, revision))
            n += len(readable)
        return n

    def test_states_of_the_last_release(self):
        rng = random.Random(SEED)
        with TimedCluster(1, start=False, back_s=3600) as c:
            archive = self.write_archive(c)
            self.assertGreater(self.compare(archive), len(self.revisions))
            for i in rounds(SECONDS):
                copy = shutil.copytree(archive, "%s-%d" % (archive, i))
                for path in rng.sample(sorted(glob.glob(copy + "/*/*/*.gz")), rng.randint(1, 6)):
                    os.remove(path)
                self.compare(copy)
