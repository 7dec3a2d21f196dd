"""Provide images in a box: podman, and the registry that the manual calls registry.example."""

import json
import os
import re
import tarfile

from tests.lib.python.ports import is_free

PODMAN = """\
[engine]
cgroup_manager = "cgroupfs"
events_logger = "file"
[containers]
log_driver = "k8s-file"
"""

REGISTRY = """\
version: 0.1
log: {{level: error}}
storage: {{filesystem: {{rootdirectory: /var/lib/registry}}}}
http: {{addr: "127.0.0.1:443", tls: {{certificate: {0}/node.pem, key: {0}/node.key}}}}
"""


def set_up_podman(box):
    box.write("/etc/containers/containers.conf", PODMAN)


def start_registry(box):
    certs = box.dir / "registry"
    box.run("scripts/certificates", certs, "registry.example")
    box.write("/etc/ssl/certs/registry.pem", (certs / "ca.pem").read_text())
    registry = box.start("docker-registry", "serve", box.write("/etc/registry.yml", REGISTRY.format(certs)))
    registry.wait(lambda: not is_free(443), "the registry")


def push_program(box, image, program, path, *arguments):
    """Push an image that runs a program of the host. It has the program at `path`, and
    the libraries that the program needs. As in our own image, / is in its PATH."""
    libraries = re.findall(r"(/\S+) \(0x", box.run("sh", "-c", 'ldd "$0" || true', program))
    archive = box.dir / (os.path.basename(path) + ".tar")
    with tarfile.open(archive, "w", dereference=True) as files:
        files.add(program, path)
        for library in libraries:
            files.add(library)
    entrypoint = "--change=ENTRYPOINT " + json.dumps([path, *arguments])
    box.run("podman", "import", entrypoint, "--change=ENV PATH=/", archive, image)
    box.run("podman", "push", image)
