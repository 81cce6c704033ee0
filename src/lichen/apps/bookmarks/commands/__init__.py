"""The commands of the bookmarks app."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {
        _("Write"): {
            "bookmark": ("bookmark", _("Private bookmarks: list, add and remove them.")),
            "tag": ("tag", _("Public tags: list, add and remove them.")),
        }
    },
    lines={"tag": "lines"},
)
