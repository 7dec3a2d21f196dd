"""Read the list of commands and their help from the program."""

import re

from tests.lib.python.commands import command


def names():
    sections = re.findall(r"^Commands.*:\n((?:  .*\n)+)", command("help", "commands"), re.M)
    return re.findall(r"^  (\S+(?: \S+)?)  +\w", "".join(sections), re.M)


def help_of(name):
    return command(*name.split(), "--help")
