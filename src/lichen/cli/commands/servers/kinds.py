"""Helpers for the commands that rooms and pubs have in common."""

import copy
from collections.abc import Callable, Collection, Sequence
from contextlib import closing
from functools import partial
from typing import TYPE_CHECKING, TypeVar

import click
import msgspec

from lichen.cli import settings
from lichen.cli.command import CommandGroup, LichenCommand, command_group
from lichen.cli.exits import Exit
from lichen.cli.session import Session
from lichen.cli.words import _

if TYPE_CHECKING:
    from lichen.node.home import Home
    from lichen.rooms.database import ServerDatabase

HOME = [each for each in settings.COMMON if each.name == "home"]
EXITS = (Exit.NOT_FOUND, Exit.REFUSED, Exit.LIMIT, Exit.NO_IDENTITY, Exit.DAMAGED)
_Row = TypeVar("_Row", bound=msgspec.Struct)


def server_section(
    kind: str, words: str, commands: Sequence[LichenCommand], without: Collection[str]
) -> CommandGroup:
    """Return the command group for one kind of server, omitting the options in ``without``."""
    copies = [copy.copy(each) for each in commands]
    for each in copies:
        assert each.callback is not None, "a command has a function"
        each.examples = [f"lichen {kind} {line}" for line in each.examples]
        unset = {str(param.name): None for param in each.params if param.name in without}
        each.params = [param for param in each.params if param.name not in unset]
        each.callback = partial(each.callback, **unset)
    return command_group(kind, words, *copies)


def current_kind() -> str:
    """Return ``room`` or ``pub``, whichever the user typed."""
    parent = click.get_current_context().parent
    assert parent is not None, "these commands are in a section"
    return str(parent.command.name)


def home_of(session: Session) -> "Home":
    """Return the folder of the server."""
    from lichen.rooms.database import default_home  # noqa: PLC0415 (slow, and not for --help)

    return session.home if session.named_home else default_home(current_kind())


def open_server_database(session: Session) -> "closing[ServerDatabase]":
    """Open the server's database, whether or not the server is running."""
    from lichen.rooms.database import open_database  # noqa: PLC0415 (slow, and not for --help)

    return closing(open_database(home_of(session), current_kind()))


def show_rows(
    session: Session,
    rows: Sequence[_Row],
    header: Sequence[str],
    cells: Callable[[_Row], Sequence[str]],
) -> None:
    """Print a table, or one JSON object per line."""
    if session.out.is_json:
        for row in rows:
            session.out.line_of_json(msgspec.to_builtins(row))
    elif rows:
        session.out.table(header, [cells(row) for row in rows])
    else:
        session.out.info(_("This list is empty."))
