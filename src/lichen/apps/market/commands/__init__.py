"""The command table of the market."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {_("Write"): {"market": ("market", _("Market: offers, needs, deals and accounts."))}},
    lines={"market/offer": "lines"},
)
