"""Read the commands of the documentation, and the expected responses.

Commands are in blocks marked ```sh that can be pasted into any shell. They contain
no comments, because an interactive zsh would treat these as arguments. After the
block, a sentence lists the response to each command:

    The answers are `204`, `hello` and a list.

A status or the whole output is in `` ` ``; other words only describe the response. If
a ```text block follows, it is the output of the last command.

In a block marked ```console, each command begins with "$ ", and the lines below it are
its whole output.

A row of a table may contain a command and its response, too:

    | read a key | `curl http://127.0.0.1:12380/a` | `hello` |
"""

import re
import shlex

SHELL = re.compile(r"^```(?:sh|bash)\n(.*?)^```", re.S | re.M)
COMMANDS = re.compile(r"^```sh\n(.*?)^```\n"
                      r"(?:\nThe answers? (?:is|are) ((?:`[^`]*`|[^`.:])*)[.:]\s)?"
                      r"(?:\n```text\n(.*?)^```)?", re.S | re.M)
TYPED = re.compile(r"^```(sh|console)\n(.*?)^```", re.S | re.M)
ROW = re.compile(r"^\| [^|`\n]* \| `(curl [^`|\n]*)` \| (.*) \|$", re.M)
ITEM = re.compile(r"(?:`[^`]*`|(?! and )[^`,])+")


def commands(text):
    """Return pairs of a command and its response, which is "" if it is only
    described."""
    for found in sorted([*COMMANDS.finditer(text), *ROW.finditer(text)],
                        key=lambda m: m.start()):
        if found.re is ROW:
            yield found[1], (re.findall(r"^`([^`]*)`", found[2]) or [""])[0]
            continue
        block, sentence, output = found.groups("")
        lines = [line.strip() for line in block.replace("\\\n", " ").splitlines()
                 if line.strip()]
        answers = [(re.findall(r"`([^`]*)`", item) or [""])[0]
                   for item in ITEM.findall(sentence)][:len(lines)]
        answers += [""] * (len(lines) - len(answers))
        if output and not answers[-1]:
            answers[-1] = output.strip()
        yield from zip(lines, answers)


def session(text):
    """Return pairs of a command and its whole output, for a page that prints all output
    in ```console blocks. The commands of its ```sh blocks have the output ""."""
    for kind, block in TYPED.findall(text):
        block = block.replace("\\\n", "")
        if kind == "sh":
            yield from ((line, "") for line in block.splitlines())
            continue
        for step in re.split(r"^\$ ", block, flags=re.M)[1:]:
            command, _, output = step.partition("\n")
            yield command, output.strip()


def comments(text):
    """Return the words that begin a comment in a command for a shell."""
    typed = [*SHELL.findall(text), *re.findall(r"^\$ (.*[^\\\n])$", text, re.M)]
    return [word for block in typed for word in shlex.split(block) if word.startswith("#")]
