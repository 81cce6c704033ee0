"""The command table of private conversations."""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {_("Read"): {"private": ("private", _("List private conversations, or show one."))}}
)
