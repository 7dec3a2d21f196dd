"""The counter of release 0.5 changes to the present libetcdraft-member and back, without being
compiled again. The variable EARLIER names the folder with that counter and its library."""

import os
import shutil
import subprocess
import tempfile
import unittest

from cluster import BINARY, ROOT, Process, free_port

EARLIER = os.environ.get("EARLIER")
SONAME = "libetcdraft-member.so.0"


class Counter(Process):
    def __init__(self, folder, number, members):
        super().__init__(os.path.join(folder, "%d.log" % number))
        self.program = EARLIER + "/counter"
        self.args = [str(number), os.path.join(folder, str(number)), members]

    def start(self, library):
        self.spawn([self.program, *self.args], env={"LD_LIBRARY_PATH": library})

    def counts(self):
        return [int(line) for line in self.log().split("\n")[:-1] if line.isdigit()]

    def uses(self, library):
        with open("/proc/%d/maps" % self.proc.pid) as maps:
            return os.path.realpath(os.path.join(library, SONAME)) in maps.read()


@unittest.skipUnless(EARLIER, "no library of release 0.5: make check-release-5 builds it in "
                     "a clone with history")
class Library(unittest.TestCase):
    def setUp(self):
        folder = tempfile.TemporaryDirectory(prefix="raftexample-library-")
        self.addCleanup(folder.cleanup)
        self.present = folder.name
        os.symlink(os.path.join(os.path.dirname(BINARY), "etcdraft", "libetcdraft-member.so"),
                   os.path.join(self.present, SONAME))
        members = ",".join("%d=127.0.0.1:%d" % (i, free_port()) for i in (1, 2, 3))
        self.group = [Counter(folder.name, i, members) for i in (1, 2, 3)]
        self.answers = []  # of the processes that have ended

    def found(self, *libraries):
        for counter, library in zip(self.group, libraries):
            counter.start(library)
            self.addCleanup(counter.kill)
        for counter in self.group:
            counter.wait(counter.counts, "the first answer")

    def all_answers(self):
        return self.answers + [n for counter in self.group for n in counter.counts()]

    def change_to(self, library):
        """Restart one member after the other. The count never repeats, and never goes back."""
        for counter in self.group:
            counter.kill()
            highest = max(self.all_answers())
            self.answers += counter.counts()
            counter.start(library)
            self.assertGreater(counter.wait(counter.counts, "an answer")[0], highest)
            self.assertTrue(counter.uses(library))
        answers = self.all_answers()
        self.assertCountEqual(answers, set(answers))

    def compile_with_once(self):
        program = self.present + "/counter"
        os.mkdir(self.present + "/etcdraft")
        shutil.copy(ROOT + "/src/lib/member/member.h", self.present + "/etcdraft")
        with open(ROOT + "/examples/counter.c") as f:
            source = f.read().replace(".ctx =", ".once = 1, .ctx =")
        subprocess.run(["cc", "-I", self.present, "-o", program, "-xc", "-", "-xnone",
                        os.path.join(self.present, SONAME)], input=source, text=True, check=True)
        return program

    def test_once_waits_for_the_last_member(self):
        """Release 0.5 would end at such a write."""
        program = self.compile_with_once()
        self.found(EARLIER, EARLIER, EARLIER)
        for counter in self.group:
            counter.check()
            counter.kill()
            counter.program = program
            counter.start(self.present)
            if counter is not self.group[-1]:
                counter.wait(lambda c=counter: c.counts() or c.said("release 0.6"), "a result")
                self.assertEqual(counter.counts(), [])
        for counter in self.group:
            counter.wait(counter.counts, "an answer")

    def test_upgrade_and_downgrade(self):
        self.found(EARLIER, EARLIER, EARLIER)
        self.change_to(self.present)
        self.change_to(EARLIER)

    def test_founders_of_both_releases(self):
        self.found(self.present, EARLIER, self.present)
        self.change_to(self.present)


if __name__ == "__main__":
    unittest.main()
