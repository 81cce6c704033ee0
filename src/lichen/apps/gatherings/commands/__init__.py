"""The commands of the gatherings app."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {_("Write"): {"gathering": ("gathering", _("Gatherings: list, announce and attend them."))}},
    lines={"gathering": "lines"},
)
