"""The commands of the moderation app."""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {
        _("Moderate"): {
            "mute": ("moderation", _("Hide a person, a thread or a word.")),
            "unmute": ("moderation", _("End a mute.")),
            "unblock": ("moderation", _("End a public or private block.")),
            "hidden": ("moderation", _("List what is hidden, by whom and why.")),
            "blocklist": ("moderation", _("Preview somebody's blocks, or subscribe to them.")),
        },
    },
)
