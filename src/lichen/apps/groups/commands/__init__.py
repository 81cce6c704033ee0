"""The command table of private groups."""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {_("Write"): {"group": ("group", _("Private groups: start one, invite, read and write."))}}
)
