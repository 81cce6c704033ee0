"""``bookmark list``, ``add`` and ``remove``."""

import click

from lichen.apps.bookmarks.api import ListBookmarks, SetBookmark
from lichen.apps.bookmarks.commands.lines import show_lines
from lichen.sdk.cli import (
    DATA_EXITS,
    MESSAGE,
    Exit,
    Session,
    Since,
    _,
    command,
    command_group,
    resolve_id,
    since_option,
)

FINDS = (*DATA_EXITS, Exit.NOT_FOUND)


@command("list", examples=("lichen bookmark list",), exits=DATA_EXITS)
@since_option
async def list_command(session: Session, since: Since) -> None:
    """List your bookmarks, the one added last first."""
    await show_lines(session, ListBookmarks(), since)


@command("add", examples=("lichen bookmark add %Kwa6Ey",), exits=FINDS)
@click.argument("message", metavar="ID")
async def add_command(session: Session, message: str) -> None:
    """Bookmark a message."""
    await _set(session, message, _("Bookmark added."), removes=False)


@command("remove", examples=("lichen bookmark remove %Kwa6Ey",), exits=FINDS)
@click.argument("message", metavar="ID")
async def remove_command(session: Session, message: str) -> None:
    """Remove the bookmark of a message."""
    await _set(session, message, _("Bookmark removed."), removes=True)


async def _set(session: Session, message: str, done: str, *, removes: bool) -> None:
    async with session.client() as client:
        key = await resolve_id(client, message, MESSAGE)
        answer = await SetBookmark(key, removes).call(client)
    same = _("Nothing to change; nothing was published.")
    session.out.value(answer, same if answer.already else done)


bookmark_command = command_group(
    "bookmark",
    _("Bookmarks: encrypted notes in your feed that only you can read."),
    list_command,
    add_command,
    remove_command,
)
