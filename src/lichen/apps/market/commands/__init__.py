"""The command table of the market."""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {_("Write"): {"market": ("market", _("Market: offers, needs, deals and accounts."))}},
    lines={"market/offer": "lines"},
)
