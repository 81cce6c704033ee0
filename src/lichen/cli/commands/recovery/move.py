"""The commands for move."""

import click

COMMANDS: tuple[click.Command, ...] = ()
