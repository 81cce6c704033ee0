"""Moderation in a terminal."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {
        _("Moderate"): {
            "mute": ("deciding", _("Hide a person, a thread or a word.")),
            "unmute": ("deciding", _("End a mute.")),
            "unblock": ("deciding", _("End a public or private block.")),
            "hidden": ("listing", _("List what is hidden, by whom and why.")),
            "blocklist": ("listing", _("Preview somebody's blocks, or subscribe to them.")),
        },
    },
)
