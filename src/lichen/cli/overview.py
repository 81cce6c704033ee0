"""The lists of commands: a short one for ``lichen --help``, and all for ``lichen help --all``."""

import textwrap
from collections.abc import Iterable, Iterator
from contextlib import suppress

import click

from lichen.cli.tree import whole_tree
from lichen.cli.words import _
from lichen.node.errors import ApiError

EVERYDAY = (
    *("start", "open", "stop", "status", "join", "invite"),
    *("home", "activity", "search", "show", "private"),
    *("post", "reply", "like", "follow", "circle", "poll"),
)
"""The commands that ``lichen --help`` explains."""
OTHER_GROUPS = (
    *("article", "blob", "bookmark", "bundle", "config", "desktop", "devices", "gathering", "git"),
    *("group", "host", "identity", "invitation", "lab", "market", "mirror", "moves", "poster"),
    *("pub", "radio", "reach", "room", "rooms", "service", "shares", "tag", "token"),
)
"""The other commands with subcommands, which ``lichen --help`` only names."""
SUMMARY_CHARACTERS_MAX = 200


def write_everyday(formatter: click.HelpFormatter) -> None:
    """Write the everyday commands and the names of other groups, without importing any."""
    tree = whole_tree()
    with formatter.section(_("Everyday commands")):
        formatter.write_dl([(name, tree.summaries[name]) for name in EVERYDAY])
    installed = [name for name, location in tree.commands.items() if not location.is_built_in]
    with formatter.section(_("Other groups of commands")):
        _write_names(formatter, sorted({*OTHER_GROUPS, *installed} - {*EVERYDAY}))
    _write_errors(formatter)


def write_all(root: click.Context, formatter: click.HelpFormatter) -> None:
    """Write every command and subcommand by section."""
    for title, section in whole_tree().sections.items():
        with formatter.section(title):
            formatter.write_dl(list(_rows(root, section)))
    _write_errors(formatter)


def summaries(context: click.Context) -> dict[str, str]:
    """Return the subcommands of a command, each with its line of help."""
    if context.parent is None:
        return whole_tree().summaries
    group = context.command
    return group_summaries(group, context) if isinstance(group, click.Group) else {}


def group_summaries(group: click.Group, context: click.Context) -> dict[str, str]:
    """Return the first sentence of each subcommand that is not hidden."""
    subcommands = {name: group.get_command(context, name) for name in group.list_commands(context)}
    return {
        name: subcommand.get_short_help_str(SUMMARY_CHARACTERS_MAX)
        for name, subcommand in subcommands.items()
        if subcommand and not subcommand.hidden
    }


def _rows(context: click.Context, listed: dict[str, str]) -> Iterator[tuple[str, str]]:
    for name, summary in listed.items():
        yield name, summary
        assert isinstance(context.command, click.Group), "only groups list commands"
        with suppress(ApiError):  # an installed app's broken command says so when it is run
            if command := context.command.get_command(context, name):
                inner = click.Context(command, context, name)
                for path, text in _rows(inner, summaries(inner)):
                    yield f"{name} {path}", text


def _write_names(formatter: click.HelpFormatter, names: Iterable[str]) -> None:
    indent = " " * formatter.current_indent
    width = formatter.width - len(indent)
    for line in textwrap.wrap(", ".join(names), width, break_on_hyphens=False):
        formatter.write(f"{indent}{line}\n")


def _write_errors(formatter: click.HelpFormatter) -> None:
    for error in whole_tree().errors.values():
        formatter.write_paragraph()
        formatter.write_text(error)
