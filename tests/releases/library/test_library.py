"""The counter of release 0.5 changes to the present libetcdraft-member and back, without being
compiled again. The variable EARLIER names the folder with that counter and its library."""

import os
import tempfile
import unittest

from cluster import BINARY, Process, free_port

EARLIER = os.environ.get("EARLIER")
SONAME = "libetcdraft-member.so.0"


class Counter(Process):
    def __init__(self, folder, number, members):
        super().__init__(os.path.join(folder, "%d.log" % number))
        self.args = [EARLIER + "/counter", str(number), os.path.join(folder, str(number)), members]

    def start(self, library):
        self.spawn(self.args, env={"LD_LIBRARY_PATH": library})

    def counts(self):
        return [int(line) for line in self.log().split("\n")[:-1] if line.isdigit()]

    def uses(self, library):
        with open("/proc/%d/maps" % self.proc.pid) as maps:
            return os.path.realpath(os.path.join(library, SONAME)) in maps.read()


@unittest.skipUnless(EARLIER, "no library of release 0.5: make check-old-library builds it in "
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

    def test_upgrade_and_downgrade(self):
        self.found(EARLIER, EARLIER, EARLIER)
        self.change_to(self.present)
        self.change_to(EARLIER)

    def test_founders_of_both_releases(self):
        self.found(self.present, EARLIER, self.present)
        self.change_to(self.present)


if __name__ == "__main__":
    unittest.main()
