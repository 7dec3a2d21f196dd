#!/usr/bin/env python3
"""Find the works of others that a build contains, and write down their licences.

    scripts/dist/parts.py licenses BUILD FOLDER   the licences of the programs in BUILD
    scripts/dist/parts.py image BUILD             add to BUILD what the Dockerfile copies
    scripts/dist/parts.py spdx VERSION FILE...    print what the files of a release contain

The programs must be linked with -Wl,-Map=%.map. That map names each file from which the
linker took code, and Debian's packages have the origin, version and licence of each such
file. A file without a package or a known licence is an error, so nothing is left out.
"""

import dataclasses
import datetime
import fnmatch
import functools
import hashlib
import json
import os
import re
import shutil
import subprocess
import sys
from pathlib import Path

ROOT = Path(__file__).resolve().parents[2]
LLHTTP = Path("/usr/share/llhttp/llhttp.c")
CERTIFICATES = "usr/share/ca-certificates/mozilla"
ZONES = "usr/share/zoneinfo"

# Packages of which only one part is used: its name, and a file of its source.
SUBSETS = {
    "libllhttp-dev": ("llhttp", "llhttp/src"),
    "node-llhttp": ("llhttp", "llhttp/src"),
    "ca-certificates": ("ca-certificates", "mozilla/certdata.txt"),
}
# The copyright files of these source packages are prose, which a program cannot read.
PROSE = {
    "glibc": "LGPL-2.1-or-later",
    "libxcrypt": "LGPL-2.1-or-later",
    "gcc-*": "GPL-3.0-or-later WITH GCC-exception-3.1",
}
# SPDX has no name for the public domain, so the document defines one.
PUBLIC_DOMAIN = "LicenseRef-public-domain"
# The licences that a release may contain, with their names in Debian and in SPDX.
SPDX_NAMES = {
    "BSD-3-clause or GPL-2": "BSD-3-Clause OR GPL-2.0-only",
    "Expat": "MIT",
    "public-domain": PUBLIC_DOMAIN,
    **{name: name for name in ("Apache-2.0", "BSD-2-Clause", "BSD-3-Clause", "ISC", "MIT", "MPL-2.0", "Zlib")},
}

README = """\
raftexample has the Apache License 2.0: see LICENSE and NOTICE. This build also
contains the following works. Each has a file NAME.copyright with its authors
and terms. If that file refers to /usr/share/common-licenses, the text is in
the folder common-licenses.

{table}

All of them are Debian's unchanged packages. To get the source of one, run
`apt-get source` with the last column, or look it up at snapshot.debian.org.
To link the programs with a changed library, as the LGPL allows, build the
source archive of this release with `make STATIC=1`.
"""

Fields = dict[str, str]


class Failure(Exception):
    pass


def output(*command: str | Path) -> str:
    result = subprocess.run(command, capture_output=True, text=True)
    if result.returncode != 0:
        raise Failure(f"{' '.join(map(str, command))}: {result.stderr.strip()}")
    return result.stdout


def paragraphs(text: str) -> list[Fields]:
    """Parse a file in the format of Debian's control files."""
    return [
        {name: value.strip() for name, value in re.findall(r"^([\w-]+):(.*(?:\n[ \t].*)*)", paragraph, re.M)}
        for paragraph in re.split(r"\n\s*\n", text)
    ]


# --- parts ---------------------------------------------------------------------------


@dataclasses.dataclass(frozen=True, order=True)
class Part:
    name: str
    version: str  # without the additions of Debian
    license: str  # an expression of SPDX
    source: str  # name of Debian's source package
    source_version: str
    distribution: str = dataclasses.field(compare=False)  # such as debian-13
    copyright: Path = dataclasses.field(compare=False)


def license_of(source: str, file: str, copyright: Path) -> str:
    """Return the licence of a file of a source package. The last paragraph that matches
    applies, so the file "*" selects the main licence."""
    for pattern, expression in PROSE.items():
        if fnmatch.fnmatch(source, pattern):
            return expression
    name = "none"
    for fields in paragraphs(copyright.read_text()):
        if any(fnmatch.fnmatch(file, pattern) for pattern in fields.get("Files", "").split()):
            name = fields["License"].splitlines()[0]
    if name not in SPDX_NAMES:
        raise Failure(f"{copyright}: unknown licence ({name}): read it, and add it to SPDX_NAMES or PROSE")
    return SPDX_NAMES[name]


def distribution_of(root: Path) -> str:
    return output("sh", "-c", '. "$0" && echo "$ID-${VERSION_ID-unstable}"', root / "etc/os-release").strip()


def part_of_package(control: str, root: Path) -> Part:
    """Describe a package that is installed or unpacked below `root`."""
    fields = paragraphs(control)[0]
    package, version = fields["Package"], fields["Version"]
    # The field has a version only if it differs from that of the package.
    source, _, source_version = fields.get("Source", package).partition(" ")
    if source.endswith("-cross"):  # has only the rules that build another source package
        source, _, source_version = fields["Built-Using"].partition(" ")
    name, file = SUBSETS.get(package, (source, "*"))
    copyright = root / "usr/share/doc" / package / "copyright"
    # Debian's version may begin with an epoch, or have the true version after "+really".
    upstream = re.split(r":|\+really", version)[-1]
    return Part(
        name,
        re.split(r"[-~+]|\.dfsg", upstream)[0],
        license_of(source, file, copyright),
        source,
        source_version.strip("(= )") or version,
        distribution_of(root),
        copyright,
    )


@functools.cache
def unpacked_files(root: Path) -> dict[Path, Path]:
    """Return the package of each file that scripts/cross has unpacked below `root`."""
    return {
        root / line.split()[5]: deb
        for deb in root.with_suffix(".debs").glob("*.deb")
        for line in output("dpkg-deb", "--contents", deb).splitlines()
    }


def part_of_file(file: Path, root: Path = Path("/")) -> Part:
    if root != Path("/") and file.is_relative_to(root):
        return part_of_package(output("dpkg-deb", "--field", unpacked_files(root)[file]), root)
    package = output("dpkg-query", "--search", file).partition(": ")[0]
    return part_of_package(output("dpkg-query", "--status", package), Path("/"))


def root_of(build: Path) -> Path:
    """Return the directory below which the libraries of a build are."""
    return build / "debian" if (build / "debian").is_dir() else Path("/")


def linked_parts(build: Path) -> set[Part]:
    files = set()
    for program in ("raftexample", "raftexample-dump"):
        text = (build / f"{program}.map").read_text()
        # An archive counts only if a member of it was needed.
        files |= set(re.findall(r"^(\S+\.a)\(\S+\)", text, re.M))
        # Link-time optimisation compiles our own code into temporary objects.
        files |= {
            file
            for file in re.findall(r"^LOAD (\S+\.o)$", text, re.M)
            if not re.search(r"\.ltrans\.o$|/lto-llvm-", file)
        }
        # Where the system has no library of llhttp, make compiles it into one of our archives.
        if "/libnet.a(llhttp.o)" in text:
            files.add(str(LLHTTP))
    # make names the files that it has built by relative paths.
    return {part_of_file(Path(file).resolve(), root_of(build)) for file in files if os.path.isabs(file)}


def certificates(build: Path) -> list[Path]:
    """Return the CAs of Debian's package. The bundle in /etc/ssl is not used, because it
    also has the CAs that the administrator of this machine has added."""
    files = sorted((root_of(build) / CERTIFICATES).glob("*.crt"))
    if not files:
        raise Failure("the package ca-certificates is missing")
    return files


def zones(build: Path) -> Path:
    folder = root_of(build) / ZONES
    if not folder.is_dir():
        raise Failure("the package tzdata is missing")
    return folder


def image_parts(build: Path) -> set[Part]:
    data_files = (certificates(build)[0], zones(build) / "Etc/UTC")
    return linked_parts(build) | {part_of_file(file, root_of(build)) for file in data_files}


def packaged_parts(deb: Path) -> set[Part]:
    """Return what is compiled into a Debian package. Shared libraries are not in it."""
    sources = output("dpkg-deb", "--field", deb, "Static-Built-Using").strip()
    if not sources:
        return set()
    llhttp = part_of_file(LLHTTP)
    if sources != f"{llhttp.source} (= {llhttp.source_version})":
        raise Failure(f"{deb.name}: contains more than llhttp: {sources}")
    return {llhttp}


# --- licences ------------------------------------------------------------------------


def write_licenses(parts: set[Part], folder: Path) -> None:
    shutil.copytree("/usr/share/common-licenses", folder / "common-licenses")
    for name in ("LICENSE", "NOTICE"):
        shutil.copyfile(ROOT / name, folder / name)
    for part in parts:
        shutil.copyfile(part.copyright, folder / f"{part.name}.copyright")
    rows = [
        ("NAME", "VERSION", "LICENCE", "SOURCE PACKAGE"),
        *((p.name, p.version, p.license, f"{p.source}={p.source_version}") for p in sorted(parts)),
    ]
    widths = [max(map(len, column)) for column in zip(*rows, strict=True)]
    table = "\n".join("  ".join(map(str.ljust, row, widths)).rstrip() for row in rows)
    (folder / "README").write_text(README.format(table=table))


def prepare_image(build: Path) -> None:
    write_licenses(image_parts(build), build / "licenses")
    (build / "ca-certificates.crt").write_text(
        "".join(file.read_text().rstrip("\n") + "\n" for file in certificates(build))
    )
    # "localtime" is the zone of this machine. "posix" and "right" repeat all zones.
    shutil.copytree(zones(build), build / "zoneinfo", ignore=shutil.ignore_patterns("localtime", "posix", "right"))
    (build / "data").mkdir(mode=0o700)


# --- SPDX ----------------------------------------------------------------------------


def parts_of_release_file(file: Path) -> set[Part]:
    if file.suffix == ".deb":
        return packaged_parts(file)
    if match := re.search(r"-(linux|image)-(\w+)\.tar", file.name):
        return (linked_parts if match[1] == "linux" else image_parts)(ROOT / "build" / match[2])
    return set()


def spdx_id(name: str) -> str:
    return "SPDXRef-" + re.sub(r"[^A-Za-z0-9.]", "-", name)


def spdx_package(id: str, name: str, version: str, license: str, **more: object) -> dict[str, object]:
    return {
        "SPDXID": id,
        "name": name,
        "versionInfo": version,
        "licenseDeclared": license,
        "downloadLocation": "NOASSERTION",
        "filesAnalyzed": False,
        **more,
    }


def spdx(version: str, files: list[Path]) -> dict[str, object]:
    """Return a document of SPDX 2.3, in which each file is a package that contains parts."""
    packages: dict[str, dict[str, object]] = {}
    relationships = []
    for file in sorted(files):
        file_id = spdx_id(file.name)
        checksum = hashlib.sha256(file.read_bytes()).hexdigest()
        packages[file_id] = spdx_package(
            file_id,
            file.name,
            version,
            "Apache-2.0",
            packageFileName=file.name,
            checksums=[{"algorithm": "SHA256", "checksumValue": checksum}],
        )
        relationships.append(("SPDXRef-DOCUMENT", "DESCRIBES", file_id))
        for part in sorted(parts_of_release_file(file)):
            part_id = spdx_id(f"{part.name}-{part.source_version}")
            # Scanners for vulnerabilities need Debian's version, which shows its fixes.
            url = "pkg:deb/debian/{}@{}?arch=source&distro={}".format(
                part.source, part.source_version.replace("+", "%2B"), part.distribution
            )
            packages[part_id] = spdx_package(
                part_id,
                part.name,
                part.version,
                part.license,
                supplier="Organization: Debian",
                externalRefs=[
                    {"referenceCategory": "PACKAGE-MANAGER", "referenceType": "purl", "referenceLocator": url}
                ],
            )
            relationships.append((file_id, "CONTAINS", part_id))
    created = datetime.datetime.fromtimestamp(int(os.environ["SOURCE_DATE_EPOCH"]), datetime.UTC)
    content = hashlib.sha256(json.dumps(packages).encode()).hexdigest()
    return {
        "spdxVersion": "SPDX-2.3",
        "dataLicense": "CC0-1.0",
        "SPDXID": "SPDXRef-DOCUMENT",
        "name": f"raftexample-{version}",
        # SPDX requires a unique name, and suggests this prefix. It is not an address.
        "documentNamespace": f"https://spdx.org/spdxdocs/raftexample-{version}-{content}",
        "creationInfo": {"created": f"{created:%Y-%m-%dT%H:%M:%SZ}", "creators": [f"Tool: raftexample-dist-{version}"]},
        "hasExtractedLicensingInfos": [
            {"licenseId": PUBLIC_DOMAIN, "name": "Public domain", "extractedText": "This work is in the public domain."}
        ],
        "packages": list(packages.values()),
        "relationships": [
            {"spdxElementId": a, "relationshipType": kind, "relatedSpdxElement": b} for a, kind, b in relationships
        ],
    }


def main() -> None:
    match sys.argv[1:]:
        case ["licenses", build, folder]:
            write_licenses(linked_parts(Path(build).resolve()), Path(folder))
        case ["image", build]:
            prepare_image(Path(build).resolve())
        case ["spdx", version, *files]:
            print(json.dumps(spdx(version, [Path(file) for file in files]), indent=2))
        case _:
            sys.exit(__doc__)


if __name__ == "__main__":
    try:
        main()
    except (Failure, OSError) as error:
        sys.exit(f"scripts/dist/parts.py: {error}")
