"""Run a command at a terminal, and answer its questions."""

import os
import pty
import select
import subprocess

from tests.lib.python.settings import BINARY, PATIENCE


def at_terminal(*args, answer=None, env=None):
    """Return the exit status and the output of a command on a terminal. `answer` is called
    when the command asks, and returns the text to type."""
    mine, theirs = pty.openpty()
    variables = {k: v for k, v in os.environ.items() if k != "NO_COLOR"}
    with subprocess.Popen(
        [BINARY, *args], stdin=theirs, stdout=theirs, stderr=theirs, env={**variables, "TERM": "xterm", **(env or {})}
    ) as proc:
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
        p = subprocess.Popen([BINARY, *args], stdin=theirs, stdout=subprocess.PIPE, stderr=subprocess.STDOUT)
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
