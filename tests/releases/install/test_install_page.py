"""Type the blocks of docs/install.md as root, in a fresh clone of HEAD, and run what they install.

The commands install packages and write to /usr/local. So each test has its own overlay of the root
file system, whose changes are in memory and end with the test.
"""

import os
import pathlib
import re
import tempfile
import unittest

from tests.lib.python.settings import ROOT
from tests.process import printed
from tests.process.guides import blocks, follows

VERSION = re.search(r"^VERSION := (.*)", printed.page("Makefile"), re.M)[1]

# Run the further arguments in an overlay of /, and in the directory $0, which stays shared.
OVERLAY = """set -e; cd "$0"
mkdir overlay && mount -t tmpfs none overlay && mkdir overlay/upper overlay/work overlay/root
mount -t overlay -o lowerdir=/,upperdir=overlay/upper,workdir=overlay/work none overlay/root
mount -t proc none overlay/root/proc
mount --rbind /dev overlay/root/dev
mkdir -p "overlay/root$0" && mount --bind . "overlay/root$0"
cp --remove-destination /etc/hosts /etc/resolv.conf overlay/root/etc
exec chroot overlay/root env -C "$0" "$@"
"""


class BuildTerminal(printed.Terminal):
    SILENCE_S = 1800


class InstallPage(unittest.TestCase):
    def setUp(self):
        self.used = set()
        directory = self.enterContext(tempfile.TemporaryDirectory(dir=os.path.join(ROOT, "build")))
        # The reader answers each question of apt with yes.
        pathlib.Path(directory, "apt.conf").write_text('APT::Get::Assume-Yes "true";\n')
        env = {
            "APT_CONFIG": directory + "/apt.conf",
            "DEBIAN_FRONTEND": "noninteractive",
            "MAKEFLAGS": "-j%d" % os.cpu_count(),
            "DEB_BUILD_OPTIONS": "parallel=%d" % os.cpu_count(),
        }
        self.terminal = BuildTerminal(
            self,
            directory,
            env,
            (
                "env",
                "-u",
                "CFLAGS",
                "-u",
                "WERROR",
                "unshare",
                "--mount",
                "--pid",
                "--fork",
                "--kill-child",
                "sh",
                "-c",
                OVERLAY,
                directory,
            ),
        )
        self.terminal.type("git init -q clone && cd clone && git fetch -q --depth=1 %s HEAD" % ROOT)
        self.terminal.type("git checkout -q FETCH_HEAD")

    def type(self, block):
        self.used.add(block.place)
        for command, shown in printed.steps(block):
            self.terminal.type(command, shown)

    def check_program(self, path):
        """Start a node in a network of its own, and write and read a key."""
        self.assertIn("raftexample " + VERSION, self.terminal.type(path + " --version"))
        script = (
            'ip link set lo up; timeout 60 {0} --data-dir "$(mktemp -d)" & node=$!; '
            "export RAFTEXAMPLE_URL=127.0.0.1:9121; "
            "{0} status --wait >&2 && {0} put /a hello >&2 && {0} get /a; kill $node; wait $node"
        )
        self.assertEqual(self.terminal.type("unshare --net sh -c '%s'" % script.format(path)), "hello")

    def headers_of(self, path):
        return self.terminal.type("readelf --file-header --program-headers " + path)

    @follows("install.md", "From source", "llhttp", "Uninstall")
    def test_from_source(self):
        for heading in ("From source", "llhttp"):
            self.type(*blocks("install.md", heading))
            self.check_program("/usr/local/bin/raftexample")
            self.type(*blocks("install.md", "Uninstall"))
            self.terminal.type("test ! -e /usr/local/bin/raftexample")

    @follows("install.md", "Debian packages")
    def test_debian_packages(self):
        self.type(*blocks("install.md", "Debian packages"))
        self.check_program("/usr/bin/raftexample")
        self.terminal.type("test -e /etc/default/raftexample && test -e /usr/share/doc/raftexample/docs/run.md")
        self.assertEqual(self.terminal.type("dpkg-query -W -f '${Recommends}' raftexample"), "ca-certificates")

    @follows("install.md", "Release files")
    def test_release_files(self):
        for block in blocks("install.md", "Release files"):
            self.type(block)
        self.check_program("/usr/local/bin/raftexample")

    @follows("install.md", "Link-time optimisation")
    def test_link_time_optimisation(self):
        self.type(*blocks("install.md", "Link-time optimisation"))
        self.check_program("./raftexample")

    @follows("install.md", "One static file")
    def test_static_files(self):
        for block in blocks("install.md", "One static file"):
            self.type(block)
        self.check_program("build/static/raftexample")
        self.assertNotIn("INTERP", self.headers_of("build/static/raftexample"))
        self.assertNotIn("INTERP", self.headers_of("build/arm64/raftexample"))
        self.assertIn("AArch64", self.headers_of("build/arm64/raftexample"))
