"""The command table of private groups."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {
        _("Write"): {
            "group": ("group", _("Private groups: start one, invite, read and write.")),
        },
    },
)
