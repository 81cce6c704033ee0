"""The command table of the market, which lets ``lichen`` list commands without importing them.

The module ``market`` has the command, and ``lines`` summarises an offer in listings of messages.
"""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {_("Write"): {"market": ("market", _("Market: offers, needs, deals and accounts."))}},
    lines={"market/offer": "lines"},
)
