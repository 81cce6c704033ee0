"""The commands of the bookmarks app."""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {
        _("Write"): {
            "bookmark": ("bookmark", _("Private bookmarks: list, add and remove them.")),
            "tag": ("bookmark", _("Public tags: list, add and remove them.")),
        }
    },
    lines={"tag": "lines"},
)
