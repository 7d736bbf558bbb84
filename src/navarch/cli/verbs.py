"""Groups of commands that understand the usual words for the same thing."""

from __future__ import annotations

import click

SYNONYMS = (("ls", "list"), ("rm", "remove", "delete"))


class VerbGroup(click.Group):
    """Takes `list` for `ls` and `delete` for `rm`, or the other way round."""

    def get_command(self, ctx: click.Context, cmd_name: str) -> click.Command | None:
        words = next((words for words in SYNONYMS if cmd_name in words), (cmd_name,))
        return next((self.commands[word] for word in words if word in self.commands), None)
