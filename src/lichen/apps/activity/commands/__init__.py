"""The commands of the activity app."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {
        _("Read"): {
            "activity": ("activity", _("List mentions, replies, reactions and follows.")),
            "notify": ("notify", _("Run a program when there is new activity.")),
        },
    },
)
