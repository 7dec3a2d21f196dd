#!/usr/bin/env python3
"""Write the image that the Dockerfile describes, without a Docker engine.

    scripts/dist/image.py BUILD ARCH VERSION ARCHIVE

The script executes the last stage of the Dockerfile, with BUILD in the place of /src/build
of the first stage. An instruction that it does not implement is an error, so the two
images cannot drift apart. All times are SOURCE_DATE_EPOCH.

ARCHIVE is an OCI image layout with one image. Like the output of `docker save`, it also
has a manifest.json, without which older releases of Docker cannot load it.
"""

import dataclasses
import datetime
import gzip
import hashlib
import io
import json
import os
import re
import sys
import tarfile
from pathlib import Path, PurePosixPath
from typing import Any, NoReturn

DOCKERFILE = Path(__file__).resolve().parents[2] / "Dockerfile"
MEDIA_TYPE = "application/vnd.oci.image."
HEALTH_OPTIONS = {"interval": "Interval", "timeout": "Timeout", "start-period": "StartPeriod"}
NANOSECONDS = {"s": 10**9, "m": 60 * 10**9}

Json = dict[str, Any]


@dataclasses.dataclass
class Entry:
    content: bytes | None = None  # None for a directory
    mode: int = 0o755
    uid: int = 0
    gid: int = 0


Tree = dict[PurePosixPath, Entry]


def unsupported(text: str) -> NoReturn:
    sys.exit(f"Dockerfile: scripts/dist/image.py does not implement this: {text}")


def copy(arguments: str, build: Path, tree: Tree) -> None:
    match = re.fullmatch(r"--from=build (?:--chown=(\d+):(\d+) )?((?:/src/build/\S+ )+)/(\S*)", arguments)
    if match is None:
        unsupported(f"COPY {arguments}")
    uid, gid = int(match[1] or 0), int(match[2] or 0)
    for word in match[3].split():
        source, target = build / word.removeprefix("/src/build/"), PurePosixPath(match[4])
        if source.is_file() and arguments.endswith("/"):
            target /= source.name
        for file in [source, *source.rglob("*")]:
            tree[target / file.relative_to(source)] = Entry(
                None if file.is_dir() else file.read_bytes(), file.stat().st_mode & 0o777, uid, gid
            )


def healthcheck(arguments: str) -> Json:
    options, _, command = arguments.partition("CMD ")
    check: Json = {"Test": ["CMD", *json.loads(command)]}
    for option in options.split():
        match = re.fullmatch(r"--([a-z-]+)=(\d+)([sm])", option)
        if match is None or match[1] not in HEALTH_OPTIONS:
            unsupported(f"HEALTHCHECK {option}")
        check[HEALTH_OPTIONS[match[1]]] = int(match[2]) * NANOSECONDS[match[3]]
    return check


def execute_last_stage(build: Path) -> tuple[Tree, Json]:
    """Return the files and the settings of the image."""
    tree: Tree = {}
    settings: Json = {"Env": [], "WorkingDir": "/"}
    stage = DOCKERFILE.read_text().partition("\nFROM scratch\n")[2]
    if not stage:
        unsupported("a last stage that is not FROM scratch")
    for line in stage.splitlines():
        instruction, _, arguments = line.partition(" ")
        words = arguments.split()
        if not line or line.startswith("#"):
            continue
        elif instruction == "ENTRYPOINT":
            settings["Entrypoint"] = json.loads(arguments)
        elif instruction == "HEALTHCHECK":
            settings["Healthcheck"] = healthcheck(arguments)
        elif re.search(r"""["'$\\]""", arguments):
            unsupported(line)
        elif instruction == "COPY":
            copy(arguments, build, tree)
        elif instruction == "USER":
            settings["User"] = arguments
        elif instruction == "ENV" and all("=" in word for word in words):
            settings["Env"] += words
        elif instruction == "EXPOSE" and all(map(str.isdigit, words)):
            settings.setdefault("ExposedPorts", {}).update({f"{port}/tcp": {} for port in words})
        elif instruction == "VOLUME":
            settings.setdefault("Volumes", {}).update({path: {} for path in words})
        else:
            unsupported(line)
    return tree, settings


def tar(tree: Tree, mtime: int) -> bytes:
    """Return an archive of the entries, and of the directories above them."""
    parents = {parent: Entry() for path in tree for parent in path.parents if parent.name}
    out = io.BytesIO()
    with tarfile.open(fileobj=out, mode="w", format=tarfile.USTAR_FORMAT) as archive:
        for path, entry in sorted((parents | tree).items()):
            info = tarfile.TarInfo(str(path))
            info.type = tarfile.DIRTYPE if entry.content is None else tarfile.REGTYPE
            info.size = len(entry.content or b"")
            info.mode, info.uid, info.gid, info.mtime = entry.mode, entry.uid, entry.gid, mtime
            archive.addfile(info, io.BytesIO(entry.content or b""))
    return out.getvalue()


def digest(content: bytes) -> str:
    return "sha256:" + hashlib.sha256(content).hexdigest()


def encode(value: object) -> bytes:
    return json.dumps(value, sort_keys=True, separators=(",", ":")).encode()


def path_of(descriptor: Json) -> str:
    return "blobs/" + str(descriptor["digest"]).replace(":", "/")


def image(build: Path, arch: str, version: str, mtime: int) -> bytes:
    files: dict[str, bytes] = {}

    def add_blob(kind: str, content: bytes) -> Json:
        descriptor = {"mediaType": MEDIA_TYPE + kind, "digest": digest(content), "size": len(content)}
        files[path_of(descriptor)] = content
        return descriptor

    tree, settings = execute_last_stage(build)
    content = tar(tree, mtime)
    created = f"{datetime.datetime.fromtimestamp(mtime, datetime.UTC):%Y-%m-%dT%H:%M:%SZ}"
    platform = {"os": "linux", "architecture": arch}
    layer = add_blob("layer.v1.tar+gzip", gzip.compress(content, mtime=0))
    config = add_blob(
        "config.v1+json",
        encode(
            {
                **platform,
                "created": created,
                "config": settings,
                "rootfs": {"type": "layers", "diff_ids": [digest(content)]},
                "history": [{"created": created, "created_by": "make dist"}],
            }
        ),
    )
    manifest = add_blob(
        "manifest.v1+json",
        encode(
            {
                "schemaVersion": 2,
                "mediaType": MEDIA_TYPE + "manifest.v1+json",
                "config": config,
                "layers": [layer],
                "annotations": {
                    "org.opencontainers.image.title": "raftexample",
                    "org.opencontainers.image.version": version,
                },
            }
        ),
    )
    names = {
        "org.opencontainers.image.ref.name": version,
        "io.containerd.image.name": f"docker.io/library/raftexample:{version}",
    }
    files["oci-layout"] = encode({"imageLayoutVersion": "1.0.0"})
    files["index.json"] = encode(
        {
            "schemaVersion": 2,
            "mediaType": MEDIA_TYPE + "index.v1+json",
            "manifests": [{**manifest, "platform": platform, "annotations": names}],
        }
    )
    files["manifest.json"] = encode(
        [{"Config": path_of(config), "Layers": [path_of(layer)], "RepoTags": [f"raftexample:{version}"]}]
    )
    return tar({PurePosixPath(name): Entry(data, 0o644) for name, data in files.items()}, mtime)


def main() -> None:
    if len(sys.argv) != 5:
        sys.exit(__doc__)
    build, arch, version, archive = sys.argv[1:]
    Path(archive).write_bytes(image(Path(build), arch, version, int(os.environ["SOURCE_DATE_EPOCH"])))


if __name__ == "__main__":
    main()
