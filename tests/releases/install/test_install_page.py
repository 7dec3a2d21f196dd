"""Type the blocks of docs/install.md that build in a clone, and run what they install.

Each block compiles the whole program. So every run types the two usual ways to install, but only one
of the three special builds, which the seed draws. EFFORT=3 types all. The section about release files
is typed in tests/releases/dist, and that about containers in tests/foreign/kubelet.
"""

from tests.lib.python.drawing import drawn
from tests.process.guides import blocks, follows
from tests.releases.install.reader import Reader


class InstallPage(Reader):
    def install_and_uninstall(self, heading):
        self.type(*blocks("install.md", heading))
        self.check_program("/usr/local/bin/raftexample")
        self.type(*blocks("install.md", "Uninstall"))
        self.terminal.type("test ! -e /usr/local/bin/raftexample")

    def headers_of(self, path):
        return self.terminal.type("readelf --file-header --program-headers " + path)

    @follows("install.md", "From source", "Uninstall")
    def test_from_source(self):
        self.install_and_uninstall("From source")

    @follows("install.md", "Debian packages")
    def test_debian_packages(self):
        self.terminal.type("unset CFLAGS")
        self.type(*blocks("install.md", "Debian packages"))
        self.check_program("/usr/bin/raftexample")
        self.terminal.type("test -e /etc/default/raftexample && test -e /usr/share/doc/raftexample/docs/run.md")
        self.assertEqual(self.terminal.type("dpkg-query -W -f '${Recommends}' raftexample"), "ca-certificates")

    @drawn(0, of=3)
    @follows("install.md", "llhttp")
    def test_llhttp(self):
        self.install_and_uninstall("llhttp")

    @drawn(1, of=3)
    @follows("install.md", "Link-time optimisation")
    def test_link_time_optimisation(self):
        self.type(*blocks("install.md", "Link-time optimisation"))
        self.check_program("./raftexample")

    @drawn(2, of=3)
    @follows("install.md", "One static file")
    def test_static_files(self):
        for block in blocks("install.md", "One static file"):
            self.type(block)
        self.check_program("build/static/raftexample")
        self.assertNotIn("INTERP", self.headers_of("build/static/raftexample"))
        self.assertNotIn("INTERP", self.headers_of("build/arm64/raftexample"))
        self.assertIn("AArch64", self.headers_of("build/arm64/raftexample"))
