"""The command group ``lichen identity``, which joins the commands of four modules."""

from lichen.cli.command import command_group
from lichen.cli.words import _
from lichen.features.recovery.commands import backups, comeback, move, words

identity_command = command_group(
    "identity",
    _("Protect or recover your identity, or move."),
    *words.COMMANDS,
    *comeback.COMMANDS,
    *backups.COMMANDS,
    *move.COMMANDS,
)
