"""Type the blocks of commands of a page in their order, and notice any that is left out."""

import itertools
import re

from tests.process import printed


class Manual:
    """The blocks of a text in Markdown. `own_values` maps placeholders in the commands to
    what the reader types in their place."""

    def __init__(self, terminal, text, own_values=None):
        self.terminal = terminal
        self.own_values = own_values or {}
        _, *parts = re.split(r"^#+ (.*)\n", text, flags=re.M)
        sections = itertools.batched(parts, 2, strict=True)
        self.left = [(heading, block) for heading, body in sections for block in printed.blocks(body)]
        self.n_blocks = len(self.left)
        terminal.test.assertEqual(2 * self.n_blocks, text.count("```"), "a block of an unknown kind")

    def take(self, heading):
        """Return the commands of the next block, which must be under `heading`. The caller
        has to type them all."""
        found, block = self.left.pop(0)
        self.terminal.test.assertEqual(found, heading, "the test does not expect this block:\n" + block)
        for placeholder, value in self.own_values.items():
            block = block.replace(placeholder, value)
        return [command for command, _ in printed.steps(block)]

    def type_all(self, commands):
        """Type commands, which must succeed, and return their output."""
        return "".join(self.terminal.type(command) for command in commands)

    def type(self, heading):
        return self.type_all(self.take(heading))

    def check_all_typed(self):
        self.terminal.test.assertEqual(self.left, [], "the test has not run these blocks")
