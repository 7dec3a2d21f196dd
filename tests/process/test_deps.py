"""Run scripts/deps on imitations of systems that lack packages. The package managers,
the compiler and pkg-config are replaced by scripts, so nothing is installed."""

import os
import re
import shutil
import subprocess
import tempfile
import unittest

import pytest

from tests.lib.python.settings import ROOT

pytestmark = pytest.mark.slow

TOOLS = (
    "sh",
    "env",
    "cat",
    "chmod",
    "comm",
    "dirname",
    "find",
    "grep",
    "mktemp",
    "mv",
    "rm",
    "sed",
    "sort",
    "tail",
    "tr",
)
PROGRAMS = "make protoc-c curl bash age etcdctl git ip jq openssl patch ps python3".split()
# These two stand-ins fail for the headers and libraries in the file "lacks".
COMPILER = '#!/bin/sh\n! grep -qFf "${0%/*}/lacks"\n'
PKG_CONFIG = '#!/bin/sh\n! echo "$@" | grep -qFf "${0%/*}/lacks"\n'
# A compiler without #embed, and one that has it but is older than GCC 16 and clang 22.
OLD_COMPILER = "#!/bin/sh\n! grep -q __STDC_EMBED_FOUND__\n"
UNTESTED_COMPILER = "#!/bin/sh\n! grep -q __clang_major__\n"
# A compiler that has crypt.h only in Homebrew's folder for libxcrypt.
COMPILER_OF_MACOS = """#!/bin/sh
! grep -q crypt.h || echo "$@" | grep -q -- '-I/brew/opt/libxcrypt/include.*-L/brew/opt/libxcrypt/lib'
"""
RECORDER = '#!/bin/sh\necho "${0##*/} $*" >>"${0%/*}/asked"\n'
# Stand-in for a package manager, after which nothing is lacking.
MANAGER = RECORDER + '[ "$1" = --prefix ] || : >"${0%/*}/lacks"\n'
SUDO = '#!/bin/sh\n[ "$1" = true ] && exit\nprintf "sudo " >>"${0%/*}/asked"\nexec "$@"\n'
# Stand-in for dpkg-query, according to which only make is installed.
DPKG_QUERY = """#!/bin/sh
for package; do :; done
[ $package = make ] && echo "install ok installed"
"""
# Stand-in for apt-get, which installs two new units, and tries to start the new service
# and an old one.
SERVER = """#!/bin/sh
[ "$2" = install ] || exit 0
units=$DPKG_ROOT/usr/lib/systemd/system
echo >"$units/new.service"
echo >"$units/new.socket"
for service in new.service old.service new old; do
    "$DPKG_ROOT/usr/sbin/policy-rc.d" --quiet $service start && echo "started $service"
done >>"${0%/*}/asked"
[ ! -e "$DPKG_ROOT/fails" ]
"""


class Deps(unittest.TestCase):
    def setUp(self):
        self.dir = tempfile.TemporaryDirectory(prefix="raftexample-deps-")
        self.addCleanup(self.dir.cleanup)
        for tool in TOOLS:
            os.symlink(shutil.which(tool), self.path(tool))
        for program in PROGRAMS:
            self.stand_in(program, "#!/bin/sh\n")
        self.stand_in("cc", COMPILER)
        self.stand_in("pkg-config", PKG_CONFIG)
        self.stand_in("dpkg-query", DPKG_QUERY)
        self.stand_in("asked", "")
        self.lack()
        self.root = self.path("root")
        self.policy = os.path.join(self.root, "usr/sbin/policy-rc.d")
        os.makedirs(os.path.dirname(self.policy))

    def path(self, name):
        return os.path.join(self.dir.name, name)

    def stand_in(self, name, text):
        with open(self.path(name), "w") as f:
            f.write(text)
        os.chmod(self.path(name), 0o755)

    def lack(self, *names):
        self.stand_in("lacks", "".join(name + "\n" for name in names))

    def run_as(self, uid, command, **env):
        self.stand_in("id", "#!/bin/sh\necho %d\n" % uid)
        return subprocess.run(
            ["sh", "-c", command],
            cwd=ROOT,
            capture_output=True,
            text=True,
            timeout=60,
            env={"PATH": self.dir.name, "DPKG_ROOT": self.root, **env},
        )

    def asked(self):
        """Return the arguments of the stand-ins since the last call."""
        with open(self.path("asked")) as f:
            text = f.read()
        self.stand_in("asked", "")
        return text

    def test_silent_if_nothing_is_missing(self):
        self.stand_in("apt-get", MANAGER)
        for words in ("", "test", "--check", "--apt make"):
            p = self.run_as(1000, "scripts/deps " + words)
            self.assertEqual((p.returncode, p.stdout, p.stderr, self.asked()), (0, "", "", ""))

    def test_each_system_installs_only_what_is_missing(self):
        self.stand_in("sudo", SUDO)
        for manager, want in (
            ("apt-get", "sudo apt-get install .*=600 node-llhttp libyaml-dev libcrypt-dev"),
            ("dnf", "sudo dnf install -y llhttp-devel libyaml-devel libxcrypt-devel"),
            ("apk", "sudo apk add --update-cache llhttp-dev yaml-dev musl-dev"),
            ("pacman", "sudo pacman -S --needed --noconfirm llhttp libyaml libxcrypt"),
            ("brew", "brew install llhttp libyaml libxcrypt"),
        ):
            with self.subTest(manager):
                self.stand_in(manager, MANAGER)
                self.lack("llhttp.h", "yaml-0.1", "crypt.h")
                p = self.run_as(1000, "scripts/deps")
                os.remove(self.path(manager))
                self.assertEqual(p.returncode, 0, p)
                self.assertRegex(self.asked().splitlines()[-1], "^%s$" % want)

    def test_newer_debian_gets_the_library_of_llhttp(self):
        self.stand_in("apt-get", MANAGER)
        self.stand_in("apt-cache", '#!/bin/sh\necho "Package: $2"\n')
        self.lack("llhttp.h")
        self.assertEqual(self.run_as(0, "scripts/deps").returncode, 0)
        self.assertRegex(self.asked(), r"install .*=600 libllhttp-dev\n")

    def test_old_compiler_gets_a_new_one_beside_it(self):
        self.stand_in("cc", OLD_COMPILER)
        self.stand_in("apt-cache", '#!/bin/sh\necho "Package: $2"\n')
        self.stand_in("apt-get", MANAGER)
        self.assertIn("which installs clang-22 libc6-dev.", self.run_as(0, "scripts/deps --check").stdout)
        self.stand_in("clang-22", COMPILER)
        p = self.run_as(0, "scripts/deps")
        self.assertEqual((p.returncode, p.stdout, self.asked()), (0, "", ""))

    def test_newest_compiler_is_chosen(self):
        self.stand_in("cc", OLD_COMPILER)
        self.assertEqual(self.run_as(0, "scripts/deps --compiler").returncode, 1)
        for name, text in (
            ("clang", UNTESTED_COMPILER),
            ("clang-19", UNTESTED_COMPILER),
            ("clang-20", UNTESTED_COMPILER),
            ("clang-22", COMPILER),
            ("cc", COMPILER),
        ):
            self.stand_in(name, text)
            self.assertEqual(self.run_as(0, "scripts/deps --compiler").stdout, name + "\n")
        self.assertEqual(self.run_as(0, "scripts/deps --compiler", CC="clang-19").stdout, "clang-19\n")

    def test_system_without_clang_22_gets_its_newest_compiler(self):
        """Ubuntu 24.04 is such a system."""
        self.stand_in("cc", OLD_COMPILER)
        self.stand_in("new", UNTESTED_COMPILER)
        self.stand_in("apt-cache", '#!/bin/sh\ncase $2 in gcc | clang-1? | clang-20) echo "Package: $2" ;; esac\n')
        self.stand_in("apt-get", RECORDER + '[ "$1" != install ] || mv "${0%/*}/new" "${0%/*}/clang-20"\n')
        p = self.run_as(0, "scripts/deps")
        self.assertEqual(p.returncode, 0, p)
        self.assertRegex(self.asked(), r"install .*=600 clang-20 libc6-dev\n")

    def test_system_without_a_new_compiler_is_told_where_to_get_one(self):
        self.stand_in("cc", OLD_COMPILER)
        self.stand_in("apt-cache", '#!/bin/sh\ncase $2 in gcc | clang-18) echo "Package: $2" ;; esac\n')
        self.stand_in("apt-get", MANAGER)
        p = self.run_as(0, "scripts/deps")
        self.assertEqual(p.returncode, 1, p)
        self.assertRegex(p.stderr, "still missing: compiler.* apt.llvm.org")
        self.assertNotRegex(self.asked(), "gcc|clang")

    def test_what_to_run_as_root_installs_what_is_missing(self):
        self.stand_in("apt-get", MANAGER)
        for words, has_sudo in (("test", False), ("--apt libsqlite3-dev", False), ("test", True)):
            if has_sudo:  # not permitted for this user
                self.stand_in("sudo", "#!/bin/sh\necho sudo: a password is required >&2\nexit 1\n")
            self.lack("sqlite3.h")
            p = self.run_as(1000, "scripts/deps " + words)
            self.assertEqual((p.returncode, self.asked()), (1, ""), p)
            command = re.search(r"run this as root: (.*)", p.stderr)
            self.assertIsNotNone(command, p)
            p = self.run_as(0, command[1])
            self.assertEqual(p.returncode, 0, p)
            self.assertRegex(self.asked(), r"install .* libsqlite3-dev\n")

    def test_fails_if_the_packages_do_not_help(self):
        self.stand_in("dnf", RECORDER)
        self.lack("crypt.h")
        p = self.run_as(0, "scripts/deps")
        self.assertEqual((p.returncode, self.asked()), (1, "dnf install -y libxcrypt-devel\n"))
        self.assertRegex(p.stderr, r"still missing: libxcrypt\. .*CPPFLAGS, LDFLAGS")

    def test_libxcrypt_is_found_where_homebrew_hides_it(self):
        self.stand_in("brew", '#!/bin/sh\n[ "$1" = --prefix ] && echo /brew\n')
        self.stand_in("cc", COMPILER_OF_MACOS)
        p = self.run_as(1000, "scripts/deps")
        self.assertEqual((p.returncode, p.stdout, p.stderr), (0, "", ""))

    def test_unknown_system_gets_the_names(self):
        os.remove(self.path("protoc-c"))
        self.lack("libuv", "zlib.h")
        p = self.run_as(0, "scripts/deps")
        self.assertEqual(p.returncode, 1, p)
        self.assertIn("missing: libuv, protoc-c, zlib. Install", p.stderr)

    def test_sources_of_llhttp(self):
        self.stand_in("dnf", MANAGER)
        self.lack("libllhttp")
        places = {"LLHTTP_SRC": self.root, "LLHTTP_INCLUDE": self.root}
        for name in ("llhttp.h", "llhttp.c", "api.c", "http.c"):
            p = self.run_as(0, "scripts/deps", **places)
            self.assertEqual((p.returncode, self.asked()), (1, ""), p)
            self.assertIn("missing: llhttp. LLHTTP_SRC=" + self.root, p.stderr)
            self.stand_in("root/" + name, "")
        self.assertEqual(self.run_as(0, "scripts/deps", **places).returncode, 0)

    def test_check_prints_one_line_and_installs_nothing(self):
        self.stand_in("apk", MANAGER)
        os.remove(self.path("curl"))
        self.lack("uv.h", "zlib")
        for env, want in (
            ({}, "libuv, zlib: run scripts/deps, which installs libuv-dev zlib-dev"),
            ({"MODULES": ""}, "libuv: run scripts/deps, which installs libuv-dev"),
            (
                {"MODULES": "", "CC": "none"},
                "compiler: run scripts/deps, which installs gcc musl-dev. The compiler must know C23, as GCC 16 and "
                "clang 22 do. If this system offers none, get one from apt.llvm.org or conda-forge: "
                'see "Compilers" in docs/install.md',
            ),
        ):
            p = self.run_as(0, "scripts/deps --check", **env)
            self.assertEqual((p.returncode, p.stdout, self.asked()), (1, "missing: %s\n" % want, ""))

    def test_servers_stay_off(self):
        """New servers are neither started nor enabled, also if another program already
        decides what may start. Existing services keep running."""
        units = os.path.join(self.root, "usr/lib/systemd/system")
        os.makedirs(units)
        with open(os.path.join(units, "old.service"), "w"):
            pass
        self.stand_in("apt-get", SERVER)
        self.stand_in("systemctl", '#!/bin/sh\necho "$@" >>"${0%/*}/asked"\n')
        off = "disable new.service\ndisable new.socket\n"
        started = "started old.service\nstarted old\n"
        for own, want in (
            (None, started + off),
            ("#!/bin/sh\nexit 101\n", off),
            ("#!/bin/sh\nexit 0\n", started + off),
        ):
            for fails in (False, True):
                with self.subTest(own=own, fails=fails):
                    for name in ("new.service", "new.socket"):
                        if os.path.exists(os.path.join(units, name)):
                            os.remove(os.path.join(units, name))
                    if own is not None:
                        self.stand_in(os.path.relpath(self.policy, self.dir.name), own)
                    if fails:
                        self.stand_in("root/fails", "")
                    p = self.run_as(0, "scripts/deps --apt new")
                    self.assertEqual(p.returncode, int(fails), p)
                    self.assertEqual(self.asked(), want)
                    if fails:
                        os.remove(os.path.join(self.root, "fails"))
                    # The previous policy is restored.
                    self.assertEqual(os.path.exists(self.policy), own is not None)
                    if own is not None:
                        with open(self.policy) as f:
                            self.assertEqual(f.read(), own)
