"""The commands of the articles app."""

from lichen.cli.app import Commands
from lichen.cli.words import _

COMMANDS = Commands(
    {_("Write"): {"article": ("article", _("Articles: list, read and publish long texts."))}},
    lines={"blog": "lines"},
)
