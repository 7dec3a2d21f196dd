"""Read the commands of the documentation, and type them into a shell.

A block marked ```sh or ```bash has one command per line. In a block marked ```console,
each command begins with "$ ", and the lines below it are its whole output. A line "..."
stands for any lines.

Blocks contain no comments, because an interactive zsh would treat these as arguments.
"""

import os
import re
import select
import shlex
import signal
import subprocess
import textwrap

from tests.lib.python.settings import PATIENCE, ROOT

BLOCK = re.compile(r"^( *)```(\w+)\n(.*?)^\1```", re.S | re.M)
TYPED = ("sh", "bash", "console")


def page(path):
    with open(os.path.join(ROOT, path), encoding="utf-8") as f:
        return f.read()


def section(path, heading):
    return page(path).split("\n## %s\n" % heading)[1].split("\n## ")[0]


def headed(path):
    """Return pairs of a heading and the text below it, up to the next heading of any level."""
    _, *found = re.split(r"^#+ (.*)\n", page(path), flags=re.M)
    return list(zip(found[::2], found[1::2], strict=True))


def parts(path):
    """Return the text below each heading of a page."""
    pairs = headed(path)
    assert len(dict(pairs)) == len(pairs), path + " has a heading twice"
    return dict(pairs)


def blocks(text, kinds=TYPED):
    """Return the texts of the blocks of these kinds, or of all if `kinds` is None. Blocks in
    lists count, too."""
    return [textwrap.dedent(body) for _, kind, body in BLOCK.findall(text) if kinds is None or kind in kinds]


def steps(block):
    """Return pairs of a command and its output, which is None if it is not shown."""
    block = block.replace("\\\n", "")
    if not block.startswith("$ "):
        return [(line, None) for line in block.splitlines() if line]
    parts = (step.partition("\n") for step in re.split(r"^\$ ", block, flags=re.M)[1:])
    return [(command, output) for command, _, output in parts]


def session(text):
    """Return the steps that work on one machine. Blocks marked ```bash are for others."""
    return [step for block in blocks(text, ("sh", "console")) for step in steps(block)]


def comments(text):
    """Return the words that begin a comment in a command."""
    typed = [block if not block.startswith("$ ") else "\n".join(c for c, _ in steps(block)) for block in blocks(text)]
    return [word for block in typed for word in shlex.split(block) if word.startswith("#")]


def fits(output, shown):
    """Return whether the output is as shown, except for what differs between runs: times,
    sizes of files, which member leads, and the width of columns."""

    def steady(text):
        text = re.sub(r"\d{4}-\d\d-\d\d \d\d:\d\d:\d\d|[\d.]+ (bytes|[KMG]iB)", "0", text)
        return re.sub(r" +", " ", re.sub(r"\bleader\b", "voter", text)).strip()

    if shown is None:
        return True
    pattern = ".*".join(map(re.escape, re.split(r"^\.\.\.$", steady(shown), flags=re.M)))
    return re.fullmatch(pattern, steady(output), re.S) is not None


class Terminal:
    """A shell that keeps its variables, functions and jobs from one command to the next.
    `prefix` are the words before "bash", such as those that enter a namespace."""

    END = b"\0end "
    SILENCE_S = 120  # a command that prints nothing for this long has failed

    def __init__(self, test, cwd, env=None, prefix=()):
        self.test = test
        self.errors = os.path.join(cwd, "stderr")
        self.shell = subprocess.Popen(
            [*prefix, "bash"],
            cwd=cwd,
            env={**os.environ, **(env or {})},
            stdin=subprocess.PIPE,
            stdout=subprocess.PIPE,
            stderr=subprocess.DEVNULL,
            start_new_session=True,
        )
        test.addCleanup(self.close)

    def close(self):
        os.killpg(self.shell.pid, signal.SIGKILL)
        self.shell.communicate()

    def run(self, command):
        """Return the exit status and the output of a command."""
        self.shell.stdin.write(
            ("{ %s\n} </dev/null 2>%s; printf '\\0end %%d\\n' $?\n" % (command, shlex.quote(self.errors))).encode()
        )
        self.shell.stdin.flush()
        out = b""
        while self.END not in out or not out.endswith(b"\n"):
            is_ready = select.select([self.shell.stdout], [], [], self.SILENCE_S * PATIENCE)[0]
            more = os.read(self.shell.stdout.fileno(), 65536) if is_ready else b""
            self.test.assertTrue(more, "%s did not end: %r" % (command, out))
            out += more
        output, status = out.split(self.END)
        return int(status), output.decode()

    def type(self, command, shown=None):
        """Run a command once. It must succeed, and print what is shown."""
        status, output = self.run(command)
        with open(self.errors, encoding="utf-8") as f:
            self.test.assertTrue(
                status == 0 and fits(output, shown),
                "%s: status %d\n%s%s\nshown:\n%s" % (command, status, output, f.read(), shown),
            )
        return output
