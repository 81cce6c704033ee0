"""The commands of the gatherings app."""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {_("Write"): {"gathering": ("gathering", _("Gatherings: list, announce and attend them."))}},
    lines={"gathering": "lines"},
)
