"""The commands of the articles app."""

from lichen.sdk.cli import Commands, _

COMMANDS = Commands(
    {_("Write"): {"article": ("article", _("Articles: list, read and publish long texts."))}},
    lines={"blog": "lines"},
)
