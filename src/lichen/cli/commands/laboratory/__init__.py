"""``lab``: experiments, published tables and generated messages."""

from lichen.cli.command import command_group
from lichen.cli.commands.laboratory.corpus import corpus_command
from lichen.cli.commands.laboratory.replay import replay_command
from lichen.cli.commands.laboratory.run import list_command, run_section
from lichen.cli.commands.laboratory.sweep import sweep_section
from lichen.cli.commands.laboratory.tables import reproduce_command
from lichen.cli.words import _

lab_command = command_group(
    "lab",
    _("Experiments, published tables, test data."),
    list_command,
    run_section,
    sweep_section,
    reproduce_command,
    replay_command,
    corpus_command,
)
