"""Use each file of a release as its user would. Other projects' programs read the files,
so that the code that wrote them is not their judge. files.py builds them."""

import hashlib
import json
import os
import pathlib
import re
import shlex
import shutil
import subprocess
import sys
import tarfile
import tempfile
import unittest

from tests.bench.training import Training
from tests.lib.python import cached, commands, machines
from tests.lib.python.cluster import Cluster
from tests.lib.python.processes import Process
from tests.lib.python.settings import ROOT
from tests.releases.dist.files import (
    ARCHS,
    DIST,
    IS_RELEASE,
    NAME,
    NATIVE,
    PROCESSORS,
    SOURCE,
    VERSION,
    archive,
    commit,
    committed,
    deb,
    image,
    unpacked,
    version_line,
)

MISSING = machines.missing(("curl", "ip", "lintian", "skopeo", "umoci", "unshare"))
PACKAGES = ("raftexample", "libetcdraft0", "libetcdraft-member0", "libetcdraft-dev")
URL = "http://127.0.0.1:9121"

# A text that shows that a program contains a library, whatever the linker has reported.
TRACES = {
    "glibc": b"GLIBC_TUNABLES",
    "libuv1": b"UV_THREADPOOL_SIZE",
    "libxcrypt": b"$gy$",
    "libyaml": b"did not find expected key",
    "libzstd": b"Unsupported frame parameter",
    "llhttp": b"HPE_INVALID_METHOD",
    "nghttp2": b"Header compression/decompression error",
    "openssl": b"OPENSSL_CONF",
    "protobuf-c": b"protobuf-c.c",
    "zlib": b"incorrect header check",
}


def prepare():
    cached.use_conda("kubernetes-helm=4")


def run(program, *words, status=0, **options):
    """Run a program, check its status, and return all that it has printed."""
    return commands.run(*words, program=program, status=status, stderr=subprocess.STDOUT, end=600, **options).stdout


def sums(folder):
    return {f.name: hashlib.sha256(f.read_bytes()).hexdigest() for f in folder.iterdir()}


def contents(folder):
    return {str(f.relative_to(folder)): f.read_bytes() for f in folder.rglob("*") if f.is_file()}


def listed_parts(file):
    """Return the packages that a file contains according to the SPDX document, by name."""
    document = json.loads((DIST / (NAME + ".spdx.json")).read_text())
    packages = {p["SPDXID"]: p for p in document["packages"]}
    parts = [
        packages[r["relatedSpdxElement"]]
        for r in document["relationships"]
        if r["relationshipType"] == "CONTAINS" and packages[r["spdxElementId"]]["name"] == file.name
    ]
    return {part["name"]: part for part in parts}


@unittest.skipIf(MISSING, MISSING)
class Case(unittest.TestCase):
    maxDiff = None

    def setUp(self):
        self.dir = pathlib.Path(tempfile.mkdtemp())
        self.addCleanup(shutil.rmtree, self.dir)

    def check_node(self, *command, while_running=lambda network: None):
        """Start a node in a network of its own, write a key, and read it after a restart."""
        network = machines.Namespace()
        self.addCleanup(network.close)
        node = Process(str(self.dir / "node.log"))
        self.addCleanup(lambda: node.is_running() and node.stop())

        def curl(path, *options):
            return network.run("curl", "-fsS", "--noproxy", "*", "-m", "20", *options, URL + path, check=False)

        for is_first in (True, False):
            node.spawn(network.command("timeout", "--foreground", "-k", "10", "300", *map(str, command)), cwd=self.dir)
            node.wait(lambda: curl("/health"), "the node to be healthy")
            if is_first:
                self.assertIsNotNone(curl("/my-key", "-X", "PUT", "-d", "hello"))
            self.assertEqual(curl("/my-key"), "hello")
            while_running(network)
            self.assertEqual(node.stop(), 0)

    def check_licenses(self, file, folder):
        """Check that `folder` has the terms of each part of a file, and all texts that
        they refer to."""
        self.assertEqual({f.stem for f in folder.glob("*.copyright")}, set(listed_parts(file)))
        for name in ("LICENSE", "NOTICE"):
            self.assertEqual((folder / name).read_text(), committed(name))
        for terms in folder.glob("*.copyright"):
            for name in re.findall(r"common-licenses/[\w.-]*\w", terms.read_text()):
                self.assertTrue((folder / name).is_file(), name)
        self.assertIn("LESSER GENERAL", (folder / "common-licenses/LGPL-2.1").read_text())


class Folder(Case):
    def test_files(self):
        endings = [".tar.gz", "-chart.tgz", ".spdx.json", *([".profdata"] if IS_RELEASE else [])]
        endings += [form % arch for arch in ARCHS for form in ("-linux-%s.tar.gz", "-image-%s.tar")]
        self.assertEqual(
            set(sums(DIST)), {"SHA256SUMS", *(NAME + e for e in endings), *(deb(p).name for p in PACKAGES)}
        )

    def test_checksums(self):
        lines = run("sha256sum", "--check", "--strict", "SHA256SUMS", cwd=DIST).splitlines()
        self.assertEqual(set(lines), {name + ": OK" for name in sums(DIST) if name != "SHA256SUMS"})

    def test_list_describes_each_file(self):
        document = json.loads((DIST / (NAME + ".spdx.json")).read_text())
        described = {p["name"]: p["checksums"][0]["checksumValue"] for p in document["packages"] if "checksums" in p}
        self.assertEqual(
            described,
            {name: sum for name, sum in sums(DIST).items() if name not in ("SHA256SUMS", NAME + ".spdx.json")},
        )


class Source(Case):
    def test_without_git(self):
        """make dist has built all programs from this archive, so we need not build it again."""
        run("tar", "-xzf", SOURCE, "-C", self.dir)
        (self.dir / "git").symlink_to("/bin/false")
        env = {"PATH": f"{self.dir}:{os.environ['PATH']}"}
        self.assertEqual(run(self.dir / NAME / "scripts/commit", env=env), commit()[:12] + "\n")
        self.assertIn("not a git repository", run("make", "dist", cwd=self.dir / NAME, status=2))


class Static(Case):
    def check_programs(self, arch):
        emulator = [] if arch == NATIVE else ["qemu-" + PROCESSORS[arch]]
        programs = unpacked(arch) / "bin"
        for name in ("raftexample", "raftexample-dump"):
            self.assertNotRegex(run("readelf", "-dl", programs / name), "NEEDED|INTERP")
            self.assertEqual(run(*emulator, programs / name, "--version"), version_line(name))
        self.check_node(*emulator, programs / "raftexample")

    def test_programs(self):
        for arch in ARCHS:
            with self.subTest(arch):
                self.check_programs(arch)

    def test_log_has_fractions(self):
        """clang has lost the floating-point arguments of log lines (src/base/log.c)."""
        with Cluster(3, start=False) as cluster:
            for node in cluster.nodes:
                node.binary = str(unpacked(NATIVE) / "bin/raftexample")
            cluster.start()
            leader = cluster.wait_leader()
            leader.stop()
            for node in cluster.others(leader):
                self.assertRegex(node.wait_said("waited about")[0], r"waited about (?!0\.0)\d{1,3}\.\d s")

    def test_post_quantum_key_exchange(self):
        with Cluster(1, start=False, certs="certs") as cluster:
            cluster[1].binary = str(unpacked(NATIVE) / "bin/raftexample")
            cluster.start()
            with cluster[1].conn() as conn:
                self.assertEqual(conn.sock.group(), "X25519MLKEM768")

    def test_cluster_with_the_debian_package(self):
        """The program of the package has the older OpenSSL of Debian 12. Both must derive the same CA
        from the secret, and accept each other's certificates."""
        run("dpkg-deb", "--extract", deb("raftexample"), self.dir)
        with Training(has_secret=True) as cluster:
            for node, top in zip(cluster.nodes, (self.dir / "usr", unpacked(NATIVE), unpacked(NATIVE)), strict=True):
                node.binary = str(top / "bin/raftexample")
            cluster.bootstrap()
            for writer in cluster.nodes:
                self.assertEqual(writer.put("/my-key", writer.name).status, 204)
                self.assertEqual({node.get("/my-key").body for node in cluster.nodes}, {writer.name.encode()})

    def test_training(self):
        """QUICK=1 leaves out the training. If it were broken, we would only notice at a release."""
        program = str(unpacked(NATIVE) / "bin/raftexample")
        run(sys.executable, "-m", "tests.bench.training", cwd=ROOT, env={"TEST_BINARY": program})

    def test_units_start_the_programs_of_the_archive(self):
        for arch in ARCHS:
            top = unpacked(arch)
            for name in ("raftexample", "raftexample-backup"):
                unit = (top / "lib/systemd/system" / (name + ".service")).read_text()
                self.assertRegex(unit, r"\nExecStart=/usr/local/bin/raftexample\s")
            self.assertTrue((top / "lib/systemd/system/raftexample-backup.timer").exists())
            self.assertRegex((top / "lib/sysusers.d/raftexample.conf").read_text(), "^u raftexample ")
            self.assertIn("RAFTEXAMPLE_MEMBERS", (top / "share/raftexample/settings").read_text())

    def test_list_has_what_the_programs_contain(self):
        for arch in ARCHS:
            file = archive(arch)
            program = (unpacked(arch) / "bin/raftexample").read_bytes()
            parts = listed_parts(file)
            self.assertEqual(
                {name for name in parts if not name.startswith("gcc-")},
                {name for name, trace in TRACES.items() if trace in program},
            )
            for name in ("openssl", "zlib"):
                self.assertTrue(b" %s " % parts[name]["versionInfo"].encode() in program, name)
            # The start-up code of gcc is from the machine that has built the release.
            for name, part in parts.items():
                distribution = part["externalRefs"][0]["referenceLocator"].rpartition("distro=")[2]
                self.assertEqual(distribution, "debian-12" if name.startswith("gcc-") else "debian-13", name)
            self.assertEqual(parts["llhttp"]["licenseDeclared"], "MIT")
            self.check_licenses(file, unpacked(arch) / "share/doc/raftexample/licenses")


class Image(Case):
    def unpack(self, arch):
        """Return the root directory of an image, and the process that a runtime would start."""
        layout, bundle = "%s/layout-%s:%s" % (self.dir, arch, VERSION), self.dir / arch
        run("skopeo", "--insecure-policy", "copy", "oci-archive:%s:%s" % (image(arch), VERSION), "oci:" + layout)
        run("umoci", "unpack", "--image", layout, bundle)
        return bundle / "rootfs", json.loads((bundle / "config.json").read_text())["process"]

    def config(self, reference):
        return json.loads(run("skopeo", "inspect", "--config", "--raw", reference))

    def test_settings(self):
        for arch in ARCHS:
            config = self.config("oci-archive:%s" % image(arch))
            self.assertEqual((config["os"], config["architecture"]), ("linux", arch))
            self.assertEqual(
                config["config"]["Env"][:-1],
                ["RAFTEXAMPLE_DATA_DIR=/data", "RAFTEXAMPLE_HOST=0.0.0.0", "RAFTEXAMPLE_URL=127.0.0.1:9121"],
            )
            self.assertEqual(config["config"]["ExposedPorts"], {"9021/tcp": {}, "9121/tcp": {}})
            self.assertEqual(config["config"]["Volumes"], {"/data": {}})
            self.assertEqual(config["config"]["Healthcheck"]["StartPeriod"], 600 * 10**9)

    def test_format_of_docker(self):
        for arch in ARCHS:
            reference = "docker-archive:%s:raftexample:%s" % (image(arch), VERSION)
            self.assertEqual(self.config(reference), self.config("oci-archive:%s" % image(arch)))
            run("skopeo", "--insecure-policy", "copy", reference, "dir:%s/%s" % (self.dir, arch))

    def test_contents(self):
        for arch in ARCHS:
            root, _ = self.unpack(arch)
            files = {
                name: data
                for name, data in contents(root).items()
                if not name.startswith(("licenses/", "usr/share/zoneinfo/"))
            }
            self.assertGreater(files.pop("etc/ssl/certs/ca-certificates.crt").count(b"BEGIN CERT"), 100)
            self.assertEqual(set(files), {"raftexample", "raftexample-dump"})
            for name, data in files.items():
                self.assertTrue(data == (unpacked(arch) / "bin" / name).read_bytes(), name)
            self.assertIn("ca-certificates", listed_parts(image(arch)))
            self.check_licenses(image(arch), root / "licenses")

    def test_programs_are_in_path(self):
        root, process = self.unpack(NATIVE)
        for name in ("raftexample", "raftexample-dump"):
            for typed in (name, "/" + name):
                self.assertEqual(
                    run("env", "-i", *process["env"], shutil.which("chroot"), root, typed, "--version"),
                    version_line(name),
                )

    def test_time_zones(self):
        for arch in ARCHS:
            zones = self.unpack(arch)[0] / "usr/share/zoneinfo"
            for zone, offset in (("Asia/Tokyo", "+0900"), ("US/Eastern", "-0500"), ("Asia/Calcutta", "+0530")):
                self.assertEqual(
                    run("env", "TZDIR=%s" % zones, "TZ=" + zone, "date", "-d", "2020-01-01", "+%z"), offset + "\n"
                )
            self.assertFalse(os.path.lexists(zones / "localtime"))
            self.assertIn("tzdata", listed_parts(image(arch)))

    def test_node(self):
        root, process = self.unpack(NATIVE)
        self.assertEqual((process["user"]["uid"], process["user"]["gid"]), (65534, 65534))
        for name in ("proc", "dev"):
            (root / name).mkdir()
        # Like a runtime, add /proc and /dev, and let the node write only to its volume.
        mounts = (
            "mount --bind {0} {0} && mount --bind {0}/data {0}/data && mount -t proc proc {0}/proc && "
            "mount --rbind /dev {0}/dev && mount -o remount,bind,ro {0}"
        ).format(shlex.quote(str(root)))
        inside = [
            "unshare",
            "--mount",
            "sh",
            "-c",
            mounts + ' && exec "$@"',
            "sh",
            "env",
            "-i",
            *process["env"],
            "RAFTEXAMPLE_INSECURE=true",
            shutil.which("chroot"),
            "--userspec=65534:65534",
            "--groups=",
            str(root),
        ]
        health = self.config("oci-archive:%s" % image(NATIVE))["config"]["Healthcheck"]["Test"][1:]
        self.check_node(*inside, *process["args"], while_running=lambda network: network.run(*inside, *health))
        self.assertEqual({f.stat().st_uid for f in (root / "data").rglob("*")}, {65534})

    def test_unknown_instruction_is_refused(self):
        script = self.dir / "scripts/dist/image.py"
        script.parent.mkdir(parents=True)
        shutil.copy(os.path.join(ROOT, "scripts/dist/image.py"), script)
        for line in ("STOPSIGNAL SIGINT", 'ENV A="b c"', "EXPOSE 53/udp", "COPY --from=build /etc/passwd /"):
            (self.dir / "Dockerfile").write_text("\nFROM scratch\n%s\n" % line)
            self.assertIn(
                "does not implement this: " + line,
                run(
                    script,
                    self.dir,
                    NATIVE,
                    VERSION,
                    self.dir / "image.tar",
                    status=1,
                    env={"SOURCE_DATE_EPOCH": "0"},
                ),
            )


class Chart(Case):
    def test_helm(self):
        prepare()
        chart = DIST / (NAME + "-chart.tgz")
        env = {"HOME": str(self.dir)}
        run("helm", "lint", "--strict", chart, env=env)
        self.assertIn("\nversion: %s\n" % VERSION, run("helm", "show", "chart", chart, env=env))
        self.assertEqual(
            run("helm", "template", "raftexample", chart, "--set", "secret=raftexample", env=env),
            committed("deploy/raftexample.yaml"),
        )


class Debian(Case):
    def test_lintian(self):
        self.assertEqual(
            run("lintian", "--allow-root", "--fail-on", "error,warning", "--no-cfg", *map(deb, PACKAGES)), ""
        )

    def test_program(self):
        run("dpkg-deb", "--extract", deb("raftexample"), self.dir)
        self.assertEqual(run(self.dir / "usr/bin/raftexample", "--version"), version_line())
        self.check_node(self.dir / "usr/bin/raftexample")

    def test_manual_is_that_of_make_install(self):
        run("dpkg-deb", "--extract", deb("raftexample"), self.dir)
        with tarfile.open(SOURCE) as source:
            pages = {
                name.split("/", 1)[1]
                for name in source.getnames()
                if re.fullmatch(r"[^/]+/(docs/)?[^/]+\.(md|png|svg)", name)
            }
        self.assertGreater(len(pages), 10)
        pages |= {"docs/recipes.sh", "docs/monitoring/alerts.yml", "NOTICE"}
        for top in (self.dir / "usr", unpacked(NATIVE)):
            self.assertEqual(pages - set(contents(top / "share/doc/raftexample")), set())

    def test_packages_with_llhttp_declare_it(self):
        for package in PACKAGES:
            run("dpkg-deb", "--extract", deb(package), self.dir / package)
            files = [f for f in (self.dir / package).rglob("*") if f.is_file() and not f.is_symlink()]
            has_llhttp = any(b"Invalid method encountered" in f.read_bytes() for f in files)
            self.assertEqual(set(listed_parts(deb(package))), {"llhttp"} if has_llhttp else set(), package)
            self.assertIn("Fedor Indutny", (self.dir / package / "usr/share/doc" / package / "copyright").read_text())


class Command(Case):
    def setUp(self):
        super().setUp()
        self.clone = self.enterContext(tempfile.TemporaryDirectory())
        run("git", "clone", "--shared", "--no-checkout", ROOT, self.clone)
        run("git", "checkout", commit(), cwd=self.clone)

    def make(self, *variables, status=0, path=os.environ["PATH"]):
        return run(
            shutil.which("make"),
            "dist",
            "BUILD=%s" % self.dir,
            *variables,
            cwd=self.clone,
            status=status,
            env={"PATH": path, "TAG": None},
        )

    def test_only_some_parts(self):
        self.make("ONLY=source")
        self.make("ONLY=chart", "TAG=v" + VERSION)
        chart = NAME + "-chart.tgz"
        self.assertEqual(set(sums(self.dir / "dist")), {chart, NAME + ".spdx.json", "SHA256SUMS"})
        self.assertEqual(sums(self.dir / "dist")[chart], sums(DIST)[chart])

    def test_unknown_part(self):
        self.assertIn('there is no part "rpm"', self.make("ONLY=rpm", status=2))

    def test_missing_profile(self):
        self.assertIn("PROFILE=missing is not a file", self.make("PROFILE=missing", status=2))

    def test_other_tag(self):
        for tag in ("v0.0.1", VERSION, "v%s-rc1" % VERSION):
            self.assertIn("requires v" + VERSION, self.make("TAG=" + tag, status=2))
        self.assertFalse((self.dir / "dist").exists())

    def test_missing_tools(self):
        missing = ("aarch64-linux-gnu-gcc", "dh")
        for program in pathlib.Path("/usr/bin").iterdir():
            if program.name not in missing:
                (self.dir / program.name).symlink_to(program)
        self.assertIn(
            "missing: %s. Run scripts/tools dist" % " ".join(missing), self.make(status=2, path=str(self.dir))
        )
