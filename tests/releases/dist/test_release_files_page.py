"""Type the section about release files in docs/install.md.

files.py has already run make dist. So the reader's variable ONLY limits that command to the parts that
need no compiler, and we then put the whole folder of files.py in the place of its result.
"""

import shutil

from tests.process.guides import blocks, follows
from tests.releases.dist import files
from tests.releases.install.reader import Reader


class ReleaseFiles(Reader):
    @follows("install.md", "Release files")
    def test_release_files(self):
        build, install = blocks("install.md", "Release files")
        self.terminal.type("export ONLY='source chart'")
        self.type(build)
        self.terminal.type(f"test -e build/dist/{files.SOURCE.name} && rm -r build/dist")
        shutil.copytree(files.DIST, self.dir + "/clone/build/dist")
        self.type(install)
        self.check_program("/usr/local/bin/raftexample")
