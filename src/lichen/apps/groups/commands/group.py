"""``group``: the commands of private groups under one word."""

from lichen.apps.groups.commands.joining import (
    accept_command,
    decline_command,
    invite_command,
    leave_command,
    new_command,
)
from lichen.apps.groups.commands.reading import list_command, show_command
from lichen.apps.groups.commands.writing import write_command
from lichen.cli.command import command_group
from lichen.cli.words import _

group_command = command_group(
    "group",
    _("Private groups: only their members can read what is written in them."),
    list_command,
    show_command,
    new_command,
    invite_command,
    accept_command,
    decline_command,
    leave_command,
    write_command,
)
