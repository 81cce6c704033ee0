"""``market``: the commands of all parts under one word."""

from importlib import import_module
from pathlib import Path

from lichen.cli.command import section
from lichen.cli.words import _

market_command = section(
    "market",
    _("Market: offers, needs, deals and accounts."),
    *(
        each
        for file in sorted(Path(__file__).parent.parent.glob("*/commands*"))
        for each in import_module(f"lichen.apps.market.{file.parent.name}.commands").COMMANDS
    ),
)
