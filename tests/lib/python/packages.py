"""Install a program that is already built, as the Debian package raftexample or with make install.

A real build takes minutes. Our package has the real units, and the maintainer scripts that debhelper
generates by debian/rules, but no manual.
"""

import os
import subprocess
import tempfile

from tests.lib.python import machines
from tests.lib.python.settings import BINARY, ROOT

SOURCES = ("debian", "deploy", "scripts/certificates")

# Make the file $2 from the program $0. Its version is $1.
PACK = """set -e
install -D "$0" debian/raftexample/usr/bin/raftexample
install scripts/certificates debian/raftexample/usr/bin/raftexample-certificates
sed -i '/^usr/d' debian/raftexample.install
for step in dh_installdirs dh_install dh_installsysusers; do $step -praftexample; done
make -sf debian/rules override_dh_installsystemd
if grep -q ^override_dh_installdeb: debian/rules; then
    make -sf debian/rules override_dh_installdeb
else
    dh_installdeb
fi
printf 'Package: raftexample\\nVersion: %s\\nArchitecture: all\\nMaintainer: tests\\nDescription: test\\n' "$1" \\
    >debian/raftexample/DEBIAN/control
dpkg-deb -Znone --build debian/raftexample "$2"
"""


def pack(commit, program, version, file):
    """Take the package's own files from `commit`, or from the working tree if that is None."""
    archive = ["git", "archive", commit] if commit else ["tar", "-c"]
    with tempfile.TemporaryDirectory() as work:
        subprocess.run(
            ["tar", "-x", "-C", work], input=subprocess.check_output([*archive, *SOURCES], cwd=ROOT), check=True
        )
        machines.output(["env", "-C", work, "sh", "-c", PACK, program, version, file], check=True)


# The beginning of a command such as `make install`. It takes the programs as they are, and leaves out the
# libraries, so nothing is compiled.
MAKE = f"make -s -C {ROOT} BUILD={os.path.dirname(BINARY)} -o {BINARY} -o {BINARY}-dump ONLY='bin doc service' "
