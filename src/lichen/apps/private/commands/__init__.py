"""The command table of private conversations."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {
        _("Read"): {
            "private": ("private", _("List private conversations, or show one.")),
        },
    },
)
