"""The commands for backups."""

import click

COMMANDS: tuple[click.Command, ...] = ()
