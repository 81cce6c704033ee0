"""The commands for words."""

import click

COMMANDS: tuple[click.Command, ...] = ()
