"""Wait for the archive of a TimedCluster, restore from it, and look at it with the command view."""

import datetime
import glob
import json
import os
import pathlib
import shutil
import subprocess

from tests.lib.python.commands import command
from tests.lib.python.data_files import as_only_member
from tests.lib.python.ports import free_port
from tests.lib.python.processes import Process
from tests.lib.python.raw_http import http
from tests.lib.python.settings import BINARY


def text_of(second):
    return datetime.datetime.fromtimestamp(second, datetime.UTC).strftime("%Y-%m-%dT%H:%M:%SZ")


def bases_in(archive):
    return glob.glob(os.path.join(archive, "*", "*", "base-*.gz"))


def wait_begun(c, archive):
    """Wait for a base, and for changes from each member. A member that begins late uses
    the base of another one, and writes none."""

    def has_changes(node):
        return glob.glob(os.path.join(archive, "*", "%d-*" % node.id, "changes-*.gz"))

    c.hurry_until(lambda: bases_in(archive) and all(map(has_changes, c.nodes)), "the first files")


def wait_archived(node):
    """Write a key, and wait until the archive has it. Returns its revision."""
    revision = int(node.put("/end", "").headers["etag"].strip('"'))
    node.cluster.hurry_until(
        lambda: all(n.status()["archive"]["revision"] >= revision for n in node.cluster.nodes), "the archive"
    )
    return revision


def replace_data(c, archive, *args):
    """Restore the stopped member of `c`, and return what the command prints."""
    shutil.rmtree(c.data)
    os.mkdir(c.data)
    return command("restore", archive, *args, *as_only_member(c), env={**c.clock_env(), "TZ": "JST-9"})


class View(Process):
    """A running view. Its working directory must remain empty."""

    def __init__(self, directory, archive, *args, **env):
        super().__init__(os.path.join(directory, "view.log"))
        self.port = free_port()
        self.url = f"http://127.0.0.1:{self.port}"
        self.cwd = os.path.join(directory, "empty")
        os.makedirs(self.cwd, exist_ok=True)
        # These variables are for a member on the same machine.
        self.spawn(
            [BINARY, "view", archive, "--port", str(self.port), *map(str, args)],
            cwd=self.cwd,
            env={"TMPDIR": self.cwd, "RAFTEXAMPLE_ARCHIVE": archive, **env},
        )

    def __enter__(self):
        self.line = self.wait(lambda: self.said("http://127.0.0.1:%d/ shows" % self.port), "the URL")[0]
        self.link = self.wait_said("/#token=")[0].split()[-1]
        self.token = self.link.partition("#token=")[2]
        return self

    def __exit__(self, kind, *_):
        status = self.stop()
        if kind is None:
            assert status == 0, self.log()
            assert os.listdir(self.cwd) == [], os.listdir(self.cwd)

    def http(self, method, path, body=None, headers=None):
        return http(self.port, method, path, body, {"Authorization": "Bearer " + self.token, **(headers or {})})

    def value(self, key, **headers):
        answer = self.http("GET", key, headers={k.replace("_", "-"): v for k, v in headers.items()})
        return answer.body if answer.status == 200 else answer.status

    def call(self, method, **message):
        """Call etcd's API as JSON."""
        answer = self.http("POST", "/v3/" + method, json.dumps(message).encode())
        return answer.status, json.loads(answer.body)


def new_key(path):
    pathlib.Path(path).unlink(missing_ok=True)
    subprocess.run(["age-keygen", "-o", path], check=True, capture_output=True)
    return path
