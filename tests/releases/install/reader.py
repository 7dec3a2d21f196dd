"""Play a reader of docs/install.md, who types as root in a fresh clone of HEAD.

The commands install packages and write to /usr/local. So each test has its own overlay of the root
file system, whose changes are in memory and end with the test.
"""

import os
import pathlib
import tempfile
import unittest

from tests.lib.python import machines
from tests.lib.python.settings import ROOT
from tests.process import printed

MISSING = machines.missing(("git", "ip", "readelf", "sudo", "unshare"))

# Run the further arguments in an overlay of /, and in the directory $0, which stays shared.
OVERLAY = """set -e; cd "$0"
mkdir overlay && mount -t tmpfs none overlay && mkdir overlay/upper overlay/work overlay/root
mount -t overlay -o lowerdir=/,upperdir=overlay/upper,workdir=overlay/work none overlay/root
mount -t proc none overlay/root/proc
mount --rbind /dev overlay/root/dev
mkdir -p "overlay/root$0" && mount --bind . "overlay/root$0"
cp --remove-destination /etc/hosts /etc/resolv.conf overlay/root/etc
exec chroot overlay/root env -u WERROR -C "$0" "$@"
"""

# Start the program $0 as a node, and write and read a key.
TRIAL = """ip link set lo up
timeout 60 "$0" --data-dir "$(mktemp -d)" & node=$!
export RAFTEXAMPLE_URL=127.0.0.1:9121
"$0" status --wait >&2 && "$0" put /a hello >&2 && "$0" get /a
kill $node; wait $node"""


class BuildTerminal(printed.Terminal):
    SILENCE_S = 1800


@unittest.skipIf(MISSING, MISSING)
class Reader(unittest.TestCase):
    def setUp(self):
        self.used = set()
        self.dir = self.enterContext(tempfile.TemporaryDirectory(dir=os.path.join(ROOT, "build")))
        # The reader answers each question of apt with yes, and saves the time that optimising takes.
        pathlib.Path(self.dir, "apt.conf").write_text('APT::Get::Assume-Yes "true";\n')
        env = {
            "APT_CONFIG": self.dir + "/apt.conf",
            "DEBIAN_FRONTEND": "noninteractive",
            "CFLAGS": "-O0",
            "MAKEFLAGS": f"-j{os.process_cpu_count()}",
            "DEB_BUILD_OPTIONS": f"noopt parallel={os.process_cpu_count()}",
        }
        in_overlay = ("unshare", "--mount", "--pid", "--fork", "--kill-child", "sh", "-c", OVERLAY, self.dir)
        self.terminal = BuildTerminal(self, self.dir, env, in_overlay)
        self.terminal.type(f"git init -q clone && cd clone && git fetch -q --depth=1 '{ROOT}' HEAD")
        self.terminal.type("git checkout -q FETCH_HEAD")

    def type(self, block):
        self.used.add(block.place)
        for command, shown in printed.steps(block):
            self.terminal.type(command, shown)

    def check_program(self, path):
        version = self.terminal.type("sed -n 's/^VERSION := //p' \"$(git rev-parse --show-toplevel)/Makefile\"")
        self.assertIn("raftexample " + version.strip(), self.terminal.type(path + " --version"))
        self.assertEqual(self.terminal.type(f"unshare --net sh -c '{TRIAL}' {path}"), "hello")
