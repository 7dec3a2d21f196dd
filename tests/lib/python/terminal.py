"""Run a command at a terminal, and answer its questions."""

import os
import pty
import select
import subprocess

from tests.lib.python.commands import run, start_command
from tests.lib.python.settings import PATIENCE


def at_terminal(*args, answer=None, env=None):
    """Return the exit status and the output of a command on a terminal. `answer` is called
    when the command asks, and returns the text to type."""
    mine, theirs = pty.openpty()
    env = {"NO_COLOR": None, "TERM": "xterm", **(env or {})}
    with start_command(*args, env=env, stdin=theirs, stdout=theirs, stderr=theirs) as proc:
        os.close(theirs)
        said = b""
        try:
            while select.select([mine], [], [], 60 * PATIENCE)[0]:
                said += os.read(mine, 65536)
                if said.endswith(b"[y/N] "):
                    os.write(mine, answer())
            proc.kill()
        except OSError:
            pass  # the command has closed the terminal
        os.close(mine)
    return proc.returncode, said.replace(b"\r\n", b"\n")


def answer(text, meanwhile, *args):
    """Run a command in a terminal, give an answer, and return the output."""
    mine, theirs = pty.openpty()
    try:
        p = start_command(*args, stdin=theirs, stderr=subprocess.STDOUT, text=False)
        out = b""
        while not out.endswith(b"[y/N] "):
            piece = os.read(p.stdout.fileno(), 4096)
            if not piece:
                break
            out += piece
        if meanwhile:
            meanwhile()
        os.write(mine, text.encode())
        out += p.communicate(timeout=30)[0]
        return out.decode()
    finally:
        os.close(mine)
        os.close(theirs)


def shown_on(output, *args, env=None, **options):
    """Run a command that must succeed. Only its `output`, "stdout" or "stderr", is a terminal.
    Returns what it has written there."""
    mine, theirs = pty.openpty()
    try:
        run(*args, status=0, env={"TERM": "xterm", **(env or {})}, **{output: theirs}, **options)
        os.write(theirs, b"END")
        shown = b""
        while not shown.endswith(b"END"):
            shown += os.read(mine, 65536)
        return shown.decode()
    finally:
        os.close(mine)
        os.close(theirs)
