"""Run a command of the program, such as `raftexample get`.

run() does that, and takes the options of start_command(). The functions from command() on are short
forms of it. For a command that runs beside the test, use start_command() and finish().
"""

import json
import os
import subprocess

from tests.lib.python.settings import BINARY, NO_SYSTEM_CAS, PATIENCE


def client_url(*nodes):
    """Return the URL at which a command reaches a node, or the list for several."""
    return ",".join("%s://127.0.0.1:%d" % ("https" if node.cluster.tls else "http", node.port) for node in nodes)


def environment(env=None):
    """Return our variables together with `env`, in which None removes a variable. We leave out the
    settings of whoever runs the tests, because they could lead a command to a real cluster."""
    ours = {name: value for name, value in os.environ.items() if not name.startswith("RAFTEXAMPLE_")}
    return {name: value for name, value in {**ours, **NO_SYSTEM_CAS, **(env or {})}.items() if value is not None}


def start_command(*words, env=None, program=BINARY, before=(), **options):
    """Start a command, and return its Popen. A word can also be a number, a path or bytes.

    `before` is a program that runs ours, such as ["setsid"]. The other options are those of Popen.
    Without them, the command has no input, and both of its outputs are pipes of text."""
    words = [word if isinstance(word, bytes) else str(word) for word in words]
    usual = {"stdin": subprocess.DEVNULL, "stdout": subprocess.PIPE, "stderr": subprocess.PIPE, "text": True}
    return subprocess.Popen([*before, program, *words], env=environment(env), **{**usual, **options})


class Result(subprocess.CompletedProcess):
    @property
    def output(self):
        """All that the command has printed."""
        return self.stdout + self.stderr


def wait_result(process, status=None, end=60, data=None):
    """Give `data` to a started command, wait for its end, and return its Result."""
    with process:
        try:
            out, err = process.communicate(data, timeout=end * PATIENCE)
        except subprocess.TimeoutExpired as late:
            raise AssertionError(f"{process.args} does not end: {late.stdout!r}, {late.stderr!r}") from None
        finally:
            process.kill()
    if status is not None and process.returncode != status:
        raise AssertionError(f"{process.args} has the status {process.returncode}, not {status}:\n{out}\n{err}")
    return Result(process.args, process.returncode, out, err)


def run(*words, status=None, stdin=subprocess.DEVNULL, end=60, **options):
    """Run a command, and return its Result. It must end within `end` seconds, and with `status` if
    that is given. `stdin` is its input, or a file to read it from."""
    if isinstance(stdin, str | bytes):
        return wait_result(start_command(*words, stdin=subprocess.PIPE, **options), status, end, stdin)
    return wait_result(start_command(*words, stdin=stdin, **options), status, end)


def finish(process, status=0, end=60):
    """Wait for a started command, check its status, and return what command() would."""
    result = wait_result(process, status, end)
    return result.stdout if status == 0 else result.stderr


def command(*words, status=0, **options):
    """Run a command, and check its status. Returns its stdout, or its stderr if it is to fail."""
    result = run(*words, status=status, **options)
    return result.stdout if status == 0 else result.stderr


def raw_command(*words, status=0, **options):
    """Like command(), but stdin and stdout are bytes."""
    printed = command(*words, status=status, text=False, **options)
    return printed if status == 0 else printed.decode()


def outcome(*words, **options):
    """Run a command, and return its status and all that it has printed."""
    result = run(*words, **options)
    return result.returncode, result.output


def etcdctl(url, *words, status=0, **options):
    """Run etcd's client, check its status unless that is None, and return its Result."""
    return run("--endpoints", url, *words, program="etcdctl", status=status, env={"ETCDCTL_API": "3"}, **options)


def status(*args):
    """Run the command status. Returns its exit status, the report, and its members by id."""
    r = run("status", "--json", *args)
    report = json.loads(r.stdout)
    return r.returncode, report, {int(m["id"]): m for m in report["members"]}


def keys_in(result):
    """Return the keys that a successful command has printed as lines of JSON."""
    assert result.returncode == 0, result
    return [json.loads(line)["key"] for line in result.stdout.splitlines()]
